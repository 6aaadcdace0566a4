#include "api/http/allowed_hosts.h"

#include "api/http/tls.h"
#include "core/network/network_names.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define NAME_MAX_BYTES 254 /* longest DNS name, plus NUL */

struct allowed_hosts {
    const struct allowed_hosts_config *config;
    struct buf own_names; /* this host's names, as consecutive NUL-terminated strings */
};

/* ---- this host's own names ---- */

static void add_own_name(struct allowed_hosts *a, const char *name)
{
    buf_append(&a->own_names, name, strlen(name) + 1);
}

static bool entry_has_name(const struct hostent *e, const char *name)
{
    bool found = strcasecmp(e->h_name, name) == 0;

    for (char **alias = e->h_aliases; !found && *alias; alias++)
        found = strcasecmp(*alias, name) == 0;
    return found;
}

/* A line such as "127.0.1.1 web1.example.com web1" in /etc/hosts gives the host's FQDN. */
static void add_from_file(struct allowed_hosts *a, const char *name)
{
    struct hostent *e;

    sethostent(/* stay open= */ 0);
    while ((e = gethostent())) {
        if (!entry_has_name(e, name))
            continue;
        add_own_name(a, e->h_name);
        for (char **alias = e->h_aliases; *alias; alias++)
            add_own_name(a, *alias);
    }
    endhostent();
}

static void add_with_domains(struct allowed_hosts *a, const char *name)
{
    struct __res_state resolver = {0};
    char fqdn[2 * NAME_MAX_BYTES];

    if (res_ninit(&resolver) != 0)
        return;
    for (char **domain = resolver.dnsrch; *domain; domain++) {
        snprintf(fqdn, sizeof(fqdn), "%s.%s", name, *domain);
        add_own_name(a, fqdn);
    }
    res_nclose(&resolver);
}

struct allowed_hosts *allowed_hosts_new(const struct allowed_hosts_config *config)
{
    struct allowed_hosts *a = mem_alloc(sizeof(*a));
    char name[HOST_NAME_MAX + 1] = "";

    a->config = config;
    if (gethostname(name, sizeof(name) - 1) != 0 || name[0] == '\0')
        return a;
    add_own_name(a, name);
    add_from_file(a, name);
    if (!strchr(name, '.'))
        add_with_domains(a, name);
    return a;
}

void allowed_hosts_free(struct allowed_hosts *a)
{
    if (!a)
        return;
    buf_deinit(&a->own_names);
    mem_free(a);
}

/* ---- checking a request ---- */

/* Strips the port, brackets and a trailing dot. Returns false if the result is empty or too long. */
static bool parse_host_header(char ret[NAME_MAX_BYTES], const char *host)
{
    const char *end = host[0] == '[' ? strchr(host, ']') : strrchr(host, ':');
    size_t len = end ? (size_t)(end - host) : strlen(host);

    if (host[0] == '[' && len > 0) {
        host++;
        len--;
    }
    if (len > 0 && host[len - 1] == '.')
        len--;
    if (len == 0 || len >= NAME_MAX_BYTES)
        return false;
    memcpy(ret, host, len);
    ret[len] = '\0';
    return true;
}

static bool is_address(const char *name)
{
    struct in6_addr any;

    return inet_pton(AF_INET, name, &any) == 1 || inet_pton(AF_INET6, name, &any) == 1;
}

static bool is_in_domain(const char *name, const char *domain)
{
    size_t len = strlen(name), domain_len = strlen(domain);

    if (domain_len > 0 && domain[domain_len - 1] == '.')
        domain_len--;
    return len >= domain_len && strncasecmp(name + len - domain_len, domain, domain_len) == 0 &&
           (len == domain_len || name[len - domain_len - 1] == '.');
}

static bool is_own_name(const struct allowed_hosts *a, const char *name)
{
    const char *own = (const char *)a->own_names.data;

    for (size_t at = 0; at < a->own_names.len; at += strlen(own + at) + 1) {
        if (strcasecmp(own + at, name) == 0)
            return true;
    }
    return false;
}

bool allowed_hosts_has(const struct allowed_hosts *a, const char *host)
{
    const struct allowed_hosts_config *c = a->config;
    char name[NAME_MAX_BYTES];

    if (!parse_host_header(name, host))
        return false;
    if (is_address(name) || is_in_domain(name, "localhost") || is_own_name(a, name) ||
        strcasecmp(name, NAMES_HOST_API) == 0)
        return true;
    for (size_t i = 0; i < c->names_n; i++) {
        if (strcasecmp(c->names[i], name) == 0)
            return true;
    }
    for (size_t i = 0; i < c->domains_n; i++) {
        if (is_in_domain(name, c->domains[i]))
            return true;
    }
    return c->tls && tls_matches_host(c->tls, name);
}
