#ifndef KITH_VIEW_RFC3339_H
#define KITH_VIEW_RFC3339_H
/* Formats and parses RFC 3339 timestamps. Output is in UTC, with milliseconds. */
#include "lib/base/time.h"

struct rfc3339 { /* returned by value, for printing: rfc3339_text(ms).s */
    char s[40];
};

/* Formats any number of milliseconds since 1970: "2026-11-21T10:04:05.678Z". */
struct rfc3339 rfc3339_text(int64_t wall_ms);

/* Also accepts a space instead of the T, and omitted seconds. A time without an offset is local. Returns false if
 * the text is invalid. */
bool rfc3339_read(const char *text, int64_t *ret_ms);

#endif
