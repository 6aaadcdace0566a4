#ifndef KITH_SHELL_CLOCK_H
#define KITH_SHELL_CLOCK_H
/* The real clocks, outside the state machine. */
#include "lib/base/time.h"

kith_time clock_now_us(void);        /* monotonic; excludes time in suspend */
kith_time clock_boot_us(void);       /* since boot; includes time in suspend */
kith_time clock_wall_us(void);       /* since 1970 */
kith_time clock_thread_cpu_us(void); /* the CPU time of the calling thread */

#endif
