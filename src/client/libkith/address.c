#include "client/libkith/address.h"

#include "kith/client.h"
#include "lib/base/ascii.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>

static bool has_prefix(struct bytes text, const char *prefix)
{
    size_t n = strlen(prefix);

    return text.len >= n && memcmp(text.data, prefix, n) == 0;
}

static size_t count_char(struct bytes text, char c)
{
    size_t n = 0;

    for (size_t i = 0; i < text.len; i++)
        n += text.data[i] == (uint8_t)c;
    return n;
}

/* A decimal port, 1 to 65535. */
static bool is_valid_port(struct bytes text)
{
    uint64_t port;

    return ascii_read_number(text, UINT16_MAX, &port) && port >= 1;
}

static bool is_valid_host(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] <= ' ' || text.data[i] == 0x7f || strchr("/@#?\\", text.data[i]))
            return false;
    return text.len > 0;
}

/* Splits HOST[:PORT], and strips the brackets of an IPv6 host. *port is empty if there is none. */
static bool split_host_port(struct bytes text, struct bytes *host, struct bytes *port)
{
    const uint8_t *colon = memchr(text.data, ':', text.len);

    *port = (struct bytes){0};
    *host = text;
    if (text.data[0] == '[') {
        const uint8_t *end = memchr(text.data, ']', text.len);

        if (!end)
            return false;
        size_t host_len = (size_t)(end - text.data);

        *host = bytes_of(text.data + 1, host_len - 1);
        text = bytes_of(end + 1, text.len - host_len - 1);
        if (text.len && text.data[0] != ':')
            return false;
        *port = text.len ? bytes_of(text.data + 1, text.len - 1) : text;
        return text.len != 1;
    }
    if (count_char(text, ':') != 1)
        return true;
    *host = bytes_of(text.data, (size_t)(colon - text.data));
    *port = bytes_of(colon + 1, text.len - host->len - 1);
    return port->len > 0;
}

int address_to_uri(struct buf *out, struct bytes text)
{
    struct bytes host, port;

    if (has_prefix(text, "ipc://") || has_prefix(text, "ws://")) {
        buf_append(out, text.data, text.len);
        return text.len > 6 ? 0 : ADDRESS_BAD;
    }
    if (has_prefix(text, "tcp://"))
        text = bytes_of(text.data + 6, text.len - 6);
    else if (text.len && memchr(text.data, '/', text.len)) {
        buf_printf(out, "ipc://" BYTES_FMT, BYTES_ARG(text));
        return 0;
    }
    if (!text.len || !split_host_port(text, &host, &port) || !is_valid_host(host) ||
        (port.len && !is_valid_port(port)))
        return ADDRESS_BAD;
    bool ipv6 = memchr(host.data, ':', host.len) != NULL;

    buf_printf(out, ipv6 ? "tcp://[" BYTES_FMT "]:" : "tcp://" BYTES_FMT ":", BYTES_ARG(host));
    if (port.len)
        buf_append(out, port.data, port.len);
    else
        buf_printf(out, "%d", KITH_DEFAULT_PORT);
    return 0;
}

const char *address_ipc_path(const char *uri)
{
    return strncmp(uri, "ipc://", 6) == 0 ? uri + 6 : NULL;
}

bool address_resolves(const char *uri)
{
    struct bytes host, port, text = bytes_str(uri);
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    struct buf name = {0};
    int problem = 0;

    if (!has_prefix(text, "tcp://") ||
        !split_host_port(bytes_of(text.data + 6, text.len - 6), &host, &port))
        return true;
    buf_append(&name, host.data, host.len);
    problem = getaddrinfo(buf_cstr(&name), NULL, &hints, &found);
    if (problem == 0)
        freeaddrinfo(found);
    buf_deinit(&name);
    return problem == 0;
}
