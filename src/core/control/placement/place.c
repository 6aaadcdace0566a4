#include "core/control/placement/place.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/choice.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/placement_history.h"
#include "core/control/placement/preempt.h"
#include "core/control/placement/rank.h"
#include "core/control/placement/removal.h"
#include "core/control/placement/runs.h"
#include "core/control/placement/slot_moves.h"
#include "core/control/placement/spare.h"
#include "core/control/placement/surplus.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

/* Limits the slots placed in one turn, because frames and probes wait until the turn ends. */
#define FILLS_PER_TURN_MAX 500
#define FILL_PAUSE         (1 * KITH_MS)
#define RESCAN_THROTTLE_SLOTS                                                                      \
    200 /* With this many slots or more, a service's waiting slots are not rescanned on every change. */
#define RESCAN_PER_SLOT                                                                            \
    (100 * KITH_US) /* The rescan interval per slot: 100 times the cost of checking it. */
#define RESCAN_INTERVAL_MAX (1 * KITH_SEC)
/* How long to wait for a service related by affinity to be placed first. */
#define AFFINITY_WAIT_MAX  (1 * KITH_SEC)
#define AFFINITY_WAIT_POLL (50 * KITH_MS)
/* Minimum interval between such waits, since the other service may never find a host. */
#define AFFINITY_WAIT_COOLDOWN (10 * KITH_SEC)
#define FAILED_FILLS_MAX                                                                           \
    32 /* After this many consecutive slots find no host, the remaining ones are assumed to fail too. */

void place_deinit(struct place *p)
{
    avoids_deinit(&p->avoids);
    lost_deinit(&p->lost);
    canaries_deinit(&p->canaries);
    arena_deinit(&p->tally_mem);
    mem_free(p->conflicts);
}

void place_start(struct place *p, const struct members *members, const struct turn *t)
{
    p->last_join_us = p->first_join_us = t->now_us;
    p->last_join_ms = t->wall_us / KITH_MS;
    lost_start(&p->lost, members, t);
}

/* -- one slot -- */

/* Describes why the slot needs a host. Quotes the previous host's reason if the instance was refused or failed
 * there. */
static struct bytes explain_vacancy(const struct context *c, const struct vacancy *v,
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

static uint32_t explain_placement(struct context *c, const struct vacancy *v,
                                  const struct tally_host *h, uint32_t fitting, struct arena *mem,
                                  struct bytes *lines)
{
    const struct service_spec *spec = service_spec(&c->catalog, v->service);
    uint32_t n = 0;

    lines[n++] = explain_vacancy(c, v, mem);
    if (v->slot.len == SLOT_NODE_LEN) {
        lines[n++] = bytes_str("one instance per host");
        return n;
    }
    lines[n++] = bytes_str(arena_printf(
        mem, "%s: %u of this service there, %u placements, %u permille reserved",
        strategy_name(spec->strategy), h->service_count, h->placements, tally_permille(h, spec)));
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
                            const struct slot *slot, struct placement_row *row, uint64_t epochs)
{
    const struct placement *previous = catalog_placement(s, slot);
    const struct service_spec *spec = service_spec(&c->catalog, s);
    struct fared history[PLACEMENT_ROW_FARED_MAX_ITEMS];
    struct placement_move moves[PLACEMENT_ROW_MOVES_MAX_ITEMS];
    struct buf key = {0}, value = {0};
    uint64_t epoch;

    row->coordinator = c->self;
    slot_moves_update(c, t, s, previous, row, moves);
    row->failed = follows_failure(&c->catalog, previous);
    if (ulid_is_zero(&row->data))
        hold_fill_placement(&c->catalog, s, previous, row);
    if (previous && ulid_is_zero(&row->to) &&
        (s->job || ulid_equal(&row->node, &previous->row.node)))
        row->to = previous->row.to;
    if (s->job && ulid_equal(&row->to, &row->data_node)) /* the data has arrived */
        row->to = (struct ulid){0};
    /* `fared` is the slot's history of good and bad starts on each host. */
    if (spec && spec->strategy == STRATEGY_ADAPTIVE) {
        row->fared_n = placement_history_next(&c->catalog, previous, &row->node, history);
        row->fared = history;
    }
    placement_key_put(&key, &s->id, slot);
    placement_row_encode(&value, row);
    epoch = state_major(t->state, TABLE_ID_PLACEMENT, buf_bytes(&key)) + epochs;
    int result = context_put(c, t, TABLE_ID_PLACEMENT, buf_bytes(&key), buf_bytes(&value), epoch);

    row->fared = NULL;
    row->fared_n = 0;
    row->moves = NULL;
    row->moves_n = 0;
    buf_deinit(&key);
    buf_deinit(&value);
    return result == 0;
}

bool place_write(struct context *c, struct turn *t, const struct service *s,
                 const struct slot *slot, struct placement_row *row)
{
    return write_placement(c, t, s, slot, row, 1);
}

bool place_hand_over(struct context *c, struct turn *t, const struct service *s,
                     const struct slot *slot, struct placement_row *row)
{
    return write_placement(c, t, s, slot, row,
                           PLANTED(PLANT_HANDOVER_UNDONE) ? 1 : HOLD_HANDOVER_EPOCHS);
}

void place_confirm(struct context *c, struct turn *t, const struct vacancy *v)
{
    const struct instance *i = v->kind == VACANCY_RUNNING || v->kind == VACANCY_FREE
                                   ? v->running
                                   : catalog_placed_instance(&c->catalog, v->previous);
    struct bytes reason = bytes_str(v->why);
    struct placement_row row = {
        .node = *instance_node(i),
        .instance = *instance_id(i),
        .reasons = &reason,
        .reasons_n = 1,
    };

    /* `answers` records that the instance still responds although its daemon is down. */
    if (v->kind == VACANCY_RESPONDING)
        row.answers = members_get(c->catalog.members, &row.node)->incarnation;
    (void)place_write(c, t, v->service, &v->slot, &row);
}

static void schedule_retry(struct place *place, struct context *c, struct service *s,
                           kith_time at_us)
{
    place->recheck_us = kith_time_min(place->recheck_us, at_us);
    catalog_touch(&c->catalog, s);
}

/* The host refused the instance and has no capacity left for it. While the placement names that host, the capacity
 * would be counted twice. */
static bool is_crowded_out(const struct context *c, const struct vacancy *v,
                           const struct tally *tally)
{
    const struct instance *i = catalog_placed_instance(&c->catalog, v->previous);
    const struct tally_host *h = tally_find(tally, &v->previous->row.node);

    return i && i->state == INSTANCE_STATE_REFUSED && v->slot.len != SLOT_NODE_LEN && h &&
           !tally_fits(h, service_spec(&c->catalog, v->service));
}

static void clear_placement(struct context *c, struct turn *t, const struct vacancy *v)
{
    struct arena mem = {0};
    struct bytes reason = explain_vacancy(c, v, &mem);

    (void)place_write(c, t, v->service, &v->slot,
                      &(struct placement_row){.reasons = &reason, .reasons_n = 1});
    arena_deinit(&mem);
}

/* Delays placement briefly for services related by affinity, whose coordinators decide concurrently. */
static bool wait_for_affinity(struct place *place, struct context *c, const struct turn *t,
                              struct service *s, struct tally *tally)
{
    tally_select_service(tally, &c->catalog, s);
    if (!tally->awaits_other)
        return false;
    if (!s->due->affinity_wait_us || t->now_us >= s->due->affinity_wait_us + AFFINITY_WAIT_COOLDOWN)
        s->due->affinity_wait_us = t->now_us;
    if (t->now_us >= s->due->affinity_wait_us + AFFINITY_WAIT_MAX)
        return false;
    schedule_retry(place, c, s, t->now_us + AFFINITY_WAIT_POLL);
    return true;
}

static void fill_slot(struct place *place, struct context *c, struct turn *t, struct vacancy *v,
                      struct tally *tally)
{
    const struct service_spec *spec = service_spec(&c->catalog, v->service);
    struct bytes lines[PLACEMENT_ROW_REASONS_MAX_ITEMS];
    struct arena mem = {0};
    uint32_t fitting;

    tally_select_service(tally, &c->catalog, v->service);
    /* Release the previous reservation, so that the slot itself can reuse it. */
    bool vacates = v->previous && !choice_is_start_first(&c->catalog, v);

    if (vacates)
        tally_remove(tally, &v->previous->row.node, spec);
    const struct tally_host *h = choice_find_best(place, c, t, v, tally, &fitting);
    uint32_t victims = 0;

    if (!h)
        h = preempt_find_host(place, c, t, v, tally, &victims);
    if (!h) {
        place->failed_fills++;
        if (vacates && is_crowded_out(c, v, tally))
            clear_placement(c, t, v);
        else if (vacates)
            tally_add(tally, &v->previous->row.node, spec);
        schedule_retry(place, c, v->service, t->now_us + PLACE_RETRY);
        return;
    }
    struct placement_row row = {
        .node = h->node,
        .instance = turn_ulid(t),
        .reasons = lines,
        .reasons_n = explain_placement(c, v, h, fitting, &mem, lines),
        .displaces = victims,
    };

    row.reasons_n += placement_history_explain(spec, tally, h, &mem, &lines[row.reasons_n]);
    if (victims)
        lines[row.reasons_n++] =
            bytes_str(arena_printf(&mem, "it preempts %u with a lower priority there", victims));

    place->filled++;
    place->failed_fills = 0;
    tally_add(tally, &h->node, spec);
    bool counted = !v->previous || vacates;

    if (place_write(c, t, v->service, &v->slot, &row) && counted)
        tally->generation++;
    c->counts.placements_written++;
    arena_deinit(&mem);
}

/* Whether the placed instance exists on a live host. This holds until a row of the slot or a member changes. */
static bool is_filled(const struct catalog *c, const struct vacancy *v)
{
    const struct instance *i =
        v->kind == VACANCY_NONE && v->previous ? catalog_placed_instance(c, v->previous) : NULL;

    return i && instance_is_in_slot(i, &v->slot) && node_is_alive(c, instance_node(i));
}

/* Returns false if the slot must be rechecked even if none of its rows changes. */
static bool reconcile_slot(struct place *place, struct context *c, struct turn *t,
                           struct service *s, const struct slot *slot, struct tally *tally)
{
    struct vacancy v = {.service = s, .slot = *slot, .previous = catalog_placement(s, slot)};
    kith_time others_us = place->recheck_us;

    place->recheck_us = KITH_NEVER;
    vacancy_evaluate(place, &c->catalog, t, &v);
    bool settled = place->recheck_us == KITH_NEVER && is_filled(&c->catalog, &v);

    place->recheck_us = kith_time_min(place->recheck_us, others_us);
    switch (v.kind) {
    case VACANCY_NONE:
        break;
    case VACANCY_RUNNING:
        vacancy_record_override(place, &v);
        place_confirm(c, t, &v);
        break;
    case VACANCY_SILENT:
    case VACANCY_RESPONDING:
        place_confirm(c, t, &v);
        break;
    case VACANCY_FREE:
        if (place->failed_fills >= FAILED_FILLS_MAX)
            break;
        if (!v.running && !place->no_spare) { /* spare_find() scans all instances */
            v.running = spare_find(&c->catalog, s, /* from= */ NULL);
            place->no_spare = !v.running;
        }
        if (v.running)
            place_confirm(c, t, &v);
        else if (place->filled >= FILLS_PER_TURN_MAX)
            schedule_retry(place, c, s, t->now_us + FILL_PAUSE);
        else if (!wait_for_affinity(place, c, t, s, tally))
            fill_slot(place, c, t, &v, tally);
        break;
    }
    return settled;
}

bool place_pick_target(struct place *place, struct context *c, struct turn *t, struct service *s,
                       const struct slot *slot, const struct ulid *wanted, struct ulid *ret)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    struct vacancy v = {.service = s, .slot = *slot};
    struct arena mem = {0};
    struct tally tally = {.mem = &mem};
    const struct tally_host *h = NULL;
    uint32_t fitting;

    tally_select_service(&tally, &c->catalog, s);
    if (!wanted)
        h = choice_find_best(place, c, t, &v, &tally, &fitting);
    for (size_t k = 0; wanted && k < tally.count && !h; k++) {
        if (ulid_equal(&tally.hosts[k].node, wanted) && tally_fits(&tally.hosts[k], spec))
            h = &tally.hosts[k];
    }
    if (h)
        *ret = h->node;
    arena_deinit(&mem);
    return h != NULL;
}

/* -- one service -- */

static void fill_per_host_slots(struct place *place, struct context *c, struct turn *t,
                                struct service *s, struct tally *tally)
{
    tally_select_service(tally, &c->catalog, s);
    for (size_t k = 0; k < tally->count; k++) {
        struct slot slot = slot_node(&tally->hosts[k].node);

        if (!tally->hosts[k].barred)
            (void)reconcile_slot(place, c, t, s, &slot, tally);
    }
}

/* Rescanning the waiting slots on every row change would saturate the coordinator of a service with thousands of
 * slots. Slots whose own rows changed are always checked. */
static bool is_rescan_throttled(const struct turn *t, const struct slots_due *due,
                                kith_time *ret_again_us)
{
    *ret_again_us = due->examined_us + kith_time_min(due->n * RESCAN_PER_SLOT, RESCAN_INTERVAL_MAX);
    return due->n >= RESCAN_THROTTLE_SLOTS && due->examined_us && t->now_us < *ret_again_us &&
           t->now_us != due->examined_us;
}

/* Returns true if the waiting slots were rescanned too. */
static bool fill_numbered_slots(struct place *place, struct context *c, struct turn *t,
                                struct service *s, struct tally *tally)
{
    struct slots_due *due = s->due;
    uint32_t k = 0;
    kith_time again_us;

    slots_due_resize(due, service_wanted_count(&c->catalog, s));
    bool throttled = is_rescan_throttled(t, due, &again_us);

    while (slots_due_pop(due, k, /* waiting_too= */ !throttled, &k)) {
        struct slot slot = slot_ordinal(k);

        if (!reconcile_slot(place, c, t, s, &slot, tally))
            slots_due_mark_waiting(due, k);
        k++;
    }
    if (!throttled)
        due->examined_us = place->filled < FILLS_PER_TURN_MAX ? t->now_us : 0;
    else if (slots_due_has_waiting(due))
        schedule_retry(place, c, s, again_us);
    return !throttled;
}

/* Returns false if the scan was throttled, and so did not cover the whole service. */
static bool fill_all(struct place *place, struct context *c, struct turn *t, struct service *s,
                     struct tally *tally)
{
    place->failed_fills = 0;
    place->no_spare = false;
    if (!service_is_per_host(s))
        return fill_numbered_slots(place, c, t, s, tally);
    fill_per_host_slots(place, c, t, s, tally);
    return true;
}

/* Whether this host coordinates the service. Cached until a member changes, because every row change needs it. Also
 * allocates or frees s->due. */
static bool check_coordinator(const struct context *c, struct service *s)
{
    enum { UNKNOWN, IS_SELF, IS_OTHER };

    if (s->coordinates == UNKNOWN)
        s->coordinates = coordinator_is_self(&c->catalog, &s->id) ? IS_SELF : IS_OTHER;
    if (s->coordinates == IS_SELF && !s->due) {
        s->due = slots_due_new();
    } else if (s->coordinates == IS_OTHER && s->due) {
        slots_due_free(s->due);
        s->due = NULL;
    }
    return s->coordinates == IS_SELF;
}

static void reconcile_service(struct place *place, struct context *c, struct turn *t,
                              struct service *s, struct tally *tally)
{
    if (!check_coordinator(c, s) || removal_reconcile(place, c, t, s))
        return;
    if (service_is_alias(&c->catalog, s)) {
        surplus_withdraw_all(c, t, s, "another service of this name is in effect");
    } else if (s->job) {
        if (service_is_active(&c->catalog, s))
            runs_reconcile(place, c, t, s);
    } else if (service_is_active(&c->catalog, s)) {
        if (s->due->out_of_range || service_is_per_host(s))
            surplus_withdraw(c, t, s);
        if (fill_all(place, c, t, s, tally))
            version_check_reconcile(place, c, t, s, &place->recheck_us);
    }
}

static void touch_jobs(struct catalog *c)
{
    struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->job)
            catalog_touch(c, s);
    }
}

kith_time place_reconcile(struct place *place, struct context *c, struct turn *t)
{
    bool recheck_all = t->now_us >= place->recheck_us;
    struct ulid after = {{0}};
    struct service *s;

    if (c->halting)
        return t->now_us + PLACE_RETRY;
    if (t->now_us != place->filled_us)
        place->filled = 0; /* this function runs several times per turn */
    place->filled_us = t->now_us;
    if (recheck_all) {
        avoids_expire(&place->avoids, t->now_us);
        lost_expire_results(&place->lost, t->now_us);
        place->recheck_us = KITH_NEVER;
        SERVICES_FOREACH(s, &c->catalog)
        catalog_touch(&c->catalog, s);
    }
    if (t->now_us >= place->job_check_us) {
        place->job_check_us = KITH_NEVER;
        touch_jobs(&c->catalog);
    }
    place->tally.mem = &place->tally_mem;
    tally_revalidate(&place->tally, &c->catalog);
    while ((s = catalog_pop_touched(&c->catalog, &after)) != NULL) {
        after = s->id;
        reconcile_service(place, c, t, s, &place->tally);
    }
    return kith_time_min(place->recheck_us, place->job_check_us);
}
