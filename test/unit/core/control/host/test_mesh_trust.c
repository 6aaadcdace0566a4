/* Which certificates the mesh trusts as members join, leave and forge rows. */
#include "core/control/host/mesh_trust.h"

#include "core/control/catalog/mesh_ca_rows.h"
#include "world.h"

#include <string.h>

#include "test.h"

struct host { /* of a world */
    struct mesh_trust trust;
    struct sign_pair identity;
};

static struct world *world;
static struct host hosts[3];
static struct ulid believed[8];
static uint32_t believed_n, shut_n, notice_ms;
static enum mesh_trust_status works; /* the mesh of all hosts */

static void admit(const struct ulid *id, const struct sign_pair *pair, bool revoked)
{
    struct node *by = &world->nodes[0];
    struct admission_row row = {
        .id = *id, .kind = PRINCIPAL_KIND_NODE, .key = pair->public_key, .revoked = revoked};
    struct buf value = {0};
    struct key32 curve;
    struct turn t = world_begin(by);

    assert_int_equal(keys_curve_public(&curve, &pair->public_key), 0);
    admission_row_encode(&value, &row);
    assert_int_equal(state_put(by->state, TABLE_ID_ADMISSION, bytes_of(curve.b, sizeof(curve.b)),
                               buf_bytes(&value), 0, 0),
                     0);
    world_finish(by, &t);
    buf_deinit(&value);
}

static struct sign_pair pair_of(uint8_t number)
{
    struct key32 seed;
    struct sign_pair pair;

    memset(seed.b, number, sizeof(seed.b));
    keys_make_sign_pair(&pair, &seed);
    return pair;
}

static int begin(void **state)
{
    (void)state;
    world = world_new(3);
    works = MESH_TRUST_WORKS;
    for (unsigned k = 0; k < 3; k++) {
        struct event_start start = {0};

        hosts[k] = (struct host){.identity = pair_of((uint8_t)(k + 1))};
        start.sign_public = hosts[k].identity.public_key;
        memcpy(start.sign_secret, hosts[k].identity.secret, sizeof(start.sign_secret));
        mesh_trust_start(&hosts[k].trust, &start);
        admit(&world->nodes[k].id, &hosts[k].identity, /* revoked= */ false);
    }
    return 0;
}

static int end(void **state)
{
    (void)state;
    for (unsigned k = 0; k < 3; k++)
        mesh_trust_deinit(&hosts[k].trust);
    world_free(world);
    return 0;
}

/* Returns true if the daemon received a new trust list. Its certificates, in `believed`, are then valid. */
static bool look(unsigned k, bool used)
{
    struct node *n = &world->nodes[k];
    struct turn t = world_begin(n);
    bool told = false;

    mesh_trust_tick(&hosts[k].trust, &n->control->context, &t, used,
                    used ? works : MESH_TRUST_UNKNOWN);
    for (size_t i = 0; i < n->out.count; i++) {
        const struct effect_mesh_trust *e = &n->out.items[i].mesh_trust;

        if (n->out.items[i].kind != EFFECT_MESH_TRUST)
            continue;
        told = true;
        believed_n = shut_n = 0;
        notice_ms = e->start_delay_ms;
        for (uint32_t p = 0; p < e->peers_n; p++) {
            shut_n += e->peers[p].ca.outbound_only;
            if (mesh_authority_check(&e->peers[p].ca, &e->peers[p].node, &e->cluster,
                                     &e->peers[p].identity))
                believed[believed_n++] = e->peers[p].node;
        }
    }
    world_finish(n, &t);
    world_run(world, KITH_SEC);
    return told;
}

/* As node 0 sees it, after something changed there. */
static uint32_t count_believed(void)
{
    hosts[0].trust.cas_changed = true;
    assert_true(look(0, /* used= */ true));
    return believed_n;
}

static void all_say(void)
{
    for (unsigned k = 0; k < 3; k++)
        look(k, /* used= */ true);
    assert_int_equal(count_believed(), 3);
}

static void test_nothing_is_published_while_the_mesh_is_unused(void **state)
{
    (void)state;
    assert_false(look(0, /* used= */ false));
    assert_false(hosts[0].trust.has_authority);
    assert_null(
        state_get(world->nodes[0].state, TABLE_ID_MESH_CA, ulid_bytes(&world->nodes[0].id)));
}

static void test_other_hosts_learn_of_a_stale_reload(void **state)
{
    (void)state;
    const struct context *other = &world->nodes[0].control->context;

    all_say();
    works = MESH_TRUST_UNKNOWN;
    for (int round = 1; round <= 3; round++) {
        world->nodes[1].control->context.mesh_stale_reload = round % 2;
        look(1, /* used= */ true);
        assert_int_equal(mesh_trust_has_stale_reload(other), round % 2);
        assert_true(mesh_ca_accepts_tls(world->nodes[0].state, &world->nodes[1].id));
    }
    world_kill(world, 1);
    world_run(world, KITH_SEC);
    assert_false(mesh_trust_has_stale_reload(other));
    world_restart(world, 1);
    look(1, /* used= */ false);
    assert_false(mesh_trust_has_stale_reload(other));
}

static void test_members_are_trusted_until_they_leave(void **state)
{
    (void)state;
    all_say();
    assert_false(look(0, /* used= */ true)); /* nothing changed */
    world_crash(world, 1);
    assert_int_equal(count_believed(), 3); /* it may be back at once */
    world_restart(world, 1);
    world_leave(world, 2);
    world_run(world, 5 * KITH_SEC);
    assert_int_equal(count_believed(), 2);
}

static void test_a_host_is_trusted_before_its_proxy_starts(void **state)
{
    (void)state;
    look(0, /* used= */ true);
    assert_int_equal(notice_ms, 0); /* it has no host to call */
    works = MESH_TRUST_UNKNOWN;
    look(1, /* used= */ true);
    assert_int_equal(notice_ms, MESH_TRUST_NOTICE_MS);
    assert_int_equal(count_believed(), 2);
    assert_int_equal(shut_n, 1);
    works = MESH_TRUST_WORKS;
    look(1, /* used= */ true);
    assert_int_equal(count_believed(), 2);
    assert_int_equal(shut_n, 0);

    look(1, /* used= */ false);
    works = MESH_TRUST_UNKNOWN;
    assert_true(look(1, /* used= */ true));
    assert_int_equal(notice_ms, 0); /* the other hosts still have its row */
}

/* Other hosts would open TLS connections that nothing accepts. The host stays trusted, because its previous HAProxy
 * may still call them. */
static void test_host_with_a_failed_mesh_is_marked_closed(void **state)
{
    (void)state;
    all_say();
    works = MESH_TRUST_FAILS;
    for (unsigned k = 1; k < MESH_TRUST_FAILURES_MAX; k++)
        look(2, /* used= */ true);
    assert_int_equal(count_believed(), 3);
    assert_int_equal(shut_n, 0);
    look(2, /* used= */ true);
    works = MESH_TRUST_WORKS;
    assert_int_equal(count_believed(), 3);
    assert_int_equal(shut_n, 1);
    look(2, /* used= */ true);
    assert_int_equal(count_believed(), 3);
    assert_int_equal(shut_n, 0);
}

static void test_revoked_key_is_no_longer_trusted(void **state)
{
    (void)state;
    all_say();
    admit(&world->nodes[1].id, &hosts[1].identity, /* revoked= */ true);
    assert_int_equal(count_believed(), 2);
}

/* A member admits its own key under another node's id, and publishes a CA in that node's name. */
static void test_member_cannot_impersonate_another(void **state)
{
    (void)state;
    all_say();
    struct sign_pair liar = pair_of(9);

    admit(&world->nodes[1].id, &liar, /* revoked= */ false);
    assert_int_equal(count_believed(), 2);
    for (uint32_t k = 0; k < believed_n; k++)
        assert_false(ulid_equal(&believed[k], &world->nodes[1].id));
}

static void test_a_row_of_a_member_that_was_not_admitted_is_left_out(void **state)
{
    (void)state;
    hosts[2].identity = pair_of(7); /* another key than it was admitted with */
    hosts[2].trust.identity = hosts[2].identity;
    for (unsigned k = 0; k < 3; k++)
        look(k, /* used= */ true);
    assert_int_equal(count_believed(), 2);
}

int main(void)
{
    keys_init();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_nothing_is_published_while_the_mesh_is_unused, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_other_hosts_learn_of_a_stale_reload, begin, end),
        cmocka_unit_test_setup_teardown(test_members_are_trusted_until_they_leave, begin, end),
        cmocka_unit_test_setup_teardown(test_a_host_is_trusted_before_its_proxy_starts, begin, end),
        cmocka_unit_test_setup_teardown(test_host_with_a_failed_mesh_is_marked_closed, begin, end),
        cmocka_unit_test_setup_teardown(test_revoked_key_is_no_longer_trusted, begin, end),
        cmocka_unit_test_setup_teardown(test_member_cannot_impersonate_another, begin, end),
        cmocka_unit_test_setup_teardown(test_a_row_of_a_member_that_was_not_admitted_is_left_out,
                                        begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
