/* The small parsers of private networks: published ports, ranges, packets, resolv.conf and netlink attributes. */
#include "core/network/network_range.h"
#include "core/network/packet.h"
#include "core/network/published_text.h"
#include "workload/runtime/netlink.h"
#include "workload/runtime/resolv_conf.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void copy_packet(struct bytes input)
{
    struct host_port to, again;
    struct buf copy = {0};

    if (!packet_read_destination(&to, input))
        return;
    packet_write_copy(&copy, input);
    bool valid = packet_read_destination(&again, buf_bytes(&copy));

    assert(valid && !host_port_compare(&to, &again));
    buf_deinit(&copy);
}

static void read_port(struct bytes input)
{
    struct published_port port = {0}, again = {0};
    struct buf text = {0};

    if (published_text_read(&port, input))
        return;
    published_text_write(&text, &port);
    const char *wrong = published_text_read(&again, buf_bytes(&text));

    assert(!wrong && wire_equal(&published_port_struct, &port, &again));
    buf_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    struct network_range range;
    struct buf text = {0};
    uint32_t address;

    read_port(input);
    copy_packet(input);
    if (ipv4_parse(&address, input))
        assert(bytes_equal_str(input, ipv4_text(address).s));
    if (range_parse(&range, input))
        assert(range_block_count(range) && range_has(range, range_resolver(range)));
    resolv_conf_write(&text, &(struct network_start){.resolver = range_resolver(RANGE_DEFAULT)},
                      input);
    resolv_conf_write(&text, &(struct network_start){0}, input);
    buf_deinit(&text);
    struct bytes attributes = netlink_read_header(input, &address, sizeof(address));

    (void)netlink_get_ipv4(netlink_get(attributes, 1), 2);
    return 0;
}
