/* How the service BUS_BRIDGE reads and stores messages: many at once, and none of it waits long. */
#include "bus/replicator/bus_shovel.h"
#include "cmd/kith/ask.h"
#include "wire/text.h"

#include <stdlib.h>
#include <string.h>

#define REQUEST_US (2 * KITH_SEC)
#define QUIET_US   (30 * KITH_SEC) /* between two words on that in the log */
#define MANY_US    (5 * KITH_SEC)
#define PARCEL_BYTES                                                                               \
    (256u << 10) /* the beats of the bridge wait behind it; a larger message goes alone */
#define NOTES "KITH-BRIDGE"
#define NOTE  "_BRIDGE."

/* There is a connection. */
static bool is_ready(struct shovel *s)
{
    if (!s->link.nats && ask_now() >= s->open_us && bus_open_roaming(&s->link, s->k, s->turn))
        s->open_us = ask_now() + SHOVEL_AGAIN;
    bus_renew(&s->link);
    return s->link.nats != NULL;
}

/* The stream has no leader, or this server is lost, or it does not hear the leader: the next one is tried. */
static void look_at_silence(struct shovel *s, struct bytes subject, int r)
{
    s->silences++;
    if (r == NATS_LATE && ask_now() >= s->quiet_us) {
        kith_tell("the message bus does not answer " BYTES_FMT ": retrying", BYTES_ARG(subject));
        s->quiet_us = ask_now() + QUIET_US;
    }
    s->turn++;
    bus_close(&s->link);
}

static bool request(struct shovel *s, struct nats_message m, struct nats_frame *ret)
{
    if (!is_ready(s))
        return false;
    int r = nats_request(s->link.nats, m, ret, ask_now() + REQUEST_US);

    if (r)
        look_at_silence(s, m.subject, r);
    return r == 0;
}

json_t *shovel_try(struct shovel *s, const char *what, const char *name, json_t *body,
                   struct bus_refusal *ret)
{
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    struct nats_message m = {.subject = bytes_str(arena_printf(&s->mem, "$JS.API.%s%s%s", what,
                                                               name ? "." : "", name ? name : "")),
                             .payload = bytes_str(text ? text : "")};
    struct nats_frame f;
    bool answered = request(s, m, &f) && !nats_frame_status(&f);

    *ret = (struct bus_refusal){0};
    free(text);
    json_decref(body);
    return answered ? bus_accept(f.payload, ret) : NULL;
}

bool shovel_do(struct shovel *s, struct lane *l, const char *what, const char *name, json_t *body)
{
    struct bus_refusal refusal;
    json_t *done = shovel_try(s, what, name, body, &refusal);

    if (!done && refusal.code)
        shovel_trouble(l, arena_printf(&s->mem, "%s %s: %s", what, name, refusal.text));
    json_decref(done);
    return done != NULL;
}

/* False: not all were answered. */
static bool request_all(struct shovel *s, const struct nats_message *m, size_t n,
                        void (*take)(void *arg, size_t i, const struct nats_frame *f), void *arg)
{
    if (!is_ready(s))
        return false;
    int r = nats_request_all(s->link.nats, m, n, take, arg, ask_now() + MANY_US);

    if (r)
        look_at_silence(s, m[0].subject, r);
    return r == 0;
}

static struct nats_message api(struct shovel *s, const char *what, const char *stream, uint64_t seq,
                               const char *rest)
{
    return (struct nats_message){
        .subject = bytes_str(arena_printf(&s->mem, "$JS.API.STREAM.MSG.%s.%s", what, stream)),
        .payload =
            bytes_str(arena_printf(&s->mem, "{\"seq\":%llu,%s}", (unsigned long long)seq, rest))};
}

/* ---- reading ---- */

struct window {
    struct arena *mem;
    struct bus_stored found[SHOVEL_LETTERS]; /* seq 0: none */
};

static void take_found(void *arg, size_t i, const struct nats_frame *f)
{
    struct window *w = arg;

    if (bus_stored_read(&w->found[i], f, w->mem))
        w->found[i].seq = 0;
}

static struct parcel_letter letter_of(const struct bus_stored *m)
{
    size_t size = m->headers.len + m->payload.len;
    struct parcel_letter ret = {.seq = m->seq,
                                .subject = wire_text_clip(m->subject, PARCEL_LETTER_SUBJECT_MAX),
                                .time = wire_text_clip(m->time, PARCEL_LETTER_TIME_MAX)};

    if (size > SHOVEL_MESSAGE) {
        ret.left_out = size;
    } else {
        ret.headers = m->headers;
        ret.payload = m->payload;
    }
    return ret;
}

static size_t size_of(const struct parcel_letter *letter)
{
    return letter->subject.len + letter->headers.len + letter->payload.len + 64;
}

/*
 * Each request is for the next message from some number on, so an answer also says that there is none before it. The
 * window doubles while that pays, and is no larger than what is likely to fit: all answers come at once.
 */
uint32_t shovel_read(struct shovel *s, const char *stream, uint64_t seq, uint32_t most,
                     struct parcel_letter *ret)
{
    struct nats_message asks[SHOVEL_LETTERS];
    struct window w;
    size_t bytes = 0, width = 1;
    uint32_t n = 0;

    while (width) {
        uint32_t before = n;

        w = (struct window){.mem = &s->mem};
        for (size_t i = 0; i < width; i++)
            asks[i] = api(s, "GET", stream, seq + 1 + i, "\"next_by_subj\":\">\"");
        (void)request_all(s, asks, width, take_found, &w);
        for (size_t i = 0; i < width; i++) {
            struct parcel_letter letter = letter_of(&w.found[i]);

            if (!letter.seq || (n && bytes + size_of(&letter) > PARCEL_BYTES))
                return n;
            if (letter.seq <= seq)
                continue;
            ret[n++] = letter;
            seq = letter.seq;
            bytes += size_of(&letter);
        }
        size_t room = n && bytes < PARCEL_BYTES ? (PARCEL_BYTES - bytes) / (bytes / n) : 0;

        width = 2 * (size_t)(n - before);
        width = width < room ? width : room;
        width = width < most - n ? width : most - n;
    }
    return n;
}

/* ---- removing ---- */

/* One that is not there is refused, which is as good. */
static void take_removed(void *all, size_t i, const struct nats_frame *f)
{
    struct bus_refusal refusal;
    json_t *done = bus_accept(f->payload, &refusal);

    (void)i;
    if (!done && refusal.code == BUS_UNAVAILABLE)
        *(bool *)all = false;
    json_decref(done);
}

bool shovel_remove(struct shovel *s, const char *stream, const uint64_t *seqs, size_t n)
{
    struct nats_message asks[SHOVEL_LETTERS];
    bool all = true;

    for (size_t at = 0; all && at < n; at += SHOVEL_LETTERS) {
        size_t count = n - at < SHOVEL_LETTERS ? n - at : SHOVEL_LETTERS;

        for (size_t i = 0; i < count; i++)
            asks[i] = api(s, "DELETE", stream, seqs[at + i], "\"no_erase\":true");
        if (!request_all(s, asks, count, take_removed, &all))
            return false;
    }
    return all;
}

/* ---- storing ---- */

struct storing {
    enum outcome *outcomes;
    size_t first; /* that was refused */
    struct bus_refusal refusal;
};

static void take_stored(void *arg, size_t i, const struct nats_frame *f)
{
    struct storing *t = arg;
    struct bus_refusal refusal;
    json_t *kept = bus_accept(f->payload, &refusal);

    if (kept) {
        t->outcomes[i] = OUTCOME_KEPT;
    } else if (refusal.code != BUS_UNAVAILABLE) {
        t->outcomes[i] = OUTCOME_REFUSED;
        if (i < t->first) {
            t->first = i;
            t->refusal = refusal;
        }
    }
    json_decref(kept);
}

const char *shovel_store(struct shovel *s, const struct nats_message *m, size_t n,
                         enum outcome *ret)
{
    struct storing t = {.outcomes = ret, .first = n};

    for (size_t i = 0; i < n; i++)
        ret[i] = OUTCOME_UNKNOWN;
    (void)request_all(s, m, n, take_stored, &t);
    for (size_t i = 0; i < n; i++) {
        if (ret[i] != OUTCOME_KEPT)
            return i == t.first ? arena_str(&s->mem, bytes_str(t.refusal.text))
                                : "the message bus does not answer";
    }
    return NULL;
}

bool shovel_fits(const struct shovel *s, struct nats_message m, int64_t limit)
{
    uint64_t size =
        m.payload.len + (m.headers.len ? m.headers.len + strlen("NATS/1.0\r\n\r\n") : 0);
    uint64_t most = s->link.nats ? nats_server(s->link.nats)->payload_max : SHOVEL_MESSAGE;

    return size <= most && (limit <= 0 || size <= (uint64_t)limit);
}

/* ---- notes ---- */

bool shovel_note_read(struct shovel *s, const char *key, struct bytes *ret)
{
    struct nats_message ask = {
        .subject = bytes_str("$JS.API.STREAM.MSG.GET." NOTES),
        .payload = bytes_str(arena_printf(&s->mem, "{\"last_by_subj\":\"" NOTE "%s\"}", key))};
    struct bus_stored m = {0};
    struct stream_info notes;
    struct nats_frame f;
    int r = shovel_info(s, NOTES, &notes);

    if (r == 0)
        r = request(s, ask, &f) ? bus_stored_read(&m, &f, &s->mem) : BUS_WRONG;
    *ret = m.payload;
    return r != BUS_WRONG;
}

bool shovel_note_write(struct shovel *s, const char *key, struct bytes value)
{
    struct nats_message m = {.subject = bytes_str(arena_printf(&s->mem, NOTE "%s", key)),
                             .payload = value};
    struct bus_refusal refusal;
    struct stream_info notes;
    enum outcome outcome;

    if (shovel_info(s, NOTES, &notes) == BUS_NONE)
        json_decref(shovel_try(s, "STREAM.CREATE", NOTES,
                               json_pack("{s:s, s:[s], s:s, s:i, s:i}", "name", NOTES, "subjects",
                                         NOTE ">", "storage", "file", "max_msgs_per_subject", 1,
                                         "num_replicas", bus_replicas(&s->link)),
                               &refusal));
    return !shovel_store(s, &m, 1, &outcome);
}
