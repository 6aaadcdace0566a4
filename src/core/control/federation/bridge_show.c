#include "core/control/federation/bridge_show.h"

#include "core/control/catalog/patterns.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/exports.h"
#include "core/control/federation/residency.h"
#include "core/control/federation/standby/realm_objects.h"
#include "core/pki/keys.h"
#include "core/wire/text.h"

#include <string.h>

static void add_imported_services(const struct turn *t, struct bridge_info *ret, struct arena *mem)
{
    struct bytes prefix = bytes_str(arena_printf(mem, BYTES_FMT "/", BYTES_ARG(ret->name)));
    struct bytes *list = arena_array(mem, EXPORTS_MAX, sizeof(*list));

    ret->services = list;
    for (const struct row *row = state_first(t->state, TABLE_ID_REMOTE, prefix);
         row && ret->services_n < EXPORTS_MAX; row = state_next(t->state, row, prefix))
        list[ret->services_n++] =
            bytes_str(arena_printf(mem, "%.*s@" BYTES_FMT, (int)(row->key.len - prefix.len),
                                   (const char *)row->key.data + prefix.len, BYTES_ARG(ret->name)));
}

/* Lists the members that are connected to the remote cluster, and sets the time of the latest status change. */
static void add_connected_members(const struct context *c, const struct turn *t,
                                  struct bridge_info *ret, struct arena *mem)
{
    struct bytes *list = arena_array(mem, BRIDGE_INFO_CONNECTED_HOSTS_MAX_ITEMS, sizeof(*list));
    struct bridge_state_row status;

    ret->connected_hosts = list;
    for (const struct member *m = members_first(c->catalog.members);
         m && ret->connected_hosts_n < BRIDGE_INFO_CONNECTED_HOSTS_MAX_ITEMS;
         m = members_next(c->catalog.members, m)) {
        if (!bridge_state_read(t, m, ret->name, &status, mem))
            continue;
        if (status.up)
            list[ret->connected_hosts_n++] = node_name(&c->catalog, &m->id);
        if (status.up == (ret->connected_hosts_n > 0) && status.since_ms > ret->since_ms)
            ret->since_ms = status.since_ms;
    }
}

static enum bridge_phase phase_of(const struct bridge_row *row, uint32_t connected_n)
{
    if (row->why.len)
        return BRIDGE_PHASE_REFUSED;
    if (ulid_is_zero(&row->cluster))
        return BRIDGE_PHASE_INVITED;
    if (connected_n)
        return BRIDGE_PHASE_UP;
    return key32_is_zero(&row->secret) ? BRIDGE_PHASE_DOWN : BRIDGE_PHASE_JOINING;
}

/* Lists the bridge's exports, and the services that their own specification exports. */
static void add_exports(const struct context *c, const struct bridge *b, struct bridge_info *ret,
                        struct arena *mem)
{
    struct bytes *list = arena_array(mem, BRIDGE_INFO_EXPORTS_MAX_ITEMS, sizeof(*list));
    struct service *s;

    ret->exports = list;
    for (uint32_t i = 0; i < b->row.exports_n; i++)
        list[ret->exports_n++] = b->row.exports[i];
    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec = serving_spec(&c->catalog, s);

        if (ret->exports_n < BRIDGE_INFO_EXPORTS_MAX_ITEMS && spec &&
            service_is_active(&c->catalog, s) && egress_spec_exports_to(spec, b->name))
            list[ret->exports_n++] = arena_bytes(mem, spec->name);
    }
}

/* Lists withheld streams or queues by their export patterns, because only the message bus knows which of them exist. */
static void add_withheld_streams(const struct bridge *b, const struct residency_row *rules,
                                 const struct bytes *names, uint32_t n, struct bytes *withheld,
                                 uint32_t *withheld_n, struct arena *mem)
{
    for (uint32_t i = 0; i < n && *withheld_n < BRIDGE_INFO_BLOCKED_MAX_ITEMS; i++) {
        struct bytes rule = egress_find_bus_rule(names[i], b, rules);
        const char *text =
            arena_printf(mem, BYTES_FMT " (" BYTES_FMT ")", BYTES_ARG(names[i]), BYTES_ARG(rule));

        if (rule.len)
            withheld[(*withheld_n)++] = wire_text_clip(bytes_str(text), BRIDGE_INFO_BLOCKED_MAX);
    }
}

/* Lists remote queues that this cluster may not send to, because a rule names them as QUEUE@CLUSTER. */
static void add_blocked_remote_queues(const struct bridge *b, const struct residency_row *rules,
                                      const struct residency_rule *rule, struct bytes *withheld,
                                      uint32_t *withheld_n, struct arena *mem)
{
    for (uint32_t i = 0; i < rule->queues_n + rule->streams_n; i++) {
        struct bytes pattern =
            i < rule->queues_n ? rule->queues[i] : rule->streams[i - rule->queues_n];
        const uint8_t *at = memchr(pattern.data, '@', pattern.len);

        if (!at)
            continue;
        struct bytes name = bytes_str(arena_printf(mem, "%.*s@" BYTES_FMT, (int)(at - pattern.data),
                                                   (const char *)pattern.data, BYTES_ARG(b->name)));

        if (patterns_match(&pattern, 1, name) &&
            bytes_equal(egress_find_bus_rule(name, b, rules), rule->name))
            add_withheld_streams(b, rules, &name, 1, withheld, withheld_n, mem);
    }
}

struct withheld_list {
    struct bytes *items;
    uint32_t *count;
    struct arena *mem;
};

static void add_withheld_once(void *arg, struct bytes name, struct bytes rule)
{
    const struct withheld_list *list = arg;
    struct bytes text =
        wire_text_clip(bytes_str(arena_printf(list->mem, BYTES_FMT " (" BYTES_FMT ")",
                                              BYTES_ARG(name), BYTES_ARG(rule))),
                       BRIDGE_INFO_BLOCKED_MAX);

    for (uint32_t i = 0; i < *list->count; i++) {
        if (bytes_equal(list->items[i], text))
            return;
    }
    if (*list->count < BRIDGE_INFO_BLOCKED_MAX_ITEMS)
        list->items[(*list->count)++] = text;
}

/* Lists the exports that a residency rule or the other cluster's role withholds. */
static void add_withheld(const struct endpoint_set *ep, const struct context *c,
                         const struct turn *t, const struct bridge *b, struct bridge_info *ret,
                         struct arena *mem)
{
    struct residency_row rules;
    struct authority_subject who;
    struct exports all = {0};

    residency_read(t, &rules, mem);
    if (!rules.rules_n && !rolebook_bridge_subject(&c->rolebook, b->name, &who))
        return;
    exports_build(&all, ep, c, b, &rules);
    struct bytes *withheld = arena_array(mem, BRIDGE_INFO_BLOCKED_MAX_ITEMS, sizeof(*withheld));

    for (uint32_t i = 0; i < all.withheld_n; i++)
        withheld[i] = arena_bytes(mem, all.withheld_texts[i]);
    ret->blocked = withheld;
    ret->blocked_n = all.withheld_n;
    exports_deinit(&all);
    realm_objects_walk_withheld(c, t, b, add_withheld_once,
                                &(struct withheld_list){withheld, &ret->blocked_n, mem});
    add_withheld_streams(b, &rules, b->row.streams, b->row.streams_n, withheld, &ret->blocked_n,
                         mem);
    add_withheld_streams(b, &rules, b->row.queues, b->row.queues_n, withheld, &ret->blocked_n, mem);
    for (uint32_t i = 0; i < rules.rules_n; i++)
        add_blocked_remote_queues(b, &rules, &rules.rules[i], withheld, &ret->blocked_n, mem);
}

static struct bridge_info describe_bridge(const struct endpoint_set *ep, const struct context *c,
                                          const struct turn *t, const struct bridge *b,
                                          struct arena *mem)
{
    struct bridge_info ret = {.name = b->name,
                              .cluster = b->row.cluster,
                              .gateways = b->row.gateways,
                              .gateways_n = b->row.gateways_n,
                              .location = b->row.location,
                              .keys = b->row.keys,
                              .keys_n = b->row.keys_n,
                              .topics = b->row.topics,
                              .topics_n = b->row.topics_n,
                              .streams = b->row.streams,
                              .streams_n = b->row.streams_n,
                              .queues = b->row.queues,
                              .queues_n = b->row.queues_n,
                              .why = b->row.why};

    add_exports(c, b, &ret, mem);
    add_withheld(ep, c, t, b, &ret, mem);
    add_imported_services(t, &ret, mem);
    add_connected_members(c, t, &ret, mem);
    ret.phase = phase_of(&b->row, ret.connected_hosts_n);
    if (!ret.since_ms)
        ret.since_ms = b->row.created_ms;
    return ret;
}

void handle_get_bridges(const struct endpoint_set *ep, const struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct arena mem = {0};
    struct get_bridges request;
    struct bridge_list list = {0};
    struct wire_error err;
    struct row row = {0};
    struct buf out = {0};
    struct bridge b;

    if (get_bridges_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else {
        struct bridge_info *items = arena_array(&mem, BRIDGES_MAX, sizeof(*items));

        list.bridges = items;
        while (list.bridges_n < BRIDGES_MAX && bridge_rows_next(t, &row, &b, &mem)) {
            if (!b.row.removed_ms && (!request.name.len || bytes_equal(b.name, request.name)))
                items[list.bridges_n++] = describe_bridge(ep, c, t, &b, &mem);
        }
        bridge_list_encode(&out, &list);
        if (request.name.len && !list.bridges_n)
            turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT,
                      BYTES_ARG(request.name));
        else
            reply_send(t, in, WIRE_BRIDGE_LIST, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}
