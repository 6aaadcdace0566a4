#ifndef KITH_VIEW_ROFF_H
#define KITH_VIEW_ROFF_H
/* Writes manual pages in man(7) format. */
#include "lib/base/buf.h"

/* Escapes plain text, so that no line is read as a roff request and hyphens render as ASCII. */
void roff_write_text(struct buf *out, const char *text);
/* Writes a term in bold, followed by its description. */
void roff_write_item(struct buf *out, const char *term, const char *text);
void roff_write_section(struct buf *out, const char *title);
void roff_write_title(struct buf *out, const char *name, int section, const char *version,
                      const char *summary);

#endif
