#ifndef KITH_BASE_NEAREST_H
#define KITH_BASE_NEAREST_H
/*
 * "Did you mean": finds the word of a list that is nearest to a mistyped one, by edit distance (insert, delete,
 * replace, or swap two adjacent characters).
 */
#include "lib/base/bytes.h"

/* The nearest of `count` words, the first of several; NULL when all are too far: more than a third
 * of the letters differ, or more than two. */
const char *nearest(struct bytes word, const char *const *words, size_t count);

#endif
