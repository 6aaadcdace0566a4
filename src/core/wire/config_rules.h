#ifndef KITH_WIRE_CONFIG_RULES_H
#define KITH_WIRE_CONFIG_RULES_H
/*
 * Which values of a service can be written into the configuration of HAProxy and NATS, and into /etc/hosts. Service
 * files and the daemon apply the same rules, because a client need not send a file.
 */
#include "core/wire/gen/service.h"

#define CONFIG_RULES_STATUS_MIN 200
#define CONFIG_RULES_STATUS_MAX 599
#define CONFIG_RULES_DAY_MS     86400000u /* the maximum of fallback.stale and answer_timeout */

/* Each returns false and appends the reason to *why if a value is invalid. */
bool config_rules_check(const struct service_spec *spec, struct buf *why); /* all rules */
bool config_rules_check_bus(const struct service_spec *spec, struct buf *why);
/* Does not check the path. */
bool config_rules_check_ingress(const struct mesh_spec *mesh, struct buf *why);

/* The name of a header or cookie: letters, digits, '-', '_' and '.'. */
bool config_rules_is_token(struct bytes text);
/* These validate the host name and the path of an ingress. A wildcard is `*.` before at least two labels. */
bool config_rules_is_host(struct bytes text);
/* Also accepts INGRESS_ANY_NAME. */
bool config_rules_is_route_host(struct bytes text);
bool config_rules_is_path(struct bytes text);
/* Whether the name or the path has a character that hosts below feature level 4 do not route. */
bool config_rules_is_new_route(const struct mesh_spec *mesh);
/* Whether the service is autoscaled by its requests, or by their latency. */
bool config_rules_scales_by_requests(const struct service_spec *spec);
/* Whether the service scales to zero, and has a published port that stays open meanwhile. */
bool config_rules_wakes_by_port(const struct service_spec *spec);
/* Whether a request or a job can start the service after it has scaled to zero. */
bool config_rules_can_wake(const struct service_spec *spec);

/* The value of fallback.type without the white space around it; empty if no header can have that value. */
struct bytes config_rules_content_type(struct bytes type);

#endif
