#ifndef KITH_VIEW_TERM_ESCAPE_H
#define KITH_VIEW_TERM_ESCAPE_H
/*
 * Escapes text from other hosts for a terminal. A service name or a log line can contain escape sequences that clear
 * the screen, change the title or reverse the text direction, and so mislead the reader. These are shown as \xNN or
 * \uNNNN: C0 and C1 control characters, DEL, bidirectional controls (Unicode TR 9), and line and paragraph separators.
 * Invalid UTF-8 bytes are shown as \xNN.
 */
#include "lib/base/buf.h"

/* For one line: also escapes tab and newline, as \x09 and \x0a. */
void term_escape_line(struct buf *out, struct bytes text);

/* Keeps tab and newline. For multi-line output that the user requested. */
void term_escape_lines(struct buf *out, struct bytes text);

/*
 * For serialised JSON, where unsafe characters occur only inside strings. They become \uNNNN, which preserves the
 * meaning.
 */
void term_escape_json(struct buf *out, struct bytes json);

/* Returns the terminal width of an escaped line. Wide characters count as one column. */
size_t term_escape_width(struct bytes line);

#endif
