#ifndef KITH_CONTROL_VERSIONS_H
#define KITH_CONTROL_VERSIONS_H
/*
 * The versions of a service, read from the state: its specifications in the order in which they were written. The
 * newest one that is not marked bad runs (core/control/placement/version_check.h decides that).
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"

/* What was decided about one; false: nothing yet. Texts in `mem`. */
bool version_verdict(const struct state *state, const struct ulid *service, const struct ulid *spec,
                     struct version_row *ret, struct arena *mem);
/* The instance for which a version was rolled back. Its log outlasts its row. */
struct failed_instance {
    struct ulid id, node, service;
};

/* By its id as text. False: no version names it. */
bool version_find_failed(const struct state *state, struct bytes id, struct failed_instance *ret);
/* The newest that is older than this one and not bad; false: there is none. */
bool version_before(const struct state *state, const struct ulid *service, const struct ulid *spec,
                    struct ulid *ret);
/* Which is to run when `applied` was applied last: that one, unless it is bad and there is one before it. */
struct ulid version_in_effect(const struct state *state, const struct ulid *service,
                              const struct ulid *applied);

/* What it says; NULL: not here. In `mem`. */
const struct service_spec *version_spec(const struct state *state, const struct ulid *service,
                                        const struct ulid *spec, struct arena *mem);

/* The command that wrote it; zero: not known here. */
struct ulid version_command(const struct state *state, const struct ulid *service,
                            const struct ulid *spec);
/* The snapshot that a rollback has given it; zero: none. */
struct ulid version_snapshot(const struct state *state, const struct ulid *service,
                             const struct ulid *spec);

/* The last change of a service's row or count. Its command is what people call the version of the service. */
struct last_change {
    struct ulid command; /* zero: none, or the rows are deleted */
    uint64_t stamp;
};

struct last_change version_last_change(const struct state *state, const struct ulid *service);

/* By the wall clock of who applied it; 0: it is not known here. */
kith_time version_applied_us(const struct state *state, const struct ulid *service,
                             const struct ulid *spec);
/* "the version of 2026-12-24 03:00:00 UTC": when it was applied. */
void version_tell(struct buf *out, const struct state *state, const struct ulid *service,
                  const struct ulid *spec);

void version_key(struct buf *out, const struct ulid *service, const struct ulid *spec);

#endif
