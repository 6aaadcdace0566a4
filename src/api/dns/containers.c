#include "api/dns/containers.h"

#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "lib/base/mem.h"
#include "lib/os/listen.h"
#include "workload/runtime/resolv_conf.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define HOST_SERVERS_US (1 * KITH_SEC) /* minimum interval between reads of /etc/resolv.conf */

struct dns_containers {
    struct network_plan plan; /* in mem */
    struct arena mem;
    bool follow_host;
    struct forward_servers host_servers;
    kith_time servers_read_us;
};

struct dns_containers *dns_containers_new(bool follow_host)
{
    struct dns_containers *c = mem_alloc(sizeof(*c));

    c->follow_host = follow_host;
    return c;
}

void dns_containers_update(struct dns_containers *c, const struct dns_names *names)
{
    struct network_plan part = {.range = names->range,
                                .containers = names->containers,
                                .containers_n = names->containers_n,
                                .names = names->names,
                                .names_n = names->names_n};

    arena_reset(&c->mem);
    network_plan_copy(&c->mem, &c->plan, &part);
}

/* ---- where other names are forwarded ---- */

static void add_server(struct forward_servers *servers, struct bytes address)
{
    struct forward_server *server = &servers->list[servers->n];
    char text[INET6_ADDRSTRLEN + sizeof("[]:53")];

    if (servers->n == FORWARD_SERVERS_MAX || address.len >= INET6_ADDRSTRLEN)
        return;
    snprintf(text, sizeof(text),
             memchr(address.data, ':', address.len) ? "[" BYTES_FMT "]:53" : BYTES_FMT ":53",
             BYTES_ARG(address));
    servers->n += listen_parse(text, &server->addr, &server->len) == 0;
}

static void read_host_servers(struct dns_containers *c, kith_time now_us)
{
    struct arena mem = {0};
    struct buf text = {0};
    const struct bytes *words;

    resolv_conf_read(&text);
    uint32_t n = resolv_conf_get_values(buf_bytes(&text), "nameserver", &words, &mem);

    c->host_servers.n = 0;
    for (uint32_t i = 0; i < n; i++)
        add_server(&c->host_servers, words[i]);
    c->servers_read_us = now_us;
    buf_deinit(&text);
    arena_deinit(&mem);
}

/* The server queries on the container's behalf, so it must not reach what the container cannot: loopback means
 * the container itself, and a private address must be on one of its networks. Returns false if no server is usable. */
static bool choose_servers(struct dns_containers *c, const struct plan_container *client,
                           struct dns_query *query)
{
    for (uint32_t i = 0; i < client->dns_n; i++) {
        uint32_t address = 0;
        bool ipv4 = ipv4_parse(&address, client->dns[i]);

        if (ipv4 && (ipv4_is_loopback(address) || !address))
            add_server(&query->servers, bytes_str(ipv4_text(client->address).s));
        else if (ipv4 ? !range_has(c->plan.range, address) ||
                            network_names_reverse(&c->plan, client, address).len
                      : client->dns[i].len && client->dns[i].data[0] != ':' &&
                            client->dns[i].data[0] != '0') /* not ::1 or ::ffff:a.b.c.d */
            add_server(&query->servers, client->dns[i]);
    }
    if (client->dns_n || !c->follow_host)
        return !client->dns_n || query->servers.n;
    if (!c->servers_read_us || query->now_us >= c->servers_read_us + HOST_SERVERS_US)
        read_host_servers(c, query->now_us);
    query->servers = c->host_servers;
    return true;
}

/* ---- names ---- */

static struct bytes to_dotted_name(char text[DNS_NAME_MAX], const struct question *q)
{
    size_t len = q->name_len > 1 ? q->name_len - 2u : 0;

    memcpy(text, q->lower + 1, len);
    for (unsigned i = 1; i < q->labels; i++)
        text[q->label_at[i] - 1] = '.';
    return bytes_of(text, len);
}

static bool strip_suffix(struct bytes *name, const char *suffix)
{
    size_t len = strlen(suffix);

    if (name->len <= len || memcmp(name->data + name->len - len, suffix, len) != 0)
        return false;
    name->len -= len;
    return true;
}

static bool find_reverse(const struct network_plan *plan, const struct plan_container *client,
                         const struct question *q, struct bytes name, struct answers_draft *draft,
                         enum dns_rcode *ret)
{
    uint8_t label[DNS_LABEL_MAX + 2] = {0};
    uint32_t reversed;

    if (!ipv4_parse(&reversed, name) || !range_has(plan->range, __builtin_bswap32(reversed)))
        return false;
    struct bytes host = network_names_reverse(plan, client, __builtin_bswap32(reversed));

    *ret = host.len ? DNS_NOERROR : DNS_NXDOMAIN;
    if (host.len && host.len <= DNS_LABEL_MAX && q->type == DNS_PTR) {
        label[0] = (uint8_t)host.len;
        memcpy(label + 1, host.data, host.len);
        (void)answers_add_name(draft, DNS_PTR, bytes_of(label, host.len + 2));
    }
    return true;
}

/* Returns false if the name is not private. Types other than A get an empty answer, because NXDOMAIN would hide the
 * name from musl. */
static bool find_private_name(const struct network_plan *plan, const struct plan_container *client,
                              const struct question *q, struct answers_draft *draft,
                              enum dns_rcode *ret)
{
    char text[DNS_NAME_MAX];
    struct bytes name = to_dotted_name(text, q);

    if (strip_suffix(&name, ".in-addr.arpa"))
        return find_reverse(plan, client, q, name, draft, ret);
    bool in_domain = strip_suffix(&name, "." NAMES_DOMAIN);
    const struct plan_name host_api = {.address = range_resolver(plan->range)};
    struct name_span found =
        bytes_equal_str(name, NAMES_HOST_API) || bytes_equal_str(name, NAMES_BUS_GATEWAY)
            ? (struct name_span){&host_api, 1}
            : network_names_find(plan, client, name);

    for (uint32_t i = 0; i < found.n && (q->type == DNS_A || q->type == DNS_ANY); i++) {
        uint32_t address = htonl(network_names_address(client, &found.names[i]));

        (void)answers_add_address(draft, AF_INET, &address);
    }
    *ret = found.n ? DNS_NOERROR : DNS_NXDOMAIN;
    return found.n || in_domain;
}

/* Returns the response's length, or 0 if the query is not for a private name. */
static size_t answer_private(const struct network_plan *plan, const struct plan_container *client,
                             const struct dns_query *query, uint8_t *out)
{
    struct answer_options opts = {.flags = DNS_AA | DNS_RA, .ede = -1, .ttl_max_s = UINT32_MAX};
    struct question q;

    if (question_read(&q, query->message.data, query->message.len) != 0 || q.version ||
        q.class != DNS_IN)
        return 0;
    struct answers_draft *draft = answers_begin(CONTAINERS_TTL_S);
    bool found = find_private_name(plan, client, &q, draft, &opts.rcode);
    struct answers *answers = answers_end(draft, /* ordered= */ false);

    opts.max_len = query->tcp ? DNS_MESSAGE_MAX : q.udp_size;
    answers->rotation = answers->records_n ? q.id % answers->records_n : 0;
    size_t len = found ? answers_write(out, &q, answers, &opts) : 0;

    mem_free(answers);
    return len;
}

static enum respond_verdict answer_container(struct dns_containers *c, struct responder *fallback,
                                             struct dns_query *query, uint8_t *out, size_t *ret_len)
{
    struct bytes m = query->message;
    struct sockaddr_in from;

    memcpy(&from, query->from, sizeof(from));
    const struct plan_container *client =
        network_names_find_container(&c->plan, ntohl(from.sin_addr.s_addr));

    if (!client)
        return RESPOND_NOTHING;
    *ret_len = answer_private(&c->plan, client, query, out);
    if (*ret_len)
        return RESPOND_ANSWER;
    enum respond_verdict verdict =
        responder_answer(fallback, m.data, m.len, query->tcp, out, ret_len);

    if ((verdict != RESPOND_FORWARD && verdict != RESPOND_RESOLVE) ||
        (!client->internal && choose_servers(c, client, query)))
        return verdict;
    if (verdict == RESPOND_FORWARD)
        *ret_len = responder_fail(fallback, m.data, m.len, out);
    return RESPOND_ANSWER;
}

enum respond_verdict dns_containers_answer(struct dns_containers *c, struct responder *fallback,
                                           struct dns_query *query, uint8_t *out, size_t *ret_len)
{
    query->servers.n = 0;
    if (!c)
        return responder_answer(fallback, query->message.data, query->message.len, query->tcp, out,
                                ret_len);
    return answer_container(c, fallback, query, out, ret_len);
}
