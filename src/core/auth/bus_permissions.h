#ifndef KITH_TRUST_BUS_PERMISSIONS_H
#define KITH_TRUST_BUS_PERMISSIONS_H
/*
 * Translates a principal's permissions into NATS permissions: allowed subjects, and denied subjects that override them.
 * They never grant more than authority_allows() does.
 *
 * They can grant less, because a NATS wildcard matches whole words and a denial has no exceptions. These cannot be
 * expressed: a prefix that ends inside a word, or any non-empty prefix of streams; a prefix with such a denial below
 * it, or with a denial that has exceptions; and `topic:*`, since `>` would include the servers' own subjects and other
 * clients' replies. In those cases a client gets the permitted topics and streams that it names explicitly.
 */
#include "core/auth/authority.h"

/* Maximum number of topic rules; a principal with more gets only the topics that it names. */
#define BUS_PERMISSIONS_RULES 256u

struct bus_subjects {
    struct bytes *items;
    uint32_t count;
};

struct bus_permission {
    struct bus_subjects allow, deny;
};

struct bus_permissions {
    bool all; /* has `run` on everything; the other fields are then empty */
    struct bus_permission publish, subscribe;
    /* Names of the streams that the principal may see and read, or a single * for all. */
    struct bus_subjects visible_streams, readable_streams;
};

/* `named` lists the topics and streams that the client intends to use. The result is allocated in `mem`. */
void bus_permissions_build(struct bus_permissions *ret, const struct authority_subject *who,
                           const struct access_object *named, uint32_t named_n, struct arena *mem);

/* Returns whether any rule of the principal's roles grants a permission on a topic or stream. */
bool bus_permissions_has_any(const struct authority_subject *who);

#endif
