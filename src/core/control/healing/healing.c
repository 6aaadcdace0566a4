#include "core/control/healing/healing.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/healing/heal_pass.h"
#include "core/control/healing/heal_steps.h"
#include "core/control/placement/coordinator.h"
#include "core/state/journal.h"

#include <string.h>

#define RECENT_MS 60000 /* an older change was received late, and causes no event */

void healing_deinit(struct healing *h)
{
    flow_set_deinit(&h->flows);
    slot_monitors_deinit(&h->monitors);
}

/* ---- one remediation ---- */

static uint32_t budget_spent(const struct heal_pass *pass, const struct heal_flow *flow)
{
    uint32_t ret = 0;

    for (uint32_t i = 0; i < pass->rows_n; i++)
        ret += heal_count_recent_steps(flow, &pass->rows[i].row, pass->now_ms);
    return ret;
}

/* Remembers a running local step. The oldest entry is evicted: its result is then ignored, and its step times out. */
static void track_local_step(struct healing *h, uint64_t step_id, uint64_t row_id)
{
    if (!step_id)
        return;
    memmove(h->local_steps + 1, h->local_steps,
            (HEALING_LOCAL_STEPS_MAX - 1) * sizeof(*h->local_steps));
    h->local_steps[0] = (struct local_step){step_id, row_id};
}

void healing_on_step_done(struct healing *h, struct turn *t, const struct event_remediated *e)
{
    struct local_step *steps = h->local_steps;
    struct arena mem = {0};
    uint32_t n, k = 0;

    while (k < HEALING_LOCAL_STEPS_MAX && steps[k].step_id != e->number)
        k++;
    struct heal *rows = heal_rows_load(t->state, &mem, &n);
    struct heal *entry =
        k < HEALING_LOCAL_STEPS_MAX ? heal_rows_find(rows, n, steps[k].heal_id) : NULL;

    if (entry && entry->row.attempts_n) {
        struct heal_attempt *tries = arena_array(&mem, entry->row.attempts_n, sizeof(*tries));

        memcpy(tries, entry->row.attempts, entry->row.attempts_n * sizeof(*tries));
        tries[entry->row.attempts_n - 1].text = e->text;
        tries[entry->row.attempts_n - 1].refused = e->refused;
        entry->row.attempts = tries;
        heal_row_write(t, entry);
    }
    if (k < HEALING_LOCAL_STEPS_MAX)
        steps[k] = (struct local_step){0};
    arena_deinit(&mem);
}

/* Runs steps until one needs time to take effect. After a refused step the next follows immediately. */
static void run_steps(struct heal_pass *pass, struct heal *entry, const struct heal_flow *flow,
                      const struct heal_observation *observed, bool changed)
{
    enum heal_decision next;
    struct heal_attempt attempt;
    uint64_t step_id;

    while ((next = heal_decide(flow, &entry->row, observed, budget_spent(pass, flow),
                               pass->now_ms)) == HEAL_RUN_STEP) {
        struct heal_attempt *storage =
            arena_array(&pass->mem, HEAL_ROW_ATTEMPTS_MAX_ITEMS, sizeof(*storage));

        heal_step_run(pass->deps, pass->turn, &flow->steps[entry->row.step], &entry->row, &attempt,
                      &step_id, &pass->mem);
        heal_record_step(&entry->row, &attempt, storage);
        track_local_step(pass->healing, step_id, entry->id);
        changed = true;
    }
    if (changed || next == HEAL_ROW_CHANGED)
        heal_row_write(pass->turn, entry);
    if (entry->row.resolved_ms)
        heal_steps_revert(pass->deps, pass->turn, &entry->row, &pass->mem);
}

void heal_advance(struct heal_pass *pass, const struct heal_target *target)
{
    struct heal *existing = heal_rows_find(pass->rows, pass->rows_n, target->id),
                created = {.id = target->id};
    struct heal *entry = existing ? existing : &created;
    const struct heal_flow *flow =
        existing && !existing->row.resolved_ms
            ? flow_set_find_by_name(&pass->healing->flows, existing->row.flow)
            : target->flow;
    bool is_new_problem = target->flow && target->observed.health == HEAL_UNHEALTHY &&
                          (!existing || existing->row.resolved_ms);

    if (!flow || (!is_new_problem && (!existing || existing->row.resolved_ms)))
        return;
    if (is_new_problem) {
        /* Keep the previous remediation's history, for relapse detection and the step budget. */
        struct heal_row problem = target->problem;

        problem.flow = entry->row.flow;
        problem.state = entry->row.state;
        problem.resolved_ms = entry->row.resolved_ms;
        problem.step = entry->row.step;
        problem.attempts = entry->row.attempts;
        problem.attempts_n = entry->row.attempts_n;
        entry->row = problem;
        heal_begin(&entry->row, flow, pass->now_ms);
    } else if (target->observed.health == HEAL_UNHEALTHY) {
        entry->row.node = target->problem.node; /* the slot may have moved */
        entry->row.text = target->problem.text;
    }
    run_steps(pass, entry, flow, &target->observed, is_new_problem);
}

/* Whether a user removed or disabled the workflow, or removed the alert's rule. Nothing else would close the row. */
static bool is_obsolete(const struct heal_pass *pass, const struct heal *entry,
                        const struct alert *alerts, uint32_t alerts_n)
{
    const struct heal_flow *flow = flow_set_find_by_name(&pass->healing->flows, entry->row.flow);
    uint32_t i = 0;

    if (!flow || flow->disabled || flow->trigger != HEAL_TRIGGER_ALERT)
        return !flow || flow->disabled;
    while (i < alerts_n && alerts[i].id != entry->id)
        i++;
    return i == alerts_n && pass->now_ms - entry->row.since_ms > RECENT_MS;
}

/* Closes the remediations that are obsolete, or whose service or slot is no longer wanted. */
static void close_unwanted(struct heal_pass *pass)
{
    const struct catalog *c = &pass->deps->context->catalog;
    static const struct ulid zero_id;
    uint32_t alerts_n = 0;
    const struct alert *alerts =
        pass->rows_n ? alert_rows_load(pass->turn->state, &pass->mem, &alerts_n) : NULL;

    for (uint32_t k = 0; k < pass->rows_n; k++) {
        struct heal_row *row = &pass->rows[k].row;
        const struct service *s = catalog_get(c, &row->service);
        struct slot slot;

        if (row->resolved_ms || !coordinator_is_self(c, s ? &s->id : &zero_id))
            continue;
        bool target_exists = ulid_is_zero(&row->service) ||
                             (s && service_is_active(c, s) && slot_parse(&slot, row->slot) &&
                              service_wants_slot(c, s, &slot));

        if (target_exists && !is_obsolete(pass, &pass->rows[k], alerts, alerts_n))
            continue;
        row->state = HEAL_STATE_SELF_RESOLVED;
        row->resolved_ms = pass->now_ms;
        heal_row_write(pass->turn, &pass->rows[k]);
        heal_steps_revert(pass->deps, pass->turn, row, &pass->mem);
    }
}

/* ---- periodic pass ---- */

void healing_tick(struct healing *h, const struct healing_deps *deps, struct turn *t)
{
    struct context *ctx = deps->context;

    if (t->now_us < h->next_pass_us || ctx->leaving || ctx->halting ||
        members_feature_level(ctx->catalog.members) < FEATURE_ALERTS)
        return;
    h->next_pass_us = t->now_us + HEALING_INTERVAL;
    if (!h->flows_loaded)
        flow_set_load(&h->flows, t->state);
    h->flows_loaded = true;
    ctx->recent_exits.enabled = h->flows.enabled;
    if (!h->flows.enabled)
        return;
    struct heal_pass pass = {.healing = h, .deps = deps, .turn = t, .now_ms = t->wall_us / KITH_MS};

    pass.rows = heal_rows_load(t->state, &pass.mem, &pass.rows_n);
    reachability_tick(&h->reachability, deps->locals, ctx, t);
    heal_slots(&pass);
    heal_hosts(&pass);
    heal_alerts(&pass);
    close_unwanted(&pass);
    arena_deinit(&pass.mem);
}

/* ---- for `kith events` ---- */

static void journal_heal(struct turn *t, const struct row *row)
{
    static const char *const names[] = {[HEAL_STATE_IN_PROGRESS] = "healing",
                                        [HEAL_STATE_REMEDIATED] = "healed",
                                        [HEAL_STATE_SELF_RESOLVED] = "healing-over",
                                        [HEAL_STATE_FAILED] = "healing-failed",
                                        [HEAL_STATE_BLOCKED] = "healing-held"};
    int64_t now_ms = t->wall_us / KITH_MS;
    struct arena mem = {0};
    struct heal_row heal;
    struct wire_error err;

    if (heal_row_decode(&heal, row->value, &mem, &err) == 0 && heal.state <= HEAL_STATE_BLOCKED) {
        const struct heal_attempt *last =
            heal.attempts_n ? &heal.attempts[heal.attempts_n - 1] : NULL;
        bool has_step = last && last->at_ms >= heal.since_ms;
        int64_t at_ms = heal.resolved_ms ? heal.resolved_ms
                        : has_step       ? last->at_ms
                                         : heal.since_ms;

        if (now_ms - at_ms < RECENT_MS || heal.state == HEAL_STATE_FAILED)
            journal_add(t->journal, now_ms, names[heal.state], heal.subject,
                        BYTES_FMT ": " BYTES_FMT, BYTES_ARG(heal.flow),
                        BYTES_ARG(has_step ? last->text : heal.text));
    }
    arena_deinit(&mem);
}

void healing_on_row(struct healing *h, struct context *c, struct turn *t, const struct row *row)
{
    if (bytes_equal_str(row->key, HEAL_KEY_FLOWS))
        h->flows_loaded = false;
    else if (bytes_starts(row->key, bytes_str(HEAL_PREFIX)) && !(row->flags & ROW_TOMBSTONE))
        journal_heal(t, row);
    else
        quarantines_on_row(&c->quarantines, t->state, row->key);
}
