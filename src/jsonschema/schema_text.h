#ifndef KITH_CALLS_SCHEMA_TEXT_H
#define KITH_CALLS_SCHEMA_TEXT_H
/* For those who read schemas and look at no value: whether a text is a JSON Schema. */
#include "base/buf.h"

bool schema_text_ok(struct bytes text, struct buf *why); /* false: *why names the place */

#endif
