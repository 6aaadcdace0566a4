#include "control/storage/waiter.h"

#include "state/state.h"

void waiter_fail(const struct waiter *w, struct turn *t, enum fail_code code, struct bytes why)
{
    struct incoming in = {.route = w->route,
                          .envelope = &(struct envelope){.correlation = w->correlation}};

    turn_fail(t, &in, code, BYTES_FMT, BYTES_ARG(why));
}

void waiter_answer(const struct waiter *w, struct turn *t, enum wire_kind kind,
                   struct bytes payload)
{
    struct incoming in = {.route = w->route,
                          .envelope = &(struct envelope){.correlation = w->correlation}};

    turn_reply(t, &in, kind, payload, /* wait= */ 0);
}

void waiter_answer_stored(const struct waiter *w, struct turn *t, enum wire_kind kind,
                          struct bytes payload)
{
    struct incoming in = {.route = w->route,
                          .envelope = &(struct envelope){.correlation = w->correlation}};

    turn_reply(t, &in, kind, payload, state_unstored(t->state));
}

void waiter_done(const struct waiter *w, struct turn *t, struct bytes text)
{
    struct buf payload = {0};

    done_encode(&payload, &(struct done){.text = text});
    waiter_answer_stored(w, t, WIRE_DONE, buf_bytes(&payload));
    buf_deinit(&payload);
}
