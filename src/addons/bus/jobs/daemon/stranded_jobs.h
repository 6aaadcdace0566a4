#ifndef KITH_BUS_STRANDED_JOBS_H
#define KITH_BUS_STRANDED_JOBS_H
/*
 * Settles jobs that are still in their queue although its consumer has passed them. A part of queues/bus_sweep.h.
 *
 * A server writes an acknowledgement and the removal of its message to different files, so a power failure can undo
 * only the removal. Such a job is never delivered again, yet counts as work for the autoscaler. It is removed if its
 * result shows that it has ended. Any other one is queued again, so that none is lost on the server's word alone.
 */
#include "addons/bus/nats/bus_link.h"

/* Handles the jobs up to the sequence number `floor`, until `until_us`. Returns whether none is left. */
bool stranded_jobs_settle(struct bus_link *b, const char *queue, uint64_t floor,
                          kith_time until_us);

#endif
