#ifndef KITH_CONSUL_CONSUL_H
#define KITH_CONSUL_CONSUL_H
/*
 * The service discovery and key-value parts of Consul's HTTP API. Source: Consul's API documentation, 1.15. Each
 * handler is named after its URL path, and takes an exchange: one request and its response. Reads are served from the
 * HTTP thread's copies of the services and members (the directory) and of the keys (the key cache). Most unsupported
 * features are rejected with an error.
 *
 * Responses list only services on live hosts. Consul keeps the services of a failed node and marks them critical; here
 * they disappear, and return with their host.
 */
#include "api/http/exchange.h"

/* Reads. */
void consul_health_service(struct exchange *x);
void consul_health_checks(struct exchange *x);
void consul_health_node(struct exchange *x);
/* All checks, or those that are passing, warning or critical. */
void consul_health_state(struct exchange *x);
void consul_catalog_node(struct exchange *x);
void consul_catalog_services(struct exchange *x);
void consul_catalog_service(struct exchange *x);
void consul_catalog_nodes(struct exchange *x);
void consul_catalog_node_services(struct exchange *x);
void consul_catalog_datacenters(struct exchange *x);
void consul_agent_self(struct exchange *x);
void consul_agent_version(struct exchange *x);
void consul_agent_monitor(struct exchange *x);
void consul_agent_members(struct exchange *x);
void consul_agent_services(struct exchange *x);
void consul_agent_service(struct exchange *x);
void consul_agent_checks(struct exchange *x);
void consul_agent_host(struct exchange *x);
/* The worst health of the local instances with a name or ID, as the status: 200 passing, 429 warning, 503 critical. */
void consul_health_by_name(struct exchange *x);
void consul_health_by_id(struct exchange *x);
/* Kith has no leader. This reports the local host, which accepts every request. */
void consul_status_leader(struct exchange *x);
void consul_status_peers(struct exchange *x);

void consul_event_list(struct exchange *x);

/* Prepared queries: query.c. */
void consul_query_list(struct exchange *x);
void consul_query_get(struct exchange *x);
void consul_query_execute(struct exchange *x);
void consul_query_explain(struct exchange *x);
void consul_query_create(struct exchange *x);
void consul_query_update(struct exchange *x);
void consul_query_delete(struct exchange *x);

void consul_kv_get(struct exchange *x);
void consul_session_list(struct exchange *x);
void consul_session_info(struct exchange *x);
void consul_session_node(struct exchange *x);

/* Changes. */
void consul_event_fire(struct exchange *x);
void consul_agent_reload(struct exchange *x);
void consul_agent_join(struct exchange *x);
void consul_agent_leave(struct exchange *x);
void consul_agent_force_leave(struct exchange *x);
void consul_kv_put(struct exchange *x);
void consul_kv_delete(struct exchange *x);
void consul_txn(struct exchange *x);
void consul_session_create(struct exchange *x);
void consul_session_destroy(struct exchange *x);
void consul_session_renew(struct exchange *x);
void consul_service_register(struct exchange *x);
void consul_service_deregister(struct exchange *x);
void consul_check_pass(struct exchange *x);
void consul_check_warn(struct exchange *x);
void consul_check_fail(struct exchange *x);
void consul_check_update(struct exchange *x);
void consul_check_register(struct exchange *x);
void consul_check_deregister(struct exchange *x);
void consul_agent_maintenance(struct exchange *x);
void consul_service_maintenance(struct exchange *x);
void consul_catalog_register(struct exchange *x);
void consul_catalog_deregister(struct exchange *x);

/* Responds to unsupported ACL endpoints with 401 and an explanation, for any method. */
void consul_refuse_acl(struct exchange *x);

#endif
