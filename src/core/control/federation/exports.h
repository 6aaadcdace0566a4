#ifndef KITH_CONTROL_EXPORTS_H
#define KITH_CONTROL_EXPORTS_H
/*
 * The services that a bridge exports to another cluster, each as one row of that cluster's table remote. Anything that
 * may_leave() or that cluster's role forbids is withheld. All gateways derive the same exports from the same registry,
 * so any of them can be asked.
 *
 * An export has the service's usable endpoints, at most EXPORTS_ENDPOINTS, and its tags and meta, except those about a
 * single host. Imports from other clusters have names with an @, which are never exported.
 */
#include "core/control/federation/bridge_rows.h"
#include "lib/base/arena.h"

#define EXPORTS_MAX       1024u
#define EXPORTS_ENDPOINTS 64u
#define EXPORTS_FRAME     (512u << 10) /* of rows in one answer; a gateway takes a mebibyte */

struct endpoint_set;

struct export
{
    struct bytes name, row;
    uint64_t hash, name_hash;
};

struct exports { /* a zeroed one is valid and empty */
    struct arena mem;
    struct export *items; /* in order of name */
    struct bytes
        *held; /* SERVICE (RULE): exported, and kept by that residency rule, or by `its role` */
    struct export_kept { /* the same, in its parts */
        struct bytes service, rule;
    } * kept;
    uint32_t items_n, held_n;
    uint64_t digest;
};

/* In place of what was there. */
void exports_make(struct exports *ret, const struct endpoint_set *ep, const struct context *c,
                  const struct bridge *b, const struct residency_row *rules);
void exports_deinit(struct exports *e);

/* Of one service. */
struct exports_why {
    bool may;
    struct bytes rule; /* that keeps it; empty: none does */
    uint32_t told;     /* endpoints */
};
struct exports_why exports_explain(const struct endpoint_set *ep, const struct context *c,
                                   const struct bridge *b, const struct residency_row *rules,
                                   struct bytes service, struct arena *mem);

/* The names of all, and the rows that whoever has these hashes lacks. */
void exports_answer(const struct exports *e, const struct bridge_ask *ask, struct bridge_told *ret,
                    struct arena *mem);

#endif
