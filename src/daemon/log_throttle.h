#ifndef KITH_DAEMON_LOG_THROTTLE_H
#define KITH_DAEMON_LOG_THROTTLE_H
/*
 * Throttles log lines, so that one broken or hostile address cannot fill the log. Each pair of address and reason is
 * logged once an hour. Occurrences in between are counted, and reported with the next line.
 *
 * The table is bounded. When it is full, new pairs share one extra entry, "others". So a thousand addresses at the same
 * time cost no memory and one line an hour.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

#define LOG_THROTTLE_MAX        512 /* pairs tracked; more than anyone would read */
#define LOG_THROTTLE_PERIOD_US  KITH_HOUR
#define LOG_THROTTLE_NAME_BYTES 64 /* longer addresses and reasons are truncated */

struct log_throttle;

struct log_throttle *log_throttle_new(void);
void log_throttle_free(struct log_throttle *t);

/* Counts one occurrence. Returns true if it should be logged now; *ret_suppressed is then the number suppressed
 * since the previous line. */
bool log_throttle_allow(struct log_throttle *t, const char *address, const char *reason,
                        kith_time now_us, uint64_t *ret_suppressed);

#endif
