#ifndef KITH_COMPOSE_SCALARS_H
#define KITH_COMPOSE_SCALARS_H
/*
 * Scalar values as Docker Compose reads them. It uses Go's syntax for numbers and durations, and binary multiples for
 * sizes. The parsers return false for text that is not of the type, or out of range.
 */
#include "formats/compose/document.h"

/* Decimal, 0x1f, 0o17, 017 (octal) or 0b11, with optional sign and underscores. */
bool scalars_parse_int(const char *text, int64_t *ret);
bool scalars_parse_float(const char *text, double *ret);
/* The shortest text that reads back as the same number. */
const char *scalars_float_text(struct arena *mem, double value);
/* true and false; also yes, no, y, n, on and off, in any case. */
bool scalars_parse_bool(const char *text, bool *ret);
/* 1024, 512m, 1.5 GB, 2gib; -1 for unlimited. */
bool scalars_parse_size(const char *text, int64_t *ret);
/* 1m30s, 1.5h, 500ms, 2d, 0. */
bool scalars_parse_duration(const char *text, int64_t *ret_ns);
const char *scalars_duration_text(struct arena *mem, int64_t ns);

/* Splits a command line into a list of words. Quotes and backslashes work as in a shell. Like Docker, it stops at an
 * unquoted shell operator, but it warns that the rest is dropped. */
struct tree *scalars_split_words(struct compose_context *c, const struct tree *text);
/* The list of the parts between separators. The empty text has one empty part. */
struct tree *scalars_split(struct compose_context *c, const char *text, char separator,
                           struct compose_at at);

/* Resolves `path` against the absolute `directory`, removing "." and ".." components. An absolute path is returned
 * unchanged. */
const char *scalars_join_path(struct arena *mem, const char *directory, const char *path);
const char *scalars_directory_of(struct arena *mem, const char *absolute_path);

#endif
