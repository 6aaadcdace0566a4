#include "network/hosts_text.h"

#include <string.h>

/* HOST of "HOST:PORT", "[HOST]:PORT" or "HOST". */
static struct bytes host_of(struct bytes endpoint)
{
    const uint8_t *colon = endpoint.len ? memchr(endpoint.data, ':', endpoint.len) : NULL;
    const uint8_t *end = endpoint.data + endpoint.len;

    if (endpoint.len && endpoint.data[0] == '[') {
        const uint8_t *close = memchr(endpoint.data, ']', endpoint.len);

        return bytes_of(endpoint.data + 1, close ? (size_t)(close - endpoint.data) - 1 : 0);
    }
    if (!colon || memchr(colon + 1, ':', (size_t)(end - colon) - 1)) /* an IPv6 address alone */
        return endpoint;
    return bytes_of(endpoint.data, (size_t)(colon - endpoint.data));
}

void hosts_text_add(struct buf *out, size_t max_bytes, struct bytes name, struct bytes addresses)
{
    for (size_t from = 0, at = 0; addresses.len && at <= addresses.len; at++) {
        if (at < addresses.len && addresses.data[at] != ',' && addresses.data[at] != ' ')
            continue;
        struct bytes host = host_of(bytes_of(addresses.data + from, at - from));

        if (host.len && out->len + host.len + name.len + 2 <= max_bytes)
            buf_printf(out, BYTES_FMT " " BYTES_FMT "\n", BYTES_ARG(host), BYTES_ARG(name));
        from = at + 1;
    }
}
