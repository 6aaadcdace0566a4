#include "core/control/federation/bridge_permissions.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/common/context.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"

bool bridge_role_allows(const struct rolebook *roles, struct bytes bridge,
                        enum access_right permission, enum object_kind kind, struct bytes name)
{
    struct authority_subject who;

    rolebook_bridge_subject(roles, bridge, &who);
    return authority_allows(&who, permission, authority_object(kind, name), /* why= */ NULL);
}

bool bridge_role_allows_remote(const struct rolebook *roles, struct bytes bridge,
                               enum access_right permission, enum object_kind kind,
                               struct bytes name)
{
    struct authority_subject who;
    struct buf local_name = {0};

    if (rolebook_bridge_subject(roles, bridge, &who)) /* The default role treats all names alike. */
        buf_printf(&local_name, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(bridge));
    bool allowed =
        authority_allows(&who, permission, authority_object(kind, buf_bytes(&local_name)),
                         /* why= */ NULL);

    buf_deinit(&local_name);
    return allowed;
}

/* ---- explaining a decision ---- */

struct access_query {
    const struct context *context;
    const struct bridge *bridge;
    enum access_right permission;
    struct access_object on;
    struct residency_row rules;
    struct arena mem;
};

/* Whether the bridge would carry the object, regardless of roles. This must agree with the checks that enforce it. */
enum offer { OFFER_NEVER, OFFER_NOT_EXPORTED, OFFER_WITHHELD, OFFER_EXPORTED, OFFER_REMOTE_OWNED };

static enum offer offer_of(bool exported, bool leaves)
{
    return leaves ? OFFER_EXPORTED : exported ? OFFER_WITHHELD : OFFER_NOT_EXPORTED;
}

static enum offer get_service_offer(struct access_query *q)
{
    const struct service *s = catalog_find(&q->context->catalog, q->on.name);
    const struct service_spec *spec = s ? service_spec(&q->context->catalog, s) : NULL;
    struct bytes rule;

    if (q->permission != ACCESS_RIGHT_SEE && q->permission != ACCESS_RIGHT_WRITE)
        return OFFER_NEVER;
    bool leaves = may_leave(q->on.name, spec, q->bridge, &q->rules, &rule, &q->mem) != NULL;

    return offer_of(rule.len > 0, leaves);
}

static enum offer get_topic_offer(struct access_query *q)
{
    struct egress_topics all, leaving;
    struct topic topic;

    if (q->permission > ACCESS_RIGHT_READ || topic_split(&topic, q->on.name))
        return OFFER_NEVER;
    may_leave_parse_topics(q->bridge, &(struct residency_row){0}, &all, &q->mem);
    may_leave_parse_topics(q->bridge, &q->rules, &leaving, &q->mem);
    return offer_of(may_leave_topic(&all, &topic), may_leave_topic(&leaving, &topic));
}

/* Evaluates the egress policy with and without the residency rules, to distinguish "withheld" from "not exported". */
static enum offer get_object_offer(struct access_query *q)
{
    static const struct residency_row none;
    struct bytes name = q->on.name, bare;
    bool is_write = q->permission == ACCESS_RIGHT_WRITE;

    if (q->permission > ACCESS_RIGHT_WRITE)
        return OFFER_NEVER;
    if (pattern_strip_cluster(name, q->bridge->name, &bare) && q->on.kind == OBJECT_KIND_TOPIC)
        return is_write ? OFFER_REMOTE_OWNED : OFFER_NEVER;
    switch (q->on.kind) {
    case OBJECT_KIND_SERVICE:
        return get_service_offer(q);
    case OBJECT_KIND_TOPIC:
        return get_topic_offer(q);
    case OBJECT_KIND_KEY:
        return is_write ? OFFER_NEVER
                        : offer_of(may_leave_key(name, q->bridge, &none),
                                   may_leave_key(name, q->bridge, &q->rules));
    case OBJECT_KIND_STREAM:
        if (!pattern_strip_cluster(name, q->bridge->name, &bare))
            return offer_of(may_leave_messages(name, is_write, q->bridge, &none),
                            may_leave_messages(name, is_write, q->bridge, &q->rules));
        return !is_write && (may_leave_find_bus_rule(name, q->bridge, &q->rules).len ||
                             may_leave_find_bus_rule(bare, q->bridge, &q->rules).len)
                   ? OFFER_WITHHELD
                   : OFFER_REMOTE_OWNED;
    default:
        return OFFER_NEVER;
    }
}

static bool is_in_realm(const struct access_query *q, const struct realm_row *r)
{
    struct bytes name = q->on.name, none = {0};

    switch (q->on.kind) {
    case OBJECT_KIND_SERVICE:
        return q->permission <= ACCESS_RIGHT_RUN && realm_has_service(r, name) &&
               !may_leave_find_copy_rule(name, none, q->bridge, &q->rules).len;
    case OBJECT_KIND_KEY:
        return q->permission <= ACCESS_RIGHT_WRITE && prefixes_match(r->keys, r->keys_n, name) &&
               !may_leave_find_copy_rule(none, name, q->bridge, &q->rules).len;
    case OBJECT_KIND_STREAM:
        return q->permission <= ACCESS_RIGHT_WRITE &&
               patterns_match(r->queues, r->queues_n, name) &&
               !may_leave_find_bus_rule(name, q->bridge, &q->rules).len;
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
            (q->permission <= ACCESS_RIGHT_READ || !realm.row.active))
            return realm.name;
    }
    return (struct bytes){0};
}

static const char *const offer_texts[] = {
    [OFFER_NEVER] = "that cannot be exported over a bridge",
    [OFFER_NOT_EXPORTED] = "it is not exported to that cluster",
    [OFFER_WITHHELD] = "a residency rule keeps it here",
    [OFFER_EXPORTED] = "it is exported to that cluster, and no role restricts it",
    [OFFER_REMOTE_OWNED] = "it belongs to that cluster, and no role restricts it",
};

void bridge_permissions_explain(const struct context *c, const struct turn *t,
                                const struct bridge *bridge, const struct access_rule *need,
                                struct authority_verdict *ret, struct buf *text)
{
    struct access_query q = {
        .context = c, .bridge = bridge, .permission = need->may, .on = need->on};
    struct authority_subject who;

    residency_read(t, &q.rules, &q.mem);
    struct bytes realm = find_granting_realm(&q, t);
    enum offer offered = get_object_offer(&q);

    *ret = (struct authority_verdict){.allowed = realm.len || offered >= OFFER_EXPORTED};
    if (!realm.len && ret->allowed && rolebook_bridge_subject(&c->rolebook, bridge->name, &who)) {
        authority_allows(&who, need->may, need->on, ret);
        access_explain(text, &who, need, ret);
    } else {
        buf_printf(text, ROLEBOOK_BRIDGE BYTES_FMT " %s ", BYTES_ARG(bridge->name),
                   ret->allowed ? "has" : "lacks");
        access_print_rule(text, need);
        if (realm.len)
            buf_printf(text, ": it shares the realm " BYTES_FMT, BYTES_ARG(realm));
        else
            buf_printf(text, ": %s", offer_texts[offered]);
    }
    arena_deinit(&q.mem);
}
