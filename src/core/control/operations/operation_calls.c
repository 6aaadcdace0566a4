#include "core/control/operations/operation_calls.h"

#include "core/auth/authority.h"
#include "core/control/control_internal.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#define LOOPBACK_ROUTE   UINT64_MAX      /* no connection has it */
#define RESPONSE_TIMEOUT (15 * KITH_MIN) /* longer than that of any handler */
#define RESPONSE_KEEP    (5 * KITH_SEC)  /* an older response may be outdated */

struct pending_call {
    struct pending_call *next;
    struct ulid operation;
    enum operation_state state; /* of the operation, when it sent the request */
    enum wire_kind kind;
    uint64_t request_hash, correlation;
    kith_time expires_us;
    uint16_t response_kind; /* 0: it has not arrived */
    struct buf response;
};

static void remove_call(struct operation_calls *calls, struct pending_call *call)
{
    struct pending_call **at = &calls->first;

    while (*at != call)
        at = &(*at)->next;
    *at = call->next;
    buf_deinit(&call->response);
    mem_free(call);
}

void operation_calls_deinit(struct operation_calls *calls)
{
    while (calls->first)
        remove_call(calls, calls->first);
}

static void store_response(struct operation_calls *calls, const struct turn *t,
                           struct bytes encoded)
{
    struct wire_error err;
    struct frame frame;

    if (frame_unpack(&frame, encoded, &t->post->cluster, &err))
        return;
    for (struct pending_call *call = calls->first; call; call = call->next) {
        if (call->correlation != frame.envelope.correlation || call->response_kind)
            continue;
        call->response_kind = frame.envelope.kind;
        call->expires_us = t->now_us + RESPONSE_KEEP;
        buf_append(&call->response, frame.payload.data, frame.payload.len);
    }
}

/* A response need not wait for the disk, because the row that records it is stored after the change itself. */
static void take_responses(struct operation_calls *calls, struct turn *t)
{
    struct effects *out = t->out;
    size_t count = out->count;

    out->count = 0;
    for (size_t k = 0; k < count; k++) {
        struct effect e = out->items[k];

        if (e.kind == EFFECT_REPLY && e.reply.route == LOOPBACK_ROUTE)
            store_response(calls, t, e.reply.frame);
        else
            out->items[out->count++] = e;
    }
}

void operation_calls_collect(struct operation_calls *calls, struct turn *t)
{
    if (calls->first)
        take_responses(calls, t);
    for (struct pending_call *call = calls->first, *next; call; call = next) {
        next = call->next;
        if (t->now_us >= call->expires_us)
            remove_call(calls, call);
    }
}

static struct pending_call *find_or_send(struct operation *op, enum wire_kind kind,
                                         struct bytes payload)
{
    struct operation_calls *calls = op->user;
    uint64_t hash = hash64_pair(ulid_bytes(&op->row.id), payload);
    struct pending_call *call = calls->first;

    while (call && (call->kind != kind || call->request_hash != hash))
        call = call->next;
    if (call)
        return call;
    call = mem_alloc(sizeof(*call));
    *call = (struct pending_call){.next = calls->first,
                                  .operation = op->row.id,
                                  .state = op->row.state,
                                  .kind = kind,
                                  .request_hash = hash,
                                  .correlation = ++calls->last_correlation,
                                  .expires_us = op->turn->now_us + RESPONSE_TIMEOUT};
    calls->first = call;
    struct envelope envelope = {
        .kind = (uint16_t)kind, .lane = WIRE_LANE_CLIENT, .correlation = call->correlation};
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_OPERATOR, .name = op->row.author},
                          .envelope = &envelope,
                          .payload = payload,
                          .route = LOOPBACK_ROUTE};

    if (!control_receive(op->control, op->turn, &in))
        turn_fail(op->turn, &in, FAIL_CODE_BAD_REQUEST, "an operation cannot send `%s`",
                  frame_kind_name(kind));
    return call;
}

static struct operation_reply decode_response(const struct pending_call *call, struct arena *mem)
{
    const struct wire_struct *type = frame_kind(call->response_kind)->type;
    void *response = arena_alloc(mem, type->size);
    struct wire_error err;

    if (wire_decode(response, type, arena_bytes(mem, buf_bytes(&call->response)), mem, &err)) {
        struct failed *garbled = arena_alloc(mem, sizeof(*garbled));

        garbled->code = FAIL_CODE_REJECTED;
        garbled->text = bytes_str("cannot parse the response of another host");
        return (struct operation_reply){.refusal = garbled};
    }
    return call->response_kind == WIRE_FAILED ? (struct operation_reply){.refusal = response}
                                              : (struct operation_reply){.response = response};
}

struct operation_reply operation_calls_send(struct operation *op, enum wire_kind kind,
                                            const void *request)
{
    struct buf payload = {0};

    wire_encode(&payload, frame_kind(kind)->type, request);
    struct pending_call *call = find_or_send(op, kind, buf_bytes(&payload));

    buf_deinit(&payload);
    take_responses(op->user, op->turn);
    if (!call->response_kind)
        return (struct operation_reply){0};
    struct operation_reply reply = decode_response(call, op->mem);

    remove_call(op->user, call);
    return reply;
}

bool operation_calls_has_earlier(const struct operation_calls *calls,
                                 const struct operation_row *row)
{
    for (const struct pending_call *call = calls->first; call; call = call->next) {
        if (ulid_equal(&call->operation, &row->id) && call->state < row->state &&
            !call->response_kind && authority_verb_of(call->kind) == AUTHORITY_APPLY)
            return true;
    }
    return false;
}
