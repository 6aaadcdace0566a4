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
/* As what gnutls calls NORMAL, and nothing that browsers have dropped. */
#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"

struct tls;

/* NULL with the reason in *why. Paths are borrowed until tls_close(). */
struct tls *tls_open(const char *certificate, const char *key, struct buf *why);
void tls_close(struct tls *t); /* may be given NULL; no connection is left */

/* 0: connections that come from now on get what is in the files; 1 with the reason in *why. */
int tls_reload(struct tls *t, struct buf *why);

/* Whether a file has a certificate and its key, or each file of a folder, as HAProxy wants them. 1 with the reason. */
int tls_check(const char *path, struct buf *why);

/* Whether the certificate is for this host name. */
bool tls_is_for(const struct tls *t, const char *name);

/* When the certificate that is in use ends, by the wall clock; 0: there is none. From any thread. */
int64_t tls_ends_s(void);

/* What libmicrohttpd is given (MHD_OPTION_HTTPS_CERT_CALLBACK), as GnuTLS wants it. */
int tls_certificate(gnutls_session_t session, const gnutls_datum_t *issuers, int issuers_n,
                    const gnutls_pk_algorithm_t *kinds, int kinds_n, gnutls_pcert_st **ret,
                    unsigned *ret_n, gnutls_privkey_t *ret_key);

#endif
