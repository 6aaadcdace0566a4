/* `kith receive`: prints the messages that a queue or stream has, and goes on with another server when one is lost. */
#include "base/base64.h"
#include "base/mem.h"
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/object.h"
#include "view/rfc3339.h"
#include "view/safe.h"
#include "view/view_yaml.h"
#include "wire/text.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define AHEAD    16 /* messages asked for at once: a server drops a client that is 64 MB behind */
#define IN_A_ROW 3  /* after so many more are expected */
#define AHEAD_US (2 * KITH_SEC)

struct ahead {
    struct arena mem;
    struct bus_stored messages[AHEAD]; /* seq 0: it did not come */
    size_t at;
};

struct receiver {
    struct bus_link *b;
    const char *name;
    uint64_t left;      /* until --count is reached; 0: it was not given */
    bool waits;         /* for what is not there yet */
    kith_time until_us; /* --timeout */
    uint64_t seq;       /* the next that is looked at */
    bool ranked;        /* the queue has priorities */
    uint64_t in_a_row;  /* messages that were there at once, and without a gap */
    struct ahead ahead;
};

static json_t *headers_object(struct bytes lines)
{
    json_t *ret = json_object();

    while (lines.len) {
        const uint8_t *end = memchr(lines.data, '\n', lines.len);
        size_t len = end ? (size_t)(end - lines.data) : lines.len;
        const uint8_t *colon = memchr(lines.data, ':', len);
        char *name =
            colon ? bytes_to_str(bytes_of(lines.data, (size_t)(colon - lines.data))) : NULL;

        if (name)
            json_object_set_new(ret, name, object_text(nats_frame_header(lines, name)));
        mem_free(name);
        len += end != NULL;
        lines = bytes_of(lines.data + len, lines.len - len);
    }
    return ret;
}

/* JSON has the payload as text, or else in base64, as `kith subscribe` has it. */
static void print_object(struct kith *k, const struct bus_stored *m, uint64_t tries)
{
    json_t *o = json_pack("{s:o, s:I, s:o}", "subject", object_text(m->subject), "seq",
                          (json_int_t)m->seq, "at", object_text(m->time));

    if (tries)
        json_object_set_new(o, "tries", json_integer((json_int_t)tries));
    if (m->headers.len)
        json_object_set_new(o, "headers", headers_object(m->headers));
    if (wire_text_ok(m->payload))
        json_object_set_new(o, "payload", object_text(m->payload));
    else
        json_object_set_new(o, "payload_base64", json_string(base64_text(&k->mem, m->payload)));
    view_json_write(&k->out, o, JSON_COMPACT);
    buf_byte(&k->out, '\n');
    json_decref(o);
}

/* The payload alone, a line of its own, for a shell; with -o wide when and where it was sent, too. */
static int print_one(struct kith *k, const struct bus_stored *m, uint64_t tries)
{
    if (object_wanted(k)) {
        print_object(k, m, tries);
        return kith_print(k);
    }
    if (k->args.format == VIEW_WIDE) {
        safe_line(&k->out, m->time);
        buf_str(&k->out, "  ");
        safe_line(&k->out, m->subject);
        buf_str(&k->out, "  ");
    }
    if (isatty(STDOUT_FILENO))
        safe_lines(&k->out, m->payload);
    else
        buf_append(&k->out, m->payload.data, m->payload.len);
    buf_byte(&k->out, '\n');
    return kith_print(k);
}

enum { RECEIVE_NONE = -1 }; /* beside exit statuses: there is none now */

static void take_ahead(void *arg, size_t i, const struct nats_frame *f)
{
    struct ahead *a = arg;

    (void)bus_stored_read(&a->messages[i], f, &a->mem);
}

/* Those with the next numbers, since one request at a time spends most of it waiting. From the first one that is
 * missing, for whatever reason, look() goes on by itself. */
static void read_ahead(struct receiver *r)
{
    struct ahead *a = &r->ahead;
    struct nats_message asks[AHEAD];

    arena_reset(&a->mem);
    memset(a->messages, 0, sizeof(a->messages));
    a->at = 0;
    for (size_t i = 0; i < AHEAD; i++)
        asks[i] = (struct nats_message){
            .subject = bytes_str(arena_printf(&a->mem, "$JS.API.STREAM.MSG.GET.%s", r->name)),
            .payload = bytes_str(arena_printf(&a->mem, "{\"seq\":%" PRIu64 "}", r->seq + i))};
    (void)nats_request_all(r->b->nats, asks, AHEAD, take_ahead, a, ask_now() + AHEAD_US);
}

/* Shows the next message, and takes nothing. */
static int look(struct receiver *r)
{
    struct ahead *a = &r->ahead;
    struct bus_stored m;

    if (r->in_a_row >= IN_A_ROW && (a->at == AHEAD || r->in_a_row == IN_A_ROW))
        read_ahead(r);
    if (r->in_a_row >= IN_A_ROW && a->messages[a->at].seq == r->seq) {
        r->seq++;
        r->in_a_row++;
        return print_one(r->b->k, &a->messages[a->at++], 0);
    }
    int found = bus_stored_next(r->b, &m, r->name, r->seq, ">", &r->b->k->mem);

    r->in_a_row = !found && m.seq == r->seq && r->in_a_row < IN_A_ROW ? r->in_a_row + 1 : 0;
    if (found)
        return found == BUS_NONE ? RECEIVE_NONE : KITH_FAILED;
    r->seq = m.seq + 1;
    return print_one(r->b->k, &m, 0);
}

/* That it is done is confirmed, so that it does not come again. */
static int acknowledge(struct bus_link *b, struct bytes reply)
{
    struct buf to = {0};
    struct nats_frame f;

    buf_append(&to, reply.data, reply.len);
    int status = bus_request(
        b, (struct nats_message){.subject = buf_bytes(&to), .payload = bytes_str("+ACK")}, &f,
        nats_request);

    buf_deinit(&to);
    return status;
}

static int print_taken(struct bus_link *b, const struct nats_frame *f)
{
    struct nats_delivery d = {0};
    struct buf reply = {0};

    if (!nats_delivery_read(&d, f->reply))
        return kith_failed("the message bus: a message without a way to acknowledge it");
    struct rfc3339 time = rfc3339_text(d.at_ms);
    int status = print_one(b->k,
                           &(struct bus_stored){.subject = f->subject,
                                                .payload = f->payload,
                                                .headers = nats_frame_lines(f->headers),
                                                .seq = d.seq,
                                                .time = bytes_str(time.s)},
                           d.tries);

    buf_append(&reply, f->reply.data, f->reply.len);
    if (status == KITH_DONE)
        status = acknowledge(b, buf_bytes(&reply));
    buf_deinit(&reply);
    return status;
}

/* Takes the next message of a priority: others do not get it, and once it is printed it is gone. */
static int take_of(struct receiver *r, size_t rank)
{
    struct nats_frame f;
    struct buf subject = {0};

    buf_printf(&subject, "$JS.API.CONSUMER.MSG.NEXT.%s." BUS_WORKERS "%s", r->name,
               bus_rank_end(rank));
    int status =
        bus_request(r->b,
                    (struct nats_message){.subject = buf_bytes(&subject),
                                          .payload = bytes_str("{\"batch\":1,\"no_wait\":true}")},
                    &f, nats_pull);

    buf_deinit(&subject);
    if (status)
        return status;
    switch (nats_frame_status(&f)) {
    case 0:
        return print_taken(r->b, &f);
    case 404: /* there is none */
    case 408:
    case 409: /* another server leads now */
        return RECEIVE_NONE;
    default:
        return kith_failed("%s: the message bus refuses to deliver messages (%u)", r->name,
                           nats_frame_status(&f));
    }
}

/* The highest first; but one in eight is looked for among the lower ones, so that they go on, too. */
static int take(struct receiver *r)
{
    if (!r->ranked)
        return take_of(r, BUS_RANKS / 2);
    size_t first = randombytes_uniform(8) ? 0 : 1 + randombytes_uniform(BUS_RANKS - 1);
    int status = take_of(r, first);

    for (size_t i = 0; status == RECEIVE_NONE && i < BUS_RANKS; i++) {
        if (i != first)
            status = take_of(r, i);
    }
    return status;
}

static int receive_all(struct receiver *r, int (*next)(struct receiver *r))
{
    for (;;) {
        bus_renew(r->b);
        int status = next(r);

        arena_reset(&r->b->k->mem);
        if (status == KITH_DONE && r->left != 1) {
            r->left -= r->left > 0;
            if (!r->waits || ask_now() < r->until_us)
                continue;
            status = RECEIVE_NONE;
        }
        if (status != RECEIVE_NONE)
            return status;
        if (!r->waits)
            return KITH_DONE;
        if (ask_now() >= r->until_us)
            return r->left ? kith_failed("%llu of the messages did not arrive within the timeout",
                                         (unsigned long long)r->left)
                           : KITH_DONE;
        ask_pause();
    }
}

/* Whether there is such a queue, or stream. */
static int check_there(struct bus_link *b, const char *name, bool queue, bool *ranked)
{
    struct bus_refusal refusal;
    char what[200];

    snprintf(what, sizeof(what), queue ? "CONSUMER.INFO.%s." BUS_WORKERS : "STREAM.INFO.%s", name);
    json_t *info = bus_try(b, what, NULL, &refusal);

    *ranked = json_object_get(json_object_get(info, "config"), "filter_subject") != NULL;
    json_decref(info);
    if (info || !refusal.code)
        return info ? KITH_DONE : KITH_FAILED;
    if (refusal.code == 404 && bus_growing_told(b, bytes_str(name)))
        return KITH_FAILED;
    if (refusal.code == 404 && strchr(name, '@'))
        return kith_failed(
            queue
                ? "%s belongs to another cluster, and only that cluster's workers consume it: "
                  "omit --ack"
                : "there is no %s here: the other cluster has to export it, with `kith bridge export`",
            name);
    if (refusal.code == 404 && queue)
        return kith_failed("there is no queue %s; to read a stream, omit --ack", name);
    return refusal.code == 404 ? kith_failed("there is no queue or stream %s", name)
                               : kith_failed("%s: %s", name, refusal.text);
}

int bus_receive(struct kith *k)
{
    const struct args *a = &k->args;
    bool takes = args_has(a, FLAG_ACK);
    struct bus_link b = {0};
    struct receiver r = {
        .b = &b,
        .name = kith_word(k, 0),
        .left = (uint64_t)a->number[FLAG_MESSAGES],
        .waits = args_has(a, FLAG_MESSAGES) || args_has(a, FLAG_FOLLOW),
        .until_us =
            args_has(a, FLAG_TIMEOUT) ? ask_now() + a->number[FLAG_TIMEOUT] * KITH_MS : KITH_NEVER,
    };

    if (bus_check_name(k, r.name))
        return KITH_USAGE;
    if (a->text[FLAG_ACK])
        return kith_usage(k, "--ack %s: this command's --ack takes no value", a->text[FLAG_ACK]);
    if (args_has(a, FLAG_MESSAGES) && !r.left)
        return kith_usage(k, "--count 0: must be at least 1");
    int status = bus_open_roaming(&b, k, /* turn= */ 0);

    if (status == KITH_DONE)
        status = check_there(&b, r.name, takes, &r.ranked);
    b.end_us = r.waits ? r.until_us : 0;
    if (status == KITH_DONE)
        status = receive_all(&r, takes ? take : look);
    arena_deinit(&r.ahead.mem);
    bus_close(&b);
    return status;
}
