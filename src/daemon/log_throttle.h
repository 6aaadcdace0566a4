#ifndef KITH_SHELL_HOURLY_H
#define KITH_SHELL_HOURLY_H
/*
 * Throttles log lines, so that one broken or hostile address cannot fill the log. Each pair of address and reason is
 * logged once an hour. Occurrences in between are counted, and reported with the next line.
 *
 * The table is bounded. When it is full, new pairs share one extra entry, "others". So a thousand addresses at the same
 * time cost no memory and one line an hour.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

#define HOURLY_MAX        512 /* pairs tracked; more than anyone would read */
#define HOURLY_PERIOD_US  KITH_HOUR
#define HOURLY_NAME_BYTES 64 /* longer addresses and reasons are truncated */

struct hourly;

struct hourly *hourly_new(void);
void hourly_free(struct hourly *h);

/* Counts one occurrence. Returns true if it should be logged now; *ret_suppressed is then the number suppressed
 * since the previous line. */
bool hourly_say(struct hourly *h, const char *address, const char *reason, kith_time now_us,
                uint64_t *ret_before);

#endif
