#ifndef KITH_JSONSCHEMA_JSON_EXACT_H
#define KITH_JSONSCHEMA_JSON_EXACT_H
/*
 * Reads and writes users' JSON (RFC 8259) without changing a value. jansson rounds numbers to doubles, and refuses big
 * integers, \u0000 in names, and unpaired surrogates. Here such a token becomes a verbatim node, which keeps its text.
 * That applies to every number other than a 64-bit integer, and to every string or name with such an escape.
 *
 * A verbatim node is a jansson string that begins with a byte which UTF-8 never has. So no other string can be mistaken
 * for one, and only json_exact_write() can write it. To copy such a name, use jansson's _nocheck functions.
 */
#include "lib/base/buf.h"

#include <jansson.h>

#define JSON_EXACT_DEPTH_MAX 2048 /* as in jansson */

/* Parses any JSON value. `flags` is JSON_REJECT_DUPLICATES, or 0 to let the last duplicate win. Returns NULL if the
 * text is malformed or nested too deeply, and sets `text` and `position` of `error`, which may be NULL. */
json_t *json_exact_read(struct bytes text, size_t flags, json_error_t *error);

/* Appends any value. `flags` as for json_dumps(): JSON_INDENT, JSON_COMPACT, JSON_SORT_KEYS and JSON_REAL_PRECISION. */
void json_exact_write(struct buf *out, const json_t *value, size_t flags);

/* The token of a verbatim node; empty for any other value. */
struct bytes json_exact_token(const json_t *value);

/* A new reference to the nearest value without verbatim nodes. Numbers become doubles. An unpaired surrogate becomes
 * U+FFFD, and so does \u0000 in a name. */
json_t *json_exact_approximate(const json_t *value);

#endif
