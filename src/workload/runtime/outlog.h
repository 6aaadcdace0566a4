#ifndef KITH_RUNTIME_OUTLOG_H
#define KITH_RUNTIME_OUTLOG_H
/*
 * Writes an instance's output (outlog_files.h), and enforces its retention while it runs. The writer never waits for a
 * reader.
 *
 * The output is rotated in eighths of the retention, so its files take at most `size_bytes` and hold at least the
 * newest 3/4 of that. Output outlives `age_us` by at most an eighth. A restart continues the last segment.
 */
#include "core/wire/gen/service.h"
#include "workload/runtime/outlog_files.h"

#define OUTLOG_SIZE_DEFAULT (UINT64_C(50) << 20)

struct outlog;

/* Returns NULL with errno if the directory is not writable. */
struct outlog *outlog_open(const char *dir, const struct logs_spec *retention, int64_t wall_ms);
void outlog_close(struct outlog *o);

/* Changes the retention, and applies it to the existing output. */
void outlog_set_retention(struct outlog *o, const struct logs_spec *retention, int64_t wall_ms);

/* On a full disk the oldest segments are deleted, down to the last two. Output that still cannot be written becomes
 * a gap, because the service must not block. */
void outlog_write(struct outlog *o, enum log_stream stream, struct bytes data, int64_t wall_ms);

/* When outlog_expire() has work; INT64_MAX: never. */
int64_t outlog_due_ms(const struct outlog *o);
void outlog_expire(struct outlog *o, int64_t wall_ms);

/* outlog_segments_trim() for a run directory. Safe while a writer is active. */
uint32_t outlog_trim(const char *dir, uint64_t max_bytes, int64_t oldest_ms);

#endif
