#include "cmd/nats_address.h"

#include <string.h>

bool nats_address_split(struct bytes server, char *host, size_t size, const char **port)
{
    struct bytes scheme = bytes_str("tls://");

    if (bytes_starts(server, scheme))
        server = bytes_of(server.data + scheme.len, server.len - scheme.len);
    if (!server.len || server.len >= size)
        return false;
    memcpy(host, server.data, server.len);
    host[server.len] = 0;
    char *colon = strrchr(host, ':');

    if (!colon)
        return false;
    *colon = 0;
    *port = colon + 1;
    if (host[0] == '[' && colon[-1] == ']') {
        colon[-1] = 0;
        memmove(host, host + 1, strlen(host));
    }
    return true;
}
