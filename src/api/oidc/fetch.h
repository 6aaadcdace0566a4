#ifndef KITH_OIDC_FETCH_H
#define KITH_OIDC_FETCH_H
/*
 * Blocking HTTP requests for single sign-on, from any thread. A URL must be https, or http on loopback. Redirects are
 * not followed. $SSL_CERT_FILE names the trusted authorities, and libcurl's proxy variables apply.
 */
#include "lib/base/buf.h"

#include <jansson.h>

#define OIDC_RESPONSE_MAX (1u << 20)
#define OIDC_TIMEOUT_S    20L

struct oidc_request {
    const char *url;
    const char *body;            /* NULL: a GET */
    const char *user, *password; /* for basic authentication; NULL: none */
    long timeout_s;              /* 0: OIDC_TIMEOUT_S */
    long *ret_max_age_s; /* set if the response's Cache-Control has a max-age; may be NULL */
};

/* Returns the JSON of a response with status 200, which the caller releases. Otherwise returns NULL and appends the
 * reason to *why. The reason may quote the server, so it is untrusted text. */
json_t *oidc_fetch(const struct oidc_request *request, struct buf *why);

/* Whether the URL is plain http to a loopback address. */
bool oidc_is_loopback(const char *url);

/* Appends a field to a query, or to a form (application/x-www-form-urlencoded). */
void oidc_add_field(struct buf *out, const char *name, const char *value);
/* Appends a percent-encoded value. */
void oidc_encode(struct buf *out, const char *value);

/* Returns a string member of a JSON object, or "" if there is none. */
const char *oidc_get_string(const json_t *object, const char *name);

#endif
