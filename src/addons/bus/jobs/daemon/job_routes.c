#include "addons/bus/jobs/daemon/job_routes.h"

#include "addons/bus/gateway/gateway_names.h"
#include "addons/bus/jobs/daemon/call_run.h"
#include "addons/bus/jobs/daemon/job_submit.h"
#include "addons/bus/jobs/job_input.h"
#include "formats/spec/units.h"
#include "lib/base/mem.h"

#include <string.h>

#define ACCEPTED       202
#define KEY_BYTES_MAX  255
#define TYPE_BYTES_MAX 255
#define DELAY_MAX      (366 * 24 * KITH_HOUR)

struct acceptance { /* a request whose jobs are being stored */
    struct http_exchange *exchange;
    struct arena mem;
    struct submission common; /* what its jobs share */
    unsigned pending_n;
    struct buf ids; /* for a topic: the members of the response's object */
    bool is_topic;
    enum gateway_error error;
    const char *why;
};

static void free_acceptance(struct acceptance *a)
{
    buf_deinit(&a->ids);
    arena_deinit(&a->mem);
    mem_free(a);
}

static void respond_accepted(struct gateway *g, struct acceptance *a, const struct submitted *last)
{
    struct ulid_text id = ulid_text(&last->id);
    struct http_reply reply = {.status = ACCEPTED};

    reply.body =
        bytes_str(a->is_topic ? arena_printf(&a->mem, "{\"ids\": {%s}}\n", buf_cstr(&a->ids))
                              : arena_printf(&a->mem, "{\"id\": \"%s\"}\n", id.s));
    if (!a->is_topic && last->queue) {
        reply.headers[0].name = "Location";
        reply.headers[0].value = arena_printf(&a->mem, "/results/%s", id.s);
    }
    gateway_http_respond(g, a->exchange, &reply);
}

static void on_submitted(struct gateway *g, void *user, const struct submitted *s)
{
    struct acceptance *a = user;

    if (s->error) {
        a->error = s->error;
        a->why = arena_str(&a->mem, bytes_str(s->why));
    } else if (a->is_topic) {
        buf_printf(&a->ids, "%s\"%s\": \"%s\"", a->ids.len ? ", " : "",
                   s->queue + a->exchange->caller->stack.len + 1, ulid_text(&s->id).s);
    }
    if (--a->pending_n)
        return;
    if (a->error)
        gateway_http_fail(g, a->exchange, a->error, a->why);
    else
        respond_accepted(g, a, s);
    free_acceptance(a);
}

/* Sets *ret in any case. */
static enum gateway_error read_request(struct acceptance **ret, struct http_exchange *x,
                                       struct buf *why)
{
    struct acceptance *a = *ret = mem_alloc(sizeof(*a));
    struct bytes after = gateway_http_header(x, "Kith-After");
    int64_t delay_us = 0;

    a->exchange = x;
    a->common = (struct submission){
        .label = {.owner = job_label_owner(x->caller, &a->mem),
                  .caller = x->caller->service,
                  .type = gateway_http_header(x, BUS_CONTENT_TYPE),
                  .trace = traceparent_read(gateway_http_header(x, "traceparent"))},
        .payload = x->body,
        .key = gateway_http_header(x, "Idempotency-Key"),
        .on_done = on_submitted,
        .user = a};
    if (a->common.key.len > KEY_BYTES_MAX || a->common.label.type.len > TYPE_BYTES_MAX)
        return gateway_fail(why, GATEWAY_BAD_REQUEST,
                            "Idempotency-Key and Content-Type may have at most %d bytes",
                            KEY_BYTES_MAX);
    if (after.len &&
        (units_parse_duration_us(after, &delay_us) || delay_us < 0 || delay_us > DELAY_MAX))
        return gateway_fail(why, GATEWAY_BAD_REQUEST,
                            "Kith-After must be a duration such as 10m, of at most a year");
    a->common.delay_ms = (delay_us + KITH_MS - 1) / KITH_MS;
    return GATEWAY_OK;
}

static void submit_job(struct gateway *g, struct acceptance *a, struct bytes subject,
                       bool is_declared)
{
    struct submission s = a->common;
    const char *copy = arena_str(&a->mem, subject);

    s.queue = is_declared ? copy : NULL;
    s.subject = s.key_scope = bytes_str(copy);
    a->pending_n++;
    job_submit(g, &s);
}

/* Frees a request that has stored nothing. */
static enum gateway_error end_route(struct acceptance *a, enum gateway_error error)
{
    if (!a->pending_n)
        free_acceptance(a);
    return error;
}

enum gateway_error job_routes_post_queue(struct gateway *g, struct http_exchange *x,
                                         struct bytes name, struct buf *why)
{
    struct resolved_name queue = {0};
    struct acceptance *a;
    enum gateway_error error = read_request(&a, x, why);

    if (!error)
        error = gateway_names_resolve(&queue, g->directory, x->caller, HANDLER_KIND_QUEUE, name,
                                      &a->mem, why);
    if (!error && queue.handler)
        error = job_input_check(g->directory, queue.target, a->common.label.type, x->body, why);
    if (!error)
        submit_job(g, a, queue.target, /* is_declared= */ queue.handler != NULL);
    return end_route(a, error);
}

/* ---- topics ---- */

static bool lists_topic(const struct declared_handler *h, struct bytes stack, struct bytes topic)
{
    for (uint32_t i = 0; i < h->spec->topics_n; i++) {
        if (bytes_equal(h->spec->topics[i], topic))
            return bytes_equal(h->version->declared.stack.name, stack);
    }
    return false;
}

/* Stores the name of each queue once, although an update declares it twice. Returns their number. */
static size_t list_subscribers(struct bytes *ret, const struct directory *d, struct bytes stack,
                               struct bytes topic)
{
    size_t n = 0;

    for (size_t i = 0; i < d->entries_n; i++) {
        const struct declared_handler *h = d->entries[i].handler;
        size_t k = 0;

        if (!lists_topic(h, stack, topic))
            continue;
        while (k < n && !bytes_equal(ret[k], h->function->spec.name))
            k++;
        if (k == n)
            ret[n++] = h->function->spec.name;
    }
    return n;
}

/* As any publication on the bus, it reaches those who listen now, and nothing confirms it. */
static enum gateway_error publish_to_cluster(struct gateway *g, struct acceptance *a,
                                             struct bytes topic, struct buf *why)
{
    struct resolved_name name;
    struct buf headers = {0};

    if (gateway_names_resolve(&name, g->directory, a->exchange->caller, HANDLER_KIND_QUEUE, topic,
                              &a->mem, why) ||
        name.handler) {
        buf_reset(why);
        return gateway_fail(why, GATEWAY_NOT_FOUND,
                            "no queue of the caller's stack lists the topic " BYTES_FMT
                            ", and neither does its messages.publish",
                            BYTES_ARG(topic));
    }
    if (a->common.key.len || a->common.delay_ms)
        return gateway_fail(
            why, GATEWAY_BAD_REQUEST,
            "a cluster-wide topic takes no Idempotency-Key or Kith-After: use /queue");
    if (!gateway_bus_nats(g))
        return gateway_fail(why, GATEWAY_NO_BUS,
                            "the message bus cannot be reached: see `kith why kith-nats`");
    a->common.label.id = connection_new_id();
    job_label_write(&headers, &a->common.label);
    nats_publish(gateway_bus_nats(g), (struct nats_message){.subject = name.target,
                                                            .headers = buf_bytes(&headers),
                                                            .payload = a->common.payload});
    buf_deinit(&headers);
    respond_accepted(g, a, &(struct submitted){0});
    return GATEWAY_OK;
}

enum gateway_error job_routes_post_publish(struct gateway *g, struct http_exchange *x,
                                           struct bytes topic, struct buf *why)
{
    struct acceptance *a;
    enum gateway_error error = read_request(&a, x, why);
    struct bytes *queues = arena_array(&a->mem, g->directory->entries_n + 1, sizeof(*queues));
    size_t n = list_subscribers(queues, g->directory, x->caller->stack, topic);

    a->is_topic = true;
    if (!error && !n)
        error = publish_to_cluster(g, a, topic, why);
    for (size_t i = 0; !error && i < n; i++)
        error = job_input_check(g->directory, queues[i], a->common.label.type, x->body, why);
    for (size_t i = 0; !error && i < n; i++)
        submit_job(g, a, queues[i], /* is_declared= */ true);
    return end_route(a, error);
}

/* ---- asynchronous calls ---- */

bool job_routes_is_async(const struct http_exchange *x)
{
    char *value = bytes_to_str(gateway_http_header(x, "Prefer")), *rest = NULL;
    const char *word = strtok_r(value, ",; \t", &rest);

    while (word && strcasecmp(word, "respond-async") != 0)
        word = strtok_r(NULL, ",; \t", &rest);
    bool found = word != NULL;

    mem_free(value);
    return found;
}

enum gateway_error job_routes_store_call(struct gateway *g, struct http_exchange *x,
                                         const struct call_request *call, bool is_workflow,
                                         struct buf *why)
{
    kith_time left_us = kith_time_max(call->deadline_us - clock_now_us(), 0);
    struct buf headers = {0};
    struct acceptance *a;
    enum gateway_error error = read_request(&a, x, why);

    if (!error)
        error = call_run_check(g, call, is_workflow, &(bool){false}, why);
    if (error)
        return end_route(a, error);
    job_label_write_call(&headers,
                         &(struct stored_call){.caller = *x->caller,
                                               .name = call->name,
                                               .timeout_ms = (uint64_t)(left_us / KITH_MS) + 1});
    a->common.queue = BUS_CALLS;
    a->common.subject = bytes_str(BUS_CALL);
    a->common.key_scope = bytes_str(x->path);
    a->common.headers = arena_bytes(&a->mem, buf_bytes(&headers));
    a->pending_n++;
    job_submit(g, &a->common);
    buf_deinit(&headers);
    return GATEWAY_OK;
}
