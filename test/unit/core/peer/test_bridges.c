/* Bridged clusters in virtual time: which services they discover and when, and which data never leaves a cluster. */
#include "clusters.h"

#include "core/wire/gen/bridge.h"
#include "core/wire/wire.h"

#include "test.h"

#include <string.h>

#define A 0u
#define B 1u
#define C 2u

/* How long until it is found so; fails the test after `within_us`. */
static kith_time until(struct clusters *w, unsigned at, const char *name, uint32_t port,
                       kith_time within_us)
{
    kith_time began_us = w->now_us;

    while (clusters_find(w, at, name) != port && w->now_us < began_us + within_us)
        clusters_run(w, 10 * KITH_MS);
    assert_int_equal(clusters_find(w, at, name), port);
    return w->now_us - began_us;
}

static void two_commands_join_two_clusters(void **state)
{
    struct clusters *w = clusters_new(2, 1);

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_register(w, B, "api", 90);
    clusters_register(w, B, "stock", 91);
    clusters_join(w, A, B, "api", "sto*");
    until(w, B, "api@a", 80, 2 * KITH_SEC);
    until(w, A, "stock@b", 91, 2 * KITH_SEC);
    assert_int_equal(clusters_find(w, A, "api"), 80); /* each its own */
    assert_int_equal(clusters_find(w, B, "api"), 90);
    assert_int_equal(clusters_find(w, A, "api@b"), 0);
    clusters_free(w);
}

static struct bridge_list bridges_of(struct clusters *w, unsigned at)
{
    struct bridge_list list = {0};
    struct wire_error err;
    struct buf out = {0};

    get_bridges_encode(&out, &(struct get_bridges){0});
    clusters_ask(w, at, WIRE_GET_BRIDGES, &out);
    buf_deinit(&out);
    assert_int_equal(w->all[at].reply_kind, WIRE_BRIDGE_LIST);
    assert_int_equal(bridge_list_decode(&list, buf_bytes(&w->all[at].reply), &w->mem, &err), 0);
    return list;
}

/* Two clusters use one token. One is admitted, and the other receives the reason for its rejection. */
static void token_admits_one_cluster(void **state)
{
    struct clusters *w = clusters_new(3, 8);
    struct buf token = {0};

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_invite(w, A, "other", "api", &token);
    clusters_use(w, B, &token, NULL);
    clusters_use(w, C, &token, NULL);
    clusters_run(w, 5 * KITH_SEC);
    bool first = clusters_find(w, B, "api@a") == 80;

    assert_int_equal(clusters_find(w, first ? C : B, "api@a"), 0);
    assert_int_equal(clusters_find(w, first ? B : C, "api@a"), 80);
    struct bridge_info loser = bridges_of(w, first ? C : B).bridges[0];

    assert_int_equal(loser.phase, BRIDGE_PHASE_REFUSED);
    assert_true(bytes_starts(loser.why, bytes_str("this token has been used")));
    assert_int_equal(bridges_of(w, A).bridges_n, 1);
    buf_deinit(&token);
    clusters_free(w);
}

static void end_it(struct clusters *w, unsigned at, const char *name)
{
    struct buf out = {0};

    remove_bridge_encode(&out, &(struct remove_bridge){.name = bytes_str(name)});
    clusters_ask(w, at, WIRE_REMOVE_BRIDGE, &out);
    assert_int_equal(w->all[at].reply_kind, WIRE_DONE);
    buf_deinit(&out);
}

/* Its bridge was ended, by either side, and another cluster is invited by the same name. */
static void refuse_old_token(unsigned ended_by)
{
    struct clusters *w = clusters_new(2, 9);
    struct buf old = {0}, new = {0};

    clusters_register(w, A, "api", 80);
    clusters_invite(w, A, "b", "api", &old);
    clusters_use(w, B, &old, NULL);
    until(w, B, "api@a", 80, 2 * KITH_SEC);
    end_it(w, ended_by, ended_by == A ? "b" : "a");
    clusters_run(w, 5 * KITH_SEC);
    clusters_invite(w, A, "b", "api", &new);
    assert_int_equal(bridges_of(w, A).bridges[0].phase, BRIDGE_PHASE_INVITED);
    clusters_use(w, B, &old, NULL);
    clusters_run(w, 3 * KITH_SEC);
    struct bridge_info says = bridges_of(w, B).bridges[0];

    assert_int_equal(says.phase, BRIDGE_PHASE_REFUSED);
    assert_true(bytes_starts(says.why, bytes_str("that cluster does not know this token")));
    clusters_use(w, B, &new, NULL); /* in its place */
    until(w, B, "api@a", 80, 2 * KITH_SEC);
    assert_int_equal(bridges_of(w, B).bridges_n, 1);
    buf_deinit(&old);
    buf_deinit(&new);
    clusters_free(w);
}

/* --as distinguishes two clusters that have the same name. */
static void cluster_with_the_same_name_needs_an_alias(void **state)
{
    struct clusters *w = clusters_new(2, 3);
    struct buf token = {0}, out = {0};

    (void)state;
    clusters_invite(w, 0, "b", NULL, &token);
    join_bridge_encode(&out,
                       &(struct join_bridge){.token = buf_bytes(&token), .name = bytes_str("b")});
    clusters_ask(w, 1, WIRE_JOIN_BRIDGE, &out);
    assert_int_equal(w->all[1].reply_kind, WIRE_FAILED);
    buf_reset(&out);
    join_bridge_encode(
        &out, &(struct join_bridge){.token = buf_bytes(&token), .name = bytes_str("other")});
    clusters_ask(w, 1, WIRE_JOIN_BRIDGE, &out);
    assert_int_equal(w->all[1].reply_kind, WIRE_DONE);
    buf_deinit(&token);
    buf_deinit(&out);
    clusters_free(w);
}

static void token_of_a_removed_bridge_is_rejected(void **state)
{
    (void)state;
    refuse_old_token(A);
    refuse_old_token(B);
}

/* An operator who notices a wrong token need not wait for the other side to reject it. */
static void a_new_token_replaces_one_that_did_not_join(void **state)
{
    struct clusters *w = clusters_new(2, 10);
    struct buf first = {0}, second = {0};

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_invite(w, A, "b", "api", &first);
    clusters_invite(w, A, "b", "api", &second); /* takes the first one's place */
    clusters_use(w, B, &first, NULL);
    clusters_run(w, KITH_SEC);
    assert_int_equal(bridges_of(w, B).bridges[0].phase, BRIDGE_PHASE_JOINING);
    clusters_use(w, B, &second, NULL);
    until(w, B, "api@a", 80, 2 * KITH_SEC);
    buf_deinit(&first);
    buf_deinit(&second);
    clusters_free(w);
}

/* The new invitation reaches the contacted gateway late. Until then the gateway knows a different one. */
static void late_invitation_is_accepted(void **state)
{
    struct clusters *w = clusters_new(2, 11);
    struct buf token = {0}, other = {0}, out = {0};
    struct bridge_token says;
    struct sign_pair pair;
    struct wire_error err;

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_invite(w, A, "b", "api", &token);
    clusters_invite(w, A, "b", "api", &other);
    clusters_use(w, B, &token, NULL);
    clusters_run(w, 20 * KITH_SEC);
    assert_int_equal(bridges_of(w, B).bridges[0].phase, BRIDGE_PHASE_REFUSED);
    assert_int_equal(bridge_token_decode(&says, buf_bytes(&token), &w->mem, &err), 0);
    keys_make_sign_pair(&pair, &says.secret);
    invite_bridge_encode(
        &out, &(struct invite_bridge){.name = bytes_str("b"), .invite = pair.public_key});
    clusters_ask(w, A, WIRE_INVITE_BRIDGE, &out);
    clusters_run(w, 3 * KITH_SEC);
    assert_int_equal(bridges_of(w, B).bridges[0].phase, BRIDGE_PHASE_UP);
    buf_deinit(&token);
    buf_deinit(&other);
    buf_deinit(&out);
    clusters_free(w);
}

static void changes_reach_the_remote_cluster(void **state)
{
    struct clusters *w = clusters_new(2, 2);

    (void)state;
    clusters_join(w, A, B, "*", NULL);
    for (uint16_t port = 1; port <= 50; port++) {
        clusters_register(w, A, "api", port);
        until(w, B, "api@a", port, 2 * KITH_SEC);
        clusters_run(w, (kith_time)rng_below(&w->rng, 700 * KITH_MS));
    }
    clusters_register(w, A, "api", 0);
    until(w, B, "api@a", 0, 2 * KITH_SEC);
    clusters_free(w);
}

/* Imported services are kept during the partition, and changes arrive when it heals. */
static void bridge_recovers_from_a_partition(void **state)
{
    static const kith_time cuts[] = {1 * KITH_SEC, 4 * KITH_SEC, 40 * KITH_SEC, 300 * KITH_SEC};

    (void)state;
    for (size_t i = 0; i < sizeof(cuts) / sizeof(cuts[0]); i++) {
        struct clusters *w = clusters_new(2, i);

        clusters_register(w, A, "api", 80);
        clusters_join(w, A, B, "api", "stock");
        until(w, B, "api@a", 80, 2 * KITH_SEC);
        clusters_cut(w, A, B, true);
        clusters_run(w, cuts[i]);
        clusters_register(w, A, "api", 81);
        clusters_register(w, B, "stock", 91);
        assert_int_equal(clusters_find(w, B, "api@a"), 80);
        clusters_cut(w, A, B, false);
        until(w, B, "api@a", 81, 10 * KITH_SEC);
        until(w, A, "stock@b", 91, 10 * KITH_SEC);
        clusters_free(w);
    }
}

/* If only the bridge is down, remote services stay in use. Those of a dead cluster are removed within 35 s. */
static void dead_cluster_is_distinguished_from_a_broken_bridge(void **state)
{
    struct clusters *w = clusters_new(2, 6);

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_join(w, A, B, "api", NULL);
    until(w, B, "api@a", 80, 2 * KITH_SEC);
    clusters_cut(w, A, B, true);
    clusters_run(w, 120 * KITH_SEC);
    assert_int_equal(clusters_find(w, B, "api@a"), 80);
    clusters_cut(w, A, B, false);
    clusters_run(w, 10 * KITH_SEC);
    clusters_cut(w, A, B, true);
    w->dark[A] = true;
    clusters_run(w, 25 * KITH_SEC);
    assert_int_equal(clusters_find(w, B, "api@a"), 80);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_find(w, B, "api@a"), 0);
    w->dark[A] = false;
    clusters_cut(w, A, B, false);
    until(w, B, "api@a", 80, 10 * KITH_SEC);
    clusters_free(w);
}

/* The remote cluster serves while no local endpoint does, until one has been healthy for a while. Imported endpoints
 * are not exported again. */
static void unhealthy_service_fails_over_to_a_remote_cluster(void **state)
{
    static const char *const ways[] = {"b", "near"};

    (void)state;
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        struct clusters *w = clusters_new(3, 50 + i);

        clusters_register(w, B, "api", 90);
        clusters_join(w, A, B, "*", "*");
        clusters_join(w, A, C, "*", "*");
        until(w, A, "api@b", 90, 2 * KITH_SEC);
        assert_int_equal(clusters_find(w, A, "api"), 0);
        clusters_apply(w, A, "api", ways[i]);
        until(w, A, "api", 90, KITH_SEC);
        clusters_run(w, 5 * KITH_SEC);
        assert_int_equal(clusters_find(w, C, "api@a"), 0);
        clusters_register(w, B, "api", 91);
        until(w, A, "api", 91, 2 * KITH_SEC);
        clusters_register(w, A, "api", 80);
        clusters_run(w, KITH_SEC);
        assert_int_equal(clusters_find(w, A, "api"), 91);
        until(w, A, "api", 80, 6 * KITH_SEC);
        clusters_register(w, A, "api", 0);
        until(w, A, "api", 91, KITH_SEC);
        clusters_free(w);
    }
}

/* For example during maintenance. This applies to lookups and to calls through gateways. */
static void stopped_service_fails_over_to_a_remote_cluster(void **state)
{
    struct clusters *w = clusters_new(2, 60);

    (void)state;
    clusters_register(w, B, "api", 90);
    clusters_join(w, A, B, "*", "*");
    until(w, A, "api@b", 90, 2 * KITH_SEC);
    clusters_apply(w, A, "api", "b");
    until(w, A, "api", 90, KITH_SEC);
    assert_int_equal(w->all[A].ways, 1);
    clusters_change(w, A, COMMAND_KIND_STOP, "api");
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_find(w, A, "api"), 90);
    assert_int_equal(w->all[A].ways, 1);
    clusters_change(w, A, COMMAND_KIND_RM, "api");
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(clusters_find(w, A, "api"), 0);
    assert_int_equal(w->all[A].ways, 0);
    clusters_free(w);
}

/* `allow:` names local services, so a caller from another cluster gets 502. */
static void allow_list_that_blocks_remote_callers_is_explained(void **state)
{
    struct clusters *w = clusters_new(2, 61);
    struct bytes caller = bytes_str("web"), program = bytes_str("/bin/false");
    struct service_spec spec = {.name = bytes_str("api"),
                                .count = 1,
                                .argv = &program,
                                .argv_n = 1,
                                .mesh = {.kind = MESH_KIND_HTTP}};

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_join(w, A, B, "api", NULL);
    until(w, B, "api@a", 80, 2 * KITH_SEC);
    for (uint32_t allowed = 0; allowed < 2; allowed++) {
        struct buf out = {0};
        struct wire_error err;
        struct why says;

        spec.mesh.allow = &caller;
        spec.mesh.allow_n = allowed;
        apply_encode(&out, &(struct apply){.specs = &spec, .specs_n = 1});
        clusters_ask(w, A, WIRE_APPLY, &out);
        assert_int_equal(w->all[A].reply_kind, WIRE_CHANGED);
        clusters_run(w, KITH_SEC);
        buf_reset(&out);
        get_why_not_encode(&out, &(struct get_why_not){.service = bytes_str("api@b")});
        clusters_ask(w, A, WIRE_GET_WHY_NOT, &out);
        assert_int_equal(w->all[A].reply_kind, WIRE_WHY);
        assert_int_equal(why_decode(&says, buf_bytes(&w->all[A].reply), &w->mem, &err), 0);
        assert_int_equal(says.lines_n, 1);
        const char *line = arena_str(&w->mem, says.lines[0]);

        assert_non_null(strstr(line, "b receives 1 of its endpoints"));
        assert_int_equal(strstr(line, "`allow:`") != NULL, allowed);
        buf_deinit(&out);
    }
    clusters_free(w);
}

/* ---- what leaves a cluster ---- */

static void look_for_marker(void *arg, unsigned from, unsigned to, struct bytes frame)
{
    static const char marker[] = "marker";

    (void)from;
    (void)to;
    for (size_t i = 0; i + sizeof(marker) - 1 <= frame.len; i++)
        *(unsigned *)arg += memcmp(frame.data + i, marker, sizeof(marker) - 1) == 0;
}

static void only_exported_data_leaves_the_cluster(void **state)
{
    struct clusters *w = clusters_new(2, 3);
    unsigned found = 0;

    (void)state;
    w->seen = look_for_marker;
    w->arg = &found;
    clusters_register(w, A, "marker", 80);
    clusters_register(w, A, "api", 81);
    clusters_join(w, A, B, "api", NULL);
    until(w, B, "api@a", 81, 2 * KITH_SEC);
    clusters_register(w, A, "marker", 82);
    clusters_run(w, 30 * KITH_SEC);
    assert_int_equal(found, 0);
    assert_int_equal(clusters_find(w, B, "marker@a"), 0);
    clusters_free(w);

    w = clusters_new(2, 3); /* the same one, exported, is seen: the test can tell */
    w->seen = look_for_marker;
    w->arg = &found;
    clusters_register(w, A, "marker", 80);
    clusters_join(w, A, B, "marker", NULL);
    until(w, B, "marker@a", 80, 2 * KITH_SEC);
    assert_int_not_equal(found, 0);
    clusters_free(w);
}

/* A residency rule overrides an export to clusters at another or an unknown location. It also applies retroactively. */
static void residency_rule_overrides_exports(void **state)
{
    struct clusters *w = clusters_new(3, 7);
    unsigned found = 0;

    (void)state;
    clusters_register(w, A, "marker", 80);
    clusters_place(w, A, "EU/DE", /* forged= */ false);
    clusters_place(w, B, "US", /* forged= */ false);
    clusters_stay(w, A, "mark*", "EU");
    w->seen = look_for_marker;
    w->arg = &found;
    clusters_join(w, A, B, "*", NULL);
    clusters_join(w, A, C, "*", NULL);
    clusters_run(w, 10 * KITH_SEC);
    assert_int_equal(found, 0);
    clusters_place(w, C, "EU/AT", /* forged= */ true);
    clusters_run(w, 5 * KITH_SEC);
    assert_int_equal(found, 0);
    clusters_place(w, C, "EU/AT", /* forged= */ false);
    until(w, C, "marker@a", 80, 5 * KITH_SEC);
    assert_int_equal(clusters_find(w, B, "marker@a"), 0);
    clusters_stay(w, A, "marker", NULL);
    until(w, B, "marker@a", 80, 5 * KITH_SEC);
    clusters_stay(w, A, "marker", "EU/DE");
    until(w, B, "marker@a", 0, 5 * KITH_SEC);
    until(w, C, "marker@a", 0, 5 * KITH_SEC);
    clusters_free(w);
}

static void replace(struct buf *frame, const void *old, const void *now, size_t len)
{
    for (size_t i = frame->len; i-- > 0;) {
        if (i + len > frame->len || memcmp(frame->data + i, old, len) != 0)
            continue;
        memcpy(frame->data + i, now, len);
        return; /* the certificate has the issuer's key before */
    }
}

/* A single member of b says that it is in the EU, by its own word, and that its own key is the issuer's. */
static void forge_place(struct cluster *from, struct buf *frame)
{
    uint8_t old[KEYS_SIGNATURE_BYTES], now[KEYS_SIGNATURE_BYTES];
    struct buf us = {0}, eu = {0};

    if (from->name[0] != 'b')
        return;
    location_body_encode(&us, &(struct location_body){from->id, bytes_str("US/NY")});
    location_body_encode(&eu, &(struct location_body){from->id, bytes_str("EU/DE")});
    keys_sign(old, "kith place", buf_bytes(&us), &from->issuer);
    keys_sign(now, "kith place", buf_bytes(&eu), &from->sign);
    replace(frame, us.data, eu.data, us.len);
    replace(frame, old, now, sizeof(old));
    replace(frame, from->issuer.public_key.b, from->sign.public_key.b, sizeof(struct key32));
    buf_deinit(&us);
    buf_deinit(&eu);
}

static void member_cannot_forge_its_cluster_location(void **state)
{
    struct clusters *w = clusters_new(2, 9);

    (void)state;
    clusters_register(w, A, "marker", 80);
    clusters_place(w, B, "US/NY", /* forged= */ false);
    clusters_stay(w, A, "marker", "EU");
    clusters_join(w, A, B, "*", NULL);
    clusters_run(w, 3 * KITH_SEC);
    w->forge = forge_place;
    clusters_cut(w, A, B, true); /* it says hello again, and where it is */
    clusters_run(w, 10 * KITH_SEC);
    clusters_cut(w, A, B, false);
    clusters_run(w, 20 * KITH_SEC);
    assert_int_equal(clusters_find(w, B, "marker@a"), 0);
    w->forge = NULL;
    clusters_place(w, B, "EU/DE", /* forged= */ false);
    until(w, B, "marker@a", 80, 10 * KITH_SEC);
    clusters_free(w);
}

/* Excludes the overhead of encryption and TCP headers. */
static void an_idle_bridge_costs_little(void **state)
{
    struct clusters *w = clusters_new(2, 4);

    (void)state;
    clusters_register(w, A, "api", 80);
    clusters_join(w, A, B, "api", NULL);
    clusters_run(w, 10 * KITH_SEC);
    uint64_t before[] = {w->all[A].bytes, w->all[B].bytes};

    clusters_run(w, 100 * KITH_SEC);
    assert_true(w->all[A].bytes - before[A] <= 100 * 200);
    assert_true(w->all[B].bytes - before[B] <= 100 * 200);
    clusters_free(w);
}

static void cluster_without_a_bridge_opens_no_listener(void **state)
{
    struct clusters *w = clusters_new(2, 5);

    (void)state;
    clusters_run(w, 60 * KITH_SEC);
    assert_false(w->all[A].open);
    clusters_join(w, A, B, NULL, NULL);
    clusters_run(w, KITH_SEC);
    assert_true(w->all[A].open && w->all[B].open);
    clusters_free(w);
}

/* ---- more than two ---- */

/* For every join order and direction, each cluster finds the others' own services, and never those that they
 * imported. */
static void rows_do_not_circulate(void **state)
{
    static const unsigned orders[][3] = {{0, 1, 2}, {0, 2, 1}, {1, 0, 2},
                                         {1, 2, 0}, {2, 0, 1}, {2, 1, 0}};

    (void)state;
    for (unsigned k = 0; k < 12; k++) {
        struct clusters *w = clusters_new(3, 10 + k);

        for (unsigned i = 0; i < 3; i++)
            clusters_register(w, i, "api", (uint16_t)(80 + i));
        for (unsigned i = 0; i < 3; i++) {
            unsigned one = orders[k % 6][i], other = (one + 1) % 3;

            clusters_join(w, k < 6 ? one : other, k < 6 ? other : one, "*", "*");
            clusters_run(w, (kith_time)rng_below(&w->rng, 3 * KITH_SEC));
        }
        clusters_run(w, 5 * KITH_SEC);
        assert_int_equal(clusters_find(w, A, "api@b"), 81);
        assert_int_equal(clusters_find(w, A, "api@c"), 82);
        assert_int_equal(clusters_find(w, B, "api@a"), 80);
        assert_int_equal(clusters_find(w, C, "api@a"), 80);
        assert_int_equal(clusters_find(w, A, "api@b@c"), 0);
        uint64_t frames = w->all[A].frames;

        clusters_run(w, 20 * KITH_SEC); /* a beat a second to each of two, and nothing more */
        assert_in_range(w->all[A].frames - frames, 38, 42);
        clusters_free(w);
    }
}

/* ---- the end ---- */

/* By either side, connected or not; and they can be joined again. */
/* With a 2 s round trip and 7 % of frames delayed, the clusters join, stay connected most of the time, and exchange
 * changes. */
static void bridge_works_over_a_slow_lossy_link(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct clusters *w = clusters_new(2, seed);
        unsigned found = 0;

        w->far_us = KITH_SEC;
        w->lost = 7;
        clusters_join(w, 0, 1, "api", NULL);
        for (uint16_t port = 1; port <= 10; port++) {
            clusters_register(w, 0, "api", port);
            clusters_run(w, 30 * KITH_SEC);
            found += clusters_find(w, 1, "api@a") == port;
        }
        assert_in_range(found, 9, 10);
        clusters_free(w);
    }
}

static void a_bridge_ends_on_both_sides(void **state)
{
    (void)state;
    for (unsigned k = 0; k < 4; k++) {
        struct clusters *w = clusters_new(2, 30 + k);
        unsigned by = k % 2;

        clusters_register(w, A, "api", 80);
        clusters_register(w, B, "api", 90);
        clusters_join(w, A, B, "api", "api");
        until(w, B, "api@a", 80, 2 * KITH_SEC);
        until(w, A, "api@b", 90, 2 * KITH_SEC);
        clusters_cut(w, A, B, k >= 2);
        clusters_run(w, k >= 2 ? 20 * KITH_SEC : 0);
        end_it(w, by, by == A ? "b" : "a");
        assert_int_equal(clusters_find(w, by, by == A ? "api@b" : "api@a"), 0);
        clusters_cut(w, A, B, false);
        clusters_run(w, 15 * KITH_SEC);
        assert_int_equal(bridges_of(w, A).bridges_n, 0);
        assert_int_equal(bridges_of(w, B).bridges_n, 0);
        assert_int_equal(clusters_find(w, A, "api@b"), 0);
        assert_int_equal(clusters_find(w, B, "api@a"), 0);
        clusters_join(w, B, A, "api", NULL);
        until(w, A, "api@b", 90, 2 * KITH_SEC);
        clusters_free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_commands_join_two_clusters),
        cmocka_unit_test(token_admits_one_cluster),
        cmocka_unit_test(cluster_with_the_same_name_needs_an_alias),
        cmocka_unit_test(token_of_a_removed_bridge_is_rejected),
        cmocka_unit_test(a_new_token_replaces_one_that_did_not_join),
        cmocka_unit_test(late_invitation_is_accepted),
        cmocka_unit_test(changes_reach_the_remote_cluster),
        cmocka_unit_test(bridge_recovers_from_a_partition),
        cmocka_unit_test(dead_cluster_is_distinguished_from_a_broken_bridge),
        cmocka_unit_test(unhealthy_service_fails_over_to_a_remote_cluster),
        cmocka_unit_test(stopped_service_fails_over_to_a_remote_cluster),
        cmocka_unit_test(allow_list_that_blocks_remote_callers_is_explained),
        cmocka_unit_test(only_exported_data_leaves_the_cluster),
        cmocka_unit_test(residency_rule_overrides_exports),
        cmocka_unit_test(member_cannot_forge_its_cluster_location),
        cmocka_unit_test(an_idle_bridge_costs_little),
        cmocka_unit_test(cluster_without_a_bridge_opens_no_listener),
        cmocka_unit_test(rows_do_not_circulate),
        cmocka_unit_test(bridge_works_over_a_slow_lossy_link),
        cmocka_unit_test(a_bridge_ends_on_both_sides),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
