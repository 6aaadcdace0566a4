#ifndef KITH_SHELL_INIT_CALL_H
#define KITH_SHELL_INIT_CALL_H
/*
 * The protocol between kith-run and kith-init, the first process of its container: packets over a Unix socket that
 * kith-run creates and passes as INIT_CALL_FD. So a command that runs in a container later is a child of a process
 * inside it, with that process's user, capabilities, control groups and allowed system calls. Nothing has to enter the
 * container from outside.
 *
 *     to kith-init      INIT_CALL_SET      first connection, with "NAME=VALUE": sets this variable for all programs
 *                       INIT_CALL_WORD     likewise, "NAME=WORD": an argument NAME is replaced by all its words
 *                       INIT_CALL_GO       first connection: start the service's program
 *                       INIT_CALL_RUN      with "PROGRAM\0ARGUMENT\0..." and descriptors 0, 1 and 2: also run this
 *     to kith-run       INIT_CALL_UP       the program is running
 *                       INIT_CALL_FAILED   with the reason as text
 *                       INIT_CALL_ENDED    with struct init_call_end
 *
 * With INIT_CALL_DIRECT as its first argument kith-init replaces itself with the program, and leaves a child to serve
 * the calls. It then answers INIT_CALL_GO with INIT_CALL_UP before the exec. INIT_CALL_FAILED follows if that fails;
 * otherwise the connection closes.
 *
 * Closing a connection kills the program that was started over it, and its descendants except daemons.
 */
#include <stdint.h>

#define INIT_CALL_FD     3
#define INIT_CALL_MAX    65536
#define INIT_CALL_DIRECT "direct"
#define INIT_CALL_CHILD  "child" /* as the first argument: only the program gets signals */
/* Subdirectory of the container's directory: workload/runner/attach.h. */
#define INIT_CALL_ATTACH "attach"

enum init_call {
    INIT_CALL_SET = 's',
    INIT_CALL_WORD = 'w',
    INIT_CALL_GO = 'g',
    INIT_CALL_RUN = 'r',
    INIT_CALL_UP = 'u',
    INIT_CALL_FAILED = 'f',
    INIT_CALL_ENDED = 'e',
};

struct init_call_end {
    char kind; /* INIT_CALL_ENDED */
    uint8_t signal, status;
};

#endif
