#ifndef KITH_SPEC_FUNCTION_CHANGES_H
#define KITH_SPEC_FUNCTION_CHANGES_H
/* Whether a change of a service's functions or queues breaks their callers. Such a change needs a new major version. */
#include "core/wire/gen/service.h"
#include "lib/base/buf.h"

/*
 * Whether `next` is backward compatible: it accepts all input that `old` accepts, and returns only results that `old`
 * could. Otherwise *why has a counterexample. Undecidable cases count as compatible.
 */
bool function_is_compatible(const struct function_spec *old, const struct function_spec *next,
                            struct buf *why);

/* Compares what both services declare with the same name and major version. Returns false, with the first breaking
 * change and its remedy in *why, if there is one. */
bool function_changes_check(const struct service_spec *old, const struct service_spec *next,
                            struct buf *why);

#endif
