#include "addons/bus/wire/bus_names.h"

#include "addons/bus/wire/nats_frame.h"
#include "test.h"

static void only_complete_application_headers_are_copied(void **state)
{
    struct buf out = {0};

    (void)state;
    bus_headers_copy(&out, bytes_str("Nats-Msg-Id: 1\r\nColor: red\r\nDead-Reason: x\r\n"
                                     "Later-Until: 2\r\nX-Nats-Id: 3\r\nCut: of"));
    assert_string_equal(buf_cstr(&out), "Color: red\r\nX-Nats-Id: 3\r\n");
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_complete_application_headers_are_copied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
