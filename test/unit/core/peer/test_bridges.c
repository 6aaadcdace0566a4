/* Clusters that are joined, in virtual time: what they find of each other, when, and what never leaves one. */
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

/* Two clusters with one token: one is let in, and the other told why it is not. */
static void a_token_lets_one_in(void **state)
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

    end_bridge_encode(&out, &(struct end_bridge){.name = bytes_str(name)});
    clusters_ask(w, at, WIRE_END_BRIDGE, &out);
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

/* Two clusters that call themselves alike are told apart by --as. */
static void a_cluster_of_this_one_s_name_needs_another(void **state)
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

static void a_token_of_old_is_refused(void **state)
{
    (void)state;
    refuse_old_token(A);
    refuse_old_token(B);
}

/* Whoever notices that it is the wrong one does not have to wait for the other side to say so. */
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

/* The gateway that is asked hears of the invitation only later: until then it knows another one. */
static void a_late_invitation_is_taken(void **state)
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
    keys_sign_pair(&pair, &says.secret);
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

static void changes_are_seen(void **state)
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

/* What was there stays; what changed meanwhile comes when the cut heals. */
static void a_cut_heals(void **state)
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

/* Where only the bridge is cut its services are used as before; those of a dead cluster are gone within 35 s. */
static void the_dead_are_told_from_the_silent(void **state)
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

/* The other cluster answers while nothing here does, and is left once something here has been well for a while. Neither
 * tells the other what it borrows. */
static void others_answer_for_what_is_down(void **state)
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

/* For maintenance, say: for who looks it up, and for calls through gateways. */
static void others_answer_for_what_is_stopped(void **state)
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

/* `allow:` names services of its own cluster: whoever calls from another one gets 502. */
static void who_may_not_call_is_said(void **state)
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

static void nothing_else_leaves(void **state)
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

/* A rule beats an export, for whoever is elsewhere or does not say where; and works backwards when it is made later. */
static void what_is_to_stay_stays(void **state)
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
    place_body_encode(&us, &(struct place_body){from->id, bytes_str("US/NY")});
    place_body_encode(&eu, &(struct place_body){from->id, bytes_str("EU/DE")});
    keys_sign(old, "kith place", buf_bytes(&us), &from->issuer);
    keys_sign(now, "kith place", buf_bytes(&eu), &from->sign);
    replace(frame, us.data, eu.data, us.len);
    replace(frame, old, now, sizeof(old));
    replace(frame, from->issuer.public_key.b, from->sign.public_key.b, sizeof(struct key32));
    buf_deinit(&us);
    buf_deinit(&eu);
}

static void no_single_member_says_where_its_cluster_is(void **state)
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

/* Before encryption, and TCP's own headers. */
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

static void a_cluster_without_a_bridge_has_no_door(void **state)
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

/* Joined in each order, and by either side: everybody finds everybody's own, and nobody what others only borrowed. */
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
/* 2 s there and back, and 7 of 100 frames come late: they are joined, stay so for most of the time, and changes
 * arrive. */
static void a_bad_way_is_enough(void **state)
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
        cmocka_unit_test(a_token_lets_one_in),
        cmocka_unit_test(a_cluster_of_this_one_s_name_needs_another),
        cmocka_unit_test(a_token_of_old_is_refused),
        cmocka_unit_test(a_new_token_replaces_one_that_did_not_join),
        cmocka_unit_test(a_late_invitation_is_taken),
        cmocka_unit_test(changes_are_seen),
        cmocka_unit_test(a_cut_heals),
        cmocka_unit_test(the_dead_are_told_from_the_silent),
        cmocka_unit_test(others_answer_for_what_is_down),
        cmocka_unit_test(others_answer_for_what_is_stopped),
        cmocka_unit_test(who_may_not_call_is_said),
        cmocka_unit_test(nothing_else_leaves),
        cmocka_unit_test(what_is_to_stay_stays),
        cmocka_unit_test(no_single_member_says_where_its_cluster_is),
        cmocka_unit_test(an_idle_bridge_costs_little),
        cmocka_unit_test(a_cluster_without_a_bridge_has_no_door),
        cmocka_unit_test(rows_do_not_circulate),
        cmocka_unit_test(a_bad_way_is_enough),
        cmocka_unit_test(a_bridge_ends_on_both_sides),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
