#ifndef KITH_TRUST_TOKEN_H
#define KITH_TRUST_TOKEN_H
/*
 * Join tokens, which the operator gives to a new host, a person or an application.
 *
 * A token carries a grant, signed by the cluster's issuer key, which names the cluster, the kind, the roles and the
 * expiry. It also carries a secret key made for this token only, with which the recipient signs its own certificate
 * (certificate.h), the public ring key (the CURVE key that all members share), and seed addresses to connect to. The
 * token of a founder, one of a cluster's first hosts, also carries the secret ring key, so its recipient needs no host
 * to admit it. A token is a secret: anyone who holds it can use its grant until it expires.
 *
 * struct token, struct grant and their codecs are generated from proto/trust.toml.
 */
#include "core/pki/rotation.h"
#include "core/wire/gen/trust.h"

#define TOKEN_LABEL           "KITH TOKEN"
#define TOKEN_GRANT_CONTEXT   "kith grant"
#define TOKEN_ENDORSE_CONTEXT "kith endorsement"

enum token_problem {
    TOKEN_TEXT = 1,  /* no BEGIN and END line of a token, or no base64 between them */
    TOKEN_MALFORMED, /* not a token, a field is missing or out of bounds */
    TOKEN_KEY,       /* the secret in it does not belong to the grant's key */
    TOKEN_SIGNATURE, /* the grant was not signed by the issuer it names: altered, or damaged */
    TOKEN_KIND,      /* grants something other than node, operator or client */
    TOKEN_EXPIRED,   /* no longer valid by the clock given */
};

/* An error message for users. "?" for an unknown code. */
const char *token_problem_text(int problem);

struct token_request {
    const struct sign_pair *issuer;
    struct ulid id; /* a new id for the grant */
    struct ulid cluster;
    struct key32 seed; /* of the token's own key: 32 fresh random bytes */
    enum principal_kind kind;
    const struct bytes *roles;
    uint32_t roles_n;
    int64_t issued_ms, expires_ms;
    struct key32 ring_public;
    struct key32 ring_secret; /* zero except in a founder's token */
    const struct bytes *seeds;
    uint32_t seeds_n;
    /* After a rotation, `issuer` and `ring_secret` are still the original keys, but `ring_public` is the latest. */
    struct rotations rotations;
    const struct sign_pair *latest_issuer;
    struct key32 latest_ring_secret;
    bool allows_older; /* see struct grant */
    bool single_key;   /* likewise */
};

/* Appends the encoded token. The request is trusted input, so its bounds are asserted. */
void token_make(struct buf *out, const struct token_request *request);

/* These convert an encoded token to and from its text form. token_from_text() returns 0, or TOKEN_TEXT with *ret
 * unchanged. */
void token_to_text(struct buf *out, struct bytes encoded);
int token_from_text(struct buf *ret, struct bytes text);

/*
 * Decodes a token, and checks its key, its signature, its kind, and its expiry at wall_ms. It does not check that the
 * issuer is the cluster's: a joining host trusts its own token. Returns 0 or an enum token_problem. *ret and *ret_grant
 * point into `encoded` and `mem`, and are zeroed on failure.
 */
int token_open(struct token *ret, struct grant *ret_grant, struct bytes encoded, int64_t wall_ms,
               struct arena *mem);

#endif
