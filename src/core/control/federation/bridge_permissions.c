#include "core/control/federation/bridge_permissions.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/common/context.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"

bool bridge_may(const struct rolebook *roles, struct bytes bridge, enum access_right right,
                enum object_kind kind, struct bytes name)
{
    struct authority_subject who;

    rolebook_bridge(roles, bridge, &who);
    return may(&who, right, authority_one(kind, name), /* why= */ NULL);
}

bool bridge_may_own(const struct rolebook *roles, struct bytes bridge, enum access_right right,
                    enum object_kind kind, struct bytes name)
{
    struct authority_subject who;
    struct buf here = {0};

    if (rolebook_bridge(roles, bridge, &who)) /* The default role treats all names alike. */
        buf_printf(&here, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(bridge));
    bool does = may(&who, right, authority_one(kind, buf_bytes(&here)), /* why= */ NULL);

    buf_deinit(&here);
    return does;
}

/* ---- explaining a decision ---- */

struct question {
    const struct context *context;
    const struct bridge *of;
    enum access_right right;
    struct access_object on;
    struct residency_row rules;
    struct arena mem;
};

/* Whether the bridge would carry the object, regardless of roles. This must agree with the checks that enforce it. */
enum offer { OFFER_NEVER, OFFER_NOT_EXPORTED, OFFER_STAYS, OFFER_EXPORTED, OFFER_ITS_OWN };

static enum offer offer_of(bool exported, bool leaves)
{
    return leaves ? OFFER_EXPORTED : exported ? OFFER_STAYS : OFFER_NOT_EXPORTED;
}

static enum offer offer_service(struct question *q)
{
    const struct service *s = catalog_find(&q->context->catalog, q->on.name);
    const struct service_spec *spec = s ? service_spec(&q->context->catalog, s) : NULL;
    struct bytes rule;

    if (q->right != ACCESS_RIGHT_SEE && q->right != ACCESS_RIGHT_WRITE)
        return OFFER_NEVER;
    bool leaves = may_leave(q->on.name, spec, q->of, &q->rules, &rule, &q->mem) != NULL;

    return offer_of(rule.len > 0, leaves);
}

static enum offer offer_topic(struct question *q)
{
    struct leaving_topics all, leaving;
    struct topic topic;

    if (q->right > ACCESS_RIGHT_READ || topic_split(&topic, q->on.name))
        return OFFER_NEVER;
    may_leave_topics(q->of, &(struct residency_row){0}, &all, &q->mem);
    may_leave_topics(q->of, &q->rules, &leaving, &q->mem);
    return offer_of(may_leave_topic(&all, &topic), may_leave_topic(&leaving, &topic));
}

static enum offer offer(struct question *q)
{
    static const struct residency_row none;
    struct bytes name = q->on.name, bare;
    bool queue = q->right == ACCESS_RIGHT_WRITE;

    if (q->right > ACCESS_RIGHT_WRITE)
        return OFFER_NEVER;
    if (pattern_of_cluster(name, q->of->name, &bare) && q->on.kind == OBJECT_KIND_TOPIC)
        return queue ? OFFER_ITS_OWN : OFFER_NEVER;
    switch (q->on.kind) {
    case OBJECT_KIND_SERVICE:
        return offer_service(q);
    case OBJECT_KIND_TOPIC:
        return offer_topic(q);
    case OBJECT_KIND_KEY:
        return queue ? OFFER_NEVER
                     : offer_of(may_leave_key(name, q->of, &none),
                                may_leave_key(name, q->of, &q->rules));
    case OBJECT_KIND_STREAM:
        if (!pattern_of_cluster(name, q->of->name, &bare))
            return offer_of(may_leave_messages(name, queue, q->of, &none),
                            may_leave_messages(name, queue, q->of, &q->rules));
        return !queue && (may_leave_messages_rule(name, q->of, &q->rules).len ||
                          may_leave_messages_rule(bare, q->of, &q->rules).len)
                   ? OFFER_STAYS
                   : OFFER_ITS_OWN;
    default:
        return OFFER_NEVER;
    }
}

static bool is_in_realm(const struct question *q, const struct realm_row *r)
{
    struct bytes name = q->on.name, none = {0};

    switch (q->on.kind) {
    case OBJECT_KIND_SERVICE:
        return q->right <= ACCESS_RIGHT_RUN && realm_has(r, name) &&
               !may_leave_copy_rule(name, none, q->of, &q->rules).len;
    case OBJECT_KIND_KEY:
        return q->right <= ACCESS_RIGHT_WRITE && prefixes_match(r->keys, r->keys_n, name) &&
               !may_leave_copy_rule(none, name, q->of, &q->rules).len;
    case OBJECT_KIND_STREAM:
        return q->right <= ACCESS_RIGHT_WRITE && patterns_match(r->queues, r->queues_n, name) &&
               !may_leave_messages_rule(name, q->of, &q->rules).len;
    default:
        return false;
    }
}

/* Returns the name of a realm that grants the permission, or an empty string. A standby cluster may read its copy;
 * the active cluster may also write. */
static struct bytes realm_giving(struct question *q, const struct turn *t)
{
    struct row row = {0};
    struct realm of;

    while (realm_rows_next(t->state, &row, &of, &q->mem)) {
        if (bytes_equal(of.row.bridge, q->of->name) && is_in_realm(q, &of.row) &&
            (q->right <= ACCESS_RIGHT_READ || !of.row.active))
            return of.name;
    }
    return (struct bytes){0};
}

static const char *const offer_texts[] = {
    [OFFER_NEVER] = "that cannot be exported over a bridge",
    [OFFER_NOT_EXPORTED] = "it is not exported to that cluster",
    [OFFER_STAYS] = "a residency rule keeps it here",
    [OFFER_EXPORTED] = "it is exported to that cluster, and no role restricts it",
    [OFFER_ITS_OWN] = "it belongs to that cluster, and no role restricts it",
};

void bridge_permissions_explain(const struct context *c, const struct turn *t,
                                const struct bridge *of, const struct access_rule *need,
                                struct authority_verdict *ret, struct buf *text)
{
    struct question q = {.context = c, .of = of, .right = need->may, .on = need->on};
    struct authority_subject who;

    residency_read(t, &q.rules, &q.mem);
    struct bytes realm = realm_giving(&q, t);
    enum offer offered = offer(&q);

    *ret = (struct authority_verdict){.allowed = realm.len || offered >= OFFER_EXPORTED};
    if (!realm.len && ret->allowed && rolebook_bridge(&c->rolebook, of->name, &who)) {
        may(&who, need->may, need->on, ret);
        access_explain(text, &who, need, ret);
    } else {
        buf_printf(text, ROLEBOOK_BRIDGE BYTES_FMT " %s ", BYTES_ARG(of->name),
                   ret->allowed ? "has" : "lacks");
        access_print_rule(text, need);
        if (realm.len)
            buf_printf(text, ": it shares the realm " BYTES_FMT, BYTES_ARG(realm));
        else
            buf_printf(text, ": %s", offer_texts[offered]);
    }
    arena_deinit(&q.mem);
}
