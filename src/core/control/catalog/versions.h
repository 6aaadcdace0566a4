#ifndef KITH_CONTROL_VERSIONS_H
#define KITH_CONTROL_VERSIONS_H
/*
 * The versions of a service, read from the state: its specifications in the order in which they were written. The
 * newest one that is not marked bad runs (core/control/placement/version_check.h decides that).
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"

/* Reads the verdict on a version, which marks it good or bad. Returns false if there is none yet. *ret borrows from
 * the state and `mem`. */
bool version_read_verdict(const struct state *state, const struct ulid *service,
                          const struct ulid *spec, struct version_row *ret, struct arena *mem);
/* The instance whose failure caused a rollback. Its log outlasts its row. */
struct failed_instance {
    struct ulid id, node, service;
};

/* `id` is an instance id as text. Returns false if no verdict names it. */
bool version_find_failed(const struct state *state, struct bytes id, struct failed_instance *ret);
/* Finds the newest older version that is not bad. Returns false if there is none. */
bool version_find_previous(const struct state *state, const struct ulid *service,
                           const struct ulid *spec, struct ulid *ret);
/* Returns the version to run: `applied`, unless it is bad and version_find_previous() finds another. */
struct ulid version_in_effect(const struct state *state, const struct ulid *service,
                              const struct ulid *applied);

/* Decodes a version's specification into `mem`. Returns NULL if it is not available. */
const struct service_spec *version_spec(const struct state *state, const struct ulid *service,
                                        const struct ulid *spec, struct arena *mem);
/* The same for the whole row. */
const struct spec_row *version_read(const struct state *state, const struct ulid *service,
                                    const struct ulid *spec, struct arena *mem);

/* Returns the command that wrote a version, or zero if unknown. */
struct ulid version_command(const struct state *state, const struct ulid *service,
                            const struct ulid *spec);
/* Returns the snapshot that a rollback attached to a version, or zero. */
struct ulid version_snapshot(const struct state *state, const struct ulid *service,
                             const struct ulid *spec);

/* The last change of a service's row or count. Users know its command id as the service's version. */
struct last_change {
    struct ulid command; /* zero if there is none, or the rows are deleted */
    uint64_t hlc;
};

struct last_change version_last_change(const struct state *state, const struct ulid *service);

/* Returns when a version was applied, by the wall clock of the host that wrote it, or 0 if unknown. */
kith_time version_applied_us(const struct state *state, const struct ulid *service,
                             const struct ulid *spec);
/* Describes a version by when it was applied: "the version of 2026-12-24 03:00:00 UTC". */
void version_describe(struct buf *out, const struct state *state, const struct ulid *service,
                      const struct ulid *spec);

void version_append_key(struct buf *out, const struct ulid *service, const struct ulid *spec);

#endif
