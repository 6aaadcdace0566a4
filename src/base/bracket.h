#ifndef KITH_BASE_BRACKET_H
#define KITH_BASE_BRACKET_H
/* Names of fields that expressions write in brackets, as they are no plain words: order["a-b"]. */
#include "base/bytes.h"

/* Behind ["..."], or `from` when none begins there. */
size_t bracket_end(struct bytes text, size_t from);

#endif
