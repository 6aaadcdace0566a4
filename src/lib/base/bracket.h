#ifndef KITH_BASE_BRACKET_H
#define KITH_BASE_BRACKET_H
/* Field names that are not plain words, which expressions write in brackets: order["a-b"]. */
#include "lib/base/bytes.h"

/* Returns the offset after the ["..."] that starts at `from`, or `from` if none starts there. */
size_t bracket_end(struct bytes text, size_t from);

#endif
