#ifndef KITH_SPEC_ENCODING_H
#define KITH_SPEC_ENCODING_H
/* Converts text with a byte-order mark, as some editors and PowerShell save it. */
#include "lib/base/buf.h"

/* Converts UTF-8 or UTF-16 (either byte order) with a byte-order mark to UTF-8 without one, in place. Other text and
 * invalid UTF-16 stay unchanged, so that the parser reports any error. */
void encoding_to_utf8(struct buf *text);
/* Appends a code point, which is at most U+10FFFF. */
void encoding_put_utf8(struct buf *out, uint32_t code);

#endif
