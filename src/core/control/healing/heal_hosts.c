#include "core/control/healing/heal_pass.h"
#include "core/control/placement/coordinator.h"
#include "core/wire/text.h"

/*
 * Auto-remediation of faulty hosts (heal_pass.h). A host counts as faulty if several slots (service replicas)
 * recently became healthy by moving away from it.
 *
 * One host evaluates all hosts: the coordinator that is chosen for this all-zero id.
 */
static const struct ulid zero_id;

/* Whether the row records that a move to another host fixed a slot within the last HEALING_BAD_HOST_WINDOW. */
static bool was_fixed_by_move(const struct heal_pass *pass, const struct heal_row *row)
{
    const struct heal_attempt *last = row->attempts_n ? &row->attempts[row->attempts_n - 1] : NULL;

    return !ulid_is_zero(&row->service) && row->state == HEAL_STATE_REMEDIATED && last &&
           last->action == HEAL_ACTION_MOVE && !last->refused &&
           pass->now_ms - row->resolved_ms < HEALING_BAD_HOST_WINDOW / KITH_MS;
}

static void evaluate_host(struct heal_pass *pass, const struct member *m)
{
    const struct quarantines *quarantine = &pass->deps->context->quarantines;
    struct buf names = {0};
    uint32_t count = 0;

    for (uint32_t k = 0; k < pass->rows_n; k++) {
        const struct heal_row *row = &pass->rows[k].row;

        if (!ulid_equal(&row->node, &m->id) || !was_fixed_by_move(pass, row) ||
            row->resolved_ms <= quarantines_lifted_ms(quarantine, &m->id))
            continue;
        buf_printf(&names, "%s" BYTES_FMT, count++ ? ", " : "", BYTES_ARG(row->subject));
    }
    bool is_bad = count >= HEALING_BAD_HOST_SLOTS;
    struct heal_target target = {
        .flow =
            is_bad ? flow_set_find_by_problem(&pass->healing->flows, HEAL_TRIGGER_BAD_HOST) : NULL,
        .observed = {.health = quarantines_has(quarantine, &m->id, pass->now_ms) ? HEAL_HEALTHY
                                                                                 : HEAL_UNHEALTHY}};

    target.problem = (struct heal_row){
        .subject = wire_text_clip(arena_bytes(&pass->mem, m->row->name), HEAL_ROW_SUBJECT_MAX),
        .node = m->id,
        .text = wire_text_clip(
            bytes_str(arena_printf(&pass->mem, "%u became healthy after leaving it: %s", count,
                                   buf_cstr(&names))),
            HEAL_ROW_TEXT_MAX)};
    target.id = heal_id(target.problem.subject);
    buf_deinit(&names);
    heal_advance(pass, &target);
}

void heal_hosts(struct heal_pass *pass)
{
    const struct catalog *c = &pass->deps->context->catalog;

    if (!pass->rows_n || !coordinator_is_self(c, &zero_id))
        return;
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->row && m->state == MEMBER_STATE_ALIVE)
            evaluate_host(pass, m);
    }
}
