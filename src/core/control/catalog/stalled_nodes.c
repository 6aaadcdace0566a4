#include "core/control/catalog/stalled_nodes.h"

static uint32_t find_index(const struct stalled_nodes *s, const struct ulid *node)
{
    uint32_t i = 0;

    while (i < s->n && !ulid_equal(&s->nodes[i], node))
        i++;
    return i;
}

bool stalled_nodes_has(const struct stalled_nodes *s, const struct members *members,
                       const struct ulid *node)
{
    return s->n > 0 && find_index(s, node) < s->n && s->n < members_alive_count(members);
}

static bool reports_stall(const struct members *members, const struct loads *loads,
                          const struct ulid *node, kith_time now_us)
{
    const struct member *m = members_get(members, node);

    return m && m->state == MEMBER_STATE_ALIVE && loads_host_is_stalled(loads, node, now_us);
}

bool stalled_nodes_update(struct stalled_nodes *s, const struct members *members,
                          const struct loads *loads, kith_time now_us, struct ulid *ret)
{
    for (uint32_t i = 0; i < s->n; i++) {
        if (reports_stall(members, loads, &s->nodes[i], now_us))
            continue;
        *ret = s->nodes[i];
        s->nodes[i] = s->nodes[--s->n];
        return true;
    }
    if (!loads_any_stalled(loads, now_us))
        return false;
    for (const struct member *m = members_first(members); m && s->n < STALLED_NODES_MAX;
         m = members_next(members, m)) {
        if (find_index(s, &m->id) < s->n || !reports_stall(members, loads, &m->id, now_us))
            continue;
        *ret = s->nodes[s->n++] = m->id;
        return true;
    }
    return false;
}
