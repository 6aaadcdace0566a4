#ifndef KITH_CONTROL_REWORD_H
#define KITH_CONTROL_REWORD_H
/* A specification with other names for the services that it refers to, in its lists and in its variables. */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

struct rewording {
    struct bytes (*name_of)(const void *arg, struct bytes name); /* it may be the same one */
    const void *arg;
    struct arena *mem;
};

/* Its own name stays. The result is in how->mem. */
struct service_spec reword_spec(const struct rewording *how, const struct service_spec *from);

#endif
