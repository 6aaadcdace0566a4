#ifndef KITH_SHELL_PRINTED_H
#define KITH_SHELL_PRINTED_H
/*
 * What the program of a health check prints, so that people see why it fails. Its beginning is kept, all else is read
 * and forgotten: a program that prints much is not held up.
 */
#include "base/buf.h"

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
