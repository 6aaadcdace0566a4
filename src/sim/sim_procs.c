#include "sim/sim_procs.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <string.h>

struct proc {
    TREE_ENTRY(proc) by_id;
    struct ulid instance;
    bool alive;
    uint32_t pid;
    int64_t exit_status;
    int64_t started_ms;
    kith_time ready_us; /* passes checks from this time on */
    kith_time unhealthy_from_us, unhealthy_until_us;
    kith_time ended_us; /* when it was signalled to stop, or exited; 0 if neither */
    bool exiting;       /* will exit in response to a signal */
    kith_time exit_us;  /* the real exit time, regardless of when the daemon learns of it */
    kith_time lease_us; /* lease expiry; 0 if it needs no lease */
    kith_time grace_us;
    kith_time surplus_us; /* see sim_procs_mark_surplus(); 0 if never */
    bool lease_expired;
    char *slot_name;            /* SERVICE/SLOT */
    struct ulid data, retained; /* reported in EVENT_STARTED */
    struct bound_port *ports;   /* names are borrowed from `names` */
    uint32_t ports_n;
    struct arena names;
};

static int proc_compare(const struct proc *a, const struct proc *b)
{
    return ulid_compare(&a->instance, &b->instance);
}
TREE_DEFINE(proc_tree, proc, by_id, proc_compare)

/* The record of a removed process. */
struct past_proc {
    struct ulid instance;
    kith_time until_us; /* it was healthy until this time */
};

#define PAST_MAX 64

struct sim_procs {
    uint32_t host;
    struct rng *rng;
    struct sim_queue *queue;
    struct fault_counts *counts;
    struct proc_tree tree;
    size_t count;
    uint32_t next_pid;
    bool port_taken;
    struct past_proc past[PAST_MAX]; /* a ring of the latest ones */
    uint32_t past_n;
};

struct sim_procs *sim_procs_new(uint32_t host, struct rng *rng, struct sim_queue *queue,
                                struct fault_counts *counts)
{
    struct sim_procs *p = mem_alloc(sizeof(*p));
    p->host = host;
    p->rng = rng;
    p->queue = queue;
    p->counts = counts;
    p->next_pid = 1000;
    return p;
}

/* Returns when the process stopped being healthy, or KITH_NEVER if it still is. */
static kith_time healthy_until(const struct proc *proc, kith_time now_us)
{
    if (proc->ended_us)
        return proc->ended_us;
    return now_us >= proc->unhealthy_from_us && now_us < proc->unhealthy_until_us
               ? proc->unhealthy_from_us
               : KITH_NEVER;
}

static void remove_proc(struct sim_procs *p, struct proc *proc)
{
    struct past_proc *past = &p->past[p->past_n++ % PAST_MAX];
    *past = (struct past_proc){.instance = proc->instance, .until_us = proc->ended_us};
    TREE_REMOVE(proc_tree, &p->tree, proc);
    p->count--;
    arena_deinit(&proc->names);
    mem_free(proc->slot_name);
    mem_free(proc);
}

void sim_procs_power_off(struct sim_procs *p, kith_time now_us)
{
    struct proc *proc, *next;
    TREE_FOREACH_SAFE(proc, proc_tree, &p->tree, next)
    {
        if (!proc->ended_us)
            proc->ended_us = now_us;
        remove_proc(p, proc);
    }
}

void sim_procs_free(struct sim_procs *p)
{
    sim_procs_power_off(p, 0);
    mem_free(p);
}

static struct proc *find_proc(struct sim_procs *p, const struct ulid *instance)
{
    struct proc key = {.instance = *instance};
    return TREE_FIND(proc_tree, &p->tree, &key);
}

static void schedule_item(struct sim_procs *p, enum sim_kind kind, kith_time at, uint32_t run,
                          const struct ulid *instance, uint64_t a, uint64_t b)
{
    struct sim_item item = {.at_us = at,
                            .kind = kind,
                            .host = p->host,
                            .run = run,
                            .a = a,
                            .b = b,
                            .data = ulid_bytes(instance)};
    sim_queue_add(p->queue, &item);
}

/* Schedules the process's exit, unless it exits earlier. The exit status is kept, so the item is valid for any run
 * of the daemon. */
static void schedule_exit(struct sim_procs *p, struct proc *proc, kith_time at_us, uint64_t status)
{
    proc->exit_us = kith_time_min(proc->exit_us, at_us);
    schedule_item(p, SIM_EXITED, at_us, 0, &proc->instance, proc->pid, status);
}

static bool is_port_used(struct sim_procs *p, uint16_t port)
{
    struct proc *proc;
    TREE_FOREACH (proc, proc_tree, &p->tree) {
        for (uint32_t i = 0; proc->alive && i < proc->ports_n; i++) {
            if (proc->ports[i].port == port)
                return true;
        }
    }
    return false;
}

const char *sim_procs_start(struct sim_procs *p, const struct effect_start *start,
                            const struct event_started *data, uint32_t run, kith_time now_us,
                            kith_time wall_us)
{
    for (uint32_t i = 0; i < start->ports_n; i++) {
        if (is_port_used(p, start->ports[i].port))
            return "a port is given twice on a host";
    }
    struct proc *proc = find_proc(p, &start->instance);
    if (proc && proc->alive)
        return "an instance is started while it runs";
    if (proc)
        remove_proc(p, proc);
    proc = mem_alloc(sizeof(*proc));
    proc->instance = start->instance;
    proc->data = data->lineage;
    proc->retained = data->retained_lineage;
    proc->alive = true;
    proc->exit_us = KITH_NEVER;
    proc->grace_us = start->stop.grace_ms * KITH_MS;
    struct buf slot_name = {0};
    sim_procs_print_slot(&slot_name, start);
    proc->slot_name = mem_str(buf_cstr(&slot_name));
    buf_deinit(&slot_name);
    proc->pid = p->next_pid++;
    proc->started_ms = wall_us / KITH_MS;
    proc->ready_us = now_us + rng_between(p->rng, 10 * KITH_MS, 300 * KITH_MS);
    if (start->argv_n && bytes_equal_str(start->argv[0], PROCS_NEVER_HEALTHY))
        proc->unhealthy_until_us = KITH_NEVER;
    proc->ports_n = start->ports_n;
    proc->ports = arena_array(&proc->names, start->ports_n + 1, sizeof(*proc->ports));
    for (uint32_t i = 0; i < start->ports_n; i++) {
        proc->ports[i].port = start->ports[i].port;
        proc->ports[i].name = arena_bytes(&proc->names, start->ports[i].name);
    }
    TREE_INSERT(proc_tree, &p->tree, proc);
    p->count++;
    if (start->argv_n && bytes_equal_str(start->argv[0], PROCS_EXITS))
        schedule_exit(p, proc, now_us + rng_between(p->rng, 10 * KITH_MS, 3 * KITH_SEC),
                      rng_below(p->rng, 3));
    schedule_item(p, SIM_STARTED, now_us + rng_between(p->rng, 500, 5000), run, &start->instance,
                  proc->pid, 0);
    return NULL;
}

/* The data of a SIM_CLAIMED item: the instance, then the ports that cannot be bound, 2 bytes each.
 */
void sim_procs_reserve_ports(struct sim_procs *p, const struct effect_probe_ports *claim,
                             uint32_t run, kith_time now_us)
{
    struct buf data = {0};
    buf_append(&data, claim->instance.b, sizeof(claim->instance.b));
    for (uint32_t i = 0; i < claim->ports_n; i++) {
        bool taken = p->port_taken || is_port_used(p, claim->ports[i].port);
        if (p->port_taken)
            p->counts->n[FAULT_PORT_TAKEN]++;
        p->port_taken = false;
        if (taken)
            buf_append(&data, &claim->ports[i].port, sizeof(claim->ports[i].port));
    }
    struct sim_item item = {.at_us = now_us + rng_between(p->rng, 50, 500),
                            .kind = SIM_CLAIMED,
                            .host = p->host,
                            .run = run,
                            .data = buf_bytes(&data)};
    sim_queue_add(p->queue, &item);
    buf_deinit(&data);
}

void sim_procs_signal(struct sim_procs *p, const struct effect_signal *signal, kith_time now_us)
{
    struct proc *proc = find_proc(p, &signal->instance);
    if (!proc || !proc->alive)
        return;
    bool kill = signal->signal == 9;
    if (signal->signal == 1 || (proc->exiting && !kill))
        return;
    if (!proc->ended_us)
        proc->ended_us = now_us;
    /* One time in ten, a signal other than SIGKILL is ignored. */
    if (!kill && rng_below(p->rng, 10) == 0)
        return;
    proc->exiting = true;
    kith_time wait = kill ? 1000 : rng_between(p->rng, 1000, 400 * KITH_MS);
    schedule_exit(p, proc, now_us + wait, (uint64_t) - (int64_t)signal->signal);
}

/* ---- leases ---- */

void sim_procs_print_slot(struct buf *out, const struct effect_start *start)
{
    buf_printf(out, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(start->service), BYTES_ARG(start->slot));
}

const struct ulid *sim_procs_find_live(struct sim_procs *p, const char *name, kith_time now_us)
{
    struct proc *proc;
    TREE_FOREACH (proc, proc_tree, &p->tree) {
        if (proc->alive && now_us < proc->exit_us && strcmp(proc->slot_name, name) == 0)
            return &proc->instance;
    }
    return NULL;
}

void sim_procs_set_lease(struct sim_procs *p, const struct ulid *instance, kith_time until_us)
{
    struct proc *proc = find_proc(p, instance);
    if (!proc || !proc->alive || proc->lease_expired)
        return;
    if (!proc->lease_us)
        schedule_item(p, SIM_LEASE_EXPIRY, until_us, 0, instance, proc->pid, 0);
    proc->lease_us = until_us;
}

bool sim_procs_lease_expires(struct sim_procs *p, const struct ulid *instance, kith_time by_us)
{
    const struct proc *proc = find_proc(p, instance);
    return proc && proc->lease_us && by_us >= proc->lease_us;
}

bool sim_procs_expire_lease(struct sim_procs *p, const struct sim_item *item)
{
    struct effect_signal signal = {.signal = 15};
    memcpy(&signal.instance, item->data.data, sizeof(signal.instance));
    struct proc *proc = find_proc(p, &signal.instance);
    if (!proc || !proc->alive || proc->pid != item->a || item->at_us >= proc->exit_us)
        return false;
    if (item->at_us < proc->lease_us) {
        schedule_item(p, SIM_LEASE_EXPIRY, proc->lease_us, 0, &signal.instance, proc->pid, 0);
        return false;
    }
    bool first = !proc->lease_expired;
    proc->lease_expired = true;
    if (first)
        schedule_item(p, SIM_LEASE_EXPIRY, item->at_us + proc->grace_us, 0, &signal.instance,
                      proc->pid, 0);
    else
        signal.signal = 9;
    sim_procs_signal(p, &signal, item->at_us);
    return first;
}

void sim_procs_check(struct sim_procs *p, const struct effect_check *check, uint32_t run,
                     kith_time now_us)
{
    const struct proc *proc = find_proc(p, &check->instance);
    bool ok = proc && proc->alive && now_us >= proc->ready_us && now_us >= proc->unhealthy_until_us;
    if (proc && proc->alive && now_us < proc->unhealthy_until_us)
        p->counts->n[FAULT_UNHEALTHY]++;
    schedule_item(p, SIM_CHECKED, now_us + rng_between(p->rng, 200, 20000), run, &check->instance,
                  check->number, ok ? PROCS_GOOD : PROCS_BAD);
}

bool sim_procs_is_healthy(struct sim_procs *p, const struct ulid *instance, kith_time from_us,
                          kith_time now_us)
{
    const struct proc *proc = find_proc(p, instance);
    return proc && from_us >= proc->ready_us && from_us >= proc->unhealthy_until_us &&
           healthy_until(proc, now_us) == KITH_NEVER;
}

bool sim_procs_was_healthy(struct sim_procs *p, const struct ulid *instance, kith_time from_us,
                           kith_time now_us)
{
    const struct proc *proc = find_proc(p, instance);
    if (proc)
        return healthy_until(proc, now_us) >= from_us;
    for (uint32_t i = 0; i < PAST_MAX; i++) {
        if (ulid_equal(&p->past[i].instance, instance) && p->past[i].until_us >= from_us)
            return true; /* an instance may have several records */
    }
    return false;
}

void sim_procs_mark_surplus(struct sim_procs *p, const struct ulid *instance, kith_time now_us)
{
    struct proc *proc = find_proc(p, instance);
    if (proc)
        proc->surplus_us = now_us;
}

bool sim_procs_was_surplus(struct sim_procs *p, const struct ulid *instance, kith_time from_us)
{
    const struct proc *proc = find_proc(p, instance);
    return proc && proc->surplus_us && proc->surplus_us >= from_us;
}

bool sim_procs_is_listening(struct sim_procs *p, uint16_t port, kith_time now_us)
{
    struct proc *proc;
    TREE_FOREACH (proc, proc_tree, &p->tree) {
        for (uint32_t i = 0; proc->alive && now_us >= proc->ready_us && i < proc->ports_n; i++) {
            if (proc->ports[i].port == port)
                return true;
        }
    }
    return false;
}

void sim_procs_clean(struct sim_procs *p, const struct ulid *instance)
{
    struct proc *proc = find_proc(p, instance);
    if (proc && !proc->alive)
        remove_proc(p, proc);
}

static void fill_claimed(const struct sim_item *item, struct event *ret, struct arena *mem)
{
    ret->kind = EVENT_PORTS_PROBED;
    size_t n = (item->data.len - sizeof(struct ulid)) / sizeof(uint16_t);
    struct bound_port *ports = arena_array(mem, n + 1, sizeof(*ports));
    for (size_t i = 0; i < n; i++)
        memcpy(&ports[i].port, item->data.data + sizeof(struct ulid) + i * sizeof(uint16_t),
               sizeof(uint16_t));
    memcpy(&ret->ports_probed.instance, item->data.data, sizeof(struct ulid));
    ret->ports_probed.ports = ports;
    ret->ports_probed.ports_n = (uint32_t)n;
}

static bool fill_exited(struct proc *proc, const struct sim_item *item, struct event *ret)
{
    if (!proc || !proc->alive || proc->pid != item->a)
        return false;
    proc->alive = false;
    if (!proc->ended_us)
        proc->ended_us = item->at_us;
    proc->exit_status = (int64_t)item->b;
    ret->kind = EVENT_EXITED;
    ret->exited = (struct event_exited){.instance = proc->instance,
                                        .exit_status = proc->exit_status,
                                        .lease_expired = proc->lease_expired};
    return true;
}

bool sim_procs_make_event(struct sim_procs *p, const struct sim_item *item, struct event *ret,
                          struct arena *mem)
{
    struct ulid instance;
    memcpy(&instance, item->data.data, sizeof(instance));
    struct proc *proc = find_proc(p, &instance);
    switch (item->kind) {
    case SIM_CLAIMED:
        fill_claimed(item, ret, mem);
        return true;
    case SIM_STARTED:
        ret->kind = EVENT_STARTED;
        ret->started = (struct event_started){.instance = instance,
                                              .pid = (uint32_t)item->a,
                                              .started_ms = proc ? proc->started_ms : 0};
        if (proc) {
            ret->started.lineage = proc->data;
            ret->started.retained_lineage = proc->retained;
        }
        return true;
    case SIM_EXITED:
        return fill_exited(proc, item, ret);
    default:
        ret->kind = EVENT_CHECKED;
        ret->checked =
            (struct event_checked){.instance = instance,
                                   .number = item->a,
                                   .ok = item->b == PROCS_GOOD,
                                   .refused = item->b == PROCS_REFUSED,
                                   .duration_us = 1000,
                                   .text = bytes_str(item->b == PROCS_GOOD ? "ok" : "no answer")};
        return true;
    }
}

bool sim_procs_fail_one(struct sim_procs *p, bool unhealthy, kith_time now_us)
{
    size_t alive = sim_procs_count_running(p);
    if (alive == 0)
        return false;
    size_t pick = rng_below(p->rng, alive);
    struct proc *proc;
    TREE_FOREACH (proc, proc_tree, &p->tree) {
        if (!proc->alive || pick-- > 0)
            continue;
        if (unhealthy) {
            kith_time until_us = now_us + rng_between(p->rng, 2 * KITH_SEC, 10 * KITH_SEC);

            proc->unhealthy_from_us = now_us;
            /* Never shortens it, so PROCS_NEVER_HEALTHY stays unhealthy. */
            if (until_us > proc->unhealthy_until_us)
                proc->unhealthy_until_us = until_us;
        } else {
            p->counts->n[FAULT_EXIT]++;
            schedule_exit(p, proc, now_us + 1, rng_below(p->rng, 3));
        }
        return true;
    }
    return false;
}

void sim_procs_take_port(struct sim_procs *p)
{
    p->port_taken = true;
}

size_t sim_procs_count_running(const struct sim_procs *p)
{
    size_t n = 0;
    struct proc *proc;
    TREE_FOREACH (proc, proc_tree, (struct proc_tree *)(uintptr_t)&p->tree)
        n += proc->alive;
    return n;
}

void sim_procs_list_found(struct sim_procs *p, struct event_start *ret, struct arena *mem)
{
    struct found_instance *found = arena_array(mem, p->count + 1, sizeof(*found));
    uint32_t n = 0;
    struct proc *proc;
    TREE_FOREACH (proc, proc_tree, &p->tree) {
        if (proc->alive && !proc->exiting)
            proc->ended_us = 0;
        found[n++] = (struct found_instance){.instance = proc->instance,
                                             .running = proc->alive,
                                             .pid = proc->alive ? proc->pid : 0,
                                             .exit_status = proc->exit_status,
                                             .lease_expired = proc->lease_expired,
                                             .started_ms = proc->started_ms,
                                             .stop_requested = proc->alive && proc->exiting,
                                             .ports = proc->ports,
                                             .ports_n = proc->ports_n};
    }
    ret->found = found;
    ret->found_n = n;
}
