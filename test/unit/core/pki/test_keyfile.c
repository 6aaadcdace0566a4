#include "core/pki/keyfile.h"

#include "test.h"
#include "trust_world.h"

#include <string.h>

static void key_file_round_trips(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct buf text = {0};
    struct identity back, given = {
                              .id = id_of(1),
                              .seed = seed_of(2),
                              .created_ms = NOW_MS,
                              .name = bytes_str("ada"),
                              .cluster = id_of(3),
                              .ring_public = seed_of(4),
                              .certificate = bytes_str("certificate"),
                          };

    keyfile_write_identity(&text, &given);
    assert_int_equal(keyfile_read_identity(&back, buf_bytes(&text), &mem), 0);
    buf_deinit(&text);
    assert_true(ulid_equal(&back.id, &given.id) && ulid_equal(&back.cluster, &given.cluster));
    assert_true(keys_equal(&back.seed, &given.seed) &&
                keys_equal(&back.ring_public, &given.ring_public));
    assert_true(bytes_equal_str(back.name, "ada"));
    assert_true(bytes_equal_str(back.certificate, "certificate"));
    arena_deinit(&mem);
}

static bool holds(const uint8_t *from, const uint8_t *to, const struct key32 *secret)
{
    for (; from + sizeof(secret->b) <= to; from++) {
        if (memcmp(from, secret->b, sizeof(secret->b)) == 0)
            return true;
    }
    return false;
}

/* Memory that is freed later must not contain the secret. */
static void parsed_secret_exists_only_in_its_struct(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct buf text = {0};
    struct identity back, given = {.id = id_of(1), .seed = seed_of(2), .created_ms = NOW_MS};

    keyfile_write_identity(&text, &given);
    arena_reserve(&mem, 4096);
    const uint8_t *from = arena_alloc(&mem, 16);

    assert_int_equal(keyfile_read_identity(&back, buf_bytes(&text), &mem), 0);
    const uint8_t *to = arena_alloc(&mem, 16);

    assert_in_range(to - from, sizeof(given.seed), 4096); /* one block: what was read is between */
    assert_true(keys_equal(&back.seed, &given.seed));
    assert_false(holds(from, to, &given.seed));
    buf_deinit(&text);
    arena_deinit(&mem);
}

static void cluster_key_file_is_not_an_identity_file(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct buf text = {0};
    struct identity identity;
    struct cluster_keys back, given = {
                                  .cluster = id_of(3),
                                  .issuer_seed = seed_of(4),
                                  .ring_secret = seed_of(5),
                              };

    keyfile_write_cluster(&text, &given);
    assert_int_equal(keyfile_read_identity(&identity, buf_bytes(&text), &mem), KEYFILE_BAD);
    assert_int_equal(keyfile_read_cluster(&back, buf_bytes(&text), &mem), 0);
    assert_true(keys_equal(&back.issuer_seed, &given.issuer_seed));
    assert_true(keys_equal(&back.ring_secret, &given.ring_secret));
    buf_deinit(&text);
    arena_deinit(&mem);
}

static void invalid_key_files_are_rejected(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct cluster_keys keys;

    assert_int_equal(keyfile_read_cluster(&keys, bytes_str(""), &mem), KEYFILE_BAD);
    assert_int_equal(keyfile_read_cluster(&keys,
                                          bytes_str("-----BEGIN KITH CLUSTER KEYS-----\nAAAA\n"
                                                    "-----END KITH CLUSTER KEYS-----\n"),
                                          &mem),
                     KEYFILE_BAD);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(key_file_round_trips),
        cmocka_unit_test(parsed_secret_exists_only_in_its_struct),
        cmocka_unit_test(cluster_key_file_is_not_an_identity_file),
        cmocka_unit_test(invalid_key_files_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
