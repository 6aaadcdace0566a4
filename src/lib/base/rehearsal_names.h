#ifndef KITH_BASE_REHEARSAL_NAMES_H
#define KITH_BASE_REHEARSAL_NAMES_H
/*
 * The scratch stack of a rehearsal (core/control/operations/rehearsal.h) is named STACK--rehearsal-ID. Its services,
 * volumes and data directories are recognized by that part of their names. Such a name never grants anything.
 */
#include "lib/base/arena.h"
#include "lib/base/ulid.h"

/* The result is a DNS label, and short enough to stay whole in the names that are derived from it. */
struct bytes rehearsal_name_make(struct bytes stack, const struct ulid *id, struct arena *mem);
bool rehearsal_name_matches(struct bytes name);

#endif
