#include "core/control/requests/logs.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"

#include <string.h>

struct bytes logs_service_name(const struct catalog *c, struct bytes name)
{
    const struct service *s = catalog_resolve(c, name);

    return s ? s->row.name : name;
}

struct bytes logs_owner(const struct context *c, const struct ulid *instance,
                        const struct ulid *service_id, struct bytes stored_name)
{
    const struct instance *i = catalog_instance(&c->catalog, &c->self, instance);
    const struct service *s = i && i->service ? i->service : catalog_get(&c->catalog, service_id);

    return s && s->has_row ? s->row.name : stored_name;
}

bool logs_match_stack(const struct catalog *c, struct bytes stored, struct bytes service,
                      struct bytes requested)
{
    const struct service *s = catalog_resolve(c, service);
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;

    if (requested.len)
        return bytes_equal(stored, requested);
    return !spec || !stored.len || bytes_equal(stored, spec->stack.name);
}

static bool is_requested_log(const struct context *c, const struct host_query *query,
                             const struct run_source *source)
{
    struct bytes service = logs_service_name(&c->catalog, bytes_str(query->service));

    return bytes_equal(service,
                       logs_owner(c, &query->instance, &source->service_id, source->service)) &&
           logs_match_stack(&c->catalog, source->stack, service, bytes_str(query->stack));
}

static void read_locally(struct host_queries *r, struct context *c, struct turn *t,
                         struct host_query *query, const struct get_logs *request)
{
    uint32_t tail = request->tail_bytes ? request->tail_bytes : LOGS_DEFAULT_TAIL;
    struct effect_read_log read = {
        .request = query->id,
        .instance = query->instance,
        .offset = request->offset,
        .since_ms = request->since_ms,
        .timestamps = request->timestamps,
        .tail_bytes = request->query || tail < LOGS_READ_MAX ? tail : LOGS_READ_MAX,
        .has_query = request->query != NULL};

    if (request->query)
        read.query = *request->query;
    if (host_query_register(r, c, t, query))
        effects_add(t->out, &(struct effect){.kind = EFFECT_READ_LOG, .read_log = read});
}

/* Like host_query_route_instance(), for a request that names the host. */
static bool route_to_named_host(struct host_queries *r, struct context *c, struct turn *t,
                                const struct incoming *in, struct host_query *query,
                                const struct get_logs *request)
{
    if (ulid_parse(&query->instance, request->instance) != 0) {
        host_query_fail(t, query, FAIL_CODE_BAD_REQUEST,
                        "with a host, the instance must be a complete id");
        return false;
    }
    if (!host_query_route_host(r, c, t, in, query, &request->node, WIRE_GET_LOGS))
        return false;
    if (request->service.len)
        memcpy(query->service, request->service.data, request->service.len);
    if (request->stack.len)
        memcpy(query->stack, request->stack.data, request->stack.len);
    return true;
}

void logs_get(struct host_queries *r, struct context *c, struct turn *t, const struct incoming *in,
              bool forwarded)
{
    struct host_query query = host_query_begin(r, in, forwarded);
    struct get_logs request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_logs_decode(&request, in->payload, &mem, &err))
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (ulid_is_zero(&request.node)
                 ? host_query_route_instance(r, c, t, in, &query, request.instance, WIRE_GET_LOGS)
                 : route_to_named_host(r, c, t, in, &query, &request))
        read_locally(r, c, t, &query, &request);
    arena_deinit(&mem);
}

/* A pending or starting instance may have no log yet, which is not an error. */
static bool is_starting(const struct context *c, const struct ulid *id)
{
    const struct instance *i = catalog_instance(&c->catalog, &c->self, id);

    return i && (i->state == INSTANCE_STATE_PENDING || i->state == INSTANCE_STATE_STARTING);
}

void logs_on_read(struct host_queries *r, struct context *c, struct turn *t,
                  const struct event_log_read *e)
{
    static const struct log_page empty = {0};
    struct buf out = {0};
    struct host_query query;

    if (!host_query_take(r, e->request, &query))
        return;
    struct logs response = {
        .instance = query.instance,
        .offset = e->offset,
        .next = e->next,
        .timestamps = e->timestamps,
        .page = e->has_page ? &e->page : NULL,
        .data = bytes_of(e->data.data, e->data.len < LOGS_READ_MAX ? e->data.len : LOGS_READ_MAX)};

    if (query.service[0] && !is_requested_log(c, &query, &e->source)) {
        host_query_fail(t, &query, FAIL_CODE_NOT_FOUND, "this host has no output of that instance");
    } else if (e->bad_query) {
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, BYTES_FMT, BYTES_ARG(e->why));
    } else if (e->why.len && !is_starting(c, &query.instance)) {
        host_query_fail(t, &query, FAIL_CODE_NOT_FOUND, BYTES_FMT, BYTES_ARG(e->why));
    } else {
        if (e->why.len)
            response = (struct logs){.instance = query.instance, .page = &empty};
        logs_encode(&out, &response);
        host_query_reply(t, &query, WIRE_LOGS, buf_bytes(&out));
    }
    buf_deinit(&out);
}
