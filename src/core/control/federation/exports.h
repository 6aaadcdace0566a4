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
#define EXPORTS_FRAME     (512u << 10) /* Row bytes per response; a gateway accepts frames of 1 MiB. */

struct endpoint_set;

struct export
{
    struct bytes name, row;
    uint64_t hash, name_hash;
};

struct exports { /* A zeroed struct is valid and empty. */
    struct arena mem;
    struct export *items; /* in order of name */
    /* "SERVICE (RULE)" for each export that a residency rule or the role withholds. */
    struct bytes *withheld_texts;
    struct export_withheld { /* The same entries, as separate fields. */
        struct bytes service, rule;
    } * withheld;
    uint32_t items_n, withheld_n;
    uint64_t digest;
};

/* Rebuilds *ret, freeing its previous contents. */
void exports_build(struct exports *ret, const struct endpoint_set *ep, const struct context *c,
                   const struct bridge *b, const struct residency_row *rules);
void exports_deinit(struct exports *e);

/* The export status of one service. */
struct export_record {
    bool allowed;
    struct bytes rule;    /* The residency rule that withholds it, or empty. */
    uint32_t endpoints_n; /* Number of exported endpoints. */
};
struct export_record exports_explain(const struct endpoint_set *ep, const struct context *c,
                                     const struct bridge *b, const struct residency_row *rules,
                                     struct bytes service, struct arena *mem);

/* Builds the response to a pull: the name hashes of all exports, and the rows whose hashes the request lacks. */
void exports_diff(const struct exports *e, const struct bridge_ask *request,
                  struct bridge_told *ret, struct arena *mem);

#endif
