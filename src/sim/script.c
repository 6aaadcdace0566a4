#include "sim/script.h"

#include "lib/base/mem.h"
#include "sim/sim_alerts.h"
#include "sim/sim_load.h"

bool *script_pick_hosts(struct rng *rng, uint32_t hosts, const struct scenario_peers *peers)
{
    bool *ret = mem_alloc(hosts * sizeof(*ret));
    uint64_t left = ((uint64_t)hosts * peers->share_ppm + 999999) / 1000000;
    for (uint32_t host = 0; peers->all && host < hosts; host++)
        ret[host] = true;
    for (uint32_t i = 0; i < peers->list_n; i++) {
        for (uint32_t host = peers->list[i].first; host <= peers->list[i].last && host < hosts;
             host++)
            ret[host] = true;
    }
    while (left > 0) {
        uint32_t host = (uint32_t)rng_below(rng, hosts);
        left -= !ret[host];
        ret[host] = true;
    }
    return ret;
}

static bool *pick_hosts(struct site_world *w, const struct scenario_peers *peers)
{
    return script_pick_hosts(w->rng, w->sites_n, peers);
}

static void start_partition(struct site_world *w, const struct scenario_fault *f)
{
    bool *who = pick_hosts(w, &f->who), *to = pick_hosts(w, &f->to);
    for (uint32_t i = 0; i < w->sites_n; i++) {
        for (uint32_t j = 0; j < w->sites_n; j++) {
            if (i == j || !who[i] || !to[j])
                continue;
            net_set_partition(w->net, i, j, true);
            if (f->kind == SCENARIO_PARTITION)
                net_set_partition(w->net, j, i, true);
        }
    }
    mem_free(who);
    mem_free(to);
}

/* Schedules the first of a series of random pauses, which repeat until healing. */
static void start_random_pauses(struct site_world *w, const struct scenario_fault *f, uint32_t host,
                                kith_time now_us)
{
    struct sim_item item = {.at_us = now_us + rng_between(w->rng, f->min_us, f->max_us),
                            .kind = SIM_PAUSE,
                            .host = host,
                            .a = (uint64_t)f->min_us,
                            .b = (uint64_t)f->max_us,
                            .c = w->pause_generation};
    sim_queue_add(w->queue, &item);
}

void script_on_pause(struct site_world *w, const struct sim_item *item)
{
    struct site *s = w->sites[item->host];
    kith_time low = (kith_time)item->a, high = (kith_time)item->b, until;
    if (item->c != w->pause_generation)
        return;
    kith_time resume_us = item->at_us + rng_between(w->rng, low, high);
    if (site_is_running(s) && !site_is_paused(s, &until)) {
        w->counts->n[FAULT_PAUSE]++;
        site_set_paused(s, true, item->at_us, resume_us);
        struct sim_item resume = {.at_us = resume_us, .kind = SIM_RESUME, .host = item->host};
        sim_queue_add(w->queue, &resume);
    }
    struct sim_item again = *item;
    again.at_us = resume_us + rng_between(w->rng, low, high);
    sim_queue_add(w->queue, &again);
}

/* Time between killing a daemon and restarting it. */
#define BOUNCE_DOWN (200 * KITH_MS)

static void schedule_bounce(struct site_world *w, const struct scenario_fault *f, uint32_t host,
                            kith_time now_us)
{
    kith_time within = f->value > BOUNCE_DOWN ? f->value - BOUNCE_DOWN : 1;
    kith_time at_us = now_us + (kith_time)rng_below(w->rng, (uint64_t)within);
    struct sim_item down = {.at_us = at_us, .kind = SIM_BOUNCE, .host = host};
    struct sim_item up = {.at_us = at_us + BOUNCE_DOWN, .kind = SIM_BOOT, .host = host};
    sim_queue_add(w->queue, &down);
    sim_queue_add(w->queue, &up);
    measure_expect_restart(w->measure, host, now_us);
}

void script_on_bounce(struct site_world *w, const struct sim_item *item)
{
    struct site *s = w->sites[item->host];
    w->counts->n[FAULT_KILL] += site_is_running(s);
    site_kill(s, false, item->at_us);
}

static void leave_cluster(struct site *s, kith_time now_us)
{
    struct event event = {.kind = EVENT_STOP, .leave = true};
    site_deliver_event(s, &event, now_us);
}

/* Applies a fault to one host's daemon or power. */
static void apply_daemon_fault(struct site_world *w, const struct scenario_fault *f, uint32_t host,
                               kith_time now_us)
{
    struct site *s = w->sites[host];
    switch (f->kind) {
    case SCENARIO_KILL:
    case SCENARIO_POWER:
        w->counts->n[f->kind == SCENARIO_KILL ? FAULT_KILL : FAULT_POWER] += site_is_running(s);
        site_kill(s, f->kind == SCENARIO_POWER, now_us);
        break;
    case SCENARIO_RESTART:
        site_set_power(s, true);
        if (!site_is_running(s))
            site_boot(s, now_us);
        break;
    case SCENARIO_PAUSE:
        w->counts->n[FAULT_PAUSE] += site_is_running(s);
        site_set_paused(s, site_is_running(s), now_us, KITH_NEVER);
        break;
    case SCENARIO_RESUME:
        site_set_paused(s, false, now_us, now_us);
        break;
    case SCENARIO_LEAVE:
        leave_cluster(s, now_us);
        break;
    default:
        break;
    }
}

/* Applies the other per-host actions: network, clock, disk, processes and operator commands. */
static void apply_other_fault(struct site_world *w, const struct scenario_fault *f, uint32_t host,
                              kith_time now_us)
{
    struct site *s = w->sites[host];
    struct net_host *h = net_host(w->net, host);
    switch (f->kind) {
    case SCENARIO_LOSS:
        h->loss_ppm = (uint32_t)f->value;
        break;
    case SCENARIO_LATENCY:
        h->extra_us = f->value;
        break;
    case SCENARIO_DROP_INBOUND:
        h->rx_blocked = true;
        break;
    case SCENARIO_DROP_OUTBOUND:
        h->tx_blocked = true;
        break;
    case SCENARIO_CLOSE_TRANSPORT:
        h->blocked_transports |= 1u << f->transport;
        break;
    case SCENARIO_PAUSES:
        start_random_pauses(w, f, host, now_us);
        break;
    case SCENARIO_BOUNCE:
        schedule_bounce(w, f, host, now_us);
        break;
    case SCENARIO_WRITE:
        sim_load_write(w->operator, host, now_us);
        break;
    case SCENARIO_FLOOD:
        sim_alerts_flood(w->alerts, host);
        sim_load_put_alert_rules(w->operator, host, now_us);
        break;
    case SCENARIO_FORGET:
        (void)sim_load_forget(w->operator, site_node(w->sites[host]), now_us);
        break;
    case SCENARIO_BREAK:
        net_reset_connections(w->net, host, now_us);
        break;
    case SCENARIO_CLOCK:
        w->counts->n[FAULT_CLOCK]++;
        site_step_clock(s, f->value);
        break;
    case SCENARIO_DISK_SLOW:
    case SCENARIO_DISK_FULL:
        disk_set_faults(site_disk(s), f->kind == SCENARIO_DISK_SLOW, f->kind == SCENARIO_DISK_FULL);
        break;
    case SCENARIO_EXIT:
    case SCENARIO_UNHEALTHY:
        sim_procs_fail_one(site_procs(s), f->kind == SCENARIO_UNHEALTHY, now_us);
        break;
    case SCENARIO_PORT_TAKEN:
        sim_procs_take_port(site_procs(s));
        break;
    case SCENARIO_HEAL:
        disk_set_faults(site_disk(s), false, false);
        break;
    default:
        break;
    }
}

void script_run_fault(struct site_world *w, const struct scenario_fault *f, kith_time now_us)
{
    if (f->kind == SCENARIO_PARTITION || f->kind == SCENARIO_PARTITION_ONE_WAY) {
        measure_on_partition(w->measure, now_us);
        start_partition(w, f);
        net_on_change(w->net, now_us);
        return;
    }
    if (f->kind == SCENARIO_HEAL) {
        measure_on_heal(w->measure);
        net_heal(w->net, now_us);
        w->pause_generation++;
        measure_start_view_timer(w->measure, "heal", now_us);
    }
    if (f->kind == SCENARIO_BOUNCE) {
        struct sim_item mark = {.at_us = now_us + f->value, .kind = SIM_MARK, .a = SIM_MARK_BOUNCE};
        sim_queue_add(w->queue, &mark);
    }
    bool *who = f->kind == SCENARIO_HEAL ? NULL : pick_hosts(w, &f->who);
    for (uint32_t host = 0; host < w->sites_n; host++) {
        if (who && !who[host])
            continue;
        apply_daemon_fault(w, f, host, now_us);
        apply_other_fault(w, f, host, now_us);
    }
    mem_free(who);
    net_on_change(w->net, now_us);
}
