#include "core/control/federation/bridge_permissions.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/common/context.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/residency.h"

bool bridge_role_allows(const struct rolebook *roles, struct bytes bridge,
                        enum access_permission permission, enum object_kind kind, struct bytes name)
{
    struct authority_subject subject;

    rolebook_bridge_subject(roles, bridge, &subject);
    return authority_allows(&subject, permission, authority_object(kind, name), /* why= */ NULL);
}

bool bridge_role_allows_remote(const struct rolebook *roles, struct bytes bridge,
                               enum access_permission permission, enum object_kind kind,
                               struct bytes name)
{
    struct authority_subject subject;
    struct buf local_name = {0};

    if (rolebook_bridge_subject(roles, bridge,
                                &subject)) /* The default role treats all names alike. */
        buf_printf(&local_name, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(bridge));
    bool allowed =
        authority_allows(&subject, permission, authority_object(kind, buf_bytes(&local_name)),
                         /* why= */ NULL);

    buf_deinit(&local_name);
    return allowed;
}

/* ---- explaining a decision ---- */

struct access_query {
    const struct context *context;
    const struct bridge *bridge;
    enum access_permission permission;
    struct access_object object;
    struct residency_row rules;
    struct arena mem;
};

/* Whether the bridge would carry the object, regardless of roles. This must agree with the checks that enforce it. */
enum egress_status {
    EXPORT_UNSUPPORTED,
    EXPORT_NOT_LISTED,
    EXPORT_WITHHELD,
    EXPORT_ALLOWED,
    EXPORT_REMOTE_OWNED
};

static enum egress_status to_egress_status(bool exported, bool egress_allowed)
{
    return egress_allowed ? EXPORT_ALLOWED : exported ? EXPORT_WITHHELD : EXPORT_NOT_LISTED;
}

static const struct service_spec *find_spec(const struct access_query *q)
{
    const struct service *s = catalog_find(&q->context->catalog, q->object.name);

    return s ? startable_spec(&q->context->catalog, s) : NULL;
}

static enum egress_status get_service_export(struct access_query *q)
{
    const struct service_spec *spec = find_spec(q);
    struct bytes rule;

    if (q->permission != ACCESS_PERMISSION_SEE && q->permission != ACCESS_PERMISSION_WRITE)
        return EXPORT_UNSUPPORTED;
    bool egress_allowed =
        egress_permit_service(q->object.name, spec, q->bridge, &q->rules, &rule, &q->mem) != NULL;

    return to_egress_status(rule.len > 0, egress_allowed);
}

static enum egress_status get_topic_export(struct access_query *q)
{
    struct egress_topics all, permitted;
    struct topic topic;

    if (q->permission > ACCESS_PERMISSION_READ || topic_split(&topic, q->object.name))
        return EXPORT_UNSUPPORTED;
    egress_parse_topics(q->bridge, &(struct residency_row){0}, &all, &q->mem);
    egress_parse_topics(q->bridge, &q->rules, &permitted, &q->mem);
    return to_egress_status(egress_allows_topic(&all, &topic),
                            egress_allows_topic(&permitted, &topic));
}

/* Evaluates the egress policy with and without the residency rules, to distinguish "withheld" from "not exported". */
static enum egress_status get_object_export(struct access_query *q)
{
    static const struct residency_row no_rules;
    struct bytes name = q->object.name, bare_name;
    bool is_write = q->permission == ACCESS_PERMISSION_WRITE;

    if (q->permission > ACCESS_PERMISSION_WRITE)
        return EXPORT_UNSUPPORTED;
    if (pattern_strip_cluster(name, q->bridge->name, &bare_name) &&
        q->object.kind == OBJECT_KIND_TOPIC)
        return is_write ? EXPORT_REMOTE_OWNED : EXPORT_UNSUPPORTED;
    switch (q->object.kind) {
    case OBJECT_KIND_SERVICE:
        return get_service_export(q);
    case OBJECT_KIND_TOPIC:
        return get_topic_export(q);
    case OBJECT_KIND_KEY:
        return is_write ? EXPORT_UNSUPPORTED
                        : to_egress_status(egress_allows_key(name, q->bridge, &no_rules),
                                           egress_allows_key(name, q->bridge, &q->rules));
    case OBJECT_KIND_STREAM:
        if (!pattern_strip_cluster(name, q->bridge->name, &bare_name))
            return to_egress_status(egress_allows_stream(name, is_write, q->bridge, &no_rules),
                                    egress_allows_stream(name, is_write, q->bridge, &q->rules));
        return !is_write && (egress_find_bus_rule(name, q->bridge, &q->rules).len ||
                             egress_find_bus_rule(bare_name, q->bridge, &q->rules).len)
                   ? EXPORT_WITHHELD
                   : EXPORT_REMOTE_OWNED;
    default:
        return EXPORT_UNSUPPORTED;
    }
}

static bool is_in_realm(const struct access_query *q, const struct realm_row *r)
{
    struct bytes name = q->object.name;

    switch (q->object.kind) {
    case OBJECT_KIND_SERVICE:
        return q->permission <= ACCESS_PERMISSION_RUN && realm_has_service(r, name) &&
               !egress_find_service_rule(name, find_spec(q), q->bridge, &q->rules).len;
    case OBJECT_KIND_KEY:
        return q->permission <= ACCESS_PERMISSION_WRITE &&
               prefixes_match(r->keys, r->keys_n, name) &&
               !egress_find_key_rule(name, q->bridge, &q->rules).len;
    case OBJECT_KIND_STREAM:
        return q->permission <= ACCESS_PERMISSION_WRITE &&
               patterns_match(r->queues, r->queues_n, name) &&
               !egress_find_bus_rule(name, q->bridge, &q->rules).len;
    default:
        return false;
    }
}

/* Returns the name of a realm that grants the permission, or an empty string. A standby cluster may read its copy;
 * the active cluster may also write. */
static struct bytes find_granting_realm(struct access_query *q, const struct turn *t)
{
    struct row row = {0};
    struct realm realm;

    while (realm_rows_next(t->state, &row, &realm, &q->mem)) {
        if (bytes_equal(realm.row.bridge, q->bridge->name) && is_in_realm(q, &realm.row) &&
            (q->permission <= ACCESS_PERMISSION_READ || !realm.row.active))
            return realm.name;
    }
    return (struct bytes){0};
}

static const char *const egress_status_texts[] = {
    [EXPORT_UNSUPPORTED] = "that cannot be exported over a bridge",
    [EXPORT_NOT_LISTED] = "it is not exported to that cluster",
    [EXPORT_WITHHELD] = "a residency rule keeps it here",
    [EXPORT_ALLOWED] = "it is exported to that cluster, and no role restricts it",
    [EXPORT_REMOTE_OWNED] = "it belongs to that cluster, and no role restricts it",
};

void bridge_permissions_explain(const struct context *c, const struct turn *t,
                                const struct bridge *bridge, const struct access_rule *need,
                                struct authority_verdict *ret, struct buf *text)
{
    struct access_query q = {
        .context = c, .bridge = bridge, .permission = need->permission, .object = need->object};
    struct authority_subject subject;

    residency_read(t, &q.rules, &q.mem);
    struct bytes realm = find_granting_realm(&q, t);
    enum egress_status status = get_object_export(&q);

    *ret = (struct authority_verdict){.allowed = realm.len || status >= EXPORT_ALLOWED};
    if (!realm.len && ret->allowed &&
        rolebook_bridge_subject(&c->rolebook, bridge->name, &subject)) {
        authority_allows(&subject, need->permission, need->object, ret);
        access_explain(text, &subject, need, ret);
    } else {
        buf_printf(text, ROLEBOOK_BRIDGE BYTES_FMT " %s ", BYTES_ARG(bridge->name),
                   ret->allowed ? "has" : "lacks");
        access_print_rule(text, need);
        if (realm.len)
            buf_printf(text, ": it shares the realm " BYTES_FMT, BYTES_ARG(realm));
        else
            buf_printf(text, ": %s", egress_status_texts[status]);
    }
    arena_deinit(&q.mem);
}
