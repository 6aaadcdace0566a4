#ifndef KITH_SPEC_ENCODING_H
#define KITH_SPEC_ENCODING_H
/* Text as editors and PowerShell save it. */
#include "lib/base/buf.h"

/* What begins with a byte-order mark becomes UTF-8 without one: UTF-8 itself, and UTF-16 in either order. All else, and
 * UTF-16 that is broken, stays as it is, for its reader to say what is wrong. */
void encoding_make_plain(struct buf *text);

#endif
