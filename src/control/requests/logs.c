#include "control/requests/logs.h"

#include "control/catalog/service_status.h"
#include "control/common/context.h"

static void read_here(struct reads *r, struct context *c, struct turn *t, struct read_wait *w,
                      const struct get_logs *request)
{
    uint32_t tail = request->tail_bytes ? request->tail_bytes : LOGS_TAIL;

    if (!reads_add(r, c, t, w))
        return;
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_READ_LOG,
                            .read_log = {.request = w->number,
                                         .instance = w->instance,
                                         .offset = request->offset,
                                         .since_ms = request->since_ms,
                                         .timestamps = request->timestamps,
                                         .tail_bytes = tail < LOGS_READ_MAX ? tail : LOGS_READ_MAX},
                        });
}

void logs_get(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
              bool forwarded)
{
    struct read_wait w = reads_begin(r, in, forwarded);
    struct get_logs request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_logs_decode(&request, in->payload, &mem, &err))
        reads_fail(t, &w, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (reads_is_here(r, c, t, in, &w, request.instance, WIRE_GET_LOGS))
        read_here(r, c, t, &w, &request);
    arena_deinit(&mem);
}

/* It waits for its start, or is just being started: it has printed nothing yet. */
static bool is_to_start(const struct context *c, const struct ulid *id)
{
    const struct instance *i = catalog_instance(&c->catalog, &c->self, id);

    return i && (i->state == INSTANCE_STATE_PENDING || i->state == INSTANCE_STATE_STARTING);
}

void logs_read(struct reads *r, struct context *c, struct turn *t, const struct event_log_read *e)
{
    struct buf out = {0};
    struct read_wait w;

    if (!reads_take(r, e->request, &w))
        return;
    struct logs answer = {
        .instance = w.instance,
        .offset = e->offset,
        .next = e->next,
        .timestamps = e->timestamps,
        .data = bytes_of(e->data.data, e->data.len < LOGS_READ_MAX ? e->data.len : LOGS_READ_MAX)};

    if (e->why.len && !is_to_start(c, &w.instance)) {
        reads_fail(t, &w, FAIL_CODE_NOT_FOUND, BYTES_FMT, BYTES_ARG(e->why));
    } else {
        if (e->why.len)
            answer = (struct logs){.instance = w.instance};
        logs_encode(&out, &answer);
        reads_reply(t, &w, WIRE_LOGS, buf_bytes(&out));
    }
    buf_deinit(&out);
}
