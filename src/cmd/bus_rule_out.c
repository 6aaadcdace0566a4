/*
 * Results of rules on their way. They go out together, and what a rule remembers is kept only after they are where
 * they belong: so one that is made again after a crash has the same id, and streams keep it once.
 *
 * A subject that no stream keeps is for who listens now. What is refused for OUT_S, such as by a full queue, or
 * asked and not answered, is a dead letter.
 */
#include "cmd/bus_rule.h"
#include "cmd/kith_ask.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KNOWN_US (10 * KITH_SEC)
#define OUT_S    10
#define HOPS_MAX 16
#define CALL_US  (10 * KITH_SEC)

/* ---- where to ---- */

static bool is_kept(struct rule_out *out, struct bytes subject)
{
    size_t n = sizeof(out->known) / sizeof(*out->known);

    for (size_t i = 0; i < n; i++) {
        if (out->known[i].until_us > ask_now() && bytes_equal_str(subject, out->known[i].subject))
            return out->known[i].kept;
    }
    struct rule_known *k = &out->known[out->known_at++ % n];

    k->kept = !bus_is_for_nobody(out->b, (struct nats_message){.subject = subject});
    snprintf(k->subject, sizeof(k->subject), BYTES_FMT, BYTES_ARG(subject));
    k->until_us = subject.len < sizeof(k->subject) ? ask_now() + KNOWN_US : 0;
    return k->kept;
}

static int bury(struct rule_out *out, struct bus_letter l, struct bytes subject, const char *why)
{
    l.headers = bytes_str(
        arena_printf(&out->mem, BYTES_FMT "Dead-Subject: " BYTES_FMT "\r\nDead-Reason: %s\r\n",
                     BYTES_ARG(l.headers), BYTES_ARG(subject), why));
    l.subject = bytes_str(arena_printf(&out->mem, "dead." BUS_RULES ".%.*s." BYTES_FMT,
                                       (int)strcspn(l.id, "/"), l.id, BYTES_ARG(subject)));
    bus_renew(out->b);
    return bus_store(out->b, &l, 1);
}

/* ---- calls ---- */

struct answers {
    struct rule_out *out;
    const size_t *which;
    bool *done;
};

static void take_answer(void *arg, size_t i, const struct nats_frame *f)
{
    struct answers *a = arg;

    if (nats_frame_status(f))
        return; /* nobody is there */
    struct rule_waits *w = &a->out->waits[a->which[i]];

    w->refusal = arena_bytes(&a->out->mem,
                             nats_frame_header(nats_frame_lines(f->headers), "Nats-Service-Error"));
    if (!w->refusal.len)
        w->letter.payload = arena_bytes(&a->out->mem, f->payload);
    a->done[a->which[i]] = true;
}

/* Asks all that are to be asked, until they answer; their answers take the place of what was asked. */
static int call_all(struct rule_out *out, bool *done)
{
    kith_time until_us = ask_now() + OUT_S * KITH_SEC;
    struct nats_message m[BUS_TOGETHER];
    size_t which[BUS_TOGETHER], n;

    for (;;) {
        struct answers answers = {out, which, done};

        for (size_t i = n = 0; i < out->n; i++) {
            if (done[i] || !out->waits[i].call.len || out->waits[i].circles)
                continue;
            which[n] = i;
            m[n++] = (struct nats_message){
                .subject = out->waits[i].call,
                .headers = bytes_str(
                    arena_printf(&out->mem, "Nats-Msg-Id: %s\r\n", out->waits[i].letter.id)),
                .payload = out->waits[i].letter.payload};
        }
        if (!n || ask_now() >= until_us)
            return KITH_DONE;
        int r = out->b->nats ? nats_request_all(out->b->nats, m, n, take_answer, &answers,
                                                ask_now() + CALL_US)
                             : NATS_LOST;

        bus_renew(out->b);
        if (r == NATS_LOST && bus_open_again(out->b))
            return KITH_FAILED;
        if (r == NATS_LOST) /* that took none of their time */
            until_us = ask_now() + OUT_S * KITH_SEC;
        if (r != NATS_LATE)
            ask_pause();
    }
}

/* ---- all ---- */

/* One after the other, since one of them was refused. */
static int store_each(struct rule_out *out, const struct bus_letter *letters, size_t n)
{
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < n; i++) {
        bus_renew(out->b);
        out->b->until_us = ask_now() + OUT_S * KITH_SEC;
        if (bus_store(out->b, &letters[i], 1))
            status = bury(out, letters[i], letters[i].subject, "its stream refuses it");
    }
    return status;
}

/* For who listens now. */
static int say(struct rule_out *out, const struct bus_letter *l)
{
    if (!out->b->nats)
        return KITH_FAILED;
    nats_say(
        out->b->nats,
        (struct nats_message){.subject = l->subject, .headers = l->headers, .payload = l->payload});
    return KITH_DONE;
}

static int flush(struct rule_out *out)
{
    struct bus_letter letters[BUS_TOGETHER];
    bool done[BUS_TOGETHER] = {false};
    size_t n = 0;
    int status = call_all(out, done);

    for (size_t i = 0; status == KITH_DONE && i < out->n; i++) {
        struct rule_waits *w = &out->waits[i];

        if (w->circles)
            status = bury(out, w->letter, w->letter.subject,
                          "it went through 16 rules: do they go in circles?");
        else if (w->call.len && !done[i])
            status = bury(out, w->letter, w->call, "nobody answers in time");
        else if (w->refusal.len)
            status =
                bury(out, w->letter, w->call,
                     arena_printf(&out->mem, "it is refused: " BYTES_FMT, BYTES_ARG(w->refusal)));
        else if (w->letter.subject.len && !is_kept(out, w->letter.subject))
            status = say(out, &w->letter);
        else if (w->letter.subject.len && !rule_seen(out, w))
            letters[n++] = w->letter;
    }
    bus_renew(out->b);
    if (status == KITH_DONE && n && bus_store(out->b, letters, n))
        status = store_each(out, letters, n);
    return status;
}

void rule_out_flush(struct rule_out *out)
{
    if (out->n && flush(out))
        out->failed = true;
    out->n = 0;
    arena_reset(&out->mem);
}

static void add(struct rule_out *out, struct rule_waits w)
{
    if (out->n == BUS_TOGETHER)
        rule_out_flush(out);
    out->waits[out->n++] = w;
}

/* A command is a message for who may give such. */
static void add_command(struct rule_out *out, const struct rule_result *r, const char *id)
{
    json_t *words = json_array();

    for (uint32_t i = 0; i < r->words_n; i++)
        json_array_append_new(words, json_stringn((const char *)r->words[i].data, r->words[i].len));
    char *text = json_dumps(words, JSON_COMPACT);

    add(out,
        (struct rule_waits){
            .letter = {.subject = bytes_str(arena_printf(&out->mem, BUS_RULE_DO ".%s", out->rule)),
                       .payload = text ? bytes_str(arena_str(&out->mem, bytes_str(text)))
                                       : bytes_str("[]"),
                       .id = arena_printf(&out->mem, "%s/do", id)}});
    free(text);
    json_decref(words);
}

void rule_out_take(void *arg, const struct rule_result *r)
{
    struct rule_out *out = arg;

    if (out->n == BUS_TOGETHER)
        rule_out_flush(out);
    const char *id = arena_printf(&out->mem, "%s/%" PRIu64 "/%s", out->rule, out->revision, r->id);

    if (r->subject.len || r->call.len)
        add(out, (struct rule_waits){
                     .kept_ms = out->kept_ms,
                     .circles = out->hops > HOPS_MAX,
                     .call = arena_bytes(&out->mem, r->call),
                     .letter = {.subject = arena_bytes(&out->mem, r->subject),
                                .headers = bytes_str(arena_printf(
                                    &out->mem, BUS_RULE_HOPS ": %" PRIu64 "\r\n", out->hops)),
                                .payload = arena_bytes(&out->mem, r->payload),
                                .id = id}});
    if (r->words_n)
        add_command(out, r, id);
}
