/* Realms with an active and a standby cluster, 100 ms apart in virtual time. */
#include "clusters.h"

#include "core/control/catalog/realm_rows.h"
#include "core/state/cluster_time.h"
#include "core/wire/frame.h"
#include "core/wire/gen/access.h"
#include "core/wire/gen/alert.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/image.h"
#include "core/wire/gen/key.h"
#include "core/wire/gen/stream.h"
#include "core/wire/wire.h"

#include "test.h"

#include <stdio.h>
#include <string.h>

#define A 0u
#define B 1u

/* ---- what people say ---- */

static void expect_done(struct clusters *w, unsigned at, enum wire_kind kind, struct buf *out)
{
    clusters_ask(w, at, kind, out);
    if (w->all[at].reply_kind != WIRE_DONE)
        fail_msg("%.*s", (int)w->all[at].reply.len, (const char *)w->all[at].reply.data);
    buf_deinit(out);
}

static void stand_by(struct clusters *w, unsigned at, const char *of)
{
    struct buf out = {0};

    put_realm_encode(
        &out,
        &(struct put_realm){.name = bytes_str("shop"), .bridge = bytes_str(of), .standby = true});
    expect_done(w, at, WIRE_PUT_REALM, &out);
}

static void offer(struct clusters *w, unsigned at, const char *to, const char *all)
{
    struct bytes services = bytes_str(all), keys = bytes_str("shop/");
    struct buf out = {0};

    put_realm_encode(&out, &(struct put_realm){.name = bytes_str("shop"),
                                               .bridge = bytes_str(to),
                                               .services = &services,
                                               .services_n = 1,
                                               .keys = &keys,
                                               .keys_n = 1});
    expect_done(w, at, WIRE_PUT_REALM, &out);
}

/* The answer's kind. */
static uint32_t take(struct clusters *w, unsigned at, bool lost)
{
    struct buf out = {0};

    take_realm_encode(&out, &(struct take_realm){.name = bytes_str("shop"), .remote_lost = lost});
    clusters_ask(w, at, WIRE_TAKE_REALM, &out);
    buf_deinit(&out);
    return w->all[at].reply_kind;
}

static struct realm_info realm_of(struct clusters *w, unsigned at)
{
    struct realm_list list = {0};
    struct wire_error err;
    struct buf out = {0};

    get_realms_encode(&out, &(struct get_realms){0});
    clusters_ask(w, at, WIRE_GET_REALMS, &out);
    buf_deinit(&out);
    assert_int_equal(w->all[at].reply_kind, WIRE_REALM_LIST);
    assert_int_equal(realm_list_decode(&list, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    assert_int_equal(list.realms_n, 1);
    return list.realms[0];
}

/* False: it was refused. */
static bool set_key(struct clusters *w, unsigned at, const char *key, unsigned value)
{
    char text[32];
    struct key_op op = {.kind = KEY_OP_KIND_SET, .key = bytes_str(key)};
    struct buf out = {0};

    snprintf(text, sizeof(text), "%u", value);
    op.value = bytes_str(text);
    change_keys_encode(&out, &(struct change_keys){.ops = &op, .ops_n = 1});
    clusters_ask(w, at, WIRE_CHANGE_KEYS, &out);
    buf_deinit(&out);
    return w->all[at].reply_kind == WIRE_KEYS_CHANGED;
}

/* UINT32_MAX: it is not there. */
static uint32_t get_key(struct clusters *w, unsigned at, const char *key)
{
    struct key_op op = {.kind = KEY_OP_KIND_GET, .key = bytes_str(key)};
    struct keys_changed says;
    struct wire_error err;
    struct buf out = {0};
    unsigned value = UINT32_MAX;
    char text[32];

    change_keys_encode(&out, &(struct change_keys){.ops = &op, .ops_n = 1});
    clusters_ask(w, at, WIRE_CHANGE_KEYS, &out);
    buf_deinit(&out);
    assert_int_equal(w->all[at].reply_kind, WIRE_KEYS_CHANGED);
    assert_int_equal(keys_changed_decode(&says, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    if (says.succeeded) {
        snprintf(text, sizeof(text), BYTES_FMT, BYTES_ARG(says.results[0].value));
        sscanf(text, "%u", &value);
    }
    return value;
}

/* How many values are kept beside; *ret is the one of that key. What is held in their place came from the other
 * cluster. */
static uint32_t conflicts(struct clusters *w, unsigned at, const char *key, char ret[32])
{
    struct conflict_list list;
    struct wire_error err;
    struct buf out = {0};

    get_conflicts_encode(&out, &(struct get_conflicts){0});
    clusters_ask(w, at, WIRE_GET_CONFLICTS, &out);
    buf_deinit(&out);
    assert_int_equal(w->all[at].reply_kind, WIRE_CONFLICT_LIST);
    assert_int_equal(conflict_list_decode(&list, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    for (uint32_t i = 0; key && i < list.conflicts_n; i++) {
        assert_true(
            bytes_equal_str(list.conflicts[i].current_by, at == A ? "cluster b" : "cluster a"));
        if (bytes_equal_str(list.conflicts[i].subject, key))
            snprintf(ret, 32, BYTES_FMT, BYTES_ARG(list.conflicts[i].lost));
    }
    return list.conflicts_n;
}

/* The cluster that a service runs in, as this one says; empty: here. */
static struct bytes runs_in(struct clusters *w, unsigned at, const char *service)
{
    struct services says;
    struct wire_error err;
    struct buf out = {0};

    get_services_encode(&out, &(struct get_services){.service = bytes_str(service)});
    clusters_ask(w, at, WIRE_GET_SERVICES, &out);
    buf_deinit(&out);
    assert_int_equal(w->all[at].reply_kind, WIRE_SERVICES);
    assert_int_equal(services_decode(&says, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    assert_int_equal(says.services_n, 1);
    return says.services[0].active_cluster;
}

/* ---- stories ---- */

/* A runs it, B stands by. */
static struct clusters *begin_with(uint64_t seed, const char *services)
{
    struct clusters *w = clusters_new(2, seed);

    w->runs = true;
    clusters_join(w, A, B, NULL, NULL);
    clusters_run(w, 3 * KITH_SEC);
    clusters_apply_busy(w, A, "shop-api", 80);
    clusters_apply_busy(w, A, "other", 81);
    assert_true(set_key(w, A, "shop/first", 1));
    assert_true(set_key(w, A, "else/first", 1));
    stand_by(w, B, "a");
    offer(w, A, "b", services);
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(realm_of(w, A).phase, REALM_PHASE_ACTIVE);
    assert_int_equal(realm_of(w, B).phase, REALM_PHASE_STANDBY);
    assert_true(realm_of(w, A).in_sync);
    assert_true(realm_of(w, B).in_sync);
    return w;
}

static struct clusters *begin(uint64_t seed)
{
    return begin_with(seed, "shop-*");
}

/* How long until it runs there; it never runs in both. */
static kith_time until_runs(struct clusters *w, unsigned at, kith_time within_us)
{
    kith_time began_us = w->now_us;

    while (!clusters_running(w, at, "shop-api") && w->now_us < began_us + within_us) {
        clusters_run(w, 10 * KITH_MS);
        assert_false(clusters_running(w, A, "shop-api") && clusters_running(w, B, "shop-api"));
    }
    assert_int_equal(clusters_running(w, at, "shop-api"), 1);
    return w->now_us - began_us;
}

/* The same while the other one cannot be told. */
static void until_runs_beside(struct clusters *w, unsigned at, kith_time within_us)
{
    kith_time began_us = w->now_us;

    while (!clusters_running(w, at, "shop-api") && w->now_us < began_us + within_us)
        clusters_run(w, 10 * KITH_MS);
    assert_int_equal(clusters_running(w, at, "shop-api"), 1);
}

static void standby_has_a_copy(void **state)
{
    struct clusters *w = begin(1);

    (void)state;
    assert_int_equal(get_key(w, B, "shop/first"), 1);
    assert_int_equal(get_key(w, B, "else/first"), UINT32_MAX);
    assert_int_equal(clusters_running(w, A, "shop-api"), 1);
    assert_int_equal(clusters_running(w, B, "shop-api"), 0);
    assert_int_equal(runs_in(w, A, "shop-api").len, 0);
    assert_true(bytes_equal_str(runs_in(w, B, "shop-api"), "a"));
    assert_false(set_key(w, B, "shop/first", 2));
    assert_true(set_key(w, A, "shop/first", 2));
    clusters_run(w, 500 * KITH_MS);
    assert_int_equal(get_key(w, B, "shop/first"), 2);
    clusters_free(w);
}

/* A key is written every 50 ms to whichever cluster accepts it. All acknowledged writes survive, and the clusters
 * are never both active. */
static void a_planned_takeover_loses_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 10; seed < 16; seed++) {
        struct clusters *w = begin(seed);
        unsigned at = A, n = 0, refused = 0;
        char key[32];

        for (unsigned round = 0; round < 3; round++) {
            unsigned to = at == A ? B : A;

            assert_int_equal(take(w, at, false), WIRE_FAILED);
            assert_int_equal(take(w, to, true), WIRE_FAILED); /* the other one lives */
            assert_int_equal(take(w, to, false), WIRE_DONE);
            kith_time began_us = w->now_us;

            while (!clusters_running(w, to, "shop-api") && w->now_us < began_us + 30 * KITH_SEC) {
                snprintf(key, sizeof(key), "shop/%u", n);
                if (set_key(w, at, key, n) || set_key(w, to, key, n))
                    n++;
                else
                    refused++;
                clusters_run(w, 50 * KITH_MS);
                assert_false(clusters_running(w, A, "shop-api") &&
                             clusters_running(w, B, "shop-api"));
            }
            assert_in_range(w->now_us - began_us, 0, 5 * KITH_SEC);
            at = to;
        }
        assert_true(n && refused);
        clusters_run(w, 5 * KITH_SEC);
        for (unsigned i = 0; i < n; i++) {
            snprintf(key, sizeof(key), "shop/%u", i);
            assert_int_equal(get_key(w, A, key), i);
            assert_int_equal(get_key(w, B, key), i);
        }
        assert_int_equal(conflicts(w, A, NULL, NULL) + conflicts(w, B, NULL, NULL), 0);
        assert_int_equal(clusters_running(w, A, "other"), 1);
        clusters_free(w);
    }
}

/* The old primary is still alive. It stops when it learns of the takeover, and its writes are retained separately. */
static void old_primary_stops_after_forced_takeover(void **state)
{
    struct clusters *w = begin(20);

    (void)state;
    assert_true(set_key(w, A, "shop/old", 5));
    clusters_run(w, 10 * KITH_SEC);
    clusters_cut(w, A, B, true);
    clusters_run(w, 10 * KITH_SEC);
    assert_true(set_key(w, A, "shop/first", 7));
    assert_true(set_key(w, A, "shop/late", 8));
    assert_int_equal(take(w, B, false), WIRE_FAILED);
    assert_int_equal(take(w, B, true), WIRE_DONE);
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "shop-api"), 1);
    assert_int_equal(clusters_running(w, A, "shop-api"), 1); /* nobody can tell it */
    assert_true(set_key(w, B, "shop/first", 9));
    assert_true(set_key(w, B, "shop/old", 6));
    clusters_cut(w, A, B, false);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, A, "shop-api"), 0);
    assert_int_equal(clusters_running(w, B, "shop-api"), 1);
    for (unsigned at = A; at <= B; at++) {
        assert_int_equal(get_key(w, at, "shop/first"), 9);
        assert_int_equal(get_key(w, at, "shop/old"), 6);
        assert_int_equal(get_key(w, at, "shop/late"), UINT32_MAX);
        assert_true(realm_of(w, at).in_sync);
    }
    char kept[32] = "";

    assert_int_equal(conflicts(w, A, "shop/late", kept), 2);
    assert_string_equal(kept, "8");
    assert_int_equal(conflicts(w, B, NULL, NULL), 0);
    assert_int_equal(take(w, A, false), WIRE_DONE); /* and back */
    until_runs(w, A, 30 * KITH_SEC);
    clusters_free(w);
}

static void only_the_active_cluster_ends_a_removal(void **state)
{
    struct clusters *w = begin(1);

    (void)state;
    w->stop_delay_us = 8 * KITH_SEC;
    clusters_change(w, A, COMMAND_KIND_RM, "shop-api");
    for (unsigned second = 1; second <= 12; second++) {
        clusters_run(w, KITH_SEC);
        if (second < 8 || second == 12)
            assert_int_equal(
                state_get(peer_state(w->all[B].peer), TABLE_ID_NAME, bytes_str("shop-api")) != NULL,
                second < 8);
    }
    clusters_free(w);
}

/* After a short partition, the new rows arrive before the standby has asked what it has missed. */
static void a_recreated_service_gets_its_name_in_the_standby(void **state)
{
    (void)state;
    for (kith_time partition_us = 500 * KITH_MS; partition_us < 20 * KITH_SEC; partition_us *= 2) {
        struct clusters *w = begin(1);

        clusters_cut(w, A, B, true);
        clusters_change(w, A, COMMAND_KIND_RM, "shop-api");
        clusters_run(w, partition_us);
        clusters_cut(w, A, B, false);
        clusters_apply_fenced(w, A, "shop-api");
        clusters_run(w, 30 * KITH_SEC);
        assert_true(realm_of(w, A).in_sync && realm_of(w, B).in_sync);
        assert_true(bytes_equal_str(runs_in(w, B, "shop-api"), "a"));
        for (struct row row = {0}; state_walk(peer_state(w->all[B].peer), TABLE_ID_SERVICE, &row);)
            assert_non_null(state_get(peer_state(w->all[A].peer), TABLE_ID_SERVICE, row.key));
        clusters_free(w);
    }
}

/* A failback meets the rows of earlier instances. The first takeover has none to show that the data are initialised. */
static void takeovers_follow_depends_on_without_delay(void **state)
{
    struct clusters *w = clusters_new(2, 1);

    (void)state;
    w->runs = true;
    clusters_join(w, A, B, NULL, NULL);
    clusters_apply_checked(w, A, "shop-db", "");
    clusters_apply_checked(w, A, "shop-web", "shop-db");
    clusters_run(w, 70 * KITH_SEC);
    stand_by(w, B, "a");
    offer(w, A, "b", "shop-*");
    for (unsigned round = 0; round < 3; round++) {
        unsigned at = round % 2 ? A : B;

        clusters_run(w, 10 * KITH_SEC);
        w->dark[at] = true;
        assert_int_equal(take(w, at, /* lost= */ false), WIRE_DONE);
        clusters_run(w, 10 * KITH_SEC);
        assert_int_equal(clusters_running(w, at, "shop-db"), 1);
        assert_int_equal(clusters_running(w, at, "shop-web"), 0);
        w->dark[at] = false;
        clusters_run(w, 3 * KITH_SEC);
        assert_int_equal(clusters_running(w, at, "shop-web"), 1);
    }
    clusters_free(w);
}

static uint64_t until_fenced(struct clusters *w, unsigned at)
{
    for (unsigned i = 0; i < 3000 && !clusters_fence(w, at, "shop-one"); i++)
        clusters_run(w, 10 * KITH_MS);
    assert_int_not_equal(clusters_fence(w, at, "shop-one"), 0);
    return clusters_fence(w, at, "shop-one");
}

/* A takeover waits for snapshots whose ids follow its own, and other hosts make those. */
static void a_takeover_is_dated_in_the_present_after_a_clock_was_ahead(void **)
{
    struct clusters *w = begin(26);
    struct realm realm = {0};

    w->late[A] = -1000 * KITH_HOUR;
    clusters_apply_busy(w, A, "another", 82);
    w->late[A] = 0;
    clusters_run(w, KITH_MIN);
    assert_int_equal(take(w, B, false), WIRE_DONE);
    for (int k = 0; k < 1000 && ulid_is_zero(&realm.row.handover); k++) {
        clusters_run(w, 10 * KITH_MS);
        assert_true(
            realm_rows_find(peer_state(w->all[A].peer), bytes_str("shop"), &realm, &w->mem));
    }
    assert_false(ulid_is_zero(&realm.row.handover));
    assert_false(cluster_time_is_future(peer_state(w->all[A].peer), ulid_ms(&realm.row.handover)));
    until_runs(w, B, KITH_MIN);
    clusters_free(w);
}

/* The active cluster has the highest fencing number, although B's clock is an hour behind. */
static void fencing_numbers_rise(void **state)
{
    struct clusters *w = begin(25);
    uint64_t last;

    (void)state;
    w->late[B] = KITH_HOUR;
    clusters_apply_fenced(w, A, "shop-one");
    last = until_fenced(w, A);
    for (unsigned round = 0; round < 4; round++) {
        unsigned to = round % 2 ? A : B;

        clusters_run(w, 5 * KITH_SEC);
        assert_int_equal(take(w, to, false), WIRE_DONE);
        uint64_t now = until_fenced(w, to);

        assert_true(now > last && now < 1ull << 53);
        last = now;
    }
    clusters_run(w, 5 * KITH_SEC);
    clusters_cut(w, A, B, true);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(take(w, B, true), WIRE_DONE);
    last = until_fenced(w, B);
    clusters_change(w, A, COMMAND_KIND_RESTART, "shop-one"); /* it has not heard of it */
    clusters_run(w, 20 * KITH_SEC);
    assert_true(until_fenced(w, A) < last);
    clusters_free(w);
}

/* Continuous writes do not count as divergence, because the standby matches a recent state of the primary. */
static void write_load_is_not_reported_as_divergence(void **state)
{
    struct clusters *w = begin(26);

    (void)state;
    for (unsigned n = 0; n < 10000; n++) {
        assert_true(set_key(w, A, "shop/busy", n));
        clusters_run(w, KITH_MS);
        if (n % 100 == 99) {
            assert_true(realm_of(w, A).in_sync);
            assert_true(realm_of(w, B).in_sync);
        }
    }
    clusters_free(w);
}

static bool is_divergence_reported(struct clusters *w, unsigned at)
{
    struct alert_list list = {0};
    struct wire_error err;
    struct buf out = {0};
    uint32_t i = 0;

    get_alerts_encode(&out, &(struct get_alerts){0});
    clusters_ask(w, at, WIRE_GET_ALERTS, &out);
    buf_deinit(&out);
    assert_int_equal(w->all[at].reply_kind, WIRE_ALERT_LIST);
    assert_int_equal(alert_list_decode(&list, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    while (i < list.alerts_n && !bytes_equal_str(list.alerts[i].rule, "standby-behind"))
        i++;
    return i < list.alerts_n && bytes_equal_str(list.alerts[i].subject, "shop");
}

static void lasting_divergence_is_reported(void **state)
{
    struct clusters *w = begin(27);

    (void)state;
    w->busy[A] = w->busy[B] = 1; /* samples come */
    clusters_cut(w, A, B, true);
    clusters_run(w, 4 * KITH_MIN);
    assert_false(is_divergence_reported(w, A) || is_divergence_reported(w, B));
    clusters_run(w, 2 * KITH_MIN);
    assert_true(is_divergence_reported(w, A) && is_divergence_reported(w, B));
    clusters_cut(w, A, B, false);
    clusters_run(w, 30 * KITH_SEC);
    assert_false(is_divergence_reported(w, A) || is_divergence_reported(w, B));
    clusters_free(w);
}

static uint32_t drill(struct clusters *w, unsigned at, kith_time for_us)
{
    struct buf out = {0};

    take_realm_encode(&out, &(struct take_realm){.name = bytes_str("shop"),
                                                 .test_duration_ms = for_us / KITH_MS});
    clusters_ask(w, at, WIRE_TAKE_REALM, &out);
    buf_deinit(&out);
    return w->all[at].reply_kind;
}

/* All of it runs in B for a minute, by other names and with a copy of the keys, while A goes on. */
static void run_drill(const char *services)
{
    struct clusters *w = begin_with(28, services);

    clusters_apply_user(w, A, "shop-web", "shop-api", "${endpoint.shop-api}");
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(drill(w, A, KITH_MIN), WIRE_FAILED);
    assert_int_equal(drill(w, B, 25 * KITH_HOUR), WIRE_FAILED);
    assert_int_equal(drill(w, B, KITH_MIN), WIRE_CHANGED);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "drill-shop-api"), 1);
    assert_int_equal(clusters_running(w, B, "drill-shop-web"), 1);
    assert_string_equal(clusters_value(w, B, "drill-shop-web"), "10.0.1.1:80");
    assert_int_equal(clusters_running(w, B, "shop-api"), 0);
    assert_int_equal(clusters_running(w, A, "shop-api"), 1);
    assert_int_equal(get_key(w, B, "drill/shop/first"), 1);
    assert_true(set_key(w, B, "drill/shop/first", 2));
    assert_true(set_key(w, A, "shop/first", 3));
    clusters_run(w, 5 * KITH_SEC);
    assert_true(realm_of(w, A).in_sync && realm_of(w, B).in_sync);
    assert_int_equal(get_key(w, B, "shop/first"), 3);
    assert_true(
        bytes_starts(realm_of(w, B).test_result, bytes_str("in progress: all healthy after ")));
    clusters_run(w, KITH_MIN);
    assert_int_equal(clusters_running(w, B, "drill-shop-api"), 0);
    assert_int_equal(clusters_running(w, B, "drill-shop-web"), 0);
    assert_int_equal(get_key(w, B, "drill/shop/first"), UINT32_MAX);
    assert_true(bytes_starts(realm_of(w, B).test_result, bytes_str("all healthy after ")));
    assert_int_equal(drill(w, B, KITH_MIN), WIRE_CHANGED); /* and a takeover in the middle of one */
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(take(w, B, false), WIRE_DONE);
    until_runs(w, B, 30 * KITH_SEC);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "drill-shop-api"), 0);
    clusters_free(w);
}

static uint32_t rename_to(struct clusters *w, const char *service, const char *name)
{
    struct buf out = {0};

    change_encode(&out, &(struct change){.kind = COMMAND_KIND_RENAME,
                                         .service = bytes_str(service),
                                         .name = bytes_str(name)});
    clusters_ask(w, A, WIRE_CHANGE, &out);
    buf_deinit(&out);
    return w->all[A].reply_kind;
}

static void rename_cannot_evade_a_residency_rule(void **state)
{
    struct clusters *w = begin(26);

    (void)state;
    clusters_apply(w, A, "crm-db", "");
    clusters_stay(w, A, "crm-*", "EU");
    assert_int_equal(rename_to(w, "crm-db", "customers"), WIRE_FAILED);
    assert_int_equal(rename_to(w, "crm-db", "crm-store"), WIRE_CHANGED);
    clusters_free(w);
}

static void drill_omits_no_key_silently(void **state)
{
    struct clusters *w = begin(27);

    (void)state;
    assert_true(set_key(w, A, arena_printf(&w->mem, "shop/%0245d", 0), 1));
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(drill(w, B, KITH_MIN), WIRE_FAILED);
    assert_non_null(memmem(w->all[B].reply.data, w->all[B].reply.len, "too long", 8));
    clusters_free(w);
}

static void drill_starts_a_separate_copy_of_the_realm(void **state)
{
    (void)state;
    run_drill("shop-*");
    run_drill("*"); /* which the drill's own names fit, too */
}

/* The bridge fails during the takeover. The old primary resumes, unless it had already handed over. */
static void interrupted_takeover_leaves_one_active_cluster(void **state)
{
    (void)state;
    for (unsigned k = 0; k < 40; k++) {
        struct clusters *w = begin(30 + k);

        assert_int_equal(take(w, B, false), WIRE_DONE);
        clusters_run(w, k * 50 * KITH_MS);
        clusters_cut(w, A, B, true);
        for (unsigned i = 0; i < 200; i++) {
            clusters_run(w, 100 * KITH_MS);
            assert_false(clusters_running(w, A, "shop-api") && clusters_running(w, B, "shop-api"));
        }
        clusters_cut(w, A, B, false);
        clusters_run(w, 15 * KITH_SEC);
        if (clusters_running(
                w, A, "shop-api")) { /* it is not taken over when nobody thinks of it any more */
            assert_int_equal(realm_of(w, B).phase, REALM_PHASE_STANDBY);
            assert_int_not_equal(realm_of(w, B).why.len, 0);
            assert_int_equal(take(w, B, false), WIRE_DONE);
        }
        until_runs(w, B, 30 * KITH_SEC);
        assert_int_equal(realm_of(w, B).why.len, 0);
        clusters_free(w);
    }
}

/* A's residency rule withholds some data, so B's copy is incomplete and B cannot take over. A's data survives the
 * removal of the rule. */
static void incomplete_standby_cannot_take_over(void **state)
{
    struct clusters *w = begin(81);

    (void)state;
    assert_int_equal(drill(w, B, KITH_HOUR), WIRE_CHANGED);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "drill-shop-api"), 1);
    clusters_stay(w, A, "shop-*", "EU");
    clusters_run(w, 20 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "drill-shop-api"),
                     0); /* nor does it stay there in a drill */
    assert_int_equal(get_key(w, B, "drill/shop/first"), UINT32_MAX);
    for (unsigned at = A; at <= B; at++) {
        assert_false(realm_of(w, at).in_sync);
        assert_int_not_equal(realm_of(w, at).why.len, 0);
    }
    assert_int_equal(take(w, B, false), WIRE_FAILED);
    clusters_cut(w, A, B, true);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(take(w, B, true), WIRE_FAILED);
    clusters_cut(w, A, B, false);
    clusters_run(w, 10 * KITH_SEC);
    clusters_place(w, B, "EU/NL", /* forged= */ false);
    clusters_run(w, 30 * KITH_SEC);
    assert_true(realm_of(w, A).in_sync && realm_of(w, B).in_sync);
    assert_int_equal(clusters_running(w, A, "shop-api"), 1);
    assert_int_equal(take(w, B, false), WIRE_DONE);
    until_runs(w, B, 30 * KITH_SEC);
    assert_int_equal(get_key(w, B, "shop/first"), 1);
    clusters_free(w);
}

/* The bridge fails at about 1,000 writes per second. A takeover loses only writes of the last 2 s. */
static void forced_takeover_loses_only_recent_writes(void **state)
{
    struct clusters *w = begin(80);
    char key[32];
    unsigned n = 0, missing = 0;

    (void)state;
    for (; n < 5000; n++) {
        snprintf(key, sizeof(key), "shop/%u", n);
        assert_true(set_key(w, A, key, n));
        clusters_run(w, KITH_MS);
    }
    clusters_cut(w, A, B, true);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(take(w, B, true), WIRE_DONE);
    until_runs_beside(w, B, 5 * KITH_SEC);
    for (unsigned i = 0; i < n; i++) {
        snprintf(key, sizeof(key), "shop/%u", i);
        missing += get_key(w, B, key) != i;
    }
    print_message("%u of %u keys are missing\n", missing, n);
    assert_in_range(missing, 0, 2000);
    clusters_free(w);
}

#define KEYS    12000u
#define CHANGES 10000u

/* A misses 10,000 changes. Only those are transferred afterwards. */
static void catch_up_transfers_only_the_difference(void **state)
{
    struct clusters *w = begin(90);
    char key[64];

    (void)state;
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof(key), "shop/some-long-name-of-a-customer-%05u", i);
        assert_true(set_key(w, A, key, i));
    }
    clusters_run(w, 20 * KITH_SEC);
    assert_true(realm_of(w, B).in_sync);
    assert_int_equal(take(w, B, false), WIRE_DONE);
    until_runs(w, B, 30 * KITH_SEC);
    clusters_run(w, 5 * KITH_SEC);
    clusters_cut(w, A, B, true);
    for (unsigned i = 0; i < CHANGES; i++) {
        snprintf(key, sizeof(key), "shop/some-long-name-of-a-customer-%05u", i % 1000);
        assert_true(set_key(w, B, key, i));
    }
    clusters_run(w, 10 * KITH_SEC);
    uint64_t bytes = w->all[B].bytes;

    clusters_cut(w, A, B, false);
    clusters_run(w, 20 * KITH_SEC);
    assert_true(realm_of(w, A).in_sync);
    print_message("%u keys, of which 1,000 changed: %llu bytes\n", KEYS,
                  (unsigned long long)(w->all[B].bytes - bytes));
    assert_in_range(w->all[B].bytes - bytes, 1, 400000);
    assert_int_equal(take(w, A, false), WIRE_DONE);
    until_runs(w, A, 30 * KITH_SEC);
    assert_int_equal(get_key(w, A, "shop/some-long-name-of-a-customer-00999"), CHANGES - 1);
    clusters_free(w);
}

/* The answer's kind. */
static uint32_t ask_about(struct clusters *w, unsigned at, enum wire_kind kind, const void *request)
{
    struct buf out = {0};

    wire_encode(&out, frame_kind(kind)->type, request);
    clusters_ask(w, at, kind, &out);
    buf_deinit(&out);
    return w->all[at].reply_kind;
}

static bool put_role(struct clusters *w, unsigned at, const char *name)
{
    struct role_row role = {.name = bytes_str(name)};

    return ask_about(w, at, WIRE_PUT_ROLES, &(struct put_roles){.roles = &role, .roles_n = 1}) ==
           WIRE_DONE;
}

static bool has_role(struct clusters *w, unsigned at, const char *name)
{
    return ask_about(w, at, WIRE_GET_ROLES, &(struct get_roles){bytes_str(name)}) == WIRE_ROLE_LIST;
}

static bool offer_roles(struct clusters *w, const char *pattern)
{
    struct bytes roles = bytes_str(pattern);
    struct put_realm request = {bytes_str("people"), bytes_str("b"), .roles = &roles, .roles_n = 1};

    return ask_about(w, A, WIRE_PUT_REALM, &request) == WIRE_DONE;
}

static void only_the_roles_of_the_realm_are_copied(void **state)
{
    struct clusters *w = begin(1);
    struct put_realm accept = {bytes_str("people"), bytes_str("a"), .standby = true};

    (void)state;
    assert_true(put_role(w, A, "analyst") && put_role(w, A, "anonymous") && put_role(w, A, "ci"));
    assert_true(put_role(w, B, "auditor"));
    assert_false(offer_roles(w, "anonymous") || offer_roles(w, "admin") || offer_roles(w, "a*b") ||
                 offer_roles(w, "bridge:a"));
    assert_true(offer_roles(w, "a*"));
    assert_int_equal(ask_about(w, B, WIRE_PUT_REALM, &accept), WIRE_DONE);
    clusters_run(w, 3 * KITH_SEC);
    assert_true(has_role(w, B, "auditor") &&
                !has_role(w, B, "analyst")); /* its own is in the way */
    assert_int_equal(
        ask_about(w, B, WIRE_DROP_ROLE, &(struct drop_role){.name = bytes_str("auditor")}),
        WIRE_DONE);
    clusters_run(w, 5 * KITH_SEC);
    assert_true(has_role(w, B, "analyst"));
    assert_false(has_role(w, B, "anonymous") || has_role(w, B, "ci") || put_role(w, B, "analyst"));
    assert_true(put_role(w, B, "anonymous"));
    clusters_free(w);
}

static void a_takeover_stops_nothing_that_cannot_start_here(void **state)
{
    (void)state;
    struct clusters *w = clusters_new(2, 1);

    w->runs = true;
    clusters_join(w, A, B, NULL, NULL);
    clusters_run(w, 3 * KITH_SEC);
    clusters_apply_fenced(w, A, "db");
    clusters_apply_user(w, A, "shop-web", "db", "1");
    stand_by(w, B, "a");
    offer(w, A, "b", "shop-*");
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(take(w, B, /* lost= */ false), WIRE_FAILED);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, A, "shop-web"), 1);
    clusters_apply_fenced(w, B, "db");
    assert_int_equal(take(w, B, /* lost= */ false), WIRE_DONE);
    clusters_run(w, 20 * KITH_SEC);
    assert_int_equal(clusters_running(w, A, "shop-web"), 0);
    assert_int_equal(clusters_running(w, B, "shop-web"), 1);
    clusters_free(w);
}

static void a_service_that_leaves_the_realm_stays_stopped(void **state)
{
    struct clusters *w = begin(1);

    (void)state;
    offer(w, A, "b", "blog-*");
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, A, "shop-api"), 1);
    assert_int_equal(clusters_running(w, B, "shop-api"), 0);
    offer(w, A, "b", "shop-*");
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(take(w, B, /* lost= */ false), WIRE_DONE);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "shop-api"), 1);
    clusters_free(w);
}

static void a_wider_realm_spares_the_standbys_own_services(void **state)
{
    struct clusters *w = begin(1);

    (void)state;
    clusters_apply_fenced(w, B, "shopping");
    offer(w, A, "b", "shop*");
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_running(w, B, "shopping"), 1);
    assert_true(bytes_starts(realm_of(w, B).why, bytes_str("this cluster already has")));
    offer(w, A, "b", "shop-*");
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(realm_of(w, B).why.len, 0);
    clusters_free(w);
}

static struct rollout rollout_of(struct clusters *w, unsigned at, const char *service)
{
    struct rollout rollout;
    struct wire_error err;
    struct buf out = {0};

    get_rollout_encode(&out, &(struct get_rollout){.service = bytes_str(service)});
    clusters_ask(w, at, WIRE_GET_ROLLOUT, &out);
    assert_int_equal(rollout_decode(&rollout, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    buf_deinit(&out);
    return rollout;
}

/* The order decides which version runs after a failed update. */
static void versions_keep_their_order(void **state)
{
    struct clusters *w = clusters_new(2, 1);

    (void)state;
    w->runs = true;
    clusters_join(w, A, B, NULL, NULL);
    clusters_apply_fenced(w, A, "shop-db");
    for (char value[] = "1"; value[0] <= '5'; value[0]++) {
        clusters_apply_user(w, A, "shop-web", "shop-db", value);
        clusters_run(w, 10 * KITH_SEC);
    }
    stand_by(w, B, "a");
    offer(w, A, "b", "shop-*");
    clusters_run(w, 10 * KITH_SEC);
    struct rollout original = rollout_of(w, A, "shop-web"), copy = rollout_of(w, B, "shop-web");

    assert_int_equal(copy.versions_n, 5);
    for (uint32_t i = 0; i < copy.versions_n; i++)
        assert_int_equal(copy.versions[i].at_ms, original.versions[i].at_ms);
    clusters_free(w);
}

/* ---- streams ---- */

static const struct stream_open *requested;

/* Replaces the next state of the realm by a request for a stream. */
static void request_stream(struct cluster *from, struct buf *frame)
{
    struct buf open = {0}, message = {0};
    struct wire_error err;
    struct frame original;

    if (!requested || strcmp(from->name, "b") != 0 ||
        frame_unpack(&original, buf_bytes(frame), &from->id, &err) ||
        original.envelope.kind != WIRE_BRIDGE_REALM)
        return;
    stream_open_encode(&open, requested);
    bridge_stream_encode(&message, &(struct bridge_stream){.id = from->node,
                                                           .from = from->node,
                                                           .kind = WIRE_STREAM_OPEN,
                                                           .payload = buf_bytes(&open)});
    original.envelope.kind = WIRE_BRIDGE_STREAM;
    buf_reset(frame);
    frame_pack(frame, &original.envelope, buf_bytes(&message));
    requested = NULL;
    buf_deinit(&open);
    buf_deinit(&message);
}

static void count_refusals(void *count, unsigned from, unsigned to, struct bytes frame)
{
    struct bridge_stream message;
    struct stream_end end;
    struct wire_error err;
    struct frame in;

    *(unsigned *)count += from == A && to == B &&
                          !frame_unpack(&in, frame, &(struct ulid){0}, &err) &&
                          in.envelope.kind == WIRE_BRIDGE_STREAM &&
                          !bridge_stream_decode(&message, in.payload, NULL, &err) &&
                          !stream_end_decode(&end, message.payload, NULL, &err) &&
                          bytes_equal_str(end.why, "the other cluster does not share that");
}

static void streams_outside_the_realm_are_refused(void **state)
{
    static const char *const purposes[] = {"data", "data", "image", "image", "copy", "other"};
    struct clusters *w = begin(1);
    struct buf headers[6] = {{0}};
    unsigned refusals = 0;

    (void)state;
    data_stream_header_encode(
        &headers[0],
        &(struct data_stream_header){.service = bytes_str("shop-api"), .slot = bytes_str("0")});
    data_stream_header_encode(
        &headers[1],
        &(struct data_stream_header){.service = bytes_str("_blobs"), .slot = bytes_str("0123")});
    image_stream_header_encode(&headers[2],
                               &(struct image_stream_header){bytes_str("pushed:stack/crm/app:1")});
    image_stream_header_encode(&headers[3],
                               &(struct image_stream_header){{0}}); /* would resolve tags */
    copy_stream_header_encode(&headers[4], &(struct copy_stream_header){
                                               .set = w->all[A].node, .snapshot = w->all[A].node});
    w->forge = request_stream;
    w->seen = count_refusals;
    w->arg = &refusals;
    for (unsigned i = 0; i < 6; i++) {
        requested = &(struct stream_open){.purpose = bytes_str(purposes[i]),
                                          .header = buf_bytes(&headers[i])};
        clusters_run(w, 2 * KITH_SEC);
        assert_int_equal(refusals, i + 1);
        requested = NULL;
        buf_deinit(&headers[i]);
    }
    clusters_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(standby_has_a_copy),
        cmocka_unit_test(a_planned_takeover_loses_nothing),
        cmocka_unit_test(old_primary_stops_after_forced_takeover),
        cmocka_unit_test(takeovers_follow_depends_on_without_delay),
        cmocka_unit_test(only_the_active_cluster_ends_a_removal),
        cmocka_unit_test(a_recreated_service_gets_its_name_in_the_standby),
        cmocka_unit_test(a_takeover_is_dated_in_the_present_after_a_clock_was_ahead),
        cmocka_unit_test(fencing_numbers_rise),
        cmocka_unit_test(write_load_is_not_reported_as_divergence),
        cmocka_unit_test(lasting_divergence_is_reported),
        cmocka_unit_test(rename_cannot_evade_a_residency_rule),
        cmocka_unit_test(drill_omits_no_key_silently),
        cmocka_unit_test(drill_starts_a_separate_copy_of_the_realm),
        cmocka_unit_test(interrupted_takeover_leaves_one_active_cluster),
        cmocka_unit_test(incomplete_standby_cannot_take_over),
        cmocka_unit_test(forced_takeover_loses_only_recent_writes),
        cmocka_unit_test(catch_up_transfers_only_the_difference),
        cmocka_unit_test(only_the_roles_of_the_realm_are_copied),
        cmocka_unit_test(a_takeover_stops_nothing_that_cannot_start_here),
        cmocka_unit_test(a_service_that_leaves_the_realm_stays_stopped),
        cmocka_unit_test(a_wider_realm_spares_the_standbys_own_services),
        cmocka_unit_test(versions_keep_their_order),
        cmocka_unit_test(streams_outside_the_realm_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
