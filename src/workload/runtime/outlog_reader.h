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
#define OUTLOG_TAIL_BYTES (16 << 10)  /* of the end, by default */
#define OUTLOG_HOLD_MS    5000

struct outlog_reader {
    uint64_t first, end; /* of the retained output */
    uint64_t next;       /* the offset of the next record */
    uint64_t stop;       /* no record goes beyond it */
    /* Not 0: the present. An unfinished last line is withheld until it is OUTLOG_HOLD_MS old. */
    int64_t hold_ms;
    /* private */
    int dir_fd;
    struct outlog_segments segments;
    struct buf text, marks;
    uint64_t text_offset;
    size_t mark; /* the index of the one that describes `next` */
};

/* False: the directory has no output, and *r needs no close. It is positioned at offset 0. */
bool outlog_reader_open(struct outlog_reader *r, const char *dir);
void outlog_reader_close(struct outlog_reader *r);

/* Both offsets are limited to the end. */
void outlog_reader_seek(struct outlog_reader *r, uint64_t from, uint64_t stop);

/* 1: a record, whose text is borrowed until the next call. 0: the end. -errno: the disk cannot be read. */
int outlog_reader_next(struct outlog_reader *r, struct log_record *ret);

/* Appends up to OUTLOG_READ_MAX contiguous bytes from `from` on, or from the end of the gap that it is in. Returns the
 * offset of the first. */
uint64_t outlog_reader_bytes(struct outlog_reader *r, uint64_t from, struct buf *out);

/* Where the last `bytes` begin; 0 for `bytes` means OUTLOG_TAIL_BYTES. */
uint64_t outlog_reader_tail(const struct outlog_reader *r, uint64_t bytes);

/* The range that has all output of a period. It has other output too after the clock was set back, and a few seconds of
 * it in the files of earlier releases. It starts at 0 if output of the period may have expired. */
uint64_t outlog_reader_since(const struct outlog_reader *r, int64_t wall_ms);
uint64_t outlog_reader_until(const struct outlog_reader *r, int64_t wall_ms);

/* For reading backwards: the start of the gap that ends at `before`, or of up to `bytes` of contiguous output.
 * *ret_cut: that offset is arbitrary, and probably within a line. */
uint64_t outlog_reader_back(const struct outlog_reader *r, uint64_t before, uint64_t bytes,
                            bool *ret_cut);

#endif
