#ifndef KITH_CONTROL_FLAG_ROWS_H
#define KITH_CONTROL_FLAG_ROWS_H
/*
 * Feature flags as rows of table flag, and as this host's readers receive them.
 *
 *   flag/NAME          the definition; of two concurrent writes, the later one wins
 *   trial/NAME/ROUND   the progress of its rollout or experiment; the further one wins, and a withdrawal beats both
 *
 * A canary whose row has not arrived applies to no user, so a joining host never shows a withdrawn value.
 */
#include "core/control/catalog/lookup_changes.h"
#include "core/state/state.h"

#define FLAG_ROWS_FLAG  "flag/"
#define FLAG_ROWS_TRIAL "trial/"

/* Majors of a trial's row; that of a step is its number. */
#define FLAG_MAJOR_WITHDRAWN 100u
#define FLAG_MAJOR_REMOVED   101u

struct flag_state {
    struct flag_row row;
    struct flag_progress progress;
};

struct bytes flag_rows_key(struct bytes name, struct arena *mem);
/* `round` NULL: what the keys of all its trials begin with. */
struct bytes flag_rows_trial_key(struct bytes name, const struct ulid *round, struct arena *mem);
/* Of the flag that a row of either kind is about. */
struct bytes flag_rows_name(struct bytes key);

/* In mem. False: there is no such flag, or none that this version can follow. */
bool flag_rows_get(const struct state *state, struct bytes name, struct flag_state *ret,
                   struct arena *mem);

/* For endpoints/lookups.h: each is told as a service of the namespace FLAG_SPACE, whose only meta is its words. */

void flag_rows_touch(struct lookup_changes *l, struct bytes name);
void flag_rows_touch_all(struct lookup_changes *l, const struct state *state);
/* Whether what is to be told by this name is a flag. */
bool flag_rows_has(struct bytes name);
/* `host`: the name of this one. */
void flag_rows_fill(const struct state *state, struct bytes host, struct lookup_service *ret,
                    struct arena *mem);

#endif
