#include "core/control/placement/scheduler.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/job_runs.h"
#include "core/control/placement/placement_history.h"
#include "core/control/placement/preempt.h"
#include "core/control/placement/ranking.h"
#include "core/control/placement/removal.h"
#include "core/control/placement/slot_data.h"
#include "core/control/placement/slot_identity.h"
#include "core/control/placement/slot_moves.h"
#include "core/control/placement/spare_instance.h"
#include "core/control/placement/surplus_slots.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

/* Limits the slots placed in one turn, because frames and probes wait until the turn ends. */
#define PLACEMENTS_PER_TURN_MAX 500
#define FILL_PAUSE              (1 * KITH_MS)
/* With this many slots or more, a service's waiting slots are not rescanned on every change. */
#define RESCAN_THROTTLE_SLOTS 200
/* The rescan interval per slot: 100 times the cost of checking it. */
#define RESCAN_PER_SLOT     (100 * KITH_US)
#define RESCAN_INTERVAL_MAX (1 * KITH_SEC)
/* How long to wait for a service related by affinity to be placed first. */
#define AFFINITY_WAIT_MAX  (1 * KITH_SEC)
#define AFFINITY_WAIT_POLL (50 * KITH_MS)
/* Minimum interval between such waits, since the other service may never find a host. */
#define AFFINITY_WAIT_COOLDOWN (10 * KITH_SEC)
/* After this many consecutive slots find no host, the remaining ones are assumed to fail too. */
#define FAILED_FILLS_MAX 32

void scheduler_deinit(struct scheduler *p)
{
    host_backoffs_deinit(&p->host_backoffs);
    lost_hosts_deinit(&p->lost_hosts);
    rollback_timers_deinit(&p->rollback_timers);
    arena_deinit(&p->ranking_mem);
    mem_free(p->conflicts);
}

void scheduler_start(struct scheduler *p, const struct members *members, const struct turn *t)
{
    p->last_join_us = p->first_join_us = t->now_us;
    p->last_join_ms = t->wall_us / KITH_MS;
    lost_hosts_start(&p->lost_hosts, members, t);
}

/* -- one slot -- */

/* Describes why the slot needs a host. Quotes the previous host's reason if the instance was refused or failed
 * there. */
static struct bytes explain_vacancy(const struct context *c, const struct slot_eval *v,
                                    struct arena *mem)
{
    if (v->previous && placement_is_moving(v->previous) && v->previous->row.reasons_n)
        return v->previous->row.reasons[0]; /* the reason given for the move */
    const struct instance *i =
        v->previous ? catalog_placed_instance(&c->catalog, v->previous) : NULL;
    bool has_reason =
        i && (i->state == INSTANCE_STATE_REFUSED || i->state == INSTANCE_STATE_FAILED);

    if (!v->previous_host.len)
        return bytes_str(v->why);
    const char *text =
        arena_printf(mem, "%s (" BYTES_FMT ")%s" BYTES_FMT, v->why, BYTES_ARG(v->previous_host),
                     has_reason ? ": " : "",
                     BYTES_ARG(has_reason ? instance_decode(i, mem)->reason : (struct bytes){0}));

    return wire_text_clip(bytes_str(text), PLACEMENT_ROW_REASONS_MAX);
}

static uint32_t explain_placement(struct context *c, const struct slot_eval *v,
                                  const struct ranked_host *h, uint32_t fitting, struct arena *mem,
                                  struct bytes *lines)
{
    const struct service_spec *spec = startable_spec(&c->catalog, v->service);
    uint32_t n = 0;

    lines[n++] = explain_vacancy(c, v, mem);
    if (v->slot.len == SLOT_NODE_LEN) {
        lines[n++] = bytes_str("one instance per host");
        return n;
    }
    lines[n++] = bytes_str(
        arena_printf(mem, "%s: %u of this service there, %u placements, %u permille reserved",
                     strategy_name(spec->strategy), h->service_count, h->placements,
                     ranking_used_permille(h, spec)));
    if (h->preferences)
        lines[n++] = bytes_str(arena_printf(
            mem,
            "it meets %u of the preferences for tags and for other services, its own and theirs",
            h->preferences));
    lines[n++] = bytes_str(arena_printf(mem, "%u of %zu live hosts were eligible", fitting,
                                        members_alive_count(c->catalog.members)));
    return n;
}

static bool follows_failure(const struct catalog *c, const struct placement *previous)
{
    const struct instance *i = previous ? catalog_placed_instance(c, previous) : NULL;

    return i && (i->state == INSTANCE_STATE_FAILED ||
                 (previous->row.failed && i->state != INSTANCE_STATE_RUNNING));
}

static bool write_placement(struct context *c, struct turn *t, const struct service *s,
                            const struct slot *slot, struct placement_row *row, uint64_t epoch_step)
{
    const struct placement *previous = catalog_placement(s, slot);
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    struct slot_host_history history[PLACEMENT_ROW_HOST_HISTORY_MAX_ITEMS];
    struct placement_move moves[PLACEMENT_ROW_MOVES_MAX_ITEMS];
    struct buf key = {0}, value = {0};
    uint64_t epoch;

    row->coordinator = c->self;
    slot_moves_update(c, t, s, previous, row, moves);
    row->failed = follows_failure(&c->catalog, previous);
    if (ulid_is_zero(&row->lineage))
        slot_data_fill_placement(&c->catalog, s, previous, row);
    if (previous && ulid_is_zero(&row->move_to) &&
        (s->is_job || ulid_equal(&row->node, &previous->row.node)))
        row->move_to = previous->row.move_to;
    if (s->is_job && ulid_equal(&row->move_to, &row->data_node)) /* the data has arrived */
        row->move_to = (struct ulid){0};
    /* `host_history` is the slot's history of good and bad starts on each host. */
    if (spec && spec->strategy == STRATEGY_ADAPTIVE) {
        row->host_history_n = placement_history_next(&c->catalog, previous, &row->node, history);
        row->host_history = history;
    }
    placement_key_put(&key, &s->id, slot);
    placement_row_encode(&value, row);
    epoch = state_major(t->state, TABLE_ID_PLACEMENT, buf_bytes(&key)) + epoch_step;
    int result = context_put(c, t, TABLE_ID_PLACEMENT, buf_bytes(&key), buf_bytes(&value), epoch);

    row->host_history = NULL;
    row->host_history_n = 0;
    row->moves = NULL;
    row->moves_n = 0;
    buf_deinit(&key);
    buf_deinit(&value);
    return result == 0;
}

bool scheduler_write_placement(struct context *c, struct turn *t, const struct service *s,
                               const struct slot *slot, struct placement_row *row)
{
    return write_placement(c, t, s, slot, row, 1);
}

bool scheduler_write_handover(struct context *c, struct turn *t, const struct service *s,
                              const struct slot *slot, struct placement_row *row)
{
    return write_placement(c, t, s, slot, row,
                           PLANTED(PLANT_HANDOVER_UNDONE) ? 1 : SLOT_DATA_HANDOVER_EPOCHS);
}

void scheduler_adopt_instance(struct context *c, struct turn *t, const struct slot_eval *v)
{
    const struct instance *i = v->action == SLOT_ACTION_ADOPT || v->action == SLOT_ACTION_PLACE
                                   ? v->running_instance
                                   : catalog_placed_instance(&c->catalog, v->previous);
    struct bytes reason = bytes_str(v->why);
    struct placement_row row = {
        .node = *instance_node(i),
        .instance = *instance_id(i),
        .reasons = &reason,
        .reasons_n = 1,
    };

    /* `serving_incarnation` records that the instance still responds although its daemon is down. */
    if (v->action == SLOT_ACTION_MARK_RESPONDING)
        row.serving_incarnation = members_get(c->catalog.members, &row.node)->incarnation;
    (void)scheduler_write_placement(c, t, v->service, &v->slot, &row);
}

static void schedule_retry(struct scheduler *scheduler, struct context *c, struct service *s,
                           kith_time at_us)
{
    scheduler->recheck_us = kith_time_min(scheduler->recheck_us, at_us);
    catalog_mark_dirty(&c->catalog, s);
}

/* The host refused the instance and has no capacity left for it. While the placement names that host, the capacity
 * would be counted twice. */
static bool is_refused_and_full(const struct context *c, const struct slot_eval *v,
                                const struct ranking *ranking)
{
    const struct instance *i = catalog_placed_instance(&c->catalog, v->previous);
    const struct ranked_host *h = ranking_find_host(ranking, &v->previous->row.node);

    return i && i->state == INSTANCE_STATE_REFUSED && v->slot.len != SLOT_NODE_LEN && h &&
           !ranking_host_fits(h, startable_spec(&c->catalog, v->service));
}

static void clear_placement(struct context *c, struct turn *t, const struct slot_eval *v)
{
    struct arena mem = {0};
    struct bytes reason = explain_vacancy(c, v, &mem);

    (void)scheduler_write_placement(c, t, v->service, &v->slot,
                                    &(struct placement_row){.reasons = &reason, .reasons_n = 1});
    arena_deinit(&mem);
}

/* Delays placement briefly for services related by affinity, whose coordinators decide concurrently. */
static bool wait_for_affinity(struct scheduler *scheduler, struct context *c, const struct turn *t,
                              struct service *s, struct ranking *ranking)
{
    ranking_select_service(ranking, &c->catalog, s);
    if (!ranking->awaits_other)
        return false;
    if (!s->due_slots->affinity_wait_us ||
        t->now_us >= s->due_slots->affinity_wait_us + AFFINITY_WAIT_COOLDOWN)
        s->due_slots->affinity_wait_us = t->now_us;
    if (t->now_us >= s->due_slots->affinity_wait_us + AFFINITY_WAIT_MAX)
        return false;
    schedule_retry(scheduler, c, s, t->now_us + AFFINITY_WAIT_POLL);
    return true;
}

static void fill_slot(struct scheduler *scheduler, struct context *c, struct turn *t,
                      struct slot_eval *v, struct ranking *ranking)
{
    const struct service_spec *spec = startable_spec(&c->catalog, v->service);
    struct bytes lines[PLACEMENT_ROW_REASONS_MAX_ITEMS];
    struct arena mem = {0};
    uint32_t fitting;

    ranking_select_service(ranking, &c->catalog, v->service);
    /* Release the previous reservation, so that the slot itself can reuse it. */
    bool frees_previous = v->previous && !slot_is_start_first(&c->catalog, v);

    if (frees_previous)
        ranking_release(ranking, &v->previous->row.node, spec);
    const struct ranked_host *h = host_select_best(scheduler, c, t, v, ranking, &fitting);
    uint32_t victims = 0;

    if (!h)
        h = preempt_find_host(scheduler, c, t, v, ranking, &victims);
    if (!h) {
        scheduler->failed_fills++;
        if (frees_previous && is_refused_and_full(c, v, ranking))
            clear_placement(c, t, v);
        else if (frees_previous)
            ranking_reserve(ranking, &v->previous->row.node, spec);
        schedule_retry(scheduler, c, v->service, t->now_us + SCHEDULER_RETRY);
        return;
    }
    struct placement_row row = {
        .node = h->node,
        .instance = slot_identity_next_id(&c->catalog, t, v->service, &v->slot),
        .reasons = lines,
        .reasons_n = explain_placement(c, v, h, fitting, &mem, lines),
        .preemptions = victims,
    };

    row.reasons_n += placement_history_explain(spec, ranking, h, &mem, &lines[row.reasons_n]);
    if (victims)
        lines[row.reasons_n++] =
            bytes_str(arena_printf(&mem, "it preempts %u with a lower priority there", victims));

    scheduler->filled_count++;
    scheduler->failed_fills = 0;
    ranking_reserve(ranking, &h->node, spec);
    bool counted = !v->previous || frees_previous;

    if (scheduler_write_placement(c, t, v->service, &v->slot, &row) && counted)
        ranking->generation++;
    c->counters.placements_written++;
    arena_deinit(&mem);
}

/* Whether a live host has accepted the placed instance. This holds until a row of the slot or a member changes. */
static bool is_filled(const struct catalog *c, const struct slot_eval *v)
{
    const struct instance *i = v->action == SLOT_ACTION_NONE && v->previous
                                   ? catalog_placed_instance(c, v->previous)
                                   : NULL;

    return i && i->state != INSTANCE_STATE_REFUSED && instance_is_in_slot(i, &v->slot) &&
           node_is_alive(c, instance_node(i));
}

/* Returns false if the slot must be rechecked even if none of its rows changes. */
static bool reconcile_slot(struct scheduler *scheduler, struct context *c, struct turn *t,
                           struct service *s, const struct slot *slot, struct ranking *ranking)
{
    struct slot_eval v = {.service = s, .slot = *slot, .previous = catalog_placement(s, slot)};
    kith_time saved_recheck_us = scheduler->recheck_us;

    scheduler->recheck_us = KITH_NEVER;
    slot_evaluate(scheduler, &c->catalog, t, &v);
    bool needs_no_recheck = scheduler->recheck_us == KITH_NEVER && is_filled(&c->catalog, &v);

    scheduler->recheck_us = kith_time_min(scheduler->recheck_us, saved_recheck_us);
    switch (v.action) {
    case SLOT_ACTION_NONE:
        break;
    case SLOT_ACTION_ADOPT:
        slot_eval_record_override(scheduler, &v);
        scheduler_adopt_instance(c, t, &v);
        break;
    case SLOT_ACTION_MARK_SILENT:
    case SLOT_ACTION_MARK_RESPONDING:
        scheduler_adopt_instance(c, t, &v);
        break;
    case SLOT_ACTION_PLACE:
        if (scheduler->failed_fills >= FAILED_FILLS_MAX)
            break;
        if (!v.running_instance &&
            !scheduler->no_spare) { /* spare_instance_find() scans all instances */
            v.running_instance = spare_instance_find(&c->catalog, s, /* from= */ NULL);
            scheduler->no_spare = !v.running_instance;
        }
        if (v.running_instance)
            scheduler_adopt_instance(c, t, &v);
        else if (scheduler->filled_count >= PLACEMENTS_PER_TURN_MAX)
            schedule_retry(scheduler, c, s, t->now_us + FILL_PAUSE);
        else if (!wait_for_affinity(scheduler, c, t, s, ranking))
            fill_slot(scheduler, c, t, &v, ranking);
        break;
    }
    return needs_no_recheck;
}

bool scheduler_pick_target(struct scheduler *scheduler, struct context *c, struct turn *t,
                           struct service *s, const struct slot *slot, const struct ulid *wanted,
                           struct ulid *ret)
{
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    struct slot_eval v = {.service = s, .slot = *slot};
    struct arena mem = {0};
    struct ranking ranking = {.mem = &mem};
    const struct ranked_host *h = NULL;
    uint32_t fitting;

    ranking_select_service(&ranking, &c->catalog, s);
    if (!wanted)
        h = host_select_best(scheduler, c, t, &v, &ranking, &fitting);
    for (size_t k = 0; wanted && k < ranking.count && !h; k++) {
        if (ulid_equal(&ranking.hosts[k].node, wanted) &&
            ranking_host_fits(&ranking.hosts[k], spec))
            h = &ranking.hosts[k];
    }
    if (h)
        *ret = h->node;
    arena_deinit(&mem);
    return h != NULL;
}

/* -- one service -- */

static void fill_per_host_slots(struct scheduler *scheduler, struct context *c, struct turn *t,
                                struct service *s, struct ranking *ranking)
{
    ranking_select_service(ranking, &c->catalog, s);
    for (size_t k = 0; k < ranking->count; k++) {
        struct slot slot = slot_node(&ranking->hosts[k].node);

        if (!ranking->hosts[k].fails_constraints)
            (void)reconcile_slot(scheduler, c, t, s, &slot, ranking);
    }
}

/* Rescanning the waiting slots on every row change would saturate the coordinator of a service with thousands of
 * slots. Slots whose own rows changed are always checked. */
static bool is_rescan_throttled(const struct turn *t, const struct slots_due *due,
                                kith_time *ret_again_us)
{
    *ret_again_us =
        due->examined_us + kith_time_min(due->slots_n * RESCAN_PER_SLOT, RESCAN_INTERVAL_MAX);
    return due->slots_n >= RESCAN_THROTTLE_SLOTS && due->examined_us && t->now_us < *ret_again_us &&
           t->now_us != due->examined_us;
}

/* Returns true if the waiting slots were rescanned too. */
static bool fill_numbered_slots(struct scheduler *scheduler, struct context *c, struct turn *t,
                                struct service *s, struct ranking *ranking)
{
    struct slots_due *due = s->due_slots;
    uint32_t k = 0;
    kith_time again_us;

    slots_due_resize(due, service_desired_count(&c->catalog, s));
    bool throttled = is_rescan_throttled(t, due, &again_us);

    while (slots_due_pop(due, k, /* waiting_too= */ !throttled, &k)) {
        struct slot slot = slot_ordinal(k);

        if (!reconcile_slot(scheduler, c, t, s, &slot, ranking))
            slots_due_mark_waiting(due, k);
        k++;
    }
    if (!throttled)
        due->examined_us = scheduler->filled_count < PLACEMENTS_PER_TURN_MAX ? t->now_us : 0;
    else if (slots_due_has_waiting(due))
        schedule_retry(scheduler, c, s, again_us);
    return !throttled;
}

/* Returns false if the scan was throttled, and so did not cover the whole service. */
static bool fill_service_slots(struct scheduler *scheduler, struct context *c, struct turn *t,
                               struct service *s, struct ranking *ranking)
{
    scheduler->failed_fills = 0;
    scheduler->no_spare = false;
    if (!service_is_per_host(s))
        return fill_numbered_slots(scheduler, c, t, s, ranking);
    fill_per_host_slots(scheduler, c, t, s, ranking);
    return true;
}

/* Whether this host coordinates the service. Cached until a member changes, because every row change needs it. Also
 * allocates or frees s->due. */
static bool check_coordinator(const struct context *c, struct service *s)
{
    enum { UNKNOWN, IS_SELF, IS_OTHER };

    if (s->coordinator_cache == UNKNOWN)
        s->coordinator_cache = coordinator_is_self(&c->catalog, &s->id) ? IS_SELF : IS_OTHER;
    if (s->coordinator_cache == IS_SELF && !s->due_slots) {
        s->due_slots = slots_due_new();
    } else if (s->coordinator_cache == IS_OTHER && s->due_slots) {
        slots_due_free(s->due_slots);
        s->due_slots = NULL;
    }
    return s->coordinator_cache == IS_SELF;
}

static void reconcile_service(struct scheduler *scheduler, struct context *c, struct turn *t,
                              struct service *s, struct ranking *ranking)
{
    if (!check_coordinator(c, s) || removal_reconcile(scheduler, c, t, s))
        return;
    if (service_is_alias(&c->catalog, s)) {
        surplus_slots_withdraw_all(c, t, s, "another service of this name is in effect");
    } else if (s->is_job) {
        if (service_is_active(&c->catalog, s))
            job_runs_reconcile(scheduler, c, t, s);
    } else if (service_is_active(&c->catalog, s)) {
        if (s->due_slots->out_of_range || service_is_per_host(s))
            surplus_slots_withdraw(c, t, s);
        if (fill_service_slots(scheduler, c, t, s, ranking))
            version_check_reconcile(scheduler, c, t, s, &scheduler->recheck_us);
    }
}

static void touch_jobs(struct catalog *c)
{
    struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->is_job)
            catalog_mark_dirty(c, s);
    }
}

kith_time scheduler_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t)
{
    bool recheck_all = t->now_us >= scheduler->recheck_us;
    struct ulid after = {{0}};
    struct service *s;

    if (c->halting)
        return t->now_us + SCHEDULER_RETRY;
    if (t->now_us != scheduler->filled_us)
        scheduler->filled_count = 0; /* this function runs several times per turn */
    scheduler->filled_us = t->now_us;
    if (recheck_all) {
        host_backoffs_expire(&scheduler->host_backoffs, t->now_us);
        lost_hosts_expire_results(&scheduler->lost_hosts, t->now_us);
        scheduler->recheck_us = KITH_NEVER;
        SERVICES_FOREACH(s, &c->catalog)
        catalog_mark_dirty(&c->catalog, s);
    }
    if (t->now_us >= scheduler->job_check_us) {
        scheduler->job_check_us = KITH_NEVER;
        touch_jobs(&c->catalog);
    }
    scheduler->ranking.mem = &scheduler->ranking_mem;
    ranking_revalidate(&scheduler->ranking, &c->catalog);
    while ((s = catalog_pop_dirty(&c->catalog, &after)) != NULL) {
        after = s->id;
        reconcile_service(scheduler, c, t, s, &scheduler->ranking);
    }
    return kith_time_min(scheduler->recheck_us, scheduler->job_check_us);
}

bool scheduler_has_unplaced(const struct catalog *c)
{
    struct service *s;

    SERVICES_FOREACH(s, c)
    {
        uint32_t placed = 0;
        struct placement *p;

        TREE_FOREACH (p, placement_tree, &s->placements)
            placed++;
        if (placed < service_desired_count(c, s))
            return true;
    }
    return false;
}
