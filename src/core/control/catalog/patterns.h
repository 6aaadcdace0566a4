#ifndef KITH_CONTROL_PATTERNS_H
#define KITH_CONTROL_PATTERNS_H
/* Patterns that select services: a name, or a prefix followed by *. */
#include "lib/base/bytes.h"

/* "shop-*" is every name that begins so. */
bool patterns_match(const struct bytes *patterns, uint32_t n, struct bytes name);
/* It begins with one of these. */
bool prefixes_match(const struct bytes *prefixes, uint32_t n, struct bytes key);

#endif
