#ifndef KITH_TRUST_ARMOR_H
#define KITH_TRUST_ARMOR_H
/*
 * Encodes bytes as a text file that users can copy, paste and mail: a BEGIN line, base64 (RFC 4648) in lines of 64
 * characters, and an END line. Text before BEGIN and after END is skipped, so a file can include a description. The
 * label names the content ("KITH TOKEN").
 */
#include "lib/base/buf.h"

/* The largest content is a token, with two signed parts and 32 seeds. */
#define ARMOR_MAX_BYTES 65536

enum armor_problem {
    ARMOR_MISSING = 1, /* no BEGIN line with this label */
    ARMOR_TRUNCATED,   /* a BEGIN line, but no END line */
    ARMOR_BAD,         /* the content is not base64 */
    ARMOR_LONG,        /* more than ARMOR_MAX_BYTES */
};

void armor_write(struct buf *out, const char *label, struct bytes content);

/* Appends the content to *ret. Returns 0, or an enum armor_problem with *ret unchanged. */
int armor_read(struct buf *ret, const char *label, struct bytes text);

#endif
