#include "core/control/requests/reads.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/check_text.h"
#include "core/control/common/context.h"
#include "core/control/requests/find_instance.h"
#include "core/wire/text.h"

#include <stdarg.h>

struct read_wait reads_begin(struct reads *r, const struct incoming *in, bool forwarded)
{
    return (struct read_wait){.route = in->route,
                              .correlation = in->envelope->correlation,
                              .forwarded = forwarded,
                              .timeout_us = READS_TIMEOUT,
                              .id = ++r->last_id};
}

/* ---- responses ---- */

void reads_reply(struct turn *t, const struct read_wait *w, enum wire_kind kind,
                 struct bytes payload)
{
    struct buf out = {0};

    if (!w->route) /* an internal request, without a client */
        return;
    if (!w->forwarded) {
        if (w->hides_output && kind == WIRE_HEALTH_REPORT) {
            check_text_filter_report(&out, payload);
            payload = buf_bytes(&out);
        }
        post_reply(t->post, t->out, w->route, kind, payload, w->correlation);
        buf_deinit(&out);
        return;
    }
    struct forwarded response = {.kind = (uint16_t)kind, .payload = payload};

    forwarded_encode(&out, &response);
    post_reply(t->post, t->out, w->route, WIRE_FORWARDED, buf_bytes(&out), w->correlation);
    buf_deinit(&out);
}

void reads_fail(struct turn *t, const struct read_wait *w, enum fail_code code, const char *format,
                ...)
{
    struct buf out = {0};
    struct arena mem = {0};
    va_list args;

    va_start(args, format);
    struct failed response = {.code = code,
                              .text = wire_text_format(&mem, FAILED_TEXT_MAX, format, args)};
    va_end(args);
    failed_encode(&out, &response);
    reads_reply(t, w, WIRE_FAILED, buf_bytes(&out));
    arena_deinit(&mem);
    buf_deinit(&out);
}

/* ---- requests in flight ---- */

bool reads_add(struct reads *r, struct context *c, struct turn *t, struct read_wait *w)
{
    if (r->count == READS_MAX) {
        reads_fail(t, w, FAIL_CODE_BUSY, "too many file reads are in flight: try again");
        return false;
    }
    w->deadline_us = t->now_us + w->timeout_us;
    r->waits[r->count++] = *w;
    c->dirty = true; /* recompute the deadline */
    return true;
}

void reads_forward(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                   struct read_wait *w, enum wire_kind kind)
{
    const struct member *m = members_get(c->catalog.members, &w->node);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct forward request = {
        .kind = (uint16_t)kind,
        .payload = in->payload,
        .principal_kind = in->who.kind,
        .principal_name = wire_text_clip(in->who.name, FORWARD_PRINCIPAL_NAME_MAX),
    };
    struct buf out = {0};

    if (!uri.len || !node_is_alive(&c->catalog, &w->node)) {
        reads_fail(t, w, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", is unreachable",
                   BYTES_ARG(node_name(&c->catalog, &w->node)));
        return;
    }
    if (!reads_add(r, c, t, w))
        return;
    forward_encode(&out, &request);
    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out), w->id);
    buf_deinit(&out);
}

static void remove_wait(struct reads *r, uint32_t index)
{
    r->waits[index] = r->waits[--r->count];
}

static uint32_t find_wait(const struct reads *r, uint64_t number)
{
    uint32_t k = 0;

    while (k < r->count && r->waits[k].id != number)
        k++;
    return k;
}

bool reads_take(struct reads *r, uint64_t number, struct read_wait *ret)
{
    uint32_t k = find_wait(r, number);

    if (k == r->count)
        return false;
    *ret = r->waits[k];
    remove_wait(r, k);
    return true;
}

void reads_relay_response(struct reads *r, struct turn *t, const struct incoming *in)
{
    uint32_t k = find_wait(r, in->envelope->correlation);
    struct forwarded response;
    struct arena mem = {0};
    struct wire_error err;

    if (k < r->count && in->who.kind == PRINCIPAL_KIND_NODE &&
        ulid_equal(&in->who.id, &r->waits[k].node) &&
        !forwarded_decode(&response, in->payload, &mem, &err)) {
        struct read_wait w = r->waits[k];

        remove_wait(r, k);
        if (response.kind == WIRE_LOGS || response.kind == WIRE_HISTORY_VALUES ||
            response.kind == WIRE_EXEC_SAID || response.kind == WIRE_HEALTH_REPORT ||
            response.kind == WIRE_AUDIT_PAGE || response.kind == WIRE_AUDIT_HEADS ||
            response.kind == WIRE_SNAPSHOT_LIST || response.kind == WIRE_FAILED)
            reads_reply(t, &w, (enum wire_kind)response.kind, response.payload);
    }
    arena_deinit(&mem);
}

kith_time reads_reconcile(struct reads *r, const struct context *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t k = r->count; k-- > 0;) {
        struct read_wait w = r->waits[k];

        if (t->now_us < w.deadline_us) {
            at_us = kith_time_min(at_us, w.deadline_us);
            continue;
        }
        remove_wait(r, k);
        reads_fail(t, &w, FAIL_CODE_NOT_READY, "its host, " BYTES_FMT ", did not respond in time",
                   BYTES_ARG(node_name(&c->catalog, ulid_is_zero(&w.node) ? &c->self : &w.node)));
    }
    return at_us;
}

bool reads_route_instance(struct reads *r, struct context *c, struct turn *t,
                          const struct incoming *in, struct read_wait *w, struct bytes what,
                          enum wire_kind kind)
{
    const struct instance *i =
        kind == WIRE_EXEC ? find_instance_for_exec(c, what) : find_instance(c, what);
    struct failed_instance found;
    struct arena mem = {0};

    if (i)
        found = (struct failed_instance){.id = *instance_id(i), .node = *instance_node(i)};
    /* The log of an instance that caused a rollback can be requested even after its row is gone. */
    if (!i && (kind != WIRE_GET_LOGS || !version_find_failed(t->state, what, &found))) {
        reads_fail(t, w, FAIL_CODE_NOT_FOUND, "%s", find_instance_error_text(c, what, &mem));
        arena_deinit(&mem);
    } else if (ulid_equal(&found.node, &c->self)) {
        w->instance = found.id;
        return true;
    } else if (w->forwarded) {
        reads_fail(t, w, FAIL_CODE_NOT_FOUND, "this instance is not on the host that was asked");
    } else {
        w->node = found.node;
        reads_forward(r, c, t, in, w, kind);
    }
    return false;
}

bool reads_route_host(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                      struct read_wait *w, const struct ulid *node, enum wire_kind kind)
{
    if (ulid_equal(node, &c->self))
        return true;
    if (w->forwarded || !members_get(c->catalog.members, node)) {
        reads_fail(t, w, FAIL_CODE_NOT_FOUND, "there is no host %s", ulid_text(node).s);
    } else {
        w->node = *node;
        reads_forward(r, c, t, in, w, kind);
    }
    return false;
}
