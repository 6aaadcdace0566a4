/* Key rotation in a running cluster: no member is locked out, and previous keys become invalid. */
#include "core/gossip/membership/rekey.h"

#include "cluster_internal.h"

#include <stdlib.h>
#include <string.h>

#include "test.h"

#define HOSTS  5u
#define STOLEN 5u /* is revoked, and goes on listening */
#define LATE   6u /* joins when the keys have been rotated */

/* The operator's key directory. */
struct operator_dir {
    struct signed_part all[4];
    uint32_t n;
    struct sign_pair issuer;
    struct curve_pair ring;
    struct host_approval approvals[HOSTS];
    uint32_t approvals_n;
    struct sign_pair root;
    bool force;
    struct arena mem;
};

static struct key32 draw(struct cluster *c)
{
    struct key32 key;

    rng_bytes(&c->rng, key.b, sizeof(key.b));
    return key;
}

static struct operator_dir operator_dir_of(const struct cluster *c)
{
    return (struct operator_dir){.root = c->issuer, .issuer = c->issuer, .ring = c->ring};
}

static void make_next(struct cluster *c, struct operator_dir *f)
{
    struct key32 seed = draw(c), secret = draw(c);
    struct sign_pair former = f->issuer;

    keys_make_sign_pair(&f->issuer, &seed);
    keys_curve_pair_from_secret(&f->ring, &secret);
    f->all[f->n] = rotation_sign(&(struct rotation){.cluster = c->cluster,
                                                    .number = f->n + 1,
                                                    .issuer = f->issuer.public_key,
                                                    .ring_public = f->ring.public_key},
                                 &former, &f->mem);
    f->n++;
}

static void tell(struct buf *out, const struct cluster *c, const struct operator_dir *f, size_t to)
{
    assert_true(rotation_encode_news(
        out, (struct rotations){f->all, f->n}, (struct approvals){f->approvals, f->approvals_n},
        (struct bytes){0}, &f->ring.secret, &c->nodes[to]->curve.public_key));
}

static enum wire_kind put(struct cluster *c, const struct operator_dir *f, size_t at)
{
    struct buf news = {0}, payload = {0};
    enum wire_kind kind;

    tell(&news, c, f, at);
    put_rotation_encode(&payload,
                        &(struct put_rotation){.notice = buf_bytes(&news), .force = f->force});
    node_ask(c, at, WIRE_PUT_ROTATION, buf_bytes(&payload), &kind);
    buf_deinit(&news);
    buf_deinit(&payload);
    return kind;
}

static void rotate(struct cluster *c, struct operator_dir *f, size_t at)
{
    make_next(c, f);
    assert_int_equal(put(c, f, at), WIRE_DONE);
}

static void make_token(struct buf *out, struct cluster *c, const struct operator_dir *f,
                       bool founder)
{
    token_make(
        out, &(struct token_request){.issuer = &f->root,
                                     .cluster = c->cluster,
                                     .seed = draw(c),
                                     .kind = PRINCIPAL_KIND_NODE,
                                     .expires_ms = (cluster_wall(c) + KITH_HOUR) / KITH_MS,
                                     .ring_public = f->ring.public_key,
                                     .ring_secret = founder ? c->ring.secret : (struct key32){{0}},
                                     .rotations = {f->all, f->n},
                                     .latest_issuer = &f->issuer,
                                     .latest_ring_secret = f->ring.secret});
}

static void give_token(struct cluster *c, const struct operator_dir *f, size_t i, bool founder)
{
    buf_reset(&c->nodes[i]->token);
    make_token(&c->nodes[i]->token, c, f, founder);
}

/* Counts how many of the first `n` hosts admit a new party whose token was issued from `f`. */
static size_t let_in(struct cluster *c, const struct operator_dir *f, size_t n)
{
    struct buf encoded = {0}, certificate = {0}, payload = {0};
    struct key32 seed = draw(c);
    struct arena mem = {0};
    struct sign_pair pair;
    struct curve_pair curve;
    struct token token;
    struct grant grant;
    struct bytes answer;
    size_t did = 0;
    struct stranger who = {.key = &curve.public_key, .route = 1, .from = "stranger"};

    memcpy(who.id.b, seed.b, sizeof(who.id.b));
    who.boot = who.id;
    keys_make_sign_pair(&pair, &seed);
    keys_make_curve_pair(&curve, &pair);
    make_token(&encoded, c, f, /* founder= */ false);
    assert_int_equal(token_open(&token, &grant, buf_bytes(&encoded), 0, &mem), 0);
    certificate_make(&certificate, &token, &grant,
                     &(struct certificate_subject){.id = who.id, .pair = &pair});
    hello_encode(&payload, &(struct hello){.certificate = buf_bytes(&certificate)});
    for (size_t at = 0; at < n; at++) {
        /* Hellos are read at a bounded rate, which others may have used up: clients repeat them. */
        for (unsigned tries = 1; !node_frame(c, at, &who, WIRE_HELLO, buf_bytes(&payload));
             tries++) {
            assert_true(tries < 10);
            cluster_run(c, KITH_SEC);
        }
        did += node_answer(c, at, &answer) == WIRE_HELLO_OK;
    }
    buf_deinit(&encoded);
    buf_deinit(&certificate);
    buf_deinit(&payload);
    arena_deinit(&mem);
    return did;
}

static bool has_keys(const struct cluster *c, const struct operator_dir *f, size_t i)
{
    return c->nodes[i]->bound && keys_equal(&c->nodes[i]->ring, &f->ring.public_key);
}

static bool is_together(struct cluster *c, const struct operator_dir *f)
{
    for (size_t i = 0; i < c->n; i++) {
        if (i == STOLEN || !node_runs(c, i))
            continue;
        if (!has_keys(c, f, i))
            return false;
        for (size_t k = 0; k < c->n; k++) {
            if (k != STOLEN && node_runs(c, k) && node_sees(c, i, k) != MEMBER_STATE_ALIVE)
                return false;
        }
    }
    return true;
}

static bool comes_together(struct cluster *c, const struct operator_dir *f)
{
    for (unsigned round = 0; round < 240 && !is_together(c, f); round++)
        cluster_run(c, 500 * KITH_MS);
    return is_together(c, f);
}

static struct cluster *begin(size_t started, uint64_t seed)
{
    struct cluster *c = cluster_new(LATE + 1);

    rng_seed(&c->rng, seed);
    for (size_t i = 0; i < started; i++)
        node_start(c, i);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    return c;
}

static void end(struct cluster *c, struct operator_dir *f)
{
    arena_deinit(&f->mem);
    cluster_free(c);
}

static uint32_t behind(struct cluster *c, size_t at)
{
    struct rotation_info info;
    struct arena mem = {0};
    struct wire_error err;
    enum wire_kind kind;
    struct bytes answer = node_ask(c, at, WIRE_GET_ROTATION, bytes_of("\x80", 1), &kind);

    assert_int_equal(rotation_info_decode(&info, answer, &mem, &err), 0);
    arena_deinit(&mem);
    return info.pending_hosts_n;
}

static void rotation_is_seamless_despite_clock_skew(void **unused)
{
    struct cluster *c = begin(HOSTS, 1);
    struct operator_dir f = operator_dir_of(c), first = f;

    (void)unused;
    c->clock_us[3] = -20 * KITH_SEC;
    cluster_run(c, 3 * KITH_SEC);
    rotate(c, &f, 2);
    cluster_run(c, 100 * KITH_MS);
    assert_int_equal(behind(c, 0), HOSTS);
    assert_int_equal(let_in(c, &first, HOSTS), 0);
    cluster_run(c, REKEY_DELAY);
    assert_true(is_together(c, &f));
    assert_int_equal(put(c, &f, 4), WIRE_DONE); /* said again */
    cluster_run(c, KITH_MIN);
    assert_int_equal(cluster_count(c, "suspicions"), 0);
    assert_int_equal(behind(c, 0), 0);
    assert_int_equal(let_in(c, &f, HOSTS), HOSTS);
    end(c, &f);
}

static void signatures_of_a_previous_issuer_are_rejected(void **unused)
{
    struct cluster *c = begin(3, 2);
    struct operator_dir f = operator_dir_of(c), stolen = f, foreign = {.issuer = c->operator_pair};
    struct key32 key = draw(c);
    struct stranger thief = {.id = {"thief"}, .key = &key, .route = 1, .from = "thief"};
    struct buf news = {0};

    (void)unused;
    make_next(c, &foreign);
    assert_int_equal(put(c, &foreign, 0), WIRE_FAILED);
    rotate(c, &f, 0);
    assert_true(comes_together(c, &f));
    make_next(c, &stolen);
    make_next(c, &stolen);
    assert_int_equal(put(c, &stolen, 0), WIRE_FAILED);
    tell(&news, c, &stolen, 1);
    assert_int_equal(node_frame(c, 1, &thief, WIRE_ROTATION_NOTICE, buf_bytes(&news)), 0);
    stolen.all[0] = f.all[0]; /* which is public */
    assert_int_equal(put(c, &stolen, 2), WIRE_FAILED);
    cluster_run(c, 2 * REKEY_DELAY);
    assert_true(is_together(c, &f));
    assert_int_equal(let_in(c, &stolen, 3), 0);
    assert_int_equal(node_logged(c, 1, "do not follow from this host's keys"), 1);
    buf_deinit(&news);
    arena_deinit(&stolen.mem);
    arena_deinit(&foreign.mem);
    end(c, &f);
}

static void forget(struct cluster *c, size_t at, const char *name, bool revoke)
{
    struct buf payload = {0};
    enum wire_kind kind;

    forget_encode(&payload, &(struct forget){.node = bytes_str(name), .revoke = revoke});
    node_ask(c, at, WIRE_FORGET, buf_bytes(&payload), &kind);
    assert_int_equal(kind, WIRE_CHANGED);
    buf_deinit(&payload);
}

static void forgotten_host_rejoins_with_a_new_token(void **unused)
{
    struct cluster *c = begin(4, 3);
    struct operator_dir f = operator_dir_of(c);

    (void)unused;
    node_kill(c, 3);
    assert_true(cluster_sees(c, 3, MEMBER_STATE_DEAD, 10 * KITH_SEC) >= 0);
    forget(c, 0, "n3", /* revoke= */ false);
    rotate(c, &f, 0);
    assert_true(comes_together(c, &f));
    node_start(c, 3);
    cluster_run(c, 10 * KITH_SEC);
    assert_false(has_keys(c, &f, 3));
    node_kill(c, 3);
    give_token(c, &f, 3, /* founder= */ false);
    node_start(c, 3);
    cluster_run(c, 10 * KITH_SEC);
    assert_true(has_keys(c, &f, 3));
    end(c, &f);
}

static void values_derived_from_the_first_keys_are_stable(void **unused)
{
    struct cluster *c = begin(3, 4);
    struct operator_dir f = operator_dir_of(c);

    (void)unused;
    rotate(c, &f, 0);
    assert_true(comes_together(c, &f));
    for (size_t i = 3; i < HOSTS; i++) {
        give_token(c, &f, i, /* founder= */ i == 4);
        node_start(c, i);
    }
    assert_true(comes_together(c, &f));
    for (size_t i = 0; i < HOSTS; i++) {
        node_kill(c, i);
        node_no_token(c, i);
    }
    for (size_t i = 0; i < HOSTS; i++)
        node_start(c, i);
    assert_true(comes_together(c, &f));
    for (size_t i = 0; i < HOSTS; i++) {
        assert_true(keys_equal(&gossip_ring_keys(c->nodes[i]->gossip)->secret, &c->ring.secret));
        assert_true(
            keys_equal(&gossip_ring_keys(c->nodes[i]->gossip)->issuer, &c->issuer.public_key));
    }
    end(c, &f);
}

static void minority_rotates_only_by_force(void **unused)
{
    struct cluster *c = begin(3, 5);
    struct operator_dir f = operator_dir_of(c);

    (void)unused;
    node_kill(c, 1);
    node_kill(c, 2);
    cluster_run(c, KITH_MIN);
    make_next(c, &f);
    assert_int_equal(put(c, &f, 0), WIRE_FAILED);
    f.force = true;
    assert_int_equal(put(c, &f, 0), WIRE_DONE);
    end(c, &f);
}

/* ---- recovery ---- */

/* Turns the latest rotation into a recovery by f->issuer. */
static void make_recovery(struct operator_dir *f)
{
    struct rotation rotation = rotation_at((struct rotations){f->all, f->n}, f->n);

    rotation.issuer = f->issuer.public_key;
    rotation.recovers = rotation_hash_chain((struct rotations){f->all, f->n - 1});
    f->all[f->n - 1] = rotation_sign(&rotation, &f->issuer, &f->mem);
    f->root = f->issuer;
}

static void approve(struct cluster *c, struct operator_dir *f, size_t at)
{
    struct recovery_info info;
    struct buf payload = {0};
    struct wire_error err;
    enum wire_kind kind;

    approve_recovery_encode(&payload, &(struct approve_recovery){f->all[f->n - 1].body});
    struct bytes response = node_ask(c, at, WIRE_APPROVE_RECOVERY, buf_bytes(&payload), &kind);

    assert_int_equal(recovery_info_decode(&info, arena_bytes(&f->mem, response), &f->mem, &err), 0);
    f->approvals[f->approvals_n++] = *info.approval;
    buf_deinit(&payload);
}

static void recovery_needs_a_majority_and_reaches_every_host(void **unused)
{
    struct cluster *c = begin(HOSTS, 6);
    struct operator_dir f = operator_dir_of(c), lost = f;

    (void)unused;
    cluster_run(c, 3 * KITH_SEC); /* until every host has stored the member list */
    node_kill(c, 4);
    assert_true(cluster_sees(c, 4, MEMBER_STATE_DEAD, 10 * KITH_SEC) >= 0);
    make_next(c, &f);
    make_recovery(&f);
    approve(c, &f, 0);
    approve(c, &f, 1);
    approve(c, &f, 1);
    f.approvals[f.approvals_n++] = rotation_approve(f.all[0].body, &c->operator_pair, &f.mem);
    assert_int_equal(put(c, &f, 0), WIRE_FAILED);
    approve(c, &f, 2);
    assert_int_equal(put(c, &f, 0), WIRE_DONE);
    cluster_run(c, 100 * KITH_MS);
    assert_int_equal(let_in(c, &lost, 4), 0);
    assert_true(comes_together(c, &f));
    f.approvals_n = 0; /* only the hosts keep them */
    rotate(c, &f, 1);
    assert_true(comes_together(c, &f));
    give_token(c, &f, LATE, /* founder= */ false);
    node_start(c, LATE);
    node_start(c, 4);
    assert_true(comes_together(c, &f));
    assert_int_equal(let_in(c, &lost, HOSTS), 0);
    assert_int_equal(let_in(c, &f, HOSTS), HOSTS);
    end(c, &f);
}

static void first_issuer_cannot_declare_a_recovery(void **unused)
{
    struct cluster *c = begin(3, 7);
    struct operator_dir f = operator_dir_of(c);

    (void)unused;
    rotate(c, &f, 0);
    assert_true(comes_together(c, &f));
    make_next(c, &f);
    f.issuer = c->issuer;
    make_recovery(&f);
    assert_int_equal(put(c, &f, 0), WIRE_FAILED);
    end(c, &f);
}

/* ---- seeds ---- */

/* Mostly short, so that things happen in the middle of each other. */
static void pass(struct cluster *c)
{
    cluster_run(c, (kith_time)rng_below(&c->rng, 6 * KITH_SEC) >> rng_below(&c->rng, 12));
}

static void cut(struct cluster *c, uint64_t side)
{
    for (size_t i = 0; i < c->n; i++) {
        for (size_t k = 0; k < i; k++)
            cluster_cut(c, i, k, (side >> i & 1) != (side >> k & 1));
    }
}

static void disturb(struct cluster *c, size_t away)
{
    size_t i = rng_below(&c->rng, HOSTS);

    pass(c);
    if (rng_below(&c->rng, 3)) {
        cut(c, rng_u64(&c->rng));
    } else if (i != away) {
        node_vanish(c, i);
        pass(c);
        node_start(c, i);
    }
    pass(c);
}

/* NULL, or what went wrong. One host is away from before a revocation until after all rotations. */
static const char *story(struct cluster *c, struct operator_dir *f)
{
    size_t at = rng_below(&c->rng, HOSTS), away = (at + 1 + rng_below(&c->rng, HOSTS - 1)) % HOSTS;
    struct operator_dir before = *f;

    f->force = true; /* the host may be in a minority */
    node_kill(c, away);
    node_kill(c, STOLEN);
    while (node_sees(c, at, STOLEN) == MEMBER_STATE_ALIVE)
        cluster_run(c, 100 * KITH_MS);
    cut(c, rng_below(&c->rng, 2) ? rng_u64(&c->rng) : 0);
    forget(c, at, "n5", /* revoke= */ true);
    node_start(c, STOLEN);
    for (uint64_t left = 1 + rng_below(&c->rng, 3); left > 0; left--) {
        before = *f;
        rotate(c, f, at);
        disturb(c, away);
    }
    cluster_run(c, REKEY_DELAY);
    node_start(c, away);
    disturb(c, /* away= */ LATE);
    cut(c, 0);
    give_token(c, f, LATE, /* founder= */ false);
    node_start(c, LATE);
    if (!comes_together(c, f))
        return "a host is locked out";
    if (let_in(c, &before, HOSTS) > 0)
        return "a token of before is accepted";
    cluster_run(c, REKEY_DELAY);
    return keys_equal(&c->nodes[STOLEN]->ring, &c->ring.public_key)
               ? NULL
               : "the revoked host has got a new key";
}

static void random_scenarios(void **unused)
{
    const char *text = getenv("KITH_SEEDS"), *one = getenv("KITH_SEED");
    uint64_t first = one ? strtoull(one, NULL, 10) : 1;

    (void)unused;
    for (uint64_t seed = first; seed < first + (text  ? strtoull(text, NULL, 10)
                                                : one ? 1
                                                      : 20);
         seed++) {
        struct cluster *c = begin(STOLEN + 1, seed);
        struct operator_dir f = operator_dir_of(c);
        const char *wrong = story(c, &f);

        if (wrong)
            fail_msg("KITH_SEED=%llu: %s", (unsigned long long)seed, wrong);
        end(c, &f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rotation_is_seamless_despite_clock_skew),
        cmocka_unit_test(signatures_of_a_previous_issuer_are_rejected),
        cmocka_unit_test(forgotten_host_rejoins_with_a_new_token),
        cmocka_unit_test(values_derived_from_the_first_keys_are_stable),
        cmocka_unit_test(minority_rotates_only_by_force),
        cmocka_unit_test(recovery_needs_a_majority_and_reaches_every_host),
        cmocka_unit_test(first_issuer_cannot_declare_a_recovery),
        cmocka_unit_test(random_scenarios),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
