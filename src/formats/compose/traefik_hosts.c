#include "formats/compose/traefik_hosts.h"

#include "lib/base/ascii.h"

#include <string.h>

static bool take_token(const char **at, const char *token)
{
    if (strncmp(*at, token, strlen(token)) != 0)
        return false;
    *at += strlen(token);
    return true;
}

static bool take_dot(const char **at)
{
    return take_token(at, "\\.") || take_token(at, "[.]") || take_token(at, ".");
}

/* Takes a class of characters with + or *. A class without letters, such as [0-9], is meant to exclude names. */
static bool take_repetition(const char **at)
{
    const char *rest = *at, *end = *rest == '[' ? strchr(rest, ']') : NULL;
    size_t len = end ? (size_t)(end - rest) : 0;

    if (end && (memmem(rest, len, "a-z", 3) || memmem(rest, len, "\\w", 2) ||
                memmem(rest, len, "[^.", 3) || memmem(rest, len, "[^\\.", 4)))
        rest = end + 1;
    else if (!take_token(&rest, ".") && !take_token(&rest, "\\w"))
        return false;
    if (!take_token(&rest, "+") && !take_token(&rest, "*"))
        return false;
    *at = rest;
    return true;
}

/* Takes what stands for any label. */
static bool take_label(const char **at)
{
    const char *rest = *at;
    bool ok;

    if (take_token(&rest, "{")) {
        rest += strcspn(rest, ":}");
        ok = (!take_token(&rest, ":") || take_repetition(&rest)) && take_token(&rest, "}");
    } else if (take_token(&rest, "(")) {
        ok = take_repetition(&rest) && take_token(&rest, ")");
    } else {
        ok = take_repetition(&rest);
    }
    *at = ok ? rest : *at;
    return ok;
}

static bool take_optional_label(const char **at)
{
    const char *rest = *at;
    bool ok = (take_token(&rest, "(?:") || take_token(&rest, "(")) && take_repetition(&rest) &&
              take_dot(&rest) && take_token(&rest, ")?");

    *at = ok ? rest : *at;
    return ok;
}

static bool is_at_end(const char *at)
{
    return !*at || strcmp(at, "$") == 0;
}

static bool read_domain(char *ret, const char *at)
{
    for (size_t len = 0; !is_at_end(at); len++) {
        if (take_dot(&at))
            ret[len] = '.';
        else if (take_token(&at, "\\-") || take_token(&at, "-"))
            ret[len] = '-';
        else if (ascii_is_alnum((uint8_t)*at))
            ret[len] = *at++;
        else
            return false;
    }
    return *ret != '\0';
}

bool traefik_hosts_read(struct traefik_hosts *ret, const char *regex, struct arena *mem)
{
    char *domain = arena_alloc(mem, strlen(regex) + 1);
    const char *at = regex;

    (void)take_token(&at, "(?i)");
    (void)take_token(&at, "^");
    *ret = (struct traefik_hosts){.domain = domain};
    if (take_label(&at)) {
        ret->has_subdomains = true;
        if (is_at_end(at))
            return strstr(regex, ".+") || strstr(regex, ".*");
        return take_dot(&at) && read_domain(domain, at);
    }
    ret->has_domain = true;
    ret->has_subdomains = take_optional_label(&at);
    return read_domain(domain, at);
}
