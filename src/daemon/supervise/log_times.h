#ifndef KITH_DAEMON_SUPERVISE_LOG_TIMES_H
#define KITH_DAEMON_SUPERVISE_LOG_TIMES_H
/* Adds timestamps to an instance's output (runtime/outlog.h): RFC 3339 in UTC, with milliseconds and a space. */
#include "base/buf.h"

/* `text` was read at `offset` of the output in `dir`. Appends at most OUTLOG_READ_MAX bytes, and returns how many bytes
 * of `text` they have. The rest of a line that began before `offset` gets no timestamp. A line whose time could not be
 * stored gets that of an earlier one, or the beginning of 1970. */
size_t log_times_add(struct buf *out, const char *dir, uint64_t offset, struct bytes text);

#endif
