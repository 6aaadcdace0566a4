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

#define HOURLY_MAX        512 /* pairs remembered: more than a person reads, 40 KiB */
#define HOURLY_PERIOD_US  KITH_HOUR
#define HOURLY_NAME_BYTES 64 /* of address and of reason; longer ones are cut */

struct hourly;

struct hourly *hourly_new(void);
void hourly_free(struct hourly *h);

/* Counts one. True: say it now; *ret_before is how often it happened unsaid since the last time. */
bool hourly_say(struct hourly *h, const char *address, const char *reason, kith_time now_us,
                uint64_t *ret_before);

#endif
