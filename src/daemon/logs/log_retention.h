#ifndef KITH_DAEMON_LOGS_LOG_RETENTION_H
#define KITH_DAEMON_LOGS_LOG_RETENTION_H
/*
 * Enforces log retention for exited instances; kith-run does so for running ones. The oldest output is removed first.
 *
 * - Output expires at its service's age limit or, without one, LOG_EXITED_AGE_MS after the instance exited.
 * - The last instance of each slot is exempt from the service's limits below, because it may be about to restart.
 * - The other instances of a service share its size limit, and number at most LOG_EXITED_PER_SERVICE.
 * - A host keeps LOG_EXITED_PER_HOST instances, and LOG_EXITED_BYTES for services without a size limit.
 * - Of the directories that name no service, a host keeps the last LOG_EXITED_UNNAMED.
 */
#include <stdint.h>

#define LOG_EXITED_AGE_MS      (INT64_C(14) * 24 * 3600 * 1000)
#define LOG_EXITED_PER_SERVICE 200
#define LOG_EXITED_PER_HOST    2000
#define LOG_EXITED_BYTES       (UINT64_C(1) << 30)
#define LOG_EXITED_UNNAMED     64

/* `run` is DATA/run; no instance may start during the call. Returns when the next output expires, or INT64_MAX. */
int64_t log_retention_sweep(const char *run, int64_t wall_ms);

#endif
