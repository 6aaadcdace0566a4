#ifndef KITH_BASE_COPY_LIMITS_H
#define KITH_BASE_COPY_LIMITS_H
/* The bounds of `data: {copies: N}`, which service files and the API have in common. */
#include <stdint.h>

#define COPIES_MAX          3u
#define COPIES_EVERY_MIN_MS 1000u
#define COPIES_EVERY_MAX_MS (24u * 3600 * 1000)
/* A copy keeps aging until the lease of the volume's dead host expires, so `max_loss` must exceed `every` by at
 * least this much. */
#define COPIES_FAILOVER_MS 30000u
/* The term of the write lease. It is no shorter than kith-run's poll of an unlimited lease. */
#define COPIES_LEASE_MIN_MS     3000u
#define COPIES_LEASE_DEFAULT_MS 5000u
#define COPIES_LEASE_MAX_MS     20000u
/* `failover_wait` */
#define COPIES_WAIT_MIN_MS     1000u
#define COPIES_WAIT_DEFAULT_MS 30000u
#define COPIES_WAIT_MAX_MS     600000u

#endif
