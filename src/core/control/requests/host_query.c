#include "core/control/requests/host_query.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/check_text.h"
#include "core/control/common/context.h"
#include "core/control/requests/find_instance.h"
#include "core/wire/text.h"

#include <stdarg.h>

struct host_query host_query_begin(struct host_queries *queries, const struct incoming *in,
                                   bool forwarded)
{
    return (struct host_query){.route = in->route,
                               .correlation = in->envelope->correlation,
                               .forwarded = forwarded,
                               .timeout_us = HOST_QUERY_TIMEOUT,
                               .id = ++queries->last_id};
}

/* ---- responses ---- */

void host_query_reply(struct turn *t, const struct host_query *query, enum wire_kind kind,
                      struct bytes payload)
{
    struct buf out = {0};

    if (!query->route) /* an internal request, without a client */
        return;
    if (!query->forwarded) {
        if (query->hides_output && kind == WIRE_HEALTH_REPORT) {
            check_text_filter_report(&out, payload);
            payload = buf_bytes(&out);
        }
        post_reply(t->post, t->out, query->route, kind, payload, query->correlation);
        buf_deinit(&out);
        return;
    }
    struct forwarded response = {.kind = (uint16_t)kind, .payload = payload};

    forwarded_encode(&out, &response);
    post_reply(t->post, t->out, query->route, WIRE_FORWARDED, buf_bytes(&out), query->correlation);
    buf_deinit(&out);
}

void host_query_fail(struct turn *t, const struct host_query *query, enum fail_code code,
                     const char *format, ...)
{
    struct buf out = {0};
    struct arena mem = {0};
    va_list args;

    va_start(args, format);
    struct failed response = {.code = code,
                              .text = wire_text_format(&mem, FAILED_TEXT_MAX, format, args)};
    va_end(args);
    failed_encode(&out, &response);
    host_query_reply(t, query, WIRE_FAILED, buf_bytes(&out));
    arena_deinit(&mem);
    buf_deinit(&out);
}

/* ---- requests in flight ---- */

bool host_query_register(struct host_queries *queries, struct context *c, struct turn *t,
                         struct host_query *query)
{
    if (queries->count == HOST_QUERIES_MAX) {
        host_query_fail(t, query, FAIL_CODE_BUSY, "too many file reads are in flight: try again");
        return false;
    }
    query->deadline_us = t->now_us + query->timeout_us;
    queries->pending[queries->count++] = *query;
    c->dirty = true; /* recompute the deadline */
    return true;
}

void host_query_forward(struct host_queries *queries, struct context *c, struct turn *t,
                        const struct incoming *in, struct host_query *query, enum wire_kind kind)
{
    const struct member *m = members_get(c->catalog.members, &query->node);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct forward request = {
        .kind = (uint16_t)kind,
        .payload = in->payload,
        .principal_kind = in->who.kind,
        .principal_name = wire_text_clip(in->who.name, FORWARD_PRINCIPAL_NAME_MAX),
        .exec_checked = kind == WIRE_EXEC,
    };
    struct buf out = {0};

    if (!uri.len || !node_is_alive(&c->catalog, &query->node)) {
        host_query_fail(t, query, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", is unreachable",
                        BYTES_ARG(node_name(&c->catalog, &query->node)));
        return;
    }
    if (!host_query_register(queries, c, t, query))
        return;
    forward_encode(&out, &request);
    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out), query->id);
    buf_deinit(&out);
}

static void remove_query(struct host_queries *queries, uint32_t index)
{
    queries->pending[index] = queries->pending[--queries->count];
}

static uint32_t find_query(const struct host_queries *queries, uint64_t id)
{
    uint32_t k = 0;

    while (k < queries->count && queries->pending[k].id != id)
        k++;
    return k;
}

bool host_query_take(struct host_queries *queries, uint64_t id, struct host_query *ret)
{
    uint32_t k = find_query(queries, id);

    if (k == queries->count)
        return false;
    *ret = queries->pending[k];
    remove_query(queries, k);
    return true;
}

void host_query_relay_response(struct host_queries *queries, struct turn *t,
                               const struct incoming *in)
{
    uint32_t k = find_query(queries, in->envelope->correlation);
    struct forwarded response;
    struct arena mem = {0};
    struct wire_error err;

    if (k < queries->count && in->who.kind == PRINCIPAL_KIND_NODE &&
        ulid_equal(&in->who.id, &queries->pending[k].node) &&
        !forwarded_decode(&response, in->payload, &mem, &err)) {
        struct host_query query = queries->pending[k];

        remove_query(queries, k);
        if (response.kind == WIRE_LOGS || response.kind == WIRE_HISTORY_VALUES ||
            response.kind == WIRE_EXEC_RESPONSE || response.kind == WIRE_HEALTH_REPORT ||
            response.kind == WIRE_AUDIT_PAGE || response.kind == WIRE_AUDIT_HEADS ||
            response.kind == WIRE_SNAPSHOT_LIST || response.kind == WIRE_MOUNT_REPORT ||
            response.kind == WIRE_ARCHIVE_PART || response.kind == WIRE_DONE ||
            response.kind == WIRE_BACKUP_FILE_LIST || response.kind == WIRE_FAILED)
            host_query_reply(t, &query, (enum wire_kind)response.kind, response.payload);
    }
    arena_deinit(&mem);
}

kith_time host_query_reconcile(struct host_queries *queries, const struct context *c,
                               struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t k = queries->count; k-- > 0;) {
        struct host_query query = queries->pending[k];

        if (t->now_us < query.deadline_us) {
            at_us = kith_time_min(at_us, query.deadline_us);
            continue;
        }
        remove_query(queries, k);
        host_query_fail(
            t, &query, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", did not respond in time",
            BYTES_ARG(node_name(&c->catalog, ulid_is_zero(&query.node) ? &c->self : &query.node)));
    }
    return at_us;
}

bool host_query_route_instance(struct host_queries *queries, struct context *c, struct turn *t,
                               const struct incoming *in, struct host_query *query,
                               struct bytes what, enum wire_kind kind)
{
    const struct instance *i =
        kind == WIRE_EXEC ? find_instance_for_exec(c, what) : find_instance(c, what);
    struct failed_instance found;
    struct arena mem = {0};

    if (i)
        found = (struct failed_instance){.id = *instance_id(i), .node = *instance_node(i)};
    /* The log of an instance that caused a rollback can be requested even after its row is gone. */
    if (!i && (kind != WIRE_GET_LOGS || !version_find_failed(t->state, what, &found))) {
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "%s",
                        find_instance_error_text(c, what, &mem));
        arena_deinit(&mem);
    } else if (ulid_equal(&found.node, &c->self)) {
        query->instance = found.id;
        return true;
    } else if (query->forwarded) {
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND,
                        "this instance is not on the host that was asked");
    } else {
        query->node = found.node;
        host_query_forward(queries, c, t, in, query, kind);
    }
    return false;
}

bool host_query_route_host(struct host_queries *queries, struct context *c, struct turn *t,
                           const struct incoming *in, struct host_query *query,
                           const struct ulid *node, enum wire_kind kind)
{
    if (ulid_equal(node, &c->self))
        return true;
    if (query->forwarded || !members_get(c->catalog.members, node)) {
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "there is no host %s", ulid_text(node).s);
    } else {
        query->node = *node;
        host_query_forward(queries, c, t, in, query, kind);
    }
    return false;
}
