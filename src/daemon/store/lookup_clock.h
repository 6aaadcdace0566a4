#ifndef KITH_STORE_LOOKUP_CLOCK_H
#define KITH_STORE_LOOKUP_CLOCK_H
/*
 * The clocks that measure a lookup file's age. Within one boot it is the time since boot, which includes suspension and
 * cannot be set. Across boots, and in a time namespace with its own offset, it is the wall clock. Needs only libc.
 */
#include <stdbool.h>
#include <stdint.h>

struct lookup_boot {
    uint64_t id[2]; /* zero: this system does not tell */
};

struct lookup_boot lookup_boot_now(void);
int64_t lookup_boot_us(void); /* no system call on the usual clock sources */
int64_t lookup_wall_us(void);
int64_t lookup_mono_us(void);     /* since boot, but for the time that the host slept */
int64_t lookup_coarse_us(void);   /* the same, some milliseconds late, in a fraction of the time */
bool lookup_boot_is_offset(void); /* this process's time since boot is not the host's */

#endif
