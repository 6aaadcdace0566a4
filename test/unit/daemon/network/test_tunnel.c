#include "daemon/network/tunnel.h"

#include "test.h"

#include <stdlib.h>

static kith_time handshake_at(uint32_t own, uint32_t peer, kith_time ready_us)
{
    kith_time at_us = ready_us + tunnel_handshake_delay_us(own, peer, ready_us);

    assert_in_range(at_us - ready_us, 0, 200 * KITH_MS);
    assert_int_equal(tunnel_handshake_delay_us(own, peer, at_us), 0);
    return at_us;
}

/* 80 ms cover the latency within a continent, and the error of synchronized clocks. */
static void the_handshakes_of_two_hosts_never_cross(void **state)
{
    (void)state;
    for (kith_time a_us = 0; a_us < KITH_SEC; a_us += 7 * KITH_MS) {
        for (kith_time b_us = 0; b_us < KITH_SEC; b_us += 11 * KITH_MS)
            assert_true(llabs(handshake_at(1, 2, a_us) - handshake_at(2, 1, b_us)) >= 80 * KITH_MS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_handshakes_of_two_hosts_never_cross)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
