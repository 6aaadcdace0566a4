/* One signature for many records, each of which can be checked alone. */
#include "core/state/signature.h"

#include "core/pki/keys.h"
#include "core/state/merge.h"
#include "lib/base/mem.h"
#include "rows.h"

#include <string.h>

#include "test.h"

#define AT_MS INT64_C(1790000000123)

struct batch {
    struct sign_pair pair;
    struct bytes plain[SIGNATURE_RECORDS_MAX], records[SIGNATURE_RECORDS_MAX];
    struct signature_cache memo;
    struct arena mem;
};

static struct batch *batch_of(size_t n)
{
    struct batch *b = mem_alloc(sizeof(*b));
    struct ulid key[2] = {id_of(1)};

    keys_make_sign_pair(&b->pair, &(struct key32){{1}});
    for (size_t i = 0; i < n; i++) {
        struct buf out = {0};

        key[1] = id_of((uint8_t)i);
        record_encode(&out, &(struct record){.namespace = bytes_str(STATE_NAMESPACE),
                                             .table = TABLE_ID_INSTANCE,
                                             .key = bytes_of(key, sizeof(key)),
                                             .value = instance_value(7),
                                             .version = {1, i + 1},
                                             .origin = key[0]});
        b->records[i] = b->plain[i] = arena_bytes(&b->mem, buf_bytes(&out));
        buf_deinit(&out);
    }
    signature_make(b->records, n, AT_MS, b->pair.secret, &b->mem);
    return b;
}

static void batch_free(struct batch *b)
{
    arena_deinit(&b->mem);
    mem_free(b);
}

static int check(struct batch *b, struct bytes record)
{
    int64_t at_ms = 0;
    int r = signature_check(record, &b->pair.public_key, &b->memo, &b->mem, &at_ms);

    assert_true(r != 0 || at_ms == AT_MS);
    return r;
}

static void a_batch_of_any_size_costs_one_check(void **unused)
{
    static const size_t sizes[] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 31, 100, 129, 255, 256};
    struct ulid cluster = id_of(200);
    struct row row;

    (void)unused;
    for (size_t k = 0; k < sizeof(sizes) / sizeof(sizes[0]); k++) {
        struct batch *b = batch_of(sizes[k]);

        for (size_t i = sizes[k]; i-- > 0;) {
            assert_int_equal(check(b, b->records[i]), 0);
            assert_int_equal(row_read(&row, b->records[i], &cluster, &b->mem), 0);
            assert_int_equal(row.version.minor, i + 1);
            assert_true(bytes_equal(row.value, instance_value(7)));
        }
        assert_int_equal(b->memo.checks, 1);
        batch_free(b);
    }
}

/* The valid signature is cached, and the cache must not validate any other content. */
static void no_byte_can_be_changed_added_or_left_out(void **unused)
{
    struct batch *b = batch_of(5);
    struct bytes good = b->records[2];
    uint8_t *other = arena_alloc(&b->mem, good.len + 1);

    (void)unused;
    assert_int_equal(check(b, good), 0);
    for (size_t at = 0; at < good.len; at++) {
        for (unsigned bit = 0; bit < 8; bit += 7) {
            memcpy(other, good.data, good.len);
            other[at] ^= (uint8_t)(1u << bit);
            assert_int_not_equal(check(b, bytes_of(other, good.len)), 0);
        }
        assert_int_not_equal(check(b, bytes_of(good.data, at)), 0);
    }
    memcpy(other, good.data, good.len);
    assert_int_not_equal(check(b, bytes_of(other, good.len + 1)), 0);
    batch_free(b);
}

/* Otherwise a forwarding peer could create a variant of the row that wins by its hash. */
static void a_field_behind_the_signature_is_not_covered_by_it(void **unused)
{
    struct batch *b = batch_of(2);
    struct buf longer = {0};

    (void)unused;
    buf_append(&longer, b->records[0].data, b->records[0].len);
    longer.data[0]++;
    buf_append(&longer, (uint8_t[]){40, 1}, 2);
    assert_int_equal(check(b, buf_bytes(&longer)), SIGNATURE_WRONG);
    buf_deinit(&longer);
    batch_free(b);
}

static void wrong_key_is_distinguished_from_no_signature(void **unused)
{
    struct batch *b = batch_of(1);

    (void)unused;
    assert_int_equal(check(b, b->records[0]), 0);
    assert_int_equal(check(b, b->plain[0]), SIGNATURE_NONE);
    assert_true(signature_is_present(b->records[0], &b->mem));
    assert_false(signature_is_present(b->plain[0], &b->mem));
    keys_make_sign_pair(&b->pair, &(struct key32){{2}});
    assert_int_equal(check(b, b->records[0]), SIGNATURE_WRONG);
    batch_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_of_any_size_costs_one_check),
        cmocka_unit_test(no_byte_can_be_changed_added_or_left_out),
        cmocka_unit_test(a_field_behind_the_signature_is_not_covered_by_it),
        cmocka_unit_test(wrong_key_is_distinguished_from_no_signature),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
