#include "core/gossip/topics/listener.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct queued_message { /* `message` points into `mem` */
    struct queued_message *next;
    struct topic_delivery message;
    size_t bytes;
    struct arena mem;
};

struct listener {
    struct ulid client;
    uint64_t number;
    uint64_t route, correlation;
    struct bytes pattern_texts[LISTENER_PATTERNS];
    struct pattern patterns[LISTENER_PATTERNS];
    uint32_t patterns_n;
    bool for_bus; /* messages from the message bus are not echoed to this subscriber */
    kith_time expires_us, lease_us;
    struct queued_message *head, **tail;
    uint32_t queued_count;
    size_t queued_bytes;
    uint64_t sent, acked; /* messages */
    uint64_t sent_bytes, acked_bytes;
    uint32_t sizes[LISTENER_WINDOW]; /* of unacknowledged messages, a ring buffer */
    uint64_t dropped;
    TREE_ENTRY(listener) by_id;
};

static int compare_listeners(const struct listener *a, const struct listener *b)
{
    int order = ulid_compare(&a->client, &b->client);
    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

TREE_DEFINE(listener_tree, listener, by_id, compare_listeners)

struct listeners {
    struct listener_tree tree;
    size_t count;
    uint64_t dropped;
    kith_time next_expiry_us;
    bool patterns_changed;
    bool needs_flush; /* a queue may have messages that can be sent */
};

struct listeners *listeners_new(void)
{
    struct listeners *l = mem_alloc(sizeof(*l));
    l->next_expiry_us = KITH_NEVER;
    return l;
}

static void drop_oldest(struct listener *sub)
{
    struct queued_message *first = sub->head;
    sub->head = first->next;
    if (!sub->head)
        sub->tail = &sub->head;
    sub->queued_count--;
    sub->queued_bytes -= first->bytes;
    arena_deinit(&first->mem);
    mem_free(first);
}

static void clear_patterns(struct listener *sub)
{
    for (uint32_t i = 0; i < sub->patterns_n; i++)
        mem_free((void *)(uintptr_t)sub->pattern_texts[i].data);
    sub->patterns_n = 0;
}

static void remove_listener(struct listeners *l, struct listener *sub)
{
    TREE_REMOVE(listener_tree, &l->tree, sub);
    l->count--;
    l->patterns_changed = true;
    while (sub->head)
        drop_oldest(sub);
    clear_patterns(sub);
    mem_free(sub);
}

void listeners_free(struct listeners *l)
{
    struct listener *sub, *next;
    TREE_FOREACH_SAFE(sub, listener_tree, &l->tree, next)
    remove_listener(l, sub);
    mem_free(l);
}

static struct listener *find_listener(struct listeners *l, const struct ulid *client,
                                      uint64_t number)
{
    struct listener search = {.client = *client, .number = number};
    return TREE_FIND(listener_tree, &l->tree, &search);
}

/* ---- subscribing ---- */

static const char *validate_patterns(const struct subscribe *s)
{
    struct pattern p;
    for (uint32_t i = 0; i < s->patterns_n; i++) {
        const char *why = pattern_strerror(pattern_parse(&p, s->patterns[i]));
        if (why)
            return why;
    }
    return s->patterns_n == 0 ? "there is none" : NULL;
}

static bool same_patterns(const struct listener *sub, const struct subscribe *s)
{
    bool same = sub->patterns_n == s->patterns_n;
    for (uint32_t i = 0; same && i < s->patterns_n; i++)
        same = bytes_equal(sub->pattern_texts[i], s->patterns[i]);
    return same;
}

static void set_patterns(struct listeners *l, struct listener *sub, const struct subscribe *s)
{
    if (same_patterns(sub, s))
        return;
    clear_patterns(sub);
    for (uint32_t i = 0; i < s->patterns_n; i++) {
        struct bytes text = s->patterns[i];
        sub->pattern_texts[i] = bytes_of(mem_copy(text.data, text.len), text.len);
        (void)pattern_parse(&sub->patterns[i], text); /* already validated */
    }
    sub->patterns_n = s->patterns_n;
    l->patterns_changed = true;
}

static struct listener *find_or_add_listener(struct listeners *l, const struct ulid *client,
                                             uint64_t number)
{
    struct listener *sub = find_listener(l, client, number);
    if (sub || l->count == LISTENERS_MAX)
        return sub;
    sub = mem_alloc(sizeof(*sub));
    sub->client = *client;
    sub->number = number;
    sub->tail = &sub->head;
    TREE_INSERT(listener_tree, &l->tree, sub);
    l->count++;
    return sub;
}

static kith_time clamp_lease(uint32_t lease_ms)
{
    kith_time us = lease_ms ? lease_ms * KITH_MS : LISTENER_LEASE;
    if (us < LISTENER_LEASE_MIN)
        return LISTENER_LEASE_MIN;
    return kith_time_min(us, LISTENER_LEASE_MAX);
}

enum listeners_result listeners_subscribe(struct listeners *l, struct turn *t,
                                          const struct incoming *in, const struct subscribe *s,
                                          uint32_t *ret_lease_ms, const char **ret_why)
{
    *ret_why = validate_patterns(s);
    if (*ret_why)
        return LISTENERS_BAD_PATTERN;
    struct listener *sub = find_or_add_listener(l, &in->envelope->sender, s->subscription);
    if (!sub)
        return LISTENERS_FULL;
    set_patterns(l, sub, s);
    sub->for_bus = s->for_bus;
    sub->route = in->route;
    if (sub->correlation == 0)
        sub->correlation = in->envelope->correlation;
    sub->lease_us = clamp_lease(s->lease_ms);
    sub->expires_us = t->now_us + sub->lease_us;
    l->next_expiry_us = kith_time_min(l->next_expiry_us, sub->expires_us);
    *ret_lease_ms = (uint32_t)(sub->lease_us / KITH_MS);
    return LISTENERS_DONE;
}

void listeners_unsubscribe(struct listeners *l, const struct ulid *client, uint64_t number)
{
    struct listener *sub = find_listener(l, client, number);
    if (sub)
        remove_listener(l, sub);
}

void listeners_ack(struct listeners *l, struct turn *t, const struct ulid *client,
                   const struct delivery_ack *taken)
{
    struct listener *sub = find_listener(l, client, taken->subscription);
    if (!sub)
        return;
    while (sub->acked < taken->count && sub->acked < sub->sent)
        sub->acked_bytes += sub->sizes[sub->acked++ % LISTENER_WINDOW];
    sub->expires_us = t->now_us + sub->lease_us; /* an acknowledgement renews the lease */
    l->needs_flush = true;
}

/* ---- messages ---- */

static bool matches_topic(const struct listener *sub, const struct topic *topic)
{
    for (uint32_t i = 0; i < sub->patterns_n; i++) {
        if (pattern_match(&sub->patterns[i], topic))
            return true;
    }
    return false;
}

static void enqueue_message(struct listeners *l, struct listener *sub,
                            const struct topic_delivery *message)
{
    struct queued_message *entry = mem_alloc(sizeof(*entry));
    topic_delivery_copy(&entry->mem, &entry->message, message);
    entry->bytes = message->payload.len + message->topic.len + sizeof(*entry);
    *sub->tail = entry;
    sub->tail = &entry->next;
    sub->queued_count++;
    sub->queued_bytes += entry->bytes;
    while (sub->queued_count > LISTENER_QUEUE_MAX || sub->queued_bytes > LISTENER_QUEUE_BYTES) {
        drop_oldest(sub);
        sub->dropped++;
        l->dropped++;
    }
}

uint32_t listeners_enqueue(struct listeners *l, const struct topic *topic,
                           const struct topic_delivery *message)
{
    struct listener *sub;
    uint32_t n = 0;
    TREE_FOREACH (sub, listener_tree, &l->tree) {
        if (matches_topic(sub, topic) && !(sub->for_bus && message->bus)) {
            enqueue_message(l, sub, message);
            n++;
        }
    }
    l->needs_flush = l->needs_flush || n > 0;
    return n;
}

uint32_t listeners_count_matching(const struct listeners *l, const struct topic *topic)
{
    struct listener_tree tree = l->tree;
    struct listener *sub;
    uint32_t n = 0;
    TREE_FOREACH (sub, listener_tree, &tree)
        n += matches_topic(sub, topic);
    return n;
}

static bool is_window_open(const struct listener *sub)
{
    return sub->sent - sub->acked < LISTENER_WINDOW &&
           sub->sent_bytes - sub->acked_bytes < LISTENER_WINDOW_BYTES;
}

/* Sends one delivery frame with as many messages as fit. */
static void send_delivery(struct listener *sub, struct turn *t)
{
    struct topic_delivery messages[LISTENER_FRAME_MESSAGES];
    struct delivery delivery = {
        .subscription = sub->number, .messages = messages, .dropped = sub->dropped};
    struct buf payload = {0};
    size_t bytes = 0;
    const struct queued_message *entry = sub->head;
    while (entry && delivery.messages_n < LISTENER_FRAME_MESSAGES && bytes < LISTENER_FRAME_BYTES &&
           is_window_open(sub)) {
        messages[delivery.messages_n++] = entry->message;
        bytes += entry->bytes;
        sub->sizes[sub->sent++ % LISTENER_WINDOW] = (uint32_t)entry->bytes;
        sub->sent_bytes += entry->bytes;
        entry = entry->next;
    }
    delivery_encode(&payload, &delivery);
    post_reply(t->post, t->out, sub->route, WIRE_DELIVERY, buf_bytes(&payload), sub->correlation);
    buf_deinit(&payload);
    for (uint32_t i = 0; i < delivery.messages_n; i++)
        drop_oldest(sub);
}

void listeners_flush(struct listeners *l, struct turn *t)
{
    struct listener *sub;
    if (!l->needs_flush)
        return;
    l->needs_flush = false;
    TREE_FOREACH (sub, listener_tree, &l->tree) {
        while (sub->head && is_window_open(sub))
            send_delivery(sub, t);
    }
}

/* ---- queries and timers ---- */

size_t listeners_list_patterns(const struct listeners *l, struct arena *mem,
                               const struct bytes **ret)
{
    struct listener_tree tree = l->tree;
    struct bytes *texts = arena_array(mem, l->count * LISTENER_PATTERNS, sizeof(*texts));
    struct listener *sub;
    size_t n = 0;
    TREE_FOREACH (sub, listener_tree, &tree) {
        for (uint32_t i = 0; i < sub->patterns_n; i++)
            texts[n++] = sub->pattern_texts[i];
    }
    *ret = texts;
    return n;
}

bool listeners_take_changed(struct listeners *l)
{
    bool changed = l->patterns_changed;
    l->patterns_changed = false;
    return changed;
}

size_t listeners_total(const struct listeners *l)
{
    return l->count;
}

uint64_t listeners_dropped(const struct listeners *l)
{
    return l->dropped;
}

void listeners_on_time(struct listeners *l, struct turn *t)
{
    struct listener *sub, *next;
    if (t->now_us < l->next_expiry_us)
        return;
    l->next_expiry_us = KITH_NEVER;
    TREE_FOREACH_SAFE(sub, listener_tree, &l->tree, next)
    {
        if (sub->expires_us <= t->now_us)
            remove_listener(l, sub);
        else
            l->next_expiry_us = kith_time_min(l->next_expiry_us, sub->expires_us);
    }
}

kith_time listeners_deadline(const struct listeners *l)
{
    return l->next_expiry_us;
}
