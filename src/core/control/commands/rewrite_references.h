#ifndef KITH_CONTROL_REWRITE_REFERENCES_H
#define KITH_CONTROL_REWRITE_REFERENCES_H
/* Replaces the names of the services that a specification refers to, in its lists and in its variables. */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

struct name_mapping {
    /* Returns the new name, which may equal the old one. */
    struct bytes (*name_of)(const void *arg, struct bytes name);
    const void *arg;
    struct arena *mem;
};

/* The specification's own name is unchanged. The result is allocated in map->mem. */
struct service_spec rewrite_references(const struct name_mapping *map,
                                       const struct service_spec *from);

#endif
