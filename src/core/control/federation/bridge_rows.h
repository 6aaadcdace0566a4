#ifndef KITH_CONTROL_BRIDGE_ROWS_H
#define KITH_CONTROL_BRIDGE_ROWS_H
/*
 * Reads and writes table bridge. A bridge is a peering with a remote cluster (bridges.h), keyed by the local name of
 * that cluster. A removed bridge keeps its row, so that the remote cluster can be notified; its name can be reused.
 */
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

#define BRIDGES_MAX     64u
#define BRIDGE_NAME_MAX 16u /* SERVICE@BRIDGE must fit into a lookup name. */

struct context;

struct bridge {
    struct bytes name;
    struct bridge_row row;
};

/* 1 to BRIDGE_NAME_MAX lower case letters, digits and inner hyphens. */
bool bridge_name_ok(struct bytes name);

/* Iterates over all bridges in order of name, including removed ones. Zero `*row` before the first call. *ret is
 * allocated in mem. */
bool bridge_rows_next(const struct turn *t, struct row *row, struct bridge *ret, struct arena *mem);
/* These return false if there is no such bridge, or if it was removed. */
bool bridge_rows_find(const struct turn *t, struct bytes name, struct bridge *ret,
                      struct arena *mem);
bool bridge_rows_find_cluster(const struct turn *t, const struct ulid *cluster, struct bridge *ret,
                              struct arena *mem);
/* Finds the bridge whose invitation has this public key, even if the invitation was used. */
bool bridge_rows_find_invite(const struct turn *t, const struct key32 *invite, struct bridge *ret,
                             struct arena *mem);
/* Whether to stop connecting: the other side refused permanently, or did not recognize the token before it expired. */
bool bridge_rows_is_refused(const struct turn *t, const struct bridge *b);
/* Whether a bridge to this cluster was removed. */
bool bridge_rows_is_removed(const struct turn *t, const struct ulid *cluster);

/* Writes the bridge's row. Returns the result of context_put(). */
int bridge_rows_put(struct context *c, struct turn *t, const struct bridge *b);
/* Marks the bridge as removed, and deletes its imports. */
int bridge_rows_remove(struct context *c, struct turn *t, const struct bridge *b);

#endif
