#include "core/pki/sealed.h"

#include "lib/base/rng.h"

#include <sodium.h>
#include <string.h>

#include "test.h"

static struct curve_pair pair_of(uint8_t number)
{
    struct curve_pair pair;

    keys_curve_pair_from_secret(&pair, &(struct key32){{[1] = number}});
    return pair;
}

static void test_a_key_opens_for_its_recipient_alone(void **state)
{
    struct curve_pair to = pair_of(1), other = pair_of(2);
    struct key32 key = {{7}}, own = {{9}}, found;
    uint8_t box[SEALED_KEY_BYTES];

    (void)state;
    assert_true(sealed_key_make(box, &key, &to.public_key, &own));
    assert_int_equal(crypto_box_seal_open(found.b, box, sizeof(box), to.public_key.b, to.secret.b),
                     0);
    assert_memory_equal(&found, &key, sizeof(key));
    assert_false(sealed_key_open(&found, bytes_of(box, sizeof(box)), &other));
    assert_false(sealed_key_open(&found, bytes_of(box, sizeof(box) - 1), &to));
    for (size_t i = 0; i < sizeof(box); i++) {
        box[i] ^= 1;
        assert_false(sealed_key_open(&found, bytes_of(box, sizeof(box)), &to));
        box[i] ^= 1;
    }
    assert_false(sealed_key_make(box, &key, &(struct key32){{0}}, &own));
}

/* Two boxes with one such key and one recipient would share a key stream. */
static void test_no_two_boxes_share_their_one_time_key(void **state)
{
    struct key32 to[] = {pair_of(1).public_key, pair_of(2).public_key}, keys[] = {{{1}}, {{2}}};
    uint8_t boxes[8][SEALED_KEY_BYTES];

    (void)state;
    for (unsigned i = 0; i < 8; i++) {
        assert_true(sealed_key_make(boxes[i], &keys[i & 1], &to[i >> 1 & 1], &keys[i >> 2]));
        for (unsigned k = 0; k < i; k++)
            assert_memory_not_equal(boxes[i], boxes[k], sizeof(struct key32));
    }
}

static void test_values_of_any_length_round_trip(void **state)
{
    static uint8_t data[SEALED_VALUE_MAX];
    struct bytes name = bytes_str("pw"), found;
    struct arena mem = {0};
    struct key32 key;
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    rng_bytes(&rng, data, sizeof(data));
    for (size_t i = 0; i <= 300; i++) {
        struct bytes value = bytes_of(data, i < 300 ? i : sizeof(data));

        rng_bytes(&rng, key.b, sizeof(key.b));
        struct bytes sealed = sealed_value_make(name, value, &key, &mem);

        assert_int_equal(sealed.len, value.len / 128 * 128 + 128 + 16);
        assert_true(sealed_value_open(&found, name, sealed, &key, &mem));
        assert_true(bytes_equal(found, value));
        assert_false(sealed_value_open(&found, bytes_str("other"), sealed, &key, &mem));
        assert_false(sealed_value_open(&found, name, sealed, &(struct key32){{1}}, &mem));
        sealed.len = rng_below(&rng, sealed.len);
        assert_false(sealed_value_open(&found, name, sealed, &key, &mem));
        arena_reset(&mem);
    }
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_key_opens_for_its_recipient_alone),
        cmocka_unit_test(test_no_two_boxes_share_their_one_time_key),
        cmocka_unit_test(test_values_of_any_length_round_trip),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
