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

/* Returns 0 on success; the lock is held until *ret_fd is closed. Returns LOCK_HELD with the holder in *ret_pid (0
 * if unknown), or -errno if the file cannot be opened or locked. */
int lock_take(int *ret_fd, const char *path, long *ret_pid);

#endif
