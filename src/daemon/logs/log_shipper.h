#ifndef KITH_DAEMON_LOGS_LOG_SHIPPER_H
#define KITH_DAEMON_LOGS_LOG_SHIPPER_H
/*
 * The tasks that ship the output of this host's instances: at least once, and in order for each instance. Output that
 * expires before the receiver has it is shipped as a gap, and counted as dropped.
 */
#include "daemon/telemetry/task.h"

#define LOG_SHIPPER_PAUSE (250 * KITH_MS) /* between batches that are not full */
/* The size of a batch. Its OTLP request stays below nginx's default limit of 1 MiB. */
#define LOG_SHIPPER_BYTES (512u << 10)
/* Data counts as delivered if the connection is still intact this long after it was sent. */
#define LOG_SHIPPER_SETTLE (1 * KITH_SEC)
#define LOG_SHIPPER_RETRY  (2 * KITH_SEC) /* between connections */

void log_shipper_run_otlp(struct telemetry_task *task);
void log_shipper_run_socket(struct telemetry_task *task); /* syslog or journald */

#endif
