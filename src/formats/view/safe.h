#ifndef KITH_VIEW_SAFE_H
#define KITH_VIEW_SAFE_H
/*
 * Escapes text from other hosts for a terminal. A service name or a log line can contain escape sequences that clear
 * the screen, change the title or reverse the text direction, and so mislead the reader. These are shown as \xNN or
 * \uNNNN: C0 and C1 control characters, DEL, bidirectional controls (Unicode TR 9), and line and paragraph separators.
 * Invalid UTF-8 bytes are shown as \xNN.
 */
#include "lib/base/buf.h"

/* One line: tab and newline are shown as \x09 and \x0a too. */
void safe_line(struct buf *out, struct bytes text);

/* Several lines: tab and newline stay. For output that a person asked to read. */
void safe_lines(struct buf *out, struct bytes text);

/*
 * Text that is JSON already, in which every dangerous character stands in a string: they become
 * \uNNNN, so the JSON means the same.
 */
void safe_json(struct buf *out, struct bytes json);

/* Columns that a safe line takes on a terminal; wide characters count as one. */
size_t safe_width(struct bytes line);

#endif
