#include "addons/bus/gateway/daemon/gateway_handler.h"

#include "addons/bus/gateway/daemon/gateway_call.h"
#include "addons/bus/gateway/daemon/gateway_feed.h"
#include "addons/bus/gateway/daemon/gateway_http.h"
#include "core/wire/handlers.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"
#include "lib/base/url.h"
#include "lib/os/http_client.h"

#include <inttypes.h>
#include <string.h>

#define WAITING_MAX       1024u
#define WAITING_BYTES_MAX (16u << 20)
#define QUOTED_MAX        500u /* of a failed handler's response */
#define HEADERS_MAX       8
/* A server with a full backlog drops the SYN, which the kernel would repeat only after a second. Python's http.server
 * has a backlog of 5. The timeout doubles with each attempt. */
#define CONNECT_US   (20 * KITH_MS)
#define CONNECTS_MAX 8u

struct gateway_handlers {
    struct http_group *group;
    struct endpoint *endpoints;
};

struct endpoint *gateway_endpoints(const struct gateway *g)
{
    return g->handlers->endpoints;
}

/* ---- requests ---- */

static uint32_t list_headers(const char **ret, const struct invocation *v, kith_time left_us,
                             struct arena *mem)
{
    struct bytes type = v->endpoint->handler->spec->input_type;
    uint32_t n = 0;

    ret[n++] = "Connection: close";
    ret[n++] = arena_printf(mem, "Content-Type: " BYTES_FMT,
                            BYTES_ARG(type.len ? type : bytes_str(FUNCTION_JSON_TYPE)));
    ret[n++] = arena_printf(mem, GATEWAY_ATTEMPT ": %u", v->attempt);
    ret[n++] = arena_printf(mem, "Kith-Deadline: %" PRId64, (clock_wall_us() + left_us) / KITH_MS);
    if (v->caller.len)
        ret[n++] = arena_printf(mem, GATEWAY_CALLER ": " BYTES_FMT, BYTES_ARG(v->caller));
    if (v->id.len)
        ret[n++] = arena_printf(mem, GATEWAY_ID ": " BYTES_FMT, BYTES_ARG(v->id));
    if (v->trace.s[0])
        ret[n++] = arena_printf(mem, "traceparent: %s", v->trace.s);
    return n;
}

static void send_request(struct gateway *g, struct invocation *v)
{
    kith_time left_us = v->deadline_us - clock_now_us();
    const char *headers[HEADERS_MAX];
    struct arena mem = {0};

    http_group_start(g->handlers->group, v->client,
                     &(struct http_call){.url = v->endpoint->url,
                                         .headers = headers,
                                         .headers_n = list_headers(headers, v, left_us, &mem),
                                         .has_body = true,
                                         .body = buf_bytes(&v->input->text),
                                         .own_connection = true,
                                         .no_time_wait = true,
                                         .timeout_us = left_us + KITH_MS,
                                         .connect_timeout_us = CONNECT_US << v->connects++,
                                         .read_max_bytes = GATEWAY_BODY_MAX,
                                         .owner = v});
    arena_deinit(&mem);
}

static void leave_line(struct gateway *g, struct invocation *v)
{
    TAILQ_REMOVE(&v->endpoint->waiting, v, link);
    v->endpoint->waiting_n--;
    v->endpoint->waiting_bytes -= v->input->text.len;
    gateway_timer_cancel(g, &v->timer);
}

static void end_waiting(struct gateway *g, void *user)
{
    struct invocation *v = user;
    bool is_late = clock_now_us() >= v->deadline_us;

    leave_line(g, v);
    g->busy_n--;
    v->on_done(g, v->user,
               &(struct invocation_result){
                   .error = is_late ? GATEWAY_DEADLINE : GATEWAY_NO_INSTANCE,
                   .why = is_late ? "its handler was busy until the deadline: it was not run"
                                  : "the instance has stopped serving: it was not run"});
}

/* Starts the waiting requests for which there is room, or returns them all if the instance is gone. */
static void advance_line(struct gateway *g, struct endpoint *e)
{
    struct invocation *v = TAILQ_FIRST(&e->waiting);

    if (v && !(e->is_ready && gateway_feed_is_alive(e->pid))) {
        TAILQ_FOREACH(v, &e->waiting, link)
        gateway_timer_set(g, &v->timer, clock_now_us(), end_waiting, v);
        return;
    }
    while (e->running_n < e->concurrency && (v = TAILQ_FIRST(&e->waiting)) != NULL) {
        leave_line(g, v);
        e->running_n++;
        v->client = http_client_new();
        send_request(g, v);
    }
}

enum gateway_error gateway_handler_invoke(struct gateway *g, struct endpoint *e,
                                          struct invocation *v)
{
    if (e->waiting_n >= WAITING_MAX || e->waiting_bytes >= WAITING_BYTES_MAX)
        return GATEWAY_OVERLOADED;
    v->endpoint = e;
    v->client = NULL;
    v->connects = 0;
    TAILQ_INSERT_TAIL(&e->waiting, v, link);
    e->waiting_n++;
    e->waiting_bytes += v->input->text.len;
    g->busy_n++;
    gateway_timer_set(g, &v->timer, v->deadline_us, end_waiting, v);
    advance_line(g, e);
    return GATEWAY_OK;
}

static enum gateway_error classify_response(const struct http_response *r, struct buf *why)
{
    struct bytes quoted = ascii_trim(
        bytes_of(r->body.data, r->body.len < QUOTED_MAX ? r->body.len : QUOTED_MAX), " \t\r\n");

    if (!r->was_sent)
        return gateway_fail(why, GATEWAY_NO_INSTANCE,
                            "the instance accepts no connection: it was not run");
    if (r->failure == HTTP_FAILURE_TIMEOUT)
        return gateway_fail(why, GATEWAY_DEADLINE,
                            "its handler did not respond before the deadline");
    if (!r->status)
        return gateway_fail(why, GATEWAY_LOST,
                            "the connection to its handler broke (%s); it may have run",
                            r->summary);
    if (r->status / 100 != 2)
        return gateway_fail(why, GATEWAY_HANDLER_FAILED,
                            "its handler responded with %ld%s" BYTES_FMT, r->status,
                            quoted.len ? ": " : "", BYTES_ARG(quoted.len ? quoted : bytes_str("")));
    if (r->failure == HTTP_FAILURE_TOO_LARGE)
        return gateway_fail(why, GATEWAY_INVALID_RESULT,
                            "its result is larger than 1,000,000 bytes");
    return GATEWAY_OK;
}

static void on_response(struct gateway *g, const struct http_response *r)
{
    struct invocation *v = r->owner;
    struct endpoint *e = v->endpoint;
    struct http_client *client = v->client;
    struct buf why = {0};

    if (!r->was_sent && r->failure == HTTP_FAILURE_TIMEOUT && e->is_ready &&
        v->connects < CONNECTS_MAX && clock_now_us() < v->deadline_us) {
        send_request(g, v);
        return;
    }
    enum gateway_error error = classify_response(r, &why);

    e->running_n--;
    g->busy_n--;
    advance_line(g, e);
    v->on_done(g, v->user,
               &(struct invocation_result){error, buf_cstr(&why), (unsigned)r->status, r->body});
    http_client_free(client);
    buf_deinit(&why);
}

/* ---- endpoints ---- */

static char *format_url(const struct gateway_instance *i, const struct handler_spec *spec)
{
    struct buf url = {0};
    char *ret = NULL;

    for (uint32_t k = 0; k < i->ports_n && !ret; k++) {
        if (!bytes_equal(i->ports[k].name, spec->port))
            continue;
        buf_str(&url, "http://");
        hostport_print(&url, i->addr, i->ports[k].port);
        buf_append(&url, spec->path.data, spec->path.len);
        ret = mem_str(buf_cstr(&url));
    }
    buf_deinit(&url);
    return ret;
}

static void enable_endpoint(struct gateway_handlers *h, const struct gateway_instance *i,
                            const struct declared_handler *handler)
{
    struct endpoint *e = h->endpoints;
    char *url = format_url(i, handler->spec);

    while (e && !(e->handler == handler && ulid_equal(&e->instance, &i->id)))
        e = e->next;
    if (!e) {
        e = mem_alloc(sizeof(*e));
        *e = (struct endpoint){.handler = handler,
                               .instance = i->id,
                               .concurrency = handler->spec->concurrency
                                                  ? handler->spec->concurrency
                                                  : HANDLER_DEFAULT_CONCURRENCY,
                               .next = h->endpoints};
        TAILQ_INIT(&e->waiting);
        declared_version_ref(handler->version);
        h->endpoints = e;
    }
    mem_free(e->url);
    e->url = url;
    e->pid = i->pid;
    e->is_ready = url != NULL;
}

static void remove_unused_endpoints(struct gateway_handlers *h)
{
    for (struct endpoint **link = &h->endpoints, *e; (e = *link) != NULL;) {
        if (e->is_ready || e->running_n || e->waiting_n) {
            link = &e->next;
            continue;
        }
        *link = e->next;
        declared_version_unref(e->handler->version);
        mem_free(e->url);
        mem_free(e);
    }
}

void gateway_handlers_on_directory(struct gateway *g)
{
    const struct gateway_plan *plan = &g->directory->plan;

    for (struct endpoint *e = gateway_endpoints(g); e; e = e->next)
        e->is_ready = false;
    for (uint32_t i = 0; i < plan->instances_n; i++) {
        const struct declared_version *v =
            directory_find_version(g->directory, &plan->instances[i].version);

        for (uint32_t k = 0; v && plan->instances[i].ready && k < v->declared.handlers_n; k++)
            enable_endpoint(g->handlers, &plan->instances[i], &v->handlers[k]);
    }
    for (struct endpoint *e = gateway_endpoints(g); e; e = e->next)
        advance_line(g, e);
    remove_unused_endpoints(g->handlers);
}

/* ---- the loop ---- */

bool gateway_handlers_start(struct gateway *g)
{
    g->handlers = mem_alloc(sizeof(*g->handlers));
    g->handlers->group = http_group_new_in_epoll(g->epoll_fd, GATEWAY_SOURCE_HANDLERS);
    return g->handlers->group != NULL;
}

void gateway_handlers_on_ready(struct gateway *g, int fd, uint32_t events)
{
    http_group_on_ready(g->handlers->group, fd, events);
}

void gateway_handlers_run(struct gateway *g)
{
    struct http_response response;

    http_group_on_timer(g->handlers->group, clock_now_us());
    while (http_group_next(g->handlers->group, &response))
        on_response(g, &response);
}

kith_time gateway_handlers_deadline(const struct gateway *g)
{
    return http_group_deadline(g->handlers->group);
}
