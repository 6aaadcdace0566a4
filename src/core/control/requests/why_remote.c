#include "core/control/requests/why_remote.h"

#include "core/control/endpoints/discovery.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/exports.h"
#include "core/control/federation/residency.h"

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
    const struct service_spec *spec = s ? service_spec(&c->catalog, s) : NULL;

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

bool why_remote_explain(struct text_reply *l, const struct endpoint_set *ep,
                        const struct context *c, const struct turn *t, struct bytes service,
                        struct bytes bridge)
{
    struct residency_row rules;
    struct lookup_service s;
    struct bridge b;

    if (!bridge_rows_find(t, bridge, &b, &l->mem))
        return false;
    residency_read(t, &rules, &l->mem);
    struct export_record record = exports_explain(ep, c, &b, &rules, service, &l->mem);

    if (!discovery_find_service(ep, c, service, &s, &l->mem))
        text_reply_add(l, "there is no service " BYTES_FMT " here", BYTES_ARG(service));
    else if (record.rule.len)
        explain_residency(l, &record, &b);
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
        explain_exported(l, c, t, service, &record, &b);
    return true;
}
