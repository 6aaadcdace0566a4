#ifndef KITH_BASE_NEAREST_H
#define KITH_BASE_NEAREST_H
/*
 * "Did you mean": finds the word of a list that is nearest to a mistyped one, by edit distance (insert, delete,
 * replace, or swap two adjacent characters).
 */
#include "lib/base/bytes.h"

/* Returns the nearest of `count` words. In a tie, that is the first that begins with `word`, or else the first.
 * Returns NULL if every word needs more than two edits, or edits to more than about a third of its letters. */
const char *nearest_word(struct bytes word, const char *const *words, size_t count);

#endif
