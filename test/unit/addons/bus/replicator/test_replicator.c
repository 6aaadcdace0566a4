/*
 * The guarantees of replicator.h, in a model of two clusters. A seeded test publishes numbered messages under faults,
 * checks its invariant after every change, and then checks that replication completes without faults.
 *
 * KITH_SEED=N runs one seed, and KITH_SEEDS=N the first N.
 */
#include "model_world.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEEDS       40
#define NUMBERS_MAX 1500
#define STORM_TICKS 600
#define SETTLE_US   (2 * KITH_MIN)

static const struct faults network_faults = {
    .parcel_lost = 100, .parcel_duplicated = 200, .parcel_delayed = 200, .crash_in_tick = 3};
static const struct faults all_faults = {.parcel_lost = 100,
                                         .parcel_duplicated = 200,
                                         .parcel_delayed = 200,
                                         .request_failed = 30,
                                         .publish_refused = 10,
                                         .publish_delayed = 300,
                                         .crash_in_request = 8,
                                         .crash_in_tick = 2};

struct run {
    struct world w;
    uint64_t seed;
    uint64_t published; /* the numbers 1 to this one were acknowledged */
    uint8_t done_in_eu[NUMBERS_MAX + 1], done_in_us[NUMBERS_MAX + 1]; /* how often, by workers */
    void (*invariant)(struct run *r);
    uint64_t checked; /* at this number of changes */
};

#define EXPECT(r, condition) expect_that(r, condition, #condition, __LINE__)

static void expect_that(struct run *r, bool holds, const char *condition, int line)
{
    if (!holds)
        fail_msg("line %d: %s\nreproduce with KITH_SEED=%llu\neu logged:\n%sus logged:\n%s", line,
                 condition, (unsigned long long)r->seed, buf_cstr(&r->w.eu.log),
                 buf_cstr(&r->w.us.log));
}

static struct run *run_new(uint64_t seed)
{
    struct run *r = calloc(1, sizeof(*r));

    assert_non_null(r);
    r->seed = seed;
    world_init(&r->w, seed);
    return r;
}

static void run_free(struct run *r)
{
    world_deinit(&r->w);
    free(r);
}

static void for_each_seed(void (*scenario)(struct run *r))
{
    const char *one = getenv("KITH_SEED"), *count = getenv("KITH_SEEDS");
    uint64_t first = one ? strtoull(one, NULL, 10) : 1;
    uint64_t n = one ? 1 : count ? strtoull(count, NULL, 10) : SEEDS;

    for (uint64_t seed = first; seed < first + n; seed++) {
        struct run *r = run_new(seed);

        scenario(r);
        run_free(r);
    }
}

/* ---- publishers and workers ---- */

static void configure(struct site *s, enum stream_change_kind kind, const char *name,
                      const char *subject, bool queue, int64_t messages_max)
{
    struct bytes subjects = bytes_str(subject);
    struct replication_config config = {
        .subjects = &subjects, .subjects_n = 1, .messages_max = messages_max};
    struct replication_consumer workers = {.name = bytes_str("workers"), .max_deliveries = 7};

    assert_null(model_bus_change(
        &s->bus,
        &(struct stream_change){.kind = kind, .stream = name, .queue = queue, .config = &config}));
    if (queue)
        assert_null(model_bus_change(&s->bus, &(struct stream_change){.kind = STREAM_ADD_WORKERS,
                                                                      .stream = name,
                                                                      .workers = &workers}));
}

static void export_stream(struct run *r)
{
    configure(&r->w.eu, STREAM_CREATE, "ORDERS", "orders.>", /* queue= */ false, 0);
    r->w.eu.exported = "ORDERS";
    world_run(&r->w, 5 * KITH_SEC);
}

static void export_queue(struct run *r, int64_t messages_max)
{
    configure(&r->w.eu, STREAM_CREATE, "mail", "mail", /* queue= */ true, messages_max);
    r->w.eu.exported = "mail";
    world_run(&r->w, 5 * KITH_SEC);
}

static void create_realm(struct run *r)
{
    configure(&r->w.eu, STREAM_CREATE, "jobs", "jobs", /* queue= */ true, 0);
    r->w.eu.role = ROLE_ACTIVE;
    r->w.us.role = ROLE_STANDBY;
    world_run(&r->w, 10 * KITH_SEC);
}

static void publish_numbers(struct run *r, struct site *s, const char *subject, uint64_t count)
{
    for (; count && r->published < NUMBERS_MAX; count--) {
        char number[24];

        snprintf(number, sizeof(number), "%llu", (unsigned long long)r->published + 1);
        struct nats_message m = {.subject = bytes_str(subject),
                                 .headers = bytes_str("Color: red\r\n"),
                                 .payload = bytes_str(number)};

        r->published += model_bus_publish(&s->bus, m) == PUBLISH_STORED;
    }
}

/* Now and then a few, and rarely more than fit in one parcel. */
static void publish_some(struct run *r, struct site *s, const char *subject)
{
    if (world_chance(&r->w, 200))
        publish_numbers(r, s, subject, world_chance(&r->w, 5) ? 300 : 1 + rng_below(&r->w.rng, 6));
}

static size_t count_in(const struct site *s, const char *name)
{
    const struct model_stream *stream = model_bus_stream(&s->bus, name);

    return stream ? stream->messages_n : 0;
}

/* Workers complete messages in any order. */
static void complete(struct run *r, struct site *s, const char *name, size_t count)
{
    struct model_stream *queue = model_bus_stream(&s->bus, name);

    for (; queue && queue->messages_n && count; count--) {
        const struct model_message *m = &queue->messages[rng_below(&r->w.rng, queue->messages_n)];

        EXPECT(r, m->number >= 1 && m->number <= r->published);
        EXPECT(r, bytes_equal_str(m->letter.subject, name));
        EXPECT(r, bytes_equal_str(nats_frame_header(m->letter.headers, "Color"), "red"));
        (s == &r->w.eu ? r->done_in_eu : r->done_in_us)[m->number]++;
        model_bus_delete(&s->bus, queue, m->letter.seq);
    }
}

/* Adds how often each number is in a stream. */
static void tally(uint8_t *counts, const struct site *s, const char *name)
{
    const struct model_stream *stream = model_bus_stream(&s->bus, name);

    for (size_t i = 0; stream && i < stream->messages_n; i++)
        counts[stream->messages[i].number]++;
}

static void tick(struct run *r)
{
    world_tick(&r->w);
    uint64_t changes = r->w.eu.bus.changes + r->w.us.bus.changes;

    if (r->invariant && changes != r->checked)
        r->invariant(r);
    r->checked = changes;
}

/* A tick in which a network partition may begin or end. */
static void stormy_tick(struct run *r)
{
    if (world_chance(&r->w, r->w.partitioned ? 20 : 3))
        r->w.partitioned = !r->w.partitioned;
    tick(r);
}

/* Without faults, while the workers of `s` empty their queue, if there is one. */
static void settle(struct run *r, struct site *s, const char *queue)
{
    r->w.faults = (struct faults){0};
    r->w.partitioned = false;
    for (kith_time until_us = r->w.now_us + SETTLE_US; r->w.now_us < until_us;) {
        tick(r);
        if (queue)
            complete(r, s, queue, NUMBERS_MAX);
    }
}

static bool has_logged(struct site *s, const char *text)
{
    return strstr(buf_cstr(&s->log), text) != NULL;
}

/* ---- streams ---- */

static void copy_is_a_prefix(struct run *r)
{
    const struct model_stream *copy = model_bus_stream(&r->w.us.bus, "ORDERS@eu");

    assert_non_null(copy);
    EXPECT(r, r->w.us.acknowledged <= copy->messages_n);
    for (size_t i = 0; i < copy->messages_n; i++)
        EXPECT(r, copy->messages[i].number == i + 1);
}

static void replicate_stream(struct run *r)
{
    export_stream(r);
    r->invariant = copy_is_a_prefix;
    r->w.faults = all_faults;
    for (int i = 0; i < STORM_TICKS; i++) {
        publish_some(r, &r->w.eu, "orders.new");
        stormy_tick(r);
    }
    EXPECT(r, r->published > 0);
    settle(r, NULL, NULL);
    EXPECT(r, count_in(&r->w.us, "ORDERS@eu") == r->published);
    EXPECT(r, count_in(&r->w.eu, "ORDERS") == r->published);
}

static void a_copy_has_every_message_once_and_in_order(void **state)
{
    (void)state;
    for_each_seed(replicate_stream);
}

static void a_seed_replays_exactly(void **state)
{
    struct run *a = run_new(7), *b = run_new(7), *other = run_new(8);

    (void)state;
    replicate_stream(a);
    replicate_stream(b);
    replicate_stream(other);
    assert_true(a->w.crashes > 0 && a->w.us.timeouts > 0);
    assert_int_equal(a->w.trace, b->w.trace);
    assert_int_not_equal(a->w.trace, other->w.trace);
    run_free(a);
    run_free(b);
    run_free(other);
}

/* Older and newer versions read each other's copies. */
static void a_copy_keeps_its_stored_format(void **state)
{
    struct run *r = run_new(1);
    struct arena mem = {0};

    (void)state;
    export_stream(r);
    publish_numbers(r, &r->w.eu, "orders.new", 2);
    world_run(&r->w, 2 * KITH_SEC);
    assert_int_equal(count_in(&r->w.us, "ORDERS@eu"), 2);
    for (size_t i = 0; i < 2; i++) {
        const struct replication_message *copy =
            &model_bus_stream(&r->w.us.bus, "ORDERS@eu")->messages[i].letter;
        struct bytes time = model_bus_stream(&r->w.eu.bus, "ORDERS")->messages[i].letter.time;

        assert_string_equal(arena_str(&mem, copy->subject), "ORDERS@eu.orders.new");
        assert_string_equal(
            arena_str(&mem, copy->headers),
            arena_printf(&mem,
                         "%s\r\nKith-Time: " BYTES_FMT "\r\nKith-Sequence: %zu\r\nColor: red\r\n",
                         i ? "Nats-Expected-Last-Sequence: 1" : "Nats-Msg-Id: first",
                         BYTES_ARG(time), i + 1));
    }
    arena_deinit(&mem);
    run_free(r);
}

static void publish_oversized(struct site *s, const char *subject)
{
    struct arena mem = {0};
    size_t size = REPLICATOR_MESSAGE_MAX + 1;
    struct nats_message m = {.subject = bytes_str(subject),
                             .payload = bytes_of(arena_alloc(&mem, size), size)};

    assert_int_equal(model_bus_publish(&s->bus, m), PUBLISH_STORED);
    arena_deinit(&mem);
}

static void an_oversized_message_leaves_a_marker_in_a_copy(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_stream(r);
    publish_oversized(&r->w.eu, "orders.new");
    publish_numbers(r, &r->w.eu, "orders.new", 1);
    world_run(&r->w, 2 * KITH_SEC);
    const struct model_stream *copy = model_bus_stream(&r->w.us.bus, "ORDERS@eu");

    assert_int_equal(copy->messages_n, 2);
    assert_true(bytes_equal_str(
        nats_frame_header(copy->messages[0].letter.headers, "Kith-Left-Out"), "1048577"));
    assert_int_equal(copy->messages[1].number, 1);
    run_free(r);
}

static void a_recreated_stream_replaces_its_copy(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_stream(r);
    publish_numbers(r, &r->w.eu, "orders.new", 5);
    world_run(&r->w, 2 * KITH_SEC);
    assert_null(model_bus_change(
        &r->w.eu.bus, &(struct stream_change){.kind = STREAM_DELETE, .stream = "ORDERS"}));
    export_stream(r);
    publish_numbers(r, &r->w.eu, "orders.new", 1);
    world_run(&r->w, 10 * KITH_SEC);
    assert_int_equal(count_in(&r->w.us, "ORDERS@eu"), 1);
    assert_int_equal(model_bus_stream(&r->w.us.bus, "ORDERS@eu")->messages[0].number, 6);
    run_free(r);
}

static void a_stream_with_the_name_of_a_copy_is_not_touched(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    configure(&r->w.us, STREAM_CREATE, "ORDERS@eu", "mine", /* queue= */ false, 0);
    publish_numbers(r, &r->w.us, "mine", 3);
    export_stream(r);
    assert_true(has_logged(&r->w.us, "another stream or queue already has the name of its copy"));
    r->w.eu.exported = NULL;
    world_run(&r->w, 20 * KITH_SEC);
    assert_int_equal(count_in(&r->w.us, "ORDERS@eu"), 3);
    run_free(r);
}

static void a_withdrawn_export_removes_the_copy_and_then_the_service(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_stream(r);
    world_run(&r->w, KITH_MIN);
    assert_non_null(model_bus_stream(&r->w.us.bus, "ORDERS@eu"));
    assert_int_equal(r->w.eu.idle_reports + r->w.us.idle_reports, 0);
    r->w.eu.exported = NULL;
    world_run(&r->w, KITH_MIN);
    assert_null(model_bus_stream(&r->w.us.bus, "ORDERS@eu"));
    assert_true(r->w.eu.idle_reports > 0 && r->w.us.idle_reports > 0);
    run_free(r);
}

static void a_silent_daemon_is_noticed(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    r->w.eu.daemon_is_silent = true;
    world_run(&r->w, 12 * KITH_SEC);
    assert_true(replicator_is_orphaned(r->w.eu.replicator));
    assert_false(replicator_is_orphaned(r->w.us.replicator));
    run_free(r);
}

/* ---- queues ---- */

static void mail_is_neither_lost_nor_duplicated(struct run *r)
{
    uint8_t arrived[NUMBERS_MAX + 1], waiting[NUMBERS_MAX + 1] = {0};

    memcpy(arrived, r->done_in_eu, sizeof(arrived));
    tally(arrived, &r->w.eu, "mail");
    tally(waiting, &r->w.us, "mail@eu");
    for (uint64_t n = 1; n <= r->published; n++)
        EXPECT(r, arrived[n] == 1 || (arrived[n] == 0 && waiting[n] == 1));
}

static void replicate_queue(struct run *r, struct faults faults)
{
    export_queue(r, r->seed % 2 ? 20 : 0); /* with a limit, it is often full */
    r->invariant = mail_is_neither_lost_nor_duplicated;
    r->w.faults = faults;
    for (int i = 0; i < STORM_TICKS; i++) {
        publish_some(r, &r->w.us, "mail@eu");
        complete(r, &r->w.eu, "mail", world_chance(&r->w, 100) ? 5 : 0);
        stormy_tick(r);
    }
    EXPECT(r, r->published > 0);
    settle(r, &r->w.eu, "mail");
    EXPECT(r, count_in(&r->w.us, "mail@eu") == 0);
    for (uint64_t n = 1; n <= r->published; n++)
        EXPECT(r, r->done_in_eu[n] == 1);
}

static void replicate_queue_under_all_faults(struct run *r)
{
    replicate_queue(r, all_faults);
}

static void a_queue_gets_every_message_once(void **state)
{
    (void)state;
    for_each_seed(replicate_queue_under_all_faults);
}

static void replicate_queue_without_ids(struct run *r)
{
    r->w.eu.bus.forgets_ids = true;
    replicate_queue(r, network_faults);
}

/* A partition can last longer than the servers remember ids. */
static void duplicates_are_prevented_without_server_deduplication(void **state)
{
    (void)state;
    for_each_seed(replicate_queue_without_ids);
}

static void reused_sequence_numbers_are_not_taken_for_duplicates(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_queue(r, 0);
    publish_numbers(r, &r->w.us, "mail@eu", 5);
    world_run(&r->w, 2 * KITH_SEC);
    model_bus_stream(&r->w.us.bus, "mail@eu")->info.last_seq =
        2; /* a server lost the end of its store */
    publish_numbers(r, &r->w.us, "mail@eu", 5);
    r->w.partitioned = true; /* the batch is lost, and a query then reports the old position */
    world_run(&r->w, KITH_SEC);
    r->w.partitioned = false;
    world_run(&r->w, 5 * KITH_SEC);
    assert_int_equal(count_in(&r->w.eu, "mail"), 10);
    mail_is_neither_lost_nor_duplicated(r);
    run_free(r);
}

static void a_message_that_the_queue_no_longer_accepts_is_a_dead_letter(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_queue(r, 0);
    publish_numbers(r, &r->w.us, "mail@eu", 1);
    configure(&r->w.eu, STREAM_UPDATE, "mail", "mail.*", /* queue= */ true, 0);
    world_run(&r->w, 10 * KITH_SEC);
    publish_numbers(r, &r->w.us, "mail@eu.high", 1);
    world_run(&r->w, 2 * KITH_SEC);
    assert_int_equal(count_in(&r->w.eu, "DEAD"), 1);
    assert_int_equal(model_bus_stream(&r->w.eu.bus, "DEAD")->messages[0].number, 1);
    assert_int_equal(count_in(&r->w.eu, "mail"), 1);
    assert_true(bytes_equal_str(model_bus_stream(&r->w.eu.bus, "mail")->messages[0].letter.subject,
                                "mail.high"));
    run_free(r);
}

static void an_oversized_message_stays_in_its_queue_and_is_reported(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_queue(r, 0);
    publish_oversized(&r->w.us, "mail@eu");
    world_run(&r->w, 5 * KITH_SEC);
    assert_int_equal(count_in(&r->w.us, "mail@eu"), 1);
    assert_true(has_logged(&r->w.us, "a message of more than 1 MiB cannot be replicated"));
    run_free(r);
}

static void waiting_messages_survive_a_withdrawn_export(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_queue(r, 0);
    r->w.eu.exported = NULL;
    publish_numbers(r, &r->w.us, "mail@eu", 3);
    world_run(&r->w, KITH_MIN);
    publish_numbers(r, &r->w.us, "mail@eu", 1);
    assert_int_equal(r->published, 3);
    assert_int_equal(count_in(&r->w.us, "mail@eu"), 3);
    r->w.eu.exported = "mail";
    world_run(&r->w, 10 * KITH_SEC);
    assert_int_equal(count_in(&r->w.eu, "mail"), 3);
    run_free(r);
}

static void a_removed_bridge_leaves_no_empty_queue(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    export_queue(r, 0);
    assert_non_null(model_bus_stream(&r->w.us.bus, "mail@eu"));
    r->w.bridge_removed = true;
    world_run(&r->w, 20 * KITH_SEC);
    assert_null(model_bus_stream(&r->w.us.bus, "mail@eu"));
    run_free(r);
}

/* ---- realms ---- */

static void work_in_eu(struct run *r, struct faults faults)
{
    create_realm(r);
    r->w.faults = faults;
    for (int i = 0; i < STORM_TICKS; i++) {
        publish_some(r, &r->w.eu, "jobs");
        complete(r, &r->w.eu, "jobs", world_chance(&r->w, 100) ? 5 : 0);
        stormy_tick(r);
    }
    EXPECT(r, r->published > 0);
}

static void keep_standby_copy(struct run *r)
{
    uint8_t pending[NUMBERS_MAX + 1] = {0}, copied[NUMBERS_MAX + 1] = {0};

    work_in_eu(r, all_faults);
    settle(r, NULL, NULL);
    tally(pending, &r->w.eu, "jobs");
    tally(copied, &r->w.us, "jobs@eu_standby");
    for (uint64_t n = 1; n <= r->published; n++)
        EXPECT(r, copied[n] == pending[n]);
}

static void a_standby_copy_has_exactly_the_pending_messages(void **state)
{
    (void)state;
    for_each_seed(keep_standby_copy);
}

/* A copy may be behind on completions, so a message can run in both clusters, but only once in each. */
static void jobs_are_not_lost_and_arrive_once(struct run *r)
{
    uint8_t in_eu[NUMBERS_MAX + 1], in_us[NUMBERS_MAX + 1];

    memcpy(in_eu, r->done_in_eu, sizeof(in_eu));
    memcpy(in_us, r->done_in_us, sizeof(in_us));
    tally(in_eu, &r->w.eu, "jobs");
    tally(in_us, &r->w.us, "jobs");
    for (uint64_t n = 1; n <= r->published; n++)
        EXPECT(r, in_us[n] == 1 || (in_us[n] == 0 && in_eu[n] == 1));
}

static void take_over(struct run *r)
{
    work_in_eu(r, all_faults);
    r->invariant = jobs_are_not_lost_and_arrive_once;
    r->w.us.role = ROLE_ACTIVE;
    r->w.partitioned = r->seed % 2;
    for (int i = 0; i < STORM_TICKS; i++) {
        if (world_chance(&r->w, 20)) /* it learns of the takeover later */
            r->w.eu.role = ROLE_STANDBY;
        publish_some(r, &r->w.eu, "jobs");
        complete(r, &r->w.us, "jobs", world_chance(&r->w, 100) ? 5 : 0);
        stormy_tick(r);
    }
    r->w.eu.role = ROLE_STANDBY;
    settle(r, &r->w.us, "jobs");
    EXPECT(r, !model_bus_stream(&r->w.eu.bus, "jobs"));
    EXPECT(r, !model_bus_stream(&r->w.us.bus, "jobs@eu_standby"));
    EXPECT(r, model_bus_stream(&r->w.us.bus, "jobs")->workers[0].max_deliveries == 7);
}

static void a_takeover_loses_no_message_and_delivers_none_twice(void **state)
{
    (void)state;
    for_each_seed(take_over);
}

static void a_planned_takeover_repeats_no_completed_message(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    create_realm(r);
    publish_numbers(r, &r->w.eu, "jobs", 40);
    world_run(&r->w, 2 * KITH_SEC);
    complete(r, &r->w.eu, "jobs", 15); /* the copy still has them */
    r->w.eu.role = ROLE_STANDBY;
    r->w.us.role = ROLE_ACTIVE;
    settle(r, &r->w.us, "jobs");
    for (uint64_t n = 1; n <= 40; n++)
        assert_int_equal(r->done_in_eu[n] + r->done_in_us[n], 1);
    run_free(r);
}

static void a_local_queue_of_the_same_name_is_not_handed_over(void **state)
{
    struct run *r = run_new(1);

    (void)state;
    configure(&r->w.us, STREAM_CREATE, "jobs", "jobs", /* queue= */ true, 0);
    publish_numbers(r, &r->w.us, "jobs", 3);
    create_realm(r);
    assert_int_equal(count_in(&r->w.us, "jobs"), 3);
    assert_int_equal(count_in(&r->w.eu, "jobs"), 0);
    assert_true(has_logged(&r->w.us, "this cluster has its own queue of this name"));
    run_free(r);
}

/* How many messages are in the standby cluster's queue after the change. */
static size_t left_after(enum role role, bool realm_is_empty)
{
    struct run *r = run_new(1);

    create_realm(r);
    publish_numbers(r, &r->w.eu, "jobs", 3);
    world_run(&r->w, 2 * KITH_SEC);
    r->w.eu.role = role == ROLE_NONE ? ROLE_NONE : ROLE_ACTIVE;
    r->w.us.role = role;
    r->w.eu.realm_is_empty = r->w.us.realm_is_empty = realm_is_empty;
    world_run(&r->w, 20 * KITH_SEC);
    assert_null(model_bus_stream(&r->w.us.bus, "jobs@eu_standby"));
    assert_int_equal(count_in(&r->w.eu, "jobs"), 3);
    size_t left = count_in(&r->w.us, "jobs");

    run_free(r);
    return left;
}

static void a_copy_outlives_its_realm_but_not_its_removal_from_the_realm(void **state)
{
    (void)state;
    assert_int_equal(left_after(ROLE_NONE, /* realm_is_empty= */ false), 3);
    assert_int_equal(left_after(ROLE_STANDBY, /* realm_is_empty= */ true), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_has_every_message_once_and_in_order),
        cmocka_unit_test(a_seed_replays_exactly),
        cmocka_unit_test(a_copy_keeps_its_stored_format),
        cmocka_unit_test(an_oversized_message_leaves_a_marker_in_a_copy),
        cmocka_unit_test(a_recreated_stream_replaces_its_copy),
        cmocka_unit_test(a_stream_with_the_name_of_a_copy_is_not_touched),
        cmocka_unit_test(a_withdrawn_export_removes_the_copy_and_then_the_service),
        cmocka_unit_test(a_silent_daemon_is_noticed),
        cmocka_unit_test(a_queue_gets_every_message_once),
        cmocka_unit_test(duplicates_are_prevented_without_server_deduplication),
        cmocka_unit_test(reused_sequence_numbers_are_not_taken_for_duplicates),
        cmocka_unit_test(a_message_that_the_queue_no_longer_accepts_is_a_dead_letter),
        cmocka_unit_test(an_oversized_message_stays_in_its_queue_and_is_reported),
        cmocka_unit_test(waiting_messages_survive_a_withdrawn_export),
        cmocka_unit_test(a_removed_bridge_leaves_no_empty_queue),
        cmocka_unit_test(a_standby_copy_has_exactly_the_pending_messages),
        cmocka_unit_test(a_takeover_loses_no_message_and_delivers_none_twice),
        cmocka_unit_test(a_planned_takeover_repeats_no_completed_message),
        cmocka_unit_test(a_local_queue_of_the_same_name_is_not_handed_over),
        cmocka_unit_test(a_copy_outlives_its_realm_but_not_its_removal_from_the_realm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
