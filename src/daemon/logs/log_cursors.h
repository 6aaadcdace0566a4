#ifndef KITH_DAEMON_LOGS_LOG_CURSORS_H
#define KITH_DAEMON_LOGS_LOG_CURSORS_H
/*
 * Tracks how much of each instance's output one sink has received, and reads the rest in batches. The output stays in
 * its files until then, so a receiver that is away costs no memory and never blocks a service.
 *
 * A position moves through three stages: sent, settling and saved. The saved one is in the file `shipped-SINK` of the
 * run directory, as a 64-bit offset, and a restart continues from it. A receiver may thus get a line twice.
 */
#include "core/wire/gen/logs.h"
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

#define LOG_BATCH_RECORDS 4096

struct log_group { /* consecutive records of one instance */
    struct ulid instance;
    struct run_source source;
    const struct log_record *records;
    uint32_t count;
};

struct log_batch { /* a zeroed one is empty */
    struct log_group *groups;
    size_t count;
    uint64_t records;
    uint64_t gaps; /* of the records */
    bool full;     /* more output waits */
    struct arena mem;
};

struct log_cursors;

/* `run` is DATA/run. Output from before `since_ms` is skipped. */
struct log_cursors *log_cursors_new(const char *run, const char *sink, int64_t since_ms);
void log_cursors_free(struct log_cursors *c);

/* Becomes readable when log_cursors_read() has something to look at. -1: it has already, or has to poll. */
int log_cursors_fd(const struct log_cursors *c);

/* Replaces the batch with about `bytes` of what was not sent. Instances take turns. NULL, or why an instance's output
 * cannot be read; that of the others is in the batch all the same. */
const char *log_cursors_read(struct log_cursors *c, struct log_batch *batch, size_t bytes);

/* The last batch was sent. Without this call, the next one has the same records. */
void log_cursors_sent(struct log_cursors *c);
/* Saves what was settling; what was sent is settling now. */
void log_cursors_settle(struct log_cursors *c);
/* Saves what was sent. */
void log_cursors_save(struct log_cursors *c);
/* What was not saved counts as not sent. */
void log_cursors_rewind(struct log_cursors *c);

#endif
