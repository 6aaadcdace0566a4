#include "api/dns/respond.h"

#include "api/dns/upstream.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

#include <string.h>

#define NO_EDE (-1)

struct responder {
    const struct respond_config *config;
    struct mapper *mapper;
    struct dns_nodes *nodes;
    struct answer_cache *cache;
    struct answers *soas[QUERY_NAME_DOMAINS_MAX];
    uint32_t serials[QUERY_NAME_DOMAINS_MAX];
    uint32_t rotation;
    /* valid from responder_begin() to responder_end() */
    struct mapper_ref mapping;
    bool readable, stale;
    kith_time now_us;
    uint8_t upstream_query[UPSTREAM_QUERY_MAX]; /* for RESPOND_RESOLVE */
    size_t upstream_len;
    struct respond_counts counts;
};

struct responder *responder_new(const struct respond_config *config)
{
    struct responder *r = mem_alloc(sizeof(*r));
    struct buf path = {0};

    r->config = config;
    buf_printf(&path, "%s/" LOOKUP_FILE_NAME, config->lookups);
    r->mapper = mapper_new(buf_cstr(&path));
    buf_deinit(&path);
    r->nodes = dns_nodes_new();
    r->cache = answer_cache_new(config->seed);
    return r;
}

void responder_free(struct responder *r)
{
    if (!r)
        return;
    answer_cache_free(r->cache);
    dns_nodes_free(r->nodes);
    mapper_free(r->mapper);
    for (size_t i = 0; i < QUERY_NAME_DOMAINS_MAX; i++)
        mem_free(r->soas[i]);
    mem_free(r);
}

void responder_begin(struct responder *r, kith_time now_us)
{
    r->now_us = now_us;
    r->readable = mapper_enter(r->mapper, /* hash= */ 0, &r->mapping) == 0;
    r->stale = false;
    if (!r->readable)
        return;
    dns_nodes_refresh(r->nodes, r->mapping.map, now_us);
    r->stale = r->mapping.age_us > RESPOND_STALE_US || dns_nodes_is_partitioned(r->nodes);
}

void responder_end(struct responder *r)
{
    if (r->readable)
        mapper_leave(r->mapper, &r->mapping);
    r->readable = false;
}

/* ---- answers ---- */

static size_t write_answer(struct responder *r, const struct question *q, struct answers *a,
                           struct answer_options *opts, uint8_t *out)
{
    if (r->config->forwards)
        opts->flags |= DNS_RA;
    size_t len = answers_write(out, q, a, opts);

    r->counts.rcodes[opts->rcode < DNS_RCODES ? opts->rcode : DNS_RCODES]++;
    if (out[2] & DNS_TC >> 8)
        r->counts.truncated++;
    return len;
}

static size_t write_error(struct responder *r, const struct question *q, enum dns_rcode rcode,
                          int ede, uint8_t *out)
{
    struct answer_options opts = {
        .rcode = rcode, .max_len = DNS_UDP_PLAIN, .ede = ede, .ttl_max_s = UINT32_MAX};

    return write_answer(r, q, /* a= */ NULL, &opts, out);
}

static const struct answers *soa_of(struct responder *r, unsigned domain)
{
    uint32_t serial = (uint32_t)lookup_get(&r->mapping.map->words[LOOKUP_AT_INDEX]);

    if (!r->soas[domain] || r->serials[domain] != serial) {
        mem_free(r->soas[domain]);
        r->soas[domain] = zone_build_soa(&r->config->zone, domain, serial);
        r->serials[domain] = serial;
    }
    return r->soas[domain];
}

struct found_records {
    enum dns_rcode rcode;
    struct answers *answers; /* NULL or empty: a negative answer */
    bool in_zone;            /* the next two fields are valid */
    unsigned domain;
    uint8_t domain_at;
};

static size_t write_found(struct responder *r, const struct question *q,
                          const struct found_records *f, bool tcp, uint8_t *out)
{
    bool has_records = f->answers && f->answers->records_n;
    struct answer_options opts = {
        .rcode = f->rcode,
        .flags = DNS_AA,
        .max_len = tcp ? DNS_MESSAGE_MAX : q->udp_size,
        .ede = r->stale ? ANSWER_EDE_STALE : NO_EDE,
        .ttl_max_s = r->stale ? RESPOND_STALE_TTL_S : UINT32_MAX,
        .authority = has_records || !f->in_zone ? NULL : soa_of(r, f->domain),
        .authority_at = f->domain_at,
    };

    if (r->stale)
        r->counts.stale++;
    return write_answer(r, q, f->answers, &opts, out);
}

static bool is_meta_type(uint16_t type)
{
    return (type >= DNS_META_FIRST && type <= DNS_META_LAST) || type == DNS_OPT || type == 0;
}

/* Returns 0, or an enum zone_result. Fills in `f` in both cases. */
static int lookup_in_zone(struct responder *r, const struct question *q,
                          const struct query_name *qname, struct found_records *f,
                          struct zone_answer *found)
{
    int problem =
        zone_lookup(found, &r->config->zone, r->mapping.map, r->nodes, q, qname, r->rotation++);

    *f = (struct found_records){.rcode = problem == ZONE_ABSENT ? DNS_NXDOMAIN : DNS_NOERROR,
                                .answers = problem ? NULL : found->answers,
                                .in_zone = true,
                                .domain = qname->domain,
                                .domain_at = qname->domain_at};
    r->counts.built++;
    return problem;
}

/* For these kinds, a name that is not found gets NXDOMAIN. */
static bool is_authoritative(enum query_name_kind kind)
{
    return kind != QUERY_NAME_EXTERNAL && kind != QUERY_NAME_REVERSE && kind != QUERY_NAME_NETWORK;
}

static enum respond_verdict answer_uncached(struct responder *r, const struct question *q, bool tcp,
                                            uint8_t *out, size_t *ret_len)
{
    const struct zone_config *zone = &r->config->zone;
    struct query_name qname = query_name_parse(q, zone->domains, zone->domains_n);
    struct zone_answer found = {0};
    struct found_records f = {0};
    bool may_forward = r->config->forwards && q->flags & DNS_RD;
    int problem = ZONE_ABSENT;

    if (qname.kind != QUERY_NAME_EXTERNAL && !r->readable) {
        *ret_len = write_error(r, q, DNS_SERVFAIL, ANSWER_EDE_NOT_READY, out);
        return RESPOND_ANSWER;
    }
    if (qname.kind != QUERY_NAME_EXTERNAL)
        problem = lookup_in_zone(r, q, &qname, &f, &found);
    if (problem == ZONE_UNREADABLE) {
        may_forward = false;
        *ret_len = write_error(r, q, DNS_SERVFAIL, NO_EDE, out);
    } else if (problem && !is_authoritative(qname.kind)) {
        /* This includes reverse lookups of addresses that belong to no member. */
        if (!may_forward)
            *ret_len = write_error(r, q, DNS_REFUSED, ANSWER_EDE_NOT_AUTHORITATIVE, out);
    } else {
        may_forward = false;
        *ret_len = write_found(r, q, &f, tcp, out);
    }
    bool resolves = !problem && found.alias_len && r->config->forwards;

    if (resolves)
        r->upstream_len =
            upstream_build_query(r->upstream_query, q, bytes_of(found.alias, found.alias_len));
    if (!problem && !resolves && found.watch_word)
        (void)answer_cache_put(r->cache, q, r->mapping.map, &found, &qname, r->now_us);
    else
        mem_free(found.answers);
    if (resolves)
        return RESPOND_RESOLVE;
    return problem && may_forward ? RESPOND_FORWARD : RESPOND_ANSWER;
}

static enum respond_verdict answer_question(struct responder *r, const struct question *q, bool tcp,
                                            uint8_t *out, size_t *ret_len)
{
    struct cached_answer *hit =
        r->readable ? answer_cache_find(r->cache, q, r->mapping.map, r->now_us) : NULL;

    if (!hit)
        return answer_uncached(r, q, tcp, out, ret_len);
    r->counts.cached++;
    struct found_records f = {.answers = hit->answers,
                              .in_zone = true,
                              .domain = hit->domain,
                              .domain_at = hit->domain_at};

    *ret_len = write_found(r, q, &f, tcp, out);
    return RESPOND_ANSWER;
}

enum respond_verdict responder_answer(struct responder *r, const uint8_t *query, size_t size,
                                      bool tcp, uint8_t *out, size_t *ret_len)
{
    struct question q;

    switch (question_read(&q, query, size)) {
    case QUESTION_IGNORED:
        r->counts.ignored++;
        return RESPOND_NOTHING;
    case QUESTION_BROKEN:
        *ret_len = write_error(r, &q, DNS_FORMERR, NO_EDE, out);
        return RESPOND_ANSWER;
    case QUESTION_UNSUPPORTED:
        *ret_len = write_error(r, &q, DNS_NOTIMP, NO_EDE, out);
        return RESPOND_ANSWER;
    default:
        break;
    }
    if (q.version)
        *ret_len = write_error(r, &q, DNS_BADVERS, NO_EDE, out);
    else if (is_meta_type(q.type))
        *ret_len = write_error(r, &q, DNS_NOTIMP, NO_EDE, out);
    else if (q.class != DNS_IN && q.class != DNS_CLASS_ANY)
        *ret_len = write_error(r, &q, DNS_REFUSED, ANSWER_EDE_NOT_AUTHORITATIVE, out);
    else
        return answer_question(r, &q, tcp, out, ret_len);
    return RESPOND_ANSWER;
}

struct bytes responder_upstream_query(const struct responder *r)
{
    return bytes_of(r->upstream_query, r->upstream_len);
}

size_t responder_on_upstream(struct responder *r, struct bytes query, struct bytes upstream,
                             bool tcp, uint8_t *out)
{
    const struct zone_config *zone = &r->config->zone;
    struct question q;
    size_t len = 0;

    if (question_read(&q, query.data, query.len) != 0)
        return 0;
    if (!r->readable)
        return write_error(r, &q, DNS_SERVFAIL, ANSWER_EDE_NOT_READY, out);
    struct query_name qname = query_name_parse(&q, zone->domains, zone->domains_n);
    struct answers_draft *draft = answers_begin(zone->ttl_s);
    bool good = upstream_read(draft, &q, upstream, zone->ttl_s);
    struct answers *answers = answers_end(draft, /* ordered= */ false);

    if (good)
        len = write_found(r, &q,
                          &(struct found_records){.answers = answers,
                                                  .in_zone = true,
                                                  .domain = qname.domain,
                                                  .domain_at = qname.domain_at},
                          tcp, out);
    else /* fall back to the CNAME, which the client may be able to resolve */
        (void)responder_answer(r, query.data, query.len, tcp, out, &len);
    mem_free(answers);
    return len;
}

/* Writes a response without records. Returns 0 if the query cannot be parsed. */
static size_t answer_empty(struct responder *r, const uint8_t *query, size_t size,
                           enum dns_rcode rcode, uint16_t flags, uint8_t *out)
{
    struct question q;
    struct answer_options opts = {.rcode = rcode,
                                  .flags = flags,
                                  .max_len = DNS_UDP_PLAIN,
                                  .ede = NO_EDE,
                                  .ttl_max_s = UINT32_MAX};

    if (question_read(&q, query, size) != 0)
        return 0;
    return write_answer(r, &q, /* a= */ NULL, &opts, out);
}

size_t responder_truncate(struct responder *r, const uint8_t *query, size_t size, uint8_t *out)
{
    return answer_empty(r, query, size, DNS_NOERROR, DNS_TC, out);
}

size_t responder_fail(struct responder *r, const uint8_t *query, size_t size, uint8_t *out)
{
    return answer_empty(r, query, size, DNS_SERVFAIL, 0, out);
}

const struct respond_counts *responder_counts(const struct responder *r)
{
    return &r->counts;
}
