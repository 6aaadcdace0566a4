#ifndef KITH_CONTROL_RELEASE_ROWS_H
#define KITH_CONTROL_RELEASE_ROWS_H
/*
 * A release is one deploy of a stack: the version of each service, and whether they have succeeded together. Table
 * `release` has a row for each. Only the newest release of a stack is acted on, so the later of two deploys wins.
 *
 * A deploy writes the rows of its services as any apply does, and depends_on orders their starts. The release adds the
 * common outcome. In commands/, release_record.h creates it, release_watch.h decides it, and release_revert.h
 * undoes it.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/release.h"

#define FEATURE_RELEASES 5

#define RELEASES_PROTECTED 5u /* successful releases that can always be rolled back to */
#define RELEASES_MAX       100u
#define RELEASE_KEEP_TIME  (KITH_MIN * 60 * 24 * 30)

struct releases {
    struct release_row *items; /* the newest first */
    uint32_t count;
};

/* These copy their result into `mem`. */
struct releases releases_read(const struct state *state, struct bytes stack, struct arena *mem);
/* Only the protected ones, with at most RELEASES_PROTECTED that are unfinished, because their images take space. */
struct releases releases_read_protected(const struct state *state, struct bytes stack,
                                        struct arena *mem);
/* NULL if the stack has no release. */
struct release_row *release_read_newest(const struct state *state, struct bytes stack,
                                        struct arena *mem);
/* The newest successful one, or NULL. */
struct release_row *release_read_live(const struct state *state, struct bytes stack,
                                      struct arena *mem);
/* The release that should run: the newest one, or the live one after a revert. NULL if there is none. */
struct release_row *release_read_target(const struct state *state, struct bytes stack,
                                        struct arena *mem);
/* NULL if that command made no release of the stack. */
struct release_row *release_read(const struct state *state, struct bytes stack,
                                 const struct ulid *command, struct arena *mem);

/* The newest successful release, or NULL. */
const struct release_row *releases_find_live(const struct releases *all);
/* By name or id; NULL if there is none. */
const struct release_row *releases_resolve(const struct releases *all, struct bytes word,
                                           struct arena *mem);
/* The number of an item of `all`. The second release with the number 7 is "7.2". */
const char *releases_name(const struct releases *all, const struct release_row *r,
                          struct arena *mem);

/* By full name. `r` may be NULL. */
const struct release_service *release_find_service(const struct release_row *r, struct bytes name);

static inline bool release_is_open(const struct release_row *r)
{
    return r->stage == RELEASE_STAGE_ROLLING || r->stage == RELEASE_STAGE_FAILING;
}

/* Whether it is reverted or cancelled. The services of any other failed release keep trying. */
static inline bool release_is_withdrawn(const struct release_row *r)
{
    return r->stage >= RELEASE_STAGE_FAILING && (r->fallback || !r->failed_service.len);
}

static inline bool release_service_is_changed(const struct release_service *e)
{
    return !ulid_equal(&e->version, &e->previous_version);
}

/* Whether another release than the target has left this service (may be NULL), which the target does not have. */
bool release_is_stray(const struct catalog *c, const struct state *state, const struct service *s);
/* Whether a release that did not know the service has stopped it. Unlike a user's stop, a failure takes that back. */
bool release_was_stopped_as_stray(const struct state *state, struct bytes stack,
                                  const struct service *s, struct arena *mem);
/* Whether the newest release replaces one of the two services with the other, so that they must not write the same
 * data together. `version` is that of `starting`. */
bool release_separates(const struct state *state, const struct service_spec *running,
                       struct bytes starting, const struct ulid *version);

/* The service that the open release replaces with this one on the same data, as in a rename. NULL if there is none. */
const struct release_service *release_find_predecessor(const struct state *state,
                                                       const struct service_spec *spec,
                                                       struct arena *mem);
/* Whether the service takes data over from such a predecessor, or back from its successor after a revert. The other one
 * stops first, so this one must start even on a host that is overcommitted. */
bool release_hands_data_to(const struct state *state, const struct service_spec *spec);

/* Whether the version belongs to a protected release: the last failed one, one of the last RELEASES_PROTECTED
 * successful ones, or since the oldest of those an unfinished one or one of as many failed ones. Such a version
 * outlives its service. */
bool releases_protect(const struct releases *all, const struct ulid *version);
/* The same for a row of table spec. */
bool release_protects_spec_row(const struct state *state, const struct row *row);

void release_put(struct context *c, struct turn *t, const struct release_row *r);
/* Deletes the unprotected releases beyond RELEASES_MAX or RELEASE_KEEP_TIME, and the versions of deleted services that
 * are no longer protected. */
void releases_prune(struct context *c, struct turn *t, struct bytes stack);
void releases_delete_all(struct context *c, struct turn *t, struct bytes stack);

/* For a standby cluster, whose rows follow those of the active one, even to an earlier stage. */
struct bytes releases_key_prefix(struct bytes stack, struct arena *mem);
void release_overwrite(struct context *c, struct turn *t, const struct release_row *r,
                       struct bytes encoded);
void release_delete_row(struct context *c, struct turn *t, struct bytes key);

#endif
