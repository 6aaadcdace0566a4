#include "client/remote/host_settings.h"

#include "client/remote/host_facts.h"
#include "lib/base/ipaddr.h"
#include "lib/os/outbound_proxy.h"

#include <string.h>

static bool is_plain(const char *text)
{
    for (; text && *text; text++) {
        if (*text <= ' ' || *text > '~' || strchr("\"'\\", *text))
            return false;
    }
    return true;
}

const char *host_settings_check(const struct host_settings *s)
{
    if (!is_plain(s->bind))
        return "--bind takes an address of this host";
    if (s->advertise && ipaddr_scope(bytes_str(s->advertise)) <= IPADDR_UNSPECIFIED)
        return "--advertise takes an IP address";
    if (!is_plain(s->proxy) ||
        (s->proxy && *s->proxy && !outbound_proxy_is_valid(bytes_str(s->proxy))))
        return "--proxy takes a URL such as http://proxy.example.com:3128, with special characters percent-encoded";
    if (s->no_proxy && !(s->proxy && *s->proxy))
        return "--no-proxy needs --proxy";
    if (!is_plain(s->no_proxy))
        return "--no-proxy takes names and addresses, separated by commas and without spaces";
    for (uint32_t i = 0; i < s->seeds_n; i++) {
        if (!is_plain(s->seeds[i]))
            return "a seed is not an address";
    }
    return NULL;
}

void host_settings_print(struct buf *out, const struct host_settings *s)
{
    buf_str(out, s->bind ? s->bind : "");
    if (s->bind && s->advertise && strcmp(s->advertise, s->bind) != 0)
        buf_printf(out, "\nadvertise=%s", s->advertise);
    if (s->proxy)
        buf_printf(out, "\nproxy=%s", s->proxy);
    if (s->no_proxy)
        buf_printf(out, "\nno_proxy=%s", s->no_proxy);
    for (uint32_t i = 0; i < s->seeds_n; i++)
        buf_printf(out, "\nseed=%s", s->seeds[i]);
}

bool host_settings_parse(struct host_settings *ret, const char *text, struct arena *mem)
{
    struct bytes bind = bytes_of(text, strcspn(text, "\n")), rest = bytes_str(text + bind.len);
    uint32_t n;

    ret->bind = bind.len ? arena_str(mem, bind) : NULL;
    ret->advertise = *host_facts_list(rest, "advertise", &n, mem);
    ret->proxy = *host_facts_list(rest, "proxy", &n, mem);
    ret->no_proxy = *host_facts_list(rest, "no_proxy", &n, mem);
    ret->seeds = host_facts_list(rest, "seed", &ret->seeds_n, mem);
    return (!bind.len || ipaddr_scope(bind) != IPADDR_INVALID) && !host_settings_check(ret);
}

const char *host_settings_format_seed(const char *address, struct arena *mem)
{
    return strchr(address, ':') && ipaddr_scope(bytes_str(address)) != IPADDR_INVALID
               ? arena_printf(mem, "[%s]", address)
               : address;
}
