#ifndef KITH_DAEMON_LOGS_LOG_RETENTION_H
#define KITH_DAEMON_LOGS_LOG_RETENTION_H
/*
 * Enforces the retention for instances that do not run; kith-run does so for the others. The oldest output goes first.
 *
 * - Output expires at its service's age. Without one, it expires LOG_FORMER_AGE_MS after the instance exited.
 * - The last instance of each slot keeps all that it has, because it may be waiting for its restart.
 * - The other instances of a service share the service's size, and number at most LOG_FORMER_OF_SERVICE.
 * - A host keeps LOG_FORMER_OF_HOST instances, and LOG_FORMER_BYTES of those whose service sets no size.
 * - Of the directories that name no service, it keeps the last LOG_FORMER_UNNAMED.
 */
#include <stdint.h>

#define LOG_FORMER_AGE_MS     (INT64_C(14) * 24 * 3600 * 1000)
#define LOG_FORMER_OF_SERVICE 200
#define LOG_FORMER_OF_HOST    2000
#define LOG_FORMER_BYTES      (UINT64_C(1) << 30)
#define LOG_FORMER_UNNAMED    64

/* `run` is DATA/run, where nothing may start meanwhile. Returns when the next output expires; INT64_MAX: none does. */
int64_t log_retention_sweep(const char *run, int64_t wall_ms);

#endif
