#ifndef KITH_HTTP_TLS_H
#define KITH_HTTP_TLS_H
/*
 * The TLS certificate and key of the HTTP server: two PEM files, the certificate followed by its chain. They are loaded
 * at the start, and again on SIGHUP. If reloading fails, the error is logged and the previous ones stay in use.
 *
 * There is one per process, used by one thread, because the certificate callback of GnuTLS has no context argument.
 * Clients present no certificate: the token decides their permissions.
 */
#include "lib/base/buf.h"

#include <gnutls/abstract.h>

#define TLS_FILE_MAX  (256u << 10) /* bytes; chains are a few KiB */
#define TLS_CHAIN_MAX 8            /* certificates */
/* GnuTLS's defaults, restricted to the protocol versions that browsers still support. */
#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"

struct tls;

/* Returns NULL with the reason in *why. The paths are borrowed until tls_close(). */
struct tls *tls_open(const char *certificate, const char *key, struct buf *why);
void tls_close(struct tls *t); /* accepts NULL; all connections must be closed */

/* Rereads the files for new connections. Returns 0, or 1 with the reason in *why. */
int tls_reload(struct tls *t, struct buf *why);

/* Checks that a file, or each file in a directory, contains a certificate and its key, as HAProxy requires. Returns
 * 0, or 1 with the reason in *why. */
int tls_check(const char *path, struct buf *why);

/* Whether the certificate is for this host name. */
bool tls_matches_host(const struct tls *t, const char *name);

/* Returns the current certificate's expiry in Unix time, or 0 without a certificate. Thread-safe. */
int64_t tls_expires_s(void);

/* The GnuTLS callback for MHD_OPTION_HTTPS_CERT_CALLBACK. */
int tls_retrieve_certificate(gnutls_session_t session, const gnutls_datum_t *issuers, int issuers_n,
                             const gnutls_pk_algorithm_t *kinds, int kinds_n, gnutls_pcert_st **ret,
                             unsigned *ret_n, gnutls_privkey_t *ret_key);

#endif
