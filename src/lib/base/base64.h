#ifndef KITH_BASE_BASE64_H
#define KITH_BASE_BASE64_H
/*
 * Base64 (RFC 4648). Keys and tokens pass through it, so digits are converted by arithmetic: no branch and no table
 * index depends on the value of a valid digit.
 *
 * Reading is strict by default. The padding must be exact, and the unused bits of the last digit must be zero, so each
 * value has one encoding.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

enum {                           /* flags */
       BASE64_STANDARD = 0,      /* section 4: with + and /, and padded */
       BASE64_URL = 1,           /* section 5: with - and _, and not padded */
       BASE64_SKIP_SPACE = 2,    /* reading ignores spaces, tabs and line ends */
       BASE64_ANY_LAST_BITS = 4, /* reading ignores the unused bits of the last digit, as Go does */
};

/* Appends the encoding. */
void base64_print(struct buf *out, struct bytes data, unsigned flags);
/* The standard encoding, as a string in `mem`. */
char *base64_text(struct arena *mem, struct bytes data);

/* Each decoder returns false if the text is invalid. */

/* Appends the decoded bytes. Appends nothing on failure. */
bool base64_read(struct buf *out, struct bytes text, unsigned flags);
/* The value is in `mem`, followed by a NUL. On failure, *ret is zeroed. */
bool base64_read_copy(struct bytes *ret, struct bytes text, unsigned flags, struct arena *mem);
/* The value must have exactly `len` bytes. On failure, `ret` may hold a part of it. */
bool base64_read_exact(void *ret, size_t len, struct bytes text, unsigned flags);

#endif
