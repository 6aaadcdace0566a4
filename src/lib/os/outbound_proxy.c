#include "lib/os/outbound_proxy.h"

#include "lib/base/ascii.h"
#include "lib/base/url.h"

#include <stdlib.h>
#include <string.h>

#define MARKER "KITH_PROXY_CONFIGURED"

/* libcurl prefers lower case, and Go upper case. */
static const char *const names[OUTBOUND_PROXY_VARIABLES_MAX] = {
    "http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY", "all_proxy",
    "ALL_PROXY",  "no_proxy",   "NO_PROXY",    MARKER};

bool outbound_proxy_is_valid(struct bytes url)
{
    size_t slashes = 0;

    if ((!bytes_starts(url, bytes_str("http://")) && !bytes_starts(url, bytes_str("https://"))) ||
        !url_has_host(url))
        return false;
    url.len -= url.data[url.len - 1] == '/';
    for (size_t i = 0; i < url.len; i++) {
        if (url.data[i] <= ' ' || url.data[i] > '~' || strchr("?#", url.data[i]))
            return false;
        slashes += url.data[i] == '/';
    }
    size_t port = url.len;

    while (ascii_is_digit(url.data[port - 1]))
        port--;
    return slashes == 2 && port < url.len && url.data[port - 1] == ':';
}

/* Go needs commas. libcurl accepts `*` only as the whole list, and not in `*.example.com`. */
static const char *make_bypass_list(struct bytes bypass, struct arena *mem)
{
    struct buf list = {0};
    bool all = false;

    buf_str(&list, "localhost,127.0.0.0/8,::1");
    for (char *rest = arena_str(mem, bypass), *entry;
         (entry = strsep(&rest, ", \t\r\n")) != NULL;) {
        all = all || strcmp(entry, "*") == 0;
        if (*entry)
            buf_printf(&list, ",%s", entry + (*entry == '*'));
    }
    const char *text = all ? "*" : arena_str(mem, buf_bytes(&list));

    buf_deinit(&list);
    return text;
}

static char **join_variables(const char *const values[OUTBOUND_PROXY_VARIABLES_MAX],
                             struct arena *mem)
{
    char **env = arena_array(mem, OUTBOUND_PROXY_VARIABLES_MAX + 1, sizeof(*env)), **next = env;

    for (size_t i = 0; i < OUTBOUND_PROXY_VARIABLES_MAX; i++) {
        if (values[i])
            *next++ = arena_printf(mem, "%s=%s", names[i], values[i]);
    }
    return env;
}

char **outbound_proxy_make_env(struct bytes url, struct bytes bypass, struct arena *mem)
{
    const char *proxy = arena_str(mem, url), *list = make_bypass_list(bypass, mem);

    return join_variables(
        (const char *[]){proxy, proxy, proxy, proxy, proxy, proxy, list, list, "1"}, mem);
}

bool outbound_proxy_is_configured(void)
{
    return getenv(MARKER) != NULL;
}

char **outbound_proxy_get_env(struct arena *mem)
{
    const char *values[OUTBOUND_PROXY_VARIABLES_MAX];

    for (size_t i = 0; i < OUTBOUND_PROXY_VARIABLES_MAX; i++)
        values[i] = getenv(names[i]);
    return join_variables(values, mem);
}
