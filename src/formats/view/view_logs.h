#ifndef KITH_VIEW_VIEW_LOGS_H
#define KITH_VIEW_VIEW_LOGS_H
/* Renders the records of an instance's output (proto/logs.toml). */
#include "core/wire/gen/logs.h"
#include "lib/base/buf.h"

#include <jansson.h>

/* The text without its newline. */
struct bytes view_log_line(const struct log_record *r);

/* Appends a program's output to the buffer for `fd`, which is stdout or stderr. It is escaped for a terminal
 * (term_escape.h), and unchanged for a file or pipe. */
void view_log_put(struct buf *out, int fd, struct bytes data);

/* Appends a sentence about how much output is missing, and why. */
void view_log_describe_gap(struct buf *out, const struct log_record *gap);

/* Returns a new object with time, stream, text and offset. It also has `partial` if the record has no final newline,
 * or `gap` and `bytes` for a gap. Invalid UTF-8 and NUL become U+FFFD. */
json_t *view_log_to_json(const struct log_record *r);

#endif
