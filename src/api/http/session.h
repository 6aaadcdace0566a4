#ifndef KITH_HTTP_SESSION_H
#define KITH_HTTP_SESSION_H
/*
 * Browser sessions: a cookie that is issued in exchange for the token, so that the page itself holds no secret. Pure.
 *
 * Sessions are stateless: the cookie contains its expiry time and a MAC of it, which only the host that accepted the
 * token can compute (keys_mac()). A session therefore survives a restart of the daemon, and replacing the token
 * invalidates all sessions. A copied cookie is valid until it expires.
 */
#include "core/wire/value.h"
#include "lib/base/buf.h"
#include "lib/base/time.h"

#define SESSION_US        (7 * 24 * KITH_HOUR)
#define SESSION_NAME_SIZE 32

/* The cookie's name includes the node id, because browsers share cookies between the ports of a host. */
void session_format_name(char ret[SESSION_NAME_SIZE], const struct ulid *self);

/* Writes the cookie for a client that signed in with the host token. `until_us` is wall-clock time. */
void session_write_cookie(struct buf *out, struct bytes token, kith_time until_us);

/* True if the cookie was issued for this token, and has not expired. */
bool session_is_valid(struct bytes value, struct bytes token, kith_time now_us);

/* Browsers send a cookie to every port of its host. So it is valid only with its key, which the page keeps in the
 * storage of its origin. The page sends the key as a header, or in the query where it cannot set headers. */
#define SESSION_KEY_HEADER    "X-Kith-Session-Key"
#define SESSION_KEY_PARAMETER "session_key"
void session_write_key(struct buf *out, struct bytes value, struct bytes token);
bool session_has_key(struct bytes value, struct bytes key, struct bytes token);

/* These write and verify the cookie for an API token. It contains that token's hash, so it is valid only while that
 * token is. `token` is the host token, from which the MAC key is derived. */
void session_write_api_cookie(struct buf *out, const struct key32 *token_hash, struct bytes token,
                              kith_time until_us);
bool session_verify_api_cookie(struct key32 *ret, struct bytes value, struct bytes token,
                               kith_time now_us);

#endif
