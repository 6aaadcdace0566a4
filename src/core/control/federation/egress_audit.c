#include "core/control/federation/egress_audit.h"

#include "core/control/audit/audit.h"
#include "core/control/common/context.h"

bool egress_audit_is_on(const struct context *c)
{
    return c->audit->settings.enabled;
}

bool egress_audit_is_due(struct egress_audit_state *s, const struct context *c,
                         const struct turn *t, uint64_t digest)
{
    int64_t settings_ms = c->audit->settings.changed_ms;

    if (!egress_audit_is_on(c) || (s->digest == digest && s->settings_changed_ms == settings_ms &&
                                   t->now_us < s->repeat_at_us))
        return false;
    *s = (struct egress_audit_state){digest, settings_ms, t->now_us + EGRESS_AUDIT_REPEAT};
    return true;
}

void egress_audit_record(const struct context *c, const struct turn *t, const struct bridge *to,
                         struct transfer_log_item item)
{
    struct buf rule = {0};

    if (!egress_audit_is_on(c))
        return;
    if (item.withheld && !bytes_equal_str(item.rule, EGRESS_AUDIT_ROLE)) {
        buf_str(&rule, item.rule.len ? "residency " : "not exported");
        buf_append(&rule, item.rule.data, item.rule.len);
        item.rule = buf_bytes(&rule);
    }
    item.cluster = to->name;
    item.location = to->row.location;
    transfer_log_add(&c->audit->transfers, t->now_us, &item);
    buf_deinit(&rule);
}
