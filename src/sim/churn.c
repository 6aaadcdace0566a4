#include "sim/churn.h"

#include "core/state/votes.h"
#include "lib/base/mem.h"
#include "sim/churn_check.h"
#include "sim/churn_clients.h"
#include "sim/sim_load.h"

#include <stdio.h>

#define STARTUP_TIME (3 * KITH_SEC)
#define NO_HOST      UINT32_MAX

enum action {                     /* field `a` of a SIM_CHURN item */
              ACTION_APPLY,       /* the service and the periodic job */
              ACTION_APPLY_ONCE,  /* another `once` job */
              ACTION_APPLY_STATE, /* the service with state */
              ACTION_MOVE,        /* move that service, or drain a host */
              ACTION_UNDRAIN,     /* host b */
              ACTION_REMOVE,      /* the service */
              ACTION_RETURN,      /* restart the host once its daemon has exited */
              ACTION_PARTITION,   /* separate b hosts, starting with this one, from the rest */
              ACTION_FORGET,      /* the host */
              ACTION_FORGET_REST, /* forget all other hosts, at this host */
              ACTION_FORGET_GONE, /* forget all wiped hosts */
};

struct churn {
    struct site_world *w;
    struct plan *plan;
    struct churn_check *check;
    struct churn_clients *clients;
    struct ulid_source ulids;
    uint32_t once_n;
    uint32_t leaving;    /* hosts that are yet to return */
    uint32_t forgetting; /* the host that has yet to learn that it was forgotten, or NO_HOST */
    uint64_t forgotten;  /* a bit for each host (modulo 64) that a majority may have forgotten */
    bool moves, healed;
};

static void schedule_action(struct churn *c, enum action action, uint32_t host, uint64_t b,
                            kith_time at_us)
{
    struct sim_item item = {.at_us = at_us, .kind = SIM_CHURN, .host = host, .a = action, .b = b};

    sim_queue_add(c->w->queue, &item);
}

struct churn *churn_new(struct site_world *w, struct plan *plan, bool moves)
{
    struct churn *c = mem_alloc(sizeof(*c));

    *c = (struct churn){.w = w,
                        .plan = plan,
                        .check = churn_check_new(w),
                        .clients = churn_clients_new(w, STARTUP_TIME),
                        .moves = moves,
                        .forgetting = NO_HOST};
    if (moves)
        schedule_action(c, ACTION_APPLY_STATE, 0, 0, STARTUP_TIME);
    schedule_action(c, ACTION_APPLY, 0, 0, STARTUP_TIME);
    schedule_action(c, ACTION_APPLY_ONCE, 0, 0, STARTUP_TIME);
    return c;
}

void churn_free(struct churn *c)
{
    if (!c)
        return;
    churn_check_free(c->check);
    churn_clients_free(c->clients);
    mem_free(c);
}

/* ---- the operator ---- */

static uint32_t random_host(const struct churn *c)
{
    return (uint32_t)rng_below(c->w->rng, c->w->sites_n);
}

static struct ulid command_id(struct churn *c, uint32_t host, kith_time now_us)
{
    struct ulid id;

    ulid_next(&c->ulids, &id, site_wall_us(c->w->sites[host], now_us), c->w->rng);
    return id;
}

static struct service_spec job_spec(const char *name, struct job_spec job)
{
    static const struct bytes program = {(const uint8_t *)PROCS_EXITS, sizeof(PROCS_EXITS) - 1};

    return (struct service_spec){.name = bytes_str(name),
                                 .argv = &program,
                                 .argv_n = 1,
                                 .on_exit = ON_EXIT_NEVER,
                                 .job = job,
                                 .stop = {.signal = 15, .grace_ms = 500}};
}

static void apply_specs(struct churn *c, uint32_t host, const struct service_spec *specs,
                        uint32_t n, kith_time now_us)
{
    struct apply request = {.id = command_id(c, host, now_us), .specs = specs, .specs_n = n};

    churn_clients_send(c->clients, host, WIRE_APPLY, &request, now_us);
}

static void apply_services(struct churn *c, uint32_t host, kith_time now_us)
{
    struct bytes program = bytes_str("/usr/bin/example");
    struct service_spec specs[] = {
        {.name = bytes_str(CHURN_SERVICE),
         .count = 1,
         .argv = &program,
         .argv_n = 1,
         .data = DATA_KIND_CACHE,
         .stop = {.signal = 15, .grace_ms = 500}},
        job_spec(CHURN_JOB, (struct job_spec){.kind = JOB_KIND_EVERY, .interval_ms = 9000})};

    specs[0].partition = specs[1].partition = PARTITION_QUORUM;
    apply_specs(c, host, specs, now_us == STARTUP_TIME ? 2 : 1, now_us);
}

static void apply_once_job(struct churn *c, kith_time now_us)
{
    char name[16];

    snprintf(name, sizeof(name), "once%u", c->once_n++);
    struct service_spec spec = job_spec(name, (struct job_spec){.kind = JOB_KIND_ONCE});

    apply_specs(c, random_host(c), &spec, 1, now_us);
    schedule_action(c, ACTION_APPLY_ONCE, 0, 0,
                    now_us + rng_between(c->w->rng, 2 * KITH_SEC, 10 * KITH_SEC));
}

static void remove_service(struct churn *c, uint32_t host, kith_time now_us)
{
    struct change request = {.id = command_id(c, host, now_us),
                             .kind = COMMAND_KIND_RM,
                             .service = bytes_str(CHURN_SERVICE),
                             .force = rng_below(c->w->rng, 2) == 0};

    churn_clients_send(c->clients, host, WIRE_CHANGE, &request, now_us);
}

static void apply_stateful_service(struct churn *c, kith_time now_us)
{
    struct bytes program = bytes_str("/usr/bin/example");
    struct service_spec spec = {.name = bytes_str(CHURN_STATE),
                                .count = 1,
                                .argv = &program,
                                .argv_n = 1,
                                .data = DATA_KIND_PERSISTENT,
                                .stop = {.signal = 15, .grace_ms = 500}};

    spec.partition = rng_below(c->w->rng, 2) ? PARTITION_QUORUM : PARTITION_AVAILABLE;
    apply_specs(c, 0, &spec, 1, now_us);
    schedule_action(c, ACTION_MOVE, 0, 0, now_us + KITH_SEC);
}

static void send_change(struct churn *c, uint32_t host, enum command_kind kind, uint32_t target,
                        kith_time now_us)
{
    struct ulid_text node = ulid_text(site_node(c->w->sites[target]));
    struct change request = {
        .id = command_id(c, host, now_us), .kind = kind, .node = bytes_str(node.s)};

    if (kind == COMMAND_KIND_MOVE)
        request.service = bytes_str(CHURN_STATE);
    churn_clients_send(c->clients, host, WIRE_CHANGE, &request, now_us);
}

static void move_stateful_service(struct churn *c, kith_time now_us)
{
    uint32_t host = random_host(c), target = random_host(c);
    bool drains = rng_below(c->w->rng, 8) == 0;

    send_change(c, host, drains ? COMMAND_KIND_DRAIN : COMMAND_KIND_MOVE, target, now_us);
    if (drains)
        schedule_action(c, ACTION_UNDRAIN, host, target,
                        now_us + rng_between(c->w->rng, KITH_SEC, 5 * KITH_SEC));
    schedule_action(c, ACTION_MOVE, 0, 0,
                    now_us + rng_between(c->w->rng, 300 * KITH_MS, 2500 * KITH_MS));
}

/* Retries until the host that gets the command is up. */
static void undrain_host(struct churn *c, const struct sim_item *item)
{
    if (site_is_working(c->w->sites[item->host]))
        send_change(c, item->host, COMMAND_KIND_UNDRAIN, (uint32_t)item->b, item->at_us);
    else
        schedule_action(c, ACTION_UNDRAIN, item->host, item->b, item->at_us + KITH_SEC);
}

static void forget_wiped_hosts(struct churn *c, kith_time now_us)
{
    for (uint32_t i = 0; i < c->w->gone_n; i++)
        (void)sim_load_forget(c->w->operator, & c->w->gone[i], now_us);
    if (c->healed)
        schedule_action(c, ACTION_FORGET_GONE, 0, 0, now_us + 2 * KITH_SEC);
}

/* ---- faults ---- */

static void start_partition(struct churn *c, uint32_t first, uint32_t n, kith_time now_us)
{
    struct plan_fault fault = {.kind = FAULT_PARTITION,
                               .host = first,
                               .to = first + n,
                               .duration_us = rng_between(c->w->rng, 3 * KITH_SEC, 16 * KITH_SEC)};

    plan_begin_fault(c->plan, &fault, now_us);
}

static bool may_lose_a_voter(const struct churn *c)
{
    return c->forgetting == NO_HOST && churn_check_all_are_voters(c->check) && c->leaving == 0;
}

static bool shut_down(struct churn *c, uint32_t host, bool resigns, kith_time return_us,
                      kith_time now_us)
{
    if (!site_is_working(c->w->sites[host]))
        return false;
    if (resigns)
        churn_clients_send(c->clients, host, WIRE_LEAVE, &(struct leave){0}, now_us);
    else
        site_deliver_event(c->w->sites[host], &(struct event){.kind = EVENT_STOP, .leave = true},
                           now_us);
    c->leaving++;
    schedule_action(c, ACTION_RETURN, host, site_generation(c->w->sites[host]), return_us);
    return true;
}

static bool shut_down_several(struct churn *c, const struct plan_fault *f, kith_time now_us)
{
    uint32_t hosts = c->w->sites_n, n = (uint32_t)rng_between(c->w->rng, 2, hosts), down = 0;

    for (uint32_t i = 0; i < n; i++)
        down += shut_down(c, (f->host + i) % hosts, /* resigns= */ false, now_us + f->duration_us,
                          now_us);
    if (rng_below(c->w->rng, 3) > 0)
        schedule_action(c, ACTION_PARTITION, f->host, n, now_us + f->duration_us - 1);
    return down > 1;
}

static void restart_when_exited(struct churn *c, const struct sim_item *item)
{
    struct site *s = c->w->sites[item->host];

    if (site_generation(s) == item->b) {
        schedule_action(c, ACTION_RETURN, item->host, item->b, item->at_us + 500 * KITH_MS);
        return;
    }
    c->leaving--;
    sim_queue_add(c->w->queue,
                  &(struct sim_item){.at_us = item->at_us, .kind = SIM_BOOT, .host = item->host});
}

static void wipe_host(struct churn *c, const struct plan_fault *f, kith_time now_us)
{
    struct site *s = c->w->sites[f->host];
    struct rng *rng = c->w->rng;

    site_kill(s, /* power= */ true, now_us);
    churn_check_on_data_lost(c->check, f->host);
    churn_clients_on_data_lost(c->clients, f->host);
    site_set_founder(s, rng_below(rng, 2) == 0);
    site_replace(s, now_us);
    if (rng_below(rng, 2) == 0)
        start_partition(c, f->host, 1, now_us);
    sim_queue_add(c->w->queue, &(struct sim_item){.at_us = now_us + f->duration_us / 8,
                                                  .kind = SIM_BOOT,
                                                  .host = f->host});
    schedule_action(c, ACTION_FORGET_GONE, 0, 0, now_us + f->duration_us);
}

static void recreate_service(struct churn *c, const struct plan_fault *f, kith_time now_us)
{
    uint32_t host = random_host(c);
    kith_time at_us = now_us + rng_between(c->w->rng, 0, 3 * KITH_SEC);

    start_partition(c, f->host, (uint32_t)rng_between(c->w->rng, 1, c->w->sites_n / 2), now_us);
    schedule_action(c, ACTION_REMOVE, host, 0, at_us);
    schedule_action(c, ACTION_APPLY, host, 0,
                    at_us + rng_between(c->w->rng, KITH_MS, 2 * KITH_SEC));
}

bool churn_begin_fault(struct churn *c, const struct plan_fault *f, kith_time now_us)
{
    bool happens = true;

    switch (f->kind) {
    case FAULT_LEAVE:
        happens = shut_down(c, f->host, may_lose_a_voter(c) && rng_below(c->w->rng, 2) == 0,
                            now_us + f->duration_us, now_us);
        break;
    case FAULT_SHUTDOWN:
        happens = shut_down_several(c, f, now_us);
        break;
    case FAULT_WIPE:
        happens = !c->moves && may_lose_a_voter(c);
        if (happens)
            wipe_host(c, f, now_us);
        break;
    case FAULT_FORGET:
        if (!c->moves && may_lose_a_voter(c)) {
            c->forgetting = f->host;
            c->forgotten |= UINT64_C(1) << f->host % 64;
            start_partition(c, f->host, 1, now_us);
            schedule_action(c, ACTION_FORGET, f->host, 0, now_us + 2500 * KITH_MS);
            schedule_action(c, ACTION_FORGET_REST, f->host, 0, now_us + 5 * KITH_SEC);
        }
        return true; /* counted in forget_host() */
    case FAULT_RECREATE:
        recreate_service(c, f, now_us);
        break;
    default:
        return false;
    }
    c->w->counts->n[f->kind] += happens;
    return true;
}

static void forget_host(struct churn *c, uint32_t host, kith_time now_us)
{
    if (!c->healed && sim_load_forget(c->w->operator, site_node(c->w->sites[host]), now_us))
        c->w->counts->n[FAULT_FORGET]++;
    else
        c->forgetting = NO_HOST;
}

/* An operator on the minority side of a partition tries to forget all other hosts. That is refused only with three
 * or more voters. */
static void forget_other_hosts(struct churn *c, uint32_t host, kith_time now_us)
{
    struct site *at = c->w->sites[host];

    if (!site_is_working(at) || members_alive_count(peer_members(site_peer(at))) > 1 ||
        votes_voter_count(peer_state(site_peer(at))) < c->w->sites_n)
        return;
    for (uint32_t i = 0; i < c->w->sites_n; i++) {
        struct ulid_text node = ulid_text(site_node(c->w->sites[i]));
        struct forget request = {.id = command_id(c, host, now_us), .node = bytes_str(node.s)};

        if (i != host)
            churn_clients_send(c->clients, host, WIRE_FORGET, &request, now_us);
    }
}

/* These actions start new activity, so they stop when the faults are healed. */
static void act_until_healed(struct churn *c, const struct sim_item *item)
{
    if (item->a == ACTION_APPLY)
        apply_services(c, item->host, item->at_us);
    else if (item->a == ACTION_APPLY_ONCE)
        apply_once_job(c, item->at_us);
    else if (item->a == ACTION_APPLY_STATE)
        apply_stateful_service(c, item->at_us);
    else if (item->a == ACTION_MOVE)
        move_stateful_service(c, item->at_us);
    else if (item->a == ACTION_REMOVE)
        remove_service(c, item->host, item->at_us);
    else if (item->a == ACTION_FORGET_REST)
        forget_other_hosts(c, item->host, item->at_us);
    else
        start_partition(c, item->host, (uint32_t)item->b, item->at_us);
}

void churn_on_item(struct churn *c, const struct sim_item *item)
{
    if (item->kind == SIM_CLIENT)
        churn_clients_act(c->clients, item->host, item->at_us);
    else if (item->a == ACTION_RETURN)
        restart_when_exited(c, item);
    else if (item->a == ACTION_FORGET)
        forget_host(c, item->host, item->at_us);
    else if (item->a == ACTION_UNDRAIN)
        undrain_host(c, item);
    else if (item->a == ACTION_FORGET_GONE)
        forget_wiped_hosts(c, item->at_us);
    else if (!c->healed)
        act_until_healed(c, item);
}

void churn_on_reply(struct churn *c, uint64_t route, struct bytes frame, kith_time now_us)
{
    churn_clients_on_reply(c->clients, route, frame, now_us);
}

void churn_on_step(struct churn *c, uint32_t host, const struct effects *effects, kith_time now_us)
{
    if (check_is_state_reset(effects)) {
        if (!(c->forgotten & UINT64_C(1) << host % 64))
            check_violation(c->w->check, host, now_us, "drops its registry for a minority");
        c->forgetting = host == c->forgetting ? NO_HOST : c->forgetting;
        churn_check_on_data_lost(c->check, host);
        churn_clients_on_data_lost(c->clients, host);
    }
    churn_check_step(c->check, host, effects, now_us);
    churn_clients_on_step(c->clients, host, effects, now_us);
}

/* ---- healing and final checks ---- */

void churn_heal(struct churn *c, kith_time now_us)
{
    c->healed = true;
    churn_clients_heal(c->clients);
    schedule_action(c, ACTION_FORGET_GONE, 0, 0, now_us + KITH_SEC);
}

bool churn_has_recovered(const struct churn *c, struct buf *why)
{
    if (c->leaving || !churn_check_all_are_voters(c->check)) {
        buf_str(why, "not every host is a voter");
        return false;
    }
    return churn_clients_have_recovered(c->clients, why) &&
           churn_check_runs_accounted(c->check, why);
}

void churn_run_final_checks(struct churn *c, kith_time now_us)
{
    churn_clients_check_final(c->clients, now_us);
}
