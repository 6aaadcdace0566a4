#include "lib/base/url.h"

#include "lib/base/ascii.h"

#include <string.h>

/* The offset of the first of these characters at or after `from`; the length if there is none. */
static size_t find_any(struct bytes text, size_t from, const char *characters)
{
    while (from < text.len && !(text.data[from] && strchr(characters, text.data[from])))
        from++;
    return from;
}

struct bytes url_redact(struct bytes url, struct arena *mem)
{
    size_t slash = find_any(url, 0, "/?#"), authority = 0, host = 0;

    if (slash + 1 < url.len && url.data[slash] == '/' && url.data[slash + 1] == '/') {
        authority = host = slash + 2;
        /* Up to the path, so that a password with an unescaped ? or # is dropped too. */
        for (size_t at = authority, end = find_any(url, authority, "/"); at < end; at++)
            host = url.data[at] == '@' ? at + 1 : host;
    }
    struct bytes scheme = bytes_of(url.data, authority);
    struct bytes rest =
        bytes_of(url.len ? url.data + host : NULL, find_any(url, host, "?#") - host);
    uint8_t *text = arena_alloc(mem, scheme.len + rest.len + 1);

    if (scheme.len)
        memcpy(text, scheme.data, scheme.len);
    if (rest.len)
        memcpy(text + scheme.len, rest.data, rest.len);
    return bytes_of(text, scheme.len + rest.len);
}

bool url_has_host(struct bytes url)
{
    size_t host = find_any(url, 0, "/") + strlen("//"), end = find_any(url, host, "/?#");
    uint64_t port;

    if (host >= url.len)
        return false;
    for (size_t at = host; at < end; at++)
        host = url.data[at] == '@' ? at + 1 : host;
    struct bytes rest = bytes_of(url.data + host, end - host);
    size_t colon =
        find_any(rest, rest.len && rest.data[0] == '[' ? find_any(rest, 0, "]") : 0, ":");

    if (colon == 0 || find_any(rest, 0, ",") < rest.len)
        return false;
    return colon + 1 >= rest.len ||
           (ascii_read_number(bytes_of(rest.data + colon + 1, rest.len - colon - 1), UINT16_MAX,
                              &port) &&
            port);
}

void hostport_print(struct buf *out, struct bytes host, uint32_t port)
{
    bool v6 = host.len > 0 && memchr(host.data, ':', host.len) != NULL;

    if (port == 0)
        buf_append(out, host.data, host.len);
    else
        buf_printf(out, v6 ? "[" BYTES_FMT "]:%u" : BYTES_FMT ":%u", BYTES_ARG(host),
                   (unsigned)port);
}
