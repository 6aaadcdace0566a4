#include "addons/bus/queues/bus_sweep.h"

#include "addons/bus/jobs/daemon/stranded_jobs.h"
#include "addons/bus/jobs/queue_stream.h"

#include <stdio.h>
#include <stdlib.h>

/* Dead letters that are being moved briefly appear lost too. So a queue must have the same first message for this
 * many sweeps. */
#define SWEEPS_TO_CONFIRM 2
/* A message that remains after that has another cause, such as a subject without a worker. It is retried only every
 * this many sweeps. */
#define SWEEPS_RETRY 60
/* Time limit: no letters are moved during a sweep, and a queue without a leader does not respond. */
#define SWEEP_US  (3 * KITH_SEC)
#define SETTLE_US (15 * KITH_SEC) /* Time limit for one consumer's untracked messages. */

static json_t *query_api(struct bus_link *b, const char *what, const char *name)
{
    char subject[160];
    struct bus_refusal refusal;

    snprintf(subject, sizeof(subject), "%s.%s", what, name);
    return bus_api_try(b, subject, NULL, &refusal);
}

static const char *name_of(const json_t *stream)
{
    return json_string_value(json_object_get(json_object_get(stream, "config"), "name"));
}

static json_int_t state_field(const json_t *stream, const char *name)
{
    return json_integer_value(json_object_get(json_object_get(stream, "state"), name));
}

/* Returns a lower bound of the messages that no consumer tracks. The queue's state was read before and after its
 * consumers, and messages that arrived in between are excluded. */
static json_int_t count_untracked(const json_t *before, const json_t *consumers,
                                  const json_t *after)
{
    json_int_t ret = state_field(after, "messages") -
                     (state_field(after, "last_seq") - state_field(before, "last_seq"));
    const json_t *consumer;
    size_t i;

    json_array_foreach(consumers, i, consumer)
    {
        ret -= json_integer_value(json_object_get(consumer, "num_pending")) +
               json_integer_value(json_object_get(consumer, "num_ack_pending"));
    }
    return json_array_size(consumers) ? ret : 0;
}

static void change_leaders(struct bus_link *b, const char *queue, const json_t *consumers)
{
    const json_t *consumer;
    size_t i;

    json_array_foreach(consumers, i, consumer)
    {
        const char *name = json_string_value(json_object_get(consumer, "name"));
        json_t *both = json_sprintf("%s.%s", queue, name ? name : "");

        json_decref(query_api(b, "CONSUMER.LEADER.STEPDOWN", json_string_value(both)));
        json_decref(both);
    }
}

/* Maps each consumer's name to the sequence number up to which it has no message pending or in flight. */
static json_t *floors_of(const json_t *consumers)
{
    json_t *ret = json_object();
    const json_t *consumer;
    size_t i;

    json_array_foreach(consumers, i, consumer)
    {
        bool any_in_flight = json_integer_value(json_object_get(consumer, "num_ack_pending")) > 0;
        const json_t *floor = json_object_get(consumer, any_in_flight ? "ack_floor" : "delivered");

        json_object_set(ret, json_string_value(json_object_get(consumer, "name")),
                        json_object_get(floor, "stream_seq"));
    }
    return ret;
}

/* Builds the advisory that the server should have sent. */
static struct bus_outgoing build_advisory(const char *queue, const char *consumer, json_int_t tries,
                                          const struct bus_stored *m, struct arena *mem)
{
    json_t *body = json_pack("{s:s, s:s, s:I, s:I}", "stream", queue, "consumer", consumer,
                             "stream_seq", (json_int_t)m->seq, "deliveries", tries);
    char *text = json_dumps(body, JSON_COMPACT);
    struct bus_outgoing ret = {
        .subject = bytes_str(arena_printf(mem, BUS_DEAD_ADVISORY "%s.%s", queue, consumer)),
        .payload = arena_bytes(mem, bytes_str(text ? text : "")),
        .id = arena_printf(mem, "%s/%llu/" BYTES_FMT, queue, (unsigned long long)m->seq,
                           BYTES_ARG(m->time))};

    free(text);
    json_decref(body);
    return ret;
}

/* Writes advisories for the consumer's messages up to `floor`, as time allows. They are batched, because each write
 * waits for the disk. Returns whether all were written. */
static bool write_advisories(struct bus_link *b, const char *queue, const json_t *consumer,
                             uint64_t floor)
{
    const json_t *config = json_object_get(consumer, "config");
    const char *name = json_string_value(json_object_get(consumer, "name"));
    const char *filter = json_string_value(json_object_get(config, "filter_subject"));
    json_int_t tries = json_integer_value(json_object_get(config, "max_deliver"));
    bool more = tries > 0 && !json_object_get(config, "filter_subjects");
    bool failed = false;
    struct arena mem = {0};
    struct bus_stored m = {0};

    b->deadline_us = clock_now_us() + SETTLE_US;
    while (more && !failed && clock_now_us() < b->deadline_us - SWEEP_US) {
        struct bus_outgoing advisories[BUS_BATCH_MAX];
        size_t n = 0;

        while (more && n < BUS_BATCH_MAX) {
            int r =
                bus_stored_next(b, &m, queue, m.seq + 1, filter && *filter ? filter : ">", &mem);

            failed = r == BUS_READ_ERROR;
            more = r == 0 && m.seq <= floor;
            if (more)
                advisories[n++] = build_advisory(queue, name, tries, &m, &mem);
        }
        if (n && bus_store(b, advisories, n))
            failed = true;
        arena_reset(&mem);
    }
    arena_deinit(&mem);
    return !more && !failed;
}

/* `floors` are from before the consumers changed their leaders. Returns whether all messages were handled. */
static bool settle_untracked(struct bus_link *b, const json_t *stream, const json_t *consumers,
                             const json_t *floors)
{
    const char *queue = name_of(stream);
    bool complete = true;
    const json_t *consumer;
    size_t i;

    json_array_foreach(consumers, i, consumer)
    {
        const json_t *floor =
            json_object_get(floors, json_string_value(json_object_get(consumer, "name")));
        uint64_t seq = (uint64_t)json_integer_value(floor);

        if (floor && queue_stream_is_own(stream))
            complete &= stranded_jobs_settle(b, queue, seq, clock_now_us() + SETTLE_US - SWEEP_US);
        else if (floor)
            complete &= write_advisories(b, queue, consumer, seq);
    }
    return complete;
}

static bool is_below_any(json_int_t seq, json_t *floors)
{
    const char *name;
    const json_t *floor;

    json_object_foreach(floors, name, floor)
    {
        if (seq <= json_integer_value(floor))
            return true;
    }
    return false;
}

/* Handles a queue with untracked messages, depending on how many sweeps have found the same first message. A dead
 * message holds back its consumer's floor until nothing is in flight, so the count restarts once the floor has
 * passed it. */
static void handle_suspect(struct sweep *s, json_t *suspects, const json_t *stream,
                           const json_t *consumers)
{
    const char *queue = name_of(stream);
    json_int_t first = state_field(stream, "first_seq"), previous = 0, sweeps = 0;
    json_t *floors = NULL, *now = floors_of(consumers);

    json_unpack(json_object_get(s->suspects, queue), "[IIo]", &previous, &sweeps, &floors);
    if (previous != first || (is_below_any(first, now) && !is_below_any(first, floors)))
        sweeps = 0;
    json_object_set_new(suspects, queue, json_pack("[IIo]", first, ++sweeps, now));
    if (sweeps % SWEEPS_RETRY == SWEEPS_TO_CONFIRM) {
        kith_progress("some messages of %s are neither pending nor in flight: checking them again",
                      queue);
        if (nats_server(s->link.nats)->clustered)
            change_leaders(&s->link, queue, consumers);
    } else if (sweeps % SWEEPS_RETRY == SWEEPS_TO_CONFIRM + 1 &&
               nats_replicas_agree(nats_server(s->link.nats)) &&
               !settle_untracked(&s->link, stream, consumers, floors)) {
        json_object_del(suspects, queue); /* Start over, instead of waiting for SWEEPS_RETRY. */
    }
}

static void sweep_queue(struct sweep *s, json_t *suspects, const char *queue, const json_t *before)
{
    json_t *list = query_api(&s->link, "CONSUMER.LIST", queue);
    json_t *after = list ? query_api(&s->link, "STREAM.INFO", queue) : NULL;
    const json_t *consumers = json_object_get(list, "consumers");

    if (name_of(after) && count_untracked(before, consumers, after) > 0)
        handle_suspect(s, suspects, after, consumers);
    json_decref(after);
    json_decref(list);
}

void sweep_queues(struct sweep *s)
{
    json_t *suspects = json_object();
    const json_t *stream;
    size_t i;

    s->link.deadline_us = clock_now_us() + SWEEP_US;
    json_t *all = bus_list_streams(&s->link);

    json_array_foreach(all, i, stream)
    {
        const char *name = name_of(stream);

        if (s->link.nats && clock_now_us() < s->link.deadline_us && name && bus_is_queue(stream) &&
            state_field(stream, "messages"))
            sweep_queue(s, suspects, name, stream);
    }
    json_decref(all);
    json_decref(s->suspects);
    s->suspects = suspects;
}

void sweep_deinit(struct sweep *s)
{
    json_decref(s->suspects);
    bus_close(&s->link);
}
