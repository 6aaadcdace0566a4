#include "api/consul/consul_routes.h"

#include "api/consul/acl.h"
#include "api/consul/consul.h"
#include "lib/base/json_writer.h"

/* ---- the parts of Consul that Kith does not implement ---- */

void consul_refuse_acl(struct exchange *x)
{
    /* Mimics Consul with ACLs disabled, a response that its clients recognize. */
    response_error(x, 401, "not_allowed",
                   "ACL support disabled for this: Kith has tokens, policies, roles and login, and "
                   "`kith auth issuer apply` for auth methods");
}

static const struct {
    const char *part, *why; /* `part` is the first path segment after /v1 */
} reasons[] = {
    {"coordinate", "Kith reports round-trip times, not coordinates: GET /api/v1/members/NODE/rtt"},
    {"operator", "Kith has no leader and no Raft, so the operator endpoints do not apply"},
    {"snapshot", "Kith's backups have their own format: POST /api/v1/backup"},
    {"peering", "this cluster is one datacenter and has no peers"},
    {"peerings", "this cluster is one datacenter and has no peers"},
    {"exported-services", "this cluster is one datacenter and has no peers"},
    {"imported-services", "this cluster is one datacenter and has no peers"},
    {"internal", "this path belongs to Consul's UI: Kith's dashboard is at /"},
};

static void refuse_unsupported(struct exchange *x)
{
    const char *why = "Kith does not implement Consul's service mesh API: no proxies, intentions "
                      "or configuration entries";

    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        if (bytes_equal_str(x->target.segments[1], reasons[i].part))
            why = reasons[i].why;
    }
    response_error(x, 501, "absent", "%s", why);
}

/* Lists the instances that are in Consul's service mesh or behind its gateways: there are none. */
static void respond_no_mesh(struct exchange *x)
{
    if (exchange_await_change(x, directory_resource(&x->hub->directory, x->match.args[0])))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    json_close(out, ']');
}

/* ---- the routes ---- */

#define METHODS_ALL (METHOD_GET | METHOD_PUT | METHOD_POST | METHOD_DELETE)

static const struct route routes[] = {
    {METHOD_GET, ROUTE_READS, "/v1/health/service/:", consul_health_service, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/health/checks/:", consul_health_checks, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/health/node/:", consul_health_node, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/health/state/:", consul_health_state, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/node/:", consul_catalog_node, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/node-services/:", consul_catalog_node_services,
     ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/services", consul_catalog_services, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/service/:", consul_catalog_service, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/nodes", consul_catalog_nodes, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/datacenters", consul_catalog_datacenters,
     ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/health/connect/:", respond_no_mesh, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/health/ingress/:", respond_no_mesh, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/connect/:", respond_no_mesh, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/catalog/gateway-services/:", respond_no_mesh, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/self", consul_agent_self, ROUTE_ON_HOST(SEE, AGENT)},
    {METHOD_GET, ROUTE_READS, "/v1/agent/version", consul_agent_version, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/monitor", consul_agent_monitor,
     ROUTE_ON_HOST(READ, AGENT)},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/reload", consul_agent_reload,
     ROUTE_ON_HOST(WRITE, AGENT)},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/token/:", consul_refuse_acl,
     ROUTE_ON_HOST(WRITE, AGENT)},
    {METHODS_ALL, ROUTE_READS, "/v1/agent/connect/*", refuse_unsupported, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/members", consul_agent_members, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/services", consul_agent_services, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/checks", consul_agent_checks, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/host", consul_agent_host, ROUTE_ON_HOST(SEE, AGENT)},
    {METHOD_GET, ROUTE_READS, "/v1/agent/health/service/name/:", consul_health_by_name,
     ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/health/service/id/:", consul_health_by_id,
     ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/agent/service/:", consul_agent_service, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/check/update/:", consul_check_update, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/check/register", consul_check_register, ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES,
     "/v1/agent/check/deregister/:", consul_check_deregister, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/maintenance", consul_agent_maintenance, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/service/maintenance/:", consul_service_maintenance,
     ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/catalog/register", consul_catalog_register, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/catalog/deregister", consul_catalog_deregister,
     ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/service/register", consul_service_register,
     ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES,
     "/v1/agent/service/deregister/:", consul_service_deregister, ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES, "/v1/agent/check/pass/:", consul_check_pass,
     ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES, "/v1/agent/check/warn/:", consul_check_warn,
     ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES, "/v1/agent/check/fail/:", consul_check_fail,
     ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES, "/v1/agent/join/:", consul_agent_join,
     ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/agent/leave", consul_agent_leave, ROUTE_UNCHECKED},
    {METHOD_GET | METHOD_PUT, ROUTE_CHANGES, "/v1/agent/force-leave/:", consul_agent_force_leave,
     ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/event/fire/:", consul_event_fire, .opaque = true,
     ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/event/list", consul_event_list, .opaque = true, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/kv/*", consul_kv_get, .opaque = true, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/kv/*", consul_kv_put, .opaque = true, ROUTE_UNCHECKED},
    {METHOD_DELETE, ROUTE_CHANGES, "/v1/kv/*", consul_kv_delete, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/txn", consul_txn, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/session/create", consul_session_create, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/session/destroy/:", consul_session_destroy, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/session/renew/:", consul_session_renew, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/session/info/:", consul_session_info, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/session/node/:", consul_session_node, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/session/list", consul_session_list, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/bootstrap", acl_bootstrap, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/tokens", acl_token_list, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/token", acl_token_create, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/token/self", acl_token_self, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/token/:", acl_token_get, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/token/:", acl_token_update, ROUTE_UNCHECKED},
    {METHOD_DELETE, ROUTE_CHANGES, "/v1/acl/token/:", acl_token_delete, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/token/:/clone", acl_token_clone, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/policies", acl_list, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/policy", acl_put, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/policy/name/:", acl_get_named, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/policy/:", acl_get, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/policy/:", acl_put, ROUTE_UNCHECKED},
    {METHOD_DELETE, ROUTE_CHANGES, "/v1/acl/policy/:", acl_delete, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/roles", acl_list, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/role", acl_put, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/role/name/:", acl_get_named, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_SECRETS, "/v1/acl/role/:", acl_get, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/acl/role/:", acl_put, ROUTE_UNCHECKED},
    {METHOD_DELETE, ROUTE_CHANGES, "/v1/acl/role/:", acl_delete, ROUTE_UNCHECKED},
    {METHOD_POST, ROUTE_OPEN, "/v1/acl/login", acl_login, ROUTE_UNCHECKED},
    {METHOD_POST, ROUTE_CHANGES, "/v1/acl/logout", acl_logout, ROUTE_UNCHECKED},
    {METHODS_ALL, ROUTE_READS, "/v1/acl/*", consul_refuse_acl, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/query", consul_query_list, ROUTE_UNCHECKED},
    {METHOD_POST, ROUTE_CHANGES, "/v1/query", consul_query_create, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/query/:", consul_query_get, ROUTE_UNCHECKED},
    {METHOD_PUT, ROUTE_CHANGES, "/v1/query/:", consul_query_update, ROUTE_UNCHECKED},
    {METHOD_DELETE, ROUTE_CHANGES, "/v1/query/:", consul_query_delete, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/query/:/execute", consul_query_execute, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/query/:/explain", consul_query_explain, ROUTE_UNCHECKED},
    {METHODS_ALL, ROUTE_READS, "/v1/coordinate/*", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/operator/*", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/connect/*", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/config", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/config/*", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/discovery-chain/:", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/exported-services", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/imported-services", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/peerings", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/peering/*", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/internal/*", refuse_unsupported, ROUTE_ADMIN},
    {METHODS_ALL, ROUTE_READS, "/v1/snapshot", refuse_unsupported, ROUTE_ADMIN},
    {METHOD_GET, ROUTE_READS, "/v1/status/leader", consul_status_leader, ROUTE_UNCHECKED},
    {METHOD_GET, ROUTE_READS, "/v1/status/peers", consul_status_peers, ROUTE_UNCHECKED},
};

const struct route_table consul_routes = {routes, sizeof(routes) / sizeof(routes[0])};
