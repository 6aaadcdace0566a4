#include "client/connection/port_forward.h"
#include "test.h"

#include <errno.h>
#include <unistd.h>

static void only_the_local_port_may_be_zero(void **state)
{
    static const char *const invalid[] = {
        "", "0", "80:0", "65536", "80:", ":80", "-1", "80:81:82", "80 "};
    uint16_t local, remote;

    (void)state;
    assert_true(port_forward_parse("5432", &local, &remote));
    assert_true(local == 5432 && remote == 5432);
    assert_true(port_forward_parse("0:65535", &local, &remote));
    assert_true(local == 0 && remote == 65535);
    for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
        assert_false(port_forward_parse(invalid[i], &local, &remote));
}

static void a_free_port_is_chosen_and_not_shared(void **state)
{
    uint16_t port = 0;
    int listener = port_forward_listen(&port);

    (void)state;
    assert_true(listener >= 0 && port != 0);
    assert_int_equal(port_forward_listen(&port), -1);
    assert_int_equal(errno, EADDRINUSE);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_local_port_may_be_zero),
        cmocka_unit_test(a_free_port_is_chosen_and_not_shared),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
