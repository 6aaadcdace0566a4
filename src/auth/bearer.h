#ifndef KITH_TRUST_BEARER_H
#define KITH_TRUST_BEARER_H
/*
 * Tokens that stand for roles, as their holders have them. A token is any text, of which the cluster keeps the hash.
 * Those that Kith makes are `kith_` and, in base64url, the cluster's id, the public key of its ring, and the secret: so
 * one is all that it takes to talk to any peer, and one of another cluster can be told from one that is wrong.
 *
 * Nothing here draws random bytes: secrets are passed in.
 */
#include "pki/keys.h"

#define BEARER_PREFIX "kith_"

struct bearer_place {
    struct ulid cluster;
    struct key32 ring_public; /* zero: the cluster runs without keys */
};

struct bearer_secret {
    uint8_t b[24];
};

struct bearer_uuid { /* a value, for printing */
    char s[37];
};

enum bearer_problem {
    BEARER_GOOD,
    BEARER_UNKNOWN,
    BEARER_DAMAGED, /* it begins as one of Kith's does, and is none */
    BEARER_FOREIGN, /* of another cluster */
    BEARER_EXPIRED,
    BEARER_REVOKED,
};

/* For people: what is wrong, and what to do. */
const char *bearer_problem_text(enum bearer_problem problem);

void bearer_print(struct buf *out, const struct bearer_place *place,
                  const struct bearer_secret *secret);
/* False: it is none that Kith made. */
bool bearer_read(struct bearer_place *ret_place, struct bearer_secret *ret, struct bytes text);

struct key32 bearer_hash(const struct bearer_secret *secret);
/* Of a token as somebody brings it, whoever made it. BEARER_GOOD, BEARER_DAMAGED or BEARER_FOREIGN. */
enum bearer_problem bearer_hash_text(struct key32 *ret, struct bytes text,
                                     const struct ulid *cluster);

/* The secret of the process of an instance that was started then, by a key of its host. */
struct bearer_secret bearer_of_instance(const struct key32 *key, const struct ulid *instance,
                                        int64_t started_ms);

/* A UUID that follows from these bytes and tells nothing of them: the accessor of a hash, the ID of a name. */
struct bearer_uuid bearer_uuid(struct bytes of);

#endif
