#ifndef KITH_CONTROL_EGRESS_AUDIT_H
#define KITH_CONTROL_EGRESS_AUDIT_H
/*
 * Records in the audit log the data that this host sends to a remote cluster, and the data that the egress policy
 * withholds. Does nothing while the audit log is off.
 *
 * A withheld message or key read is recorded each time. A service, or a part of a realm (failover group), is withheld
 * continuously. It is recorded when the withholding starts, when the log is turned on, and once a day, so that every
 * report includes it.
 */
#include "core/control/audit/transfer_log.h"
#include "core/control/federation/bridge_rows.h"

#define EGRESS_AUDIT_REPEAT (24 * KITH_HOUR)
/* Replaces the rule name if the other cluster's role withholds an item (bridge_permissions.h). */
#define EGRESS_AUDIT_ROLE "its role"

struct context;

/* When continuously withheld items were last recorded. Zeroed is valid. */
struct egress_audit_state {
    uint64_t digest;
    int64_t settings_changed_ms;
    kith_time repeat_at_us;
};

bool egress_audit_is_on(const struct context *c);
/* Whether the withheld items with this digest must be recorded now. If so, updates *s. */
bool egress_audit_is_due(struct egress_audit_state *s, const struct context *c,
                         const struct turn *t, uint64_t digest);

/* Records an item, filling in its cluster and location. For a withheld item, `rule` is the name of a residency rule,
 * EGRESS_AUDIT_ROLE, or empty if the item is not exported. */
void egress_audit_record(const struct context *c, const struct turn *t, const struct bridge *to,
                         struct transfer_log_item item);

#endif
