#include "core/control/alerts/alert_rows.h"
#include "core/control/healing/heal_look.h"

#include <string.h>

#define RULE_GONE    "member/"
#define RULE_NO_ROOM "no-room"

static const struct heal_flow *flow_of(const struct flow_set *flows, struct bytes rule)
{
    for (uint32_t i = 0; i < flows->flows_n; i++) {
        const struct heal_flow *f = &flows->flows[i];

        if (!f->off && f->trouble == HEAL_TROUBLE_ALERT && bytes_equal(f->rule, rule))
            return f;
    }
    return NULL;
}

/* Returns component `number` (from 0) of a slash-separated series name; empty if there is none. */
static struct bytes part_of(struct bytes series, unsigned number)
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
static void name_slot(struct heal_look *l, struct bytes series, struct heal_row *ret)
{
    const struct catalog *c = &l->c->context.catalog;
    const struct service *s = catalog_find(c, part_of(series, 1));
    struct bytes name = part_of(series, 2);
    struct placement *p;

    if (!s || !bytes_starts(series, bytes_str("instance/")))
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        struct buf text = {0};

        slot_print(&text, &p->slot);
        if (bytes_equal(buf_bytes(&text), name)) {
            ret->service = s->id;
            ret->slot = arena_bytes(&l->mem, slot_bytes(&p->slot));
        }
        buf_deinit(&text);
    }
}

/* Counts the members that are alive and not drained. */
static uint32_t in_use(const struct context *c)
{
    uint32_t n = 0;

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m))
        n += m->state == MEMBER_STATE_ALIVE && !drains_has(&c->drains, &m->id);
    return n;
}

/* A lost host counts as replaced once the number of usable hosts has recovered, even if that host never returns. */
static void look_at_gone(const struct heal_look *l, const struct heal *known, struct patient *p)
{
    uint32_t now = in_use(&l->c->context);

    p->names.hosts = now + 1;
    if (known && known->row.hosts && now >= known->row.hosts)
        p->sight = (struct heal_sight){.how = HEAL_HEALTHY};
}

/* Whether a lost host is being replaced, which will add capacity. */
static bool host_comes(const struct heal_look *l)
{
    uint32_t i = 0;

    while (i < l->rows_n && (l->rows[i].row.state != HEAL_STATE_WORKING ||
                             !bytes_equal_str(l->rows[i].row.flow, "host-gone")))
        i++;
    return i < l->rows_n;
}

static void look_at_alert(struct heal_look *l, const struct alert *one,
                          const struct heal_flow *flow)
{
    const struct alert_row *row = &one->row;
    const struct heal *known = heal_rows_find(l->rows, l->rows_n, one->id);
    struct patient p = {.id = one->id, .flow = flow};

    if (row->over_ms && (!known || known->row.over_ms))
        return;
    p.names = (struct heal_row){.subject = row->subject, .node = row->node, .text = row->text};
    p.sight = (struct heal_sight){.how = row->over_ms ? HEAL_HEALTHY : HEAL_UNHEALTHY,
                                  .since_ms = row->over_ms};
    name_slot(l, row->series, &p.names);
    if (bytes_starts(row->series, bytes_str(RULE_GONE)))
        look_at_gone(l, known, &p);
    if (bytes_equal_str(row->rule, RULE_NO_ROOM))
        p.sight.waits = host_comes(l);
    heal_look_at(l, &p);
}

void heal_alerts(struct heal_look *l)
{
    const struct control *c = l->c;
    uint32_t n;
    const struct alert *all = alert_rows(l->t->state, &l->mem, &n);

    for (uint32_t i = 0; i < n; i++) {
        const struct heal_flow *flow = flow_of(&c->healing.flows, all[i].row.rule);

        if (flow &&
            facts_judges(&c->alerts.facts, &c->context, l->t, all[i].row.series, &all[i].row.node))
            look_at_alert(l, &all[i], flow);
    }
}
