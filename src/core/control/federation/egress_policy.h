#ifndef KITH_CONTROL_EGRESS_POLICY_H
#define KITH_CONTROL_EGRESS_POLICY_H
/*
 * The egress policy, checked before anything is sent to another cluster. An item may leave if the bridge or the
 * service's own file exports it and no residency (data location) rule forbids it. `stay: [EU]` allows clusters whose
 * location is EU or inside it, such as EU/DE, but not a cluster without a location. A rule overrides every export. The
 * services and keys of a drill (failover test) are never exported. The other cluster's role may restrict more:
 * bridge_permissions.h.
 *
 * The encoder (exports.h) takes a struct export_permit, which only this module can create.
 */
#include "core/control/federation/bridge_rows.h"
#include "lib/base/arena.h"
#include "lib/base/pattern.h"

struct export_permit;

/* Returns a proof, in mem, that the service may be exported, or NULL. Then *ret_rule names the residency rule that
 * withholds it, or is empty if it is not exported at all. `spec` is NULL for a service without a specification. */
const struct export_permit *egress_permit_service(struct bytes service,
                                                  const struct service_spec *spec,
                                                  const struct bridge *to,
                                                  const struct residency_row *rules,
                                                  struct bytes *ret_rule, struct arena *mem);
/* These return the name of the residency rule that forbids sending the item to the cluster, such as the standby of
 * its realm (realm_snapshot.h); empty if there is none. A rule that selects a stack covers its services. A volume is
 * covered by the rules of its owner, which is `stack` or `service`; either may be empty. `spec` may be NULL. */
struct bytes egress_find_service_rule(struct bytes service, const struct service_spec *spec,
                                      const struct bridge *to, const struct residency_row *rules);
struct bytes egress_find_stack_rule(struct bytes stack, const struct bridge *to,
                                    const struct residency_row *rules);
struct bytes egress_find_volume_rule(struct bytes volume, struct bytes stack, struct bytes service,
                                     const struct bridge *to, const struct residency_row *rules);
struct bytes egress_find_key_rule(struct bytes key, const struct bridge *to,
                                  const struct residency_row *rules);
/* Returns a rule that would no longer select the service after a rename; empty if there is none. */
struct bytes egress_find_evaded_rule(struct bytes service, struct bytes new_name,
                                     const struct residency_row *rules);
/* Whether the service's own specification exports it to the bridge. */
bool egress_spec_exports_to(const struct service_spec *spec, struct bytes bridge);
/* Whether the key is exported to the other cluster, and not withheld. */
bool egress_allows_key(struct bytes key, const struct bridge *to,
                       const struct residency_row *rules);
/* Returns the residency rule that withholds a stream or queue of the message bus from the cluster, or an empty
 * string. */
struct bytes egress_find_bus_rule(struct bytes name, const struct bridge *to,
                                  const struct residency_row *rules);
/* Whether the queue or stream is exported to the cluster, and not withheld. */
bool egress_allows_stream(struct bytes name, bool queue, const struct bridge *to,
                          const struct residency_row *rules);
/* The parsed topic patterns of a bridge, built once for many messages. */
struct egress_topics { /* A zeroed struct allows nothing. */
    struct pattern *exported, *withheld;
    uint32_t exported_n, withheld_n;
};
void egress_parse_topics(const struct bridge *to, const struct residency_row *rules,
                         struct egress_topics *ret, struct arena *mem);
bool egress_allows_topic(const struct egress_topics *topics, const struct topic *topic);
/* Returns the residency rule that withholds a topic from the cluster, or an empty string. */
struct bytes egress_find_topic_rule(const struct topic *topic, const struct bridge *to,
                                    const struct residency_row *rules);
struct bytes export_permit_name(const struct export_permit *permit);

#endif
