#ifndef KITH_SHELL_PRINTED_H
#define KITH_SHELL_PRINTED_H
/*
 * The output of a health check's program, so that users can see why it fails. The beginning is kept. The rest is read
 * and discarded, so that a program with a lot of output does not block.
 */
#include "lib/base/buf.h"

#define PRINTED_MAX 240

struct printed {
    int fd; /* the pipe's non-blocking read end; -1 once closed */
    char text[PRINTED_MAX];
    size_t len;
};

/* Initializes *p, and fills `fds` with the program's stdin, stdout and stderr. After spawning the program, close
 * them with check_output_close_child_fds(). Returns 0, or 1 with errno set. */
int printed_open(struct printed *p, int fds[3]);
void printed_hand_over(const int fds[3]);
/* Reads the available output without blocking. */
void printed_read(struct printed *p);
/* Appends ": " and the output, collapsed into one line, to `text`. Appends nothing if there was no output. */
void printed_add(struct printed *p, struct buf *text);
void printed_close(struct printed *p);

#endif
