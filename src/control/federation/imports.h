#ifndef KITH_CONTROL_IMPORTS_H
#define KITH_CONTROL_IMPORTS_H
/*
 * What another cluster told, as rows of table remote: key BRIDGE/SERVICE, value as that cluster's gateway encoded
 * it. Only the gateways of a bridge write its rows, whatever the other side calls them, so no cluster can speak for
 * another. Several gateways may write the same; what differs after all shows in the digest, and is asked for again.
 */
#include "state/turn.h"
#include "wire/gen/bridge.h"

struct context;

struct import_sum {
    uint64_t digest; /* exclusive or of the hashes of (service, row) */
    uint32_t count;
};

struct import_sum imports_sum(const struct turn *t, struct bytes bridge);
/* The hashes themselves; in mem. Returns how many. */
uint32_t imports_hashes(const struct turn *t, struct bytes bridge, uint64_t **ret,
                        struct arena *mem);
/* Writes what is new and drops what is there no more. */
void imports_take(struct context *c, struct turn *t, struct bytes bridge,
                  const struct bridge_told *rows);
void imports_drop(struct context *c, struct turn *t, struct bytes bridge); /* all */

#endif
