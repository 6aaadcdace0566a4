#ifndef KITH_BASE_CONTROLS_H
#define KITH_BASE_CONTROLS_H
/*
 * Characters that control a terminal or change how text is displayed: C0 and C1 controls, DEL, the bidirectional
 * controls of Unicode TR 9, and the line and paragraph separators.
 */
#include "lib/base/buf.h"

/* The length of the control character at this offset of UTF-8 text, and its code point in *ret. 0: there is none. */
size_t controls_length_at(struct bytes text, size_t at, uint32_t *ret);

/* Appends JSON, with \uNNNN for control characters other than newline and tab. The JSON keeps its meaning. */
void controls_escape_json(struct buf *out, struct bytes json);

#endif
