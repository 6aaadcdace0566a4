#include "core/gossip/topics/topics.h"

#include "core/gossip/topics/listener.h"
#include "core/gossip/topics/topic_dedup.h"
#include "core/gossip/topics/topic_metrics.h"
#include "core/gossip/topics/topic_tap.h"
#include "lib/base/mem.h"

/* Counters that `kith host info` shows under these names. */
#define TOPICS_COUNTS(X)                                                                           \
    X(published)                                                                                   \
    X(dropped_at_origin) /* beyond the origin's or the lane's budget */                            \
    X(received)          /* without duplicates */                                                  \
    X(received_again)                                                                              \
    X(received_stale)    /* from an earlier boot of the origin */                                  \
    X(received_too_many) /* over the per-origin rate limit */                                      \
    X(delivered)         /* to local subscribers */                                                \
    X(passed_on)         /* forwarded copies */                                                    \
    X(not_passed_on)     /* beyond the lane's budget */                                            \
    X(hops_ended)                                                                                  \
    X(inbox_dropped)

struct topics_counts {
#define TOPICS_COUNT_FIELD(name) uint64_t name;
    TOPICS_COUNTS(TOPICS_COUNT_FIELD)
#undef TOPICS_COUNT_FIELD
};

struct topics {
    struct gossip_ctx *core;
    struct interest *interest;
    struct listeners *listeners;
    struct topic_routing *topic_routing;
    struct topic_dedup *dedup;
    struct topic_metrics *metrics;
    uint64_t seq;
    struct topic_quota quota;
    struct topics_counts counts;
    struct bytes patterns[INTEREST_PATTERNS_MAX]; /* this peer's own subscriptions */
    size_t patterns_n;
    struct arena load_reports_mem;
    struct topics_load_report load_reports[TOPICS_LOAD_REPORTS_MAX];
    size_t load_reports_n, next_load_report;
    struct topic_tap tap; /* for other clusters */
};

/* A message that this peer is delivering or forwarding. */
struct message_in_transit {
    struct topic_message message;
    struct bytes encoded;
    struct topic topic;
    struct topic_counters *counters;
};

struct topics *topics_new(struct gossip_ctx *core, struct overlay *overlay,
                          topic_routing_suspect_fn *suspect, void *arg)
{
    struct topics *tp = mem_alloc(sizeof(*tp));
    tp->core = core;
    tp->interest = interest_new(core);
    tp->listeners = listeners_new();
    tp->topic_routing = topic_routing_new(core, overlay, tp->interest, suspect, arg);
    tp->dedup = topic_dedup_new();
    tp->metrics = topic_metrics_new();
    return tp;
}

static void clear_patterns(struct topics *tp)
{
    for (size_t i = 0; i < tp->patterns_n; i++)
        mem_free((void *)(uintptr_t)tp->patterns[i].data);
    tp->patterns_n = 0;
}

void topics_free(struct topics *tp)
{
    clear_patterns(tp);
    topic_tap_deinit(&tp->tap);
    arena_deinit(&tp->load_reports_mem);
    topic_metrics_free(tp->metrics);
    topic_dedup_free(tp->dedup);
    topic_routing_free(tp->topic_routing);
    listeners_free(tp->listeners);
    interest_free(tp->interest);
    mem_free(tp);
}

/* ---- subscriptions ---- */

static void advertise_patterns(struct topics *tp, struct turn *t)
{
    struct arena mem = {0};
    const struct bytes *client_patterns;
    size_t n = listeners_list_patterns(tp->listeners, &mem, &client_patterns);
    struct bytes *all = arena_array(&mem, n + tp->patterns_n + tp->tap.texts_n, sizeof(*all));
    for (size_t i = 0; i < n; i++)
        all[i] = client_patterns[i];
    for (size_t i = 0; i < tp->patterns_n; i++)
        all[n++] = tp->patterns[i];
    for (uint32_t i = 0; i < tp->tap.texts_n; i++)
        all[n++] = tp->tap.texts[i];
    interest_set_patterns(tp->interest, t, all, n);
    arena_deinit(&mem);
}

void topics_start(struct topics *tp, struct turn *t)
{
    advertise_patterns(tp, t);
}

void topics_apply_row(struct topics *tp, const struct row *row)
{
    interest_apply_row(tp->interest, row);
}

void topics_on_members_changed(struct topics *tp, kith_time now_us)
{
    interest_on_members_changed(tp->interest);
    topic_routing_on_members(tp->topic_routing, now_us);
}

void topics_set_own_patterns(struct topics *tp, struct turn *t, const struct bytes *patterns,
                             size_t n)
{
    bool same = n == tp->patterns_n;
    for (size_t i = 0; same && i < n; i++)
        same = bytes_equal(patterns[i], tp->patterns[i]);
    if (same)
        return;
    clear_patterns(tp);
    for (size_t i = 0; i < n && i < INTEREST_PATTERNS_MAX; i++)
        tp->patterns[tp->patterns_n++] =
            bytes_of(mem_copy(patterns[i].data, patterns[i].len), patterns[i].len);
    advertise_patterns(tp, t);
}

void topics_set_tap(struct topics *tp, struct turn *t, const struct bytes *patterns, size_t n)
{
    if (topic_tap_set_patterns(&tp->tap, patterns, n))
        advertise_patterns(tp, t);
}

uint32_t topics_read_tap(const struct topics *tp, const struct topic_message **ret)
{
    *ret = tp->tap.messages;
    return tp->tap.messages_n;
}

void topics_clear_tap(struct topics *tp)
{
    topic_tap_clear(&tp->tap);
}

static void buffer_load_report(struct topics *tp, const struct message_in_transit *tr)
{
    if (tr->topic.words_n != 2 || !bytes_equal_str(tr->topic.words[0], "load"))
        return;
    if (tp->load_reports_n == TOPICS_LOAD_REPORTS_MAX) {
        tp->counts.inbox_dropped++;
        return;
    }
    tp->load_reports[tp->load_reports_n++] = (struct topics_load_report){
        .origin = tr->message.origin,
        .topic = arena_bytes(&tp->load_reports_mem, tr->message.topic),
        .payload = arena_bytes(&tp->load_reports_mem, tr->message.payload)};
}

bool topics_next_load_report(struct topics *tp, struct topics_load_report *ret)
{
    if (tp->next_load_report == tp->load_reports_n) {
        tp->next_load_report = tp->load_reports_n = 0;
        arena_reset(&tp->load_reports_mem);
        return false;
    }
    *ret = tp->load_reports[tp->next_load_report++];
    return true;
}

bool topics_has_subscribers(struct topics *tp, struct bytes topic)
{
    struct topic words;
    const struct ulid *peers;
    return topic_split(&words, topic) == 0 &&
           (listeners_count_matching(tp->listeners, &words) > 0 ||
            interest_find_peers(tp->interest, topic, &words, &peers) > 0);
}

/* ---- local delivery ---- */

/* Another cluster can send any stamp, and a negative one could overflow the difference. */
static int64_t measure_latency_us(const struct turn *t, const struct topic_message *m)
{
    return m->stamp_us < 0 ? 0 : t->wall_us - m->stamp_us;
}

static void deliver_locally(struct topics *tp, struct turn *t, const struct message_in_transit *tr)
{
    const struct topic_message *m = &tr->message;
    int64_t latency_us = measure_latency_us(t, m);
    struct ulid_text text;
    struct topic_delivery delivery = {
        .topic = m->topic,
        .payload = m->payload,
        .origin = m->origin,
        .origin_name = gossip_ctx_member_name(tp->core, &m->origin, &text),
        .seq = m->seq,
        .priority = m->priority,
        .stamp_ms = m->stamp_us / KITH_MS,
        .latency_us = latency_us > 0 ? (uint64_t)latency_us : 0,
        .bus = m->bus,
        .trace = m->trace,
    };
    uint32_t n = listeners_enqueue(tp->listeners, &tr->topic, &delivery);
    buffer_load_report(tp, tr);
    tp->counts.inbox_dropped += !topic_tap_capture(&tp->tap, m, &tr->topic);
    tr->counters->delivered += n;
    tp->counts.delivered += n;
}

/* ---- forwarding ---- */

static void send_along_route(struct topics *tp, struct turn *t, const struct message_in_transit *tr,
                             const struct topic_route *route)
{
    topic_routing_send(tp->topic_routing, t, route, tr->encoded,
                       tr->message.priority == TOPIC_PRIORITY_HIGH);
}

static void forward_message(struct topics *tp, struct turn *t, const struct message_in_transit *tr,
                            const struct topic_item *item, const struct ulid *from)
{
    uint32_t cost = topic_quota_cost(tr->message.topic, tr->message.payload);
    struct topic_route route;
    topic_routing_route_next(tp->topic_routing, tr->message.topic, &tr->topic, item, from, &route);
    tp->counts.hops_ended += route.out_of_hops;
    if (!topic_quota_charge_forward(&tp->quota, t->now_us, cost, route.copies)) {
        tp->counts.not_passed_on++;
        return;
    }
    send_along_route(tp, t, tr, &route);
    tp->counts.passed_on += route.copies;
}

/* Call it after every operation that may have queued messages. */
static void flush_queues(struct topics *tp, struct turn *t)
{
    topic_routing_flush(tp->topic_routing, t);
    listeners_flush(tp->listeners, t);
    if (listeners_take_changed(tp->listeners))
        advertise_patterns(tp, t);
}

/* ---- publishing ---- */

/* Assigns the sequence number, and delivers and sends the message. Returns false if it exceeds a rate limit. */
static bool publish_one(struct topics *tp, struct turn *t, struct message_in_transit *tr,
                        const struct topic_route *route)
{
    struct buf encoded = {0};
    uint32_t cost = topic_quota_cost(tr->message.topic, tr->message.payload);
    if (!topic_quota_charge_publish(&tp->quota, t->now_us, tr->message.priority, cost,
                                    route->copies))
        return false;
    tr->message.seq = ++tp->seq;
    deliver_locally(tp, t, tr);
    if (route->n > 0) {
        topic_message_encode(&encoded, &tr->message);
        tr->encoded = buf_bytes(&encoded);
        send_along_route(tp, t, tr, route);
        buf_deinit(&encoded);
    }
    return true;
}

struct topics_publish_result topics_publish(struct topics *tp, struct turn *t,
                                            const struct publish *publish)
{
    struct topics_publish_result sent = {0};
    const struct ulid *peers;
    struct topic_route route;
    struct message_in_transit tr = {.message = {.origin = tp->core->self,
                                                .boot = tp->core->boot_id,
                                                .topic = publish->topic,
                                                .priority = publish->priority,
                                                .bus = publish->bus,
                                                .trace = publish->trace,
                                                .stamp_us = t->wall_us}};
    if (topic_split(&tr.topic, publish->topic) != 0)
        return sent;
    tr.counters = topic_metrics_get(tp->metrics, publish->topic);
    topic_routing_route(tp->topic_routing, t->now_us, publish->topic, &tr.topic, publish->hops,
                        &route);
    for (uint32_t i = 0; i < publish->payloads_n; i++) {
        tr.message.payload = publish->payloads[i];
        if (publish_one(tp, t, &tr, &route))
            sent.accepted++;
        else
            sent.dropped++;
    }
    sent.peers = (uint32_t)interest_find_peers(tp->interest, publish->topic, &tr.topic, &peers);
    sent.local = listeners_count_matching(tp->listeners, &tr.topic);
    tr.counters->published += sent.accepted;
    tr.counters->dropped += sent.dropped;
    tp->counts.published += sent.accepted;
    tp->counts.dropped_at_origin += sent.dropped;
    flush_queues(tp, t);
    return sent;
}

/* ---- receiving ---- */

static void refuse_payload(struct topics *tp, struct turn *t, const struct incoming *in,
                           const struct wire_error *err)
{
    refusal_log_record(&tp->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err->field,
                       err->why);
}

/* The topic of a message from another cluster has the form TOPIC@CLUSTER. */
static int parse_topic(struct message_in_transit *tr)
{
    return tr->message.remote ? topic_split_remote(&tr->topic, tr->message.topic)
                              : topic_split(&tr->topic, tr->message.topic);
}

static void handle_message(struct topics *tp, struct turn *t, const struct incoming *in,
                           const struct topic_item *item, struct message_in_transit *tr)
{
    const struct topic_message *m = &tr->message;
    if (ulid_equal(&m->origin, &tp->core->self))
        return;
    switch (topic_dedup_record(tp->dedup, &m->origin, &m->boot, m->seq, topic_quota_receive_rate,
                               t->now_us)) {
    case TOPIC_DEDUP_NEW:
        tr->counters = topic_metrics_get(tp->metrics, m->topic);
        tr->counters->received++;
        topic_metrics_add_latency(tr->counters, measure_latency_us(t, m));
        tp->counts.received++;
        deliver_locally(tp, t, tr);
        forward_message(tp, t, tr, item, &in->who.id);
        break;
    /* This copy took another path, and may carry another fan-out range (fanout.h). */
    case TOPIC_DEDUP_DUPLICATE:
        tp->counts.received_again++;
        if (!item->tree)
            forward_message(tp, t, tr, item, &in->who.id);
        break;
    case TOPIC_DEDUP_STALE:
        tp->counts.received_stale++;
        break;
    case TOPIC_DEDUP_THROTTLED:
        tp->counts.received_too_many++;
        break;
    }
}

void topics_import(struct topics *tp, struct turn *t, const struct topic_message *message,
                   struct bytes cluster)
{
    struct arena mem = {0};
    struct message_in_transit tr = {.message = *message};
    struct topic_message *m = &tr.message;
    struct buf encoded = {0};
    struct topic_route route;

    m->topic = bytes_str(
        arena_printf(&mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(m->topic), BYTES_ARG(cluster)));
    m->remote = true;
    if (m->topic.len <= TOPIC_MAX_BYTES && !parse_topic(&tr) &&
        topic_dedup_record(tp->dedup, &m->origin, &m->boot, m->seq, topic_quota_receive_rate,
                           t->now_us) == TOPIC_DEDUP_NEW) {
        uint32_t cost = topic_quota_cost(m->topic, m->payload);

        tr.counters = topic_metrics_get(tp->metrics, m->topic);
        tr.counters->received++;
        tp->counts.received++;
        deliver_locally(tp, t, &tr);
        topic_routing_route(tp->topic_routing, t->now_us, m->topic, &tr.topic, /* hops= */ 0,
                            &route);
        topic_message_encode(&encoded, m);
        tr.encoded = buf_bytes(&encoded);
        if (route.n && topic_quota_charge_forward(&tp->quota, t->now_us, cost, route.copies))
            send_along_route(tp, t, &tr, &route);
        buf_deinit(&encoded);
    }
    arena_deinit(&mem);
    flush_queues(tp, t);
}

bool topics_receive(struct topics *tp, struct turn *t, const struct incoming *in)
{
    struct topic_batch batch;
    struct arena mem = {0};
    struct wire_error err;
    int result = topic_routing_decode(&batch, in, &mem, &err);
    if (result == TOPIC_ROUTING_OTHER)
        return false;
    if (result != 0)
        refuse_payload(tp, t, in, &err);
    for (uint32_t i = 0; i < batch.items_n; i++) {
        struct message_in_transit tr = {.encoded = batch.items[i].message};
        int bad = topic_message_decode(&tr.message, tr.encoded, &mem, &err);
        if (bad == 0 && parse_topic(&tr) != 0) {
            err = (struct wire_error){"topic_message.topic", "is invalid"};
            bad = WIRE_BAD;
        }
        if (bad == 0)
            handle_message(tp, t, in, &batch.items[i], &tr);
        else
            refuse_payload(tp, t, in, &err);
    }
    arena_deinit(&mem);
    flush_queues(tp, t);
    return true;
}

/* ---- clients ---- */

static void handle_publish(struct topics *tp, struct turn *t, const struct incoming *in)
{
    struct publish publish;
    struct topic topic;
    struct arena mem = {0};
    struct buf payload = {0};
    struct wire_error err;
    int bad;
    if (publish_decode(&publish, in->payload, &mem, &err) != 0) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else if ((bad = topic_split(&topic, publish.topic)) != 0) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "invalid topic: %s", pattern_strerror(bad));
    } else if (!tp->core->is_member) {
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined its cluster yet");
    } else {
        if (ulid_is_zero(&publish.trace))
            publish.trace = in->envelope->trace;
        struct topics_publish_result sent = topics_publish(tp, t, &publish);
        published_encode(&payload, &(struct published){.accepted = sent.accepted,
                                                       .dropped = sent.dropped,
                                                       .peers = sent.peers,
                                                       .local = sent.local});
        turn_reply(t, in, WIRE_PUBLISHED, buf_bytes(&payload), /* wait= */ 0);
    }
    buf_deinit(&payload);
    arena_deinit(&mem);
}

bool topics_on_request(struct topics *tp, struct turn *t, const struct incoming *in)
{
    if (in->envelope->kind == WIRE_PUBLISH)
        handle_publish(tp, t, in);
    else if (!listeners_on_request(tp->listeners, t, in))
        return false;
    flush_queues(tp, t);
    return true;
}

/* ---- time ---- */

void topics_on_time(struct topics *tp, struct turn *t)
{
    listeners_on_time(tp->listeners, t);
    flush_queues(tp, t);
    interest_on_time(tp->interest, t);
}

kith_time topics_deadline(const struct topics *tp)
{
    kith_time at_us =
        kith_time_min(topic_routing_deadline(tp->topic_routing), listeners_deadline(tp->listeners));
    return kith_time_min(at_us, interest_deadline(tp->interest));
}

static void add_counter(struct info *ret, struct counter *counters, struct arena *mem,
                        const char *name, uint64_t value)
{
    counters[ret->counters_n++] = (struct counter){
        .name = bytes_str(arena_printf(mem, "topic.%s", name)), .value = (int64_t)value};
}

void topics_add_counters(const struct topics *tp, struct info *ret, struct arena *mem)
{
    const struct topic_batching_counts *batching = topic_routing_batch_counts(tp->topic_routing);
    const struct topic_routing_counts *c = topic_routing_counts(tp->topic_routing);
    size_t fields = sizeof(tp->counts) / sizeof(uint64_t) + 9;
    struct counter *counters = arena_array(mem, ret->counters_n + fields, sizeof(*counters));
    for (uint32_t i = 0; i < ret->counters_n; i++)
        counters[i] = ret->counters[i];
#define TOPICS_COUNT_ADD(field) add_counter(ret, counters, mem, #field, tp->counts.field);
    TOPICS_COUNTS(TOPICS_COUNT_ADD)
#undef TOPICS_COUNT_ADD
    add_counter(ret, counters, mem, "subscriptions", listeners_total(tp->listeners));
    add_counter(ret, counters, mem, "dropped_for_slow_clients", listeners_dropped(tp->listeners));
    add_counter(ret, counters, mem, "frames_sent", batching->frames);
    add_counter(ret, counters, mem, "frames_by_express", c->express);
    add_counter(ret, counters, mem, "requests_along_tree", c->broadcasts);
    add_counter(ret, counters, mem, "messages_sent", batching->messages);
    add_counter(ret, counters, mem, "bytes_sent", batching->bytes);
    add_counter(ret, counters, mem, "frames_packed", batching->compressed_frames);
    add_counter(ret, counters, mem, "bytes_saved", batching->saved_bytes);
    ret->counters = counters;
    ret->topics_n = topic_metrics_list(tp->metrics, mem, &ret->topics);
}
