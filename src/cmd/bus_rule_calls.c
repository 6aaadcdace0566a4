/*
 * Results of one rule that wait for the answer to its `call`. Nothing here blocks: requests are posted, and answers are
 * handed in as they come, so that other rules go on meanwhile. The results leave in the order in which they were made.
 */
#include "base/mem.h"
#include "cmd/bus_rule.h"
#include "cmd/kith_ask.h"

#define ANSWER_US (BUS_USUAL_MS * KITH_MS)
#define NOBODY_US (10 * KITH_SEC) /* for which one is asked again while nobody is there to answer */
#define AGAIN_US  (300 * KITH_MS)

struct rule_call {
    struct rule_waits result;
    uint64_t token;     /* of the request that is out; 0: there is none */
    kith_time began_us; /* when it was asked first; 0: not yet */
    kith_time due_us;   /* when it is asked, or when the request that is out is given up */
    bool over;
};

void rule_calls_deinit(struct rule_calls *c)
{
    mem_free(c->items);
    arena_deinit(&c->mem);
    *c = (struct rule_calls){0};
}

bool rule_calls_wait(const struct rule_calls *c)
{
    return c->first < c->n;
}

void rule_calls_add(struct rule_calls *c, const struct rule_waits *w)
{
    if (c->n == c->room) {
        c->room = c->room ? 2 * c->room : BUS_TOGETHER;
        c->items = mem_grow(c->items, c->room, sizeof(*c->items));
    }
    c->items[c->n++] = (struct rule_call){.result = rule_waits_copy(w, &c->mem),
                                          .over = !w->call.len || w->circles};
}

/* The end of those that may be out at once. */
static size_t last_out(const struct rule_calls *c)
{
    return c->n - c->first < BUS_TOGETHER ? c->n : c->first + BUS_TOGETHER;
}

static void give_up(struct rule_call *call)
{
    call->result.failure = bytes_str("nobody answers in time");
    call->over = true;
}

static void take_answer(struct rule_calls *c, struct rule_call *call, const struct nats_frame *f)
{
    struct bytes refusal = nats_frame_header(nats_frame_lines(f->headers), "Nats-Service-Error");

    call->token = 0;
    if (nats_frame_status(f)) { /* nobody is there, so nobody has done it */
        call->due_us = ask_now() + AGAIN_US;
        if (call->due_us - call->began_us > NOBODY_US)
            give_up(call);
        return;
    }
    if (refusal.len)
        call->result.failure =
            bytes_str(arena_printf(&c->mem, "it is refused: " BYTES_FMT, BYTES_ARG(refusal)));
    else
        call->result.letter.payload = arena_bytes(&c->mem, f->payload);
    call->over = true;
}

bool rule_calls_answer(struct rule_calls *c, uint64_t token, const struct nats_frame *f)
{
    for (size_t i = c->first; i < last_out(c); i++) {
        if (!c->items[i].over && c->items[i].token == token) {
            take_answer(c, &c->items[i], f);
            return true;
        }
    }
    return false;
}

static void post(struct rule_call *call, struct nats *n, uint64_t token)
{
    struct buf headers = {0};

    buf_printf(&headers, "Nats-Msg-Id: %s\r\n", call->result.letter.id);
    nats_post(n,
              (struct nats_message){.subject = call->result.call,
                                    .headers = buf_bytes(&headers),
                                    .payload = call->result.letter.payload},
              token);
    buf_deinit(&headers);
    call->token = token;
    call->began_us = call->began_us ? call->began_us : ask_now();
    call->due_us = ask_now() + ANSWER_US;
}

static void hand_on(struct rule_calls *c, struct rule_out *out, kith_time read_us)
{
    for (; rule_calls_wait(c); c->first++) {
        struct rule_call *call = &c->items[c->first];

        if (!call->over && call->token && call->due_us <= read_us)
            give_up(call);
        if (!call->over)
            return;
        rule_out_add(out, &call->result);
    }
    if (c->n)
        rule_calls_deinit(c);
}

kith_time rule_calls_go_on(struct rule_calls *c, struct rule_out *out, struct rule_line *line)
{
    kith_time next_us = KITH_NEVER;

    hand_on(c, out, line->read_us);
    for (size_t i = c->first; i < last_out(c); i++) {
        struct rule_call *call = &c->items[i];

        if (!call->over && !call->token && call->due_us <= ask_now())
            post(call, line->link.nats, ++line->tokens);
        /* One that is out is given up when it is the first. */
        if (!call->over && (!call->token || i == c->first))
            next_us = kith_time_min(next_us, call->due_us);
    }
    nats_flush(line->link.nats, /* until_us= */ 0);
    return next_us;
}
