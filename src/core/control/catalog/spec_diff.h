#ifndef KITH_CONTROL_SPEC_DIFF_H
#define KITH_CONTROL_SPEC_DIFF_H
/*
 * Compares two specifications of a service. A new version often starts the same process as the previous one, and
 * differs only in a setting such as the count or the fallback.
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"

/* Returns whether both start the same process, so that they differ only in fields that need no restart. */
bool spec_same_process(const struct service_spec *a, const struct service_spec *b);
bool spec_same_check(const struct service_spec *a, const struct service_spec *b);

/* Walks back from this version, skipping bad ones, while the process is the same and, with `checks`, the health
 * checks too. Returns the oldest such version, which may be this one. */
struct ulid version_oldest_equivalent(const struct state *state, const struct ulid *service,
                                      const struct ulid *spec, bool checks);

#endif
