#ifndef KITH_CALLS_JSON_VALUE_H
#define KITH_CALLS_JSON_VALUE_H
/*
 * How JSON Schema compares values: numbers by what they are worth (1.0 is 1, and whole), objects whatever the order of
 * their names. jansson holds whole numbers of 64 bits and doubles: larger ones are refused where text is read.
 */
#include <jansson.h>
#include <stdbool.h>

bool json_is_whole(const json_t *number);
int json_number_order(const json_t *a, const json_t *b); /* < 0, 0, > 0 */
/* Exactly, in decimals as people write them: 0.0075 is a multiple of 0.0001. */
bool json_is_multiple(const json_t *number, const json_t *of);

bool json_same(const json_t *a, const json_t *b);
bool json_all_differ(const json_t *array);
size_t json_letters(const json_t *string); /* code points */

#endif
