#ifndef KITH_CONTROL_IMPORTS_H
#define KITH_CONTROL_IMPORTS_H
/*
 * Stores another cluster's exports as rows of table remote: the key is BRIDGE/SERVICE, and the value is as that
 * cluster's gateway encoded it. Only the gateways of a bridge write its rows, whatever names the other side uses, so no
 * cluster can impersonate another. Several gateways may write the same row. Any remaining difference shows in the
 * digest, and is requested again.
 */
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

struct context;

struct import_summary {
    uint64_t digest; /* exclusive or of the hashes of (service, row) */
    uint32_t count;
};

struct import_summary imports_summarize(const struct turn *t, struct bytes bridge);
/* Lists the individual hashes, in mem. Returns their number. */
uint32_t imports_hashes(const struct turn *t, struct bytes bridge, uint64_t **ret,
                        struct arena *mem);
/* Writes the received rows, and deletes those that are no longer exported. */
void imports_apply(struct context *c, struct turn *t, struct bytes bridge,
                   const struct bridge_sync_response *rows);
/* Deletes all imports of the bridge. */
void imports_drop(struct context *c, struct turn *t, struct bytes bridge);

#endif
