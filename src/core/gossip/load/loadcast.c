#include "core/gossip/load/loadcast.h"

#include "core/gossip/load/load_batch.h"
#include "core/gossip/topics/topics.h"
#include "core/state/state.h"
#include "core/wire/gen/service.h"
#include "lib/base/mem.h"
#include "lib/base/token_bucket.h"

#include <string.h>

#define ENVELOPE_BYTES 72u   /* per frame */
#define ENTRY_BYTES    4u    /* per batch entry that identifies its host by index */
#define PUBLISH_BYTES  2500u /* per second in full view; the rest of the budget is for topics */
/* Bytes per second on one link. Seven links, with their envelopes, use up the budget. */
#define LINK_BYTES      580u
#define LINKS_MAX       (LOADS_SOURCES - 1)
#define EXPIRE_INTERVAL (30 * KITH_SEC)
/* a local endpoint expires after this long without a successful check */
#define ENDPOINT_TTL      KITH_MIN
#define LATENCY_SMOOTHING 8 /* latency EWMA weight of 1/8 */

static const struct token_rate rate = {LOADCAST_BYTES, LOADCAST_BURST};

struct loadcast_counts {
    uint64_t reports;         /* own reports to all peers */
    uint64_t updated;         /* received entries that were newer */
    uint64_t outdated;        /* received entries that were not newer */
    uint64_t bytes_sent;      /* payloads and envelopes, of all copies */
    uint64_t unknown;         /* received entries with an unknown host index */
    uint64_t throttled;       /* sends deferred or skipped because of the budget */
    uint64_t direct_messages; /* to subscribers of services */
};

struct local_endpoint { /* an instance of this host */
    struct ulid instance;
    struct bytes topic; /* load/SERVICE; empty until the instance's rows are known */
    int64_t latency_us;
    kith_time checked_us;
};

struct loadcast {
    struct gossip_ctx *core;
    struct overlay *overlay;
    struct topics *topics;
    struct event_sample sample;
    kith_time sampled_us; /* KITH_NEVER before the first sample */
    struct local_endpoint endpoints[LOADCAST_ENDPOINTS_MAX];
    size_t endpoints_n;
    bool rows_changed;
    struct ulid links[LINKS_MAX];           /* links[i] is the peer with source number i + 1 */
    uint32_t remote_digests[LINKS_MAX];     /* each link's last reported host map digest */
    struct ulid last_recipients[LINKS_MAX]; /* recipients of the last flush */
    size_t last_recipients_n;
    struct host_map host_map;
    size_t next_link;
    kith_time report_at_us, flush_at_us, expire_at_us;
    struct token_bucket budget;
    struct loadcast_counts counts;
};

/* ---- topics of dependencies ---- */

/* The load topics that a host subscribes to: one for each required or optional dependency of its instances. */

struct dependency_topics {
    struct arena mem;
    struct bytes topics[INTEREST_PATTERNS_MAX];
    size_t n;
};

static void add_load_topic(struct dependency_topics *needs, struct bytes service)
{
    struct bytes topic =
        bytes_str(arena_printf(&needs->mem, "load/" BYTES_FMT, BYTES_ARG(service)));
    for (size_t i = 0; i < needs->n; i++) {
        if (bytes_equal(needs->topics[i], topic))
            return;
    }
    if (needs->n < INTEREST_PATTERNS_MAX)
        needs->topics[needs->n++] = topic;
}

/* Adds the topics of this instance's dependencies. The caller frees needs->mem. */
static void add_dependency_topics(struct dependency_topics *needs, const struct turn *t,
                                  const struct instance_row *i)
{
    uint8_t key[2 * sizeof(struct ulid)];
    struct spec_row spec;
    struct wire_error err;
    memcpy(key, i->service.b, sizeof(i->service.b));
    memcpy(key + sizeof(i->service.b), i->spec.b, sizeof(i->spec.b));
    const struct row *row = state_get(t->state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)));
    if (!row || spec_row_decode(&spec, row->value, &needs->mem, &err) != 0)
        return;
    for (uint32_t k = 0; k < spec.spec.needs_n; k++)
        add_load_topic(needs, spec.spec.needs[k]);
    for (uint32_t k = 0; k < spec.spec.wants_n; k++)
        add_load_topic(needs, spec.spec.wants[k]);
}

/* ---- lifecycle ---- */

struct loadcast *loadcast_new(struct gossip_ctx *core, struct overlay *overlay,
                              struct topics *topics)
{
    struct loadcast *l = mem_alloc(sizeof(*l));
    l->core = core;
    l->overlay = overlay;
    l->topics = topics;
    l->sampled_us = KITH_NEVER;
    l->flush_at_us = l->report_at_us = KITH_NEVER;
    l->rows_changed = true;
    host_map_init(&l->host_map);
    return l;
}

static void drop_topic(struct local_endpoint *ep)
{
    mem_free((void *)(uintptr_t)ep->topic.data);
    ep->topic = (struct bytes){0};
}

void loadcast_free(struct loadcast *l)
{
    for (size_t i = 0; i < l->endpoints_n; i++)
        drop_topic(&l->endpoints[i]);
    host_map_deinit(&l->host_map);
    mem_free(l);
}

/* ---- local measurements ---- */

static struct local_endpoint *find_endpoint(struct loadcast *l, const struct ulid *instance)
{
    for (size_t i = 0; i < l->endpoints_n; i++) {
        if (ulid_equal(&l->endpoints[i].instance, instance))
            return &l->endpoints[i];
    }
    return NULL;
}

void loadcast_on_check_result(struct loadcast *l, struct turn *t,
                              const struct event_checked *checked)
{
    struct local_endpoint *ep = find_endpoint(l, &checked->instance);
    if (!checked->ok || checked->duration_us < 0)
        return;
    if (!ep && l->endpoints_n == LOADCAST_ENDPOINTS_MAX)
        return;
    if (!ep) {
        ep = &l->endpoints[l->endpoints_n++];
        *ep = (struct local_endpoint){.instance = checked->instance,
                                      .latency_us = checked->duration_us};
        l->rows_changed = true;
    }
    ep->latency_us += (checked->duration_us - ep->latency_us) / LATENCY_SMOOTHING;
    ep->checked_us = t->now_us;
}

static void expire_endpoints(struct loadcast *l, kith_time now_us)
{
    size_t n = 0;
    for (size_t i = 0; i < l->endpoints_n; i++) {
        if (now_us - l->endpoints[i].checked_us < ENDPOINT_TTL)
            l->endpoints[n++] = l->endpoints[i];
        else
            drop_topic(&l->endpoints[i]);
    }
    l->endpoints_n = n;
}

/* ---- subscriptions ---- */

void loadcast_on_members_changed(struct loadcast *l)
{
    host_map_invalidate(&l->host_map);
}

void loadcast_on_row(struct loadcast *l, const struct row *row)
{
    bool own = row->table == TABLE_ID_INSTANCE && row->key.len >= sizeof(l->core->self.b) &&
               memcmp(row->key.data, l->core->self.b, sizeof(l->core->self.b)) == 0;
    if (own ||
        ((row->table == TABLE_ID_SERVICE || row->table == TABLE_ID_SPEC) && l->endpoints_n > 0))
        l->rows_changed = true;
}

static void set_topic(struct local_endpoint *ep, const struct turn *t, const struct instance_row *i,
                      struct arena *mem)
{
    struct service_row service;
    struct wire_error err;
    const struct row *row = state_get(t->state, TABLE_ID_SERVICE, ulid_bytes(&i->service));
    if (!row || service_row_decode(&service, row->value, mem, &err) != 0)
        return;
    struct bytes topic = bytes_str(arena_printf(mem, "load/" BYTES_FMT, BYTES_ARG(service.name)));
    drop_topic(ep);
    ep->topic = bytes_of(mem_copy(topic.data, topic.len), topic.len);
}

/* Rescans the local instances for the topics to subscribe to and to publish on. */
static void refresh_topics(struct loadcast *l, struct turn *t)
{
    struct bytes prefix = ulid_bytes(&l->core->self);
    const struct row *row = state_first(t->state, TABLE_ID_INSTANCE, prefix);
    struct dependency_topics needs = {0};
    for (; row; row = state_next(t->state, row, prefix)) {
        struct instance_row i;
        struct wire_error err;
        struct ulid id;
        if (instance_row_decode(&i, row->value, &needs.mem, &err) != 0 ||
            i.state >= INSTANCE_STATE_STOPPED)
            continue;
        memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
        struct local_endpoint *ep = find_endpoint(l, &id);
        if (ep)
            set_topic(ep, t, &i, &needs.mem);
        add_dependency_topics(&needs, t, &i);
    }
    topics_set_own_patterns(l->topics, t, needs.topics, needs.n);
    arena_deinit(&needs.mem);
    l->rows_changed = false;
}

/* ---- this host's report ---- */

/* Converts to the load table's unit of 100 us, clamped to 1..UINT16_MAX. */
static uint16_t latency_value(int64_t latency_us)
{
    int64_t steps = (latency_us + 50) / 100;
    return (uint16_t)(steps < 1 ? 1 : steps > UINT16_MAX ? UINT16_MAX : steps);
}

static bool is_small_cluster(const struct loadcast *l)
{
    return members_alive_count(l->core->members) <= LOADCAST_SMALL_CLUSTER;
}

static kith_time flush_interval(const struct loadcast *l)
{
    return is_small_cluster(l) ? LOADCAST_FLUSH_SMALL : LOADCAST_FLUSH + l->core->cpu_lag_us;
}

/* The report interval that keeps the combined traffic of all hosts within the budget. */
static kith_time report_interval(const struct loadcast *l, const struct turn *t)
{
    size_t alive = members_alive_count(l->core->members);
    bool full = overlay_has_full_view(l->overlay);
    uint64_t bytes =
        full ? alive * (ENVELOPE_BYTES + 2 * ENTRY_BYTES) : loads_count(t->loads) * ENTRY_BYTES;
    kith_time every_us =
        (kith_time)(bytes * (uint64_t)KITH_SEC / (full ? PUBLISH_BYTES : LINK_BYTES));
    kith_time min_us = is_small_cluster(l) ? LOADCAST_EVERY_SMALL : LOADCAST_EVERY;
    return every_us > min_us ? every_us : min_us;
}

static void schedule_flush(struct loadcast *l, kith_time at_us)
{
    l->flush_at_us = kith_time_min(l->flush_at_us, at_us);
}

static void report_own_load(struct loadcast *l, struct turn *t)
{
    uint64_t key = loads_host_key(&l->core->self);
    struct load_value own = {
        .value = loads_host_value(l->sample.cpu_permille, l->sample.memory_permille),
        .measured_us = l->sampled_us};
    loads_put(t->loads, key, &own, /* source= */ 0, t->now_us);
    for (size_t i = 0; i < l->endpoints_n; i++) {
        own.value = latency_value(l->endpoints[i].latency_us);
        loads_put(t->loads, key | loads_endpoint_key(&l->endpoints[i].instance), &own,
                  /* source= */ 0, t->now_us);
    }
    l->counts.reports++;
    l->report_at_us = t->now_us + report_interval(l, t);
    schedule_flush(l, t->now_us);
}

/* ---- broadcast to all peers ---- */

/* Maps a peer to a small source number. The numbers are reused round robin. */
static uint8_t source_of(struct loadcast *l, const struct ulid *id)
{
    for (size_t i = 0; i < LINKS_MAX; i++) {
        if (ulid_equal(&l->links[i], id))
            return (uint8_t)(i + 1);
    }
    l->links[l->next_link] = *id;
    l->remote_digests[l->next_link] = 0;
    uint8_t source = (uint8_t)(l->next_link + 1);
    l->next_link = (l->next_link + 1) % LINKS_MAX;
    return source;
}

static bool spend_budget(struct loadcast *l, kith_time now_us, size_t bytes)
{
    uint32_t cost = bytes > LOADCAST_BURST ? LOADCAST_BURST : (uint32_t)bytes;
    if (!token_bucket_take(&l->budget, rate, now_us, cost, /* reserve_permille= */ 0)) {
        l->counts.throttled++;
        return false;
    }
    l->counts.bytes_sent += bytes;
    return true;
}

/* Returns false if the budget forces a retry. */
static bool flush_full_view(struct loadcast *l, struct turn *t)
{
    struct buf payload = {0};
    const struct load_target target = {.skip_source = LOAD_BATCH_OWN, .host_map = &l->host_map};
    bool sent = true;
    if (load_batch_write(&payload, t->loads, &target, t->now_us)) {
        sent = spend_budget(l, t->now_us,
                            (payload.len + ENVELOPE_BYTES) * gossip_ctx_count_others(l->core));
        if (sent)
            post_publish(t->post, t->out, WIRE_LOAD_BATCH, buf_bytes(&payload));
    }
    buf_deinit(&payload);
    return sent;
}

/* Whether the link became eager since the last flush, so that the peer may have missed earlier entries. */
static bool is_new_link(const struct loadcast *l, const struct ulid *id)
{
    for (size_t i = 0; i < l->last_recipients_n; i++) {
        if (ulid_equal(&l->last_recipients[i], id))
            return false;
    }
    return true;
}

static bool flush_tree(struct loadcast *l, struct turn *t)
{
    struct ulid links[LINKS_MAX];
    struct buf payloads[LINKS_MAX] = {0};
    size_t n = overlay_list_eager(l->overlay, links, LINKS_MAX), bytes = 0;
    for (size_t i = 0; i < n; i++) {
        uint8_t source = source_of(l, &links[i]);
        const struct load_target target = {.skip_source = source,
                                           .include_unchanged = is_new_link(l, &links[i]),
                                           .host_map = &l->host_map,
                                           .remote_digest = l->remote_digests[source - 1]};
        if (load_batch_write(&payloads[i], t->loads, &target, t->now_us))
            bytes += payloads[i].len + ENVELOPE_BYTES;
    }
    bool sent = bytes == 0 || spend_budget(l, t->now_us, bytes);
    for (size_t i = 0; i < n; i++) {
        if (sent && payloads[i].len > 0)
            overlay_send_secondary(l->overlay, t, &links[i], WIRE_LOAD_BATCH,
                                   buf_bytes(&payloads[i]));
        buf_deinit(&payloads[i]);
    }
    if (sent) {
        memcpy(l->last_recipients, links, n * sizeof(*links));
        l->last_recipients_n = n;
    }
    return sent;
}

static void flush_updates(struct loadcast *l, struct turn *t)
{
    host_map_refresh(&l->host_map, l->core->members);
    bool sent = overlay_has_full_view(l->overlay) ? flush_full_view(l, t) : flush_tree(l, t);
    l->flush_at_us = sent ? KITH_NEVER : t->now_us + flush_interval(l);
    if (sent)
        loads_mark_forwarded(t->loads);
}

/* The batching delay for received entries. */
static kith_time batch_delay_us(const struct loadcast *l)
{
    struct ulid links[LINKS_MAX];
    kith_time us =
        (kith_time)overlay_list_eager(l->overlay, links, LINKS_MAX) * LOADCAST_FLUSH_LINK;
    kith_time min_us = flush_interval(l);
    return us > min_us && !overlay_has_full_view(l->overlay) ? us : min_us;
}

bool loadcast_receive(struct loadcast *l, struct turn *t, const struct incoming *in)
{
    struct load_read_result read;
    struct wire_error err;
    if (in->envelope->kind != WIRE_LOAD_BATCH)
        return false;
    uint8_t source = source_of(l, &in->who.id);
    host_map_refresh(&l->host_map, l->core->members);
    if (load_batch_read(&read, t->loads, &l->host_map, in->payload, source, t->now_us, &err) != 0) {
        refusal_log_record(&l->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        return true;
    }
    l->counts.updated += read.updated;
    l->counts.outdated += read.outdated;
    l->counts.unknown += read.unknown_hosts;
    l->remote_digests[source - 1] = read.sender_digest;
    if (read.updated > 0)
        schedule_flush(l, t->now_us + batch_delay_us(l));
    return true;
}

/* ---- per-service topics ---- */

static bool is_duplicate_topic(const struct loadcast *l, size_t i)
{
    for (size_t k = 0; k < i; k++) {
        if (bytes_equal(l->endpoints[k].topic, l->endpoints[i].topic))
            return true;
    }
    return false;
}

/* Publishes the load of this host and of its endpoints of one service. */
static void publish_service_load(struct loadcast *l, struct turn *t, struct bytes topic)
{
    struct load_endpoint endpoints[LOAD_REPORT_ENDPOINTS_MAX_ITEMS];
    struct load_report r = {.node = l->core->self,
                            .cpu_permille = l->sample.cpu_permille,
                            .memory_permille =
                                l->sample.memory_permille < 1000 ? l->sample.memory_permille : 1000,
                            .endpoints = endpoints,
                            .age_ms = (uint32_t)((t->now_us - l->sampled_us) / KITH_MS)};
    struct buf payload = {0};
    for (size_t i = 0; i < l->endpoints_n && r.endpoints_n < LOAD_REPORT_ENDPOINTS_MAX_ITEMS; i++) {
        if (bytes_equal(l->endpoints[i].topic, topic))
            endpoints[r.endpoints_n++] =
                (struct load_endpoint){.instance = l->endpoints[i].instance,
                                       .latency_us = (uint64_t)l->endpoints[i].latency_us};
    }
    load_report_encode(&payload, &r);
    struct bytes bytes = buf_bytes(&payload);
    if (spend_budget(l, t->now_us, payload.len + ENVELOPE_BYTES)) {
        struct publish publish = {
            .topic = topic, .payloads = &bytes, .payloads_n = 1, .priority = TOPIC_PRIORITY_HIGH};
        topics_publish(l->topics, t, &publish);
        l->counts.direct_messages++;
    }
    buf_deinit(&payload);
}

static void publish_to_subscribers(struct loadcast *l, struct turn *t)
{
    for (size_t i = 0; i < l->endpoints_n; i++) {
        struct bytes topic = l->endpoints[i].topic;
        if (topic.len > 0 && !is_duplicate_topic(l, i) && topics_has_subscribers(l->topics, topic))
            publish_service_load(l, t, topic);
    }
}

static void apply_report(struct turn *t, const struct load_report *r)
{
    uint64_t key = loads_host_key(&r->node);
    struct load_value value = {.value = loads_host_value(r->cpu_permille, r->memory_permille),
                               .measured_us = t->now_us - r->age_ms * KITH_MS};
    loads_put_direct(t->loads, key, &value, t->now_us);
    for (uint32_t i = 0; i < r->endpoints_n; i++) {
        value.value = latency_value((int64_t)(r->endpoints[i].latency_us & INT64_MAX));
        loads_put_direct(t->loads, key | loads_endpoint_key(&r->endpoints[i].instance), &value,
                         t->now_us);
    }
}

void loadcast_drain_topics(struct loadcast *l, struct turn *t)
{
    struct topics_load_report message;
    struct ulid_text text;
    while (topics_next_load_report(l->topics, &message)) {
        struct load_report r;
        struct arena mem = {0};
        struct wire_error err;
        /* A payload that does not decode may be a user's message on the same topic. */
        bool is_report = !ulid_equal(&message.origin, &l->core->self) &&
                         load_report_decode(&r, message.payload, &mem, &err) == 0;
        if (is_report && ulid_equal(&r.node, &message.origin))
            apply_report(t, &r);
        else if (is_report)
            refusal_log_record(&l->core->refusal_log, t, REFUSAL_OWNER,
                               gossip_ctx_member_name(l->core, &message.origin, &text),
                               "reports another host's load");
        arena_deinit(&mem);
    }
}

/* ---- time ---- */

static bool is_ready(const struct loadcast *l)
{
    return l->core->is_member && !l->core->leaving && l->sampled_us != KITH_NEVER;
}

void loadcast_on_sample(struct loadcast *l, struct turn *t, const struct event_sample *sample)
{
    if (l->sampled_us == KITH_NEVER) /* hosts that start together do not report together */
        l->report_at_us = t->now_us + (kith_time)rng_below(t->rng, (uint64_t)KITH_SEC);
    l->sample = *sample;
    l->sampled_us = t->now_us;
    if (!is_ready(l))
        return;
    if (l->rows_changed)
        refresh_topics(l, t);
    publish_to_subscribers(l, t);
    if (t->now_us + KITH_SEC / 2 >= l->report_at_us) /* the next sample comes in a second */
        report_own_load(l, t);
}

void loadcast_on_time(struct loadcast *l, struct turn *t)
{
    if (!is_ready(l))
        return;
    if (t->now_us >= l->flush_at_us - (is_small_cluster(l) ? LOADCAST_EARLY_SMALL : 0))
        flush_updates(l, t);
    if (t->now_us >= l->expire_at_us) {
        l->expire_at_us = t->now_us + EXPIRE_INTERVAL;
        expire_endpoints(l, t->now_us);
        loads_expire(t->loads, t->now_us);
    }
}

kith_time loadcast_deadline(const struct loadcast *l)
{
    return is_ready(l) ? l->flush_at_us : KITH_NEVER;
}

static void add_counter(struct counter *counters, uint32_t *n, const char *name, uint64_t value)
{
    counters[(*n)++] = (struct counter){.name = bytes_str(name), .value = (int64_t)value};
}

void loadcast_add_counters(const struct loadcast *l, struct info *ret, struct arena *mem)
{
    const struct loadcast_counts *c = &l->counts;
    uint32_t n = ret->counters_n;
    struct counter *counters = arena_array(mem, n + 7, sizeof(*counters));
    for (uint32_t i = 0; i < n; i++)
        counters[i] = ret->counters[i];
    add_counter(counters, &n, "load.reports", c->reports);
    add_counter(counters, &n, "load.news", c->updated);
    add_counter(counters, &n, "load.old", c->outdated);
    add_counter(counters, &n, "load.unknown", c->unknown);
    add_counter(counters, &n, "load.bytes_sent", c->bytes_sent);
    add_counter(counters, &n, "load.waited", c->throttled);
    add_counter(counters, &n, "load.direct_messages", c->direct_messages);
    ret->counters = counters;
    ret->counters_n = n;
}
