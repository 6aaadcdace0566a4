#include "../connection/staged.h"
#include "client/deploy/preview.h"
#include "lib/base/rng.h"
#include "test.h"

#include <string.h>

static void a_diff_keeps_the_common_lines(void **state)
{
    struct buf out = {0};

    (void)state;
    preview_diff(&out, bytes_str("a\nb\nc\n"), bytes_str("a\nx\nc\nd\n"));
    assert_string_equal(buf_cstr(&out), "  a\n- b\n+ x\n  c\n+ d\n");
    buf_deinit(&out);
}

static void both_texts_can_be_recovered_from_a_diff(void **state)
{
    struct rng rng;

    (void)state;
    rng_seed(&rng, 1);
    for (int round = 0; round < 200; round++) {
        struct buf texts[2] = {0}, out = {0};

        for (int side = 0; side < 2; side++) {
            for (int64_t n = rng_between(&rng, 0, 8); n > 0; n--)
                buf_printf(&texts[side], "%d\n", (int)rng_between(&rng, 0, 3));
        }
        preview_diff(&out, buf_bytes(&texts[0]), buf_bytes(&texts[1]));
        for (int side = 0; side < 2; side++) {
            struct buf recovered = {0};

            for (size_t at = 0; at < out.len; at += strlen("+ 0\n")) {
                if (out.data[at] != (side ? '-' : '+'))
                    buf_append(&recovered, out.data + at + 2, 2);
            }
            assert_string_equal(buf_cstr(&recovered), buf_cstr(&texts[side]));
            buf_deinit(&recovered);
            buf_deinit(&texts[side]);
        }
        buf_deinit(&out);
    }
}

static void a_reason_belongs_to_the_service_with_that_exact_name(void **state)
{
    struct staged *s = *state;
    struct bytes lines[] = {bytes_str("web2/0: no memory"), bytes_str("web/0 moves to h2: fine")};
    struct service_spec specs[] = {{.name = bytes_str("web"), .count = 1},
                                   {.name = bytes_str("web2"), .count = 1}};

    stage_say(&s->stage, WIRE_GET_WHAT_IF, WIRE_WHY, &(struct why){.lines = lines, .lines_n = 2});
    stage_start(&s->stage);
    const struct bytes *reasons = preview_unschedulable(
        &s->conn, &(struct service_file){.specs = specs, .count = 2}, &s->mem);

    assert_int_equal(reasons[0].len, 0);
    assert_true(bytes_equal_str(reasons[1], "no memory"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(a_diff_keeps_the_common_lines),
        STAGED_TEST(both_texts_can_be_recovered_from_a_diff),
        STAGED_TEST(a_reason_belongs_to_the_service_with_that_exact_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
