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
#define X509_NO_EXPIRY INT64_MAX     /* as until_s: no expiry */
#define X509_LABEL     "CERTIFICATE" /* for armor_write() */
#define X509_KEY_LABEL "PRIVATE KEY"

struct x509 {
    struct bytes issuer, subject;         /* common names, UTF-8 */
    const struct key32 *issuer_key, *key; /* public */
    int64_t from_s, until_s;              /* Unix time, up to the year 9999 */
    struct bytes domain;   /* for a CA, its name constraint; empty for a leaf certificate */
    bool unconstrained;    /* for a CA: omit the name constraints */
    struct bytes dns, uri; /* for a leaf: its alternative names; a wildcard below `dns` is added */
    const struct bytes *names; /* further DNS names, without added wildcards */
    uint32_t names_n;
    struct bytes address; /* an IP address of 4 or 16 bytes, or empty */
};

/* Appends the TBSCertificate, to be signed with keys_sign_plain(). */
void x509_write_body(struct buf *out, const struct x509 *c);
/* Appends the certificate that consists of a body and its signature. */
void x509_write_certificate(struct buf *out, struct bytes body,
                            const uint8_t signature[KEYS_SIGNATURE_BYTES]);
/* Appends the private key for a seed, as PKCS #8. */
void x509_write_private_key(struct buf *out, const struct key32 *seed);

#endif
