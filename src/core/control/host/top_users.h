#ifndef KITH_CONTROL_TOP_USERS_H
#define KITH_CONTROL_TOP_USERS_H
/* Names the largest users of a host's memory or disk, for messages. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct top_user {
    const char *name;
    uint64_t bytes;
};

struct top_users {          /* valid when zeroed */
    struct top_user *items; /* the largest first */
    size_t count, capacity;
    uint64_t total_bytes;
    struct arena mem;
};

void top_users_deinit(struct top_users *u);
/* The user is `prefix` followed by `name`. Its amounts add up. */
void top_users_add(struct top_users *u, const char *prefix, struct bytes name, uint64_t bytes);
/* Appends a clause such as "; the largest users are a (2 GiB), b (30 MiB)", or nothing if there are none. */
void top_users_print(struct buf *out, const struct top_users *u);

#endif
