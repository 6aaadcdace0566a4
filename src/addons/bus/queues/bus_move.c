/*
 * Moves dead letters: messages that used up their delivery attempts without being acknowledged. A server announces each
 * once, in an advisory. The stream BUS_ADVISORIES stores the advisories, so that none is missed while this service is
 * down.
 *
 * A dead letter is first copied to BUS_DEAD, with an id derived from its origin. Then it is removed from its queue, and
 * finally the advisory is acknowledged. The steps are idempotent, so they can be repeated after a crash. Many letters
 * are in flight, each at its own step, because a copy waits for the disk. A server processes nothing else on that
 * connection meanwhile, so copies have their own connection.
 *
 * A letter whose request is refused or times out is abandoned: its advisory is redelivered after 30 s.
 */
#include "addons/bus/queues/bus_later.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define LETTERS 1024 /* Dead letters in flight. */
#define PULL    256  /* Advisories per pull, which needs as many free entries. */
/* With this many letters in flight, sleep briefly so that responses accumulate: handling them one by one costs both
 * sides more. */
#define MANY        32
#define REST_NS     2000000
#define ANSWER_S    15
#define PULL_LATE_S 5
#define HEADERS_MAX 1024 /* Upper bound of the header bytes added to a dead letter. */
#define TEXT_MAX    300
/* Bytes in flight. A server drops a client that is 64 MB behind, and sends stored messages in base64. */
#define BYTES_MAX (32u << 20)
#define LOOK_US   KITH_SEC       /* Interval of the timeout checks. */
#define END_US    (3 * KITH_SEC) /* Time to finish the work in flight after SIGTERM. */
#define KINDS     64
#define KIND_US   (10 * KITH_SEC)

enum step { FREE, WAITS, GETS, SEEKS, COPIES, LOOKS, REMOVES };

struct letter {
    enum step step;
    uint64_t token; /* Identifies the pending response. */
    uint64_t seq, tries;
    size_t bytes; /* Size of the copy in flight. */
    char stream[TEXT_MAX], consumer[TEXT_MAX];
    char ack[TEXT_MAX]; /* Subject for acknowledging the advisory. */
};

struct kind {
    char stream[TEXT_MAX];
    kith_time until_us;
    bool queue;
    bool direct; /* Direct get is usable. Without it, such a request gets no response at all. */
};

enum { ASKS, STORES, DELAYS };

struct mover {
    struct nats *const *links;
    struct arena mem; /* Reset after each response. */
    struct letter letters[LETTERS];
    size_t waiting[LETTERS], waiting_from, waiting_n; /* Ring buffer of letters to fetch. */
    size_t n;                                         /* Letters that are not STEP_FREE. */
    size_t gets, bytes;                               /* Fetches, and bytes of copies, in flight. */
    uint64_t rounds;                                  /* Counter that makes tokens unique. */
    struct bus_pull pull;
    struct kind kinds[KINDS];
    size_t kinds_at;
    struct later later;
    kith_time left_us; /* when bus_move() returned last */
    /* Last progress: at LINK_REQUESTS for dead letters, at LINK_DELAYS for delayed messages. */
    kith_time heard_us[BUS_LINKS];
};

static volatile sig_atomic_t ends;

static void post(struct mover *t, struct letter *l, enum step step, struct nats_message m)
{
    l->step = step;
    l->token = ++t->rounds * LETTERS + (uint64_t)(l - t->letters);
    nats_post(t->links[step == COPIES ? STORES : ASKS], m, l->token);
}

static void let_go(struct mover *t, struct letter *l)
{
    l->step = FREE;
    t->n--;
}

/* Acknowledges the advisory, so that it is not redelivered. */
static void finish(struct mover *t, struct letter *l)
{
    nats_post(t->links[ASKS],
              (struct nats_message){.subject = bytes_str(l->ack), .payload = bytes_str("+ACK")},
              /* token= */ 0);
    let_go(t, l);
}

static struct kind *find_kind(struct mover *t, const char *stream)
{
    for (size_t i = 0; i < KINDS; i++) {
        if (strcmp(t->kinds[i].stream, stream) == 0 && t->kinds[i].until_us > clock_now_us())
            return &t->kinds[i];
    }
    return NULL;
}

/* ---- fetching and copying ---- */

/* STEP_DIRECT_GET is the fast path, in which any replica returns the raw message. If that replica lags,
 * STEP_LEADER_GET follows, which costs the leader twice as much as all other steps together. */
static void get(struct mover *t, struct letter *l, enum step step)
{
    const char *way = step == GETS ? "DIRECT.GET" : "STREAM.MSG.GET";

    post(t, l, step,
         (struct nats_message){
             .subject = bytes_str(arena_printf(&t->mem, "$JS.API.%s.%s", way, l->stream)),
             .payload =
                 bytes_str(arena_printf(&t->mem, "{\"seq\":%llu}", (unsigned long long)l->seq))});
}

static void get_more(struct mover *t)
{
    size_t each = nats_server(t->links[ASKS])->payload_max;

    while (t->waiting_n && (!t->gets || (t->gets + 1) * each + t->bytes <= BYTES_MAX)) {
        struct letter *l = &t->letters[t->waiting[t->waiting_from]];

        t->waiting_from = (t->waiting_from + 1) % LETTERS;
        t->waiting_n--;
        t->gets++;
        const struct kind *kind = find_kind(t, l->stream);

        get(t, l, kind && kind->direct ? GETS : SEEKS);
    }
}

static void copy(struct mover *t, struct letter *l, const struct bus_stored *m)
{
    struct buf headers = {0};

    if (m->headers.len + m->payload.len + HEADERS_MAX > nats_server(t->links[ASKS])->payload_max) {
        kith_tell("dead message %llu of %s stays in its queue: it is too large for more headers",
                  (unsigned long long)l->seq, l->stream);
        finish(t, l);
        return;
    }
    bus_headers_copy(&headers, m->headers);
    /* The id includes the time, because a recreated queue restarts its sequence numbers. */
    buf_printf(&headers,
               "Nats-Msg-Id: %s/%s/%llu/" BYTES_FMT "\r\n"
               "Dead-Subject: " BYTES_FMT "\r\n"
               "Dead-Reason: not acknowledged in %llu tries\r\n",
               l->stream, l->consumer, (unsigned long long)l->seq, BYTES_ARG(m->time),
               BYTES_ARG(m->subject), (unsigned long long)l->tries);
    l->bytes = m->payload.len;
    t->bytes += l->bytes;
    post(t, l, COPIES,
         (struct nats_message){
             .subject = bytes_str(arena_printf(&t->mem, "dead.%s.%s." BYTES_FMT, l->stream,
                                               l->consumer, BYTES_ARG(m->subject))),
             .headers = buf_bytes(&headers),
             .payload = m->payload});
    buf_deinit(&headers);
}

static void take_message(struct mover *t, struct letter *l, const struct nats_frame *f)
{
    struct bytes headers = nats_frame_lines(f->headers);
    struct bus_stored m = {.subject = nats_frame_header(headers, "Nats-Subject"),
                           .headers = headers,
                           .payload = f->payload,
                           .time = nats_frame_header(headers, "Nats-Time-Stamp")};

    if (l->step == GETS && !m.subject.len) {
        get(t, l, SEEKS);
        return;
    }
    int r = l->step == GETS ? 0 : bus_stored_read(&m, f, &t->mem);

    t->gets--;
    if (r == BUS_WRONG)
        let_go(t, l);
    else if (r == BUS_NONE) /* Already moved, or deleted. */
        finish(t, l);
    else
        copy(t, l, &m);
}

/* ---- removing the original ---- */

/* Acknowledges the message as a worker would. If it were deleted by sequence number, the consumer's store would
 * still list it as in flight. The next leader (nats-server 2.10) would then repair that store from memory, and lose
 * track of letters not yet moved. */
static void remove_it(struct mover *t, struct letter *l)
{
    const char *to = arena_printf(&t->mem, "$JS.ACK.%s.%s.%llu.%llu.%lld.0.0", l->stream,
                                  l->consumer, (unsigned long long)l->tries,
                                  (unsigned long long)l->seq, (long long)INT64_MAX);

    post(t, l, REMOVES,
         (struct nats_message){.subject = bytes_str(to), .payload = bytes_str("+ACK")});
}

/* A dead message is removed from a queue. It stays in a stream, where other consumers may still read it. */
static void remove_original(struct mover *t, struct letter *l)
{
    const struct kind *kind = find_kind(t, l->stream);

    if (!kind)
        post(t, l, LOOKS,
             (struct nats_message){
                 .subject = bytes_str(arena_printf(&t->mem, "$JS.API.STREAM.INFO.%s", l->stream))});
    else if (!kind->queue)
        finish(t, l);
    else
        remove_it(t, l);
}

static void take_kind(struct mover *t, struct letter *l, json_t *info)
{
    if (!info) {
        let_go(t, l);
        return;
    }
    struct kind *kind = &t->kinds[t->kinds_at++ % KINDS];

    kind->queue = bus_is_queue(info);
    kind->direct = json_is_true(json_object_get(json_object_get(info, "config"), "allow_direct")) &&
                   nats_copies_agree(nats_server(t->links[ASKS]));
    kind->until_us = clock_now_us() + KIND_US;
    memcpy(kind->stream, l->stream, sizeof(kind->stream));
    remove_original(t, l);
}

/* ---- responses ---- */

static void take_answer(struct mover *t, struct letter *l, const struct nats_frame *f)
{
    struct bus_refusal refusal;

    if (l->step == GETS || l->step == SEEKS) {
        take_message(t, l, f);
        return;
    }
    if (l->step == REMOVES) { /* Success is an empty reply. */
        if (nats_frame_status(f))
            let_go(t, l);
        else
            finish(t, l);
        return;
    }
    json_t *says = bus_accept(f->payload, &refusal);

    if (l->step == LOOKS) {
        take_kind(t, l, says);
    } else { /* STEP_COPY */
        t->bytes -= l->bytes;
        if (says)
            remove_original(t, l);
        else
            let_go(t, l);
    }
    json_decref(says);
}

static bool keep_text(char *to, const char *text)
{
    return text && *text && snprintf(to, TEXT_MAX, "%s", text) < TEXT_MAX;
}

static void take_advisory(struct mover *t, const struct nats_frame *f)
{
    size_t at = 0;

    while (t->letters[at].step != FREE)
        at++;
    struct letter *l = &t->letters[at];
    json_t *says = json_loadb((const char *)f->payload.data, f->payload.len, 0, NULL);

    snprintf(l->ack, sizeof(l->ack), BYTES_FMT, BYTES_ARG(f->reply));
    l->seq = (uint64_t)json_integer_value(json_object_get(says, "stream_seq"));
    l->tries = (uint64_t)json_integer_value(json_object_get(says, "deliveries"));
    t->n++;
    if (keep_text(l->stream, json_string_value(json_object_get(says, "stream"))) &&
        keep_text(l->consumer, json_string_value(json_object_get(says, "consumer"))) && l->seq) {
        l->step = WAITS;
        t->waiting[(t->waiting_from + t->waiting_n++) % LETTERS] = at;
    } else {
        finish(t, l); /* The advisory identifies no message. */
    }
    json_decref(says);
}

/* ---- pulling and the main loop ---- */

void bus_pull_ask(struct bus_pull *p, struct nats *n, const char *stream, size_t batch,
                  uint64_t token)
{
    char subject[160], want[80];

    snprintf(subject, sizeof(subject), "$JS.API.CONSUMER.MSG.NEXT.%s." BUS_WORKERS, stream);
    snprintf(want, sizeof(want), "{\"batch\":%zu,\"expires\":%d000000000}", batch, BUS_PULL_S);
    *p = (struct bus_pull){.token = token,
                           .left = batch,
                           .late_us = clock_now_us() + (BUS_PULL_S + PULL_LATE_S) * KITH_SEC};
    nats_post(n, (struct nats_message){.subject = bytes_str(subject), .payload = bytes_str(want)},
              token);
}

bool bus_pull_is_out(const struct bus_pull *p)
{
    return p->token && clock_now_us() < p->late_us;
}

bool bus_pull_ends(struct bus_pull *p, uint64_t token)
{
    if (token != p->token)
        return false;
    p->token = 0;
    return true;
}

bool bus_pull_counts(struct bus_pull *p)
{
    if (!p->token)
        return false;
    if (--p->left == 0)
        p->token = 0;
    return true;
}

static void ask_more(struct mover *t)
{
    if (!ends && !bus_pull_is_out(&t->pull) && LETTERS - t->n >= PULL)
        bus_pull_ask(&t->pull, t->links[ASKS], BUS_ADVISORIES, PULL, ++t->rounds * LETTERS);
    get_more(t);
    if (!ends)
        later_ask(&t->later);
    arena_reset(&t->mem);
}

static void take(struct mover *t, size_t link, const struct nats_frame *f)
{
    struct nats_delivery delivery;
    uint64_t token;

    if (link == DELAYS) {
        later_take(&t->later, f);
    } else if (nats_token(t->links[link], f, &token)) {
        struct letter *l = &t->letters[token % LETTERS];

        if (!bus_pull_ends(&t->pull, token) && l->step != FREE && l->token == token)
            take_answer(t, l, f);
    } else if (nats_delivery_read(&delivery, f->reply) && bus_pull_counts(&t->pull)) {
        take_advisory(t, f);
    }
}

/* Discards all work in flight after a server was lost. */
static void forget(struct mover *t)
{
    for (size_t i = 0; i < LETTERS; i++)
        t->letters[i].step = FREE;
    t->n = t->gets = t->bytes = t->waiting_n = 0;
    t->pull.token = 0;
    t->links = NULL;
    later_forget(&t->later);
}

/* A "no more messages" status is not progress while other requests await responses. */
static bool is_progress(const struct mover *t, size_t link, const struct nats_frame *f)
{
    return !nats_frame_status(f) || !(link == DELAYS ? t->later.n : t->n);
}

/* Handles all received frames, or waits if there were none. */
static int turn(struct mover *t, kith_time until_us)
{
    struct nats_frame f;
    bool any = false;
    int r;

    for (size_t i = 0; i < BUS_LINKS; i++) {
        while ((r = nats_next(t->links[i], &f, /* until_us= */ 0)) == 0) {
            if (is_progress(t, i, &f))
                t->heard_us[i == DELAYS ? DELAYS : ASKS] = clock_now_us();
            take(t, i, &f);
            ask_more(t);
            any = true;
        }
        if (r == NATS_LOST || nats_watch(t->links[i]) == NATS_LOST)
            return NATS_LOST;
    }
    if (any && t->n >= MANY)
        nanosleep(&(struct timespec){.tv_nsec = REST_NS}, NULL);
    return any ? 0 : nats_wait(t->links, BUS_LINKS, until_us);
}

/* Whether dead letters or delayed messages have timed out. They have separate timers, because one stream may work
 * while the other has no leader. */
static bool is_stuck(const struct mover *t)
{
    kith_time since_us = clock_now_us() - ANSWER_S * KITH_SEC;

    return (t->n && t->heard_us[ASKS] < since_us) ||
           (t->later.n && t->heard_us[DELAYS] < since_us) ||
           (t->heard_us[ASKS] < since_us - BUS_PULL_S * KITH_SEC);
}

static void note_end(int number)
{
    (void)number;
    ends = true;
}

/* Finishes the work in flight before exiting. The next process would repeat it, possibly after the deduplication ids
 * are gone: after a long stop, or once the bus has grown. */
static void end(struct mover *t, bool well)
{
    kith_time until_us = clock_now_us() + END_US;

    while (well && (t->n || t->later.n) && clock_now_us() < until_us)
        well = turn(t, until_us) != NATS_LOST;
    for (size_t i = 0; well && i < BUS_LINKS; i++)
        (void)nats_flush(t->links[i], until_us);
    raise(SIGTERM);
}

bool bus_move(struct nats *const *links, kith_time until_us)
{
    static struct mover t; /* too large for the stack */
    bool well = true;

    for (size_t i = 0; i < BUS_LINKS; i++) /* Time between calls does not count as silence. */
        t.heard_us[i] = t.links ? t.heard_us[i] + (clock_now_us() - t.left_us) : clock_now_us();
    t.links = links;
    t.later.link = links[DELAYS];
    signal(SIGTERM, note_end);
    while (well && !ends && clock_now_us() < until_us) {
        ask_more(&t);
        well = turn(&t, kith_time_min(clock_now_us() + LOOK_US, until_us)) != NATS_LOST &&
               !is_stuck(&t);
    }
    signal(SIGTERM, SIG_DFL);
    if (ends)
        end(&t, well);
    arena_deinit(&t.mem);
    t.mem = (struct arena){0};
    t.left_us = clock_now_us();
    if (!well)
        forget(&t);
    return well;
}
