#ifndef KITH_CONTROL_REALM_ROWS_H
#define KITH_CONTROL_REALM_ROWS_H
/*
 * The rows of table realm: the services and keys that this cluster shares with another one. One of the two is active
 * (core/control/federation/standby/realms.h). While this cluster is not, the realm's services are stopped regardless of
 * their rows, and its keys are read-only.
 */
#include "core/state/state.h"
#include "core/wire/gen/bridge.h"

#define REALMS_MAX 64u

struct realm {
    struct bytes name;
    struct realm_row row;
};

/* For each, in order of name: `*row` is zeroed before the first. All of *ret is in mem. */
bool realm_rows_next(const struct state *state, struct row *row, struct realm *ret,
                     struct arena *mem);
bool realm_rows_find(const struct state *state, struct bytes name, struct realm *ret,
                     struct arena *mem);

/* What a drill calls its services and keys (core/control/commands/drill.h). */
#define REALM_DRILL_SERVICES "drill-"
#define REALM_DRILL_KEYS     "drill/"

/* One of its services; and one that runs in a drill in the place of one. */
bool realm_has(const struct realm_row *r, struct bytes service);
bool realm_drills(const struct realm_row *r, struct bytes service);
/* One of its roles. What callers without a token and other clusters may do is for each cluster to say: `anonymous` and
 * `bridge:NAME` are none. */
bool realm_has_role(const struct realm_row *r, struct bytes role);
/* Its services run in this cluster, and its keys are written here. */
bool realm_is_here(const struct realm_row *r);
/* The realm that a service rests for; false: it does not. */
bool realm_rows_rest(const struct state *state, struct bytes service, struct realm *ret,
                     struct arena *mem);
/* Likewise a role, which is not to be changed here. */
bool realm_rows_rest_role(const struct state *state, struct bytes role, struct realm *ret,
                          struct arena *mem);
/* What is added to the fencing numbers of a service. */
uint64_t realm_rows_fence(const struct state *state, struct bytes service);
/* Likewise a key, or with `tree` any key that begins so. */
bool realm_rows_rest_key(const struct state *state, struct bytes key, bool tree, struct realm *ret,
                         struct arena *mem);

#endif
