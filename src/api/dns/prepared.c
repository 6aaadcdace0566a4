#include "api/dns/prepared.h"

#include "api/dns/records.h"
#include "api/query/query.h"
#include "daemon/store/lookup_read.h"

#include <stdio.h>
#include <string.h>

#define DEFAULT_NAMESPACE "default"

static bool read_query(const struct lookup_map *map, struct bytes name, struct arena *mem,
                       struct prepared_query *ret)
{
    struct lookup_service row;
    struct wire_error err;

    if (lookup_read_service(map, bytes_str(LOOKUP_QUERIES), name, mem, &row) != 0)
        return false;
    for (uint32_t i = 0; i < row.meta_n; i++) {
        if (bytes_equal_str(row.meta[i].key, LOOKUP_QUERIES))
            return prepared_query_decode(ret, row.meta[i].value, mem, &err) == 0;
    }
    return false;
}

/* Finds the query with this exact name, or else the template with the longest matching prefix. */
static bool find_query(const struct lookup_map *map, struct bytes name, struct arena *mem,
                       struct prepared_query *ret)
{
    struct bytes row_name =
        bytes_str(arena_printf(mem, LOOKUP_QUERY_MARK BYTES_FMT, BYTES_ARG(name)));

    for (size_t len = row_name.len; len > 0; len--) {
        if (len <= LOOKUP_NAME_MAX && read_query(map, bytes_of(row_name.data, len), mem, ret) &&
            (len == row_name.len || ret->template))
            return true;
    }
    return false;
}

struct query_run {
    const struct zone_config *config;
    const struct domain *domain;
    const struct prepared_query *query;
    struct answers_draft *draft;
    uint16_t type;
    bool has_ip;
    struct records_name alias; /* the first endpoint address that is a host name; len 0: none */
};

static void add_endpoint(struct query_run *run, const struct lookup_endpoint *e, struct arena *mem)
{
    uint8_t literal[sizeof(struct in6_addr)];
    struct records_target target = {.addr = arena_str(mem, e->addr),
                                    .literal = literal,
                                    .port = e->port,
                                    .weight = e->weight,
                                    .distance_us = e->rtt_us};

    target.family = records_read_address(target.addr, literal);
    run->has_ip = run->has_ip || target.family != AF_UNSPEC;
    if (run->type == DNS_SRV)
        records_add_srv(run->draft, run->domain, run->query->near || run->config->near, &target);
    else if (target.family == AF_UNSPEC && !run->alias.len)
        (void)records_parse_name(&run->alias, target.addr);
    else if (target.family == (run->type == DNS_AAAA ? AF_INET6 : AF_INET))
        (void)answers_add_address(run->draft, target.family, literal);
}

/* Adds the records of the service's endpoints that match the query. Returns the number of matches. */
static uint32_t add_service_records(struct query_run *run, const struct lookup_map *map,
                                    struct bytes service, struct arena *mem)
{
    struct lookup_service s;
    uint32_t n = 0;

    if (lookup_read_service(map, bytes_str(DEFAULT_NAMESPACE), service, mem, &s) != 0)
        return 0;
    for (uint32_t i = 0; i < s.endpoints_n && n < ZONE_ENDPOINTS_MAX; i++) {
        const struct lookup_endpoint *e = &s.endpoints[i];
        struct lookup_member node;
        bool known = run->query->node_meta_n && lookup_read_member(map, &e->node, mem, &node) == 0;

        if (!query_selects(run->query, &s, e, known ? &node : NULL))
            continue;
        add_endpoint(run, e, mem);
        n++;
    }
    return n;
}

static void execute_query(struct zone_answer *ret, struct query_run *run,
                          const struct lookup_map *map, uint32_t rotation, struct arena *mem)
{
    const struct prepared_query *q = run->query;
    bool ordered = q->near || run->config->near;
    uint32_t next = 0;

    run->draft = answers_begin(q->ttl_ms ? q->ttl_ms / 1000 : run->config->ttl_s);
    if (run->type == DNS_ANY)
        answers_add_hinfo(run->draft);
    if (run->type == DNS_A || run->type == DNS_AAAA || run->type == DNS_SRV) {
        uint32_t n = add_service_records(run, map, q->service, mem);

        while (n == 0 && next < q->failover_n)
            n = add_service_records(run, map, q->failover[next++], mem);
    }
    if (run->alias.len && !run->has_ip) {
        answers_set_ttl(run->draft, 0); /* a CNAME must not be cached: see add_alias() in zone.c */
        answers_add_name(run->draft, DNS_CNAME, records_name_bytes(&run->alias));
        memcpy(ret->alias, run->alias.bytes, run->alias.len);
        ret->alias_len = run->alias.len;
    }
    ret->answers = answers_end(run->draft, ordered);
    if (ret->answers->records_n)
        ret->answers->rotation = rotation % ret->answers->records_n;
}

int prepared_lookup(struct zone_answer *ret, const struct zone_config *config,
                    const struct lookup_map *map, uint16_t type, const struct query_name *qname,
                    uint32_t rotation)
{
    char dotted[DNS_NAME_MAX];
    struct bytes name = bytes_of(dotted, query_name_dotted(dotted, sizeof(dotted), qname->name));
    struct prepared_query stored;
    struct arena mem = {0};
    bool found = find_query(map, name, &mem, &stored);

    if (found) {
        struct prepared_query q = query_expand(&stored, name, &mem);
        struct query_run run = {
            .config = config, .domain = &config->domains[qname->domain], .query = &q, .type = type};

        execute_query(ret, &run, map, rotation, &mem);
    }
    arena_deinit(&mem);
    return found ? 0 : ZONE_ABSENT;
}
