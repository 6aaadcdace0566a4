/* Which data the daemons forward for the service kith-bridge. The tests act as that service in both clusters. */
#include "clusters.h"

#include "core/wire/frame.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/parcel.h"

#include "test.h"

#define A 0u
#define B 1u

static struct clusters *begin(uint64_t seed)
{
    struct clusters *w = clusters_new(2, seed);

    clusters_join(w, A, B, NULL, NULL);
    clusters_run(w, 3 * KITH_SEC);
    return w;
}

static struct bytes other(unsigned at)
{
    return bytes_str(at == A ? "b" : "a");
}

static uint32_t request(struct clusters *w, unsigned at, enum wire_kind kind, const void *message)
{
    struct buf out = {0};

    wire_encode(&out, frame_kind(kind)->type, message);
    clusters_ask(w, at, kind, &out);
    buf_deinit(&out);
    return w->all[at].reply_kind;
}

static uint32_t export(struct clusters *w, const char *stream, const char *queue)
{
    struct bytes streams = bytes_str(stream ? stream : ""), queues = bytes_str(queue ? queue : "");

    return request(w, A, WIRE_EXPORT_BRIDGE,
                   &(struct export_bridge){.name = other(A),
                                           .streams = &streams,
                                           .streams_n = stream != NULL,
                                           .queues = &queues,
                                           .queues_n = queue != NULL});
}

static void keep_in_eu(struct clusters *w, unsigned at, const char *name)
{
    struct bytes streams = bytes_str(name), eu = bytes_str("EU");
    struct residency_rule rule = {.name = bytes_str("home"),
                                  .streams = &streams,
                                  .streams_n = 1,
                                  .locations = &eu,
                                  .locations_n = 1};

    assert_int_equal(
        request(w, at, WIRE_PUT_RESIDENCY, &(struct put_residency){.rules = &rule, .rules_n = 1}),
        WIRE_DONE);
}

/* "LANE:NAME " of each; a ! behind those whose home is the other cluster. */
static const char *plan(struct clusters *w, unsigned at)
{
    struct bytes names[] = {bytes_str("ORDERS"), bytes_str("mail"), bytes_str("DEAD"),
                            bytes_str("KITH-LATER"), bytes_str("STOCK@c")};
    struct replication_plan says;
    struct wire_error err;
    const char *all = "";

    assert_int_equal(request(w, at, WIRE_GET_REPLICATION_PLAN,
                             &(struct get_replication_plan){.names = names, .names_n = 5}),
                     WIRE_REPLICATION_PLAN);
    assert_int_equal(replication_plan_decode(&says, buf_bytes(&w->all[at].reply), &w->mem, &err),
                     0);
    for (uint32_t i = 0; i < says.lanes_n; i++)
        all = arena_printf(&w->mem, "%s%d:" BYTES_FMT "%s ", all, (int)says.lanes[i].lane,
                           BYTES_ARG(says.lanes[i].name), says.lanes[i].home ? "" : "!");
    return all;
}

enum fate { DROPPED, ARRIVED, ENDED };

static enum fate send(struct clusters *w, unsigned from, enum replication_lane lane,
                      const char *name, bool home)
{
    struct replication_message letter = {.seq = 1, .payload = bytes_str("tea")};
    struct bridge_batch parcel = {
        .lane = lane, .name = bytes_str(name), .home = home, .messages = &letter, .messages_n = 1};
    struct buf inner = {0}, out = {0};
    struct local_bridge_batch came;
    struct wire_error err;

    plan(w, A);
    plan(w, B);
    w->all[!from].reply_kind = 0;
    bridge_batch_encode(&inner, &parcel);
    local_bridge_batch_encode(&out, &(struct local_bridge_batch){.bridge = other(from),
                                                                 .cluster = w->all[!from].id,
                                                                 .batch = buf_bytes(&inner)});
    clusters_tell(w, from, WIRE_LOCAL_BRIDGE_BATCH, &out);
    clusters_run(w, KITH_SEC);
    buf_deinit(&inner);
    buf_deinit(&out);
    unsigned at = w->all[!from].reply_kind ? !from : from;

    if (!w->all[at].reply_kind)
        return DROPPED;
    assert_int_equal(w->all[at].reply_kind, WIRE_LOCAL_BRIDGE_BATCH);
    assert_int_equal(local_bridge_batch_decode(&came, buf_bytes(&w->all[at].reply), &w->mem, &err),
                     0);
    assert_int_equal(bridge_batch_decode(&parcel, came.batch, &w->mem, &err), 0);
    assert_true(bytes_equal(came.bridge, other(at)) && bytes_equal_str(parcel.name, name));
    assert_int_equal(parcel.not_found, at == from);
    assert_int_equal(parcel.messages_n, at != from);
    return at == from ? ENDED : ARRIVED;
}

static void only_what_is_exported_crosses(void **state)
{
    struct clusters *w = begin(1);

    (void)state;
    assert_string_equal(plan(w, A), "");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), DROPPED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ENDED);
    assert_int_equal(export(w, "ORD*", "mail"), WIRE_DONE);
    assert_string_equal(plan(w, A), "0:ORDERS 1:mail ");
    assert_string_equal(plan(w, B), "");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), ARRIVED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ARRIVED);
    /* Who may send to a queue may not read it, and the other way round. */
    assert_int_equal(send(w, B, REPLICATION_LANE_STREAM, "mail", false), ENDED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "ORDERS", false), ENDED);
    assert_int_equal(send(w, B, REPLICATION_LANE_HANDOVER, "mail", false), DROPPED);
    assert_int_equal(export(w, NULL, NULL), WIRE_DONE);
    assert_int_equal(send(w, B, REPLICATION_LANE_STREAM, "ORDERS", false), ENDED);
    clusters_free(w);
}

static void roles_of_both_sides_have_to_allow_it(void **state)
{
    struct clusters *w = begin(7);

    (void)state;
    assert_int_equal(export(w, "ORDERS", "mail"), WIRE_DONE);
    clusters_role(w, A, "b", "read stream:*");
    assert_string_equal(plan(w, A), "0:ORDERS ");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), ARRIVED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ENDED);
    clusters_role(w, A, "b", "write stream:mail");
    assert_int_equal(send(w, B, REPLICATION_LANE_STREAM, "ORDERS", false), ENDED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ARRIVED);
    clusters_role(w, A, "b", NULL);
    clusters_role(w, B, "a", "read stream:*");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), DROPPED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ARRIVED);
    clusters_role(w, B, "a", "write stream:ORDERS@a");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), ARRIVED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ENDED);
    clusters_free(w);
}

static void kiths_own_streams_and_copies_never_cross(void **state)
{
    struct clusters *w = begin(2);

    (void)state;
    assert_int_equal(export(w, "DEAD", NULL), WIRE_FAILED);
    assert_int_equal(export(w, "orders.new", NULL), WIRE_FAILED);
    assert_int_equal(export(w, NULL, "mail@c"), WIRE_FAILED);
    assert_int_equal(export(w, "*", NULL), WIRE_DONE);
    assert_string_equal(plan(w, A), "0:ORDERS 0:mail ");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "DEAD", true), DROPPED);
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "STOCK@c", true), DROPPED);
    clusters_free(w);
}

static void a_residency_rule_beats_an_export(void **state)
{
    struct clusters *w = begin(3);

    (void)state;
    export(w, "ORDERS", "mail");
    keep_in_eu(w, A, "ORDERS");
    assert_string_equal(plan(w, A), "1:mail ");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), DROPPED);
    assert_int_equal(send(w, B, REPLICATION_LANE_STREAM, "ORDERS", false), ENDED);
    keep_in_eu(w, B, "mail@a"); /* of who sends */
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ENDED);
    clusters_place(w, A, "EU/FR", /* forged= */ false);
    clusters_place(w, B, "EU/DE", /* forged= */ false);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), ARRIVED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), ARRIVED);
    clusters_free(w);
}

static void nothing_crosses_a_bridge_that_has_ended(void **state)
{
    struct clusters *w = begin(4);

    (void)state;
    export(w, "ORDERS", "mail");
    assert_int_equal(request(w, A, WIRE_REMOVE_BRIDGE, &(struct remove_bridge){.name = other(A)}),
                     WIRE_DONE);
    assert_string_equal(plan(w, A), "");
    assert_int_equal(send(w, A, REPLICATION_LANE_STREAM, "ORDERS", true), DROPPED);
    assert_int_equal(send(w, B, REPLICATION_LANE_QUEUE, "mail", false), DROPPED);
    clusters_free(w);
}

static void the_queues_of_a_realm_follow_its_active_cluster(void **state)
{
    struct clusters *w = begin(5);
    struct bytes shop = bytes_str("shop"), mail = bytes_str("mail");

    (void)state;
    request(w, A, WIRE_PUT_REALM,
            &(struct put_realm){.name = shop, .bridge = other(A), .queues = &mail, .queues_n = 1});
    assert_int_equal(send(w, A, REPLICATION_LANE_STANDBY, "mail", true),
                     DROPPED); /* not accepted yet */
    request(w, B, WIRE_PUT_REALM,
            &(struct put_realm){.name = shop, .bridge = other(B), .standby = true});
    clusters_run(w, 3 * KITH_SEC);
    assert_string_equal(plan(w, A), "2:mail 3:mail ");
    assert_string_equal(plan(w, B), "2:mail! 3:mail! ");
    assert_int_equal(send(w, A, REPLICATION_LANE_STANDBY, "mail", true), ARRIVED);
    assert_int_equal(send(w, B, REPLICATION_LANE_STANDBY, "mail", true), DROPPED);
    assert_int_equal(request(w, B, WIRE_TAKE_REALM, &(struct take_realm){.name = shop}), WIRE_DONE);
    clusters_run(w, 5 * KITH_SEC);
    assert_string_equal(plan(w, B), "2:mail 3:mail ");
    assert_int_equal(send(w, A, REPLICATION_LANE_STANDBY, "mail", true), DROPPED);
    assert_int_equal(send(w, A, REPLICATION_LANE_HANDOVER, "mail", false), ARRIVED);
    keep_in_eu(w, B, "mail");
    clusters_run(w, 3 * KITH_SEC);
    assert_int_equal(send(w, A, REPLICATION_LANE_STANDBY, "mail", false), ENDED);
    assert_int_equal(request(w, A, WIRE_TAKE_REALM, &(struct take_realm){.name = shop}),
                     WIRE_FAILED);
    clusters_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_is_exported_crosses),
        cmocka_unit_test(roles_of_both_sides_have_to_allow_it),
        cmocka_unit_test(kiths_own_streams_and_copies_never_cross),
        cmocka_unit_test(a_residency_rule_beats_an_export),
        cmocka_unit_test(nothing_crosses_a_bridge_that_has_ended),
        cmocka_unit_test(the_queues_of_a_realm_follow_its_active_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
