#include "sim/world.h"

#include "lib/base/mem.h"
#include "sim/baseline/rival.h"
#include "sim/churn.h"
#include "sim/converge.h"
#include "sim/moves.h"
#include "sim/script.h"
#include "sim/sim_alerts.h"
#include "sim/sim_data_dirs.h"
#include "sim/sim_jobs.h"
#include "sim/sim_leases.h"

#include <stdlib.h>
#include <string.h>

/* A correct run takes far fewer steps. More indicates a message loop between hosts. */
#define STEPS_PER_PEER_SECOND_MAX 20000
#define FORGET_AFTER              (10 * KITH_SEC)
#define CONVERGE_POLL             (250 * KITH_MS)

struct world {
    struct site_world common;
    struct rng rng;
    struct sim_queue queue;
    struct fault_counts counts;
    struct sim_load *load;
    struct plan *plan;
    struct race *race; /* NULL: none */
    struct disk_base base;
    struct measure_result measured;
    size_t heap_bytes;
    const struct world_options *options;
    bool healed, done;
    kith_time healed_us;
    struct buf why;
};

static void schedule_at(struct world *w, enum sim_kind kind, uint32_t host, kith_time at_us)
{
    struct sim_item item = {.at_us = at_us, .kind = kind, .host = host};
    sim_queue_add(&w->queue, &item);
}

/* item.a is the 1-based index of a scenario entry. 0 means a random action. */
static void schedule_entry(struct world *w, enum sim_kind kind, uint64_t number, kith_time at_us)
{
    struct sim_item item = {.at_us = at_us, .kind = kind, .a = number};
    sim_queue_add(&w->queue, &item);
}

static void schedule_load(struct world *w, const struct world_options *o)
{
    if (o->applies_n == 0 && o->faults != PLAN_CHURN &&
        !(o->scenario && o->scenario->services == SCENARIO_OFF))
        schedule_at(w, SIM_LOAD, 0, 3 * KITH_SEC);
    for (size_t i = 0; i < o->applies_n; i++)
        schedule_entry(w, SIM_LOAD, i + 1, o->applies[i].at_us);
}

/* The clients begin when all hosts have started. */
static void schedule_race(struct world *w, const struct world_options *o)
{
    if (!o->race && !o->counters && !(o->scenario && o->scenario->race))
        return;
    w->race = race_new(&w->common, o->counters);
    for (uint32_t i = 0; i < o->peers; i++)
        schedule_at(w, SIM_RACE, i, 3 * KITH_SEC + rng_between(&w->rng, 0, KITH_SEC));
}

static void route_reply(void *operator, uint32_t host, uint64_t route, struct bytes frame,
                        kith_time now_us)
{
    struct world *w = operator;
    if (route & RACE_ROUTE)
        race_on_reply(w->race, host, route & ~SITE_OPERATOR, frame, now_us);
    else if (route & CHURN_ROUTE)
        churn_on_reply(w->common.churn, route, frame, now_us);
    else
        sim_load_on_reply(w->load, host, route, frame, now_us);
}

static void schedule_faults(struct world *w, const struct world_options *o)
{
    if (!o->scenario && !o->no_faults)
        schedule_at(w, SIM_FAULT, 0, 5 * KITH_SEC + plan_pick_delay(w->plan));
    for (uint32_t i = 0; o->scenario && i < o->scenario->faults_n; i++)
        schedule_entry(w, SIM_FAULT, i + 1, o->scenario->faults[i].at_us);
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(((const struct disk_record *)a)->key,
                         ((const struct disk_record *)b)->key);
}

/* Builds the member rows of all hosts, with which every host of a warm world starts. */
static void build_warm_base(struct world *w)
{
    struct site_world *c = &w->common;
    struct buf key = {0}, value = {0};
    w->base.records = mem_alloc(c->sites_n * sizeof(*w->base.records));
    for (uint32_t i = 0; i < c->sites_n; i++) {
        buf_reset(&key);
        buf_reset(&value);
        site_initial_member_row(c->sites[i], &key, &value);
        w->base.records[w->base.count++] =
            (struct disk_record){.key = bytes_of(mem_copy(key.data, key.len), key.len),
                                 .value = bytes_of(mem_copy(value.data, value.len), value.len)};
    }
    qsort(w->base.records, w->base.count, sizeof(*w->base.records), compare_keys);
    c->base = &w->base;
    buf_deinit(&key);
    buf_deinit(&value);
}

static void make_keys(struct world *w)
{
    struct site_world *c = &w->common;
    struct key32 seed;
    struct ulid_source ulids = {0};
    ulid_next(&ulids, &c->cluster, SITE_WALL_START, &w->rng);
    rng_bytes(&w->rng, seed.b, sizeof(seed.b));
    keys_make_sign_pair(&c->issuer, &seed);
    rng_bytes(&w->rng, seed.b, sizeof(seed.b));
    keys_curve_pair_from_secret(&c->ring, &seed);
}

static void make_sites(struct world *w, const struct world_options *o)
{
    struct site_world *c = &w->common;
    const struct scenario *s = o->scenario;
    c->contents = contents_new();
    c->disks = disk_pool_new();
    c->data_dirs = sim_data_dirs_new();
    c->alerts = sim_alerts_new(o->peers);
    c->net = net_new(o->peers, o->map, &w->rng, &w->queue, &w->counts);
    /* check.h expects every acknowledged row to survive, but with churn hosts lose their data. */
    c->check = check_new(o->peers, o->faults == PLAN_CHURN || (s && s->check == SCENARIO_OFF));
    c->measure = measure_new(o->peers, c->net, s ? s->measure_us : 0);
    net_set_measure(c->net, c->measure);
    c->warm = s && s->warm;
    c->transports = s && s->transports > 0 ? s->transports : 1;
    c->sites_n = o->peers;
    c->sites = mem_alloc(o->peers * sizeof(struct site *));
    for (uint32_t i = 0; i < o->peers; i++) {
        c->sites[i] = site_new(c, i);
        net_host(c->net, i)->power = true;
        schedule_at(w, SIM_BOOT, i, c->warm ? 0 : rng_between(&w->rng, 0, KITH_SEC));
    }
}

static void set_up_world(struct world *w, const struct world_options *o)
{
    struct site_world *c = &w->common;
    struct sim_item mark = {.at_us = KITH_SEC, .kind = SIM_MARK, .a = SIM_MARK_START};
    w->options = o;
    rng_seed(&w->rng, o->seed);
    *c = (struct site_world){
        .rng = &w->rng, .queue = &w->queue, .counts = &w->counts, .trace = o->trace};
    make_keys(w);
    c->replaces = o->replaces;
    c->all_founders = o->faults == PLAN_CHURN && rng_below(&w->rng, 2) == 0;
    if (o->leases || o->faults == PLAN_CHURN)
        c->leases = sim_leases_new();
    make_sites(w, o);
    if (c->warm)
        build_warm_base(w);
    sim_queue_add(&w->queue, &mark); /* by then, all hosts of a cold start have booted */
    w->load = sim_load_new(c, o->faults == PLAN_ALL && !o->scenario && !o->race);
    if (o->jobs) {
        c->jobs = sim_jobs_new();
        sim_load_set_specs(w->load, sim_jobs_make_specs(c->jobs, &w->rng), SIM_JOBS_N);
    }
    c->operator= w->load;
    c->reply_arg = w;
    c->on_reply = route_reply;
    w->plan = plan_new(c, o->faults);
    if (o->faults == PLAN_CHURN)
        c->churn = churn_new(c, w->plan, o->moves);
    schedule_at(w, SIM_HEAL, 0, o->until_us);
    schedule_load(w, o);
    schedule_faults(w, o);
    schedule_race(w, o);
}

static void tear_down_world(struct world *w)
{
    sim_load_free(w->load);
    race_free(w->race);
    churn_free(w->common.churn);
    sim_jobs_free(w->common.jobs);
    sim_leases_free(w->common.leases);
    plan_free(w->plan);
    for (uint32_t i = 0; i < w->common.sites_n; i++)
        site_free(w->common.sites[i]);
    mem_free(w->common.sites);
    contents_free(w->common.contents);
    disk_pool_free(w->common.disks);
    sim_data_dirs_free(w->common.data_dirs);
    sim_alerts_free(w->common.alerts);
    for (size_t i = 0; i < w->base.count; i++) {
        mem_free((void *)(uintptr_t)w->base.records[i].key.data);
        mem_free((void *)(uintptr_t)w->base.records[i].value.data);
    }
    mem_free(w->base.records);
    net_free(w->common.net);
    measure_free(w->common.measure);
    check_free(w->common.check);
    mem_free(w->common.gone);
    sim_queue_deinit(&w->queue);
    effects_deinit(&w->common.effects);
    arena_deinit(&w->common.mem);
    buf_deinit(&w->why);
}

static void start_fault(struct world *w, const struct sim_item *item)
{
    struct plan_fault f;
    if (w->healed)
        return;
    if (item->a > 0) {
        script_run_fault(&w->common, &w->options->scenario->faults[item->a - 1], item->at_us);
        return;
    }
    plan_pick_fault(w->plan, &f);
    if (!w->common.churn || !churn_begin_fault(w->common.churn, &f, item->at_us))
        plan_begin_fault(w->plan, &f, item->at_us);
    schedule_at(w, SIM_FAULT, 0, item->at_us + plan_pick_delay(w->plan));
}

static void run_operator(struct world *w, const struct sim_item *item)
{
    kith_time now_us = item->at_us;
    if (w->healed)
        return;
    if (item->a > 0) {
        const struct world_apply *apply = &w->options->applies[item->a - 1];
        sim_load_set_specs(w->load, apply->specs, apply->specs_n);
        measure_on_apply(w->common.measure, now_us);
        sim_load_act(w->load, true, now_us);
        return;
    }
    if ((w->options->faults == PLAN_PARTITIONS || w->options->jobs) && sim_load_is_applied(w->load))
        return;
    sim_load_act(w->load, false, now_us);
    schedule_at(w, SIM_LOAD, 0, now_us + rng_between(&w->rng, 500 * KITH_MS, 6 * KITH_SEC));
}

static void heal_faults(struct world *w, kith_time now_us)
{
    w->healed = true;
    w->healed_us = now_us;
    if (w->race)
        race_heal(w->race);
    if (w->common.churn)
        churn_heal(w->common.churn, now_us);
    w->heap_bytes = w->options->heap ? w->options->heap() : 0;
    measure_finish(w->common.measure, now_us, &w->measured);
    if (w->options->scenario && w->options->scenario->converge == SCENARIO_OFF) {
        w->done = true;
        return;
    }
    w->common.pause_generation++;
    plan_heal(w->plan, now_us);
    schedule_at(w, SIM_CHECK_CONVERGED, 0, now_us + CONVERGE_POLL);
}

static void check_convergence(struct world *w, kith_time now_us)
{
    buf_reset(&w->why);
    for (uint32_t i = 0; now_us - w->healed_us >= FORGET_AFTER && i < w->common.gone_n; i++)
        (void)sim_load_forget(w->load, &w->common.gone[i], now_us);
    if ((!w->race || race_has_recovered(w->race, &w->why)) &&
        (!w->common.churn || churn_has_recovered(w->common.churn, &w->why)) &&
        sim_jobs_ran_since(w->common.jobs, w->healed_us, &w->why) &&
        converge_check(&w->common, &w->why)) {
        w->done = true;
        if (w->race)
            race_check_final(w->race, 0, now_us);
        if (w->common.churn)
            churn_run_final_checks(w->common.churn, now_us);
        for (uint32_t i = 0; i < w->common.sites_n; i++)
            check_final(w->common.check, i, now_us, peer_state(site_peer(w->common.sites[i])));
        sim_alerts_check_final(&w->common, now_us);
    } else if (now_us - w->healed_us < WORLD_CONVERGE_LIMIT) {
        schedule_at(w, SIM_CHECK_CONVERGED, 0, now_us + CONVERGE_POLL);
    } else {
        w->done = true;
    }
}

/* Turns an item into an event for a daemon. Items of an earlier run are dropped. */
static void dispatch_to_site(struct world *w, const struct sim_item *item)
{
    struct site *s = w->common.sites[item->host];
    struct event event = {.kind = EVENT_TIME};
    if (item->run != 0 && item->run != site_generation(s))
        return;
    switch (item->kind) {
    case SIM_WAKE:
        if (!site_wake_is_due(s, item->at_us))
            return;
        break;
    case SIM_DISK:
        event.kind = disk_complete_batch(site_disk(s), &event.token);
        if (event.kind == EVENT_STORED)
            measure_on_stored(w->common.measure, item->host, event.token, item->at_us);
        break;
    case SIM_LINK:
        event.kind = EVENT_LINK;
        event.link =
            (struct event_link){.uri = net_uri(w->common.net, item->a), .up = item->b != 0};
        break;
    case SIM_LOG_READ:
        event.kind = EVENT_LOG_READ;
        event.log_read = (struct event_log_read){.request = item->a, .data = bytes_str("output")};
        break;
    case SIM_MOVED:
        event.kind = EVENT_DATA_MOVED;
        event.data_moved = moves_end(w->common.net, w->common.data_dirs, w->common.rng, item);
        break;
    case SIM_NOTIFIED:
        event.kind = EVENT_NOTIFIED;
        event.notified = (struct event_notified){.number = item->a};
        break;
    case SIM_BACKED_UP:
        event.kind = EVENT_BACKED_UP;
        event.backed_up = (struct event_backed_up){0};
        break;
    case SIM_COUNTED:
        event.kind = EVENT_COUNTERS_READ;
        event.counters_read = (struct event_counters_read){0};
        break;
    default:
        arena_reset(&w->common.mem);
        if (!sim_procs_make_event(site_procs(s), item, &event, &w->common.mem))
            return;
        break;
    }
    site_deliver_event(s, &event, item->at_us);
}

static void dispatch_network(struct world *w, const struct sim_item *item)
{
    struct net_arrival arrival;
    if (net_on_item(w->common.net, item, &arrival))
        site_deliver_frame(w->common.sites[arrival.host], &arrival, item->data, item->at_us);
}

/* Requeues an item for a paused daemon until it resumes. Returns true if it did. */
static bool defer_if_paused(struct world *w, const struct sim_item *item)
{
    kith_time until;
    bool for_daemon = item->kind == SIM_DELIVER ||
                      (item->kind >= SIM_LINK && item->kind <= SIM_COUNTED) ||
                      item->kind == SIM_WAKE;
    if (!for_daemon || !site_is_paused(w->common.sites[item->host], &until) || until <= item->at_us)
        return false;
    struct sim_item again = *item;
    again.at_us = until;
    sim_queue_add(&w->queue, &again);
    return true;
}

static void run_race_client(struct world *w, const struct sim_item *item)
{
    kith_time next_us = race_act(w->race, item->host, item->at_us);
    if (next_us == KITH_NEVER && !w->healed)
        return;
    schedule_at(w, SIM_RACE, item->host, next_us == KITH_NEVER ? item->at_us + KITH_SEC : next_us);
}

static void expire_lease(struct world *w, const struct sim_item *item)
{
    struct ulid instance;
    memcpy(&instance, item->data.data, sizeof(instance));
    if (sim_procs_expire_lease(site_procs(w->common.sites[item->host]), item))
        sim_leases_on_expiry(&w->common, item->host, &instance, item->at_us);
}

static void dispatch_item(struct world *w, const struct sim_item *item)
{
    struct site *s = w->common.sites[item->host];
    if (item->kind >= SIM_BOOT && item->kind <= SIM_FAULT_END)
        sim_leases_on_fault(&w->common, item->at_us);
    switch (item->kind) {
    case SIM_DELIVER:
    case SIM_CONNECT:
    case SIM_STALLED:
    case SIM_IDLE:
        dispatch_network(w, item);
        break;
    case SIM_LEASE_EXPIRY:
        expire_lease(w, item);
        break;
    case SIM_BOOT:
        site_set_power(s, true);
        if (!site_is_running(s))
            site_boot(s, item->at_us);
        break;
    case SIM_RESUME:
        site_set_paused(s, false, item->at_us, 0);
        break;
    case SIM_PAUSE:
        script_on_pause(&w->common, item);
        break;
    case SIM_BOUNCE:
        script_on_bounce(&w->common, item);
        break;
    case SIM_MARK:
        measure_start_view_timer(w->common.measure, item->a == SIM_MARK_START ? "start" : "bounce",
                                 item->at_us);
        break;
    case SIM_FAULT:
        start_fault(w, item);
        break;
    case SIM_FAULT_END:
        if (!w->healed)
            plan_end_fault(w->plan, item);
        break;
    case SIM_LOAD:
        run_operator(w, item);
        break;
    case SIM_RACE:
        run_race_client(w, item);
        break;
    case SIM_CHURN:
    case SIM_CLIENT:
        churn_on_item(w->common.churn, item);
        break;
    case SIM_HEAL:
        heal_faults(w, item->at_us);
        break;
    case SIM_CHECK_CONVERGED:
        check_convergence(w, item->at_us);
        break;
    default:
        dispatch_to_site(w, item);
        break;
    }
}

static void fill_result(struct world *w, kith_time now_us, struct world_result *ret)
{
    const char *const *violations;
    size_t n = check_get_violations(w->common.check, &violations);
    *ret = (struct world_result){.converged = w->why.len == 0 && w->done,
                                 .converged_us = now_us - w->healed_us,
                                 .virtual_us = now_us,
                                 .steps = w->common.steps,
                                 .hash = w->common.hash,
                                 .requests = sim_load_sent_count(w->load),
                                 .refused = sim_load_failed_count(w->load),
                                 .acknowledged = check_acknowledged_count(w->common.check),
                                 .runs = sim_jobs_run_count(w->common.jobs),
                                 .heap_bytes = w->heap_bytes,
                                 .faults = w->counts,
                                 .measured = w->measured};
    if (w->race)
        ret->race = race_counts(w->race);
    ret->converge_skipped = w->options->scenario && w->options->scenario->converge == SCENARIO_OFF;
    if (!ret->converged)
        ret->why = mem_str(w->why.len > 0 ? buf_cstr(&w->why)
                                          : "the hosts never come to rest: too many steps");
    for (size_t i = 0; i < n; i++)
        ret->violations[ret->violations_n++] = mem_str(violations[i]);
}

void world_run(const struct world_options *options, struct world_result *ret)
{
    struct world w = {0};
    struct sim_item item;
    kith_time now_us = 0;
    if (options->rival != WORLD_KITH) {
        rival_run(options, ret);
        return;
    }
    set_up_world(&w, options);
    uint64_t limit = (uint64_t)((options->until_us + WORLD_CONVERGE_LIMIT) / KITH_SEC) *
                     options->peers * STEPS_PER_PEER_SECOND_MAX;
    while (!w.done && w.common.steps < limit && sim_queue_pop(&w.queue, &item)) {
        now_us = item.at_us;
        if (!defer_if_paused(&w, &item))
            dispatch_item(&w, &item);
        mem_free((void *)(uintptr_t)item.data.data);
    }
    fill_result(&w, now_us, ret);
    tear_down_world(&w);
}

void world_result_deinit(struct world_result *r)
{
    for (size_t i = 0; i < r->violations_n; i++)
        mem_free(r->violations[i]);
    measure_result_deinit(&r->measured);
    mem_free(r->why);
}
