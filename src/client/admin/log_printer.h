#ifndef KITH_ADMIN_LOG_PRINTER_H
#define KITH_ADMIN_LOG_PRINTER_H
/*
 * Prints the output of several instances, merged by time. It holds one page of each instance, and about 32 MiB in all.
 * With more than one instance each line has a label. Warnings and errors go to stderr.
 */
#include "client/connection/connection.h"

struct log_options {
    const char *const *words; /* as in client/admin/log_sources.h */
    uint32_t words_n;
    struct bytes stack;
    bool all;               /* include past instances; a period or a pattern implies this */
    int64_t since_ms;       /* 0: no limit */
    struct log_query query; /* only grep, stream and until_ms */
    bool has_lines;         /* start `lines` before the end of each instance's output */
    uint64_t lines;
    bool has_tail; /* otherwise start `tail_bytes` before the end */
    uint32_t tail_bytes;
    bool follows, as_json, timestamps;
};

struct log_output {
    struct buf *buf; /* for stdout */
    /* Writes and empties `buf`. A status other than KITH_DONE stops the printing. */
    int (*flush)(void *user);
    void *user;
};

/* Returns an exit status. A search that could not cover all instances fails, so that a script can tell "no match" from
 * "not searched". It resets conn->mem. */
int log_printer_run(struct connection *conn, const struct log_options *options,
                    struct log_output output);

#endif
