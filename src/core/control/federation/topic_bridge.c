#include "core/control/federation/topic_bridge.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/residency.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <string.h>

#define MESSAGE_OVERHEAD 128u /* Bytes charged per message in addition to its topic and payload. */

static const struct token_rate rate = {TOPIC_BRIDGE_RATE, TOPIC_BRIDGE_RATE},
                               bytes_rate = {TOPIC_BRIDGE_BYTE_RATE, TOPIC_BRIDGE_BYTE_RATE},
                               topic_rate = {TOPIC_BRIDGE_RATE / 2, TOPIC_BRIDGE_RATE / 2},
                               topic_bytes_rate = {TOPIC_BRIDGE_BYTE_RATE / 2,
                                                   TOPIC_BRIDGE_BYTE_RATE / 2},
                               in_rate = {TOPIC_BRIDGE_RATE * 2, TOPIC_BRIDGE_RATE * 2},
                               in_bytes_rate = {TOPIC_BRIDGE_BYTE_RATE * 2,
                                                TOPIC_BRIDGE_BYTE_RATE * 2};

void topic_bridge_deinit(struct topic_bridge *tb)
{
    arena_deinit(&tb->mem);
    arena_deinit(&tb->remote_mem);
    mem_free(tb->limits);
}

void topic_inbox_deinit(struct topic_inbox *inbox)
{
    arena_deinit(&inbox->mem);
    mem_free(inbox->items);
}

/* ---- subscriptions ---- */

static uint32_t add_pattern(struct bytes *list, uint32_t n, struct bytes text)
{
    uint32_t i = 0;

    while (i < n && !bytes_equal(list[i], text))
        i++;
    if (i == n && n < TOPIC_BRIDGE_SUBS_MAX)
        list[n++] = text;
    else if (i == n)
        /* The list is full: subscribe to everything. Messages are filtered again on delivery. */
        list[0] = bytes_str("#");
    return n;
}

static void collect_local_subs(struct topic_bridge *tb, const struct turn *t, struct bytes cluster)
{
    struct row row = {0};
    struct interest_row msg;
    struct wire_error err;
    struct buf all = {0};
    struct bytes pattern;

    tb->local_subs_n = 0;
    while (state_walk(t->state, TABLE_ID_INTEREST, &row)) {
        if (interest_row_decode(&msg, arena_bytes(&tb->mem, row.value), &tb->mem, &err))
            continue;
        for (uint32_t i = 0; i < msg.patterns_n; i++) {
            if (pattern_strip_cluster(msg.patterns[i], cluster, &pattern))
                tb->local_subs_n = add_pattern(tb->local_subs, tb->local_subs_n, pattern);
        }
    }
    for (uint32_t i = 0; i < tb->local_subs_n; i++)
        buf_printf(&all, BYTES_FMT "\n", BYTES_ARG(tb->local_subs[i]));
    tb->local_subs_hash = all.len ? hash64(buf_bytes(&all)) : 0;
    buf_deinit(&all);
}

void topic_bridge_rebuild(struct topic_bridge *tb, const struct turn *t,
                          const struct bridge *bridge, const struct residency_row *rules)
{
    arena_reset(&tb->mem);
    egress_parse_topics(bridge, rules, &tb->export_filter, &tb->mem);
    collect_local_subs(tb, t, bridge->name);
}

kith_time topic_bridge_send_subs(const struct topic_bridge *tb, struct turn *t,
                                 struct bridge_link *link)
{
    bool resend_due = tb->local_subs_n && t->now_us >= link->subs_sent_us + TOPIC_BRIDGE_RESEND;

    if (link->sent_subs_hash != tb->local_subs_hash || resend_due) {
        struct buf out = {0};

        bridge_subscriptions_encode(&out,
                                    &(struct bridge_subscriptions){.patterns = tb->local_subs,
                                                                   .patterns_n = tb->local_subs_n});
        bridge_link_send(t, link, WIRE_BRIDGE_SUBSCRIPTIONS, &out);
        buf_deinit(&out);
        link->sent_subs_hash = tb->local_subs_hash;
        link->subs_sent_us = t->now_us;
    }
    return tb->local_subs_n ? link->subs_sent_us + TOPIC_BRIDGE_RESEND : KITH_NEVER;
}

void topic_bridge_on_subs(struct bridges *b, struct turn *t, const struct bridge_link *from,
                          struct bytes payload)
{
    struct topic_bridge *tb = &bridges_ensure_sync(b, bytes_str(from->name))->topics;
    struct bridge_subscriptions msg;
    struct wire_error err;

    (void)t;
    arena_reset(&tb->remote_mem);
    tb->remote_subs_n = 0;
    if (bridge_subscriptions_decode(&msg, arena_bytes(&tb->remote_mem, payload), &tb->remote_mem,
                                    &err))
        return;
    tb->remote_patterns =
        arena_array(&tb->remote_mem, msg.patterns_n, sizeof(*tb->remote_patterns));
    for (uint32_t i = 0; i < msg.patterns_n; i++) {
        if (!pattern_parse(&tb->remote_patterns[tb->remote_subs_n], msg.patterns[i]))
            tb->remote_subs[tb->remote_subs_n++] = msg.patterns[i];
    }
}

/* ---- sending ---- */

uint32_t topic_bridge_list_patterns(struct bridges *b, const struct bytes **ret, struct arena *mem)
{
    struct bytes *list = arena_array(mem, TOPIC_BRIDGE_SUBS_MAX, sizeof(*list));
    uint32_t n = 0;

    *ret = list;
    for (uint32_t i = 0; i < b->syncs_n; i++) {
        const struct topic_bridge *tb = &b->syncs[i].topics;

        if (!tb->remote_subs_n || !tb->export_filter.exported_n || !tb->is_forwarder)
            continue;
        for (uint32_t k = 0; k < tb->remote_subs_n; k++)
            n = add_pattern(list, n, tb->remote_subs[k]);
    }
    return n;
}

static struct topic_rate_limit *ensure_topic_limit(struct topic_bridge *tb, uint64_t topic)
{
    uint32_t oldest = 0;

    if (!tb->limits)
        tb->limits = mem_alloc(TOPIC_BRIDGE_TOPICS * sizeof(*tb->limits));
    for (uint32_t i = 0; i < TOPIC_BRIDGE_TOPICS; i++) {
        if (tb->limits[i].topic_hash == topic)
            return &tb->limits[i];
        if (tb->limits[i].used_us < tb->limits[oldest].used_us)
            oldest = i;
    }
    tb->limits[oldest] = (struct topic_rate_limit){.topic_hash = topic};
    return &tb->limits[oldest];
}

static bool take_rate_tokens(struct topic_bridge *tb, const struct topic_message *m, uint32_t cost,
                             kith_time now_us)
{
    struct topic_rate_limit *limit = ensure_topic_limit(tb, hash64(m->topic));

    limit->used_us = now_us;
    return token_bucket_can_take(&tb->out_messages, rate, now_us, 1, 0) &&
           token_bucket_can_take(&tb->out_bytes, bytes_rate, now_us, cost, 0) &&
           token_bucket_can_take(&limit->bytes, topic_bytes_rate, now_us, cost, 0) &&
           token_bucket_take(&limit->messages, topic_rate, now_us, 1, 0) &&
           token_bucket_take(&limit->bytes, topic_bytes_rate, now_us, cost, 0) &&
           token_bucket_take(&tb->out_messages, rate, now_us, 1, 0) &&
           token_bucket_take(&tb->out_bytes, bytes_rate, now_us, cost, 0);
}

static bool has_remote_subscriber(const struct topic_bridge *tb, const struct topic *topic)
{
    uint32_t i = 0;

    while (i < tb->remote_subs_n && !pattern_match(&tb->remote_patterns[i], topic))
        i++;
    return i < tb->remote_subs_n;
}

static void flush_messages(struct turn *t, const struct bridge_link *to,
                           struct bridge_messages *msg)
{
    struct buf out = {0};

    if (msg->messages_n) {
        bridge_messages_encode(&out, msg);
        bridge_link_send(t, to, WIRE_BRIDGE_MESSAGES, &out);
    }
    buf_deinit(&out);
    msg->messages_n = 0;
}

/* Data for the audit log, read once for many messages. */
struct audit_scope {
    bool enabled;
    struct bridge to;
    struct residency_row rules;
};

/* Whether the message may be exported. Withheld messages are recorded in the audit log. */
static bool may_forward(const struct topic_bridge *tb, const struct context *c,
                        const struct turn *t, const struct audit_scope *scope,
                        const struct topic_message *m, const struct topic *topic)
{
    bool egress_allowed = egress_allows_topic(&tb->export_filter, topic);

    if (egress_allowed && bridge_role_allows(&c->rolebook, scope->to.name, ACCESS_PERMISSION_READ,
                                             OBJECT_KIND_TOPIC, m->topic))
        return true;
    if (scope->enabled)
        egress_audit_record(
            c, t, &scope->to,
            (struct transfer_log_item){
                .kind = "topic",
                .name = m->topic,
                .rule = egress_allowed ? bytes_str(EGRESS_AUDIT_ROLE)
                                       : egress_find_topic_rule(topic, &scope->to, &scope->rules),
                .withheld = true,
                .bytes = m->payload.len});
    return false;
}

static void send_on_link(struct topic_bridge *tb, struct context *c, struct turn *t,
                         const struct bridge_link *to, const struct topic_message *messages,
                         uint32_t n)
{
    struct arena mem = {0};
    struct topic_message *list =
        arena_array(&mem, BRIDGE_MESSAGES_MESSAGES_MAX_ITEMS, sizeof(*list));
    struct bridge_messages msg = {.messages = list};
    struct topic topic;
    struct audit_scope scope = {0};
    size_t bytes = 0;

    scope.enabled =
        egress_audit_is_on(c) && bridge_rows_find(t, bytes_str(to->name), &scope.to, &mem);
    scope.to.name = bytes_str(to->name);
    if (scope.enabled)
        residency_read(t, &scope.rules, &mem);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t cost =
            (uint32_t)(messages[i].topic.len + messages[i].payload.len) + MESSAGE_OVERHEAD;

        if (topic_split(&topic, messages[i].topic) || !has_remote_subscriber(tb, &topic) ||
            !may_forward(tb, c, t, &scope, &messages[i], &topic))
            continue;
        if (!take_rate_tokens(tb, &messages[i], cost, t->now_us)) {
            c->counters.topics_dropped++;
            continue;
        }
        if (bytes + cost > TOPIC_BRIDGE_FRAME_MAX ||
            msg.messages_n == BRIDGE_MESSAGES_MESSAGES_MAX_ITEMS) {
            flush_messages(t, to, &msg);
            bytes = 0;
        }
        bytes += cost;
        list[msg.messages_n++] = messages[i];
        c->counters.topics_out++;
        egress_audit_record(c, t, &scope.to,
                            (struct transfer_log_item){.kind = "topic",
                                                       .name = messages[i].topic,
                                                       .rule = bytes_str("export"),
                                                       .bytes = messages[i].payload.len});
    }
    flush_messages(t, to, &msg);
    arena_deinit(&mem);
}

void topic_bridge_forward(struct bridges *b, struct context *c, struct turn *t,
                          const struct topic_message *messages, uint32_t n)
{
    for (uint32_t i = 0; i < b->syncs_n; i++) {
        struct topic_bridge *tb = &b->syncs[i].topics;
        const struct bridge_link *up =
            b->links ? bridge_links_find_up(b->links, b->syncs[i].name) : NULL;

        if (up && tb->remote_subs_n && tb->export_filter.exported_n && tb->is_forwarder)
            send_on_link(tb, c, t, up, messages, n);
    }
}

/* ---- receiving ---- */

void topic_bridge_on_messages(struct bridges *b, const struct context *c, struct turn *t,
                              const struct bridge_link *from, struct bytes payload)
{
    struct topic_bridge *tb = &bridges_ensure_sync(b, bytes_str(from->name))->topics;
    struct topic_inbox *inbox = &b->topic_inbox;
    struct bridge_messages msg;
    struct wire_error err;

    if (members_feature_level(c->catalog.members) < FEATURE_REMOTE_TOPICS ||
        bridge_messages_decode(&msg, arena_bytes(&inbox->mem, payload), &inbox->mem, &err))
        return;
    for (uint32_t i = 0; i < msg.messages_n; i++) {
        const struct topic_message *m = &msg.messages[i];
        uint32_t cost = (uint32_t)(m->topic.len + m->payload.len) + MESSAGE_OVERHEAD;

        if (!token_bucket_take(&tb->in_messages, in_rate, t->now_us, 1, 0) ||
            !token_bucket_take(&tb->in_bytes, in_bytes_rate, t->now_us, cost, 0))
            break;
        if (!bridge_role_allows_remote(&c->rolebook, bytes_str(from->name), ACCESS_PERMISSION_WRITE,
                                       OBJECT_KIND_TOPIC, m->topic))
            continue;
        MEM_RESERVE_ONE(inbox->items, inbox->count, inbox->capacity);
        inbox->items[inbox->count++] = (struct topic_inbox_item){
            .message = *m, .cluster = arena_bytes(&inbox->mem, bytes_str(from->name))};
    }
}

bool topic_inbox_pop(struct topic_inbox *inbox, const struct topic_message **ret,
                     struct bytes *ret_cluster)
{
    if (inbox->next == inbox->count) {
        if (inbox->count)
            arena_reset(&inbox->mem);
        inbox->next = inbox->count = 0;
        return false;
    }
    *ret = &inbox->items[inbox->next].message;
    *ret_cluster = inbox->items[inbox->next++].cluster;
    return true;
}
