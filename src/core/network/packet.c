#include "core/network/packet.h"

/* Offsets and sizes of RFC 791, 768 and 9293. */
enum {
    IP_LENGTH = 2,
    IP_FRAGMENT = 6,
    IP_TTL = 8,
    IP_PROTOCOL = 9,
    IP_SOURCE = 12,
    IP_DESTINATION = 16,
    IP_SIZE = 20
};
enum {
    DESTINATION_PORT = 2,
    UDP_CHECKSUM = 6,
    UDP_SIZE = 8,
    TCP_FLAGS = 12,
    TCP_CHECKSUM = 16,
    TCP_SIZE = 20
};

#define PROTOCOL_TCP  6
#define PROTOCOL_UDP  17
#define FRAGMENT_MASK 0x3fffu
#define SYN_ACK       0x5012u /* with the length of the header */

static uint32_t read_u16(const uint8_t *at)
{
    return (uint32_t)at[0] << 8 | at[1];
}

static void write_u16(uint8_t *at, uint32_t value)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static void write_u32(uint8_t *at, uint32_t value)
{
    write_u16(at, value >> 16);
    write_u16(at + 2, value);
}

static size_t header_size(const uint8_t *ip)
{
    return (size_t)(ip[0] & 0xf) * 4;
}

bool packet_read_destination(struct host_port *ret, struct bytes packet)
{
    const uint8_t *ip = packet.data;

    if (packet.len < IP_SIZE || ip[0] >> 4 != 4 || header_size(ip) < IP_SIZE ||
        read_u16(ip + IP_LENGTH) != packet.len || read_u16(ip + IP_FRAGMENT) & FRAGMENT_MASK)
        return false;
    bool tcp = ip[IP_PROTOCOL] == PROTOCOL_TCP;

    if ((!tcp && ip[IP_PROTOCOL] != PROTOCOL_UDP) ||
        packet.len < header_size(ip) + (tcp ? TCP_SIZE : UDP_SIZE))
        return false;
    *ret = (struct host_port){.address = read_u16(ip + IP_DESTINATION) << 16 |
                                         read_u16(ip + IP_DESTINATION + 2),
                              .protocol = tcp ? PORT_PROTOCOL_TCP : PORT_PROTOCOL_UDP,
                              .port = (uint16_t)read_u16(ip + header_size(ip) + DESTINATION_PORT)};
    return true;
}

static uint32_t sum_words(const uint8_t *data, size_t size)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < size; i++)
        sum += i % 2 ? data[i] : (uint32_t)data[i] << 8;
    return sum;
}

void packet_write_copy(struct buf *out, struct bytes packet)
{
    buf_append(out, packet.data, packet.len);
    uint8_t *ip = out->data + out->len - packet.len, *segment = ip + header_size(ip);
    bool tcp = ip[IP_PROTOCOL] == PROTOCOL_TCP;
    uint8_t *checksum = segment + (tcp ? TCP_CHECKSUM : UDP_CHECKSUM);
    size_t size = packet.len - header_size(ip);

    write_u16(ip + IP_FRAGMENT, 0);
    write_u16(checksum, 0);
    uint32_t sum = sum_words(ip + IP_SOURCE, IP_SIZE - IP_SOURCE) + ip[IP_PROTOCOL] +
                   (uint32_t)size + sum_words(segment, size);

    while (sum > UINT16_MAX)
        sum = (sum & UINT16_MAX) + (sum >> 16);
    write_u16(checksum, !tcp && sum == UINT16_MAX ? sum : ~sum); /* in UDP, 0 means none */
}

void packet_write_challenge(struct buf *out, struct host_port from, struct host_port to)
{
    uint8_t ip[IP_SIZE + TCP_SIZE] = {0x45, [IP_TTL] = 64, [IP_PROTOCOL] = PROTOCOL_TCP};

    write_u16(ip + IP_LENGTH, sizeof(ip));
    write_u32(ip + IP_SOURCE, from.address);
    write_u32(ip + IP_DESTINATION, to.address);
    write_u16(ip + IP_SIZE, from.port);
    write_u16(ip + IP_SIZE + DESTINATION_PORT, to.port);
    write_u16(ip + IP_SIZE + TCP_FLAGS, SYN_ACK);
    packet_write_copy(out, bytes_of(ip, sizeof(ip)));
}
