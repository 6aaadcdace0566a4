#ifndef KITH_CALLS_JSON_VALUE_H
#define KITH_CALLS_JSON_VALUE_H
/*
 * Compares values as JSON Schema does: numbers by value (1.0 equals 1, and is an integer), and objects regardless of
 * the order of their names. jansson holds 64-bit integers and doubles. Larger numbers are refused when text is parsed.
 */
#include <jansson.h>

bool json_is_integral(const json_t *number);
int json_compare_numbers(const json_t *a, const json_t *b); /* < 0, 0, > 0 */
/* Uses exact decimal arithmetic, so 0.0075 is a multiple of 0.0001. */
bool json_is_multiple(const json_t *number, const json_t *divisor);

bool json_is_equivalent(const json_t *a, const json_t *b);
bool json_items_are_unique(const json_t *array);
size_t json_count_code_points(const json_t *string);

#endif
