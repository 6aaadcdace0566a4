#include "addons/bus/jobs/daemon/job_submit.h"

#include "addons/bus/jobs/daemon/result_store.h"
#include "addons/bus/jobs/daemon/result_streams.h"
#include "lib/base/mem.h"

#include <inttypes.h>
#include <sodium.h>

#define CREATION_POLL (100 * KITH_MS)
#define HASH_BYTES    16

struct submit {
    struct submission job;
    struct arena mem;
    kith_time deadline_us;
    struct gateway_timer timer;
    struct jetstream_request request;
    struct result_slot key;
    const char *payload_hash;
};

static void finish_submit(struct gateway *g, struct submit *s, enum gateway_error error,
                          const char *why)
{
    struct submitted outcome = {.error = error, .id = s->job.label.id, .queue = s->job.queue};

    if (error)
        outcome.why = arena_printf(&s->mem, BYTES_FMT ": %s", BYTES_ARG(s->job.key_scope), why);
    s->job.on_done(g, s->job.user, &outcome);
    result_slot_deinit(&s->key);
    arena_deinit(&s->mem);
    mem_free(s);
}

/* Its body is the id, followed by the hash of the payload. */
static struct result_record make_key_record(struct submit *s, unsigned status)
{
    return (struct result_record){
        .status = status,
        .body = bytes_str(
            arena_printf(&s->mem, "%s%s", ulid_text(&s->job.label.id).s, s->payload_hash))};
}

/* ---- the job ---- */

/* The job is stored, even if its key could not be marked. */
static void on_key_marked(struct gateway *g, void *user, enum result_outcome outcome)
{
    (void)outcome;
    finish_submit(g, user, GATEWAY_OK, NULL);
}

static void on_job_stored(struct gateway *g, void *user, const struct jetstream_response *r)
{
    struct submit *s = user;

    if (!r->frame && r->refusal.code == BUS_UNAVAILABLE) {
        finish_submit(g, s, GATEWAY_NO_BUS,
                      s->job.queue
                          ? r->refusal.text
                          : "no queue or stream accepts it, or the message bus is unavailable");
    } else if (!r->frame) {
        finish_submit(g, s, GATEWAY_OVERLOADED, r->refusal.text);
    } else if (!json_integer_value(json_object_get(r->body, "seq"))) {
        finish_submit(g, s, GATEWAY_NOT_FOUND, "something other than a queue has responded");
    } else if (s->job.key.len) {
        struct result_record done = make_key_record(s, RESULT_DONE);

        result_store_write(g, &s->key, &done, on_key_marked);
    } else {
        finish_submit(g, s, GATEWAY_OK, NULL);
    }
}

static void store_job(struct gateway *g, struct submit *s)
{
    struct nats_message m = {.subject = s->job.subject, .payload = s->job.payload};
    struct buf headers = {0};

    job_label_write(&headers, &s->job.label);
    buf_append(&headers, s->job.headers.data, s->job.headers.len);
    if (s->job.delay_ms) {
        buf_printf(&headers, "Later-After: %" PRId64 "ms\r\n", s->job.delay_ms);
        m.subject = bytes_str(arena_printf(&s->mem, "later." BYTES_FMT, BYTES_ARG(m.subject)));
    }
    m.headers = arena_bytes(&s->mem, buf_bytes(&headers));
    buf_deinit(&headers);
    jetstream_request_send(g, &s->request, m, on_job_stored, s);
}

/* ---- its key ---- */

static void claim_key(struct gateway *g, struct submit *s);

static void on_key_read(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct submit *s = user;
    struct bytes body = s->key.record.body;

    if (outcome == RESULT_ABSENT && clock_now_us() < s->deadline_us)
        claim_key(g, s); /* The other request's record is still being replicated. */
    else if (outcome == RESULT_ABSENT || outcome == RESULT_UNAVAILABLE)
        finish_submit(g, s, GATEWAY_NO_BUS, "the record of its Idempotency-Key cannot be read");
    else if (outcome == RESULT_DAMAGED || body.len < ULID_TEXT_LEN ||
             ulid_parse(&s->job.label.id, bytes_of(body.data, ULID_TEXT_LEN)))
        finish_submit(g, s, GATEWAY_DAMAGED, "the record of its Idempotency-Key is damaged");
    else if (!bytes_equal(body, make_key_record(s, RESULT_DONE).body))
        finish_submit(g, s, GATEWAY_KEY_REUSED, "this Idempotency-Key was used with another body");
    else if (s->key.record.status == RESULT_DONE)
        finish_submit(g, s, GATEWAY_OK, NULL);
    else
        store_job(g, s);
}

static void on_key_claimed(struct gateway *g, void *user, enum result_outcome outcome)
{
    struct submit *s = user;

    if (outcome == RESULT_OK)
        store_job(g, s);
    else if (outcome == RESULT_CONFLICT)
        result_store_read(g, &s->key, on_key_read);
    else
        finish_submit(g, s, GATEWAY_NO_BUS, s->key.why);
}

static void claim_key(struct gateway *g, struct submit *s)
{
    struct result_record claim = make_key_record(s, RESULT_UNFINISHED);

    result_store_replace(g, &s->key, &claim, on_key_claimed);
}

static const char *hash_to_hex(struct bytes data, struct arena *mem)
{
    char *hex = arena_alloc(mem, 2 * HASH_BYTES + 1);
    uint8_t hash[HASH_BYTES];

    crypto_generichash(hash, sizeof(hash), data.data, data.len, NULL, 0);
    return sodium_bin2hex(hex, 2 * HASH_BYTES + 1, hash, sizeof(hash));
}

static void prepare_key(struct submit *s)
{
    const char *scoped = arena_printf(&s->mem, BYTES_FMT "\n" BYTES_FMT,
                                      BYTES_ARG(s->job.key_scope), BYTES_ARG(s->job.key));

    s->payload_hash = hash_to_hex(s->job.payload, &s->mem);
    result_slot_init(&s->key, s->job.label.owner, hash_to_hex(bytes_str(scoped), &s->mem), &s->mem,
                     s);
}

/* ---- starting ---- */

/* An instance can start before the keeper has created its queue. A job whose result could not be stored would run
 * again and again, so it is not accepted. */
static void await_queue(struct gateway *g, void *user)
{
    struct submit *s = user;
    enum queue_status status =
        s->job.queue ? queue_report_status(gateway_jobs_report(g), s->job.queue) : QUEUE_READY;
    const char *refusal = NULL;
    bool is_ready =
        status == QUEUE_READY && ((!s->job.queue && !s->job.key.len) ||
                                  result_streams_ensure(g, s->job.label.owner, &refusal));

    if (is_ready && s->job.key.len)
        claim_key(g, s);
    else if (is_ready)
        store_job(g, s);
    else if (refusal)
        finish_submit(
            g, s, GATEWAY_OVERLOADED,
            arena_printf(&s->mem, "the bus cannot keep the results of this stack: %s", refusal));
    else if (status == QUEUE_FOREIGN)
        finish_submit(
            g, s, GATEWAY_NAME_TAKEN,
            "another queue or stream takes this name: see `kith bus queue` and `kith bus stream`");
    else if (clock_now_us() >= s->deadline_us)
        finish_submit(g, s, GATEWAY_NO_BUS,
                      status == QUEUE_READY
                          ? "the message bus does not respond: see `kith why kith-nats`"
                          : "its queue is not created yet: see `kith logs kith-gateway`");
    else
        gateway_timer_set(g, &s->timer, clock_now_us() + CREATION_POLL, await_queue, s);
}

void job_submit(struct gateway *g, const struct submission *job)
{
    struct submit *s = mem_alloc(sizeof(*s));
    struct ulid fresh = connection_new_id();
    uint64_t random;

    randombytes_buf(&random, sizeof(random));
    s->job = *job;
    s->job.label.id =
        job->queue ? result_id_make(
                         job->label.owner, ulid_ms(&fresh) + job->delay_ms, random,
                         (struct job_origin){result_id_hash_queue(job->queue), job->delay_ms > 0})
                   : fresh;
    s->deadline_us = clock_now_us() + JETSTREAM_TIMEOUT;
    if (job->key.len)
        prepare_key(s);
    gateway_timer_set(g, &s->timer, clock_now_us(), await_queue, s);
}
