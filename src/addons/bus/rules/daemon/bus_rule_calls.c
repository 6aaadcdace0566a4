/*
 * The results of one rule that wait for the response to its `call`. Nothing here blocks: requests are pipelined, and
 * responses are passed in as they arrive, so that other rules keep running. Results are published in their original
 * order. addons/bus/rpc/async_call.h decides about retries and timeouts.
 */
#include "addons/bus/rpc/async_call.h"
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "addons/bus/rules/daemon/bus_rule.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <stdlib.h>

#define BOOK_US KITH_SEC /* Reload interval; the daemon rewrites the file when functions change. */

struct rule_call {
    struct rule_waits result;
    struct call_errand errand;
    struct call_traits traits; /* Refreshed at each deadline. */
    uint64_t token; /* Reused for retries, so that any response counts; 0 if not sent yet. */
    bool over;
};

/* ---- known functions ---- */

void rule_book_deinit(struct rule_book *b)
{
    function_book_deinit(&b->functions);
    buf_deinit(&b->text);
}

/* Without the file no function is known, so no call is retried. */
static void read_book(struct rule_book *b)
{
    const char *folder = getenv("KITH_MESSAGES"), *service;
    struct buf path = {0}, text = {0};

    b->due_us = clock_now_us() + BOOK_US;
    buf_printf(&path, "%s/" BUS_RULE_CALLABLE, folder ? folder : ".");
    if (file_read(&text, buf_cstr(&path), FILE_SPEC_TEXT_MAX) == 0 &&
        !bytes_equal(buf_bytes(&text), buf_bytes(&b->text))) {
        rule_book_deinit(b);
        function_book_read(&b->functions, buf_bytes(&text), &service);
        b->text = text;
    } else {
        buf_deinit(&text);
    }
    buf_deinit(&path);
}

static struct call_traits traits_of(const struct rule_book *b, struct bytes function)
{
    const struct known_function *known = function_book_find(&b->functions, function);

    return (struct call_traits){.may_repeat = function_may_repeat(known),
                                .gives_signs = known && known->by_program};
}

/* ---- the calls ---- */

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
    c->results += w->job != NULL;
}

/* Returns the end of the window of calls that may be in flight. */
static size_t last_out(const struct rule_calls *c)
{
    return c->n - c->first < BUS_TOGETHER ? c->n : c->first + BUS_TOGETHER;
}

static void take_answer(struct rule_calls *c, struct rule_call *call, const struct nats_frame *f)
{
    struct bytes lines = nats_frame_lines(f->headers);
    struct bytes refusal = nats_frame_header(lines, "Nats-Service-Error");

    if (nats_frame_status(f)) {
        call_errand_unheard(&call->errand, clock_now_us());
        return;
    }
    if (nats_frame_header(lines, BUS_NOT_RUN).len) {
        call_errand_returned(&call->errand, clock_now_us());
        return;
    }
    if (refusal.len)
        call->result.failure =
            bytes_str(arena_printf(&c->mem, "it is refused: " BYTES_FMT, BYTES_ARG(refusal)));
    else if (caller_is_receipt(f))
        call->result.failure = bytes_str(CALLER_KEPT);
    else
        call->result.letter.payload = arena_bytes(&c->mem, f->payload);
    call->over = true;
    c->answered_us = clock_now_us();
}

static struct rule_call *find(const struct rule_calls *c, uint64_t token)
{
    for (size_t i = c->first; i < last_out(c); i++) {
        if (!c->items[i].over && c->items[i].token == token)
            return &c->items[i];
    }
    return NULL;
}

bool rule_calls_answer(struct rule_calls *c, uint64_t token, const struct nats_frame *f)
{
    struct rule_call *call = find(c, token);

    if (call)
        take_answer(c, call, f);
    return call != NULL;
}

bool rule_calls_sign(struct rule_calls *c, uint64_t token, const struct nats_frame *f)
{
    struct rule_call *call = find(c, token);

    if (call)
        call_errand_heard(&call->errand, bytes_equal_str(f->payload, BUS_WAITS), clock_now_us());
    return call != NULL;
}

static void post(struct rule_call *call, struct rule_line *line)
{
    struct buf headers = {0};

    call->token = call->token ? call->token : ++line->tokens;
    buf_printf(&headers, "Nats-Msg-Id: %s\r\n" BUS_PATIENT ": true\r\n", call->result.letter.id);
    nats_post(line->link.nats,
              (struct nats_message){.subject = call->result.call,
                                    .headers = buf_bytes(&headers),
                                    .payload = call->result.letter.payload,
                                    .call = true},
              call->token);
    buf_deinit(&headers);
    call_errand_sent(&call->errand, clock_now_us());
}

/* Sends or fails the call if that is due. Returns its next deadline. */
static kith_time look_after(const struct rule_calls *c, struct rule_call *call,
                            struct rule_line *line)
{
    kith_time now_us = call->errand.out ? line->read_us : clock_now_us();
    struct call_plan plan = call_errand_plan(&call->errand, call->traits, c->answered_us);

    if (plan.at_us <= now_us) {
        call->traits = traits_of(&line->book, call->result.call);
        plan = call_errand_plan(&call->errand, call->traits, c->answered_us);
    }
    if (plan.at_us > now_us)
        return plan.at_us;
    if (plan.failure) {
        call->result.failure = bytes_str(plan.failure);
        call->over = true;
        return 0; /* Due immediately, to publish the outcome. */
    }
    post(call, line);
    return call_errand_plan(&call->errand, call->traits, c->answered_us).at_us;
}

static void hand_on(struct rule_calls *c, struct rule_out *out)
{
    for (; rule_calls_wait(c); c->first++) {
        struct rule_call *call = &c->items[c->first];

        if (!call->over)
            return;
        c->results -= call->result.job != NULL;
        rule_out_add(out, &call->result);
    }
    if (c->n)
        rule_calls_deinit(c);
}

kith_time rule_calls_go_on(struct rule_calls *c, struct rule_out *out, struct rule_line *line)
{
    kith_time next_us = KITH_NEVER;

    hand_on(c, out);
    if (rule_calls_wait(c) && clock_now_us() >= line->book.due_us)
        read_book(&line->book);
    for (size_t i = c->first; i < last_out(c); i++) {
        if (!c->items[i].over)
            next_us = kith_time_min(next_us, look_after(c, &c->items[i], line));
    }
    nats_flush(line->link.nats, /* until_us= */ 0);
    return next_us;
}
