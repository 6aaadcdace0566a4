#ifndef KITH_STORE_LOOKUP_CLOCK_H
#define KITH_STORE_LOOKUP_CLOCK_H
/*
 * The clocks that measure a lookup file's age. Within one boot it is the time since boot, which includes suspension and
 * cannot be set. Across boots, and in a time namespace with its own offset, it is the wall clock. Needs only libc.
 */
#include <stdbool.h>
#include <stdint.h>

struct lookup_boot {
    uint64_t id[2]; /* the kernel's boot id; zero if unavailable */
};

struct lookup_boot lookup_read_boot_id(void);
int64_t lookup_boot_us(void); /* no system call on the usual clock sources */
int64_t lookup_wall_us(void);
int64_t lookup_mono_us(void);     /* since boot, excluding suspension */
int64_t lookup_coarse_us(void);   /* like lookup_mono_us(), but cheaper and a few ms behind */
bool lookup_boot_is_offset(void); /* true if a time namespace shifts this process's boot clock */

#endif
