#ifndef KITH_WIRE_TEXT_H
#define KITH_WIRE_TEXT_H
/*
 * The text that is valid in a `str` field: UTF-8 as in RFC 3629 (no surrogates, nothing over U+10FFFF,
 * shortest forms) without the NUL character, because much of the code that reads it uses C strings.
 */
#include "lib/base/arena.h"
#include <stdarg.h>

bool wire_text_ok(struct bytes text);

/* Returns the longest prefix of at most `max` bytes that does not split a character. */
struct bytes wire_text_clip(struct bytes text, size_t max);

/*
 * Converts untrusted bytes, such as a process's output, to valid text of at most `max` bytes, allocated in `mem`. Each
 * invalid byte becomes U+FFFD.
 */
struct bytes wire_text_sanitize(struct arena *mem, struct bytes raw, size_t max);
/* Like wire_text_sanitize(), from a format string. Messages for users are truncated rather than rejected. */
struct bytes wire_text_format(struct arena *mem, size_t max, const char *format, va_list args)
    __attribute__((format(printf, 3, 0)));

#endif
