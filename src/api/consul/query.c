/* Consul's prepared queries: /v1/query. Definitions come from the peer (the daemon's state machine), and are
 * executed against the directory, the HTTP thread's copy of the services. */
#include "api/query/query.h"
#include "api/consul/consul.h"
#include "api/consul/consul_keys.h"
#include "api/consul/consul_params.h"
#include "api/consul/consul_render.h"
#include "api/consul/query_body.h"
#include "api/http/show.h"
#include "lib/base/json_writer.h"

#include <stdlib.h>

/* ---- JSON output ---- */

static void write_ttl(struct buf *out, const struct prepared_query *q)
{
    json_name(out, "DNS");
    json_open(out, '{');
    if (q->ttl_ms)
        consul_write_duration(out, "TTL", q->ttl_ms);
    else
        json_put_string(out, "TTL", "");
    json_close(out, '}');
}

static void write_failover(struct buf *out, const struct prepared_query *q)
{
    json_name(out, "Failover");
    json_open(out, '{');
    json_put_unsigned(out, "NearestN", q->nearest_n);
    json_put_texts(out, "Datacenters", q->datacenters, q->datacenters_n);
    json_name(out, "Targets");
    json_open(out, '[');
    for (uint32_t i = 0; i < q->failover_n; i++) {
        json_open(out, '{');
        json_put_text(out, "Service", q->failover[i]);
        json_close(out, '}');
    }
    json_close(out, ']');
    json_close(out, '}');
}

static void write_service(struct buf *out, const struct prepared_query *q)
{
    json_name(out, "Service");
    json_open(out, '{');
    json_put_text(out, "Service", q->service);
    write_failover(out, q);
    json_put_bool(out, "OnlyPassing", q->only_passing);
    json_put_string(out, "Near", q->near ? "_agent" : "");
    json_put_texts(out, "Tags", q->tags, q->tags_n);
    show_pairs(out, "NodeMeta", q->node_meta, q->node_meta_n);
    show_pairs(out, "ServiceMeta", q->service_meta, q->service_meta_n);
    json_close(out, '}');
}

static void write_query(struct buf *out, const struct prepared_query *q)
{
    json_open(out, '{');
    consul_write_uuid(out, "ID", &q->id);
    json_put_text(out, "Name", q->name);
    json_put_string(out, "Session", "");
    json_put_string(out, "Token", "");
    json_name(out, "Template");
    json_open(out, '{');
    json_put_string(out, "Type", q->template ? "name_prefix_match" : "");
    json_put_text(out, "Regexp", q->regexp);
    json_put_bool(out, "RemoveEmptyTags", q->remove_empty);
    json_close(out, '}');
    write_service(out, q);
    write_ttl(out, q);
    json_close(out, '}');
}

/* ---- reads ---- */

/* Returns 0, or 1 after setting an error response. */
static int read_list(struct exchange *x, enum wire_kind kind, struct bytes payload,
                     struct query_list *ret)
{
    struct wire_error err;

    if (kind == WIRE_QUERY_LIST && query_list_decode(ret, payload, &x->mem, &err) == 0)
        return 0;
    response_error(x, 500, "internal", "cannot parse the daemon's response");
    return 1;
}

static void request_queries(struct exchange *x, const struct get_queries *request,
                            exchange_reply_fn *on_reply)
{
    struct buf payload = {0};

    get_queries_encode(&payload, request);
    exchange_call(x, WIRE_GET_QUERIES, payload, on_reply);
}

static void on_query_list(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct query_list all;

    if (read_list(x, kind, payload, &all))
        return;
    if (x->match.args_n && !all.queries_n) {
        response_error(x, 404, "not_found", "Query not found");
        return;
    }
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (uint32_t i = 0; i < all.queries_n; i++)
        write_query(out, &all.queries[i]);
    json_close(out, ']');
}

void consul_query_list(struct exchange *x)
{
    if (!consul_validate_scope(x))
        request_queries(x, &(struct get_queries){0}, on_query_list);
}

/* Returns 0, or 1 after setting an error response. */
static int read_id(struct exchange *x, struct ulid *ret)
{
    if (consul_validate_scope(x))
        return 1;
    if (consul_read_uuid(x->match.args[0], ret) == 0 && !ulid_is_zero(ret))
        return 0;
    response_error(x, 400, "bad_request", "the ID of a query must be a UUID");
    return 1;
}

void consul_query_get(struct exchange *x)
{
    struct get_queries request = {0};

    if (!read_id(x, &request.id))
        request_queries(x, &request, on_query_list);
}

/* ---- changes ---- */

static void store_query(struct exchange *x, const struct ulid *id, exchange_reply_fn *on_reply)
{
    struct put_query request;
    struct buf payload = {0};
    const char *why;

    if (consul_read_query(&request.query, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    request.query.id = *id;
    put_query_encode(&payload, &request);
    exchange_call(x, WIRE_PUT_QUERY, payload, on_reply);
}

static void on_query_created(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct query_list reply;

    if (read_list(x, kind, payload, &reply) || !reply.queries_n)
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    consul_write_uuid(out, "ID", &reply.queries[0].id);
    json_close(out, '}');
}

static void on_query_changed(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct query_list reply;

    if (!read_list(x, kind, payload, &reply))
        response_text(x, "text/plain; charset=utf-8", "");
}

void consul_query_create(struct exchange *x)
{
    if (!consul_validate_scope(x))
        store_query(x, &(struct ulid){0}, on_query_created);
}

void consul_query_update(struct exchange *x)
{
    struct ulid id;

    if (!read_id(x, &id))
        store_query(x, &id, on_query_changed);
}

void consul_query_delete(struct exchange *x)
{
    struct drop_query request;
    struct buf payload = {0};

    if (read_id(x, &request.id))
        return;
    drop_query_encode(&payload, &request);
    exchange_call(x, WIRE_DROP_QUERY, payload, on_query_changed);
}

/* ---- executing ---- */

/* Clients expect an index header even if nothing is found. It cannot be used for blocking. */
static void add_index(struct exchange *x)
{
    x->response.resource = &x->hub->directory.nodes;
    x->response.no_cache = true;
}

/* Decodes the query and, if it is a template, expands it for the requested name. Returns 0, or 1 after setting an
 * error response. */
static int resolve_query(struct exchange *x, enum wire_kind kind, struct bytes payload,
                         struct prepared_query *ret)
{
    struct query_list found;

    if (read_list(x, kind, payload, &found))
        return 1;
    if (found.queries_n == 0) {
        response_error(x, 404, "not_found", "Query not found");
        add_index(x);
        return 1;
    }
    *ret = query_expand(&found.queries[0], x->match.args[0], &x->mem);
    return 0;
}

static void request_named_query(struct exchange *x, exchange_reply_fn *on_reply)
{
    struct get_queries request = {0};

    if (consul_validate_query(x))
        return;
    if (consul_read_uuid(x->match.args[0], &request.id) != 0)
        request.name = x->match.args[0];
    if (request.name.len > GET_QUERIES_NAME_MAX)
        response_error(x, 404, "not_found", "Query not found");
    else
        request_queries(x, &request, on_reply);
}

static void shuffle_instances(struct consul_instance *instances, uint32_t n)
{
    for (uint32_t i = n; i > 1; i--) {
        uint32_t other = arc4random_uniform(i);
        struct consul_instance last = instances[i - 1];

        instances[i - 1] = instances[other];
        instances[other] = last;
    }
}

/* Collects the service's instances that match the query, in the exchange's arena. Returns their count. */
static uint32_t find_instances(struct exchange *x, const struct prepared_query *q,
                               struct bytes service, struct consul_instance **ret)
{
    const struct dir_service *s = directory_read_service(&x->hub->directory, service);
    struct consul_instance inst;
    uint32_t n = 0, at = 0;

    if (!s)
        return 0;
    *ret = arena_array(&x->mem, s->info.endpoints_n, sizeof(**ret));
    while (consul_next_instance(s, &at, &inst)) {
        struct lookup_member node = consul_node_of(x->hub, &inst);

        if (query_selects(q, &s->info, inst.endpoints, &node))
            (*ret)[n++] = inst;
    }
    return n;
}

static void execute_query(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct prepared_query q;
    struct consul_instance *instances = NULL;
    uint32_t failovers = 0;
    uint64_t limit = 0;

    if (resolve_query(x, kind, payload, &q))
        return;
    struct bytes service = q.service;
    uint32_t n = find_instances(x, &q, service, &instances);

    while (n == 0 && failovers < q.failover_n) {
        service = q.failover[failovers++];
        n = find_instances(x, &q, service, &instances);
    }
    if (q.near || target_has(&x->target, "near"))
        consul_sort_by_distance(instances, n);
    else
        shuffle_instances(instances, n);
    if (target_number(&x->target, "limit", &limit) == 0 && limit && limit < n)
        n = (uint32_t)limit;
    struct buf *out = response_json(x);

    add_index(x);
    json_open(out, '{');
    json_put_text(out, "Service", service);
    json_name(out, "Nodes");
    json_open(out, '[');
    for (uint32_t i = 0; i < n; i++)
        consul_write_health_entry(out, x, &instances[i], /* filter= */ NULL);
    json_close(out, ']');
    write_ttl(out, &q);
    json_put_string(out, "Datacenter", x->hub->datacenter);
    json_put_unsigned(out, "Failovers", failovers);
    json_close(out, '}');
}

void consul_query_execute(struct exchange *x)
{
    /* As in Consul, executing a query needs only permission to see the service. */
    x->unfiltered = true;
    request_named_query(x, execute_query);
}

static void explain_query(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct prepared_query q;

    if (resolve_query(x, kind, payload, &q))
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    json_name(out, "Query");
    write_query(out, &q);
    json_close(out, '}');
}

void consul_query_explain(struct exchange *x)
{
    request_named_query(x, explain_query);
}
