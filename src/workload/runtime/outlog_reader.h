#ifndef KITH_RUNTIME_OUTLOG_READER_H
#define KITH_RUNTIME_OUTLOG_READER_H
/*
 * Reads an instance's output (outlog_files.h) as bytes or as records. A reader sees the output that existed when it was
 * opened. Its memory is bounded, whatever the output is.
 *
 * A record is a line, or a gap. A line is cut into several records if it exceeds LOG_RECORD_TEXT_MAX, if the other
 * stream interrupts it, or if the reader ends within it.
 */
#include "workload/runtime/outlog_files.h"

#define OUTLOG_READ_MAX   (256 << 10) /* bytes of one read */
#define OUTLOG_TAIL_BYTES (16 << 10)  /* default size of a tail */
#define OUTLOG_HOLD_MS    5000

struct outlog_reader {
    uint64_t first, end; /* of the retained output */
    uint64_t next;       /* the offset of the next record */
    uint64_t stop;       /* no record goes beyond it */
    /* If set to the current time, an unfinished last line is withheld until it is OUTLOG_HOLD_MS old. 0 disables
     * that. */
    int64_t now_ms;
    /* private */
    int dir_fd;
    struct outlog_segments segments;
    struct buf text, marks;
    uint64_t text_offset;
    /* Position in `marks`, the index entries with times and streams, of the entry for `next`. */
    size_t mark;
};

/* Opens the reader at offset 0. Returns false if the directory has no output; *r then needs no close. */
bool outlog_reader_open(struct outlog_reader *r, const char *dir);
void outlog_reader_close(struct outlog_reader *r);

/* Both offsets are clamped to the end. */
void outlog_reader_seek(struct outlog_reader *r, uint64_t from, uint64_t stop);

/* Returns 1 with a record, whose text is borrowed until the next call; 0 at the end; or -errno. */
int outlog_reader_next(struct outlog_reader *r, struct log_record *ret);

/* Appends up to OUTLOG_READ_MAX contiguous bytes, starting at `from` or after the gap that contains it. Returns the
 * offset of the first byte. */
uint64_t outlog_reader_read(struct outlog_reader *r, uint64_t from, struct buf *out);

/* Where the last `bytes` begin; 0 for `bytes` means OUTLOG_TAIL_BYTES. */
uint64_t outlog_reader_tail(const struct outlog_reader *r, uint64_t bytes);

/* These return the offsets that bound all output of a time range. They may include other output if the clock was set
 * back, and a few extra seconds in files of earlier releases. The start is 0 if output in the range may have
 * expired. */
uint64_t outlog_reader_since(const struct outlog_reader *r, int64_t wall_ms);
uint64_t outlog_reader_until(const struct outlog_reader *r, int64_t wall_ms);

/* For reading backwards: returns the start of the gap that ends at `before`, or of up to `bytes` of contiguous
 * output. Sets *ret_cut if that offset is arbitrary, and so probably within a line. */
uint64_t outlog_reader_window_start(const struct outlog_reader *r, uint64_t before, uint64_t bytes,
                                    bool *ret_cut);

#endif
