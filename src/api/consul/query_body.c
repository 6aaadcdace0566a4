#include "api/consul/query_body.h"

#include "api/consul/consul_json.h"
#include "api/query/query.h"

#include <string.h>

static bool is_given(const json_t *value)
{
    return value && !json_is_false(value) &&
           !(json_is_string(value) && !json_string_length(value)) &&
           !(json_is_array(value) && !json_array_size(value));
}

static int parse_strings(struct consul_reader *r, json_t *object, const char *name, size_t max,
                         const struct bytes **ret, uint32_t *ret_n)
{
    json_t *list = consul_get_field(object, name);
    size_t n = json_array_size(list);

    if (!list)
        return 0;
    if (!json_is_array(list) || n > PREPARED_QUERY_TAGS_MAX_ITEMS)
        return consul_refuse(r, "Tags and Datacenters must be lists of up to 16 strings");
    struct bytes *texts = arena_array(r->mem, n, sizeof(*texts));

    for (size_t i = 0; i < n; i++) {
        if (consul_read_text(r, json_array_get(list, i), max, &texts[i]))
            return 1;
    }
    *ret = texts;
    *ret_n = (uint32_t)n;
    return 0;
}

static int parse_pairs(struct consul_reader *r, json_t *object, const char *name,
                       const struct pair **ret, uint32_t *ret_n)
{
    json_t *from = consul_get_field(object, name), *value;
    const char *key;

    if (!from)
        return 0;
    if (!json_is_object(from) || json_object_size(from) > PREPARED_QUERY_NODE_META_MAX_ITEMS)
        return consul_refuse(r, "NodeMeta and ServiceMeta must be objects of up to 16 strings");
    struct pair *pairs = arena_array(r->mem, json_object_size(from), sizeof(*pairs));

    json_object_foreach(from, key, value)
    {
        struct pair *p = &pairs[*ret_n];

        p->key = arena_bytes(r->mem, bytes_str(key));
        if (!p->key.len || p->key.len > PAIR_KEY_MAX ||
            consul_read_text(r, value, PAIR_VALUE_MAX, &p->value))
            return consul_refuse(r, "a name of NodeMeta or ServiceMeta is too long, or empty");
        ++*ret_n;
    }
    *ret = pairs;
    return 0;
}

/* {"Targets": [{"Service": "other"}]} is a Kith extension: it fails over to other services, whereas Consul fails
 * over to other datacenters. */
static int parse_targets(struct consul_reader *r, json_t *failover, struct prepared_query *ret)
{
    json_t *list = consul_get_field(failover, "Targets");
    size_t n = json_array_size(list);
    struct bytes *services = arena_array(r->mem, n, sizeof(*services));

    if (n > PREPARED_QUERY_FAILOVER_MAX_ITEMS)
        return consul_refuse(r, "Failover can have at most 16 Targets");
    for (size_t i = 0; i < n; i++) {
        json_t *target = json_array_get(list, i);

        if (!consul_get_field(target, "Service"))
            return consul_refuse(r, "a Target of Failover must name a Service");
        if (consul_read_member(r, target, "Service", PREPARED_QUERY_FAILOVER_MAX, &services[i]))
            return 1;
    }
    ret->failover = services;
    ret->failover_n = (uint32_t)n;
    return 0;
}

static int parse_failover(struct consul_reader *r, json_t *service, struct prepared_query *ret)
{
    json_t *failover = consul_get_field(service, "Failover");
    uint64_t nearest = 0;

    if (!failover)
        return 0;
    if (consul_read_unsigned(r, failover, "NearestN", &nearest) ||
        parse_strings(r, failover, "Datacenters", PREPARED_QUERY_DATACENTERS_MAX, &ret->datacenters,
                      &ret->datacenters_n) ||
        parse_targets(r, failover, ret))
        return 1;
    ret->nearest_n = (uint32_t)(nearest < UINT32_MAX ? nearest : UINT32_MAX);
    return 0;
}

static int parse_near(struct consul_reader *r, json_t *service, struct prepared_query *ret)
{
    struct bytes near = {0};

    if (consul_read_member(r, service, "Near", 64, &near))
        return 1;
    if (near.len && !bytes_equal_str(near, "_agent") && !bytes_equal_str(near, "_ip"))
        return consul_refuse(r, "Near must be _agent: distances from other nodes are not known");
    ret->near = near.len > 0;
    return 0;
}

static int parse_service(struct consul_reader *r, json_t *query, struct prepared_query *ret)
{
    json_t *service = consul_get_field(query, "Service");

    if (!json_is_object(service))
        return consul_refuse(r, "a query needs a Service: {\"Service\": \"NAME\"}");
    if (is_given(consul_get_field(service, "Connect")) ||
        is_given(consul_get_field(service, "IgnoreCheckIDs")))
        return consul_refuse(r, "Connect and IgnoreCheckIDs are not supported in queries");
    ret->only_passing = json_is_true(consul_get_field(service, "OnlyPassing"));
    if (consul_read_member(r, service, "Service", PREPARED_QUERY_SERVICE_MAX, &ret->service) ||
        parse_strings(r, service, "Tags", PREPARED_QUERY_TAGS_MAX, &ret->tags, &ret->tags_n) ||
        parse_pairs(r, service, "NodeMeta", &ret->node_meta, &ret->node_meta_n) ||
        parse_pairs(r, service, "ServiceMeta", &ret->service_meta, &ret->service_meta_n) ||
        parse_near(r, service, ret) || parse_failover(r, service, ret))
        return 1;
    return ret->service.len ? 0 : consul_refuse(r, "a query needs a Service with a name");
}

static int parse_template(struct consul_reader *r, json_t *query, struct prepared_query *ret)
{
    json_t *template = consul_get_field(query, "Template");
    struct bytes type = {0};

    if (!template)
        return 0;
    if (consul_read_member(r, template, "Type", 64, &type) ||
        consul_read_member(r, template, "Regexp", PREPARED_QUERY_REGEXP_MAX, &ret->regexp))
        return 1;
    if (type.len && !bytes_equal_str(type, "name_prefix_match"))
        return consul_refuse(r, "the Type of a Template must be name_prefix_match");
    ret->template = type.len > 0;
    ret->remove_empty = json_is_true(consul_get_field(template, "RemoveEmptyTags"));
    return 0;
}

static int parse_query(struct consul_reader *r, json_t *query, struct prepared_query *ret)
{
    json_t *dns = consul_get_field(query, "DNS");

    if (is_given(consul_get_field(query, "Session")))
        return consul_refuse(r, "a query stays until it is deleted: Session is not supported");
    if (consul_read_member(r, query, "Name", PREPARED_QUERY_NAME_MAX, &ret->name) ||
        parse_service(r, query, ret) || parse_template(r, query, ret) ||
        (dns && consul_read_duration(r, dns, "TTL", &ret->ttl_ms)))
        return 1;
    if (ret->name.len && memchr(ret->name.data, '/', ret->name.len))
        return consul_refuse(r, "a Name must not contain /");
    const char *fault = query_validate(ret, r->mem);

    return fault ? consul_refuse(r, fault) : 0;
}

int consul_read_query(struct prepared_query *ret, struct bytes body, struct arena *mem,
                      const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct prepared_query){0};
    if (!json)
        return 1;
    int bad = parse_query(&r, json, ret);

    json_decref(json);
    *why = r.why;
    return bad;
}
