#ifndef KITH_HTTP_API_TOKEN_H
#define KITH_HTTP_API_TOKEN_H
/*
 * The host token of the HTTP API: a secret that is created at the first start, in a file that only the daemon's user
 * can read. It grants the same permissions as owning the daemon's socket. You can replace it with your own token: one
 * line of API_TOKEN_MIN to API_TOKEN_MAX printable characters.
 */
#include "lib/base/buf.h"

#define API_TOKEN_FILE  "http.token" /* in the data directory */
#define API_TOKEN_BYTES 32           /* random bytes, written in hexadecimal */
#define API_TOKEN_MIN   16u
#define API_TOKEN_MAX   1024u

/* Reads the token, creating it if the file is absent. Returns 0, or 1 with the reason in *why. */
int api_token_open(const char *dir, struct buf *ret, struct buf *why);

#endif
