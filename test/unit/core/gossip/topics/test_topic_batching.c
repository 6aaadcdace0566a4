#include "core/gossip/topics/topic_batching.h"
#include "core/wire/post.h"
#include "test.h"

struct sender_fixture { /* a peer that sends */
    struct post post;
    struct effects out;
    struct turn t;
    struct topic_batcher *parcels;
    bool express; /* not on the connection that is for them */
    uint32_t warm;
};

static const struct ulid to = {{4, 2}};

static bool send(void *arg, struct turn *t, const struct ulid *id, struct bytes batch, bool warm)
{
    struct sender_fixture *d = arg;
    d->warm += warm;
    if (ulid_equal(id, &to))
        post_send(t->post, t->out, bytes_str("tcp://127.0.0.2:5488"), WIRE_TOPIC_BATCH, batch,
                  /* correlation= */ 0);
    return !d->express;
}

static void open_desk(struct sender_fixture *d)
{
    *d = (struct sender_fixture){.post = {.cluster = {{1}}}};
    d->t = (struct turn){.now_us = KITH_SEC, .post = &d->post, .out = &d->out};
    d->parcels = topic_batching_new(send, d);
}

static void close_desk(struct sender_fixture *d)
{
    topic_batching_free(d->parcels);
    effects_deinit(&d->out);
}

static void add(struct sender_fixture *d, const struct ulid *id, size_t bytes, bool urgent)
{
    static const uint8_t text[40000] = {7};
    struct topic_item item = {.message = bytes_of(text, bytes)};
    topic_batching_add(d->parcels, &d->t, id, &item, urgent);
}

/* Of the frame that was sent as this one. */
static uint32_t items_of(struct sender_fixture *d, size_t frame)
{
    struct frame f;
    struct topic_batch batch;
    struct arena mem = {0};
    struct wire_error err;
    assert_true(frame < d->out.count);
    assert_int_equal(frame_unpack(&f, d->out.items[frame].send.frame, &d->post.cluster, &err), 0);
    assert_int_equal(topic_batching_decode(&batch, f.payload, &mem, &err), 0);
    arena_deinit(&mem);
    return batch.items_n;
}

static void first_message_is_sent_immediately_and_later_ones_batched(void **unused)
{
    (void)unused;
    struct sender_fixture d;
    open_desk(&d);
    add(&d, &to, 10, false);
    topic_batching_flush(d.parcels, &d.t);
    add(&d, &to, 10, false);
    add(&d, &to, 10, false);
    topic_batching_flush(d.parcels, &d.t);
    assert_int_equal(d.out.count, 1);
    assert_int_equal(topic_batching_deadline(d.parcels), KITH_SEC + TOPIC_BATCHING_GAP);
    d.t.now_us += TOPIC_BATCHING_GAP;
    topic_batching_flush(d.parcels, &d.t);
    assert_int_equal(d.out.count, 2);
    assert_int_equal(items_of(&d, 1), 2);
    add(&d, &to, 10, true);
    topic_batching_flush(d.parcels, &d.t);
    assert_int_equal(d.out.count, 3);
    close_desk(&d);
}

/* Regardless of how many messages arrive within a step or an interval. */
static void full_frame_is_flushed_automatically(void **unused)
{
    (void)unused;
    struct sender_fixture d;
    uint32_t items = 0;
    open_desk(&d);
    for (int i = 0; i < 3 * TOPIC_BATCHING_ITEMS; i++)
        add(&d, &to, 30, false);
    assert_int_equal(d.out.count, 3);
    for (int i = 0; i < 7; i++)
        add(&d, &to, 40000, false); /* two are a frame */
    assert_int_equal(d.out.count, 6);
    d.t.now_us += TOPIC_BATCHING_GAP;
    topic_batching_flush(d.parcels, &d.t);
    for (size_t i = 0; i < d.out.count; i++)
        items += items_of(&d, i);
    assert_int_equal(items, 3 * TOPIC_BATCHING_ITEMS + 7);
    assert_int_equal(topic_batching_get_counts(d.parcels)->messages, items);
    close_desk(&d);
}

/* The sender learns whether the connection was used recently. */
static void a_connection_is_warm_for_a_while(void **unused)
{
    (void)unused;
    struct sender_fixture d;
    open_desk(&d);
    d.express = true;
    for (int i = 0; i < 3; i++, d.t.now_us += KITH_SEC) {
        add(&d, &to, 10, true);
        topic_batching_flush(d.parcels, &d.t);
    }
    assert_int_equal(d.warm, 0);
    d.express = false;
    for (int i = 0; i < 3; i++, d.t.now_us += KITH_SEC) {
        add(&d, &to, 10, true);
        topic_batching_flush(d.parcels, &d.t);
    }
    assert_int_equal(d.warm, 2);
    d.t.now_us += TOPIC_BATCHING_WARM;
    add(&d, &to, 10, true);
    topic_batching_flush(d.parcels, &d.t);
    assert_int_equal(d.warm, 2);
    assert_int_equal(d.out.count, 7);
    close_desk(&d);
}

static void undeliverable_messages_are_dropped(void **unused)
{
    (void)unused;
    struct sender_fixture d;
    const struct ulid nowhere = {{9}};
    open_desk(&d);
    for (int i = 0; i < 2 * TOPIC_BATCHING_ITEMS + 1; i++)
        add(&d, &nowhere, 30, false);
    d.t.now_us += TOPIC_BATCHING_GAP;
    topic_batching_flush(d.parcels, &d.t);
    assert_int_equal(d.out.count, 0);
    assert_int_equal(topic_batching_deadline(d.parcels), KITH_NEVER);
    close_desk(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(first_message_is_sent_immediately_and_later_ones_batched),
        cmocka_unit_test(full_frame_is_flushed_automatically),
        cmocka_unit_test(a_connection_is_warm_for_a_while),
        cmocka_unit_test(undeliverable_messages_are_dropped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
