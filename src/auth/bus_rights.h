#ifndef KITH_TRUST_BUS_RIGHTS_H
#define KITH_TRUST_BUS_RIGHTS_H
/*
 * What may() says of a principal, in the words that servers of NATS take: subjects that are allowed, and subjects that
 * are denied in spite of that. They never give more than may() does.
 *
 * They can give less, because a wildcard of NATS stands for whole words and a denial has no exceptions. These are not
 * expressed: a prefix that ends inside a word, or any prefix of streams; a prefix with such a denial below it, or with
 * a denial that has exceptions; and `topic:*`, since `>` would be the servers' own subjects and others' answers, too.
 * What may() allows of those is given to whoever names it.
 */
#include "auth/authority.h"

#define BUS_RIGHTS_RULES 256u /* about topics; who has more gets only what it names */

struct bus_subjects {
    struct bytes *items;
    uint32_t count;
};

struct bus_permission {
    struct bus_subjects allow, deny;
};

struct bus_rights {
    bool all; /* run on everything: the rest is empty */
    struct bus_permission publish, subscribe;
    struct bus_subjects seen, read; /* names of streams, or one star for all */
};

/* `named`: topics and streams that it is going to use. All is in mem. */
void bus_rights_find(struct bus_rights *ret, const struct authority_subject *who,
                     const struct access_object *named, uint32_t named_n, struct arena *mem);

/* Some rule of its roles gives a right on some topic or stream. */
bool bus_rights_any(const struct authority_subject *who);

#endif
