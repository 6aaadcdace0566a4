#ifndef KITH_VIEW_ROFF_H
#define KITH_VIEW_ROFF_H
/* Text of manual pages, as man(7) wants it. */
#include "lib/base/buf.h"

/* Plain text: nothing in it is taken for a request, and every hyphen stays one that can be typed. */
void roff_text(struct buf *out, const char *text);
/* A term in bold, and what it is. */
void roff_item(struct buf *out, const char *term, const char *text);
void roff_section(struct buf *out, const char *title);
void roff_title(struct buf *out, const char *name, int section, const char *version,
                const char *summary);

#endif
