#ifndef KITH_TRUST_CERTIFICATE_H
#define KITH_TRUST_CERTIFICATE_H
/*
 * Certificates, which bind a key to an identity. Any peer can verify one offline.
 *
 * A join token (token.h) holds a grant, which states the permitted kind and roles, and the grant's secret key. The
 * cluster's issuer key signs the grant, and the grant's key signs the certificate's body. The recipient of a token
 * makes its own certificate (certificate_make). A peer verifies it (certificate_verify) and, if the token is still
 * valid by the peer's clock, writes an admission record that outlives the token. This module does not check that the
 * frame really comes from the certificate's holder: the caller compares the connection's key with
 * certificate_facts.curve.
 *
 * struct certificate and its codec are generated from proto/trust.toml.
 */
#include "core/pki/token.h"

#define CERTIFICATE_CONTEXT "kith certificate"

/* Cluster keys are rotated one at a time, so an old and a new one may both be in use. */
#define CERTIFICATE_ISSUERS_MAX 2

/* Pass this as wall_ms to skip the expiry check, as for a certificate that was admitted before. */
#define CERTIFICATE_ANY_TIME INT64_MIN

enum certificate_problem {
    CERTIFICATE_MALFORMED = 1,     /* not a certificate, a field is missing or out of bounds */
    CERTIFICATE_ISSUER,            /* issued by a key that is not this cluster's */
    CERTIFICATE_GRANT_SIGNATURE,   /* the grant was not signed by the issuer it names */
    CERTIFICATE_CLUSTER,           /* for another cluster */
    CERTIFICATE_KIND,              /* not the kind that the token grants, or an invalid kind */
    CERTIFICATE_ROLES,             /* a role that the token does not grant */
    CERTIFICATE_SUBJECT_SIGNATURE, /* not signed by the token's key */
    CERTIFICATE_KEY,               /* its key is not a valid Ed25519 key */
    CERTIFICATE_ROTATED,           /* its grant is not endorsed by the cluster's latest issuer */
    CERTIFICATE_EXPIRED,           /* the token had expired at wall_ms */
};

/* An error message for users, such as the reason for refusing a hello. "?" for an unknown code. */
const char *certificate_problem_text(int problem);

struct certificate_subject {
    struct ulid id;
    const struct sign_pair *pair; /* the subject's keys; only the public key is used */
    struct bytes name;            /* display name, up to 64 bytes */
    int64_t issued_ms;
};

/* Appends an encoded certificate with the token's kind and roles. The token must come from token_open(). */
void certificate_make(struct buf *out, const struct token *token, const struct grant *grant,
                      const struct certificate_subject *subject);

struct certificate_trust {
    struct ulid cluster;
    struct key32 issuers[CERTIFICATE_ISSUERS_MAX];
    uint32_t issuers_n;
    struct key32 endorser; /* the latest issuer after a rotation (rotation.h); else zero */
};

struct certificate_facts {
    struct certificate_body body;
    struct key32 curve; /* the CURVE public key that the holder connects with */
    struct ulid grant;  /* id of the token's grant */
    int64_t expires_ms; /* of the grant */
    bool allows_older;  /* likewise */
};

/* Verifies the whole chain. Returns 0, or the first enum certificate_problem in the order above with *ret zeroed.
 * *ret points into `encoded` and `mem`. Costs two signature checks (about 0.1 ms), and a third after a rotation. */
int certificate_verify(struct certificate_facts *ret, struct bytes encoded,
                       const struct certificate_trust *trust, int64_t wall_ms, struct arena *mem);

#endif
