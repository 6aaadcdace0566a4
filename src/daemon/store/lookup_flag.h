#ifndef KITH_STORE_LOOKUP_FLAG_H
#define KITH_STORE_LOOKUP_FLAG_H
/* Reading a feature flag out of a lookup file, for libkith and for HTTP. Needs only libc. */
#include "core/flags/flag_words.h"
#include "daemon/store/lookup_map.h"

/* The value of one moment, and as much of its text as fits into `size` (flag_copy_text()). The time of `who` is set
 * here if a rule needs it. 0, LOOKUP_NONE or LOOKUP_TORN. */
int lookup_flag(const struct lookup_map *m, const struct lookup_name *name, struct flag_asker *who,
                struct flag_choice *ret, char *text, size_t size);

/* The name of the next row of a flag, which may be one that is gone; begin with *at 0. False after the last. */
bool lookup_flag_next(const struct lookup_map *m, uint64_t *at,
                      char ret[lookup_room(LOOKUP_NAME_MAX)]);

#endif
