#ifndef KITH_CALLS_SCHEMA_TEXT_H
#define KITH_CALLS_SCHEMA_TEXT_H
/* Checks whether a text is a JSON Schema, for code that reads schemas but validates no values. */
#include "lib/base/buf.h"

/* On failure, appends the reason to *why. */
bool schema_text_ok(struct bytes text, struct buf *why);

#endif
