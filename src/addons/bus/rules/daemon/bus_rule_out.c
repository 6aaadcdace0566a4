/*
 * Publishes the results of rules in batches. A rule's state is checkpointed only after its results are stored. A result
 * that is computed again after a crash therefore has the same id, and streams deduplicate it.
 *
 * A subject that no stream stores reaches only current subscribers. A result becomes a dead letter if its call fails,
 * or if it cannot be stored within STORE_TIMEOUT_S, for example in a full queue.
 */
#include "addons/bus/rules/daemon/bus_rule.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUBJECT_CACHE_US (10 * KITH_SEC)
#define STORE_TIMEOUT_S  10
#define HOPS_MAX         16
/* Minimum interval between log lines about one rule's dead letters. */
#define LOG_INTERVAL_US (10 * KITH_SEC)

/* ---- destinations ---- */

static bool is_stored_subject(struct rule_out *out, struct bytes subject)
{
    size_t n = sizeof(out->subject_cache) / sizeof(*out->subject_cache);

    for (size_t i = 0; i < n; i++) {
        if (out->subject_cache[i].until_us > clock_now_us() &&
            bytes_equal_str(subject, out->subject_cache[i].subject))
            return out->subject_cache[i].stored;
    }
    struct cached_subject *k = &out->subject_cache[out->next_cache_slot++ % n];

    k->stored = !bus_is_unroutable(out->b, (struct nats_message){.subject = subject});
    snprintf(k->subject, sizeof(k->subject), BYTES_FMT, BYTES_ARG(subject));
    k->until_us = subject.len < sizeof(k->subject) ? clock_now_us() + SUBJECT_CACHE_US : 0;
    return k->stored;
}

static void count_dead(struct rule_job *job, struct bytes subject, const char *why)
{
    job->failed++;
    if (job->logged_us && clock_now_us() < job->logged_us + LOG_INTERVAL_US)
        return;
    job->logged_us = clock_now_us();
    kith_progress("%s: a message for " BYTES_FMT " is a dead letter: %s", job->name,
                  BYTES_ARG(subject), why);
}

static int store_dead_letter(struct rule_out *out, const struct rule_output *output,
                             struct bytes subject, const char *why)
{
    struct bus_outgoing msg = output->message;

    if (output->job)
        count_dead(output->job, subject, why);
    msg.headers = bytes_str(
        arena_printf(&out->mem, BYTES_FMT "Dead-Subject: " BYTES_FMT "\r\nDead-Reason: %s\r\n",
                     BYTES_ARG(msg.headers), BYTES_ARG(subject), why));
    msg.subject = bytes_str(arena_printf(&out->mem, "dead." BUS_RULES ".%.*s." BYTES_FMT,
                                         (int)strcspn(msg.id, "/"), msg.id, BYTES_ARG(subject)));
    bus_reset_deadline(out->b);
    return bus_store(out->b, &msg, 1);
}

/* ---- publishing ---- */

/* Retries a failed batch one message at a time. */
static int store_each(struct rule_out *out, const struct rule_output *const *all, size_t n)
{
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < n; i++) {
        bus_reset_deadline(out->b);
        out->b->deadline_us = clock_now_us() + STORE_TIMEOUT_S * KITH_SEC;
        if (bus_store(out->b, &all[i]->message, 1))
            status =
                store_dead_letter(out, all[i], all[i]->message.subject, "its stream refuses it");
    }
    return status;
}

/* Publishes without acknowledgement, to current subscribers. */
static int publish_plain(struct rule_out *out, const struct bus_outgoing *msg)
{
    if (!out->b->nats)
        return KITH_FAILED;
    nats_publish(out->b->nats, (struct nats_message){.subject = msg->subject,
                                                     .headers = msg->headers,
                                                     .payload = msg->payload});
    return KITH_DONE;
}

static int publish_pending(struct rule_out *out)
{
    const struct rule_output *durable[BUS_BATCH_MAX];
    struct bus_outgoing messages[BUS_BATCH_MAX];
    size_t n = 0;
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < out->n; i++) {
        struct rule_output *output = &out->pending[i];

        if (output->loops)
            status = store_dead_letter(out, output, output->message.subject,
                                       "it passed through 16 rules: do they form a cycle?");
        else if (output->failure.len)
            status =
                store_dead_letter(out, output, output->call, arena_str(&out->mem, output->failure));
        else if (output->message.subject.len && !is_stored_subject(out, output->message.subject))
            status = publish_plain(out, &output->message);
        else if (output->message.subject.len && !rule_is_duplicate(out, output))
            durable[n++] = output;
    }
    for (size_t i = 0; i < n; i++)
        messages[i] = durable[i]->message;
    bus_reset_deadline(out->b);
    if (status == KITH_DONE && n && bus_store(out->b, messages, n))
        status = store_each(out, durable, n);
    return status;
}

void rule_out_flush(struct rule_out *out)
{
    if (out->n && publish_pending(out))
        out->failed = true;
    out->n = 0;
    arena_reset(&out->mem);
}

struct rule_output rule_output_copy(const struct rule_output *output, struct arena *mem)
{
    struct rule_output ret = *output;

    ret.call = arena_bytes(mem, output->call);
    ret.failure = arena_bytes(mem, output->failure);
    ret.message = (struct bus_outgoing){.subject = arena_bytes(mem, output->message.subject),
                                        .headers = arena_bytes(mem, output->message.headers),
                                        .payload = arena_bytes(mem, output->message.payload),
                                        .id = arena_str(mem, bytes_str(output->message.id))};
    return ret;
}

void rule_out_add(struct rule_out *out, const struct rule_output *output)
{
    if (out->n == BUS_BATCH_MAX)
        rule_out_flush(out);
    out->pending[out->n++] = rule_output_copy(output, &out->mem);
}

/* ---- results of rules ---- */

static void add_output(struct rule_job *job, const struct rule_output *output)
{
    job->has_output = true;
    if (output->call.len || rule_calls_has_pending(&job->calls))
        rule_calls_add(&job->calls, output);
    else
        rule_out_add(job->out, output);
}

/* A command becomes a message for the privileged service BUS_RULE_DO_HELPER. */
static void add_command(struct rule_job *job, const struct rule_result *r, const char *id)
{
    char subject[sizeof(BUS_RULE_DO ".") + sizeof(job->name)];
    json_t *words = json_array();

    for (uint32_t i = 0; i < r->words_n; i++)
        json_array_append_new(words, json_stringn((const char *)r->words[i].data, r->words[i].len));
    char *text = json_dumps(words, JSON_COMPACT);

    snprintf(subject, sizeof(subject), BUS_RULE_DO ".%s", job->name);
    add_output(job, &(struct rule_output){.message = {.subject = bytes_str(subject),
                                                      .payload = bytes_str(text ? text : "[]"),
                                                      .id = id}});
    free(text);
    json_decref(words);
}

void rule_out_on_result(void *arg, const struct rule_result *r)
{
    struct rule_job *job = arg;
    char hops[sizeof(BUS_RULE_HOPS) + 32];
    struct buf id = {0};

    if (job->replaying)
        return;
    snprintf(hops, sizeof(hops), BUS_RULE_HOPS ": %" PRIu64 "\r\n", job->hops + 1);
    buf_printf(&id, "%s/%" PRIu64 "/%s", job->name, job->revision, r->id);
    if (r->subject.len || r->call.len)
        add_output(job, &(struct rule_output){.job = r->late ? NULL : job,
                                              .checkpoint_ms = job->checkpoint_ms,
                                              .loops = job->hops >= HOPS_MAX,
                                              .call = r->call,
                                              .message = {.subject = r->subject,
                                                          .headers = bytes_str(hops),
                                                          .payload = r->payload,
                                                          .id = buf_cstr(&id)}});
    buf_str(&id, "/do");
    if (r->words_n)
        add_command(job, r, buf_cstr(&id));
    buf_deinit(&id);
}
