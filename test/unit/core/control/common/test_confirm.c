#include "core/control/common/confirm.h"

#include "world.h"

#include "test.h"

/* Requests that node a scale api, with the ack level `kind`. */
static void scale(struct world *w, uint32_t count, enum ack_kind kind, uint32_t peers)
{
    struct change request = {.kind = COMMAND_KIND_SCALE,
                             .service = bytes_str("api"),
                             .count = count,
                             .ack = {.kind = kind, .count = peers}};
    struct buf payload = {0};

    change_encode(&payload, &request);
    world_request(w, 0, WIRE_CHANGE, buf_bytes(&payload));
    buf_deinit(&payload);
}

static struct world *three_with_api(void)
{
    struct world *w = world_new(3);
    struct service_spec spec = world_spec("api", 1, NULL);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 2, "api") == 1, 5 * KITH_SEC);
    return w;
}

/* Neither rows nor messages pass, and nobody has noticed yet. */
static void cut_quietly(struct world *w, unsigned node, bool cut)
{
    for (unsigned k = 0; k < 3; k++)
        w->nodes[k].cut_from[node] = w->nodes[node].cut_from[k] = cut && k != node;
}

static uint32_t count_at(struct world *w, unsigned node)
{
    return world_service(w, node, "api")->count.count;
}

static void response_waits_for_peer_confirmations(void **state)
{
    (void)state;
    static const struct {
        enum ack_kind kind;
        uint32_t peers;
    } acks[] = {
        {ACK_KIND_COUNT, 3}, {ACK_KIND_MAJORITY, 0}, {ACK_KIND_ALL, 0}, {ACK_KIND_CONVERGED, 0}};
    struct world *w = three_with_api();

    for (uint32_t k = 0; k < sizeof(acks) / sizeof(acks[0]); k++) {
        scale(w, k + 2, acks[k].kind, acks[k].peers);
        assert_int_equal(w->reply_kind, 0);
        world_until(w, w->reply_kind != 0, 1 * KITH_SEC);
        assert_true(world_done(w));
        assert_true(count_at(w, 1) == k + 2 || count_at(w, 2) == k + 2);
        if (acks[k].kind != ACK_KIND_MAJORITY)
            assert_true(count_at(w, 1) == k + 2 && count_at(w, 2) == k + 2);
    }
    scale(w, 1, ACK_KIND_COUNT, 1); /* this peer is one */
    assert_true(world_done(w));
    world_free(w);
}

static void hosts_that_did_not_confirm_are_named(void **state)
{
    (void)state;
    struct world *w = three_with_api();

    cut_quietly(w, 2, true);
    scale(w, 2, ACK_KIND_ALL, 0);
    world_pass(w, CONFIRM_TIMEOUT - 10 * KITH_MS);
    assert_int_equal(w->reply_kind, 0);
    world_pass(w, 20 * KITH_MS);
    assert_true(world_refused(w, "only 2 of 3"));
    assert_true(world_refused(w, "missing: c."));
    assert_int_equal(count_at(w, 0), 2); /* done here all the same */
    scale(w, 3, ACK_KIND_MAJORITY, 0);
    world_until(w, w->reply_kind != 0, 1 * KITH_SEC);
    assert_true(world_done(w));
    world_free(w);
}

/* Confirmation is retried until the timeout, so a short partition only delays the response. */
static void short_partition_only_delays_the_response(void **state)
{
    (void)state;
    struct world *w = three_with_api();

    cut_quietly(w, 2, true);
    scale(w, 2, ACK_KIND_ALL, 0);
    world_pass(w, 1 * KITH_SEC);
    assert_int_equal(w->reply_kind, 0);
    cut_quietly(w, 2, false);
    world_until(w, w->reply_kind != 0, 2 * CONFIRM_RETRY);
    assert_true(world_done(w));
    assert_int_equal(count_at(w, 2), 2);
    world_free(w);
}

/* "All" means all live members. "Majority" counts all known members, so an isolated peer has none. */
static void dead_members_count_only_for_a_majority(void **state)
{
    (void)state;
    struct world *w = three_with_api();

    world_kill(w, 1);
    world_kill(w, 2);
    world_pass(w, 100 * KITH_MS);
    scale(w, 2, ACK_KIND_ALL, 0);
    world_until(w, w->reply_kind != 0, 1 * KITH_SEC);
    assert_true(world_done(w));
    scale(w, 3, ACK_KIND_MAJORITY, 0);
    world_until(w, w->reply_kind != 0, 2 * CONFIRM_TIMEOUT);
    assert_true(world_refused(w, "only 1 of 2"));
    assert_true(world_refused(w, "b (dead), c (dead)"));
    world_free(w);
}

static void a_member_that_dies_is_not_waited_for(void **state)
{
    (void)state;
    struct world *w = three_with_api();

    cut_quietly(w, 2, true);
    scale(w, 2, ACK_KIND_CONVERGED, 0);
    world_pass(w, 1 * KITH_SEC);
    assert_int_equal(w->reply_kind, 0);
    world_crash(w, 2);
    world_dead(w, 2, 0);
    world_until(w, w->reply_kind != 0, 1 * KITH_SEC);
    assert_true(world_done(w));
    world_free(w);
}

/* A retry with the same id waits for the same confirmation. */
static void a_command_that_is_known_is_confirmed_again(void **state)
{
    (void)state;
    struct world *w = three_with_api();
    struct service_spec spec = world_spec("db", 1, NULL);
    struct apply request = {
        .id = {.b = {1, 2, 3}}, .specs = &spec, .specs_n = 1, .ack = {.kind = ACK_KIND_ALL}};
    struct buf payload = {0};

    apply_encode(&payload, &request);
    cut_quietly(w, 2, true);
    world_request(w, 0, WIRE_APPLY, buf_bytes(&payload));
    world_until(w, w->reply_kind != 0, 2 * CONFIRM_TIMEOUT);
    assert_true(world_refused(w, "missing: c"));
    cut_quietly(w, 2, false);
    assert_null(world_service(w, 2, "db"));
    world_request(w, 0, WIRE_APPLY, buf_bytes(&payload));
    world_until(w, w->reply_kind != 0, 2 * CONFIRM_TIMEOUT);
    assert_true(world_done(w));
    assert_non_null(world_service(w, 2, "db"));
    buf_deinit(&payload);
    world_free(w);
}

static void only_peers_may_request_confirmation(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    world_request(w, 0, WIRE_CONFIRM_REQUEST, bytes_str("\x80"));
    assert_true(world_refused(w, "may not"));
    world_free(w);
}

/* The usual broadcast of its rows is lost, so the others have only what they confirmed. */
static void every_effect_of_a_command_is_confirmed(void **state)
{
    (void)state;
    static const enum command_kind kinds[] = {COMMAND_KIND_DRAIN, COMMAND_KIND_UNDRAIN};
    struct world *w = three_with_api();

    for (size_t k = 0; k < 2; k++) {
        struct change request = {
            .kind = kinds[k], .node = bytes_str("b"), .ack.kind = ACK_KIND_ALL};
        struct buf payload = {0};

        cut_quietly(w, 2, true);
        change_encode(&payload, &request);
        world_request(w, 0, WIRE_CHANGE, buf_bytes(&payload));
        buf_deinit(&payload);
        world_pass(w, 100 * KITH_MS);
        cut_quietly(w, 2, false);
        world_until(w, w->reply_kind != 0, 2 * CONFIRM_RETRY);
        assert_true(world_done(w));
        assert_int_equal(drains_has(&w->nodes[2].control->context.drains, &w->nodes[1].id), k == 0);
    }
    world_free(w);
}

static void hosts_that_shut_down_count_for_a_majority(void **state)
{
    (void)state;
    struct world *w = three_with_api();

    world_shut_down(w, 1);
    world_shut_down(w, 2);
    scale(w, 2, ACK_KIND_MAJORITY, 0);
    world_until(w, w->reply_kind != 0, 2 * CONFIRM_TIMEOUT);
    assert_true(world_refused(w, "1 of 3 voters"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(response_waits_for_peer_confirmations),
        cmocka_unit_test(hosts_that_did_not_confirm_are_named),
        cmocka_unit_test(short_partition_only_delays_the_response),
        cmocka_unit_test(dead_members_count_only_for_a_majority),
        cmocka_unit_test(a_member_that_dies_is_not_waited_for),
        cmocka_unit_test(a_command_that_is_known_is_confirmed_again),
        cmocka_unit_test(only_peers_may_request_confirmation),
        cmocka_unit_test(every_effect_of_a_command_is_confirmed),
        cmocka_unit_test(hosts_that_shut_down_count_for_a_majority),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
