#include "formats/compose/traefik_rule.h"

#include "formats/compose/traefik_hosts.h"
#include "lib/base/ascii.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define DEPTH_MAX 8
#define VALUE_MAX 255

struct parser {
    const char *at, *error;
    struct arena *mem;
};

static bool fail_with(struct parser *p, const char *error)
{
    p->error = error;
    return false;
}

static bool fail_expecting(struct parser *p, const char *what)
{
    return fail_with(
        p, *p->at ? arena_printf(p->mem, "the rule is malformed: expected %s before \"%.20s\"",
                                 what, p->at)
                  : arena_printf(p->mem, "the rule is malformed: expected %s at its end", what));
}

static void skip_space(struct parser *p)
{
    p->at += strspn(p->at, " \t\r\n");
}

static bool take_token(struct parser *p, const char *token)
{
    skip_space(p);
    if (strncmp(p->at, token, strlen(token)) != 0)
        return false;
    p->at += strlen(token);
    return true;
}

/* Returns NULL after an error. */
static char *take_string(struct parser *p)
{
    const char *ends = take_token(p, "`") ? "`" : take_token(p, "\"") ? "\"\\" : NULL;
    size_t len = ends ? strcspn(p->at, ends) : 0;

    if (!len || len > VALUE_MAX || p->at[len] != *ends) {
        fail_expecting(p, "1 to 255 characters in backticks");
        return NULL;
    }
    char *value = arena_str(p->mem, bytes_of(p->at, len));

    p->at += len + 1;
    return value;
}

static bool add_match(struct parser *p, struct traefik_rule *rule, struct traefik_match match)
{
    if (rule->count == TRAEFIK_RULE_MAX_MATCHES)
        return fail_with(p, "the rule has too many alternatives");
    rule->matches[rule->count++] = match;
    return true;
}

static bool add_host(struct parser *p, struct traefik_rule *rule, char *host)
{
    size_t len = strlen(host);

    if (strchr(host + (strncmp(host, "*.", 2) == 0), '*'))
        return fail_with(p, "a wildcard must be the whole first label, as in *.shop.example");
    if (len > 1 && host[len - 1] == '.')
        host[--len] = '\0';
    for (size_t i = 0; i < len; i++)
        host[i] = (char)tolower((unsigned char)host[i]);
    return add_match(p, rule, (struct traefik_match){.host = host, .path = "/"});
}

static bool add_host_regexp(struct parser *p, struct traefik_rule *rule, const char *regex)
{
    struct traefik_hosts hosts;

    if (!traefik_hosts_read(&hosts, regex, p->mem))
        return fail_with(
            p,
            "a HostRegexp must match all names, or any first label of one domain: list the names with Host()");
    if (!*hosts.domain)
        return add_match(p, rule, (struct traefik_match){.host = "", .path = "/"});
    return (!hosts.has_domain || add_host(p, rule, arena_printf(p->mem, "%s", hosts.domain))) &&
           (!hosts.has_subdomains || add_host(p, rule, arena_printf(p->mem, "*.%s", hosts.domain)));
}

static bool add_argument(struct parser *p, struct traefik_rule *rule, const char *matcher,
                         char *value)
{
    bool exact = strcasecmp(matcher, "Path") == 0;

    if (strcasecmp(matcher, "Host") == 0 || strcasecmp(matcher, "HostHeader") == 0)
        return add_host(p, rule, value);
    if (strcasecmp(matcher, "HostRegexp") == 0)
        return add_host_regexp(p, rule, value);
    if (!exact && strcasecmp(matcher, "PathPrefix") != 0)
        return fail_with(
            p,
            arena_printf(p->mem,
                         "routes match only by Host, HostRegexp, Path and PathPrefix, not by %.40s",
                         matcher));
    if (*value != '/' || strchr(value, '{'))
        return fail_with(p, "a path must start with a slash, and have no placeholder");
    return add_match(p, rule, (struct traefik_match){"", value, exact});
}

static bool parse_matcher(struct parser *p, struct traefik_rule *ret)
{
    const char *start = p->at;

    while (ascii_is_alnum(*p->at))
        p->at++;
    const char *matcher = arena_str(p->mem, bytes_of(start, (size_t)(p->at - start)));

    if (!*matcher || !take_token(p, "("))
        return fail_expecting(p, *matcher ? "(" : "a matcher such as Host");
    do {
        char *value = take_string(p);

        if (!value || !add_argument(p, ret, matcher, value))
            return false;
    } while (take_token(p, ","));
    return true;
}

static bool covers_path(const struct traefik_match *outer, const struct traefik_match *inner)
{
    return outer->exact ? inner->exact && strcmp(outer->path, inner->path) == 0
                        : strncmp(outer->path, inner->path, strlen(outer->path)) == 0;
}

bool traefik_host_covers(const char *outer, const char *inner)
{
    return !*outer || strcmp(outer, inner) == 0 ||
           (*outer == '*' && strcmp(outer + 1, inner + strcspn(inner, ".")) == 0);
}

bool traefik_match_covers(const struct traefik_match *outer, const struct traefik_match *inner)
{
    return traefik_host_covers(outer->host, inner->host) && covers_path(outer, inner);
}

static bool intersect_rules(struct parser *p, struct traefik_rule *rule,
                            const struct traefik_rule *other)
{
    struct traefik_rule both = {0};

    for (const struct traefik_match *a = rule->matches; a < rule->matches + rule->count; a++) {
        for (const struct traefik_match *b = other->matches; b < other->matches + other->count;
             b++) {
            const struct traefik_match *narrower = covers_path(a, b)   ? b
                                                   : covers_path(b, a) ? a
                                                                       : NULL;
            const char *host = traefik_host_covers(a->host, b->host)   ? b->host
                               : traefik_host_covers(b->host, a->host) ? a->host
                                                                       : NULL;

            if (!narrower || !host)
                continue;
            if (!add_match(p, &both, (struct traefik_match){host, narrower->path, narrower->exact}))
                return false;
        }
    }
    *rule = both;
    return true;
}

static bool parse_alternatives(struct parser *p, struct traefik_rule *ret, unsigned depth);

static bool parse_operand(struct parser *p, struct traefik_rule *ret, unsigned depth)
{
    ret->count = 0;
    if (depth > DEPTH_MAX)
        return fail_with(p, "the rule is nested too deeply");
    if (take_token(p, "!"))
        return fail_with(p, "routes have no negation: give the excluded path a router of its own");
    if (!(take_token(p, "(") ? parse_alternatives(p, ret, depth + 1) : parse_matcher(p, ret)))
        return false;
    return take_token(p, ")") || fail_expecting(p, ")");
}

static bool parse_alternatives(struct parser *p, struct traefik_rule *ret, unsigned depth)
{
    struct traefik_rule term, operand;

    do {
        if (!parse_operand(p, &term, depth))
            return false;
        while (take_token(p, "&&")) {
            if (!parse_operand(p, &operand, depth) || !intersect_rules(p, &term, &operand))
                return false;
        }
        for (uint32_t i = 0; i < term.count; i++) {
            if (!add_match(p, ret, term.matches[i]))
                return false;
        }
    } while (take_token(p, "||"));
    return true;
}

const char *traefik_rule_parse(struct traefik_rule *ret, const char *text, struct arena *mem)
{
    struct parser p = {.at = text, .mem = mem};

    ret->count = 0;
    if (strlen(text) > TRAEFIK_RULE_MAX_BYTES)
        return "the rule is too long";
    if (parse_alternatives(&p, ret, 0) && *p.at)
        fail_expecting(&p, "&& or ||");
    return p.error || ret->count ? p.error : "the rule matches no request";
}
