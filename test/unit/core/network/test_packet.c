#include "core/network/packet.h"

#include "test.h"

/* 10.0.0.1:1 to 10.0.0.2:53, with DF, one byte of data and a wrong checksum. */
static const uint8_t datagram[] = {0x45, 0,  0, 29, 0, 0, 0x40, 0, 64, 17, 0, 0, 10, 0,   0,
                                   1,    10, 0, 0,  2, 0, 1,    0, 53, 0,  9, 7, 7,  0xff};

static void copy_has_a_checksum_and_may_be_fragmented(void **state)
{
    (void)state;
    struct buf out = {0};

    packet_write_copy(&out, bytes_of(datagram, sizeof(datagram)));
    assert_int_equal(out.data[6], 0);
    assert_int_equal(out.data[26] << 8 | out.data[27], 0xeca2);
    buf_deinit(&out);
}

static void only_whole_packets_are_read(void **state)
{
    (void)state;
    struct host_port to;

    for (size_t size = 0; size < sizeof(datagram); size++)
        assert_false(packet_read_destination(&to, bytes_of(datagram, size)));
    assert_true(packet_read_destination(&to, bytes_of(datagram, sizeof(datagram))));
    assert_true(to.address == 0x0a000002 && to.protocol == PORT_PROTOCOL_UDP && to.port == 53);
}

static void challenge_is_a_syn_ack_to_the_client(void **state)
{
    (void)state;
    struct buf out = {0};
    struct host_port to;

    packet_write_challenge(&out, (struct host_port){.address = 1, .port = 80},
                           (struct host_port){.address = 2, .port = 40000});
    assert_true(packet_read_destination(&to, buf_bytes(&out)));
    assert_true(to.address == 2 && to.protocol == PORT_PROTOCOL_TCP && to.port == 40000);
    assert_int_equal(out.data[33], 0x12);
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copy_has_a_checksum_and_may_be_fragmented),
        cmocka_unit_test(only_whole_packets_are_read),
        cmocka_unit_test(challenge_is_a_syn_ack_to_the_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
