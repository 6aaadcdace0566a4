#ifndef KITH_CMD_KITH_LOG_MERGE_H
#define KITH_CMD_KITH_LOG_MERGE_H
/* Orders the lines of several instances by their timestamps. Lines with equal timestamps keep their order. */
#include "base/buf.h"

struct log_merge { /* a zeroed one is valid and empty */
    struct buf text;
    struct merged_line *lines;
    size_t count, capacity;
};

/* Empties *lines, each of which has its timestamp after a label of this length. */
void log_merge_take(struct log_merge *m, struct buf *lines, size_t label_len);
/* Appends all lines, and frees *m. */
void log_merge_finish(struct log_merge *m, struct buf *out);

#endif
