#ifndef KITH_SHELL_PRINTED_H
#define KITH_SHELL_PRINTED_H
/*
 * The output of a health check's program, so that users can see why it fails. The beginning is kept. The rest is read
 * and discarded, so that a program with a lot of output does not block.
 */
#include "lib/base/buf.h"

#define PRINTED_MAX 240

struct printed {
    int fd; /* non-blocking, to be read when there is something; -1: nobody prints any more */
    char text[PRINTED_MAX];
    size_t len;
};

/* Descriptors 0, 1 and 2 for the program, to be closed by printed_hand_over() once it has them. 0, or 1 with errno. */
int printed_open(struct printed *p, int fds[3]);
void printed_hand_over(const int fds[3]);
/* Takes what there is by now. */
void printed_read(struct printed *p);
/* Adds it to the text, as one line with ": " before it. Nothing when nothing was printed. */
void printed_add(struct printed *p, struct buf *text);
void printed_close(struct printed *p);

#endif
