#include "cmd/bus_sweep.h"

#include "cmd/kith_ask.h"

#include <stdio.h>

/* Dead letters that are being moved look the same for a moment: a queue has to begin with one message for so many
 * sweeps. */
#define SWEEPS 2
/* What stays after that has another reason, such as a subject that no worker takes: it is tried again seldom. */
#define SWEEPS_AGAIN 60
/* Nothing is moved meanwhile, and a queue without a leader does not answer. */
#define SWEEP_US (3 * KITH_SEC)

static json_t *ask_about(struct bus_link *b, const char *what, const char *name)
{
    char subject[160];
    struct bus_refusal refusal;

    snprintf(subject, sizeof(subject), "%s.%s", what, name);
    return bus_try(b, subject, NULL, &refusal);
}

static json_int_t state_of(const json_t *stream, const char *name)
{
    return json_integer_value(json_object_get(json_object_get(stream, "state"), name));
}

/* How many of its messages no consumer knows of, at least: the queue was read before and after its consumers, and what
 * came in between does not count. */
static json_int_t count_forgotten(const json_t *before, const json_t *consumers,
                                  const json_t *after)
{
    json_int_t ret =
        state_of(after, "messages") - (state_of(after, "last_seq") - state_of(before, "last_seq"));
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

        json_decref(ask_about(b, "CONSUMER.LEADER.STEPDOWN", json_string_value(both)));
        json_decref(both);
    }
}

/* For how many sweeps it has begun with the same message, and has had forgotten ones; this one included. */
static json_int_t note(const struct sweep *s, json_t *suspects, const char *queue, json_int_t first)
{
    json_int_t former = 0, sweeps = 0;

    json_unpack(json_object_get(s->suspects, queue), "[II]", &former, &sweeps);
    sweeps = former == first ? sweeps + 1 : 1;
    json_object_set_new(suspects, queue, json_pack("[II]", first, sweeps));
    return sweeps;
}

static void sweep_queue(struct sweep *s, json_t *suspects, const char *queue, const json_t *before)
{
    json_t *list = ask_about(&s->link, "CONSUMER.LIST", queue);
    json_t *after = list ? ask_about(&s->link, "STREAM.INFO", queue) : NULL;
    const json_t *consumers = json_object_get(list, "consumers");
    json_int_t forgotten = after ? count_forgotten(before, consumers, after) : 0;

    if (forgotten > 0 &&
        note(s, suspects, queue, state_of(after, "first_seq")) % SWEEPS_AGAIN == SWEEPS) {
        kith_tell(
            "%lld messages of %s are neither waiting nor taken: its servers look at them again",
            (long long)forgotten, queue);
        change_leaders(&s->link, queue, consumers);
    }
    json_decref(after);
    json_decref(list);
}

void sweep_queues(struct sweep *s)
{
    json_t *suspects = json_object();
    const json_t *stream;
    size_t i;

    s->link.until_us = ask_now() + SWEEP_US;
    json_t *all = bus_list_streams(&s->link);

    json_array_foreach(all, i, stream)
    {
        const char *name =
            json_string_value(json_object_get(json_object_get(stream, "config"), "name"));

        if (s->link.nats && ask_now() < s->link.until_us && name && bus_is_queue(stream) &&
            state_of(stream, "messages"))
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
