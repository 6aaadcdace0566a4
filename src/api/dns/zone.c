#include "api/dns/zone.h"

#include "api/dns/prepared.h"
#include "api/dns/query_name.h"
#include "api/dns/records.h"
#include "core/wire/shown.h"
#include "daemon/store/lookup_map.h"
#include "daemon/store/lookup_read.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <string.h>

#define DEFAULT_NAMESPACE "default"
#define MEMBERS_MAX       16 /* per name or address in an answer */
#define TEXTS_MAX         (8 + LOOKUP_TAGS_MAX)

/* ---- services ---- */

struct zone_query { /* for one name and type */
    const struct zone_config *config;
    const struct query_name *qname;
    uint16_t type;
    struct answers_draft *draft;
    bool matched;              /* an endpoint matched, with any kind of address */
    bool has_ip;               /* a matching endpoint has an IP address */
    struct records_name alias; /* the first endpoint address that is a host name; len 0: none */
};

struct endpoint_copy {
    struct {
        char addr[lookup_buffer_size(LOOKUP_ADDR_MAX)];
        char port_name[lookup_buffer_size(LOOKUP_NAME_MAX)];
        char node_name[lookup_buffer_size(LOOKUP_NAME_MAX)];
    } text;
    int family;
    uint8_t addr[sizeof(struct in6_addr)];
};

/* ---- names in the lookup file ---- */

#define ZONE_NAME_SPACE "default"
#define ZONE_NAME_MAX   (2 * DNS_LABEL_MAX + 1)

/* Returns the queried service's name in the lookup file: NAME, or NAME@CLUSTER for a service of another cluster. The
 * result points into the question or into `storage`. */
static struct lookup_name to_lookup_name(const struct query_name *qname,
                                         char storage[ZONE_NAME_MAX])
{
    struct query_name_text name = qname->name;

    if (qname->cluster.len) {
        memcpy(storage, name.text, name.len);
        storage[name.len] = '@';
        memcpy(storage + name.len + 1, qname->cluster.text, qname->cluster.len);
        name = (struct query_name_text){storage, name.len + 1 + qname->cluster.len};
    }
    return lookup_name(ZONE_NAME_SPACE, strlen(ZONE_NAME_SPACE), name.text, name.len);
}

/* True if the queried remote cluster is known, which means that the row @CLUSTER exists
 * (core/control/endpoints/remote_lookup.h). */
static bool is_cluster_known(const struct lookup_map *map, const struct query_name *qname)
{
    struct query_name bare = {.name = {"", 0}, .cluster = qname->cluster};
    char storage[ZONE_NAME_MAX];
    struct lookup_name name = to_lookup_name(&bare, storage);
    struct lookup_row_ref row;

    return lookup_find(map, &name, &row) == 0 && !row.gone;
}

/* ---- service records ---- */

static bool matches_tag(const struct query_name *qname, const struct lookup_row_ref *row,
                        const struct lookup_endpoint_ref *e)
{
    struct query_name_text tag = qname->tag;

    return tag.len == 0 || lookup_has_tag(row, e, tag.text, tag.len) ||
           (qname->tag_or_port && lookup_text_equals(row, e->port_name, tag.text, tag.len));
}

static void add_srv(struct zone_query *zq, const struct lookup_endpoint_ref *e,
                    const struct endpoint_copy *copy)
{
    const struct records_target target = {.addr = copy->text.addr,
                                          .family = copy->family,
                                          .literal = copy->addr,
                                          .port = e->port,
                                          .weight = e->weight,
                                          .distance_us = e->distance_us};

    records_add_srv(zq->draft, &zq->config->domains[zq->qname->domain], zq->config->near, &target);
}

/* Appends up to `max` "tag=" strings to `out`, and their end offsets to `ends`. Returns their count. */
static size_t add_tags(struct buf *out, uint16_t *ends, size_t max,
                       const struct lookup_row_ref *row, const struct lookup_endpoint_ref *e)
{
    char tag[lookup_buffer_size(UINT8_MAX)];
    uint64_t at = e->tags_at;
    size_t n = 0;

    for (; n < e->tags_n && n < max; n++) {
        if (!lookup_in_bounds(row, at, 1))
            break;
        uint8_t len = (uint8_t)lookup_get(&row->at[at]);

        if (!lookup_copy_text(row, (struct lookup_text_ref){(uint32_t)at + 1, len}, tag))
            break;
        at += 1 + lookup_words_of(len);
        buf_printf(out, "tag=%s", tag);
        ends[n] = (uint16_t)out->len;
    }
    return n;
}

static void add_texts(struct answers_draft *draft, const struct buf *text, const uint16_t *ends,
                      size_t n)
{
    struct bytes texts[TEXTS_MAX];

    for (size_t i = 0; i < n; i++) {
        size_t from = i ? ends[i - 1] : 0;

        texts[i] = bytes_of(text->data + from, ends[i] - from);
    }
    answers_add_texts(draft, texts, n);
}

static void add_txt(struct zone_query *zq, const struct lookup_row_ref *row,
                    const struct lookup_endpoint_ref *e, const struct endpoint_copy *copy)
{
    struct buf out = {0};
    uint16_t ends[TEXTS_MAX];
    size_t n = 0;
    struct ulid id;

    lookup_copy_id(e, LOOKUP_ENDPOINT_INSTANCE, id.b);
    buf_printf(&out, "instance=%s", ulid_text(&id).s);
    ends[n++] = (uint16_t)out.len;
    buf_printf(&out, "node=%s", copy->text.node_name);
    ends[n++] = (uint16_t)out.len;
    buf_printf(&out, "addr=%s", copy->text.addr);
    ends[n++] = (uint16_t)out.len;
    if (e->port) {
        buf_printf(&out, "port=%u", e->port);
        ends[n++] = (uint16_t)out.len;
        buf_printf(&out, "port_name=%s", copy->text.port_name);
        ends[n++] = (uint16_t)out.len;
    }
    n += add_tags(&out, ends + n, LOOKUP_TAGS_MAX, row, e);
    add_texts(zq->draft, &out, ends, n);
    buf_deinit(&out);
}

/* Returns false if the row is torn by a concurrent write, or damaged. */
static bool add_endpoint(struct zone_query *zq, const struct lookup_row_ref *row,
                         const struct lookup_endpoint_ref *e)
{
    struct endpoint_copy copy = {.family = AF_UNSPEC};

    if (!lookup_copy_text(row, e->addr, copy.text.addr) ||
        !lookup_copy_text(row, e->port_name, copy.text.port_name) ||
        !lookup_copy_text(row, e->node_name, copy.text.node_name))
        return false;
    copy.family = records_read_address(copy.text.addr, copy.addr);
    if (zq->type == DNS_SRV)
        add_srv(zq, e, &copy);
    else if (zq->type == DNS_TXT)
        add_txt(zq, row, e, &copy);
    else if (copy.family == AF_UNSPEC && zq->alias.len == 0)
        (void)records_parse_name(&zq->alias, copy.text.addr);
    else if (copy.family == (zq->type == DNS_AAAA ? AF_INET6 : AF_INET))
        (void)answers_add_address(zq->draft, copy.family, copy.addr);
    zq->has_ip = zq->has_ip || copy.family != AF_UNSPEC;
    return true;
}

static bool is_service_type(uint16_t type)
{
    return type == DNS_A || type == DNS_AAAA || type == DNS_SRV || type == DNS_TXT;
}

/* Returns 0 or LOOKUP_TORN. */
static int add_endpoints(struct zone_query *zq, const struct lookup_row_ref *row, uint32_t rotation)
{
    uint32_t n = row->endpoints < ZONE_ENDPOINTS_MAX ? row->endpoints : ZONE_ENDPOINTS_MAX;
    /* Rotate through the endpoints of a very large service, unless the nearest are wanted. */
    uint64_t from = n < row->endpoints && !zq->config->near ? (uint64_t)rotation * n : 0;

    for (uint32_t i = 0; i < n; i++) {
        struct lookup_endpoint_ref e;

        if (!lookup_endpoint(row, (uint32_t)((from + i) % row->endpoints), &e))
            return LOOKUP_TORN;
        if (!matches_tag(zq->qname, row, &e))
            continue;
        zq->matched = true;
        /* For other types, a match only decides between NODATA and NXDOMAIN. */
        if (is_service_type(zq->type) && !add_endpoint(zq, row, &e))
            return LOOKUP_TORN;
    }
    return 0;
}

/* Adds a CNAME if the service has a host name but no IP address. Its TTL is 0 because a CNAME applies to all types:
 * a resolver that cached it would miss the name's SRV records. */
static void add_alias(struct zone_query *zq, struct zone_answer *ret)
{
    ret->alias_len = 0;
    if (!zq->alias.len || zq->has_ip || (zq->type != DNS_A && zq->type != DNS_AAAA))
        return;
    answers_set_ttl(zq->draft, 0);
    answers_add_name(zq->draft, DNS_CNAME, records_name_bytes(&zq->alias));
    memcpy(ret->alias, zq->alias.bytes, zq->alias.len);
    ret->alias_len = zq->alias.len;
}

/* One attempt to read the row. Returns 0, or an enum lookup_problem. */
static int read_row(struct zone_answer *ret, struct zone_query *zq, struct lookup_row_ref *row,
                    uint32_t rotation)
{
    int problem = 0;

    zq->draft = answers_begin(zq->config->ttl_s);
    zq->matched = zq->has_ip = false;
    zq->alias.len = 0;
    if (zq->type == DNS_ANY)
        answers_add_hinfo(zq->draft);
    if (is_service_type(zq->type) || zq->qname->tag.len) {
        problem = add_endpoints(zq, row, rotation);
        add_alias(zq, ret);
    }
    ret->partial = row->endpoints > ZONE_ENDPOINTS_MAX;
    ret->answers = answers_end(zq->draft, zq->config->near);
    return problem;
}

static int read_row_consistent(struct zone_answer *ret, struct zone_query *zq,
                               const struct lookup_map *map, const struct lookup_name *name,
                               uint32_t rotation)
{
    struct lookup_row_ref row;
    int problem;

    do {
        mem_free(ret->answers);
        ret->answers = NULL;
        problem = lookup_find(map, name, &row);
        if (problem)
            return problem == LOOKUP_NO_ROW ? ZONE_ABSENT : ZONE_UNREADABLE;
        if (!row.gone)
            problem = read_row(ret, zq, &row, rotation);
    } while (!lookup_is_unchanged(&row));
    if (problem)
        return ZONE_UNREADABLE;
    return row.gone || (zq->qname->tag.len && !zq->matched) ? ZONE_ABSENT : 0;
}

/* Points `text` at the label in its original case. Returns false if that equals the lower-case form. */
static bool restore_case(struct query_name_text *text, const struct question *q)
{
    if (text->len == 0)
        return false;
    size_t from = (size_t)((const uint8_t *)text->text - q->lower);
    const char *original = (const char *)q->message + DNS_HEADER + from;
    bool differs = memcmp(original, text->text, text->len) != 0;

    text->text = original;
    return differs;
}

static int answer_service(struct zone_answer *ret, struct zone_query *zq,
                          const struct lookup_map *map, const struct question *q, uint32_t rotation)
{
    char storage[ZONE_NAME_MAX];
    struct lookup_name name = to_lookup_name(zq->qname, storage);
    const uint64_t *word = lookup_watch_word(map, &name);

    /* Read the watch word before the row, so that any later change invalidates the answer. */
    ret->watch_value = lookup_get_acquire(word);
    int r = read_row_consistent(ret, zq, map, &name, rotation);
    struct query_name other = *zq->qname;
    bool name_differs = restore_case(&other.name, q), tag_differs = restore_case(&other.tag, q);

    /* Do not cache other types: there are too many, and services have no such records. */
    ret->watch_word = r == 0 && is_service_type(zq->type) ? word : NULL;
    if (r != ZONE_ABSENT || (!name_differs && !tag_differs))
        return r;
    /* Names and tags are mostly lower case, but retry with the query's original case. */
    struct zone_query again = *zq;

    again.qname = &other;
    name = to_lookup_name(&other, storage);
    return read_row_consistent(ret, &again, map, &name, rotation);
}

/* ---- members ---- */

static void add_member_txt(struct answers_draft *draft, const struct lookup_member *m)
{
    struct buf out = {0};
    uint16_t ends[TEXTS_MAX];
    size_t n = 0;

    buf_printf(&out, "id=%s", ulid_text(&m->id).s);
    ends[n++] = (uint16_t)out.len;
    buf_printf(&out, "name=" BYTES_FMT, BYTES_ARG(m->name));
    ends[n++] = (uint16_t)out.len;
    buf_printf(&out, "state=%s", member_state_label(m->state, m->restarting));
    ends[n++] = (uint16_t)out.len;
    for (uint32_t i = 0; i < m->tags_n && n < TEXTS_MAX; i++) {
        buf_printf(&out, BYTES_FMT "=" BYTES_FMT, BYTES_ARG(m->tags[i].key),
                   BYTES_ARG(m->tags[i].value));
        ends[n++] = (uint16_t)out.len;
    }
    add_texts(draft, &out, ends, n);
    buf_deinit(&out);
}

static int answer_node(struct zone_answer *ret, const struct zone_query *zq,
                       const struct dns_nodes *nodes)
{
    const struct lookup_member *found[MEMBERS_MAX];
    char dotted[MEMBER_ROW_NAME_MAX];
    struct bytes name =
        bytes_of(dotted, query_name_dotted(dotted, sizeof(dotted), zq->qname->name));
    size_t n = dns_nodes_find_by_name(nodes, name, found, MEMBERS_MAX);
    struct answers_draft *draft = answers_begin(zq->config->ttl_s);

    if (zq->type == DNS_ANY && n)
        answers_add_hinfo(draft);
    for (size_t i = 0; i < n; i++) {
        uint8_t addr[sizeof(struct in6_addr)];
        char host[LOOKUP_ADDR_MAX + 1];

        snprintf(host, sizeof(host), BYTES_FMT, BYTES_ARG(found[i]->host));
        int family = records_read_address(host, addr);

        if (zq->type == DNS_TXT)
            add_member_txt(draft, found[i]);
        else if (family != AF_UNSPEC && zq->type == (family == AF_INET6 ? DNS_AAAA : DNS_A))
            answers_add_address(draft, family, addr);
    }
    ret->answers = answers_end(draft, /* ordered= */ false);
    return n || (name.len && dns_nodes_has_suffix(nodes, name)) ? 0 : ZONE_ABSENT;
}

static int answer_reverse(struct zone_answer *ret, const struct zone_query *zq,
                          const struct dns_nodes *nodes)
{
    const struct lookup_member *found[MEMBERS_MAX];
    size_t n =
        dns_nodes_find_by_addr(nodes, zq->qname->family, &zq->qname->addr, found, MEMBERS_MAX);
    struct answers_draft *draft = answers_begin(zq->config->ttl_s);

    for (size_t i = 0; i < n; i++) {
        struct records_name name;

        if (zq->type == DNS_PTR &&
            records_build_name(&name, &zq->config->domains[0], (const char *)found[i]->name.data,
                               found[i]->name.len, "node"))
            answers_add_name(draft, DNS_PTR, records_name_bytes(&name));
    }
    ret->answers = answers_end(draft, /* ordered= */ false);
    return n ? 0 : ZONE_ABSENT;
}

/* ---- the mesh ---- */

/* Parses the mesh address, such as "127.77.1.2:5480", from the service's meta. */
static bool read_mesh(const struct lookup_service *s, struct records_target *ret,
                      char text[LOOKUP_ADDR_MAX], uint8_t literal[sizeof(struct in6_addr)])
{
    for (uint32_t i = 0; i < s->meta_n; i++) {
        unsigned port;

        if (!bytes_equal_str(s->meta[i].key, LOOKUP_META_MESH))
            continue;
        snprintf(text, LOOKUP_ADDR_MAX, BYTES_FMT, BYTES_ARG(s->meta[i].value));
        char *colon = strchr(text, ':');

        if (!colon || sscanf(colon + 1, "%u", &port) != 1)
            return false;
        *colon = '\0';
        *ret = (struct records_target){.addr = text,
                                       .family = records_read_address(text, literal),
                                       .literal = literal,
                                       .port = (uint16_t)port,
                                       .weight = LOOKUP_WEIGHT};
        return ret->family == AF_INET;
    }
    return false;
}

static int answer_mesh(struct zone_answer *ret, const struct zone_query *zq,
                       const struct lookup_map *map)
{
    struct bytes name = bytes_of(zq->qname->name.text, zq->qname->name.len);
    uint8_t literal[sizeof(struct in6_addr)];
    char text[LOOKUP_ADDR_MAX];
    struct records_target target;
    struct lookup_service row;
    struct arena mem = {0};
    int problem = lookup_read_service(map, bytes_str(DEFAULT_NAMESPACE), name, &mem, &row);
    bool found = problem == 0 && !row.gone && read_mesh(&row, &target, text, literal);

    if (found) {
        struct answers_draft *draft = answers_begin(zq->config->ttl_s);

        if (zq->type == DNS_A)
            answers_add_address(draft, target.family, target.literal);
        else if (zq->type == DNS_SRV)
            records_add_srv(draft, &zq->config->domains[zq->qname->domain], /* near= */ false,
                            &target);
        else if (zq->type == DNS_ANY)
            answers_add_hinfo(draft);
        ret->answers = answers_end(draft, /* ordered= */ true);
    }
    arena_deinit(&mem);
    return found ? 0 : problem == LOOKUP_TORN ? ZONE_UNREADABLE : ZONE_ABSENT;
}

/* ---- the zone itself ---- */

static void add_soa(struct answers_draft *draft, const struct zone_config *config, unsigned domain,
                    uint32_t serial)
{
    struct records_name server, mail;

    if (records_build_name(&server, &config->domains[domain], "ns", 2, /* parent= */ NULL) &&
        records_build_name(&mail, &config->domains[domain], "hostmaster", 10, /* parent= */ NULL))
        answers_add_soa(draft, records_name_bytes(&server), records_name_bytes(&mail), serial,
                        config->negative_ttl_s);
}

struct answers *zone_build_soa(const struct zone_config *config, unsigned domain, uint32_t serial)
{
    struct answers_draft *draft = answers_begin(config->negative_ttl_s);

    add_soa(draft, config, domain, serial);
    return answers_end(draft, /* ordered= */ true);
}

static uint32_t serial_of(const struct lookup_map *map)
{
    return (uint32_t)lookup_get(&map->words[LOOKUP_AT_INDEX]);
}

static void answer_apex(struct zone_answer *ret, const struct zone_query *zq,
                        const struct lookup_map *map)
{
    const struct zone_config *config = zq->config;
    struct answers_draft *draft = answers_begin(config->ttl_s);
    struct records_name server;

    if (zq->type == DNS_SOA)
        add_soa(draft, config, zq->qname->domain, serial_of(map));
    else if (zq->type == DNS_NS && records_build_name(&server, &config->domains[zq->qname->domain],
                                                      "ns", 2, /* parent= */ NULL))
        answers_add_name(draft, DNS_NS, records_name_bytes(&server));
    else if (zq->type == DNS_ANY)
        answers_add_hinfo(draft);
    ret->answers = answers_end(draft, /* ordered= */ true);
}

static void answer_with_address(struct zone_answer *ret, const struct zone_query *zq, int family,
                                const void *addr)
{
    struct answers_draft *draft = answers_begin(zq->config->ttl_s);

    if (family != AF_UNSPEC && zq->type == (family == AF_INET6 ? DNS_AAAA : DNS_A))
        answers_add_address(draft, family, addr);
    else if (zq->type == DNS_ANY)
        answers_add_hinfo(draft);
    ret->answers = answers_end(draft, /* ordered= */ true);
}

int zone_lookup(struct zone_answer *ret, const struct zone_config *config,
                const struct lookup_map *map, const struct dns_nodes *nodes,
                const struct question *q, const struct query_name *qname, uint32_t rotation)
{
    struct zone_query zq = {.config = config, .qname = qname, .type = q->type};
    int problem;

    *ret = (struct zone_answer){0};
    switch (qname->kind) {
    case QUERY_NAME_ZONE:
        answer_apex(ret, &zq, map);
        return 0;
    case QUERY_NAME_DIRECTORY:
        answer_with_address(ret, &zq, AF_UNSPEC, /* addr= */ NULL);
        return 0;
    case QUERY_NAME_SERVER:
        answer_with_address(ret, &zq, config->family, config->addr);
        return 0;
    case QUERY_NAME_ADDRESS:
        answer_with_address(ret, &zq, qname->family, &qname->addr);
        return 0;
    case QUERY_NAME_CLUSTER:
        if (!is_cluster_known(map, qname))
            return ZONE_ABSENT;
        answer_with_address(ret, &zq, AF_UNSPEC, /* addr= */ NULL);
        return 0;
    case QUERY_NAME_SERVICE:
        problem = answer_service(ret, &zq, map, q, rotation);
        /* A name such as _tcp.service.DOMAIN may be an empty non-terminal. */
        return problem == ZONE_ABSENT && qname->tag.len == 0 && qname->name.text[0] == '_'
                   ? 0
                   : problem;
    case QUERY_NAME_QUERY:
        return prepared_lookup(ret, config, map, q->type, qname, rotation);
    case QUERY_NAME_MESH:
        return answer_mesh(ret, &zq, map);
    case QUERY_NAME_NODE:
        return answer_node(ret, &zq, nodes);
    case QUERY_NAME_NETWORK:
        return dns_nodes_has_network(nodes, qname->family, &qname->addr, qname->bits) ? 0
                                                                                      : ZONE_ABSENT;
    case QUERY_NAME_REVERSE:
        return answer_reverse(ret, &zq, nodes);
    case QUERY_NAME_EXTERNAL:
    case QUERY_NAME_INVALID:
        break;
    }
    return ZONE_ABSENT;
}
