#include "model_world.h"

#include "core/state/hash.h"
#include "lib/base/mem.h"
#include "test.h"

#define TIMEOUT_US  (2 * KITH_SEC)
#define PAYLOAD_MAX (2u << 20)

/* A batch in flight to a replicator, or a message in flight to a bus. */
struct in_flight {
    struct in_flight *next;
    struct site *to;
    kith_time due_us;
    struct arena mem;
    struct bytes parcel; /* empty: it is a message */
    struct nats_message message;
};

bool world_chance(struct world *w, unsigned thousandths)
{
    return thousandths && rng_below(&w->rng, 1000) < thousandths;
}

static struct in_flight *launch(struct site *to, kith_time delay_us)
{
    struct in_flight *f = mem_alloc(sizeof(*f)), **at = &to->world->in_flight;

    f->to = to;
    f->due_us = to->world->now_us + delay_us;
    while (*at && (*at)->due_us <= f->due_us)
        at = &(*at)->next;
    f->next = *at;
    *at = f;
    return f;
}

static void free_in_flight(struct in_flight *f)
{
    arena_deinit(&f->mem);
    mem_free(f);
}

/* ---- the clock and the daemon ---- */

static kith_time now_us(void *context)
{
    return ((struct site *)context)->world->now_us;
}

static void pause_briefly(void *context)
{
    ((struct site *)context)->world->now_us += 300 * KITH_MS;
}

static struct ulid fresh_id(void *context)
{
    struct ulid id;

    rng_bytes(&((struct site *)context)->world->rng, &id, sizeof(id));
    return id;
}

static void log_line(void *context, const char *line)
{
    buf_printf(&((struct site *)context)->log, "%s\n", line);
}

static void request_plan(void *context, const struct get_replication_plan *request)
{
    struct site *s = context;

    (void)request;
    s->plan_requested = !s->daemon_is_silent;
}

static void deliver_plan(struct site *s)
{
    struct planned_lane lanes[4];
    struct bytes bridge = bytes_str(s->other->name), realm = bytes_str("shop");
    struct planned_bridge to = {
        .name = bridge, .cluster = s->other->id, .up = !s->world->partitioned};
    struct replication_plan plan = {.lanes = lanes,
                                    .bridges = &to,
                                    .bridges_n = !s->world->bridge_removed,
                                    .realms = &realm,
                                    .realms_n = s->role != ROLE_NONE,
                                    .wanted = s->exported || s->role != ROLE_NONE};

    if (s->exported && plan.bridges_n && model_bus_stream(&s->bus, s->exported)) {
        struct planned_lane lane = {.bridge = bridge, .name = bytes_str(s->exported), .home = true};

        lane.lane = model_bus_stream(&s->bus, s->exported)->info.queue ? REPLICATION_LANE_QUEUE
                                                                       : REPLICATION_LANE_STREAM;
        lanes[plan.lanes_n++] = lane;
    }
    if (s->role != ROLE_NONE && !s->realm_is_empty) {
        struct planned_lane lane = {.lane = REPLICATION_LANE_STANDBY,
                                    .bridge = bridge,
                                    .name = bytes_str("jobs"),
                                    .home = s->role == ROLE_ACTIVE,
                                    .realm = realm};

        lanes[plan.lanes_n++] = lane;
        lane.lane = REPLICATION_LANE_HANDOVER;
        lanes[plan.lanes_n++] = lane;
    }
    s->plan_requested = false;
    replicator_on_plan(s->replicator, &plan);
}

/* Whether a cluster's daemon lets a parcel pass. `home`: this cluster is the home of its lane. */
static bool daemon_allows(const struct site *s, const struct bridge_batch *p, bool home)
{
    if (p->lane == REPLICATION_LANE_STANDBY || p->lane == REPLICATION_LANE_HANDOVER)
        return s->role == (home ? ROLE_ACTIVE : ROLE_STANDBY) && !s->realm_is_empty;
    return !home || p->not_found || (s->exported && bytes_equal_str(p->name, s->exported));
}

static void transmit(struct site *to, struct bytes parcel)
{
    struct world *w = to->world;

    if (w->partitioned || w->bridge_removed || world_chance(w, w->faults.parcel_lost))
        return;
    do {
        bool delayed = world_chance(w, w->faults.parcel_delayed);
        struct in_flight *f = launch(to, delayed ? rng_between(&w->rng, 0, 20 * KITH_SEC) : 0);

        f->parcel = arena_bytes(&f->mem, parcel);
    } while (world_chance(w, w->faults.parcel_duplicated));
}

static void send_parcel(void *context, const struct local_bridge_batch *carried)
{
    struct site *s = context;
    struct world *w = s->world;
    struct arena mem = {0};
    struct bridge_batch p;
    struct wire_error err;

    assert_int_equal(bridge_batch_decode(&p, carried->batch, &mem, &err), 0);
    w->trace =
        hash64_pair(bytes_of(&w->trace, sizeof(w->trace)), carried->batch) + (uint64_t)w->now_us;
    if (!s->crashed && p.lane == REPLICATION_LANE_STREAM && !p.home && p.seq > s->acknowledged)
        s->acknowledged = p.seq;
    if (!s->crashed && ulid_equal(&carried->cluster, &s->other->id) && daemon_allows(s, &p, p.home))
        transmit(s->other, carried->batch);
    arena_deinit(&mem);
}

/* The gateway itself responds to a request for something that is not exported. */
static void deliver_parcel(struct in_flight *f)
{
    struct site *s = f->to;
    struct local_bridge_batch carried = {
        .bridge = bytes_str(s->other->name), .cluster = s->other->id, .batch = f->parcel};
    struct bridge_batch p;
    struct wire_error err;
    struct buf end = {0};

    assert_int_equal(bridge_batch_decode(&p, f->parcel, &f->mem, &err), 0);
    if (daemon_allows(s, &p, !p.home)) {
        replicator_on_batch(s->replicator, &carried);
        s->deadline_us = 0;
    } else if (p.lane <= REPLICATION_LANE_QUEUE) {
        bridge_batch_encode(&end,
                            &(struct bridge_batch){
                                .lane = p.lane, .name = p.name, .home = true, .not_found = true});
        transmit(s->other, buf_bytes(&end));
    }
    buf_deinit(&end);
}

/* ---- the bus ---- */

/*
 * Starts `n` requests, and returns how many of the first ones get a response. A process that has crashed runs to the
 * end of its step, but none of its later calls has an effect.
 */
static size_t start_requests(struct site *s, size_t n, bool *ret_sent)
{
    struct world *w = s->world;

    *ret_sent = !s->crashed;
    if (s->crashed)
        return 0;
    s->crashed = world_chance(w, w->faults.crash_in_request);
    if (!s->crashed && !world_chance(w, w->faults.request_failed))
        return n;
    s->timeouts++;
    w->now_us += TIMEOUT_US;
    return (size_t)rng_below(&w->rng, n);
}

static size_t start_reads(struct site *s, size_t n)
{
    bool sent;

    return start_requests(s, n, &sent);
}

/* A write without a response may have been executed. */
static bool takes_effect(struct site *s, bool answered, bool sent)
{
    return answered || (sent && world_chance(s->world, 500));
}

static uint64_t count_timeouts(void *context)
{
    return ((struct site *)context)->timeouts;
}

static uint64_t payload_max(void *context)
{
    (void)context;
    return PAYLOAD_MAX;
}

static bool list_streams(void *context, const struct bytes **ret, size_t *ret_n, struct arena *mem)
{
    struct site *s = context;
    struct bytes *names = arena_array(mem, 16, sizeof(*names));

    *ret = names;
    *ret_n = 0;
    for (const struct model_stream *stream = s->bus.streams; stream; stream = stream->next) {
        assert_true(*ret_n < 16);
        names[(*ret_n)++] = arena_bytes(mem, bytes_str(stream->name));
    }
    return start_reads(s, 1);
}

static int get_stream(void *context, const char *name, struct stream_info *ret, struct arena *mem)
{
    struct site *s = context;
    const struct model_stream *stream = model_bus_stream(&s->bus, name);

    (void)mem;
    *ret = (struct stream_info){.origin = ""};
    if (!start_reads(s, 1))
        return LOOKUP_UNKNOWN;
    if (!stream)
        return LOOKUP_ABSENT;
    *ret = model_stream_info(stream);
    return 0;
}

static size_t list_deleted(void *context, const char *name, const uint64_t **ret, struct arena *mem)
{
    struct site *s = context;
    const struct model_stream *stream = model_bus_stream(&s->bus, name);
    size_t n = 0;

    if (!start_reads(s, 1) || !stream)
        return 0;
    uint64_t *seqs = arena_array(mem, stream->info.last_seq, sizeof(*seqs));

    for (uint64_t seq = model_stream_info(stream).first_seq; seq <= stream->info.last_seq; seq++) {
        const struct model_message *next = model_stream_next(stream, seq);

        if (!next || next->letter.seq != seq)
            seqs[n++] = seq;
    }
    *ret = seqs;
    return n;
}

static bool list_workers(void *context, const char *name, struct replication_config *config,
                         struct arena *mem)
{
    struct site *s = context;
    const struct model_stream *stream = model_bus_stream(&s->bus, name);

    (void)mem;
    if (!start_reads(s, 1) || !stream)
        return false;
    config->consumers = stream->workers;
    config->consumers_n = (uint32_t)stream->info.consumers;
    return true;
}

static bool change_stream(void *context, const struct stream_change *c, const char **ret_refusal,
                          struct arena *mem)
{
    struct site *s = context;
    bool sent, answered = start_requests(s, 1, &sent);
    const char *refusal = takes_effect(s, answered, sent) ? model_bus_change(&s->bus, c) : NULL;

    (void)mem;
    if (answered && refusal)
        *ret_refusal = refusal;
    return answered && !refusal;
}

static bool prepare_dead_letters(void *context, bool with_service)
{
    struct site *s = context;
    struct bytes subjects = bytes_str("dead.>");
    struct replication_config config = {.subjects = &subjects, .subjects_n = 1};

    (void)with_service;
    if (!start_reads(s, 1))
        return false;
    (void)model_bus_change(
        &s->bus,
        &(struct stream_change){.kind = STREAM_CREATE, .stream = "DEAD", .config = &config});
    return true;
}

static void get_messages(void *context, const char *name, uint64_t first_seq, size_t n,
                         struct replication_message *ret, struct arena *mem)
{
    struct site *s = context;
    const struct model_stream *stream = model_bus_stream(&s->bus, name);
    size_t answered = start_reads(s, n);

    (void)mem;
    assert_in_range(n, 1, REPLICATOR_BATCH_MAX);
    for (size_t i = 0; stream && i < n; i++) {
        const struct model_message *m = model_stream_next(stream, first_seq + i);

        /* Responses arrive in any order, so a later one may be there. */
        if (m && (i < answered || (i > answered && !s->crashed && world_chance(s->world, 500))))
            ret[i] = m->letter;
    }
}

static int get_last(void *context, const char *name, const char *subject, struct bytes *ret,
                    struct arena *mem)
{
    struct site *s = context;
    const struct model_stream *stream = model_bus_stream(&s->bus, name);

    (void)mem;
    if (!start_reads(s, 1))
        return LOOKUP_UNKNOWN;
    for (size_t i = stream ? stream->messages_n : 0; i-- > 0;) {
        if (bytes_equal_str(stream->messages[i].letter.subject, subject)) {
            *ret = stream->messages[i].letter.payload;
            return 0;
        }
    }
    return LOOKUP_ABSENT;
}

static bool delete_messages(void *context, const char *name, const uint64_t *seqs, size_t n)
{
    struct site *s = context;
    struct model_stream *stream = model_bus_stream(&s->bus, name);
    bool sent;
    size_t answered = start_requests(s, n, &sent);

    assert_in_range(n, 1, REPLICATOR_BATCH_MAX);
    for (size_t i = 0; stream && i < n; i++) {
        if (takes_effect(s, i < answered, sent))
            model_bus_delete(&s->bus, stream, seqs[i]);
    }
    return answered == n;
}

static void publish_later(struct site *s, struct nats_message m)
{
    struct in_flight *f = launch(s, rng_between(&s->world->rng, 0, 10 * KITH_SEC));

    f->message = (struct nats_message){.subject = arena_bytes(&f->mem, m.subject),
                                       .headers = arena_bytes(&f->mem, m.headers),
                                       .payload = arena_bytes(&f->mem, m.payload)};
}

static const char *publish(void *context, const struct nats_message *m, size_t n,
                           enum publish_outcome *ret, struct arena *mem)
{
    struct site *s = context;
    struct world *w = s->world;
    bool sent, refused = false;
    size_t answered = start_requests(s, n, &sent);

    (void)mem;
    assert_in_range(n, 1, REPLICATOR_BATCH_MAX);
    for (size_t i = 0; i < answered; i++) {
        ret[i] = world_chance(w, w->faults.publish_refused) ? PUBLISH_REFUSED
                                                            : model_bus_publish(&s->bus, m[i]);
        refused = refused || ret[i] == PUBLISH_REFUSED;
    }
    for (size_t i = answered; sent && i < n; i++) {
        if (world_chance(w, w->faults.publish_delayed))
            publish_later(s, m[i]);
        else if (world_chance(w, 500))
            (void)model_bus_publish(&s->bus, m[i]);
    }
    return refused ? "the model refuses it" : NULL;
}

/* ---- the world ---- */

static void start_replicator(struct site *s)
{
    struct replicator_io io = {
        .context = s,
        .now_us = now_us,
        .pause = pause_briefly,
        .fresh_id = fresh_id,
        .log = log_line,
        .request_plan = request_plan,
        .send_batch = send_parcel,
        .timeouts = count_timeouts,
        .payload_max = payload_max,
        .list_streams = list_streams,
        .get_stream = get_stream,
        .list_deleted = list_deleted,
        .list_workers = list_workers,
        .change_stream = change_stream,
        .prepare_dead_letters = prepare_dead_letters,
        .get_messages = get_messages,
        .get_last = get_last,
        .delete_messages = delete_messages,
        .publish = publish,
    };

    s->replicator = replicator_new(&io, (uint64_t)s->world->now_us);
    s->crashed = s->plan_requested = false;
    s->deadline_us = 0;
}

static void init_site(struct site *s, struct world *w, const char *name, struct site *other)
{
    *s = (struct site){.world = w, .other = other, .name = name};
    s->id = fresh_id(s);
    start_replicator(s);
}

void world_init(struct world *w, uint64_t seed)
{
    *w = (struct world){.now_us = KITH_HOUR};
    rng_seed(&w->rng, seed);
    init_site(&w->eu, w, "eu", &w->us);
    init_site(&w->us, w, "us", &w->eu);
}

static void deinit_site(struct site *s)
{
    replicator_free(s->replicator);
    model_bus_deinit(&s->bus);
    buf_deinit(&s->log);
}

void world_deinit(struct world *w)
{
    for (struct in_flight *f; (f = w->in_flight);) {
        w->in_flight = f->next;
        free_in_flight(f);
    }
    deinit_site(&w->eu);
    deinit_site(&w->us);
}

static void run_site(struct site *s)
{
    struct world *w = s->world;

    if (s->crashed || world_chance(w, w->faults.crash_in_tick)) {
        replicator_free(s->replicator);
        start_replicator(s);
        w->crashes++;
    }
    if (s->plan_requested) {
        deliver_plan(s);
        s->deadline_us = 0;
    }
    if (w->now_us >= s->deadline_us)
        s->deadline_us = replicator_run(s->replicator);
    s->idle_reports += replicator_poll_idle(s->replicator);
}

void world_tick(struct world *w)
{
    kith_time until_us = w->now_us;

    w->now_us += WORLD_TICK_US;
    for (struct in_flight *f; (f = w->in_flight) && f->due_us <= until_us;) {
        w->in_flight = f->next;
        if (f->parcel.len)
            deliver_parcel(f);
        else
            (void)model_bus_publish(&f->to->bus, f->message);
        free_in_flight(f);
    }
    run_site(&w->eu);
    run_site(&w->us);
}

void world_run(struct world *w, kith_time duration_us)
{
    for (kith_time until_us = w->now_us + duration_us; w->now_us < until_us;)
        world_tick(w);
}
