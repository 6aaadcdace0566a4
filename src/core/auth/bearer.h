#ifndef KITH_TRUST_BEARER_H
#define KITH_TRUST_BEARER_H
/*
 * Bearer tokens, which stand for roles. A token is any string, and the cluster stores its hash. A token that Kith
 * creates is `kith_` followed by, in base64url, the cluster's id, its ring's public key, and the secret. So a token is
 * enough to talk to any peer, and a token of another cluster can be distinguished from an invalid one.
 *
 * Nothing here generates random bytes: the caller passes in the secrets.
 */
#include "core/pki/keys.h"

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
