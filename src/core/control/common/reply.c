#include "core/control/common/reply.h"

#include "core/state/state.h"
#include "core/wire/frame.h"

#define ENVELOPE_RESERVE 1024u

void reply_send(struct turn *t, const struct incoming *in, enum wire_kind kind,
                const struct buf *payload)
{
    if (payload->len > FRAME_MAX_BYTES - ENVELOPE_RESERVE)
        turn_fail(t, in, FAIL_CODE_REJECTED, "the response is too large: request a single service");
    else
        turn_reply(t, in, kind, buf_bytes(payload), /* wait= */ 0);
}

void reply_to_origin(struct turn *t, uint64_t route, uint64_t correlation, bool forwarded,
                     enum wire_kind kind, const struct buf *payload)
{
    struct forwarded wrapped = {.kind = (uint16_t)kind, .payload = buf_bytes(payload)};
    struct buf out = {0};

    if (forwarded)
        forwarded_encode(&out, &wrapped);
    post_reply(t->post, t->out, route, forwarded ? WIRE_FORWARDED : kind,
               buf_bytes(forwarded ? &out : payload), correlation);
    buf_deinit(&out);
}

void reply_malformed(struct turn *t, const struct incoming *in, const struct wire_error *err)
{
    turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err->field, err->why);
}

/* ---- deferred responses ---- */

void waiter_fail(const struct waiter *w, struct turn *t, enum fail_code code, struct bytes why)
{
    struct incoming in = {.route = w->route,
                          .envelope = &(struct envelope){.correlation = w->correlation}};

    turn_fail(t, &in, code, BYTES_FMT, BYTES_ARG(why));
}

void waiter_respond(const struct waiter *w, struct turn *t, enum wire_kind kind,
                    struct bytes payload)
{
    struct incoming in = {.route = w->route,
                          .envelope = &(struct envelope){.correlation = w->correlation}};

    turn_reply(t, &in, kind, payload, /* wait= */ 0);
}

void waiter_respond_stored(const struct waiter *w, struct turn *t, enum wire_kind kind,
                           struct bytes payload)
{
    struct incoming in = {.route = w->route,
                          .envelope = &(struct envelope){.correlation = w->correlation}};

    turn_reply(t, &in, kind, payload, state_unstored_token(t->state));
}

void waiter_respond_done(const struct waiter *w, struct turn *t, struct bytes text)
{
    struct buf payload = {0};

    done_encode(&payload, &(struct done){.text = text});
    waiter_respond_stored(w, t, WIRE_DONE, buf_bytes(&payload));
    buf_deinit(&payload);
}
