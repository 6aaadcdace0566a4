#include "core/wire/unknown_fields.h"

#include "core/wire/wire.h"
#include "test.h"

#include <string.h>

#define BYTES(text) bytes_of(text, sizeof(text) - 1)

/* {1: count, 2: every_host, 90: "on"}: a count_row of a later version, which has a field more. */
#define LATER "\x83\x01\x05\x02\xc3\x5a\xa2on"

static void unknown_fields_survive_a_rewrite(void **state)
{
    (void)state;
    struct buf out = {0};

    count_row_encode(&out, &(struct count_row){.count = 7});
    wire_keep_unknown_fields(&out, &count_row_struct, BYTES(LATER));
    assert_true(bytes_equal(buf_bytes(&out), BYTES("\x82\x01\x07\x5a\xa2on")));
    /* and once more: by another who does not know it */
    struct buf again = {0};

    count_row_encode(&again, &(struct count_row){.count = 8});
    wire_keep_unknown_fields(&again, &count_row_struct, buf_bytes(&out));
    assert_true(bytes_equal(buf_bytes(&again), BYTES("\x82\x01\x08\x5a\xa2on")));
    buf_deinit(&out);
    buf_deinit(&again);
}

static void known_fields_are_never_doubled(void **state)
{
    (void)state;
    struct buf out = {0};

    count_row_encode(&out, &(struct count_row){.count = 7});
    struct bytes plain = buf_bytes(&out);

    wire_keep_unknown_fields(&out, &count_row_struct, BYTES("\x82\x01\x05\x02\xc3"));
    assert_true(bytes_equal(buf_bytes(&out), plain));
    wire_keep_unknown_fields(&out, &count_row_struct,
                             BYTES("\x81\xcc\x02\xc3")); /* 2, in a longer form */
    assert_true(bytes_equal(buf_bytes(&out), plain));
    wire_keep_unknown_fields(&out, &count_row_struct, (struct bytes){0});
    assert_true(bytes_equal(buf_bytes(&out), plain));
    buf_deinit(&out);
}

static void a_map_of_many_fields_gets_a_longer_head(void **state)
{
    (void)state;
    uint8_t former[3 + 20 * 3] = {0xde, 0, 20};
    struct buf out = {0};
    struct count_row row;
    struct wire_error err;
    struct arena mem = {0};

    for (uint8_t i = 0; i < 20; i++)
        memcpy(former + 3 + 3 * i, (uint8_t[]){0xcc, (uint8_t)(100 + i), i}, 3);
    count_row_encode(&out, &(struct count_row){.count = 7});
    wire_keep_unknown_fields(&out, &count_row_struct, bytes_of(former, sizeof(former)));
    assert_int_equal(out.data[0], 0xde);
    assert_int_equal(out.data[2], 21);
    assert_int_equal(count_row_decode(&row, buf_bytes(&out), &mem, &err), 0);
    assert_int_equal(row.count, 7);
    arena_deinit(&mem);
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unknown_fields_survive_a_rewrite),
        cmocka_unit_test(known_fields_are_never_doubled),
        cmocka_unit_test(a_map_of_many_fields_gets_a_longer_head),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
