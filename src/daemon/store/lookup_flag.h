#ifndef KITH_STORE_LOOKUP_FLAG_H
#define KITH_STORE_LOOKUP_FLAG_H
/* Reading a feature flag out of a lookup file, for libkith and for HTTP. Needs only libc. */
#include "core/flags/flag_words.h"
#include "daemon/store/lookup_map.h"

/* Evaluates the flag for `subject` on a consistent snapshot, and copies as much of the value's text as fits into
 * `size` (flag_copy_text()). Sets subject->now_ms if a rule depends on the time. Returns 0, LOOKUP_NO_ROW or
 * LOOKUP_TORN. */
int lookup_flag_evaluate(const struct lookup_map *m, const struct lookup_name *name,
                         struct flag_context *subject, struct flag_choice *ret, char *text,
                         size_t size);

/* Iterates over the names of flags, including deleted ones. Start with *at = 0. Returns false after the last. */
bool lookup_flag_next(const struct lookup_map *m, uint64_t *at,
                      char ret[lookup_buffer_size(LOOKUP_NAME_MAX)]);

#endif
