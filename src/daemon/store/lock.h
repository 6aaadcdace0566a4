#ifndef KITH_STORE_LOCK_H
#define KITH_STORE_LOCK_H
/*
 * Gives one process at a time the use of a directory, by a locked file that holds its pid. The lock is released however
 * the process exits.
 *
 * A child shares the lock until it executes its program, so the lock can outlive a killed process by a moment.
 * lock_take() waits for that, and refuses at once only if the recorded process exists.
 */
#include "lib/base/buf.h"

enum { LOCK_HELD = 1 };

/* 0: locked, *ret_fd holds it until it is closed. LOCK_HELD: *ret_pid is the holder's (0: not known).
 * -errno: the file cannot be opened. */
int lock_take(int *ret_fd, const char *path, long *ret_pid);

#endif
