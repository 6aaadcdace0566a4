#ifndef KITH_CONTROL_MEMORY_SERIES_H
#define KITH_CONTROL_MEMORY_SERIES_H
/* The series of an instance that has a memory limit. Each name follows instance/SERVICE/SLOT. */

#define MEMORY_SERIES_LIMIT   "/memory_limit"   /* from the state machine; asks for the other two */
#define MEMORY_SERIES_HELD    "/memory_held"    /* what the kernel cannot reclaim */
#define MEMORY_SERIES_FULL_IN "/memory_full_in" /* until that reaches the limit; not recorded */

#endif
