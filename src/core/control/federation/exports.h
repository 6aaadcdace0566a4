#ifndef KITH_CONTROL_EXPORTS_H
#define KITH_CONTROL_EXPORTS_H
/*
 * Builds the list of services that this cluster exports over a bridge (a peering with a remote cluster). Each export is
 * encoded as a row of the remote cluster's table remote. A service that egress_permit_service() or the remote cluster's
 * role forbids is withheld. All gateways derive the same list from the service registry, so any gateway can serve a
 * pull.
 *
 * An export contains up to EXPORTS_ENDPOINTS_MAX usable endpoints, and the service's tags and meta, except
 * host-specific meta. Imported services (names with an @) are never exported again.
 */
#include "core/control/federation/bridge_rows.h"
#include "lib/base/arena.h"

#define EXPORTS_MAX           1024u
#define EXPORTS_ENDPOINTS_MAX 64u
/* Row bytes per response; a gateway accepts frames of 1 MiB. */
#define EXPORTS_FRAME_MAX (512u << 10)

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
void exports_diff(const struct exports *e, const struct bridge_sync_request *request,
                  struct bridge_sync_response *ret, struct arena *mem);

#endif
