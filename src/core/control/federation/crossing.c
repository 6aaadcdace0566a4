#include "core/control/federation/crossing.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/residency.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <string.h>

#define OVERHEAD 128u /* Bytes charged per message in addition to its topic and payload. */

static const struct token_rate rate = {CROSSING_RATE, CROSSING_RATE},
                               bytes_rate = {CROSSING_BYTES, CROSSING_BYTES},
                               topic_rate = {CROSSING_RATE / 2, CROSSING_RATE / 2},
                               topic_bytes_rate = {CROSSING_BYTES / 2, CROSSING_BYTES / 2},
                               in_rate = {CROSSING_RATE * 2, CROSSING_RATE * 2},
                               in_bytes_rate = {CROSSING_BYTES * 2, CROSSING_BYTES * 2};

void crossing_deinit(struct crossing *x)
{
    arena_deinit(&x->mem);
    arena_deinit(&x->remote_mem);
    mem_free(x->limits);
}

void crossing_inbox_deinit(struct crossing_inbox *inbox)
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
    if (i == n && n < CROSSING_WANTS_MAX)
        list[n++] = text;
    else if (i == n)
        /* The list is full: subscribe to everything. Messages are filtered again on delivery. */
        list[0] = bytes_str("#");
    return n;
}

static void find_wants(struct crossing *x, const struct turn *t, struct bytes cluster)
{
    struct row row = {0};
    struct interest_row msg;
    struct wire_error err;
    struct buf all = {0};
    struct bytes pattern;

    x->wants_n = 0;
    while (state_walk(t->state, TABLE_ID_INTEREST, &row)) {
        if (interest_row_decode(&msg, arena_bytes(&x->mem, row.value), &x->mem, &err))
            continue;
        for (uint32_t i = 0; i < msg.patterns_n; i++) {
            if (pattern_strip_cluster(msg.patterns[i], cluster, &pattern))
                x->wants_n = add_pattern(x->wants, x->wants_n, pattern);
        }
    }
    for (uint32_t i = 0; i < x->wants_n; i++)
        buf_printf(&all, BYTES_FMT "\n", BYTES_ARG(x->wants[i]));
    x->wants_hash = all.len ? hash64(buf_bytes(&all)) : 0;
    buf_deinit(&all);
}

void crossing_rebuild(struct crossing *x, const struct turn *t, const struct bridge *bridge,
                      const struct residency_row *rules)
{
    arena_reset(&x->mem);
    may_leave_parse_topics(bridge, rules, &x->export_filter, &x->mem);
    find_wants(x, t, bridge->name);
}

kith_time crossing_send_wants(const struct crossing *x, struct turn *t, struct bridge_link *link)
{
    bool again = x->wants_n && t->now_us >= link->wants_sent_us + CROSSING_RESEND;

    if (link->wants_hash != x->wants_hash || again) {
        struct buf out = {0};

        bridge_wants_encode(&out,
                            &(struct bridge_wants){.patterns = x->wants, .patterns_n = x->wants_n});
        bridge_link_send(t, link, WIRE_BRIDGE_WANTS, &out);
        buf_deinit(&out);
        link->wants_hash = x->wants_hash;
        link->wants_sent_us = t->now_us;
    }
    return x->wants_n ? link->wants_sent_us + CROSSING_RESEND : KITH_NEVER;
}

void crossing_on_wants(struct bridges *b, struct turn *t, const struct bridge_link *from,
                       struct bytes payload)
{
    struct crossing *x = &bridges_ensure_work(b, bytes_str(from->name))->crossing;
    struct bridge_wants msg;
    struct wire_error err;

    (void)t;
    arena_reset(&x->remote_mem);
    x->remote_wants_n = 0;
    if (bridge_wants_decode(&msg, arena_bytes(&x->remote_mem, payload), &x->remote_mem, &err))
        return;
    x->patterns = arena_array(&x->remote_mem, msg.patterns_n, sizeof(*x->patterns));
    for (uint32_t i = 0; i < msg.patterns_n; i++) {
        if (!pattern_parse(&x->patterns[x->remote_wants_n], msg.patterns[i]))
            x->remote_wants[x->remote_wants_n++] = msg.patterns[i];
    }
}

/* ---- sending ---- */

uint32_t crossing_list_patterns(struct bridges *b, const struct bytes **ret, struct arena *mem)
{
    struct bytes *list = arena_array(mem, CROSSING_WANTS_MAX, sizeof(*list));
    uint32_t n = 0;

    *ret = list;
    for (uint32_t i = 0; i < b->works_n; i++) {
        const struct crossing *x = &b->works[i].crossing;

        if (!x->remote_wants_n || !x->export_filter.exported_n || !x->is_forwarder)
            continue;
        for (uint32_t k = 0; k < x->remote_wants_n; k++)
            n = add_pattern(list, n, x->remote_wants[k]);
    }
    return n;
}

static struct crossing_limit *topic_limit_of(struct crossing *x, uint64_t topic)
{
    uint32_t oldest = 0;

    if (!x->limits)
        x->limits = mem_alloc(CROSSING_TOPICS * sizeof(*x->limits));
    for (uint32_t i = 0; i < CROSSING_TOPICS; i++) {
        if (x->limits[i].topic == topic)
            return &x->limits[i];
        if (x->limits[i].used_us < x->limits[oldest].used_us)
            oldest = i;
    }
    x->limits[oldest] = (struct crossing_limit){.topic = topic};
    return &x->limits[oldest];
}

static bool take_rate_tokens(struct crossing *x, const struct topic_message *m, uint32_t cost,
                             kith_time now_us)
{
    struct crossing_limit *limit = topic_limit_of(x, hash64(m->topic));

    limit->used_us = now_us;
    return token_bucket_can_take(&x->messages, rate, now_us, 1, 0) &&
           token_bucket_can_take(&x->bytes, bytes_rate, now_us, cost, 0) &&
           token_bucket_can_take(&limit->bytes, topic_bytes_rate, now_us, cost, 0) &&
           token_bucket_take(&limit->messages, topic_rate, now_us, 1, 0) &&
           token_bucket_take(&limit->bytes, topic_bytes_rate, now_us, cost, 0) &&
           token_bucket_take(&x->messages, rate, now_us, 1, 0) &&
           token_bucket_take(&x->bytes, bytes_rate, now_us, cost, 0);
}

static bool is_wanted(const struct crossing *x, const struct topic *topic)
{
    uint32_t i = 0;

    while (i < x->remote_wants_n && !pattern_match(&x->patterns[i], topic))
        i++;
    return i < x->remote_wants_n;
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
static bool may_cross(const struct crossing *x, const struct context *c, const struct turn *t,
                      const struct audit_scope *scope, const struct topic_message *m,
                      const struct topic *topic)
{
    bool leaves = may_leave_topic(&x->export_filter, topic);

    if (leaves && bridge_role_allows(&c->rolebook, scope->to.name, ACCESS_RIGHT_READ,
                                     OBJECT_KIND_TOPIC, m->topic))
        return true;
    if (scope->enabled)
        egress_audit_record(
            c, t, &scope->to,
            (struct outflow_item){
                .kind = "topic",
                .name = m->topic,
                .rule = leaves ? bytes_str(EGRESS_AUDIT_ROLE)
                               : may_leave_find_topic_rule(topic, &scope->to, &scope->rules),
                .withheld = true,
                .bytes = m->payload.len});
    return false;
}

static void send_on_link(struct crossing *x, struct context *c, struct turn *t,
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
        uint32_t cost = (uint32_t)(messages[i].topic.len + messages[i].payload.len) + OVERHEAD;

        if (topic_split(&topic, messages[i].topic) || !is_wanted(x, &topic) ||
            !may_cross(x, c, t, &scope, &messages[i], &topic))
            continue;
        if (!take_rate_tokens(x, &messages[i], cost, t->now_us)) {
            c->counts.topics_dropped++;
            continue;
        }
        if (bytes + cost > CROSSING_FRAME_MAX ||
            msg.messages_n == BRIDGE_MESSAGES_MESSAGES_MAX_ITEMS) {
            flush_messages(t, to, &msg);
            bytes = 0;
        }
        bytes += cost;
        list[msg.messages_n++] = messages[i];
        c->counts.topics_out++;
        egress_audit_record(c, t, &scope.to,
                            (struct outflow_item){.kind = "topic",
                                                  .name = messages[i].topic,
                                                  .rule = bytes_str("export"),
                                                  .bytes = messages[i].payload.len});
    }
    flush_messages(t, to, &msg);
    arena_deinit(&mem);
}

void crossing_send(struct bridges *b, struct context *c, struct turn *t,
                   const struct topic_message *messages, uint32_t n)
{
    for (uint32_t i = 0; i < b->works_n; i++) {
        struct crossing *x = &b->works[i].crossing;
        const struct bridge_link *up =
            b->links ? bridge_links_find_up(b->links, b->works[i].name) : NULL;

        if (up && x->remote_wants_n && x->export_filter.exported_n && x->is_forwarder)
            send_on_link(x, c, t, up, messages, n);
    }
}

/* ---- receiving ---- */

void crossing_on_messages(struct bridges *b, const struct context *c, struct turn *t,
                          const struct bridge_link *from, struct bytes payload)
{
    struct crossing *x = &bridges_ensure_work(b, bytes_str(from->name))->crossing;
    struct crossing_inbox *inbox = &b->inbox;
    struct bridge_messages msg;
    struct wire_error err;

    if (members_feature_level(c->catalog.members) < FEATURE_REMOTE_TOPICS ||
        bridge_messages_decode(&msg, arena_bytes(&inbox->mem, payload), &inbox->mem, &err))
        return;
    for (uint32_t i = 0; i < msg.messages_n; i++) {
        const struct topic_message *m = &msg.messages[i];
        uint32_t cost = (uint32_t)(m->topic.len + m->payload.len) + OVERHEAD;

        if (!token_bucket_take(&x->in_messages, in_rate, t->now_us, 1, 0) ||
            !token_bucket_take(&x->in_bytes, in_bytes_rate, t->now_us, cost, 0))
            break;
        if (!bridge_role_allows_remote(&c->rolebook, bytes_str(from->name), ACCESS_RIGHT_WRITE,
                                       OBJECT_KIND_TOPIC, m->topic))
            continue;
        if (inbox->count == inbox->capacity)
            inbox->items = mem_grow(inbox->items, inbox->capacity = 2 * inbox->capacity + 16,
                                    sizeof(*inbox->items));
        inbox->items[inbox->count++] = (struct crossing_item){
            .message = *m, .cluster = arena_bytes(&inbox->mem, bytes_str(from->name))};
    }
}

bool crossing_inbox_pop(struct crossing_inbox *inbox, const struct topic_message **ret,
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
