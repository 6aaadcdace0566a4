#ifndef KITH_TRUST_BUS_PERMISSIONS_H
#define KITH_TRUST_BUS_PERMISSIONS_H
/*
 * Translates what may() allows a principal into NATS permissions: allowed subjects, and denied subjects that override
 * them. They never grant more than may() does.
 *
 * They can grant less, because a NATS wildcard matches whole words and a denial has no exceptions. These cannot be
 * expressed: a prefix that ends inside a word, or any prefix of streams; a prefix with such a denial below it, or with
 * a denial that has exceptions; and `topic:*`, since `>` would include the servers' own subjects and other clients'
 * replies. What may() allows of those is granted to a client that names it explicitly.
 */
#include "core/auth/authority.h"

#define BUS_PERMISSIONS_RULES 256u /* about topics; who has more gets only what it names */

struct bus_subjects {
    struct bytes *items;
    uint32_t count;
};

struct bus_permission {
    struct bus_subjects allow, deny;
};

struct bus_permissions {
    bool all; /* run on everything: the rest is empty */
    struct bus_permission publish, subscribe;
    struct bus_subjects seen, read; /* names of streams, or one star for all */
};

/* `named`: topics and streams that it is going to use. All is in mem. */
void bus_permissions_find(struct bus_permissions *ret, const struct authority_subject *who,
                          const struct access_object *named, uint32_t named_n, struct arena *mem);

/* Some rule of its roles gives a right on some topic or stream. */
bool bus_permissions_any(const struct authority_subject *who);

#endif
