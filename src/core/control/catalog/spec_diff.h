#ifndef KITH_CONTROL_ALIKE_H
#define KITH_CONTROL_ALIKE_H
/*
 * Compares two specifications of a service. A new version often starts the same process as the previous one, and
 * differs only in a setting such as the count or the fallback.
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"

/* Both start the same process: they differ only in what a running one need not be restarted for. */
bool spec_same_process(const struct service_spec *a, const struct service_spec *b);
bool spec_same_check(const struct service_spec *of, const struct service_spec *with);

/* Of the versions that lead to this one, the first since which the process is the same; with `checks` the check, too.
 * Bad ones are passed over. It may be this one itself. */
struct ulid version_first_alike(const struct state *state, const struct ulid *service,
                                const struct ulid *spec, bool checks);

#endif
