#ifndef KITH_CONTROL_CHECK_TIMING_H
#define KITH_CONTROL_CHECK_TIMING_H
/*
 * Docker's timing of a Compose health check before its first pass. Images rely on it while they initialise: an early
 * check passes against PostgreSQL's temporary server, and RabbitMQ's creates a cookie that the server cannot read.
 * host/first_check.h decides which starts may be checked sooner.
 */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"

/* The wait before the next check of a process that has been up for `uptime_us`; 0 if it has no Compose check. */
kith_time check_timing_delay_us(const struct service_spec *spec, kith_time uptime_us);

#endif
