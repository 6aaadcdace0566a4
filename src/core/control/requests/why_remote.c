#include "core/control/requests/why_remote.h"

#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/discovery.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/remote_calls.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/exports.h"
#include "core/control/federation/residency.h"
#include "core/control/network/attachment.h"

/* Names the residency rule that blocks the export, and the remote cluster's location. */
static void explain_residency(struct text_reply *l, const struct export_record *record,
                              const struct bridge *b)
{
    if (b->row.location.len)
        text_reply_add(l,
                       "the residency rule " BYTES_FMT " keeps it from " BYTES_FMT
                       ", which is in " BYTES_FMT,
                       BYTES_ARG(record->rule), BYTES_ARG(b->name), BYTES_ARG(b->row.location));
    else
        text_reply_add(l,
                       "the residency rule " BYTES_FMT " keeps it from " BYTES_FMT
                       ", which has no location: run `kith cluster place` there",
                       BYTES_ARG(record->rule), BYTES_ARG(b->name));
}

/* A mesh allow list never admits callers from another cluster (src/core/mesh/mesh_relay.c). */
static bool has_allow_list(const struct context *c, struct bytes service)
{
    const struct service *s = catalog_find(&c->catalog, service);
    const struct service_spec *spec = s ? serving_spec(&c->catalog, s) : NULL;

    return spec && spec->mesh.allow_n;
}

static void explain_exported(struct text_reply *l, const struct context *c, const struct turn *t,
                             struct bytes service, const struct export_record *record,
                             const struct bridge *b)
{
    if (!record->endpoints_n)
        text_reply_add(l, "none of its endpoints is healthy and has an exported port");
    else if (!bridge_state_is_up(t, c->catalog.members, b->name))
        text_reply_add(l,
                       "%u of its endpoints are exported, but " BYTES_FMT
                       " is not connected: that cluster uses the last state it received",
                       record->endpoints_n, BYTES_ARG(b->name));
    else if (has_allow_list(c, service))
        text_reply_add(
            l,
            BYTES_FMT
            " receives %u of its endpoints, but its calls through gateways are refused: `allow:` admits only services of this cluster",
            BYTES_ARG(b->name), record->endpoints_n);
    else if (!bridge_role_allows(&c->rolebook, b->name, ACCESS_PERMISSION_WRITE,
                                 OBJECT_KIND_SERVICE, service))
        text_reply_add(
            l,
            BYTES_FMT
            " receives %u of its endpoints, but its calls through gateways are refused: its role lacks write on service:" BYTES_FMT,
            BYTES_ARG(b->name), record->endpoints_n, BYTES_ARG(service));
    else
        text_reply_add(l, BYTES_FMT " receives %u of its endpoints: nothing blocks it",
                       BYTES_ARG(b->name), record->endpoints_n);
}

static void explain_export(struct text_reply *l, const struct endpoint_set *ep,
                           const struct context *c, const struct turn *t, struct bytes service,
                           const struct bridge *b)
{
    struct bytes bridge = b->name;
    struct residency_row rules;

    residency_read(t, &rules, &l->mem);
    struct export_record record = exports_explain(ep, c, b, &rules, service, &l->mem);

    if (record.rule.len)
        explain_residency(l, &record, b);
    else if (!record.allowed)
        text_reply_add(l,
                       "it is not exported to " BYTES_FMT ": add `export: " BYTES_FMT
                       "` to its file, or name it with --export when you create the bridge",
                       BYTES_ARG(bridge), BYTES_ARG(bridge));
    else if (!bridge_role_allows(&c->rolebook, bridge, ACCESS_PERMISSION_SEE, OBJECT_KIND_SERVICE,
                                 service))
        text_reply_add(l,
                       "it is exported, but the role " ROLEBOOK_BRIDGE BYTES_FMT
                       " lacks see on service:" BYTES_FMT,
                       BYTES_ARG(bridge), BYTES_ARG(service));
    else
        explain_exported(l, c, t, service, &record, b);
}

/* ---- a service of the other cluster ---- */

static bool has_caller(const struct catalog *c, const struct turn *t, struct bytes name,
                       struct arena *mem)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_is_active(c, s) ? serving_spec(c, s) : NULL;
        struct remote_calls calls =
            spec ? remote_calls_list(t, spec, mem) : (struct remote_calls){0};

        for (uint32_t i = 0; i < calls.count; i++) {
            if (bytes_equal(calls.items[i].name, name))
                return true;
        }
    }
    return false;
}

static void explain_callers(struct text_reply *l, const struct catalog *c, const struct turn *t,
                            struct bytes service, struct bytes name)
{
    const struct service *local = catalog_find(c, service);

    if (has_caller(c, t, name, &l->mem))
        text_reply_add(
            l,
            "the services that name it call it through the gateways, unless all their networks are internal");
    else
        text_reply_add(l,
                       "no service here names it: add `external_links: [" BYTES_FMT
                       "]` or ${mesh." BYTES_FMT "} to call it through the gateways",
                       BYTES_ARG(name), BYTES_ARG(name));
    if (local && spec_is_private(serving_spec(c, local)))
        text_reply_add(
            l, "a container must share a network with this cluster's " BYTES_FMT " to call it",
            BYTES_ARG(service));
}

/* Returns false if the other cluster does not export the service. */
static bool explain_import(struct text_reply *l, const struct context *c, const struct turn *t,
                           struct bytes service, struct bytes bridge)
{
    struct bytes name = bytes_str(
        arena_printf(&l->mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(service), BYTES_ARG(bridge)));
    struct remote_service s;
    uint32_t healthy = 0;

    if (!remote_lookup_read(t, name, &s, &l->mem))
        return false;
    for (uint32_t i = 0; i < s.endpoints_n; i++)
        healthy += s.endpoints[i].health != ENDPOINT_HEALTH_CRITICAL;
    text_reply_add(
        l, BYTES_FMT " exports its " BYTES_FMT " to this cluster, with %u healthy endpoint%s%s",
        BYTES_ARG(bridge), BYTES_ARG(service), healthy, healthy == 1 ? "" : "s",
        s.private_network ? " on a private network" : "");
    if (!bridge_state_is_up(t, c->catalog.members, bridge)) {
        text_reply_add(
            l,
            "calls through the gateways fail, because the bridge is down: run `kith host probe @" BYTES_FMT
            "`",
            BYTES_ARG(bridge));
    } else if (s.refuses_calls) {
        text_reply_add(
            l,
            BYTES_FMT
            " refuses calls through the gateways: the service has `allow:`, or the bridge's role there lacks write on it",
            BYTES_ARG(bridge));
    } else {
        explain_callers(l, &c->catalog, t, service, name);
        if (s.port)
            text_reply_add(
                l,
                "the gateways forward only to its TCP port %u; `kith host probe @" BYTES_FMT
                "` tests them",
                s.port, BYTES_ARG(bridge));
    }
    return true;
}

bool why_remote_explain(struct text_reply *l, const struct endpoint_set *ep,
                        const struct context *c, const struct turn *t, struct bytes service,
                        struct bytes bridge)
{
    struct lookup_service s;
    struct bridge b;

    if (!bridge_rows_find(t, bridge, &b, &l->mem))
        return false;
    bool is_local = discovery_find_service(ep, c, service, &s, &l->mem);

    if (is_local)
        explain_export(l, ep, c, t, service, &b);
    if (!explain_import(l, c, t, service, bridge) && !is_local)
        text_reply_add(l, "there is no service " BYTES_FMT " here, and " BYTES_FMT " %s",
                       BYTES_ARG(service), BYTES_ARG(bridge),
                       bridge_state_is_up(t, c->catalog.members, bridge)
                           ? "does not export one: run `kith debug why-not` there"
                           : "is not connected");
    return true;
}
