#include "core/control/requests/why_memory.h"

#include "core/control/alerts/alert_rows.h"

static bool has_victim_on(const struct service *s, const struct instance *only,
                          const struct ulid *node, struct arena *mem)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if ((!only || i == only) && ulid_equal(instance_node(i), node) &&
            instance_decode(i, mem)->host_oom)
            return true;
    }
    return false;
}

void why_memory_explain(struct text_reply *l, const struct catalog *c,
                        const struct authority_subject *who, const struct service *s,
                        const struct instance *only)
{
    uint32_t count;

    if (who && !authority_allows(who, ACCESS_PERMISSION_SEE,
                                 authority_wildcard(OBJECT_KIND_CLUSTER), /* why= */ NULL))
        return;
    const struct alert *alerts = alert_rows_load(c->state, &l->mem, &count);

    for (uint32_t k = 0; k < count; k++) {
        const struct alert_row *row = &alerts[k].row;

        if (bytes_equal_str(row->series, "kith/out_of_memory") &&
            has_victim_on(s, only, &row->node, &l->mem))
            text_reply_add(l, "%s: " BYTES_FMT, row->resolved_ms ? "resolved alert" : "alert",
                           BYTES_ARG(row->text));
    }
}
