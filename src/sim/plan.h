#ifndef KITH_SIM_PLAN_H
#define KITH_SIM_PLAN_H
/*
 * The fault plan: which fault starts when, for how long, and on which hosts. Each seed also chooses which kinds of
 * fault occur and how often, so that seeds differ by more than their random numbers. A fault lasts long enough to be
 * noticed.
 */
#include "sim/site.h"

struct plan_fault {
    enum fault kind;
    kith_time duration_us;
    uint32_t host; /* 0-based host index */
    uint32_t to;   /* for partitions: separates hosts `host` to `to` - 1 from the rest */
    int64_t value; /* loss in ppm, latency or clock step in us, or a partition's enum shape */
};

struct plan;

enum plan_kind {
    PLAN_ALL,
    /* only frequent daemon kills, power losses, and slow or full disks */
    PLAN_CRASHES,
    /* partitions, pauses, daemon kills and restarts, and clock steps, up to a minute long */
    PLAN_PARTITIONS,
    /* partitions, pauses and crashes, and the faults of churn.h */
    PLAN_CHURN,
};

struct plan *plan_new(struct site_world *w, enum plan_kind kind);
void plan_free(struct plan *p);

/* Time until the next random fault. */
kith_time plan_pick_delay(struct plan *p);
void plan_pick_fault(struct plan *p, struct plan_fault *ret);
/* Starts the fault. If it has a duration, schedules SIM_FAULT_END, SIM_BOOT or SIM_RESUME. */
void plan_begin_fault(struct plan *p, const struct plan_fault *f, kith_time now_us);
void plan_end_fault(struct plan *p, const struct sim_item *item);
/* Ends all faults: hosts that are down start, and paused ones resume. */
void plan_heal(struct plan *p, kith_time now_us);

#endif
