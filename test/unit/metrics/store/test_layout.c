#include "metrics/store/layout.h"

#include "lib/base/mem.h"
#include "metrics/store/history.h"
#include "rings.h"
#include "test.h"
#include <string.h>

static void five_hundred_series_take_twenty_mebibytes(void **unused)
{
    (void)unused;
    assert_int_equal(history_shape.columns, 500);
    assert_in_range(layout_bytes(&history_shape), 19u << 20, 20u << 20);
    assert_true((uint64_t)history_shape.rings[3].step_s * history_shape.rings[3].rows >=
                60 * 86400);
}

static void invalid_layout_is_rejected(void **unused)
{
    (void)unused;
    struct layout_shape s = rings_shape;
    s.rings[1].step_s = 3; /* does not divide the next ring's step of 4 */
    assert_int_equal(layout_bytes(&s), 0);
    s = rings_shape;
    s.rings[0].rows = 5; /* a step of the last ring has 12 */
    assert_int_equal(layout_bytes(&s), 0);
    s = rings_shape;
    s.columns = 0;
    assert_int_equal(layout_bytes(&s), 0);
}

/* What becomes of the file when this byte is another. */
static int with_byte(size_t at, uint8_t flip, size_t cut)
{
    struct layout l;
    size_t bytes = layout_bytes(&rings_shape);
    uint8_t *memory = mem_alloc(bytes);
    layout_format(memory, &rings_shape);
    memory[at] ^= flip;
    int problem = layout_read(&l, memory, bytes - cut);
    mem_free(memory);
    return problem;
}

static void corrupt_header_is_distinguished_from_another_version(void **unused)
{
    (void)unused;
    assert_int_equal(with_byte(0, 0, 0), 0);
    assert_int_equal(with_byte(0, 1, 0), LAYOUT_FOREIGN);
    assert_int_equal(with_byte(8, 2, 0), LAYOUT_OTHER_VERSION);
    for (size_t at = 12; at < 12 + sizeof(struct layout_shape); at++)
        assert_int_equal(with_byte(at, 1, 0), LAYOUT_FOREIGN);
    assert_int_equal(with_byte(0, 0, 1), LAYOUT_FOREIGN);
    assert_int_equal(with_byte(0, 0, layout_bytes(&rings_shape)), LAYOUT_FOREIGN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(five_hundred_series_take_twenty_mebibytes),
        cmocka_unit_test(invalid_layout_is_rejected),
        cmocka_unit_test(corrupt_header_is_distinguished_from_another_version),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
