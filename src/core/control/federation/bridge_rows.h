#ifndef KITH_CONTROL_BRIDGE_ROWS_H
#define KITH_CONTROL_BRIDGE_ROWS_H
/*
 * The rows of table bridge: the clusters that this one is joined with, by their local names. A removed bridge keeps its
 * row, so that the other side can be notified. That row has no other effect, and its name can be reused.
 */
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/gen/bridge.h"

#define BRIDGES_MAX     64u
#define BRIDGE_NAME_MAX 16u /* with a service's name before it a lookup has to find room for it */

struct context;

struct bridge {
    struct bytes name;
    struct bridge_row row;
};

/* 1 to BRIDGE_NAME_MAX lower case letters, digits and inner hyphens. */
bool bridge_name_ok(struct bytes name);

/* For each, ended ones too, in order of name: `*row` is zeroed before the first. All of *ret is in mem. */
bool bridge_rows_next(const struct turn *t, struct row *row, struct bridge *ret, struct arena *mem);
/* False: there is none, or it was ended. */
bool bridge_rows_find(const struct turn *t, struct bytes name, struct bridge *ret,
                      struct arena *mem);
bool bridge_rows_of_cluster(const struct turn *t, const struct ulid *cluster, struct bridge *ret,
                            struct arena *mem);
/* Who has the secret of this key may join; likewise those that somebody has joined. */
bool bridge_rows_of_invite(const struct turn *t, const struct key32 *invite, struct bridge *ret,
                           struct arena *mem);
/* The other side said no for good, or did not know the token for as long as that lasted: it is asked no more. */
bool bridge_rows_refused(const struct turn *t, const struct bridge *b);
/* There was one with this cluster, and none now. */
bool bridge_rows_ended(const struct turn *t, const struct ulid *cluster);

/* As context_put(). */
int bridge_rows_put(struct context *c, struct turn *t, const struct bridge *b);
/* It is no more; what came by it goes, too. */
int bridge_rows_end(struct context *c, struct turn *t, const struct bridge *b);

#endif
