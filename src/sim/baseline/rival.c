#include "sim/baseline/rival.h"

#include "lib/base/mem.h"
#include "sim/baseline/swim.h"
#include "sim/script.h"

#include <stdio.h>
#include <string.h>

struct host {
    struct swim *swim; /* NULL after the host was killed */
    bool paused;
    kith_time paused_until_us;
    char uri[64];
};

struct rival {
    const struct world_options *options;
    struct rng rng;
    struct sim_queue queue;
    struct fault_counts counts;
    struct net *net;
    struct measure *measure;
    struct host *hosts;
    struct swim_out out;
    uint64_t pause_generation; /* incremented to cancel the random pauses */
    uint64_t steps;
    char *unsupported; /* name of the first unsupported fault */
};

static void schedule_at(struct rival *r, enum sim_kind kind, uint32_t host, kith_time at_us,
                        uint64_t a)
{
    struct sim_item item = {.at_us = at_us, .kind = kind, .host = host, .a = a};
    sim_queue_add(&r->queue, &item);
}

static void set_up_run(struct rival *r, const struct world_options *o)
{
    char name[40];
    r->options = o;
    rng_seed(&r->rng, o->seed);
    r->net = net_new(o->peers, o->map, &r->rng, &r->queue, &r->counts);
    r->measure = measure_new(o->peers, r->net, o->scenario->measure_us);
    net_set_measure(r->net, r->measure);
    r->hosts = mem_alloc(o->peers * sizeof(*r->hosts));
    for (uint32_t i = 0; i < o->peers; i++) {
        struct host *h = &r->hosts[i];
        struct ulid node = {.b = {(uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i}};
        snprintf(name, sizeof(name), "10.0.%u.%u", i / 250, i % 250 + 1);
        snprintf(h->uri, sizeof(h->uri), "tcp://%s:5484", name);
        net_set_address(r->net, i, bytes_str(name));
        net_host(r->net, i)->power = net_host(r->net, i)->listens = true;
        h->swim = swim_new(i, o->peers, o->rival == WORLD_LIFEGUARD, &r->rng);
        measure_set_node(r->measure, i, &node);
        measure_set_running(r->measure, i, true, 0);
        schedule_at(r, SIM_WAKE, i, swim_deadline(h->swim), 0);
    }
    for (uint32_t i = 0; i < o->peers; i++) {
        for (uint32_t k = 0; k < o->peers; k++) {
            if (i != k)
                measure_on_member_state(r->measure, i, k, true, 0, 0);
        }
    }
    for (uint32_t i = 0; i < o->scenario->faults_n; i++)
        schedule_at(r, SIM_FAULT, 0, o->scenario->faults[i].at_us, i);
    schedule_at(r, SIM_HEAL, 0, o->until_us, 0);
}

static void tear_down_run(struct rival *r)
{
    for (uint32_t i = 0; i < r->options->peers; i++) {
        if (r->hosts[i].swim)
            swim_free(r->hosts[i].swim);
    }
    mem_free(r->hosts);
    net_free(r->net);
    measure_free(r->measure);
    sim_queue_deinit(&r->queue);
    swim_out_deinit(&r->out);
}

/* ---- frames ---- */

static bool is_delivered(struct rival *r, uint32_t from, uint32_t to)
{
    const struct net_host *a = net_host(r->net, from), *b = net_host(r->net, to);
    uint64_t loss = a->loss_ppm + b->loss_ppm;
    if (a->tx_blocked || b->rx_blocked || !b->listens || net_is_partitioned(r->net, from, to))
        return false;
    bool lost = loss > 0 && rng_below(&r->rng, 1000000) < loss;
    r->counts.n[FAULT_LOSS] += lost;
    return !lost;
}

static void send_datagram(struct rival *r, uint32_t from, uint32_t to, struct bytes frame,
                          kith_time now_us)
{
    kith_time delay_us = net_one_way_us(r->net, from, to);
    measure_on_send(r->measure, from, to, frame, now_us);
    if (!is_delivered(r, from, to))
        return;
    delay_us += (kith_time)rng_below(&r->rng, (uint64_t)delay_us / 4 + 20);
    struct sim_item item = {
        .at_us = now_us + delay_us, .kind = SIM_DELIVER, .host = to, .data = frame};
    sim_queue_add(&r->queue, &item);
}

/* Applies the output of a host's step: view changes and frames. */
static void apply_output(struct rival *r, uint32_t host, kith_time now_us)
{
    struct swim_out *out = &r->out;
    r->steps++;
    for (size_t i = 0; i < out->views_n; i++)
        measure_on_member_state(r->measure, host, out->views[i].member, out->views[i].alive,
                                out->views[i].incarnation, now_us);
    for (size_t i = 0; i < out->messages_n; i++) {
        const struct swim_message *msg = &out->messages[i];
        struct bytes frame = bytes_of(&msg->frame, swim_frame_size(&msg->frame));
        if (r->options->datagrams)
            send_datagram(r, host, msg->to, frame, now_us);
        else
            net_send(r->net, host, bytes_str(r->hosts[msg->to].uri), frame, now_us);
    }
    out->views_n = out->messages_n = 0;
}

static void receive_frame(struct rival *r, uint32_t host, struct bytes data, kith_time now_us)
{
    struct swim_frame frame = {0};
    if (!r->hosts[host].swim)
        return;
    memcpy(&frame, data.data, data.len);
    swim_receive(r->hosts[host].swim, &frame, now_us, &r->out);
    apply_output(r, host, now_us);
}

static void dispatch_network(struct rival *r, const struct sim_item *item)
{
    struct net_arrival arrival;
    if (r->options->datagrams)
        receive_frame(r, item->host, item->data, item->at_us);
    else if (net_on_item(r->net, item, &arrival))
        receive_frame(r, arrival.host, item->data, item->at_us);
}

static void wake_host(struct rival *r, const struct sim_item *item)
{
    struct swim *swim = r->hosts[item->host].swim;
    if (!swim)
        return;
    swim_on_timer(swim, item->at_us, &r->out);
    apply_output(r, item->host, item->at_us);
    kith_time next_us = swim_deadline(swim);
    schedule_at(r, SIM_WAKE, item->host, next_us > item->at_us ? next_us : item->at_us + 1, 0);
}

/* ---- faults ---- */

static void kill_host(struct rival *r, uint32_t host, bool power, kith_time now_us)
{
    struct host *h = &r->hosts[host];
    if (!h->swim)
        return;
    swim_free(h->swim);
    h->swim = NULL;
    r->counts.n[power ? FAULT_POWER : FAULT_KILL]++;
    measure_set_running(r->measure, host, false, now_us);
    net_host(r->net, host)->listens = false;
    net_drop_host(r->net, host, power, now_us);
    net_host(r->net, host)->power = !power;
}

static void set_paused(struct rival *r, uint32_t host, bool on, kith_time now_us,
                       kith_time until_us)
{
    struct host *h = &r->hosts[host];
    if (h->paused != on)
        measure_set_paused(r->measure, host, on, now_us);
    r->counts.n[FAULT_PAUSE] += on;
    h->paused = on;
    h->paused_until_us = until_us;
    net_host(r->net, host)->paused = on;
}

/* The counterpart of script_on_pause(). */
static void pause_again(struct rival *r, const struct sim_item *item)
{
    const struct scenario_fault *f = &r->options->scenario->faults[item->a];
    if (item->b != r->pause_generation)
        return;
    kith_time resume_us = item->at_us + rng_between(&r->rng, f->min_us, f->max_us);
    if (r->hosts[item->host].swim) {
        set_paused(r, item->host, true, item->at_us, resume_us);
        schedule_at(r, SIM_RESUME, item->host, resume_us, 0);
    }
    struct sim_item again = *item;
    again.at_us = resume_us + rng_between(&r->rng, f->min_us, f->max_us);
    sim_queue_add(&r->queue, &again);
}

static void apply_host_fault(struct rival *r, const struct scenario_fault *f, uint32_t host,
                             kith_time now_us)
{
    struct net_host *h = net_host(r->net, host);
    struct sim_item first = {.kind = SIM_PAUSE, .host = host, .b = r->pause_generation};
    switch (f->kind) {
    case SCENARIO_KILL:
    case SCENARIO_POWER:
        kill_host(r, host, f->kind == SCENARIO_POWER, now_us);
        break;
    case SCENARIO_LOSS:
        h->loss_ppm = (uint32_t)f->value;
        break;
    case SCENARIO_DROP_INBOUND:
    case SCENARIO_DROP_OUTBOUND:
        *(f->kind == SCENARIO_DROP_INBOUND ? &h->rx_blocked : &h->tx_blocked) = true;
        break;
    case SCENARIO_PAUSE:
    case SCENARIO_RESUME:
        set_paused(r, host, f->kind == SCENARIO_PAUSE, now_us,
                   f->kind == SCENARIO_PAUSE ? KITH_NEVER : now_us);
        break;
    case SCENARIO_PAUSES:
        first.a = (uint64_t)(f - r->options->scenario->faults);
        first.at_us = now_us + rng_between(&r->rng, f->min_us, f->max_us);
        sim_queue_add(&r->queue, &first);
        break;
    default:
        if (!r->unsupported)
            r->unsupported = mem_str(scenario_kind_name(f->kind));
        break;
    }
}

static void start_partition(struct rival *r, const bool *who, const bool *to, kith_time now_us)
{
    measure_on_partition(r->measure, now_us);
    for (uint32_t i = 0; i < r->options->peers; i++) {
        for (uint32_t k = 0; k < r->options->peers; k++) {
            if (i == k || !who[i] || !to[k])
                continue;
            net_set_partition(r->net, i, k, true);
            net_set_partition(r->net, k, i, true);
        }
    }
}

static void run_fault(struct rival *r, const struct scenario_fault *f, kith_time now_us)
{
    if (f->kind == SCENARIO_HEAL) {
        measure_on_heal(r->measure);
        net_heal(r->net, now_us);
        r->pause_generation++;
        measure_start_view_timer(r->measure, "heal", now_us);
        return;
    }
    bool *who = script_pick_hosts(&r->rng, r->options->peers, &f->who);
    bool *to = script_pick_hosts(&r->rng, r->options->peers, &f->to);
    if (f->kind == SCENARIO_PARTITION)
        start_partition(r, who, to, now_us);
    for (uint32_t i = 0; f->kind != SCENARIO_PARTITION && i < r->options->peers; i++) {
        if (who[i])
            apply_host_fault(r, f, i, now_us);
    }
    mem_free(who);
    mem_free(to);
    net_on_change(r->net, now_us);
}

/* ---- the run ---- */

/* Requeues an item for a paused host until it resumes. Returns true if it did. */
static bool defer_if_paused(struct rival *r, const struct sim_item *item)
{
    const struct host *h = &r->hosts[item->host];
    if ((item->kind != SIM_WAKE && item->kind != SIM_DELIVER) || !h->paused ||
        h->paused_until_us <= item->at_us)
        return false;
    struct sim_item again = *item;
    again.at_us = h->paused_until_us;
    sim_queue_add(&r->queue, &again);
    return true;
}

static void dispatch_item(struct rival *r, const struct sim_item *item)
{
    switch (item->kind) {
    case SIM_WAKE:
        wake_host(r, item);
        break;
    case SIM_DELIVER:
    case SIM_CONNECT:
    case SIM_STALLED:
    case SIM_IDLE:
        dispatch_network(r, item);
        break;
    case SIM_FAULT:
        run_fault(r, &r->options->scenario->faults[item->a], item->at_us);
        break;
    case SIM_PAUSE:
        pause_again(r, item);
        break;
    case SIM_RESUME:
        set_paused(r, item->host, false, item->at_us, 0);
        break;
    default: /* SWIM ignores link events */
        break;
    }
}

void rival_run(const struct world_options *options, struct world_result *ret)
{
    struct rival r = {0};
    struct sim_item item = {0};
    bool done = false;
    set_up_run(&r, options);
    while (!done && sim_queue_pop(&r.queue, &item)) {
        done = item.kind == SIM_HEAL;
        if (!done && !defer_if_paused(&r, &item))
            dispatch_item(&r, &item);
        mem_free((void *)(uintptr_t)item.data.data);
    }
    *ret = (struct world_result){
        .converged = true, .converge_skipped = true, .virtual_us = item.at_us};
    ret->steps = r.steps;
    ret->faults = r.counts;
    if (r.unsupported)
        ret->violations[ret->violations_n++] = r.unsupported;
    measure_finish(r.measure, item.at_us, &ret->measured);
    tear_down_run(&r);
}
