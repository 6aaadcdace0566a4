#include "addons/bus/replicator/daemon/replicator_driver.h"

#include "core/wire/text.h"

#include <stdlib.h>
#include <string.h>

#define REQUEST_US      (2 * KITH_SEC)
#define BATCH_US        (5 * KITH_SEC)
#define RECONNECT_US    (2 * KITH_SEC)
#define LOG_INTERVAL_US (30 * KITH_SEC) /* between two log lines about timeouts */
#define ID_TEXT_MAX     128
#define NOT_FOUND       404

/* ---- requests ---- */

static bool ensure_connected(struct replicator_driver *d)
{
    if (!d->link.nats && clock_now_us() >= d->next_connect_us &&
        bus_open_roaming(&d->link, d->conn, d->attempt))
        d->next_connect_us = clock_now_us() + RECONNECT_US;
    bus_reset_deadline(&d->link);
    return d->link.nats != NULL;
}

/* The stream has no leader, or this server is down or cannot reach the leader. */
static void try_next_server(struct replicator_driver *d, struct bytes subject, int r)
{
    d->timeouts++;
    if (r == NATS_TIMEOUT && clock_now_us() >= d->next_log_us) {
        kith_progress("the message bus does not answer " BYTES_FMT ": retrying",
                      BYTES_ARG(subject));
        d->next_log_us = clock_now_us() + LOG_INTERVAL_US;
    }
    d->attempt++;
    bus_close(&d->link);
}

static bool request_one(struct replicator_driver *d, struct nats_message m, struct nats_frame *ret)
{
    if (!ensure_connected(d))
        return false;
    int r = nats_request(d->link.nats, m, ret, clock_now_us() + REQUEST_US);

    if (r)
        try_next_server(d, m.subject, r);
    return r == 0;
}

/* Returns false if any request had no response. */
static bool request_all(struct replicator_driver *d, const struct nats_message *m, size_t n,
                        void (*on_reply)(void *arg, size_t i, const struct nats_frame *f),
                        void *arg)
{
    if (!ensure_connected(d))
        return false;
    int r = nats_request_all(d->link.nats, m, n, on_reply, arg, clock_now_us() + BATCH_US);

    if (r)
        try_next_server(d, m[0].subject, r);
    return r == 0;
}

/* As bus_api_try(), but makes one attempt and reports no error. `name` and `body` may be NULL. Takes ownership of
 * `body`. */
static json_t *call_api(struct replicator_driver *d, const char *what, const char *name,
                        json_t *body, struct bus_refusal *ret)
{
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    struct buf subject = {0};
    struct nats_frame f;

    buf_printf(&subject, "$JS.API.%s%s%s", what, name ? "." : "", name ? name : "");
    struct nats_message m = {.subject = buf_bytes(&subject),
                             .payload = bytes_str(text ? text : "")};
    bool answered = request_one(d, m, &f) && !nats_frame_status(&f);

    *ret = (struct bus_refusal){0};
    buf_deinit(&subject);
    free(text);
    json_decref(body);
    return answered ? bus_parse_response(f.payload, ret) : NULL;
}

static uint64_t count_timeouts(void *context)
{
    const struct replicator_driver *d = context;

    return d->timeouts;
}

static uint64_t payload_max(void *context)
{
    const struct replicator_driver *d = context;

    return d->link.nats ? nats_server(d->link.nats)->payload_max : REPLICATOR_MESSAGE_MAX;
}

/* ---- reading the configuration of streams ---- */

static json_int_t integer_at(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static struct bytes text_of(const json_t *text, size_t max, struct arena *mem)
{
    return wire_text_sanitize(mem, bytes_of(json_string_value(text), json_string_length(text)),
                              max);
}

static struct bytes text_at(const json_t *object, const char *name, size_t max, struct arena *mem)
{
    return text_of(json_object_get(object, name), max, mem);
}

static void read_subjects(struct stream_info *ret, const json_t *subjects, struct arena *mem)
{
    struct bytes *list = arena_array(mem, REPLICATION_CONFIG_SUBJECTS_MAX_ITEMS, sizeof(*list));
    size_t skip = strlen(BUS_CLOSED), i;
    const json_t *subject;

    ret->config.subjects = list;
    json_array_foreach(subjects, i, subject)
    {
        struct bytes text = text_of(subject, REPLICATION_CONFIG_SUBJECTS_MAX, mem);

        ret->closed = bytes_starts(text, bytes_str(BUS_CLOSED));
        ret->parked = bytes_starts(text, bytes_str(BUS_PARKED "."));
        if (i < REPLICATION_CONFIG_SUBJECTS_MAX_ITEMS)
            list[ret->config.subjects_n++] =
                ret->closed ? bytes_of(text.data + skip, text.len - skip) : text;
    }
}

/* The owner is in the stream's description, so it is created and deleted together with the stream. */
static void read_owner(struct stream_info *ret, const json_t *config, struct arena *mem)
{
    const char *text = json_string_value(json_object_get(config, "description"));
    json_t *owner = text ? json_loads(text, 0, NULL) : NULL;
    json_int_t kind = integer_at(owner, "kith-lane");

    ret->ours = json_object_get(owner, "kith-lane") && kind >= 0 &&
                kind <= REPLICATION_LANE_STANDBY &&
                !ulid_parse(&ret->cluster, text_at(owner, "cluster", ID_TEXT_MAX, mem));
    if (ret->ours) {
        ret->kind = (enum replication_lane)kind;
        ret->origin = arena_str(mem, text_at(owner, "origin", BRIDGE_BATCH_ORIGIN_MAX, mem));
        ret->realm = arena_str(mem, text_at(owner, "realm", PLANNED_LANE_REALM_MAX, mem));
    }
    json_decref(owner);
}

static int get_stream(void *context, const char *stream, struct stream_info *ret, struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *info = call_api(context, "STREAM.INFO", stream, NULL, &refusal);
    const json_t *config = json_object_get(info, "config"), *state = json_object_get(info, "state");

    *ret = (struct stream_info){
        .config = {.messages_max = integer_at(config, "max_msgs"),
                   .bytes_max = integer_at(config, "max_bytes"),
                   .age_ns = integer_at(config, "max_age"),
                   .per_subject_max = integer_at(config, "max_msgs_per_subject"),
                   .message_bytes_max = integer_at(config, "max_msg_size")},
        .queue = bus_is_queue(info),
        .first_seq = (uint64_t)integer_at(state, "first_seq"),
        .last_seq = (uint64_t)integer_at(state, "last_seq"),
        .messages = (uint64_t)integer_at(state, "messages"),
        .consumers = (uint64_t)integer_at(state, "consumer_count"),
        .origin = arena_str(mem, text_at(info, "created", BRIDGE_BATCH_ORIGIN_MAX, mem))};
    if (!info)
        return refusal.code == NOT_FOUND ? LOOKUP_ABSENT : LOOKUP_UNKNOWN;
    read_subjects(ret, json_object_get(config, "subjects"), mem);
    read_owner(ret, config, mem);
    json_decref(info);
    return 0;
}

/* Appends one page. Returns whether there are more, or -1 without a response. */
static int add_stream_names(struct replicator_driver *d, json_t *names)
{
    struct bus_refusal refusal;
    json_t *page =
        call_api(d, "STREAM.NAMES", /* name= */ NULL,
                 json_pack("{s:I}", "offset", (json_int_t)json_array_size(names)), &refusal);
    json_t *found = json_object_get(page, "streams");

    if (!page)
        return -1;
    bool more = json_array_extend(names, found) == 0 && json_array_size(found) &&
                (json_int_t)json_array_size(names) < integer_at(page, "total");

    json_decref(page);
    return more;
}

static bool list_streams(void *context, const struct bytes **ret, size_t *ret_n, struct arena *mem)
{
    json_t *names = json_array();
    int more = 1;

    while (more > 0)
        more = add_stream_names(context, names);
    struct bytes *list = arena_array(mem, json_array_size(names), sizeof(*list));

    *ret = list;
    *ret_n = json_array_size(names);
    for (size_t i = 0; i < *ret_n; i++) {
        const json_t *name = json_array_get(names, i);

        list[i] = arena_bytes(mem, bytes_of(json_string_value(name), json_string_length(name)));
    }
    json_decref(names);
    return more == 0;
}

static size_t list_deleted(void *context, const char *stream, const uint64_t **ret,
                           struct arena *mem)
{
    struct bus_refusal refusal;
    json_t *info = call_api(context, "STREAM.INFO", stream,
                            json_pack("{s:b}", "deleted_details", 1), &refusal);
    const json_t *deleted = json_object_get(json_object_get(info, "state"), "deleted");
    size_t n = json_array_size(deleted);
    uint64_t *seqs = arena_array(mem, n, sizeof(*seqs));

    for (size_t i = 0; i < n; i++)
        seqs[i] = (uint64_t)json_integer_value(json_array_get(deleted, i));
    json_decref(info);
    *ret = seqs;
    return n;
}

static struct replication_consumer parse_consumer(const json_t *config, struct arena *mem)
{
    uint64_t *delays = arena_array(mem, REPLICATION_CONSUMER_BACKOFF_NS_MAX_ITEMS, sizeof(*delays));
    const json_t *backoff = json_object_get(config, "backoff");
    struct replication_consumer ret = {
        .name = text_at(config, "durable_name", REPLICATION_CONSUMER_NAME_MAX, mem),
        .filter = text_at(config, "filter_subject", REPLICATION_CONSUMER_FILTER_MAX, mem),
        .ack_wait_ns = integer_at(config, "ack_wait"),
        .max_deliveries = integer_at(config, "max_deliver"),
        .max_ack_pending = integer_at(config, "max_ack_pending"),
        .backoff_ns = delays};

    for (size_t i = 0;
         i < json_array_size(backoff) && i < REPLICATION_CONSUMER_BACKOFF_NS_MAX_ITEMS; i++)
        delays[ret.backoff_ns_n++] = (uint64_t)json_integer_value(json_array_get(backoff, i));
    return ret;
}

static bool list_workers(void *context, const char *queue, struct replication_config *config,
                         struct arena *mem)
{
    struct replication_consumer *list =
        arena_array(mem, REPLICATION_CONFIG_CONSUMERS_MAX_ITEMS, sizeof(*list));
    struct bus_refusal refusal;
    json_t *all = call_api(context, "CONSUMER.LIST", queue, NULL, &refusal);
    bool complete = all && !json_array_size(json_object_get(all, "missing"));
    const json_t *consumer;
    size_t i;

    config->consumers = list;
    config->consumers_n = 0;
    json_array_foreach(json_object_get(all, "consumers"), i, consumer)
    {
        struct replication_consumer workers =
            parse_consumer(json_object_get(consumer, "config"), mem);

        if (workers.name.len && config->consumers_n < REPLICATION_CONFIG_CONSUMERS_MAX_ITEMS)
            list[config->consumers_n++] = workers;
    }
    json_decref(all);
    return complete;
}

/* ---- changing streams ---- */

static json_int_t normalize_limit(int64_t value)
{
    return value > 0 ? value : -1;
}

/* Decoded strings are valid UTF-8, but an empty one may have a NULL pointer. */
static json_t *string_of(struct bytes text)
{
    return json_stringn(text.len ? (const char *)text.data : "", text.len);
}

static int replicas_of(const struct replicator_driver *d)
{
    return d->link.nats ? bus_replicas(&d->link) : 1;
}

static void write_owner(json_t *config, const struct stream_owner *owner)
{
    json_t *object =
        json_pack("{s:i, s:s, s:s, s:s}", "kith-lane", (int)owner->kind, "cluster",
                  ulid_text(&owner->cluster).s, "origin", owner->origin, "realm", owner->realm);
    char *text = json_dumps(object, JSON_COMPACT);

    json_object_set_new(config, "description", json_string(text));
    free(text);
    json_decref(object);
}

static json_t *build_stream_config(const struct replicator_driver *d, const struct stream_change *c)
{
    const struct replication_config *wanted = c->config;
    json_t *subjects = json_array();

    for (uint32_t i = 0; i < wanted->subjects_n; i++)
        json_array_append_new(subjects, string_of(wanted->subjects[i]));
    json_t *config =
        json_pack("{s:s, s:o, s:s, s:s, s:s, s:i, s:b, s:I, s:I, s:I, s:I, s:I}", "name", c->stream,
                  "subjects", subjects, "retention", c->queue ? "workqueue" : "limits", "discard",
                  c->queue ? "new" : "old", "storage", "file", "num_replicas", replicas_of(d),
                  "allow_direct", 1, "max_msgs", normalize_limit(wanted->messages_max), "max_bytes",
                  normalize_limit(wanted->bytes_max), "max_age",
                  (json_int_t)(wanted->age_ns > 0 ? wanted->age_ns : 0), "max_msgs_per_subject",
                  normalize_limit(wanted->per_subject_max), "max_msg_size",
                  normalize_limit(wanted->message_bytes_max));

    if (c->owner)
        write_owner(config, c->owner);
    return config;
}

static json_t *build_metadata_config(const struct replicator_driver *d,
                                     const struct stream_change *c)
{
    return json_pack("{s:s, s:[o], s:s, s:i, s:i}", "name", c->stream, "subjects",
                     string_of(c->config->subjects[0]), "storage", "file", "max_msgs_per_subject",
                     1, "num_replicas", replicas_of(d));
}

static json_t *build_consumer_config(const char *queue, const struct replication_consumer *w)
{
    json_t *delays = json_array();

    for (uint32_t i = 0; i < w->backoff_ns_n; i++)
        json_array_append_new(delays, json_integer((json_int_t)w->backoff_ns[i]));
    json_t *config =
        json_pack("{s:o, s:o, s:s, s:I, s:I, s:I, s:o}", "durable_name", string_of(w->name),
                  "filter_subject", string_of(w->filter), "ack_policy", "explicit", "ack_wait",
                  (json_int_t)w->ack_wait_ns, "max_deliver", (json_int_t)w->max_deliveries,
                  "max_ack_pending", (json_int_t)w->max_ack_pending, "backoff", delays);

    return json_pack("{s:s, s:o}", "stream_name", queue, "config", config);
}

/* The stream's current configuration, with or without BUS_CLOSED before each subject. NULL: it is unknown. */
static json_t *build_closed_config(struct replicator_driver *d, const char *stream, bool closed)
{
    struct bus_refusal refusal;
    json_t *info = call_api(d, "STREAM.INFO", stream, NULL, &refusal);
    json_t *config = json_incref(json_object_get(info, "config"));
    json_t *subjects = json_object_get(config, "subjects");

    for (size_t i = 0; i < json_array_size(subjects); i++) {
        const char *open = json_string_value(json_array_get(subjects, i));

        if (open && strncmp(open, BUS_CLOSED, strlen(BUS_CLOSED)) == 0)
            open += strlen(BUS_CLOSED);
        json_array_set_new(subjects, i,
                           json_sprintf("%s%s", closed ? BUS_CLOSED : "", open ? open : ""));
    }
    json_decref(info);
    return config;
}

static bool change_stream(void *context, const struct stream_change *c, const char **ret_refusal,
                          struct arena *mem)
{
    struct replicator_driver *d = context;
    const char *what = "STREAM.UPDATE", *name = c->stream;
    struct bus_refusal refusal;
    json_t *body = NULL;

    switch (c->kind) {
    case STREAM_CREATE:
        what = "STREAM.CREATE";
        body = build_stream_config(d, c);
        break;
    case STREAM_UPDATE:
        body = build_stream_config(d, c);
        break;
    case STREAM_CREATE_METADATA:
        what = "STREAM.CREATE";
        body = build_metadata_config(d, c);
        break;
    case STREAM_ADD_WORKERS:
        what = "CONSUMER.DURABLE.CREATE";
        name = arena_printf(mem, "%s." BYTES_FMT, c->stream, BYTES_ARG(c->workers->name));
        body = build_consumer_config(c->stream, c->workers);
        break;
    case STREAM_CLOSE:
    case STREAM_OPEN:
        body = build_closed_config(d, c->stream, c->kind == STREAM_CLOSE);
        if (!body)
            return false;
        break;
    case STREAM_DELETE:
        what = "STREAM.DELETE";
        break;
    }
    json_t *response = call_api(d, what, name, body, &refusal);
    bool done = response != NULL;

    if (!done && refusal.code)
        *ret_refusal = arena_printf(mem, "%s %s: %s", what, name, refusal.text);
    json_decref(response);
    return done;
}

static bool prepare_dead_letters(void *context, bool with_service)
{
    struct replicator_driver *d = context;

    return d->link.nats && (with_service ? bus_dead_prepare(&d->link)
                                         : bus_dead_create_stream(&d->link)) == KITH_DONE;
}

/* ---- messages ---- */

static struct nats_message message_request(const char *what, const char *stream, uint64_t seq,
                                           const char *rest, struct arena *mem)
{
    return (struct nats_message){
        .subject = bytes_str(arena_printf(mem, "$JS.API.STREAM.MSG.%s.%s", what, stream)),
        .payload =
            bytes_str(arena_printf(mem, "{\"seq\":%llu,%s}", (unsigned long long)seq, rest))};
}

struct reading {
    struct replication_message *messages;
    struct arena *mem;
};

static void on_get_reply(void *arg, size_t i, const struct nats_frame *f)
{
    const struct reading *reading = arg;
    struct bus_stored m;

    if (bus_stored_parse(&m, f, reading->mem) == 0)
        reading->messages[i] = (struct replication_message){.seq = m.seq,
                                                            .subject = m.subject,
                                                            .headers = m.headers,
                                                            .payload = m.payload,
                                                            .time = m.time};
    else
        reading->messages[i].seq = 0;
}

static void get_messages(void *context, const char *stream, uint64_t first_seq, size_t n,
                         struct replication_message *ret, struct arena *mem)
{
    struct nats_message *requests = arena_array(mem, n, sizeof(*requests));

    for (size_t i = 0; i < n; i++)
        requests[i] = message_request("GET", stream, first_seq + i, "\"next_by_subj\":\">\"", mem);
    (void)request_all(context, requests, n, on_get_reply,
                      &(struct reading){.messages = ret, .mem = mem});
}

static int get_last(void *context, const char *stream, const char *subject, struct bytes *ret,
                    struct arena *mem)
{
    struct nats_message request = {
        .subject = bytes_str(arena_printf(mem, "$JS.API.STREAM.MSG.GET.%s", stream)),
        .payload = bytes_str(arena_printf(mem, "{\"last_by_subj\":\"%s\"}", subject))};
    struct bus_stored m;
    struct nats_frame f;
    int r = request_one(context, request, &f) ? bus_stored_parse(&m, &f, mem) : BUS_READ_ERROR;

    if (r)
        return r == BUS_NONE ? LOOKUP_ABSENT : LOOKUP_UNKNOWN;
    *ret = m.payload;
    return 0;
}

/* The deletion of an absent message is refused, which counts as success. */
static void on_delete_reply(void *all, size_t i, const struct nats_frame *f)
{
    struct bus_refusal refusal;
    json_t *done = bus_parse_response(f->payload, &refusal);

    (void)i;
    if (!done && refusal.code == BUS_UNAVAILABLE)
        *(bool *)all = false;
    json_decref(done);
}

static bool delete_messages(void *context, const char *stream, const uint64_t *seqs, size_t n)
{
    struct arena mem = {0};
    struct nats_message *requests = arena_array(&mem, n, sizeof(*requests));
    bool all = true;

    for (size_t i = 0; i < n; i++)
        requests[i] = message_request("DELETE", stream, seqs[i], "\"no_erase\":true", &mem);
    bool answered = request_all(context, requests, n, on_delete_reply, &all);

    arena_deinit(&mem);
    return answered && all;
}

struct publishing {
    enum publish_outcome *outcomes;
    size_t first_refused; /* Index of the first refused message. */
    struct bus_refusal refusal;
};

static void on_publish_reply(void *arg, size_t i, const struct nats_frame *f)
{
    struct publishing *p = arg;
    struct bus_refusal refusal;
    json_t *stored = bus_parse_response(f->payload, &refusal);

    if (stored) {
        p->outcomes[i] = PUBLISH_STORED;
    } else if (refusal.code != BUS_UNAVAILABLE) {
        p->outcomes[i] = PUBLISH_REFUSED;
        if (i < p->first_refused) {
            p->first_refused = i;
            p->refusal = refusal;
        }
    }
    json_decref(stored);
}

static const char *publish_messages(void *context, const struct nats_message *messages, size_t n,
                                    enum publish_outcome *ret, struct arena *mem)
{
    struct publishing p = {.outcomes = ret, .first_refused = n};

    (void)request_all(context, messages, n, on_publish_reply, &p);
    return p.first_refused < n ? arena_str(mem, bytes_str(p.refusal.text)) : NULL;
}

void replicator_driver_attach(struct replicator_driver *d, struct replicator_io *io)
{
    io->context = d;
    io->timeouts = count_timeouts;
    io->payload_max = payload_max;
    io->list_streams = list_streams;
    io->get_stream = get_stream;
    io->list_deleted = list_deleted;
    io->list_workers = list_workers;
    io->change_stream = change_stream;
    io->prepare_dead_letters = prepare_dead_letters;
    io->get_messages = get_messages;
    io->get_last = get_last;
    io->delete_messages = delete_messages;
    io->publish = publish_messages;
}

void replicator_driver_deinit(struct replicator_driver *d)
{
    bus_close(&d->link);
}
