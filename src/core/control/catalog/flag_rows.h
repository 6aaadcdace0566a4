#ifndef KITH_CONTROL_FLAG_ROWS_H
#define KITH_CONTROL_FLAG_ROWS_H
/*
 * Feature flags as rows of table flag, and as this host's readers receive them. A canary is a gradual rollout or an
 * experiment of a flag, and ROUND is its id.
 *
 * The row flag/NAME is the definition. Of two concurrent writes, the later wins.
 *
 * The row trial/NAME/ROUND is the progress of a canary. Of two concurrent writes, the more advanced wins, and a
 * withdrawal beats both.
 *
 * A canary whose row has not arrived applies to no user, so a joining host never shows a withdrawn value.
 */
#include "core/control/catalog/lookup_changes.h"
#include "core/state/state.h"

#define FLAG_ROWS_FLAG   "flag/"
#define FLAG_ROWS_CANARY "trial/"

/* Major versions of a canary's row. During a rollout, the major version is the step number. */
#define FLAG_MAJOR_WITHDRAWN 100u
#define FLAG_MAJOR_REMOVED   101u

struct flag_state {
    struct flag_row row;
    struct flag_progress progress;
};

struct bytes flag_rows_key(struct bytes name, struct arena *mem);
/* If `round` is NULL, returns the key prefix of all the flag's canaries. */
struct bytes flag_rows_canary_key(struct bytes name, const struct ulid *round, struct arena *mem);
/* Returns the flag's name from a key of either kind. */
struct bytes flag_rows_name(struct bytes key);

/* Decodes the flag into `mem`. Returns false if it does not exist, or this release cannot evaluate it. */
bool flag_rows_get(const struct state *state, struct bytes name, struct flag_state *ret,
                   struct arena *mem);

/* Queue flags for endpoints/discovery.h. A flag is published as a service in the namespace FLAG_SPACE, whose only meta
 * value is the packed flag. */

void flag_rows_mark_changed(struct lookup_changes *l, struct bytes name);
void flag_rows_mark_all_changed(struct lookup_changes *l, const struct state *state);
/* Returns whether a name queued in lookup_changes.h denotes a flag. */
bool flag_rows_is_flag(struct bytes name);
/* Builds the lookup entry of the flag whose queued name is in ret->name. `host` is this host's name. */
void flag_rows_fill_lookup(const struct state *state, struct bytes host, struct lookup_service *ret,
                           struct arena *mem);

#endif
