#ifndef KITH_SHELL_LOG_H
#define KITH_SHELL_LOG_H
/*
 * The daemon's log: lines on stderr, `2026-01-31T12:00:00.123Z warn  text`. Each line is one write, so lines of several
 * threads and programs never mix. Control characters become '?', so untrusted text cannot forge a line.
 */
#include "core/wire/effect.h"

#define LOG_LINE_MAX 2048 /* bytes; longer lines are truncated */

void log_set_level(enum log_level lowest); /* call before threads start; the default is LOG_INFO_ */
/* Returns 0, or 1 for an unknown name. */
int log_parse_level(enum log_level *ret, const char *name);

void log_bytes(enum log_level level, struct bytes text);
void log_line(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Formats a line, including its newline, and returns its length. Exported for tests. */
size_t log_format(char *out, size_t size, enum log_level level, kith_time wall_us,
                  struct bytes text);

#endif
