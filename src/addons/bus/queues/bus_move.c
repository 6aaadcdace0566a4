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

#define LETTERS_MAX 1024 /* Dead letters in flight. */
#define PULL_BATCH  256  /* Advisories per pull, which needs as many free entries. */
/* With this many letters in flight, sleep briefly so that responses accumulate: handling them one by one costs both
 * sides more. */
#define COALESCE_MIN       32
#define COALESCE_NS        2000000
#define RESPONSE_TIMEOUT_S 15
#define PULL_GRACE_S       5
#define HEADERS_MAX        1024 /* Upper bound of the header bytes added to a dead letter. */
#define TEXT_MAX           300
/* Bytes in flight. A server drops a client that is 64 MB behind, and sends stored messages in base64. */
#define BYTES_MAX           (32u << 20)
#define POLL_US             KITH_SEC       /* Interval of the timeout checks. */
#define DRAIN_US            (3 * KITH_SEC) /* Time to finish the work in flight after SIGTERM. */
#define STREAM_CACHE_SIZE   64
#define STREAM_CACHE_TTL_US (10 * KITH_SEC)

enum step {
    STEP_FREE,
    STEP_QUEUED,
    STEP_DIRECT_GET,
    STEP_LEADER_GET,
    STEP_COPY,
    STEP_STREAM_INFO,
    STEP_REMOVE
};

struct dead_letter {
    enum step step;
    uint64_t token; /* Identifies the pending response. */
    uint64_t seq, tries;
    size_t bytes; /* Size of the copy in flight. */
    char stream[TEXT_MAX], consumer[TEXT_MAX];
    char ack[TEXT_MAX]; /* Subject for acknowledging the advisory. */
};

struct stream_kind {
    char stream[TEXT_MAX];
    kith_time until_us;
    bool queue;
    bool direct; /* Direct get is usable. Without it, such a request gets no response at all. */
};

enum { LINK_REQUESTS, LINK_COPIES, LINK_DELAYS };

struct mover {
    struct nats *const *links;
    struct arena mem; /* Reset after each response. */
    struct dead_letter letters[LETTERS_MAX];
    size_t waiting[LETTERS_MAX], waiting_head, waiting_n; /* Ring buffer of letters to fetch. */
    size_t letters_n;                                     /* Letters that are not STEP_FREE. */
    size_t gets, bytes;     /* Fetches, and bytes of copies, in flight. */
    uint64_t token_counter; /* Counter that makes tokens unique. */
    struct bus_pull pull;
    struct stream_kind kinds[STREAM_CACHE_SIZE];
    size_t next_kind;
    struct later later;
    kith_time returned_us; /* when bus_move_messages() returned last */
    /* Last progress: at LINK_REQUESTS for dead letters, at LINK_DELAYS for delayed messages. */
    kith_time progress_us[BUS_LINKS];
};

static volatile sig_atomic_t stopping;

static void send_step(struct mover *mv, struct dead_letter *l, enum step step,
                      struct nats_message m)
{
    l->step = step;
    l->token = ++mv->token_counter * LETTERS_MAX + (uint64_t)(l - mv->letters);
    nats_post(mv->links[step == STEP_COPY ? LINK_COPIES : LINK_REQUESTS], m, l->token);
}

static void release_letter(struct mover *mv, struct dead_letter *l)
{
    l->step = STEP_FREE;
    mv->letters_n--;
}

/* Acknowledges the advisory, so that it is not redelivered. */
static void finish_letter(struct mover *mv, struct dead_letter *l)
{
    nats_post(mv->links[LINK_REQUESTS],
              (struct nats_message){.subject = bytes_str(l->ack), .payload = bytes_str("+ACK")},
              /* token= */ 0);
    release_letter(mv, l);
}

static struct stream_kind *find_kind(struct mover *mv, const char *stream)
{
    for (size_t i = 0; i < STREAM_CACHE_SIZE; i++) {
        if (strcmp(mv->kinds[i].stream, stream) == 0 && mv->kinds[i].until_us > clock_now_us())
            return &mv->kinds[i];
    }
    return NULL;
}

/* ---- fetching and copying ---- */

/* STEP_DIRECT_GET is the fast path, in which any replica returns the raw message. If that replica lags,
 * STEP_LEADER_GET follows, which costs the leader twice as much as all other steps together. */
static void fetch_message(struct mover *mv, struct dead_letter *l, enum step step)
{
    const char *api = step == STEP_DIRECT_GET ? "DIRECT.GET" : "STREAM.MSG.GET";

    send_step(mv, l, step,
              (struct nats_message){
                  .subject = bytes_str(arena_printf(&mv->mem, "$JS.API.%s.%s", api, l->stream)),
                  .payload = bytes_str(
                      arena_printf(&mv->mem, "{\"seq\":%llu}", (unsigned long long)l->seq))});
}

static void fetch_queued(struct mover *mv)
{
    size_t each = nats_server(mv->links[LINK_REQUESTS])->payload_max;

    while (mv->waiting_n && (!mv->gets || (mv->gets + 1) * each + mv->bytes <= BYTES_MAX)) {
        struct dead_letter *l = &mv->letters[mv->waiting[mv->waiting_head]];

        mv->waiting_head = (mv->waiting_head + 1) % LETTERS_MAX;
        mv->waiting_n--;
        mv->gets++;
        const struct stream_kind *kind = find_kind(mv, l->stream);

        fetch_message(mv, l, kind && kind->direct ? STEP_DIRECT_GET : STEP_LEADER_GET);
    }
}

static void copy_to_dead(struct mover *mv, struct dead_letter *l, const struct bus_stored *m)
{
    struct buf headers = {0};

    if (m->headers.len + m->payload.len + HEADERS_MAX >
        nats_server(mv->links[LINK_REQUESTS])->payload_max) {
        kith_progress(
            "dead message %llu of %s stays in its queue: it is too large for more headers",
            (unsigned long long)l->seq, l->stream);
        finish_letter(mv, l);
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
    mv->bytes += l->bytes;
    send_step(mv, l, STEP_COPY,
              (struct nats_message){
                  .subject = bytes_str(arena_printf(&mv->mem, "dead.%s.%s." BYTES_FMT, l->stream,
                                                    l->consumer, BYTES_ARG(m->subject))),
                  .headers = buf_bytes(&headers),
                  .payload = m->payload});
    buf_deinit(&headers);
}

static void on_fetched(struct mover *mv, struct dead_letter *l, const struct nats_frame *f)
{
    struct bytes headers = nats_frame_lines(f->headers);
    struct bus_stored m = {.subject = nats_frame_header(headers, "Nats-Subject"),
                           .headers = headers,
                           .payload = f->payload,
                           .time = nats_frame_header(headers, "Nats-Time-Stamp")};

    if (l->step == STEP_DIRECT_GET && !m.subject.len) {
        fetch_message(mv, l, STEP_LEADER_GET);
        return;
    }
    int r = l->step == STEP_DIRECT_GET ? 0 : bus_stored_parse(&m, f, &mv->mem);

    mv->gets--;
    if (r == BUS_READ_ERROR)
        release_letter(mv, l);
    else if (r == BUS_NONE) /* Already moved, or deleted. */
        finish_letter(mv, l);
    else
        copy_to_dead(mv, l, &m);
}

/* ---- removing the original ---- */

/* Acknowledges the message as a worker would. If it were deleted by sequence number, the consumer's store would
 * still list it as in flight. The next leader (nats-server 2.10) would then repair that store from memory, and lose
 * track of letters not yet moved. */
static void ack_original(struct mover *mv, struct dead_letter *l)
{
    const char *to = arena_printf(&mv->mem, "$JS.ACK.%s.%s.%llu.%llu.%lld.0.0", l->stream,
                                  l->consumer, (unsigned long long)l->tries,
                                  (unsigned long long)l->seq, (long long)INT64_MAX);

    send_step(mv, l, STEP_REMOVE,
              (struct nats_message){.subject = bytes_str(to), .payload = bytes_str("+ACK")});
}

/* A dead message is removed from a queue. It stays in a stream, where other consumers may still read it. */
static void remove_original(struct mover *mv, struct dead_letter *l)
{
    const struct stream_kind *kind = find_kind(mv, l->stream);

    if (!kind)
        send_step(mv, l, STEP_STREAM_INFO,
                  (struct nats_message){.subject = bytes_str(arena_printf(
                                            &mv->mem, "$JS.API.STREAM.INFO.%s", l->stream))});
    else if (!kind->queue)
        finish_letter(mv, l);
    else
        ack_original(mv, l);
}

static void on_stream_info(struct mover *mv, struct dead_letter *l, json_t *info)
{
    if (!info) {
        release_letter(mv, l);
        return;
    }
    struct stream_kind *kind = &mv->kinds[mv->next_kind++ % STREAM_CACHE_SIZE];

    kind->queue = bus_is_queue(info);
    kind->direct = json_is_true(json_object_get(json_object_get(info, "config"), "allow_direct")) &&
                   nats_replicas_agree(nats_server(mv->links[LINK_REQUESTS]));
    kind->until_us = clock_now_us() + STREAM_CACHE_TTL_US;
    memcpy(kind->stream, l->stream, sizeof(kind->stream));
    remove_original(mv, l);
}

/* ---- responses ---- */

static void on_response(struct mover *mv, struct dead_letter *l, const struct nats_frame *f)
{
    struct bus_refusal refusal;

    if (l->step == STEP_DIRECT_GET || l->step == STEP_LEADER_GET) {
        on_fetched(mv, l, f);
        return;
    }
    if (l->step == STEP_REMOVE) { /* Success is an empty reply. */
        if (nats_frame_status(f))
            release_letter(mv, l);
        else
            finish_letter(mv, l);
        return;
    }
    json_t *parsed = bus_parse_response(f->payload, &refusal);

    if (l->step == STEP_STREAM_INFO) {
        on_stream_info(mv, l, parsed);
    } else { /* STEP_COPY */
        mv->bytes -= l->bytes;
        if (parsed)
            remove_original(mv, l);
        else
            release_letter(mv, l);
    }
    json_decref(parsed);
}

static bool copy_text(char *to, const char *text)
{
    return text && *text && snprintf(to, TEXT_MAX, "%s", text) < TEXT_MAX;
}

static void on_advisory(struct mover *mv, const struct nats_frame *f)
{
    size_t at = 0;

    while (mv->letters[at].step != STEP_FREE)
        at++;
    struct dead_letter *l = &mv->letters[at];
    json_t *parsed = json_loadb((const char *)f->payload.data, f->payload.len, 0, NULL);

    snprintf(l->ack, sizeof(l->ack), BYTES_FMT, BYTES_ARG(f->reply));
    l->seq = (uint64_t)json_integer_value(json_object_get(parsed, "stream_seq"));
    l->tries = (uint64_t)json_integer_value(json_object_get(parsed, "deliveries"));
    mv->letters_n++;
    if (copy_text(l->stream, json_string_value(json_object_get(parsed, "stream"))) &&
        copy_text(l->consumer, json_string_value(json_object_get(parsed, "consumer"))) && l->seq) {
        l->step = STEP_QUEUED;
        mv->waiting[(mv->waiting_head + mv->waiting_n++) % LETTERS_MAX] = at;
    } else {
        finish_letter(mv, l); /* The advisory identifies no message. */
    }
    json_decref(parsed);
}

/* ---- pulling and the main loop ---- */

void bus_pull_send(struct bus_pull *p, struct nats *n, const char *stream, size_t batch,
                   uint64_t token)
{
    char subject[160], want[80];

    snprintf(subject, sizeof(subject), "$JS.API.CONSUMER.MSG.NEXT.%s." BUS_WORKERS, stream);
    snprintf(want, sizeof(want), "{\"batch\":%zu,\"expires\":%d000000000}", batch, BUS_PULL_S);
    *p = (struct bus_pull){.token = token,
                           .remaining = batch,
                           .expires_us = clock_now_us() + (BUS_PULL_S + PULL_GRACE_S) * KITH_SEC};
    nats_post(n, (struct nats_message){.subject = bytes_str(subject), .payload = bytes_str(want)},
              token);
}

bool bus_pull_is_pending(const struct bus_pull *p)
{
    return p->token && clock_now_us() < p->expires_us;
}

bool bus_pull_on_reply(struct bus_pull *p, uint64_t token)
{
    if (token != p->token)
        return false;
    p->token = 0;
    return true;
}

bool bus_pull_on_message(struct bus_pull *p)
{
    if (!p->token)
        return false;
    if (--p->remaining == 0)
        p->token = 0;
    return true;
}

static void request_more(struct mover *mv)
{
    if (!stopping && !bus_pull_is_pending(&mv->pull) && LETTERS_MAX - mv->letters_n >= PULL_BATCH)
        bus_pull_send(&mv->pull, mv->links[LINK_REQUESTS], BUS_ADVISORIES, PULL_BATCH,
                      ++mv->token_counter * LETTERS_MAX);
    fetch_queued(mv);
    if (!stopping)
        later_pull_more(&mv->later);
    arena_reset(&mv->mem);
}

static void on_frame(struct mover *mv, size_t link, const struct nats_frame *f)
{
    struct nats_delivery delivery;
    uint64_t token;

    if (link == LINK_DELAYS) {
        later_on_frame(&mv->later, f);
    } else if (nats_parse_token(mv->links[link], f, &token)) {
        struct dead_letter *l = &mv->letters[token % LETTERS_MAX];

        if (!bus_pull_on_reply(&mv->pull, token) && l->step != STEP_FREE && l->token == token)
            on_response(mv, l, f);
    } else if (nats_delivery_read(&delivery, f->reply) && bus_pull_on_message(&mv->pull)) {
        on_advisory(mv, f);
    }
}

/* Discards all work in flight after a server was lost. */
static void reset_mover(struct mover *mv)
{
    for (size_t i = 0; i < LETTERS_MAX; i++)
        mv->letters[i].step = STEP_FREE;
    mv->letters_n = mv->gets = mv->bytes = mv->waiting_n = 0;
    mv->pull.token = 0;
    mv->links = NULL;
    later_reset(&mv->later);
}

/* A "no more messages" status is not progress while other requests await responses. */
static bool is_progress(const struct mover *mv, size_t link, const struct nats_frame *f)
{
    return !nats_frame_status(f) || !(link == LINK_DELAYS ? mv->later.inflight_n : mv->letters_n);
}

/* Handles all received frames, or waits if there were none. */
static int poll_links(struct mover *mv, kith_time until_us)
{
    struct nats_frame f;
    bool any = false;
    int r;

    for (size_t i = 0; i < BUS_LINKS; i++) {
        while ((r = nats_next(mv->links[i], &f, /* until_us= */ 0)) == 0) {
            if (is_progress(mv, i, &f))
                mv->progress_us[i == LINK_DELAYS ? LINK_DELAYS : LINK_REQUESTS] = clock_now_us();
            on_frame(mv, i, &f);
            request_more(mv);
            any = true;
        }
        if (r == NATS_LOST || nats_keepalive(mv->links[i]) == NATS_LOST)
            return NATS_LOST;
    }
    if (any && mv->letters_n >= COALESCE_MIN)
        nanosleep(&(struct timespec){.tv_nsec = COALESCE_NS}, NULL);
    return any ? 0 : nats_wait(mv->links, BUS_LINKS, until_us);
}

/* Whether dead letters or delayed messages have timed out. They have separate timers, because one stream may work
 * while the other has no leader. */
static bool is_stuck(const struct mover *mv)
{
    kith_time since_us = clock_now_us() - RESPONSE_TIMEOUT_S * KITH_SEC;

    return (mv->letters_n && mv->progress_us[LINK_REQUESTS] < since_us) ||
           (mv->later.inflight_n && mv->progress_us[LINK_DELAYS] < since_us) ||
           (mv->progress_us[LINK_REQUESTS] < since_us - BUS_PULL_S * KITH_SEC);
}

static void on_sigterm(int number)
{
    (void)number;
    stopping = true;
}

/* Finishes the work in flight before exiting. The next process would repeat it, possibly after the deduplication ids
 * are gone: after a long stop, or once the bus has grown. */
static void drain_and_exit(struct mover *mv, bool healthy)
{
    kith_time until_us = clock_now_us() + DRAIN_US;

    while (healthy && (mv->letters_n || mv->later.inflight_n) && clock_now_us() < until_us)
        healthy = poll_links(mv, until_us) != NATS_LOST;
    for (size_t i = 0; healthy && i < BUS_LINKS; i++)
        (void)nats_flush(mv->links[i], until_us);
    raise(SIGTERM);
}

bool bus_move_messages(struct nats *const *links, kith_time until_us)
{
    static struct mover mv; /* too large for the stack */
    bool healthy = true;

    for (size_t i = 0; i < BUS_LINKS; i++) /* Time between calls does not count as silence. */
        mv.progress_us[i] =
            mv.links ? mv.progress_us[i] + (clock_now_us() - mv.returned_us) : clock_now_us();
    mv.links = links;
    mv.later.link = links[LINK_DELAYS];
    signal(SIGTERM, on_sigterm);
    while (healthy && !stopping && clock_now_us() < until_us) {
        request_more(&mv);
        healthy = poll_links(&mv, kith_time_min(clock_now_us() + POLL_US, until_us)) != NATS_LOST &&
                  !is_stuck(&mv);
    }
    signal(SIGTERM, SIG_DFL);
    if (stopping)
        drain_and_exit(&mv, healthy);
    arena_deinit(&mv.mem);
    mv.mem = (struct arena){0};
    mv.returned_us = clock_now_us();
    if (!healthy)
        reset_mover(&mv);
    return healthy;
}
