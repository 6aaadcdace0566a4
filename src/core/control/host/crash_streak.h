#ifndef KITH_CONTROL_CRASH_STREAK_H
#define KITH_CONTROL_CRASH_STREAK_H
/*
 * Counts an instance's crashes in a row, for placement/assessment.h. A process that fails after a few seconds passes
 * min_up or its health check each time, so only this count tells it from a healthy one.
 *
 * An exit with status 0 is no crash, unless the version has never started successfully. A streak ends with such an
 * exit, a new version, a restart command, or an uptime of CRASH_STREAK_UPTIME. It is no longer reported once a process
 * has clearly outlived the earlier ones, so that a service recovers soon after its cause is gone.
 */
#include "core/control/host/local_instance.h"

#define CRASH_STREAK_UPTIME (2 * KITH_MIN)

/* Call when a process has started or was adopted. */
void crash_streak_on_started(struct local_instance *i, kith_time now_us);
/* For a process that has ended unasked, or could not start. `how` is for display. */
void crash_streak_on_exit(struct local_instance *i, const char *how, kith_time now_us);
/* Publishes a recovery. Returns the next deadline. */
kith_time crash_streak_tick(struct context *c, struct turn *t, struct local_instance *i);
/* The value of instance_row.crashes. */
uint32_t crash_streak_count(const struct local_instance *i);

#endif
