#ifndef KITH_CONTROL_MAY_LEAVE_H
#define KITH_CONTROL_MAY_LEAVE_H
/*
 * The one check before anything is sent to another cluster. An item may leave if the bridge or the service's own file
 * exports it and no residency rule forbids it. `stay: [EU]` allows clusters whose location is EU or inside it, such as
 * EU/DE, but not a cluster without a location. A rule overrides every export. Nothing in a drill is exported. The other
 * cluster's role may restrict more: bridge_permissions.h.
 *
 * The encoder (exports.h) takes a struct leaving, which only this module can create.
 */
#include "core/control/federation/bridge_rows.h"
#include "lib/base/arena.h"
#include "lib/base/pattern.h"

struct leaving;

/* `spec` is what its file says; NULL: it has none. Returns NULL when it may not; *ret_rule is the name of the rule that
 * keeps it, empty when it is not exported at all. The result is in mem. */
const struct leaving *may_leave(struct bytes service, const struct service_spec *spec,
                                const struct bridge *to, const struct residency_row *rules,
                                struct bytes *ret_rule, struct arena *mem);
/* A copy of a service, or of a key, for a cluster that stands by for it (copies.h): it goes unless a residency rule
 * keeps it. Returns the name of that rule; empty: none does. */
struct bytes may_leave_copy_rule(struct bytes service, struct bytes key, const struct bridge *to,
                                 const struct residency_row *rules);
/* Its own file exports it to that bridge. */
bool may_leave_by_file(const struct service_spec *spec, struct bytes bridge);
/* Keys that the other cluster may read. */
bool may_leave_key(struct bytes key, const struct bridge *to, const struct residency_row *rules);
/* The residency rule that keeps a stream or queue of the message bus from that cluster; empty: none does. */
struct bytes may_leave_messages_rule(struct bytes name, const struct bridge *to,
                                     const struct residency_row *rules);
/* One that this cluster exports there, as a queue or as a stream. */
bool may_leave_messages(struct bytes name, bool queue, const struct bridge *to,
                        const struct residency_row *rules);
/* Of topics: looked up once for many messages. */
struct leaving_topics { /* a zeroed one lets nothing go */
    struct pattern *out, *kept;
    uint32_t out_n, kept_n;
};
void may_leave_topics(const struct bridge *to, const struct residency_row *rules,
                      struct leaving_topics *ret, struct arena *mem);
bool may_leave_topic(const struct leaving_topics *l, const struct topic *topic);
/* The residency rule that keeps a topic from that cluster; empty: none does. */
struct bytes may_leave_topic_rule(const struct topic *topic, const struct bridge *to,
                                  const struct residency_row *rules);
struct bytes leaving_service(const struct leaving *l);

#endif
