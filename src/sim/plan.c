#include "sim/plan.h"

#include "lib/base/mem.h"
#include "sim/sim_leases.h"

#include <stdint.h>
#include <string.h>

#define SERVICES_UP_BY (20 * KITH_SEC)

struct plan {
    struct site_world *w;
    enum plan_kind kind;
    uint32_t weights[FAULT_KINDS];
    uint32_t weights_sum;
    kith_time gap_us; /* typical time between faults */
};

/* ---- shapes ---- */

/*
 * Shapes of network partitions: which hosts can no longer reach which. The seventh shape, a one-way partition, is a
 * separate fault.
 */

enum shape {
    SHAPE_TWO,    /* two parts */
    SHAPE_ONE,    /* one isolated host */
    SHAPE_THREE,  /* three parts */
    SHAPE_BRIDGE, /* two parts, and one host that reaches both */
    SHAPE_RING,   /* each host reaches only its two neighbours */
    SHAPE_LINK,   /* one pair of hosts is disconnected */
    SHAPES,
};

/* Returns whether the shape blocks traffic from host i to host j, among `n` hosts. `from` positions the shape, and
 * `to` is the second position for the shapes that need one. */
static bool shape_blocks(enum shape shape, uint32_t n, uint32_t from, uint32_t to, uint32_t i,
                         uint32_t j)
{
    /* rotated so that `from` is 0 */
    uint32_t a = (i + n - from % n) % n, b = (j + n - from % n) % n;
    uint32_t size = (to + n - from % n) % n;

    if (a == b)
        return false;
    switch (shape) {
    case SHAPE_TWO:
        return (a < size) != (b < size);
    case SHAPE_ONE:
        return a == 0 || b == 0;
    case SHAPE_THREE:
        return a % 3 != b % 3;
    case SHAPE_BRIDGE:
        return a != 0 && b != 0 && (a <= n / 2) != (b <= n / 2);
    case SHAPE_RING:
        return (a + 1) % n != b && (b + 1) % n != a;
    case SHAPE_LINK:
        return (a == 0 && b == size) || (b == 0 && a == size);
    case SHAPES:
        break;
    }
    return false;
}

/* ---- plans ---- */

/* Each seed disables about half of the kinds. Some kinds are never picked here: lost writes result from power
 * losses, and the others come only from scenarios or other plans. */
static void set_random_weights(struct plan *p)
{
    for (int i = 0; i < FAULT_KINDS; i++)
        p->weights[i] = i == FAULT_LOST_WRITES || i == FAULT_BLOCK_TRANSPORT || i == FAULT_REJOIN ||
                                i == FAULT_REPLACE || i >= FAULT_LEAVE || rng_below(p->w->rng, 2)
                            ? 0
                            : 1 + (uint32_t)rng_below(p->w->rng, 5);
}

static void set_crash_weights(struct plan *p)
{
    p->weights[FAULT_KILL] = 2;
    p->weights[FAULT_POWER] = 4;
    p->weights[FAULT_DISK_SLOW] = 2;
    p->weights[FAULT_DISK_FULL] = 1;
}

static void set_partition_weights(struct plan *p)
{
    p->weights[FAULT_PARTITION] = 4;
    p->weights[FAULT_PARTITION_ONE_WAY] = 2;
    p->weights[FAULT_PAUSE] = 1;
    p->weights[FAULT_KILL] = 2;
    p->weights[FAULT_RESTART] = 2;
    p->weights[FAULT_CLOCK] = 1;
    p->weights[FAULT_REPLACE] = p->w->replaces ? 2 : 0;
}

static void set_churn_weights(struct plan *p)
{
    static const enum fault kinds[] = {FAULT_PARTITION, FAULT_PARTITION_ONE_WAY,
                                       FAULT_PAUSE,     FAULT_KILL,
                                       FAULT_POWER,     FAULT_RESTART,
                                       FAULT_LEAVE,     FAULT_SHUTDOWN,
                                       FAULT_WIPE,      FAULT_FORGET,
                                       FAULT_RECREATE};

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        p->weights[kinds[i]] = (uint32_t)rng_below(p->w->rng, kinds[i] >= FAULT_LEAVE ? 5 : 3);
}

struct plan *plan_new(struct site_world *w, enum plan_kind kind)
{
    static void (*const set_weights[])(struct plan *) = {[PLAN_ALL] = set_random_weights,
                                                         [PLAN_CRASHES] = set_crash_weights,
                                                         [PLAN_PARTITIONS] = set_partition_weights,
                                                         [PLAN_CHURN] = set_churn_weights};
    static const kith_time longest_gap_us[] = {[PLAN_ALL] = 8 * KITH_SEC,
                                               [PLAN_CRASHES] = 3 * KITH_SEC,
                                               [PLAN_PARTITIONS] = 20 * KITH_SEC,
                                               [PLAN_CHURN] = 6 * KITH_SEC};
    struct plan *p = mem_alloc(sizeof(*p));
    p->w = w;
    p->kind = kind;
    set_weights[kind](p);
    for (int i = 0; i < FAULT_KINDS; i++)
        p->weights_sum += p->weights[i];
    if (p->weights_sum == 0)
        p->weights[FAULT_KILL] = p->weights_sum = 1;
    p->gap_us = rng_between(w->rng, KITH_SEC, longest_gap_us[kind]);
    return p;
}

void plan_free(struct plan *p)
{
    mem_free(p);
}

kith_time plan_pick_delay(struct plan *p)
{
    return rng_between(p->w->rng, p->gap_us / 4, p->gap_us * 2);
}

void plan_pick_fault(struct plan *p, struct plan_fault *ret)
{
    struct rng *rng = p->w->rng;
    uint64_t pick = rng_below(rng, p->weights_sum);
    int kind = 0;
    while (pick >= p->weights[kind])
        pick -= p->weights[kind++];
    *ret = (struct plan_fault){
        .kind = (enum fault)kind,
        .host = (uint32_t)rng_below(rng, p->w->sites_n),
        .duration_us =
            rng_between(rng, 500 * KITH_MS, (p->kind == PLAN_PARTITIONS ? 60 : 15) * KITH_SEC)};
    ret->to = ret->host + 1 + (uint32_t)rng_below(rng, p->w->sites_n);
    switch (ret->kind) {
    case FAULT_LOSS:
        ret->value = rng_between(rng, 50000, 300000);
        break;
    case FAULT_LATENCY:
        ret->value = rng_between(rng, 10 * KITH_MS, 300 * KITH_MS);
        break;
    case FAULT_CLOCK:
        /* Usually a small step, as from a bad time server; sometimes up to an hour. */
        ret->value = rng_below(rng, 4) ? rng_between(rng, -25 * KITH_SEC, 25 * KITH_SEC)
                                       : rng_between(rng, -KITH_HOUR, KITH_HOUR);
        break;
    case FAULT_PARTITION:
        if (p->w->leases)
            ret->value = (int64_t)rng_below(rng, SHAPES);
        break;
    default:
        break;
    }
}

static void set_shaped_partition(struct plan *p, const struct plan_fault *f, bool on)
{
    for (uint32_t i = 0; i < p->w->sites_n; i++) {
        for (uint32_t j = 0; j < p->w->sites_n; j++) {
            if (shape_blocks((enum shape)f->value, p->w->sites_n, f->host, f->to, i, j))
                net_set_partition(p->w->net, i, j, on);
        }
    }
}

static void set_partition(struct plan *p, const struct plan_fault *f, bool on)
{
    uint32_t n = p->w->sites_n;
    if (f->value != SHAPE_TWO) {
        set_shaped_partition(p, f, on);
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t j = 0; j < n; j++) {
            bool i_in = (i + n - f->host) % n < f->to - f->host,
                 j_in = (j + n - f->host) % n < f->to - f->host;
            if (i_in && !j_in) {
                net_set_partition(p->w->net, i, j, on);
                if (f->kind == FAULT_PARTITION)
                    net_set_partition(p->w->net, j, i, on);
            }
        }
    }
}

static void schedule_end(struct plan *p, enum sim_kind kind, const struct plan_fault *f,
                         kith_time at_us)
{
    struct sim_item item = {
        .at_us = at_us, .kind = kind, .host = f->host, .data = bytes_of(f, sizeof(*f))};
    sim_queue_add(p->w->queue, &item);
}

static void kill_host(struct plan *p, const struct plan_fault *f, kith_time now_us)
{
    struct site *s = p->w->sites[f->host];
    if (!site_is_running(s))
        return;
    p->w->counts->n[f->kind]++;
    site_kill(s, f->kind == FAULT_POWER, now_us);
    schedule_end(p, SIM_BOOT, f, now_us + f->duration_us);
}

/* Never replaces the first host, which admits new ones, or any host before the services are up. */
static void replace_host(struct plan *p, const struct plan_fault *f, kith_time now_us)
{
    struct site *s = p->w->sites[f->host];
    if (f->host == 0 || now_us < SERVICES_UP_BY || !sim_leases_can_spare(p->w, f->host))
        return;
    p->w->counts->n[FAULT_REPLACE]++;
    site_kill(s, /* power= */ true, now_us);
    site_replace(s, now_us);
    schedule_end(p, SIM_BOOT, f, now_us + f->duration_us);
}

#define RESTART_GRACE (60 * KITH_SEC) /* kithd's default */

static void restart_daemon(struct plan *p, const struct plan_fault *f, kith_time now_us)
{
    struct site *s = p->w->sites[f->host];
    struct event event = {.kind = EVENT_STOP, .return_within_us = RESTART_GRACE};
    kith_time until;
    if (!site_is_running(s) || site_is_paused(s, &until))
        return;
    p->w->counts->n[FAULT_RESTART]++;
    site_deliver_event(s, &event, now_us);
    schedule_end(p, SIM_BOOT, f, now_us + f->duration_us);
}

static void pause_daemon(struct plan *p, const struct plan_fault *f, kith_time now_us)
{
    struct site *s = p->w->sites[f->host];
    kith_time until;
    if (!site_is_running(s) || site_is_paused(s, &until))
        return;
    p->w->counts->n[FAULT_PAUSE]++;
    site_set_paused(s, true, now_us, now_us + f->duration_us);
    schedule_end(p, SIM_RESUME, f, now_us + f->duration_us);
}

void plan_begin_fault(struct plan *p, const struct plan_fault *f, kith_time now_us)
{
    struct site *s = p->w->sites[f->host];
    struct net_host *h = net_host(p->w->net, f->host);
    switch (f->kind) {
    case FAULT_KILL:
    case FAULT_POWER:
        kill_host(p, f, now_us);
        return;
    case FAULT_RESTART:
        restart_daemon(p, f, now_us);
        return;
    case FAULT_REPLACE:
        replace_host(p, f, now_us);
        return;
    case FAULT_PAUSE:
        pause_daemon(p, f, now_us);
        return;
    case FAULT_PARTITION:
    case FAULT_PARTITION_ONE_WAY:
        set_partition(p, f, true);
        net_on_change(p->w->net, now_us); /* records the time of the change */
        break;
    case FAULT_LOSS:
        h->loss_ppm = (uint32_t)f->value;
        break;
    case FAULT_LATENCY:
        h->extra_us = f->value;
        break;
    case FAULT_RESET:
        net_reset_connections(p->w->net, f->host, now_us);
        return;
    case FAULT_CLOCK:
        p->w->counts->n[FAULT_CLOCK]++;
        site_step_clock(s, f->value);
        break;
    case FAULT_DISK_SLOW:
    case FAULT_DISK_FULL:
        disk_set_faults(site_disk(s), f->kind == FAULT_DISK_SLOW, f->kind == FAULT_DISK_FULL);
        break;
    case FAULT_EXIT:
    case FAULT_UNHEALTHY:
        sim_procs_fail_one(site_procs(s), f->kind == FAULT_UNHEALTHY, now_us);
        return;
    case FAULT_PORT_TAKEN:
        sim_procs_take_port(site_procs(s));
        return;
    default: /* never picked, or handled by churn.c */
        return;
    }
    schedule_end(p, SIM_FAULT_END, f, now_us + f->duration_us);
}

void plan_end_fault(struct plan *p, const struct sim_item *item)
{
    struct plan_fault f;
    memcpy(&f, item->data.data, sizeof(f));
    struct site *s = p->w->sites[f.host];
    switch (f.kind) {
    case FAULT_PARTITION:
    case FAULT_PARTITION_ONE_WAY:
        set_partition(p, &f, false);
        net_on_change(p->w->net, item->at_us);
        break;
    case FAULT_LOSS:
        net_host(p->w->net, f.host)->loss_ppm = 0;
        break;
    case FAULT_LATENCY:
        net_host(p->w->net, f.host)->extra_us = 0;
        break;
    case FAULT_CLOCK:
        site_step_clock(s, -f.value);
        break;
    case FAULT_DISK_SLOW:
    case FAULT_DISK_FULL:
        disk_set_faults(site_disk(s), false, false);
        break;
    default:
        break;
    }
}

void plan_heal(struct plan *p, kith_time now_us)
{
    net_heal(p->w->net, now_us);
    for (uint32_t i = 0; i < p->w->sites_n; i++) {
        struct site *s = p->w->sites[i];
        site_repair(s);
        site_set_paused(s, false, now_us, 0);
        site_set_power(s, true);
        if (!site_is_running(s)) {
            struct sim_item item = {.at_us = now_us, .kind = SIM_BOOT, .host = i};
            sim_queue_add(p->w->queue, &item);
        }
    }
    net_on_change(p->w->net, now_us);
}
