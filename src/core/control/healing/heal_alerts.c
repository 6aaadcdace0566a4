#include "core/control/alerts/alert_inputs.h"
#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/evaluator.h"
#include "core/control/healing/heal_pass.h"

#include <string.h>

/* Auto-remediation of alerts (heal_pass.h): runs the workflow that is configured for an alert's rule until the alert
 * resolves. */
#define MEMBER_SERIES_PREFIX "member/"
#define RULE_NO_CAPACITY     "no-room"

static const struct heal_flow *find_flow_for_rule(const struct flow_set *flows, struct bytes rule)
{
    for (uint32_t i = 0; i < flows->flows_n; i++) {
        const struct heal_flow *f = &flows->flows[i];

        if (!f->disabled && f->trigger == HEAL_TRIGGER_ALERT && bytes_equal(f->rule, rule))
            return f;
    }
    return NULL;
}

/* Returns component `number` (from 0) of a slash-separated series name; empty if there is none. */
static struct bytes series_component(struct bytes series, unsigned number)
{
    struct bytes rest = series;

    for (;;) {
        const uint8_t *slash = rest.len ? memchr(rest.data, '/', rest.len) : NULL;
        size_t len = slash ? (size_t)(slash - rest.data) : rest.len;

        if (!number--)
            return bytes_of(rest.data, len);
        if (!slash)
            return (struct bytes){0};
        rest = bytes_of(slash + 1, rest.len - len - 1);
    }
}

/* For a series instance/SERVICE/SLOT/METRIC, sets the row's service and slot, which restart and move steps need. */
static void resolve_slot(struct heal_pass *pass, struct bytes series, struct heal_row *ret)
{
    const struct catalog *c = &pass->deps->context->catalog;
    const struct service *s = catalog_find(c, series_component(series, 1));
    struct bytes name = series_component(series, 2);
    struct placement *p;

    if (!s || !bytes_starts(series, bytes_str("instance/")))
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct buf text = {0};

        slot_print(&text, &p->slot);
        if (bytes_equal(buf_bytes(&text), name)) {
            ret->service = s->id;
            ret->slot = arena_bytes(&pass->mem, slot_bytes(&p->slot));
        }
        buf_deinit(&text);
    }
}

/* Counts the members that are alive and not drained. */
static uint32_t count_usable_hosts(const struct context *c)
{
    uint32_t n = 0;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m))
        n += m->state == MEMBER_STATE_ALIVE && !drains_has(&c->drains, &m->id);
    return n;
}

/* A lost host counts as replaced once the number of usable hosts has recovered, even if that host never returns. */
static void check_lost_host(const struct heal_pass *pass, const struct heal *remediation,
                            struct heal_target *target)
{
    uint32_t usable = count_usable_hosts(pass->deps->context);

    target->problem.hosts = usable + 1;
    if (remediation && remediation->row.hosts && usable >= remediation->row.hosts)
        target->observed = (struct heal_observation){.health = HEAL_HEALTHY};
}

/* Whether a lost host is being replaced, which will add capacity. */
static bool is_replacing_host(const struct heal_pass *pass)
{
    uint32_t i = 0;

    while (i < pass->rows_n && (pass->rows[i].row.state != HEAL_STATE_IN_PROGRESS ||
                                !bytes_equal_str(pass->rows[i].row.flow, "host-gone")))
        i++;
    return i < pass->rows_n;
}

/* Advances the remediation of one alert. */
static void check_alert(struct heal_pass *pass, const struct alert *alert,
                        const struct heal_flow *flow)
{
    const struct alert_row *row = &alert->row;
    const struct heal *remediation = heal_rows_find(pass->rows, pass->rows_n, alert->id);
    struct heal_target target = {.id = alert->id, .flow = flow};

    if (row->resolved_ms && (!remediation || remediation->row.resolved_ms))
        return;
    target.problem = (struct heal_row){.subject = row->subject, .text = row->text};
    if (evaluator_is_per_host(row->series)) /* otherwise `node` has only observed the problem */
        target.problem.node = row->node;
    target.observed = (struct heal_observation){
        .health = row->resolved_ms ? HEAL_HEALTHY : HEAL_UNHEALTHY, .since_ms = row->resolved_ms};
    resolve_slot(pass, row->series, &target.problem);
    if (bytes_starts(row->series, bytes_str(MEMBER_SERIES_PREFIX)))
        check_lost_host(pass, remediation, &target);
    if (bytes_equal_str(row->rule, RULE_NO_CAPACITY))
        target.observed.blocked = is_replacing_host(pass);
    heal_advance(pass, &target);
}

void heal_alerts(struct heal_pass *pass)
{
    uint32_t n;
    const struct alert *all = alert_rows_load(pass->turn->state, &pass->mem, &n);

    for (uint32_t i = 0; i < n; i++) {
        const struct heal_flow *flow = find_flow_for_rule(&pass->healing->flows, all[i].row.rule);

        if (flow && alert_inputs_can_evaluate(pass->deps->alert_inputs, pass->deps->context,
                                              pass->turn, all[i].row.series, &all[i].row.node))
            check_alert(pass, &all[i], flow);
    }
}
