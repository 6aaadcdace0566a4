#ifndef KITH_DAEMON_LOGS_LOG_CURSORS_H
#define KITH_DAEMON_LOGS_LOG_CURSORS_H
/*
 * Tracks how much of each instance's output one sink has received, and reads the rest in batches. The output stays in
 * its files until then, so an unavailable receiver costs no memory and never blocks a service.
 *
 * A position moves through three stages: sent, settling (sent in the previous interval, but not yet assumed delivered)
 * and saved. The saved position is in the file `shipped-SINK` of the run directory, as a 64-bit offset, and a restart
 * continues from it. A receiver may thus get a line twice.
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

struct log_batch { /* empty when zeroed */
    struct log_group *groups;
    size_t count;
    uint64_t records;
    uint64_t gaps; /* how many of the records are gaps */
    bool full;     /* the batch reached its limit, so more output may be waiting */
    struct arena mem;
};

struct log_cursors;

/* `run` is DATA/run. Output from before `since_ms` is skipped. */
struct log_cursors *log_cursors_new(const char *run, const char *sink, int64_t since_ms);
void log_cursors_free(struct log_cursors *c);

/* Returns a descriptor that becomes readable when log_cursors_read() may have work. Returns -1 if there is work
 * already, or if the caller must poll. */
int log_cursors_fd(const struct log_cursors *c);

/* Refills the batch with about `bytes` of unsent output, round robin over the instances. Returns NULL, or an error
 * message if an instance's output is unreadable; the batch still has the output of the others. */
const char *log_cursors_read(struct log_cursors *c, struct log_batch *batch, size_t bytes);

/* Marks the last batch as sent. Without this call, the next batch has the same records. */
void log_cursors_mark_sent(struct log_cursors *c);
/* Advances the positions by one stage: settling to saved, and sent to settling. */
void log_cursors_settle(struct log_cursors *c);
/* Saves the sent positions immediately. */
void log_cursors_save(struct log_cursors *c);
/* Resets all cursors to their saved positions. */
void log_cursors_rewind(struct log_cursors *c);

#endif
