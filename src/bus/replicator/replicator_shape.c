/* How the streams of the service BUS_BRIDGE are set up. Of another cluster only subjects and limits are taken over. */
#include "base/subject.h"
#include "bus/replicator/bus_shovel.h"
#include "cmd/kith/object.h"
#include "spec/rule_subject.h"
#include "wire/text.h"

#include <stdlib.h>
#include <string.h>

static json_int_t integer_at(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static struct bytes text_of(const json_t *text, size_t max, struct arena *mem)
{
    return wire_text_make(mem, bytes_of(json_string_value(text), json_string_length(text)), max);
}

static struct bytes text_at(const json_t *object, const char *name, size_t max, struct arena *mem)
{
    return text_of(json_object_get(object, name), max, mem);
}

/* ---- as they are ---- */

static void read_subjects(struct stream_info *ret, const json_t *subjects, struct arena *mem)
{
    struct bytes *list = arena_array(mem, PARCEL_SHAPE_SUBJECTS_MAX_ITEMS, sizeof(*list));
    size_t skip = strlen(BUS_CLOSED), i;
    const json_t *subject;

    ret->shape.subjects = list;
    json_array_foreach(subjects, i, subject)
    {
        struct bytes text = text_of(subject, PARCEL_SHAPE_SUBJECTS_MAX, mem);

        ret->closed = bytes_starts(text, bytes_str(BUS_CLOSED));
        ret->parked = bytes_starts(text, bytes_str(BUS_PARKED "."));
        if (i < PARCEL_SHAPE_SUBJECTS_MAX_ITEMS)
            list[ret->shape.subjects_n++] =
                ret->closed ? bytes_of(text.data + skip, text.len - skip) : text;
    }
}

/* Whose it is stands in its description, so that it is made with the stream and goes with it. */
static void read_owner(struct stream_info *ret, const json_t *config, struct arena *mem)
{
    const char *text = json_string_value(json_object_get(config, "description"));
    json_t *says = text ? json_loads(text, 0, NULL) : NULL;
    json_int_t kind = integer_at(says, "kith-lane");

    ret->ours = json_object_get(says, "kith-lane") && kind >= 0 && kind <= PARCEL_LANE_STANDBY &&
                !ulid_parse(&ret->cluster, text_at(says, "cluster", SHOVEL_TEXT, mem));
    if (ret->ours) {
        ret->kind = (enum parcel_lane)kind;
        ret->origin = arena_str(mem, text_at(says, "origin", BRIDGE_PARCEL_ORIGIN_MAX, mem));
        ret->realm = arena_str(mem, text_at(says, "realm", PLANNED_LANE_REALM_MAX, mem));
    }
    json_decref(says);
}

int shovel_info(struct shovel *s, const char *stream, struct stream_info *ret)
{
    struct bus_refusal refusal;
    json_t *info = shovel_try(s, "STREAM.INFO", stream, NULL, &refusal);
    const json_t *config = json_object_get(info, "config"), *state = json_object_get(info, "state");

    *ret = (struct stream_info){
        .shape = {.messages_max = integer_at(config, "max_msgs"),
                  .bytes_max = integer_at(config, "max_bytes"),
                  .age_ns = integer_at(config, "max_age"),
                  .per_subject_max = integer_at(config, "max_msgs_per_subject"),
                  .message_bytes_max = integer_at(config, "max_msg_size")},
        .queue = bus_is_queue(info),
        .first_seq = (uint64_t)integer_at(state, "first_seq"),
        .last_seq = (uint64_t)integer_at(state, "last_seq"),
        .messages = (uint64_t)integer_at(state, "messages"),
        .consumers = (uint64_t)integer_at(state, "consumer_count"),
        .origin = arena_str(&s->mem, text_at(info, "created", BRIDGE_PARCEL_ORIGIN_MAX, &s->mem))};
    if (!info)
        return refusal.code == 404 ? BUS_NONE : BUS_WRONG;
    read_subjects(ret, json_object_get(config, "subjects"), &s->mem);
    read_owner(ret, config, &s->mem);
    json_decref(info);
    return 0;
}

static struct parcel_workers workers_of(const json_t *config, struct arena *mem)
{
    uint64_t *waits = arena_array(mem, PARCEL_WORKERS_BACKOFF_NS_MAX_ITEMS, sizeof(*waits));
    const json_t *backoff = json_object_get(config, "backoff");
    struct parcel_workers ret = {
        .name = text_at(config, "durable_name", PARCEL_WORKERS_NAME_MAX, mem),
        .filter = text_at(config, "filter_subject", PARCEL_WORKERS_FILTER_MAX, mem),
        .deadline_ns = integer_at(config, "ack_wait"),
        .tries = integer_at(config, "max_deliver"),
        .taken_max = integer_at(config, "max_ack_pending"),
        .backoff_ns = waits};

    for (size_t i = 0; i < json_array_size(backoff) && i < PARCEL_WORKERS_BACKOFF_NS_MAX_ITEMS; i++)
        waits[ret.backoff_ns_n++] = (uint64_t)json_integer_value(json_array_get(backoff, i));
    return ret;
}

bool shovel_workers(struct shovel *s, const char *queue, struct parcel_shape *shape)
{
    struct parcel_workers *list =
        arena_array(&s->mem, PARCEL_SHAPE_WORKERS_MAX_ITEMS, sizeof(*list));
    struct bus_refusal refusal;
    json_t *all = shovel_try(s, "CONSUMER.LIST", queue, NULL, &refusal);
    bool whole = all && !json_array_size(json_object_get(all, "missing"));
    const json_t *one;
    size_t i;

    shape->workers = list;
    shape->workers_n = 0;
    json_array_foreach(json_object_get(all, "consumers"), i, one)
    {
        struct parcel_workers workers = workers_of(json_object_get(one, "config"), &s->mem);

        if (workers.name.len && shape->workers_n < PARCEL_SHAPE_WORKERS_MAX_ITEMS)
            list[shape->workers_n++] = workers;
    }
    json_decref(all);
    return whole;
}

/* ---- as they are to be ---- */

static json_int_t limit_of(int64_t value)
{
    return value > 0 ? value : -1;
}

static json_t *config_of(struct shovel *s, const char *name, const struct parcel_shape *shape,
                         const struct bytes *subjects, uint32_t subjects_n, bool queue)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < subjects_n; i++)
        json_array_append_new(list, object_text(subjects[i]));
    return json_pack("{s:s, s:o, s:s, s:s, s:s, s:i, s:b, s:I, s:I, s:I, s:I, s:I}", "name", name,
                     "subjects", list, "retention", queue ? "workqueue" : "limits", "discard",
                     queue ? "new" : "old", "storage", "file", "num_replicas",
                     s->link.nats ? bus_replicas(&s->link) : 1, "allow_direct", 1, "max_msgs",
                     limit_of(shape->messages_max), "max_bytes", limit_of(shape->bytes_max),
                     "max_age", (json_int_t)(shape->age_ns > 0 ? shape->age_ns : 0),
                     "max_msgs_per_subject", limit_of(shape->per_subject_max), "max_msg_size",
                     limit_of(shape->message_bytes_max));
}

/* mail is mail@eu, mail.high is mail@eu.high, and any other subject stands behind mail@eu. */
static struct bytes subject_abroad(struct shovel *s, const struct lane *l, struct bytes subject)
{
    size_t len = strlen(l->name);
    bool named = bytes_starts(subject, bytes_str(l->name)) &&
                 (subject.len == len || subject.data[len] == '.');
    struct bytes rest = named ? bytes_of(subject.data + len, subject.len - len) : subject;

    return bytes_str(
        arena_printf(&s->mem, "%s%s" BYTES_FMT, l->stream, named ? "" : ".", BYTES_ARG(rest)));
}

/* So what the queue would not take is refused here already. One that an earlier one has in it would be stored twice. */
static void shape_waiting(struct shovel *s, const struct lane *l, struct parcel_shape *shape)
{
    struct bytes *list = arena_array(&s->mem, shape->subjects_n, sizeof(*list));
    uint32_t n = 0;

    for (uint32_t i = 0; i < shape->subjects_n; i++) {
        struct bytes subject = subject_abroad(s, l, shape->subjects[i]);
        uint32_t k = 0;

        while (k < n && !rule_subject_meets(list[k], subject) &&
               !rule_subject_meets(subject, list[k]))
            k++;
        if (k == n)
            list[n++] = subject;
        else if (!rule_subject_meets(list[k], subject))
            list[k] = subject;
    }
    shape->subjects = list;
    shape->subjects_n = n;
    shape->per_subject_max = 0;
    if (shape->message_bytes_max <= 0 || shape->message_bytes_max > SHOVEL_MESSAGE)
        shape->message_bytes_max = SHOVEL_MESSAGE;
}

static bool is_shaped(const struct parcel_shape *is, const struct parcel_shape *wanted)
{
    uint32_t i = 0;

    while (i < is->subjects_n && i < wanted->subjects_n &&
           bytes_equal(is->subjects[i], wanted->subjects[i]))
        i++;
    return i == is->subjects_n && i == wanted->subjects_n &&
           limit_of(is->messages_max) == limit_of(wanted->messages_max) &&
           limit_of(is->bytes_max) == limit_of(wanted->bytes_max) &&
           limit_of(is->age_ns) == limit_of(wanted->age_ns) &&
           limit_of(is->per_subject_max) == limit_of(wanted->per_subject_max) &&
           limit_of(is->message_bytes_max) == limit_of(wanted->message_bytes_max);
}

bool shovel_shape(struct shovel *s, struct lane *l, const struct stream_info *is,
                  const struct parcel_shape *shape, const char *origin)
{
    struct bytes all = bytes_str(arena_printf(&s->mem, "%s.>", l->stream));
    struct parcel_shape wanted = *shape;

    if (l->kind == PARCEL_LANE_STANDBY) /* it loses what its original loses, and nothing else */
        wanted = (struct parcel_shape){0};
    if (l->kind == PARCEL_LANE_QUEUE) {
        shape_waiting(s, l, &wanted);
    } else {
        wanted.subjects = &all;
        wanted.subjects_n = 1;
        wanted.message_bytes_max = 0; /* its messages have more headers */
    }
    if (is && !is->closed && is_shaped(&is->shape, &wanted))
        return true;
    json_t *config = config_of(s, l->stream, &wanted, wanted.subjects, wanted.subjects_n,
                               l->kind != PARCEL_LANE_STREAM);
    json_t *owner = json_pack("{s:i, s:s, s:s, s:s}", "kith-lane", (int)l->kind, "cluster",
                              ulid_text(&l->cluster).s, "origin", origin, "realm", l->realm);
    char *text = json_dumps(owner, JSON_COMPACT);

    json_object_set_new(config, "description", json_string(text));
    free(text);
    json_decref(owner);
    return shovel_do(s, l, is ? "STREAM.UPDATE" : "STREAM.CREATE", l->stream, config);
}

static bool make_workers(struct shovel *s, struct lane *l, const struct parcel_workers *w)
{
    json_t *waits = json_array();

    for (uint32_t i = 0; i < w->backoff_ns_n; i++)
        json_array_append_new(waits, json_integer((json_int_t)w->backoff_ns[i]));
    json_t *config =
        json_pack("{s:o, s:o, s:s, s:I, s:I, s:I, s:o}", "durable_name", object_text(w->name),
                  "filter_subject", object_text(w->filter), "ack_policy", "explicit", "ack_wait",
                  (json_int_t)w->deadline_ns, "max_deliver", (json_int_t)w->tries,
                  "max_ack_pending", (json_int_t)w->taken_max, "backoff", waits);

    return shovel_do(s, l, "CONSUMER.DURABLE.CREATE",
                     arena_printf(&s->mem, "%s." BYTES_FMT, l->name, BYTES_ARG(w->name)),
                     json_pack("{s:s, s:o}", "stream_name", l->name, "config", config));
}

bool shovel_make_queue(struct shovel *s, struct lane *l, const struct parcel_shape *shape)
{
    struct stream_info is;
    int r = shovel_info(s, l->name, &is);

    if (r == BUS_WRONG || (r == 0 && (!is.queue || is.consumers >= shape->workers_n)))
        return r == 0;
    if (r == BUS_NONE && !shovel_do(s, l, "STREAM.CREATE", l->name,
                                    config_of(s, l->name, shape, shape->subjects, shape->subjects_n,
                                              /* queue= */ true)))
        return false;
    if (!s->link.nats ||
        bus_dead_prepare(&s->link)) /* before the workers, by which all is known to be done */
        return false;
    for (uint32_t i = 0; i < shape->workers_n; i++) {
        if (subject_is_stream(shape->workers[i].name) && !make_workers(s, l, &shape->workers[i]))
            return false;
    }
    return true;
}

bool shovel_close(struct shovel *s, struct lane *l, const char *stream, bool closed)
{
    struct bus_refusal refusal;
    json_t *info = shovel_try(s, "STREAM.INFO", stream, NULL, &refusal);
    json_t *config = json_object_get(info, "config"),
           *subjects = json_object_get(config, "subjects");

    for (size_t i = 0; i < json_array_size(subjects); i++) {
        const char *open = json_string_value(json_array_get(subjects, i));

        if (open && strncmp(open, BUS_CLOSED, strlen(BUS_CLOSED)) == 0)
            open += strlen(BUS_CLOSED);
        json_array_set_new(subjects, i,
                           json_sprintf("%s%s", closed ? BUS_CLOSED : "", open ? open : ""));
    }
    bool done = info && shovel_do(s, l, "STREAM.UPDATE", stream, json_incref(config));

    json_decref(info);
    return done;
}
