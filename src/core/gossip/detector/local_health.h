#ifndef KITH_GOSSIP_LOCAL_HEALTH_H
#define KITH_GOSSIP_LOCAL_HEALTH_H
/*
 * Detects when missed responses are this peer's own fault.
 *
 * Pause: a peer that did not run for a while (stopped, swapped out, a sleeping laptop) has a backlog of responses.
 * Nothing counts as missed until it has had time to read them.
 *
 * Score: a peer that gets no timely response to most of its probes raises its score, up to LOCAL_HEALTH_SCORE_MAX, and
 * multiplies its timeouts by 1 + score. This is Lifeguard's local health multiplier (Dadgar, Phillips and Currey,
 * 2017).
 *
 * Lag: how long a thread waits for a CPU. A probe and its response wait several times, in the threads of both peers.
 * Hosts are often overloaded together, by one deploy or on one hypervisor, so agreement among observers does not rule
 * out overload. An observer therefore adds a multiple of the lag to its timeout: its own lag or its subject's,
 * whichever is larger. Lag is measured in two ways. Probe rounds that keep starting late also reveal a CPU quota or a
 * busy hypervisor. But Linux wakes an idle thread promptly however many others wait, so only the run queue shows how
 * long this peer would wait once it is busy. Between hosts with free CPUs nothing is added.
 */
#include "lib/base/time.h"

#include <stddef.h>
#include <stdint.h>

/* Waking up this long after the requested deadline counts as a pause. */
#define LOCAL_HEALTH_PAUSE (500 * KITH_MS)
/* Time to drain a backlog. */
#define LOCAL_HEALTH_GRACE KITH_SEC
/* A higher limit would detect a partition into halves too late. */
#define LOCAL_HEALTH_SCORE_MAX 2
/* A smaller lag is normal scheduler noise. */
#define LOCAL_HEALTH_LAG_MIN (20 * KITH_MS)
#define LOCAL_HEALTH_LAG_MAX (2 * KITH_SEC)
/* From this lag on, a host is overloaded. */
#define LOCAL_HEALTH_LAG_HIGH   (100 * KITH_MS)
#define LOCAL_HEALTH_LAG_FACTOR 12
/* Each task in the run queue adds a scheduler tick of Debian's kernel. A short queue is usual on a busy host. */
#define LOCAL_HEALTH_TIME_SLICE (4 * KITH_MS)
#define LOCAL_HEALTH_TASKS_MIN  10

struct local_health { /* valid when zeroed */
    kith_time grace_until_us;
    kith_time last_delay_us; /* how late the previous round started */
    kith_time lag_us;
    unsigned score; /* 0 is healthy */
};

/* Call at the start of each step, with the requested deadline as `due_us`. Returns true after a pause; the caller
 * must then discard its missed probes. */
bool local_health_check_pause(struct local_health *h, kith_time now_us, kith_time due_us);
bool local_health_in_grace(const struct local_health *h, kith_time now_us);

/* Call once per round, with the number of probed members and of those that are overdue. */
void local_health_on_round(struct local_health *h, size_t probed, size_t missed);
/* Call once per round, with the delay of its start. */
void local_health_record_delay(struct local_health *h, kith_time late_us);
/* Call with each host sample. `tasks` is the number of runnable tasks per CPU. */
void local_health_on_run_queue(struct local_health *h, uint16_t tasks);
/* The lag to report to observers; 0 if it is noise. */
kith_time local_health_lag(const struct local_health *h);
/* The lag of an overloaded host, else 0. */
kith_time local_health_overload(const struct local_health *h);
/* The timeout extension for a given lag. */
kith_time local_health_extra_timeout(kith_time lag_us);
/* The min interval between two probes of a member. Probing much more often than the timeout detects nothing sooner,
 * and uses scarce CPU time. */
kith_time local_health_probe_gap(const struct local_health *h);
/* Applies the local health multiplier to a timeout. */
kith_time local_health_scale_timeout(const struct local_health *h, kith_time timeout_us);

#endif
