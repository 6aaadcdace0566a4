#ifndef KITH_TRUST_BEARER_H
#define KITH_TRUST_BEARER_H
/*
 * Bearer tokens, which stand for roles. A token is any string, and the cluster stores its hash. A token that Kith
 * creates is `kith_` followed by, in base64url, the cluster's id, the public ring key (of the key pair that all hosts
 * share), and the secret. So a token is enough to connect to any peer, and a token of another cluster can be
 * distinguished from an invalid one.
 *
 * Nothing here generates random bytes: the caller passes in the secrets.
 */
#include "core/pki/keys.h"

#define BEARER_PREFIX "kith_"

struct bearer_origin {
    struct ulid cluster;
    struct key32 ring_public; /* zero if the cluster runs without keys */
};

struct bearer_secret {
    uint8_t b[24];
};

struct bearer_uuid { /* a NUL-terminated string, returned by value */
    char s[37];
};

enum bearer_problem {
    BEARER_GOOD,
    BEARER_UNKNOWN,
    BEARER_DAMAGED, /* has Kith's prefix, but is malformed */
    BEARER_FOREIGN, /* belongs to another cluster */
    BEARER_EXPIRED,
    BEARER_REVOKED,
};

/* Returns a static error message for users. */
const char *bearer_problem_text(enum bearer_problem problem);

void bearer_print(struct buf *out, const struct bearer_origin *origin,
                  const struct bearer_secret *secret);
/* Returns false if the text is not in Kith's token format. */
bool bearer_read(struct bearer_origin *ret_origin, struct bearer_secret *ret, struct bytes text);

struct key32 bearer_hash(const struct bearer_secret *secret);
/* Hashes a presented token, whether or not Kith created it. Returns BEARER_GOOD, BEARER_DAMAGED or BEARER_FOREIGN. */
enum bearer_problem bearer_hash_text(struct key32 *ret, struct bytes text,
                                     const struct ulid *cluster);

/* Derives the token secret for one start of an instance from a key of its host. */
struct bearer_secret bearer_derive_secret(const struct key32 *key, const struct ulid *instance,
                                          int64_t started_ms);

/* Derives a UUID by hashing, so it reveals nothing about the input. Used for a token's accessor (its public
 * identifier) and for the ID of a name. */
struct bearer_uuid bearer_uuid(struct bytes input);

#endif
