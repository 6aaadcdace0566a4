#ifndef KITH_TRUST_X509_H
#define KITH_TRUST_X509_H
/*
 * Writes X.509 certificates in DER: RFC 5280, with Ed25519 keys as in RFC 8410. There are two kinds: a CA that may
 * issue for the names of one domain and for no subordinate CA, and the certificates that it issues.
 *
 * It does not parse certificates. A host receives only the key and the signature of another host's CA and builds the
 * certificate itself, so the other host controls no other field.
 */
#include "core/pki/keys.h"

#define X509_NAME_MAX  64            /* bytes of a common name (ub-common-name) */
#define X509_ALWAYS    INT64_MAX     /* as until_s: it does not end */
#define X509_LABEL     "CERTIFICATE" /* for armor_write() */
#define X509_KEY_LABEL "PRIVATE KEY"

struct x509 {
    struct bytes issuer, subject;         /* common names, UTF-8 */
    const struct key32 *issuer_key, *key; /* public */
    int64_t from_s, until_s;              /* Unix time, until 9999 */
    struct bytes domain;   /* an authority's: it issues for names in it alone; empty: it is none */
    bool anything;         /* an authority's: for other names and for addresses, too */
    struct bytes dns, uri; /* else: whose it is; dns with any one label before it, too */
    const struct bytes *names; /* more for dns, as they stand */
    uint32_t names_n;
    struct bytes address; /* 4 or 16 bytes; empty: none */
};

/* Appends what is to be signed, by keys_sign_plain(). */
void x509_body(struct buf *out, const struct x509 *c);
/* Appends the certificate of a body and its signature. */
void x509_certificate(struct buf *out, struct bytes body,
                      const uint8_t signature[KEYS_SIGNATURE_BYTES]);
/* Appends the secret key of a seed, as PKCS #8. */
void x509_secret(struct buf *out, const struct key32 *seed);

#endif
