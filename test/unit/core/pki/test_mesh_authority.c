/* The per-node CAs that nodes announce to each other, and the names that each may certify. */
#include "core/pki/mesh_authority.h"

#include "core/pki/armor.h"
#include "test.h"
#include "trust_world.h"

#include <string.h>

struct node {
    struct ulid id;
    struct sign_pair identity;
    struct mesh_authority authority;
    struct mesh_ca_row row;
};

static struct node node_of(uint8_t number, struct world *w)
{
    struct node n = {.id = id_of(number)};
    struct key32 seed = seed_of(number);

    keys_make_sign_pair(&n.identity, &seed);
    mesh_authority_derive(&n.authority, &n.id, &seed);
    mesh_authority_make_row(&n.row, &n.authority, &w->cluster, &n.identity, &w->mem);
    return n;
}

static bool believed(const struct node *n, const struct mesh_ca_row *row, const struct world *w)
{
    return mesh_authority_check(row, &n->id, &w->cluster, &n->identity.public_key);
}

static void ca_key_is_stable_and_differs_from_the_node_key(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, 1);
    struct node before = node_of(5, &w), after = node_of(5, &w), other = node_of(6, &w);

    assert_true(keys_equal(&before.row.key, &after.row.key));
    assert_true(bytes_equal(before.row.signature, after.row.signature));
    assert_false(keys_equal(&before.row.key, &before.identity.public_key));
    assert_false(keys_equal(&before.row.key, &other.row.key));
    assert_true(believed(&before, &after.row, &w));
    world_deinit(&w);
}

static void node_cannot_announce_the_ca_of_another(void **state)
{
    (void)state;
    struct world w, elsewhere;

    world_init(&w, 1);
    world_init(&elsewhere, 2);
    struct node victim = node_of(5, &w), liar = node_of(6, &w);
    struct mesh_ca_row forged = liar.row;

    assert_false(believed(&victim, &forged, &w));      /* its own row, under another's id */
    forged.host_signature = victim.row.host_signature; /* what that one did vouch for */
    assert_false(believed(&victim, &forged, &w));

    struct mesh_authority as_victim = {.node = victim.id, .pair = liar.authority.pair};

    mesh_authority_make_row(&forged, &as_victim, &w.cluster, &liar.identity, &w.mem);
    assert_false(believed(&victim, &forged, &w));
    assert_false(believed(&victim, &victim.row, &elsewhere)); /* said in another cluster */
    world_deinit(&w);
    world_deinit(&elsewhere);
}

static void node_cannot_claim_a_key_that_it_does_not_hold(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, 1);
    struct node thief = node_of(5, &w), owner = node_of(6, &w);
    struct mesh_authority stolen = thief.authority;
    struct mesh_ca_row row;

    stolen.pair.public_key = owner.row.key;
    mesh_authority_make_row(&row, &stolen, &w.cluster, &thief.identity, &w.mem);
    assert_false(believed(&thief, &row, &w));
    world_deinit(&w);
}

static void any_changed_bit_is_noticed(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, 1);
    struct node n = node_of(5, &w);
    struct buf encoded = {0};

    mesh_ca_row_encode(&encoded, &n.row);
    for (size_t i = 0; i < encoded.len * 8; i++) {
        struct mesh_ca_row row;
        struct arena mem = {0};
        struct wire_error err;

        encoded.data[i / 8] ^= (uint8_t)(1u << i % 8);
        if (mesh_ca_row_decode(&row, buf_bytes(&encoded), &mem, &err) == 0)
            assert_false(believed(&n, &row, &w));
        encoded.data[i / 8] ^= (uint8_t)(1u << i % 8);
        arena_deinit(&mem);
    }
    buf_deinit(&encoded);
    world_deinit(&w);
}

/* Twenty certificates fit into HAProxy's 16 KiB command limit. */
static void ca_certificate_is_small(void **state)
{
    (void)state;
    struct world w;
    struct buf pem = {0};

    world_init(&w, 1);
    struct node n = node_of(5, &w);

    mesh_authority_write_cert(&pem, &n.row, &n.id);
    assert_true(pem.len * 20 < 16384);
    buf_deinit(&pem);
    world_deinit(&w);
}

int main(void)
{
    keys_init();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ca_key_is_stable_and_differs_from_the_node_key),
        cmocka_unit_test(node_cannot_announce_the_ca_of_another),
        cmocka_unit_test(node_cannot_claim_a_key_that_it_does_not_hold),
        cmocka_unit_test(any_changed_bit_is_noticed),
        cmocka_unit_test(ca_certificate_is_small),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
