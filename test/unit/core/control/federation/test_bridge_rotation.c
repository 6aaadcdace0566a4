/* A bridge follows the other cluster's rotations, and then refuses its earlier keys. */
#include "core/control/federation/bridge_rotation.h"

#include "core/state/turn.h"

#include "test.h"

static const struct ulid cluster = {"cluster"}, node = {"node"};
static const struct key32 curve = {{9}};

static struct sign_pair make_issuer(uint8_t id)
{
    struct sign_pair pair;

    keys_make_sign_pair(&pair, &(struct key32){{id}});
    return pair;
}

/* Sets rotation `number`, whose add-on secret is that number. A rotation that its own issuer signs is a recovery. */
static struct rotations extend(struct signed_part *all, uint8_t number, uint8_t issuer,
                               uint8_t signer, struct arena *mem)
{
    struct sign_pair pair = make_issuer(signer);
    struct rotation rotation = {.cluster = cluster,
                                .number = number,
                                .issuer = make_issuer(issuer).public_key,
                                .ring_public = curve};

    if (issuer == signer)
        rotation.recovers = rotation_hash_chain((struct rotations){all, number - 1u});
    rotation_set_addon_secret(&rotation, &(struct key32){{number}}, mem);
    all[number - 1] = rotation_sign(&rotation, &pair, mem);
    return (struct rotations){all, number};
}

static bool accepts(const struct bridge_row *row, uint8_t secret, const struct key32 *sender,
                    struct arena *mem)
{
    struct turn t = {.ring = &(struct ring_keys){.secret = {{secret}}}};

    return bridge_rotation_verify(row, bridge_rotation_sign(&t, &node, &curve, mem), &node, sender);
}

static void only_the_latest_keys_prove_membership(void **unused)
{
    struct bridge_row row = {.cluster = cluster, .issuer = make_issuer(0).public_key};
    struct signed_part all[2], fork[2];
    struct arena mem = {0};

    (void)unused;
    bridge_rotation_follow(&row, extend(all, 1, 1, /* signer= */ 7, &mem));
    assert_false(bridge_rotation_needs_proof(&row));
    bridge_rotation_follow(&row, extend(all, 1, 1, /* signer= */ 0, &mem));
    assert_true(bridge_rotation_needs_proof(&row) && accepts(&row, 1, &curve, &mem));
    assert_false(accepts(&row, 1, &(struct key32){{8}}, &mem));

    /* The first issuer tries a recovery, and then a longer chain of its own. */
    bridge_rotation_follow(&row, extend(all, 2, 0, /* signer= */ 0, &mem));
    extend(fork, 1, 5, /* signer= */ 0, &mem);
    bridge_rotation_follow(&row, extend(fork, 2, 6, /* signer= */ 5, &mem));
    assert_false(accepts(&row, 2, &curve, &mem));

    bridge_rotation_follow(&row, extend(all, 2, 2, /* signer= */ 1, &mem));
    bridge_rotation_follow(&row, (struct rotations){all, 1});
    assert_true(accepts(&row, 2, &curve, &mem));
    assert_false(accepts(&row, 1, &curve, &mem));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_latest_keys_prove_membership),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
