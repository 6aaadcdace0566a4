/* Results as stored messages. */
#include "addons/bus/jobs/result_record.h"

#include "test.h"

static struct nats_message encode_zeros(size_t len, struct arena *mem)
{
    struct result_record r = {.status = RESULT_DONE,
                              .content_type = bytes_str("image/png"),
                              .body = bytes_of(arena_alloc(mem, len + 1), len),
                              .failures = 2,
                              .job_seq = 7};

    return result_record_encode(result_record_subject(bytes_str("shop"), "ID", mem), &r, mem);
}

static void only_a_large_body_is_compressed(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 100, RESULT_BODY_MAX};
    struct arena mem = {0};
    struct result_record r;

    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        struct nats_message m = encode_zeros(sizes[i], &mem);

        assert_true(sizes[i] > 100 ? m.payload.len < 1000 : m.payload.len == sizes[i]);
        assert_true(result_record_decode(&r, &m, &mem));
        assert_true(r.status == RESULT_DONE && r.failures == 2 && r.job_seq == 7);
        assert_true(bytes_equal_str(r.content_type, "image/png") && r.body.len == sizes[i]);
    }
    struct nats_message bomb = encode_zeros(RESULT_BODY_MAX + 1, &mem);

    assert_false(result_record_decode(&r, &bomb, &mem));
    arena_deinit(&mem);
}

static void any_changed_byte_is_noticed(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct nats_message m = encode_zeros(100, &mem);
    const struct bytes parts[] = {m.subject, m.headers, m.payload};
    struct result_record r;

    for (size_t k = 0; k < sizeof(parts) / sizeof(*parts); k++) {
        uint8_t *data = (uint8_t *)(uintptr_t)parts[k].data;

        for (size_t i = 0; i < parts[k].len; i++) {
            data[i] ^= 1;
            assert_false(result_record_decode(&r, &m, &mem));
            data[i] ^= 1;
        }
    }
    m = encode_zeros(5000, &mem);
    m.payload.len--;
    assert_false(result_record_decode(&r, &m, &mem));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_large_body_is_compressed),
        cmocka_unit_test(any_changed_byte_is_noticed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
