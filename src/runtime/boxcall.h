#ifndef KITH_SHELL_BOXCALL_H
#define KITH_SHELL_BOXCALL_H
/*
 * What kith-run and kith-init, the first process of its container, say to each other: packets over a Unix socket that
 * kith-run makes and hands over as BOXCALL_FD. So whatever is run in a container later is a child of a process in
 * there, with its user, capabilities, control groups and calls, and nothing has to be entered from outside.
 *
 *     to kith-init      BOXCALL_SET      the first connection, and "NAME=VALUE": all that is run has this variable
 *                       BOXCALL_WORD     likewise, "NAME=WORD": an argument NAME is replaced by all its words
 *                       BOXCALL_GO       the first connection: start the service's program
 *                       BOXCALL_RUN      and "PROGRAM\0ARGUMENT\0...", with descriptors 0, 1 and 2: run this, too
 *     to kith-run       BOXCALL_UP       it runs
 *                       BOXCALL_FAILED   and why not: a text
 *                       BOXCALL_ENDED    and struct boxcall_end
 *
 * With BOXCALL_DIRECT as its first argument kith-init replaces itself with the program, and leaves a child to serve the
 * calls. It then answers BOXCALL_GO with BOXCALL_UP before the exec. BOXCALL_FAILED follows if that fails; else the
 * connection closes.
 *
 * Closing a connection ends what was run over it, and all that this has started.
 */
#include <stdint.h>

#define BOXCALL_FD     3
#define BOXCALL_MAX    65536
#define BOXCALL_DIRECT "direct"
#define BOXCALL_ATTACH "attach" /* a directory in the container's: runner/attach.h */

enum boxcall {
    BOXCALL_SET = 's',
    BOXCALL_WORD = 'w',
    BOXCALL_GO = 'g',
    BOXCALL_RUN = 'r',
    BOXCALL_UP = 'u',
    BOXCALL_FAILED = 'f',
    BOXCALL_ENDED = 'e',
};

struct boxcall_end {
    char kind; /* BOXCALL_ENDED */
    uint8_t signal, status;
};

#endif
