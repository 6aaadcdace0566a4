#include "core/network/published_text.h"

#include "core/network/network_range.h"
#include "lib/base/ascii.h"

/* Removes and returns what follows the last separator; all of it if there is none. */
static struct bytes take_last(struct bytes *text, uint8_t separator, bool *ret_found)
{
    size_t at = text->len;

    while (at && text->data[at - 1] != separator)
        at--;
    struct bytes last = at ? bytes_of(text->data + at, text->len - at) : *text;

    *ret_found = at > 0;
    text->len = at ? at - 1 : 0;
    return last;
}

/* Returns 0 for an invalid port. */
static uint16_t read_port(struct bytes text)
{
    uint64_t port;

    return ascii_read_number(text, UINT16_MAX, &port) ? (uint16_t)port : 0;
}

static bool read_range(struct bytes text, uint16_t *ret_first, uint16_t *ret_more)
{
    bool is_range;
    uint16_t last = read_port(take_last(&text, '-', &is_range));

    *ret_first = is_range ? read_port(text) : last;
    *ret_more = (uint16_t)(last - *ret_first);
    return *ret_first && *ret_first <= last;
}

const char *published_text_read(struct published_port *ret, struct bytes text)
{
    struct bytes rest = text;
    bool found, has_address;
    struct bytes protocol = take_last(&rest, '/', &found);
    uint32_t address;
    uint16_t more;

    *ret = (struct published_port){.local = ret->local};
    if (found && bytes_equal_str(protocol, "udp"))
        ret->protocol = PORT_PROTOCOL_UDP;
    else if (found && !bytes_equal_str(protocol, "tcp"))
        return "the protocol must be tcp or udp";
    rest = found ? rest : text;
    if (!read_range(take_last(&rest, ':', &found), &ret->container_port, &ret->extra_ports))
        return "the container's port must be a number from 1 to 65535, or a range";
    struct bytes host_ports = take_last(&rest, ':', &has_address);

    if (host_ports.len && !read_range(host_ports, &ret->port, &more))
        return "the host's port must be a number from 1 to 65535, or a range";
    if (host_ports.len && more != ret->extra_ports)
        return "the two ranges have different lengths";
    if (has_address && !ipv4_parse(&address, rest))
        return "ports are published on IPv4 addresses only";
    ret->address = rest;
    return NULL;
}

static void write_range(struct buf *out, unsigned first, unsigned more)
{
    buf_printf(out, "%u", first);
    if (more)
        buf_printf(out, "-%u", first + more);
}

void published_text_write(struct buf *out, const struct published_port *port)
{
    if (port->address.len)
        buf_printf(out, BYTES_FMT ":", BYTES_ARG(port->address));
    if (port->port)
        write_range(out, port->port, port->extra_ports);
    buf_str(out, port->address.len || port->port ? ":" : "");
    write_range(out, port->container_port, port->extra_ports);
    buf_str(out, port->protocol == PORT_PROTOCOL_UDP ? "/udp" : "");
}
