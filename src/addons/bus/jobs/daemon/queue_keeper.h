#ifndef KITH_BUS_QUEUE_KEEPER_H
#define KITH_BUS_QUEUE_KEEPER_H
/*
 * A process of each gateway that keeps the streams of the bus as the stacks declare them (queue_audit.h), and measures
 * queues for the autoscaler (queue_meter.h). Each step is idempotent, so the keepers need not agree.
 *
 * Its requests block, for seconds while the servers elect a leader. It stays root, because it must open the daemon's
 * socket again after each restart of the daemon, and so it reads nothing from the gateway.
 */
#include "client/connection/connection.h"

/* `conn` must not be open yet. Returns a non-blocking pipe with a report (queue_report.h) on each line, or -1. The
 * process ends when the pipe is closed. */
int queue_keeper_start(struct connection *conn);

#endif
