#include "core/control/endpoints/checktarget.h"

#include "lib/base/ascii.h"
#include "lib/base/ipaddr.h"

#include <string.h>

#define URL_FORMAT_ERROR                                                                           \
    "HTTP must be a URL such as http://127.0.0.1:8080/health, without a user name"
#define TCP_FORMAT_ERROR  "TCP is HOST:PORT, such as 127.0.0.1:6379"
#define GRPC_FORMAT_ERROR "GRPC is HOST:PORT or HOST:PORT/SERVICE"

static uint8_t to_lower(uint8_t b)
{
    return b >= 'A' && b <= 'Z' ? b + ('a' - 'A') : b;
}

static bool is_letter_up_to(uint8_t b, uint8_t last)
{
    return to_lower(b) >= 'a' && to_lower(b) <= last;
}

static bool is_one_of(uint8_t b, const char *chars)
{
    struct bytes all = bytes_str(chars);

    return memchr(all.data, b, all.len) != NULL;
}

/* `prefix` must be in lower case. */
static bool has_prefix_nocase(struct bytes text, const char *prefix)
{
    struct bytes all = bytes_str(prefix);

    for (size_t i = 0; i < all.len && i < text.len; i++) {
        if (to_lower(text.data[i]) != all.data[i])
            return false;
    }
    return text.len >= all.len;
}

/* Validates a host name or, with `brackets`, an IPv6 address. */
static bool is_host(struct bytes host, bool brackets)
{
    for (size_t i = 0; i < host.len; i++) {
        uint8_t b = host.data[i];
        bool good =
            ascii_is_digit(b) || (brackets ? is_letter_up_to(b, 'f') || is_one_of(b, ":.")
                                           : is_letter_up_to(b, 'z') || is_one_of(b, "-._"));

        if (!good)
            return false;
    }
    return host.len > 0 && !ipaddr_is_ambiguous(host);
}

/* Parses the text after the host: empty, or ":PORT". */
static bool read_port(struct bytes text, uint16_t *ret)
{
    uint64_t port;

    *ret = 0;
    if (!text.len)
        return true;
    if (text.data[0] != ':' || text.len < 2 || text.len > 6)
        return false;
    if (!ascii_read_number(bytes_of(text.data + 1, text.len - 1), UINT16_MAX, &port))
        return false;
    *ret = (uint16_t)port;
    return port > 0;
}

static bool read_authority(struct checktarget *ret, struct bytes text)
{
    bool brackets = text.len > 0 && text.data[0] == '[';
    const uint8_t *end = text.len ? memchr(text.data, brackets ? ']' : ':', text.len) : NULL;
    size_t from = brackets ? 1 : 0, len = end ? (size_t)(end - text.data) : text.len;

    if (brackets && !end)
        return false;
    ret->host = bytes_of(text.data + from, len - from);
    len += brackets;
    return is_host(ret->host, brackets) &&
           read_port(bytes_of(text.data + len, text.len - len), &ret->port);
}

static size_t authority_len(struct bytes text)
{
    size_t len = 0;

    while (len < text.len && !is_one_of(text.data[len], "/?#"))
        len++;
    return len;
}

static bool has_only_safe_chars(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] == 0x7f || text.data[i] == '\\')
            return false;
    }
    return true;
}

int checktarget_parse(struct checktarget *ret, const struct check_plan *plan, const char **why)
{
    struct bytes text = plan->target;
    size_t scheme_len = 0;

    *ret = (struct checktarget){0};
    if (plan->kind == CHECK_PLAN_KIND_HTTP) {
        *why = URL_FORMAT_ERROR;
        scheme_len = has_prefix_nocase(text, "http://")    ? 7
                     : has_prefix_nocase(text, "https://") ? 8
                                                           : 0;
        if (!scheme_len)
            return 1;
    } else if (plan->kind == CHECK_PLAN_KIND_TCP || plan->kind == CHECK_PLAN_KIND_GRPC) {
        *why = plan->kind == CHECK_PLAN_KIND_TCP ? TCP_FORMAT_ERROR : GRPC_FORMAT_ERROR;
    } else {
        *why = "there is no such kind of check";
        return 1;
    }
    struct bytes rest = bytes_of(text.data + scheme_len, text.len - scheme_len);
    size_t len = plan->kind == CHECK_PLAN_KIND_TCP ? rest.len : authority_len(rest);

    if (!has_only_safe_chars(text) || !read_authority(ret, bytes_of(rest.data, len)))
        return 1;
    return !scheme_len && !ret->port;
}

bool checktarget_is_loopback(struct bytes host)
{
    return ipaddr_is_localhost(host);
}

bool checktarget_is_link_local(struct bytes host)
{
    return ipaddr_scope(host) == IPADDR_LINK_LOCAL;
}
