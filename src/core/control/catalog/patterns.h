#ifndef KITH_CONTROL_PATTERNS_H
#define KITH_CONTROL_PATTERNS_H
/* Patterns that select services: a name, or a prefix followed by *. */
#include "lib/base/bytes.h"

/* Returns whether any pattern matches. "shop-*" matches every name that starts with "shop-". */
bool patterns_match(const struct bytes *patterns, uint32_t n, struct bytes name);
/* Returns whether `key` starts with any of the prefixes. */
bool prefixes_match(const struct bytes *prefixes, uint32_t n, struct bytes key);

#endif
