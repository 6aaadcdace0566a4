#ifndef KITH_SPEC_YAML_WRITE_H
#define KITH_SPEC_YAML_WRITE_H
/* Writes a string as a YAML value that reads back as the same string: plain if it is unambiguous, otherwise quoted. */
#include "lib/base/buf.h"

void yaml_write(struct buf *out, struct bytes text);
/* Like yaml_write(), but also ends the line. Where possible, a multi-line string becomes a literal block whose lines
 * start with `indent`. */
void yaml_write_lines(struct buf *out, struct bytes text, const char *indent);

#endif
