#ifndef KITH_DAEMON_CHECK_OUTPUT_H
#define KITH_DAEMON_CHECK_OUTPUT_H
/*
 * The output of a health check's program, so that users can see why it fails. The beginning is kept. The rest is read
 * and discarded, so that a program with a lot of output does not block.
 */
#include "lib/base/buf.h"

#define CHECK_OUTPUT_KEPT_MAX 240

struct check_output {
    int fd; /* the pipe's non-blocking read end; -1 once closed */
    char text[CHECK_OUTPUT_KEPT_MAX];
    size_t len;
};

/* Initializes *out, and fills `fds` with the program's stdin, stdout and stderr. After spawning the program, close
 * them with check_output_close_child_fds(). Returns 0, or 1 with errno set. */
int check_output_open(struct check_output *out, int fds[3]);
void check_output_close_child_fds(const int fds[3]);
/* Reads the available output without blocking. */
void check_output_read(struct check_output *out);
/* Appends ": " and the output, collapsed into one line, to `text`. Appends nothing if there was no output. */
void check_output_append(struct check_output *out, struct buf *text);
void check_output_close(struct check_output *out);

#endif
