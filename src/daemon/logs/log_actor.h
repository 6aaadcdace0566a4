#ifndef KITH_DAEMON_LOGS_LOG_ACTOR_H
#define KITH_DAEMON_LOGS_LOG_ACTOR_H
/*
 * The actor that reads the output of instances. It is created on first use. It has a thread of its own, so that a
 * search does not delay the start of a process or the renewal of a lease.
 *
 * Takes jobs (actor_message.h): EFFECT_READ_LOG. Sends reports: one EVENT_LOG_READ for each.
 */
#include "daemon/actor_message.h"

zactor_t *log_actor_new(const char *data); /* borrows the path of the data directory */

/* Executes one request synchronously. The caller owns the report. */
struct report *log_actor_read(const char *data, const struct effect_read_log *request);

#endif
