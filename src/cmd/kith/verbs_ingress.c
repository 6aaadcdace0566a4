/* `kith ingress`. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"
#include "core/control/network/floating_service.h"
#include "core/wire/gen/dns_records.h"
#include "lib/base/ipaddr.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <string.h>

static int cmd_ingress(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_INGRESS, &(struct get_ingress){0}, WIRE_INGRESS_INFO,
                            VIEW_ONE);
}

static bool read_port(const struct args *a, enum flag_id id, uint16_t *ret)
{
    *ret = (uint16_t)a->number[id];
    return !args_has(a, id) || (a->number[id] >= 1 && a->number[id] <= UINT16_MAX);
}

static int cmd_ingress_set(struct kith *k)
{
    const struct args *a = &k->args;
    struct put_ingress r = {0};

    if (!args_split_list(a, FLAG_HOSTS, PUT_INGRESS_HOSTS_MAX, PUT_INGRESS_HOSTS_MAX_ITEMS,
                         &r.hosts, &r.hosts_n, &k->mem))
        return kith_usage(k, "--hosts takes at most %d names or tags of up to %d bytes",
                          PUT_INGRESS_HOSTS_MAX_ITEMS, PUT_INGRESS_HOSTS_MAX);
    if (!args_split_list(a, FLAG_TRUSTED_PROXIES, PUT_INGRESS_TRUSTED_PROXIES_MAX,
                         PUT_INGRESS_TRUSTED_PROXIES_MAX_ITEMS, &r.trusted_proxies,
                         &r.trusted_proxies_n, &k->mem))
        return kith_usage(k, "--trusted-proxies takes at most %d addresses or ranges",
                          PUT_INGRESS_TRUSTED_PROXIES_MAX_ITEMS);
    if (!args_split_list(a, FLAG_PROXY_PROTOCOL, PUT_INGRESS_PROXY_PROTOCOL_MAX,
                         PUT_INGRESS_PROXY_PROTOCOL_MAX_ITEMS, &r.proxy_protocol,
                         &r.proxy_protocol_n, &k->mem))
        return kith_usage(k, "--proxy-protocol takes at most %d addresses or ranges",
                          PUT_INGRESS_PROXY_PROTOCOL_MAX_ITEMS);
    if (!read_port(a, FLAG_HTTP_PORT, &r.http_port) ||
        !read_port(a, FLAG_HTTPS_PORT, &r.https_port))
        return kith_usage(k, "a port is a number from 1 to 65535");
    if (!r.hosts_n && !r.trusted_proxies_n && !r.proxy_protocol_n && !r.http_port && !r.https_port)
        return kith_usage(
            k, "give --hosts, --trusted-proxies, --proxy-protocol, --http-port or --https-port");
    int status = cli_parse_ack(k, &r.ack);

    return status ? status : cli_request_show(k, WIRE_PUT_INGRESS, &r, WIRE_DONE, VIEW_LIST);
}

/* ---- a floating address ---- */

static int read_floating(struct kith *k, struct floating_options *ret)
{
    const struct args *a = &k->args;
    const char *given = kith_word(k, 0);
    struct pair *secrets = arena_array(&k->mem, a->list_n[FLAG_SECRET], sizeof(*secrets));
    int family = strchr(given, ':') ? AF_INET6 : AF_INET;
    char *text = arena_alloc(&k->mem, INET6_ADDRSTRLEN);
    uint8_t address[16];

    if (ipaddr_scope(bytes_str(given)) < IPADDR_PRIVATE || inet_pton(family, given, address) != 1)
        return kith_usage(k, "%s is not an address that hosts can hold, such as 192.0.2.10", given);
    *ret = (struct floating_options){.address = inet_ntop(family, address, text, INET6_ADDRSTRLEN),
                                     .interface =
                                         a->text[FLAG_INTERFACE] ? a->text[FLAG_INTERFACE] : "",
                                     .hook = a->text[FLAG_HOOK] ? a->text[FLAG_HOOK] : "",
                                     .secrets = secrets,
                                     .secrets_n = a->list_n[FLAG_SECRET]};
    if (!*ret->hook && (family == AF_INET6 || ret->secrets_n))
        return kith_usage(k, "an IPv6 address and --secret need --hook");
    if ((*ret->hook && *ret->hook != '/') || strlen(ret->interface) >= IF_NAMESIZE)
        return kith_usage(k, "--hook is an absolute path, and --interface a name such as eth0");
    for (uint32_t i = 0; i < ret->secrets_n; i++) {
        if (!args_split_pair(bytes_str(a->list[FLAG_SECRET][i]), &secrets[i]))
            return kith_usage(k, "--secret takes VARIABLE=NAME");
    }
    return KITH_DONE;
}

static int cmd_ingress_address(struct kith *k)
{
    struct floating_options options;
    struct service_spec spec;
    struct wire_error err;
    int status = read_floating(k, &options);
    const struct ingress_info *ingress =
        status ? NULL
               : cli_request(k, WIRE_GET_INGRESS, &(struct get_ingress){0}, WIRE_INGRESS_INFO,
                             &status);

    if (!ingress)
        return status;
    if (!ingress->selected_n)
        return kith_failed(
            "no host accepts requests from outside: run `kith ingress set --hosts all`");
    if (ingress->hosts_n > SERVICE_SPEC_PREFER_MAX_ITEMS)
        return kith_failed(
            "a floating address needs at most %d items in --hosts: select the ingress hosts by a tag",
            SERVICE_SPEC_PREFER_MAX_ITEMS);
    options.port = ingress->http_port;
    options.hosts = ingress->hosts;
    options.hosts_n = ingress->hosts_n;
    floating_service_fill(&spec, &options, &k->mem);
    if (wire_check(&service_spec_struct, &spec, &err))
        return kith_usage(k, "%s: %s", err.field, err.why);
    struct apply request = {.id = connection_new_id(), .specs = &spec, .specs_n = 1};

    return cli_request_show(k, WIRE_APPLY, &request, WIRE_CHANGED, VIEW_ONE);
}

/* ---- DNS ---- */

#define DNS_TEST_TIMEOUT_MS 60000 /* longer than a daemon waits for the provider */

static int show_dns(struct kith *k)
{
    int status;
    const struct ingress_dns *dns = cli_request(
        k, WIRE_GET_INGRESS_DNS, &(struct get_ingress_dns){0}, WIRE_INGRESS_DNS, &status);

    if (!dns)
        return status;
    if (!dns->name.len && !object_is_requested(k))
        kith_progress("no name follows the hosts: set one with `kith ingress dns NAME`");
    else
        view_response(&k->out, WIRE_INGRESS_DNS, dns, kith_style(k, VIEW_ONE));
    return kith_print(k);
}

static int cmd_ingress_dns(struct kith *k)
{
    const struct args *a = &k->args;
    const char *name = kith_word(k, 0);
    int64_t ttl_ms = a->number[FLAG_TTL];
    struct put_ingress_dns request = {.force = args_has(a, FLAG_FORCE)};
    struct dns_name_settings *s = &request.settings;

    if (!args_read_pairs(a, FLAG_SECRET, &s->secrets, &s->secrets_n, &k->mem) ||
        !args_read_pairs(a, FLAG_ENV, &s->variables, &s->variables_n, &k->mem) ||
        !args_read_pairs(a, FLAG_ADDRESS, &s->addresses, &s->addresses_n, &k->mem))
        return kith_usage(
            k, "--secret takes VARIABLE=NAME, --env VARIABLE=VALUE, and --address HOST=ADDRESS");
    if (args_has(a, FLAG_TTL) && (ttl_ms < 1000 || ttl_ms % 1000 || ttl_ms > 86400000))
        return kith_usage(k, "--ttl is whole seconds, from 1s to 24h");
    s->ttl_s = (uint32_t)(ttl_ms / 1000);
    s->provider = bytes_str(a->text[FLAG_PROVIDER] ? a->text[FLAG_PROVIDER] : "");
    s->hook = bytes_str(a->text[FLAG_HOOK] ? a->text[FLAG_HOOK] : "");
    bool has_name = name && strcmp(name, "off") != 0;

    if ((name && !*name) || (!has_name && !wire_is_zero(&dns_name_settings_struct, s)))
        return kith_usage(k, "give the name that these settings are for");
    s->name = bytes_str(has_name ? name : "");
    return name ? cli_request_show_long(k, WIRE_PUT_INGRESS_DNS, &request, DNS_TEST_TIMEOUT_MS)
                : show_dns(k);
}

static const struct verb verbs[] = {
    {"ingress dns", "[NAME | off]", 0, 1, F(TTL) | F(HOOK) | F(SECRET) | F(ENV) | F(FORCE),
     "keep a name's A and AAAA records on the healthy ingress hosts",
     "Other names can be CNAMEs of NAME. Settings that are not given keep their value, and the TTL is 60s at\n"
     "first. The provider is tested, unless --force is given. Kith never removes the last record, or one\n"
     "that is not a host's. Without NAME it shows the records. See docs/guides/deploy/dns-failover.md.\n",
     "kith ingress dns shop.example --provider cloudflare --secret CF_DNS_API_TOKEN=dns-token",
     cmd_ingress_dns},
    {"ingress address", "ADDRESS", 1, 1, F(INTERFACE) | F(HOOK) | F(SECRET),
     "keep a floating address on one healthy ingress host",
     "Creates a service, kith-address-ADDRESS, that holds the address under a lease. `kith instance ls`\n"
     "shows its host, and `kith service rm` releases the address. Without --hook the hosts must share a\n"
     "network, and it is announced by ARP.\n",
     "kith ingress address 192.0.2.10", cmd_ingress_address},
    {"ingress set", "", 0, 0, F(HOSTS) | F(TRUSTED_PROXIES) | F(HTTP_PORT) | F(HTTPS_PORT) | F(ACK),
     "choose the ingress hosts, their ports and the trusted proxies",
     "Settings that are not given keep their value. No daemon has to restart. Hosts listen only while a\n"
     "service has an ingress name. A host that was started with --ingress keeps the addresses of that\n"
     "flag.\n",
     "kith ingress set --hosts web1,web2", cmd_ingress_set},
    {"ingress", "", 0, 0, 0, "show which hosts accept requests from outside", NULL, "kith ingress",
     cmd_ingress},
};

const struct verb_table verbs_of_ingress = {verbs, sizeof(verbs) / sizeof(*verbs)};
