#ifndef KITH_CONTROL_SPEC_CHANGES_H
#define KITH_CONTROL_SPEC_CHANGES_H
/*
 * Names what differs between two versions of a service, for plans and releases. It never shows a value. A variable is
 * `$NAME` if it has changed, `+$NAME` if it is new, and `-$NAME` if it is gone.
 */
#include "core/wire/gen/service.h"
#include "core/wire/gen/stack.h"
#include "lib/base/arena.h"

struct spec_changes { /* set `mem`, which holds the list, and zero the rest */
    struct arena *mem;
    struct bytes *items;
    uint32_t count, capacity;
};

/* Borrows `what`. */
void spec_changes_add(struct spec_changes *changes, const char *what);
/* Everything but the sealed bundles. */
void spec_changes_compare(struct spec_changes *changes, const struct service_spec *current,
                          const struct service_spec *next);
void spec_changes_compare_bundles(struct spec_changes *changes, const struct bundle *current,
                                  const struct bundle *next);

#endif
