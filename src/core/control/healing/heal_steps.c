#include "core/control/healing/heal_steps.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/heal_rows.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/command.h"
#include "core/control/common/context.h"
#include "core/control/healing/healing.h"
#include "core/control/placement/host_backoff.h"
#include "core/control/placement/slot_data.h"
#include "core/wire/text.h"
#include "lib/base/duration.h"

#define COMMAND_AUTHOR "healing"
#define SPARE_TAG      "spare"

static void refuse_step(struct heal_attempt *ret, const char *why)
{
    ret->refused = true;
    ret->text = bytes_str(why);
}

/* Submits a command as a user would, and copies its verdict to *ret. */
static void submit_command(const struct healing_deps *deps, struct turn *t, struct change *request,
                           struct heal_attempt *ret, struct arena *mem)
{
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE, .name = bytes_str(COMMAND_AUTHOR)}};
    struct command_event_row verdict;
    struct buf payload = {0};

    request->id = turn_present_ulid(t);
    change_encode(&payload, request);
    in.payload = buf_bytes(&payload);
    command_change(deps->control, t, &in);
    buf_deinit(&payload);
    if (!cmd_txn_find_verdict(t->state, &request->id, mem, &verdict)) {
        refuse_step(ret, "this host accepts no commands now");
        return;
    }
    ret->refused = verdict.state != COMMAND_STATE_ACCEPTED;
    ret->text = wire_text_clip(arena_bytes(mem, verdict.why), HEAL_ATTEMPT_TEXT_MAX);
}

static void move_slot(const struct healing_deps *deps, struct turn *t, const struct placement *p,
                      const struct service_spec *spec, struct change *request,
                      struct heal_attempt *ret, struct arena *mem)
{
    if (spec->data == DATA_KIND_PERSISTENT) {
        refuse_step(ret, "its data is on its host, so it cannot move");
        return;
    }
    host_backoff_start(deps->host_backoffs, p, HOST_BACKOFF_FAILED, t->now_us);
    submit_command(deps, t, request, ret, mem);
}

static void run_slot_step(const struct healing_deps *deps, struct turn *t, enum heal_action action,
                          const struct heal_row *problem, struct heal_attempt *ret,
                          struct arena *mem)
{
    const struct catalog *catalog = &deps->context->catalog;
    const struct service *s = catalog_get(catalog, &problem->service);
    struct slot slot;
    const struct placement *p =
        s && slot_parse(&slot, problem->slot) ? catalog_placement(s, &slot) : NULL;
    struct buf text = {0};

    if (!p || !service_has_spec(s)) {
        refuse_step(ret, "it concerns no slot that has a host now");
        return;
    }
    const struct service_spec *spec = startable_spec(catalog, s);

    slot_print(&text, &slot);
    struct change request = {
        .kind = action == HEAL_ACTION_MOVE ? COMMAND_KIND_MOVE : COMMAND_KIND_RESTART,
        .service = arena_bytes(mem, s->row.name),
        .slot = arena_bytes(mem, buf_bytes(&text)),
        .why = bytes_str(arena_printf(mem, "healing (" BYTES_FMT ")", BYTES_ARG(problem->flow)))};

    buf_deinit(&text);
    /* Only a container of a stack keeps its writable layer across restarts. */
    bool keeps_layer = spec->stack.name.len && spec->container.image.len;

    if (action == HEAL_ACTION_MOVE) {
        move_slot(deps, t, p, spec, &request, ret, mem);
        if (!ret->refused || !keeps_layer)
            return;
        /* The move would have discarded that layer too. */
        request.kind = COMMAND_KIND_RESTART;
    }
    request.recreate = keeps_layer && action != HEAL_ACTION_RESTART;
    request.empty = action == HEAL_ACTION_RESTART_EMPTY && spec->data != DATA_KIND_PERSISTENT &&
                    slot_data_is_tracked(spec);
    if (action == HEAL_ACTION_RESTART_EMPTY && !request.empty && !request.recreate)
        refuse_step(ret, "it has no cache data");
    else
        submit_command(deps, t, &request, ret, mem);
}

/* The host gets no new instances that could run elsewhere. Its current instances stay. */
static void quarantine_host(const struct healing_deps *deps, struct turn *t,
                            const struct heal_row *problem, struct heal_attempt *ret,
                            struct arena *mem)
{
    struct bytes key =
        bytes_str(arena_printf(mem, HEAL_PREFIX_QUARANTINE "%s", ulid_text(&problem->node).s));
    struct heal_quarantine_row row = {0};
    struct buf duration = {0};

    (void)alert_row_get(t->state, key, &heal_quarantine_row_struct, &row, mem);
    uint32_t doublings = row.count < HEAL_DOUBLINGS_MAX ? row.count : HEAL_DOUBLINGS_MAX;
    kith_time duration_us = (kith_time)(HEAL_QUARANTINE_MS * KITH_MS) << doublings;

    row = (struct heal_quarantine_row){
        .until_ms = (t->wall_us + duration_us) / KITH_MS,
        .why = wire_text_clip(problem->text, HEAL_QUARANTINE_ROW_WHY_MAX),
        .count = doublings + 1};
    /* The row lives twice as long as the quarantine, so that a host that fails again is quarantined longer. */
    if (alert_row_put(t, key, &heal_quarantine_row_struct, &row, 2 * duration_us) != 0) {
        refuse_step(ret, "this host cannot store the change now");
        return;
    }
    quarantines_on_row(&deps->context->quarantines, t->state, key);
    duration_print(&duration, duration_us);
    ret->text = bytes_str(arena_printf(
        mem, "for %s it gets only new instances that no other host can run", buf_cstr(&duration)));
    buf_deinit(&duration);
}

/* A spare is a live, drained member with the tag `spare`. */
static bool is_spare(const struct context *c, const struct member *m)
{
    bool tagged = false;

    for (uint32_t k = 0; m->row && k < m->row->tags_n; k++)
        tagged |= bytes_equal_str(m->row->tags[k].key, SPARE_TAG);
    return tagged && m->state == MEMBER_STATE_ALIVE && drains_has(&c->drains, &m->id);
}

static void submit_host_command(const struct healing_deps *deps, struct turn *t,
                                enum command_kind kind, const struct ulid *node,
                                struct heal_attempt *ret, struct arena *mem)
{
    struct change request = {.kind = kind,
                             .node = bytes_str(arena_printf(mem, "%s", ulid_text(node).s))};

    submit_command(deps, t, &request, ret, mem);
}

static void activate_spare(const struct healing_deps *deps, struct turn *t,
                           struct heal_attempt *ret, struct arena *mem)
{
    const struct members *members = deps->context->catalog.members;
    const struct member *m = members_first(members);

    while (m && !is_spare(deps->context, m))
        m = members_next(members, m);
    if (!m) {
        refuse_step(ret, "there is no spare host: one that is drained and has a tag " SPARE_TAG);
        return;
    }
    submit_host_command(deps, t, COMMAND_KIND_UNDRAIN, &m->id, ret, mem);
}

static bool has_other_usable_host(const struct context *c, const struct ulid *node)
{
    const struct members *members = c->catalog.members;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state == MEMBER_STATE_ALIVE && !ulid_equal(&m->id, node) &&
            !drains_has(&c->drains, &m->id))
            return true;
    }
    return false;
}

/* The command and the attempt have the time of one turn. Any later `drain` replaces the row. */
static bool has_drained(const struct state *state, const struct heal_row *problem)
{
    int64_t at_ms = drains_read_row(state, &problem->node).at_ms;

    for (uint32_t k = 0; k < problem->attempts_n; k++) {
        const struct heal_attempt *a = &problem->attempts[k];

        if (a->action == HEAL_ACTION_DRAIN && !a->refused && a->at_ms == at_ms)
            return true;
    }
    return false;
}

static void drain_host(const struct healing_deps *deps, struct turn *t,
                       const struct heal_row *problem, struct heal_attempt *ret, struct arena *mem)
{
    const struct context *c = deps->context;

    if (ulid_is_zero(&problem->node))
        refuse_step(ret, "it concerns no single host");
    else if (drains_has(&c->drains, &problem->node) && !has_drained(t->state, problem))
        refuse_step(ret, "the host is drained already");
    else if (!has_other_usable_host(c, &problem->node))
        refuse_step(ret, "no other host could take its instances");
    else
        submit_host_command(deps, t, COMMAND_KIND_DRAIN, &problem->node, ret, mem);
}

void heal_steps_revert(const struct healing_deps *deps, struct turn *t,
                       const struct heal_row *problem, struct arena *mem)
{
    if (has_drained(t->state, problem))
        submit_host_command(deps, t, COMMAND_KIND_UNDRAIN, &problem->node,
                            &(struct heal_attempt){0}, mem);
}

/* Runs the step in a helper program on this host, which reports its result when it exits. */
static void start_local_step(struct turn *t, const struct heal_step *step,
                             const struct heal_row *problem, struct heal_attempt *ret,
                             uint64_t *ret_step_id)
{
    *ret_step_id = rng_u64(t->rng) | 1;
    ret->text = bytes_str("begun");
    effects_add(t->out, &(struct effect){.kind = EFFECT_REMEDIATE,
                                         .remediate = {.number = *ret_step_id,
                                                       .hook = step->action == HEAL_ACTION_HOOK,
                                                       .flow = problem->flow,
                                                       .subject = problem->subject,
                                                       .timeout_ms = step->timeout_ms}});
}

void heal_step_run(const struct healing_deps *deps, struct turn *t, const struct heal_step *step,
                   const struct heal_row *problem, struct heal_attempt *ret, uint64_t *ret_step_id,
                   struct arena *mem)
{
    *ret = (struct heal_attempt){.action = step->action, .at_ms = t->wall_us / KITH_MS};
    *ret_step_id = 0;
    switch (step->action) {
    case HEAL_ACTION_RESTART:
    case HEAL_ACTION_MOVE:
    case HEAL_ACTION_RESTART_EMPTY:
        run_slot_step(deps, t, step->action, problem, ret, mem);
        return;
    case HEAL_ACTION_QUARANTINE:
        quarantine_host(deps, t, problem, ret, mem);
        return;
    case HEAL_ACTION_USE_SPARE:
        activate_spare(deps, t, ret, mem);
        return;
    case HEAL_ACTION_DRAIN:
        drain_host(deps, t, problem, ret, mem);
        return;
    case HEAL_ACTION_CLEAN:
    case HEAL_ACTION_HOOK:
        start_local_step(t, step, problem, ret, ret_step_id);
        return;
    }
    refuse_step(ret, "this host runs an earlier version, which does not support this step");
}
