#ifndef KITH_SPEC_YAML_WRITE_H
#define KITH_SPEC_YAML_WRITE_H
/* Writes a string as a YAML value that reads back as the same string: plain if it is unambiguous, otherwise quoted. */
#include "lib/base/buf.h"

void yaml_write(struct buf *out, struct bytes text);
/* The same as the last value of a line: of several lines each has its own, behind `indent`, where people can read them
 * so. Ends the line. */
void yaml_write_lines(struct buf *out, struct bytes text, const char *indent);

#endif
