#ifndef KITH_GOSSIP_LOCAL_HEALTH_H
#define KITH_GOSSIP_LOCAL_HEALTH_H
/*
 * Detects when missed responses are this peer's own fault.
 *
 * Pause: a peer that did not run for a while (stopped, swapped out, a sleeping laptop) has a backlog of responses.
 * Nothing counts as missed until it has had time to read them.
 *
 * Doubt: a peer that misses most of the members that it probes extends its timeouts, as Lifeguard does (Dadgar,
 * Phillips and Currey, 2017), by a factor of up to LOCAL_HEALTH_DOUBT_MAX.
 *
 * Lag: how long a thread waits for a CPU. A probe and its response wait several times, in the threads of both peers.
 * Hosts are often overloaded together, by one deploy or on one hypervisor, so their agreement does not rule that out.
 * An observer therefore adds a multiple of the lag to its timeout: of its own or of its subject's, whichever is larger.
 * Lag has two signs. Rounds that keep starting late also show a CPU quota or a busy hypervisor. But Linux wakes an idle
 * thread promptly however many others wait, so only the run queue shows how long this peer would wait once it is busy.
 * Between hosts with free CPUs nothing is added.
 */
#include "lib/base/time.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Later than this after the deadline it asked for, it did not run. */
#define LOCAL_HEALTH_PAUSE (500 * KITH_MS)
/* Time to drain a backlog. */
#define LOCAL_HEALTH_GRACE KITH_SEC
/* More would find a cut into halves too late. */
#define LOCAL_HEALTH_DOUBT_MAX 2
/* A smaller lag is the noise of any scheduler. */
#define LOCAL_HEALTH_LAG_MIN (20 * KITH_MS)
#define LOCAL_HEALTH_LAG_MAX (2 * KITH_SEC)
/* From this lag on, a host is overloaded. */
#define LOCAL_HEALTH_LAG_HIGH  (100 * KITH_MS)
#define LOCAL_HEALTH_LAG_TIMES 12
/* Each task in the run queue adds a scheduler tick of Debian's kernel. A short queue is usual on a busy host. */
#define LOCAL_HEALTH_TIME_SLICE (4 * KITH_MS)
#define LOCAL_HEALTH_TASKS_MIN  10

struct local_health { /* a zeroed one is valid */
    kith_time grace_until_us;
    kith_time late_us; /* of the previous round */
    kith_time lag_us;
    unsigned doubt; /* 0: none */
};

/* At the start of each step; `due_us` is what it asked to be run for. True: there was a pause, and
 * misses are to be forgotten. */
bool local_health_wake(struct local_health *s, kith_time now_us, kith_time due_us);
bool local_health_in_grace(const struct local_health *s, kith_time now_us);

/* Once each round: how many it probes, and how many of those it misses. */
void local_health_round(struct local_health *s, size_t probed, size_t missed);
/* Once each round: how long after its time it began. */
void local_health_late(struct local_health *s, kith_time late_us);
/* With each sample of the host: the runnable tasks for each CPU. */
void local_health_run_queue(struct local_health *s, uint16_t tasks);
/* The lag to report to observers; 0 if it is noise. */
kith_time local_health_lag(const struct local_health *s);
/* The lag of an overloaded host, else 0. */
kith_time local_health_overload(const struct local_health *s);
/* What a lag adds to a timeout. */
kith_time local_health_allowance(kith_time lag_us);
/* The least time between two probes of a member. Probes that are much more frequent than their timeout detect nothing
 * sooner, and take the CPU time that is short. */
kith_time local_health_probe_gap(const struct local_health *s);
/* A timeout, extended for doubt. */
kith_time local_health_stretch(const struct local_health *s, kith_time patience_us);

#endif
