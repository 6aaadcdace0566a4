#include "addons/bus/jobs/daemon/queue_audit.h"

#include "addons/bus/jobs/queue_stream.h"
#include "addons/bus/queues/bus_streams.h"
#include "core/wire/handlers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct pass {
    struct bus_link *b;
    struct queue_audit *now;
    const struct queue_audit *last;
    json_t *streams; /* JetStream's descriptions, by name */
    json_t *delayed; /* the number of messages of BUS_LATER, by subject; NULL if unknown */
};

static json_t *describe_queue(const char *subject, const struct handler_spec *h)
{
    return json_pack("{s:s, s:b, s:o}", "subject", subject, "exported", !h || h->export_to_n,
                     "consumer", queue_stream_consumer_config(h));
}

json_t *queue_audit_new_declarations(void)
{
    return json_pack("{s:o}", BUS_CALLS, describe_queue(BUS_CALL, NULL));
}

void queue_audit_declare(json_t *declared, const struct gateway_version *v)
{
    struct arena mem = {0};

    for (uint32_t i = 0; i < v->handlers_n; i++) {
        const struct handler_spec *h = &v->handlers[i];
        const char *name = (const char *)handler_bus_name(v->stack.name, h->name, &mem).data;

        if (h->kind == HANDLER_KIND_QUEUE && !json_object_get(declared, name))
            json_object_set_new(declared, name, describe_queue(name, h));
    }
    arena_deinit(&mem);
}

void queue_audit_deinit(struct queue_audit *a)
{
    json_decref(a->declared);
    arena_deinit(&a->mem);
    *a = (struct queue_audit){0};
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct audited_queue *)a)->found.name,
                  ((const struct audited_queue *)b)->found.name);
}

static const struct audited_queue *find_queue(const struct queue_audit *a, const char *name)
{
    return a->queues_n ? bsearch(&(struct audited_queue){.found.name = name}, a->queues,
                                 a->queues_n, sizeof(*a->queues), compare_names)
                       : NULL;
}

/* Returns a new reference, or NULL. The list of streams omits those that have no leader, so this may create one that
 * exists. That succeeds if its settings are the same, and changes nothing otherwise. */
static json_t *find_or_create_stream(struct pass *p, const char *name, json_t *config,
                                     struct bus_refusal *ret)
{
    json_t *info = json_incref(json_object_get(p->streams, name));

    bus_reset_deadline(p->b);
    if (!info)
        info = bus_api_try(p->b, arena_printf(&p->now->mem, "STREAM.CREATE.%s", name),
                           json_incref(config), ret);
    json_decref(config);
    return info;
}

static bool ensure_consumer(struct pass *p, const char *name, const json_t *info, bool was_ready)
{
    json_t *declaration = json_object_get(p->now->declared, name);

    if (was_ready && json_equal(declaration, json_object_get(p->last->declared, name)) &&
        json_integer_value(json_object_get(json_object_get(info, "state"), "consumer_count")))
        return true;
    return bus_api_do(p->b, "CONSUMER.DURABLE.CREATE",
                      arena_printf(&p->now->mem, "%s." BUS_WORKERS, name),
                      json_pack("{s:s, s:O}", "stream_name", name, "config",
                                json_object_get(declaration, "consumer"))) == KITH_DONE;
}

static struct queue_contents read_contents(const struct pass *p, const char *name)
{
    const json_t *info = json_object_get(p->streams, name);
    const json_t *cluster = json_object_get(info, "cluster");
    const json_t *delayed =
        json_object_get(p->delayed, arena_printf(&p->now->mem, "later.%s", name));
    struct queue_state state = queue_stream_read_state(info);

    return (struct queue_contents){
        .is_known = info && p->delayed &&
                    (!cluster || json_string_length(json_object_get(cluster, "leader"))),
        .jobs = state.jobs,
        .first_seq = state.first_seq,
        .last_seq = state.last_seq,
        .delayed = (uint64_t)json_integer_value(delayed)};
}

static void audit_declared(struct pass *p, const char *name, const json_t *declaration,
                           int replicas)
{
    const struct audited_queue *before = find_queue(p->last, name);
    struct reported_queue *q = &p->now->queues[p->now->queues_n++].found;
    const char *subject = json_string_value(json_object_get(declaration, "subject"));
    enum queue_status was = before ? before->found.status : QUEUE_MISSING;
    struct bus_refusal refusal;
    json_t *info =
        find_or_create_stream(p, name, queue_stream_config(name, subject, replicas), &refusal);

    *q = (struct reported_queue){
        .name = name,
        .contents = read_contents(p, name),
        .is_exported = json_is_true(json_object_get(declaration, "exported")),
        .oldest_ms =
            info || !before ? queue_stream_read_state(info).oldest_ms : before->found.oldest_ms};
    if (info ? !queue_stream_is_own(info) : strstr(refusal.text, "overlap") != NULL)
        q->status = QUEUE_FOREIGN;
    else if (info ? ensure_consumer(p, name, info, was == QUEUE_READY) : was == QUEUE_READY)
        q->status = QUEUE_READY;
    else if (!info)
        kith_progress("cannot create the queue %s: %s", name, refusal.text);
    if (q->status == QUEUE_FOREIGN && was != QUEUE_FOREIGN)
        kith_progress("the queue %s is not served: another queue or stream takes its name", name);
    p->now->complete = p->now->complete && q->status != QUEUE_MISSING;
    json_decref(info);
}

/* Since when the stream has been undeclared, and has got no message. 0 if the last pass saw otherwise. */
static kith_time find_quiet_since(const struct pass *p, const char *name, uint64_t last_seq)
{
    const struct audited_queue *before = find_queue(p->last, name);

    return before && before->last_seq == last_seq ? before->undeclared_us : 0;
}

static void delete_stream(struct pass *p, const char *name)
{
    struct bus_refusal refusal; /* Another gateway may be first. */

    bus_reset_deadline(p->b);
    json_decref(
        bus_api_try(p->b, arena_printf(&p->now->mem, "STREAM.DELETE.%s", name), NULL, &refusal));
}

static void audit_undeclared(struct pass *p, const char *name, const json_t *info)
{
    const struct audited_queue *before = find_queue(p->last, name);
    struct queue_contents contents = read_contents(p, name);
    uint64_t held = contents.jobs + contents.delayed;

    bus_reset_deadline(p->b);
    bool is_known =
        contents.is_known &&
        bus_stream_add_count(p->b, BUS_DEAD, arena_printf(&p->now->mem, "dead.%s.>", name), &held);
    kith_time quiet_us = is_known && before && before->held == held
                             ? find_quiet_since(p, name, contents.last_seq)
                             : 0;
    kith_time since_us = quiet_us ? quiet_us : clock_now_us();

    if (queue_stream_is_obsolete(name, held, clock_now_us() - since_us)) {
        kith_progress("deleting the queue %s, which no service declares", name);
        delete_stream(p, name);
        return;
    }
    if (held && is_known && !quiet_us)
        kith_progress("keeping the queue %s, which no service declares, with %" PRIu64 " jobs",
                      name, held);
    p->now->queues[p->now->queues_n++] =
        (struct audited_queue){.found = {.name = arena_str(&p->now->mem, bytes_str(name)),
                                         .oldest_ms = queue_stream_read_state(info).oldest_ms,
                                         .contents = contents},
                               .last_seq = contents.last_seq,
                               .held = held,
                               .undeclared_us = since_us};
}

static void audit_results(struct pass *p, const char *name, const json_t *info)
{
    struct queue_state state = queue_stream_read_state(info);
    kith_time quiet_us = find_quiet_since(p, name, state.last_seq);
    kith_time since_us = quiet_us ? quiet_us : clock_now_us();
    int64_t now_ms = clock_wall_us() / KITH_MS;

    if (queue_stream_results_are_obsolete(name, state.jobs, clock_now_us() - since_us)) {
        delete_stream(p, name);
        return;
    }
    p->now->queues[p->now->queues_n++] = (struct audited_queue){
        .found = {.name = arena_str(&p->now->mem, bytes_str(name)),
                  .kept_since_ms = queue_stream_results_kept_since_ms(info, now_ms)},
        .last_seq = state.last_seq,
        .undeclared_us = since_us};
}

static json_t *list_by_name(struct bus_link *b)
{
    json_t *list = bus_list_streams(b), *ret = list ? json_object() : NULL, *info;
    size_t i;

    json_array_foreach(list, i, info) json_object_set(
        ret, json_string_value(json_object_get(json_object_get(info, "config"), "name")), info);
    json_decref(list);
    return ret;
}

/* Unlike the list of streams, the list of their names includes those without a leader. */
static bool has_listed_all_queues(const struct pass *p)
{
    struct bus_refusal refusal;
    json_t *page = bus_api_try(p->b, "STREAM.NAMES", NULL, &refusal);
    const json_t *names = json_object_get(page, "streams"), *name;
    bool ret = page && (json_int_t)json_array_size(names) ==
                           json_integer_value(json_object_get(page, "total"));
    size_t i;

    json_array_foreach(names, i, name)
    {
        const char *text = json_string_value(name);

        if (text && strchr(text, HANDLER_SEPARATOR) && !json_object_get(p->streams, text))
            ret = false;
    }
    json_decref(page);
    return ret;
}

bool queue_audit_run(struct queue_audit *ret, struct bus_link *b, json_t *declared,
                     const struct queue_audit *last)
{
    int replicas = bus_replicas(b);
    const char *name;
    json_t *value;

    bus_reset_deadline(b);
    struct pass p = {.b = b, .now = ret, .last = last};

    *ret = (struct queue_audit){0};
    p.delayed = bus_stream_count_by_subject(b, BUS_LATER, "later.*");
    bus_reset_deadline(b);
    p.streams = b->nats ? list_by_name(b) : NULL;
    if (!p.streams) {
        json_decref(p.delayed);
        return false;
    }
    ret->is_exhaustive = has_listed_all_queues(&p);
    ret->declared = json_incref(declared);
    ret->queues = arena_array(&ret->mem, json_object_size(declared) + json_object_size(p.streams),
                              sizeof(*ret->queues));
    ret->complete = true;
    json_object_foreach(declared, name, value) audit_declared(&p, name, value, replicas);
    json_object_foreach(p.streams, name, value)
    {
        if (queue_stream_is_own(value) && bus_is_queue(value) && !json_object_get(declared, name))
            audit_undeclared(&p, name, value);
        else if (queue_stream_is_own(value) &&
                 bytes_starts(bytes_str(name), bytes_str(BUS_RESULTS)))
            audit_results(&p, name, value);
    }
    qsort(ret->queues, ret->queues_n, sizeof(*ret->queues), compare_names);
    /* Queues need the stream of dead letters, and the service that forwards delayed jobs. */
    if (json_object_size(declared) > 1 && b->nats &&
        (!last->complete || declared != last->declared) && bus_dead_prepare(b))
        ret->complete = false;
    json_decref(p.streams);
    json_decref(p.delayed);
    return true;
}
