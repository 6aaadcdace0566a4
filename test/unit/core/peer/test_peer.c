/* Behaviour of the whole state machine that belongs to no single part, such as its deadline and its first event. */
#include "core/peer/peer.h"

#include "core/peer/store_watch.h"
#include "core/state/hash.h"
#include "core/state/restore.h"
#include "core/state/state.h"
#include "core/wire/frame.h"
#include "core/wire/gen/client.h"
#include "core/wire/post.h"
#include "documented.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

#define WALL (1767225600 * KITH_SEC)

static struct ulid id_of(uint8_t last)
{
    return (struct ulid){.b = {1, [15] = last}};
}

/* The record of a service's count that ends, as another node wrote it. */
static void write_lease(struct buf *ret, int64_t expires_ms)
{
    struct state_config config = {.cluster = id_of(1), .self = id_of(2), .incarnation = 1};
    struct state *other = state_new(&config);
    struct count_row value = {.count = 3};
    struct buf encoded = {0};
    struct ulid service = id_of(3);
    state_begin_step(other, WALL, 0);
    count_row_encode(&encoded, &value);
    assert_int_equal(state_put(other, TABLE_ID_COUNT, ulid_bytes(&service), buf_bytes(&encoded),
                               /* major= */ 0, expires_ms),
                     STATE_DONE);
    struct bytes record = state_get(other, TABLE_ID_COUNT, ulid_bytes(&service))->record;
    buf_append(ret, record.data, record.len);
    buf_deinit(&encoded);
    state_free(other);
}

/* A peer that is alone, at monotonic time 0, with one stored record and a backup. */
static struct peer *start_with(struct bytes record, const struct bytes *restored, size_t restored_n,
                               struct local_row local, struct effects *out)
{
    struct member_addr addr = {.role = ADDR_ROLE_PROBE, .uri = bytes_str("tcp://127.0.0.1:5484")};
    struct event event = {
        .kind = EVENT_START,
        .wall_us = WALL,
        .start = {.seed = 1,
                  .cluster = id_of(1),
                  .node = id_of(4),
                  .boot = id_of(5),
                  .name = bytes_str("alone"),
                  .host = bytes_str("127.0.0.1"),
                  .addrs = &addr,
                  .addrs_n = 1,
                  .insecure = true,
                  .records = &record,
                  .records_n = 1,
                  .restored = restored,
                  .restored_n = restored_n,
                  .local_rows = &local,
                  .local_rows_n = local.name.len > 0},
    };
    struct peer *p = peer_new(/* shared= */ NULL);
    assert_int_equal(peer_step(p, &event, out), 0);
    assert_int_equal(peer_deadline(p), 0); /* it is a member already, and becomes active next */
    return p;
}

static struct peer *start(struct bytes record, struct effects *out)
{
    return start_with(record, NULL, 0, (struct local_row){0}, out);
}

/* Runs it until `until_us`, only when it asks to be. */
static void run(struct peer *p, kith_time until_us, struct effects *out)
{
    kith_time at_us = peer_deadline(p);
    for (int steps = 0; at_us <= until_us && steps < 10000; steps++) {
        struct event event = {.kind = EVENT_TIME, .now_us = at_us, .wall_us = WALL + at_us};
        effects_reset(out);
        assert_int_equal(peer_step(p, &event, out), 0);
        at_us = peer_deadline(p) > at_us ? peer_deadline(p) : at_us + 1;
    }
}

static void row_expiry_wakes_the_peer(void **state)
{
    struct buf record = {0};
    struct effects out = {0};
    struct ulid service = id_of(3);
    (void)state;
    write_lease(&record, WALL / KITH_MS + 90500);
    struct peer *p = start(buf_bytes(&record), &out);
    assert_non_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    run(p, 90499 * KITH_MS, &out);
    assert_non_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    assert_true(peer_deadline(p) <= 90500 * KITH_MS);
    run(p, 90500 * KITH_MS, &out);
    assert_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&record);
}

/* Work that became due while the clock was wrong runs as soon as it is corrected, not at a past deadline. */
static void clock_step_moves_the_expiry_deadline(void **state)
{
    struct buf record = {0};
    struct effects out = {0};
    (void)state;
    write_lease(&record, WALL / KITH_MS + 3600 * 1000);
    struct peer *p = start(buf_bytes(&record), &out);
    run(p, 10 * KITH_SEC, &out);
    struct event event = {
        .kind = EVENT_TIME, .now_us = 11 * KITH_SEC, .wall_us = WALL + 3601 * KITH_SEC};
    effects_reset(&out);
    assert_int_equal(peer_step(p, &event, &out), 0);
    struct ulid service = id_of(3);
    assert_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&record);
}

static bool step_exits(struct peer *p, struct event event, struct effects *out)
{
    bool exits = false;

    event.wall_us = WALL + event.now_us;
    effects_reset(out);
    assert_int_equal(peer_step(p, &event, out), 0);
    for (size_t i = 0; i < out->count; i++)
        exits |= out->items[i].kind == EFFECT_EXIT;
    return exits;
}

/* Stops a peer whose disk responds at `stored_us`, and returns when it exits. */
static kith_time leave_with_slow_disk(kith_time stored_us)
{
    struct buf record = {0};
    struct effects out = {0};
    write_lease(&record, 0);
    struct peer *p = start(buf_bytes(&record), &out);
    struct event event = {.kind = EVENT_STOP, .leave = true};

    run(p, 0, &out);
    while (event.now_us < KITH_MIN && !step_exits(p, event, &out)) {
        event = (struct event){.kind = EVENT_TIME, .now_us = event.now_us + 100 * KITH_MS};
        if (event.now_us == stored_us) {
            event.kind = EVENT_STORED;
            event.token = state_token(peer_state(p)) - 1;
        }
    }
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&record);
    return event.now_us;
}

/* It is sent only once it is stored. Without it, the other hosts would declare this one dead. */
static void the_exit_waits_for_the_announcement(void **state)
{
    (void)state;
    assert_int_equal(leave_with_slow_disk(2 * KITH_SEC), 2300 * KITH_MS);
    assert_int_equal(leave_with_slow_disk(KITH_NEVER), 5 * KITH_SEC);
}

static void no_deadline_before_the_start_event(void **state)
{
    struct peer *p = peer_new(/* shared= */ NULL);
    (void)state;
    assert_true(peer_deadline(p) == KITH_NEVER);
    peer_free(p);
}

static void ask_info(struct peer *p, kith_time at_us, uint64_t route, struct effects *out)
{
    struct post client = {.self = id_of(9), .boot = id_of(10)};
    struct effects asked = {0};
    struct buf payload = {0};
    get_info_encode(&payload, &(struct get_info){0});
    post_send(&client, &asked, bytes_str("x"), WIRE_GET_INFO, buf_bytes(&payload), route);
    struct event event = {.kind = EVENT_FRAME,
                          .now_us = at_us,
                          .wall_us = WALL + at_us,
                          .frame = {.socket = SOCKET_LOCAL,
                                    .route = route,
                                    .from = bytes_str("local"),
                                    .frame = asked.items[0].send.frame}};
    effects_reset(out);
    assert_int_equal(peer_step(p, &event, out), 0);
    effects_deinit(&asked);
    buf_deinit(&payload);
}

static size_t count_of(const struct effects *out, enum effect_kind kind)
{
    size_t n = 0;
    for (size_t i = 0; i < out->count; i++)
        n += out->items[i].kind == kind;
    return n;
}

static int64_t counter_of(const struct info *info, const char *name)
{
    for (uint32_t i = 0; i < info->counters_n; i++) {
        if (bytes_equal_str(info->counters[i].name, name))
            return info->counters[i].value;
    }
    fail_msg("no counter %s", name);
    return 0;
}

/* Two concurrent requests cause one query for the daemon's counters, and both get the full result. */
static void info_waits_for_daemon_counters(void **state)
{
    struct effects out = {0};
    (void)state;
    struct peer *p = start((struct bytes){0}, &out);
    ask_info(p, KITH_SEC, 7, &out);
    assert_int_equal(count_of(&out, EFFECT_READ_COUNTERS), 1);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 0);
    ask_info(p, KITH_SEC, 8, &out);
    assert_int_equal(count_of(&out, EFFECT_READ_COUNTERS), 0);

    struct counter counted = {.name = bytes_str("lane.member.queued"), .value = 42};
    struct event event = {.kind = EVENT_COUNTERS_READ,
                          .now_us = KITH_SEC,
                          .wall_us = WALL,
                          .counters_read = {.counters = &counted, .counters_n = 1}};
    effects_reset(&out);
    assert_int_equal(peer_step(p, &event, &out), 0);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 2);
    struct ulid cluster = id_of(1);
    for (size_t i = 0; i < out.count; i++) {
        if (out.items[i].kind != EFFECT_REPLY)
            continue;
        struct frame frame;
        struct info info;
        struct wire_error err;
        struct arena mem = {0};
        assert_int_equal(frame_unpack(&frame, out.items[i].reply.frame, &cluster, &err), 0);
        assert_int_equal(frame.envelope.correlation, out.items[i].reply.route);
        assert_int_equal(info_decode(&info, frame.payload, &mem, &err), 0);
        assert_int_equal(counter_of(&info, "lane.member.queued"), 42);
        assert_int_equal(counter_of(&info, "lane.client.frames_in"), 2);
        assert_true(counter_of(&info, "lane.client.bytes_in") > 0);
        assert_int_equal(counter_of(&info, "store_unstored"), 2);
        assert_documented(info.counters, info.counters_n);
        arena_deinit(&mem);
    }
    peer_free(p);
    effects_deinit(&out);
}

/* Of what `kith host info` answers. */
static int64_t ask_counter(struct peer *p, kith_time at_us, const char *name)
{
    struct effects out = {0};
    struct arena mem = {0};
    struct ulid cluster = id_of(1);
    struct event counted = {.kind = EVENT_COUNTERS_READ, .now_us = at_us, .wall_us = WALL + at_us};
    struct wire_error err;
    struct frame frame;
    struct info info;
    ask_info(p, at_us, 7, &out);
    effects_reset(&out);
    assert_int_equal(peer_step(p, &counted, &out), 0);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 1);
    for (size_t i = 0; i < out.count; i++)
        if (out.items[i].kind == EFFECT_REPLY)
            assert_int_equal(frame_unpack(&frame, out.items[i].reply.frame, &cluster, &err), 0);
    assert_int_equal(info_decode(&info, frame.payload, &mem, &err), 0);
    int64_t value = counter_of(&info, name);
    arena_deinit(&mem);
    effects_deinit(&out);
    return value;
}

/* A member that lives, as it wrote itself down. */
static void write_member(struct buf *ret)
{
    struct state_config config = {.cluster = id_of(1), .self = id_of(2), .incarnation = 1};
    struct member_addr addr = {.role = ADDR_ROLE_PROBE, .uri = bytes_str("tcp://127.0.0.2:5484")};
    struct member_row value = {
        .name = bytes_str("other"), .boot = id_of(6), .addrs = &addr, .addrs_n = 1};
    struct state *other = state_new(&config);
    struct buf encoded = {0};
    struct ulid id = id_of(2);
    state_begin_step(other, WALL, 0);
    member_row_encode(&encoded, &value);
    assert_int_equal(state_put(other, TABLE_ID_MEMBER, ulid_bytes(&id), buf_bytes(&encoded), 0, 0),
                     STATE_DONE);
    struct bytes record = state_get(other, TABLE_ID_MEMBER, ulid_bytes(&id))->record;
    buf_append(ret, record.data, record.len);
    buf_deinit(&encoded);
    state_free(other);
}

/* Loading a large registry takes seconds, all in the first step: no probe is due within them. */
static void slow_start_makes_no_probe_late(void **state)
{
    struct buf record = {0};
    struct effects out = {0};
    (void)state;
    write_member(&record);
    struct peer *p = start(buf_bytes(&record), &out);
    struct event first = {
        .kind = EVENT_TIME, .now_us = 5 * KITH_SEC, .wall_us = WALL + 5 * KITH_SEC};
    assert_int_equal(peer_step(p, &first, &out), 0);
    run(p, 6 * KITH_SEC, &out);
    assert_true(ask_counter(p, 6 * KITH_SEC, "gossip.probes_sent") > 0);
    assert_true(ask_counter(p, 6 * KITH_SEC, "gossip.probe_late_us") < 100 * KITH_MS);
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&record);
}

/* One registration as a client's frame at the ipc socket. */
static void registration_frame(struct buf *ret, const char *name, const char *addr)
{
    struct register_endpoint request = {
        .service = bytes_str("db"), .name = bytes_str(name), .addr = bytes_str(addr)};
    struct envelope e = {.format = FRAME_FORMAT,
                         .cluster = id_of(1),
                         .sender = id_of(9),
                         .boot = id_of(9),
                         .proto_min = FRAME_PROTO_MIN,
                         .proto_max = FRAME_PROTO_MAX,
                         .lane = WIRE_LANE_CLIENT,
                         .kind = WIRE_REGISTER_ENDPOINT,
                         .correlation = 1};
    struct buf payload = {0};
    register_endpoint_encode(&payload, &request);
    buf_reset(ret);
    frame_pack(ret, &e, buf_bytes(&payload));
    buf_deinit(&payload);
}

/* Frames that are there at once make one batch, and all are answered when it is on disk. */
static void a_burst_costs_one_batch(void **state)
{
    struct effects out = {0};
    struct buf frame = {0};
    struct peer *p = start((struct bytes){0}, &out);
    kith_time at_us = KITH_SEC;
    (void)state;
    run(p, at_us, &out);
    for (unsigned i = 0; i < 20; i++) {
        char name[8];
        snprintf(name, sizeof(name), "r%u", i);
        registration_frame(&frame, name, "10.0.0.7");
        struct event event = {.kind = EVENT_FRAME, .now_us = at_us, .wall_us = WALL + at_us};
        event.frame = (struct event_frame){
            .socket = SOCKET_LOCAL, .more = true, .route = i + 1, .frame = buf_bytes(&frame)};
        effects_reset(&out);
        assert_int_equal(peer_step(p, &event, &out), 0);
        assert_int_equal(count_of(&out, EFFECT_STORE), 0);
        assert_int_equal(count_of(&out, EFFECT_REPLY), 0);
    }
    struct event flush = {.kind = EVENT_FLUSH, .now_us = at_us, .wall_us = WALL + at_us};
    effects_reset(&out);
    assert_int_equal(peer_step(p, &flush, &out), 0);
    assert_int_equal(count_of(&out, EFFECT_STORE), 1);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 0);
    struct event stored = {.kind = EVENT_STORED, .now_us = at_us, .wall_us = WALL + at_us};
    for (size_t i = 0; i < out.count; i++)
        if (out.items[i].kind == EFFECT_STORE)
            stored.token = out.items[i].store.token;
    effects_reset(&out);
    assert_int_equal(peer_step(p, &stored, &out), 0);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 20);
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&frame);
}

/* A client changes its registration. What the peer wants then, in *out. */
static void register_again(struct peer *p, kith_time at_us, struct effects *out)
{
    static unsigned changes;
    char addr[16];
    struct buf frame = {0};
    struct event event = {.kind = EVENT_FRAME, .now_us = at_us, .wall_us = WALL + at_us};
    snprintf(addr, sizeof(addr), "10.0.0.%u", ++changes % 250);
    registration_frame(&frame, "one", addr);
    event.frame =
        (struct event_frame){.socket = SOCKET_LOCAL, .route = 1, .frame = buf_bytes(&frame)};
    effects_reset(out);
    assert_int_equal(peer_step(p, &event, out), 0);
    buf_deinit(&frame);
}

/* All that was handed to the disk is on it. */
static void store_all(struct peer *p, kith_time at_us, uint64_t token, struct effects *out)
{
    struct event event = {
        .kind = EVENT_STORED, .now_us = at_us, .wall_us = WALL + at_us, .token = token};
    effects_reset(out);
    assert_int_equal(peer_step(p, &event, out), 0);
}

/* Rows that the disk is given in these effects; *ret_token: of the last batch. */
static uint32_t writes_of(const struct effects *out, uint64_t *ret_token)
{
    uint32_t n = 0;
    for (size_t i = 0; i < out->count; i++) {
        if (out->items[i].kind != EFFECT_STORE)
            continue;
        n += out->items[i].store.writes_n;
        *ret_token = out->items[i].store.token;
    }
    return n;
}

/* After a write error and a forward clock step, the peer waits for the disk and does not spin on time events. */
static void failing_disk_causes_no_busy_loop(void **state)
{
    struct effects out = {0};
    uint64_t token = 0;
    struct peer *p = start((struct bytes){0}, &out);
    kith_time at_us = KITH_SEC;
    unsigned steps = 0;
    (void)state;
    run(p, at_us, &out);
    register_again(p, at_us, &out);
    assert_true(writes_of(&out, &token) > 0);
    struct event failed = {
        .kind = EVENT_STORE_FAILED, .now_us = at_us, .wall_us = WALL + at_us, .token = token};
    effects_reset(&out);
    assert_int_equal(peer_step(p, &failed, &out), 0);
    for (kith_time end_us = at_us + 300 * KITH_MS; at_us < end_us && steps < 1000; steps++) {
        struct event event = {
            .kind = EVENT_TIME, .now_us = at_us, .wall_us = WALL + at_us + KITH_MIN};
        effects_reset(&out);
        assert_int_equal(peer_step(p, &event, &out), 0);
        at_us = peer_deadline(p) > at_us ? peer_deadline(p) : at_us + 1;
    }
    assert_in_range(steps, 1, 50);
    peer_free(p);
    effects_deinit(&out);
}

/* However long the disk stalls, it gets no more than it can write in one go when it resumes. */
static void writes_to_a_stalled_disk_are_bounded(void **state)
{
    enum { CHANGES = 2000 };
    struct effects out = {0};
    uint64_t token = 0;
    struct peer *p = start((struct bytes){0}, &out);
    kith_time at_us = KITH_SEC;
    uint32_t given = 0;
    (void)state;
    run(p, at_us, &out);
    for (int i = 0; i < CHANGES; i++) {
        register_again(p, at_us, &out);
        given += writes_of(&out, &token) > 0;
    }
    assert_in_range(given, 200, 300);
    store_all(p, at_us, token, &out);
    assert_int_equal(writes_of(&out, &token), 1); /* as it is now */
    assert_in_range(count_of(&out, EFFECT_REPLY), 200, 300);
    store_all(p, at_us, token, &out);
    assert_in_range(count_of(&out, EFFECT_REPLY), CHANGES - 300, CHANGES - 200);
    assert_int_equal(ask_counter(p, at_us, "store_unstored"), 0);
    peer_free(p);
    effects_deinit(&out);
}

/* Fails the batch, and returns the token of its retry. */
static uint64_t fail_until_retry(struct peer *p, kith_time *at_us, uint64_t token,
                                 struct effects *out)
{
    struct event failed = {
        .kind = EVENT_STORE_FAILED, .now_us = *at_us, .wall_us = WALL + *at_us, .token = token};
    effects_reset(out);
    assert_int_equal(peer_step(p, &failed, out), 0);
    *at_us += 2 * KITH_SEC;
    struct event later = {.kind = EVENT_TIME, .now_us = *at_us, .wall_us = WALL + *at_us};
    effects_reset(out);
    assert_int_equal(peer_step(p, &later, out), 0);
    assert_true(writes_of(out, &token) > 0);
    return token;
}

/* Failed batches must not count towards the limit of a stalled disk, or none would be tried again. */
static void writes_resume_after_many_failed_batches(void **state)
{
    (void)state;
    for (int stalls_first = 0; stalls_first < 2; stalls_first++) {
        struct effects out = {0};
        uint64_t token = 0;
        struct peer *p = start((struct bytes){0}, &out);
        kith_time at_us = KITH_SEC;
        run(p, at_us, &out);
        register_again(p, at_us, &out);
        assert_true(writes_of(&out, &token) > 0);
        for (int i = 0; stalls_first && i < 2 * STORE_WATCH_BACKLOG_MAX; i++)
            register_again(p, at_us, &out);
        for (int i = 0; i < (stalls_first ? 1 : 2 * STORE_WATCH_BACKLOG_MAX); i++)
            token = fail_until_retry(p, &at_us, token, &out);
        store_all(p, at_us, token, &out);
        register_again(p, at_us, &out);
        assert_int_equal(count_of(&out, EFFECT_REPLY), 0); /* not refused */
        assert_true(writes_of(&out, &token) > 0);
        store_all(p, at_us, token, &out);
        assert_int_equal(count_of(&out, EFFECT_REPLY), 1);
        peer_free(p);
        effects_deinit(&out);
    }
}

static void stalled_disk_is_reported(void **state)
{
    struct effects out = {0};
    uint64_t token = 0;
    struct peer *p = start((struct bytes){0}, &out);
    kith_time at_us = KITH_SEC;
    (void)state;
    run(p, at_us, &out);
    register_again(p, at_us, &out);
    assert_true(writes_of(&out, &token) > 0);
    for (int i = 0; i < 10; i++) {
        register_again(p, at_us, &out);
        assert_int_equal(count_of(&out, EFFECT_REPLY), 0); /* it waits for the disk */
        (void)writes_of(&out, &token);
        at_us += KITH_SEC;
        struct event sample = {.kind = EVENT_SAMPLE, .now_us = at_us, .wall_us = WALL + at_us};
        effects_reset(&out);
        assert_int_equal(peer_step(p, &sample, &out), 0);
    }
    assert_int_equal(count_of(&out, EFFECT_LOG), 1);
    register_again(p, at_us, &out);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 1); /* refused */

    store_all(p, at_us, token, &out);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 11);
    register_again(p, at_us, &out);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 0);
    peer_free(p);
    effects_deinit(&out);
}

/* A frame from the member that write_member() made, or from one that nobody knows. */
static void open_stream(struct peer *p, kith_time at_us, struct ulid sender, struct effects *out)
{
    struct stream_open open = {.purpose = bytes_str("data")};
    struct envelope e = {.format = FRAME_FORMAT,
                         .cluster = id_of(1),
                         .sender = sender,
                         .boot = id_of(6),
                         .proto_min = FRAME_PROTO_MIN,
                         .proto_max = FRAME_PROTO_MAX,
                         .lane = WIRE_LANE_BULK,
                         .kind = WIRE_STREAM_OPEN};
    struct event event = {.kind = EVENT_FRAME, .now_us = at_us, .wall_us = WALL + at_us};
    struct buf payload = {0}, frame = {0};
    stream_open_encode(&payload, &open);
    frame_pack(&frame, &e, buf_bytes(&payload));
    event.frame =
        (struct event_frame){.socket = SOCKET_BULK, .route = 77, .frame = buf_bytes(&frame)};
    effects_reset(out);
    assert_int_equal(peer_step(p, &event, out), 0);
    buf_deinit(&payload);
    buf_deinit(&frame);
}

static const struct effect_stream *stream_of(const struct effects *out)
{
    for (size_t i = 0; i < out->count; i++)
        if (out->items[i].kind == EFFECT_STREAM)
            return &out->items[i].stream;
    return NULL;
}

/* The other member never answers a probe, so it is declared dead and loses its streams. */
static void members_have_streams_as_long_as_they_live(void **state)
{
    struct effects out = {0};
    struct buf record = {0};
    kith_time at_us = KITH_SEC / 2;
    (void)state;
    write_member(&record);
    struct peer *p = start(buf_bytes(&record), &out);
    run(p, at_us, &out);
    open_stream(p, at_us, id_of(3), &out);
    assert_null(stream_of(&out)); /* nobody knows that one */
    open_stream(p, at_us, id_of(2), &out);
    assert_non_null(stream_of(&out));
    assert_true(stream_of(&out)->accept);
    assert_int_equal(stream_of(&out)->route, 77);
    struct ulid other = id_of(2);
    assert_true(ulid_equal(&stream_of(&out)->node, &other));

    const struct effect_stream *end = NULL;
    for (; end == NULL && at_us < KITH_MIN; at_us += KITH_SEC / 10) {
        struct event event = {.kind = EVENT_TIME, .now_us = at_us, .wall_us = WALL + at_us};
        effects_reset(&out);
        assert_int_equal(peer_step(p, &event, &out), 0);
        end = stream_of(&out);
    }
    assert_non_null(end);
    assert_false(end->accept);
    assert_true(ulid_equal(&end->node, &other));
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&record);
}

/* One registration as another node wrote it. */
static void write_registration(struct buf *ret)
{
    struct state_config config = {.cluster = id_of(1), .self = id_of(2), .incarnation = 1};
    struct state *other = state_new(&config);
    struct registration_row value = {.service = bytes_str("db")};
    struct buf encoded = {0};
    uint8_t key[32] = {0};
    memcpy(key, config.self.b, sizeof(config.self.b));
    registration_row_encode(&encoded, &value);
    assert_int_equal(state_put(other, TABLE_ID_REGISTRATION, bytes_of(key, sizeof(key)),
                               buf_bytes(&encoded), 0, 0),
                     STATE_DONE);
    struct bytes record =
        state_get(other, TABLE_ID_REGISTRATION, bytes_of(key, sizeof(key)))->record;
    buf_append(ret, record.data, record.len);
    buf_deinit(&encoded);
    state_free(other);
}

/* A peer that stays alone restores the users' desired state, not the state that hosts reported. */
static void backup_is_restored_if_no_other_member_is_alive(void **state)
{
    struct buf count = {0}, registration = {0};
    struct effects out = {0};
    struct ulid service = id_of(3);
    (void)state;
    write_lease(&count, 0);
    write_registration(&registration);
    struct bytes backup[] = {buf_bytes(&count), buf_bytes(&registration), bytes_str("garbage")};
    struct peer *p = start_with((struct bytes){0}, backup, 3, (struct local_row){0}, &out);
    run(p, RESTORE_ALONE - 1, &out);
    assert_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    run(p, RESTORE_ALONE + KITH_SEC, &out);
    assert_non_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    assert_null(state_first(peer_state(p), TABLE_ID_REGISTRATION, (struct bytes){0}));
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&count);
    buf_deinit(&registration);
}

/* The flag was left in the command line: what was deleted since does not come back. */
static void backup_is_restored_only_once(void **state)
{
    struct buf count = {0};
    struct effects out = {0};
    struct ulid service = id_of(3);
    uint64_t digest = 0;
    (void)state;
    write_lease(&count, 0);
    struct bytes backup = buf_bytes(&count);
    digest = 1 ^ hash64(backup);
    struct local_row done = {bytes_str(RESTORE_LOCAL), bytes_of(&digest, sizeof(digest))};
    struct peer *p = start_with((struct bytes){0}, &backup, 1, done, &out);
    run(p, 2 * RESTORE_ALONE, &out);
    assert_null(state_get(peer_state(p), TABLE_ID_COUNT, ulid_bytes(&service)));
    peer_free(p);
    effects_deinit(&out);
    buf_deinit(&count);
}

/* Asks for a backup by this socket, at 1 s; what the peer then wants. */
static void ask_backup(struct peer *p, enum socket_role socket, const char *path,
                       struct effects *out)
{
    struct post client = {.self = id_of(9), .boot = id_of(10)};
    struct effects asked = {0};
    struct buf payload = {0};
    struct backup request = {.path = bytes_str(path)};
    backup_encode(&payload, &request);
    post_send(&client, &asked, bytes_str("x"), WIRE_BACKUP, buf_bytes(&payload), 1);
    struct event event = {
        .kind = EVENT_FRAME,
        .now_us = KITH_SEC,
        .wall_us = WALL,
        .frame = {.socket = socket, .route = 5, .frame = asked.items[0].send.frame}};
    effects_reset(out);
    assert_int_equal(peer_step(p, &event, out), 0);
    effects_deinit(&asked);
    buf_deinit(&payload);
}

static void a_backup_is_answered_when_it_is_written(void **state)
{
    struct effects out = {0};
    (void)state;
    struct peer *p = start((struct bytes){0}, &out);
    struct event stored = {.kind = EVENT_STORED, .now_us = KITH_SEC, .wall_us = WALL, .token = 2};
    run(p, 0, &out); /* two batches: the incarnation, its own row */
    effects_reset(&out);
    assert_int_equal(peer_step(p, &stored, &out), 0);
    ask_backup(p, SOCKET_LOCAL, "here", &out); /* a relative path is ambiguous */
    assert_int_equal(count_of(&out, EFFECT_BACKUP), 0);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 1);
    ask_backup(p, SOCKET_LOCAL, "/var/backup", &out);
    assert_int_equal(count_of(&out, EFFECT_BACKUP), 1);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 0);
    struct event done = {.kind = EVENT_BACKED_UP,
                         .now_us = KITH_SEC,
                         .wall_us = WALL,
                         .backed_up = {.number = 1, .bytes = 4096}};
    effects_reset(&out);
    assert_int_equal(peer_step(p, &done, &out), 0);
    assert_int_equal(count_of(&out, EFFECT_REPLY), 1);
    peer_free(p);
    effects_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(row_expiry_wakes_the_peer),
        cmocka_unit_test(clock_step_moves_the_expiry_deadline),
        cmocka_unit_test(info_waits_for_daemon_counters),
        cmocka_unit_test(slow_start_makes_no_probe_late),
        cmocka_unit_test(a_burst_costs_one_batch),
        cmocka_unit_test(writes_to_a_stalled_disk_are_bounded),
        cmocka_unit_test(writes_resume_after_many_failed_batches),
        cmocka_unit_test(stalled_disk_is_reported),
        cmocka_unit_test(failing_disk_causes_no_busy_loop),
        cmocka_unit_test(members_have_streams_as_long_as_they_live),
        cmocka_unit_test(backup_is_restored_if_no_other_member_is_alive),
        cmocka_unit_test(backup_is_restored_only_once),
        cmocka_unit_test(a_backup_is_answered_when_it_is_written),
        cmocka_unit_test(the_exit_waits_for_the_announcement),
        cmocka_unit_test(no_deadline_before_the_start_event),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
