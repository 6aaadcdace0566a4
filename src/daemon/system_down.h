#ifndef KITH_SHELL_SYSTEM_DOWN_H
#define KITH_SHELL_SYSTEM_DOWN_H
/*
 * Whether the whole system is about to end, by a reboot or for good, and not this daemon alone: both begin with
 * SIGTERM. systemd is asked by `systemctl is-system-running`; without it the run level says so.
 */
#include "base/time.h"

#include <stdbool.h>

#define SYSTEM_DOWN_PATIENCE (10 * KITH_SEC) /* a machine that goes down has much to do */

bool system_is_going_down(void);

/* Whether this program, which is looked for as the shell does, says "stopping". */
bool system_says_stopping(const char *program);

#endif
