#ifndef KITH_WIRE_HTPASSWD_H
#define KITH_WIRE_HTPASSWD_H
/*
 * Reads the password files of routes: lines of USER:HASH, empty lines, and comments that start with #.
 *
 * A hash blocks one of HAProxy's threads while it is computed, and HAProxy computes each hash of crypt(3) whenever it
 * loads its configuration. So the cost of a hash and that of a file are limited. Costs are estimates, in milliseconds.
 */
#include "lib/base/buf.h"

#define HTPASSWD_HASH_MAX_MS 256u /* bcrypt with cost 12 */
#define HTPASSWD_FILE_MAX_MS 2048u
#define HTPASSWD_USER_MAX    128u

struct htpasswd_user {
    struct bytes name, hash; /* borrowed from the file */
    uint32_t cost_ms;
    bool uses_crypt; /* false for $apr1$ and {SHA}, which crypt(3) does not know */
};

struct htpasswd_reader { /* set `rest` to the file, and zero the others */
    struct bytes rest;
    uint32_t line, crypt_ms;
    const char *problem; /* of the first line that was skipped; it never quotes the file */
    uint32_t problem_line;
};

/* Returns false at the end. Skips unusable lines. */
bool htpasswd_next(struct htpasswd_reader *r, struct htpasswd_user *ret);
/* Returns false and appends the reason to *why if a line is unusable, or there is no user. */
bool htpasswd_check(struct bytes file, struct buf *why);

#endif
