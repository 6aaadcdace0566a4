/*
 * `kith functions serve`: serves the functions of a service by running a program for each call. It follows the NATS
 * micro service protocol: requests arrive on the function's subject, in a queue group; errors are in the headers
 * Nats-Service-Error and -Code; $SRV.PING, INFO and STATS describe the service.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/call_cache.h"
#include "addons/bus/rpc/daemon/bus_program.h"
#include "addons/bus/rpc/function_book.h"
#include "core/control/services/bus.h" /* BUS_ALIVE */
#include "lib/base/mem.h"
#include "lib/jsonschema/json_exact.h"
#include "lib/os/file.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RUNNING_MAX    32   /* Concurrent programs. */
#define JOBS_MAX       1024 /* Running and queued calls. */
#define CACHE_BYTES    (32u << 20)
#define TIMEOUT_MAX_MS 110000 /* Servers permit a reply only within two minutes of the request. */
#define DRAIN_US       (200 * KITH_MS)

struct job {
    struct known_function *function;
    json_t *arguments;
    char *reply;
    struct traceparent trace;
    kith_time next_heartbeat_us, deadline_us, timeout_us;
    bool queueable, running, timed_out;
    struct program program;
};

struct worker {
    struct nats *nats;
    struct function_book book;
    const char *service;
    char id[ULID_TEXT_LEN + 1];
    char *const *argv;
    struct call_cache *cache;
    struct job jobs[JOBS_MAX]; /* In order of arrival. */
    size_t jobs_n, running;
    uint64_t succeeded, failed;
};

static volatile sig_atomic_t stopping;

static void on_sigterm(int signal)
{
    (void)signal;
    stopping = 1;
}

/* ---- responses ---- */

static void send_result(struct worker *w, const char *reply, struct bytes text)
{
    /* Any header distinguishes a result from a stream's acknowledgement: see caller_is_stream_ack(). */
    const char *header =
        bytes_starts(text, bytes_str("{\"stream\"")) ? "Kith-Result: true\r\n" : "";

    w->succeeded++;
    nats_publish(w->nats, (struct nats_message){.subject = bytes_str(reply),
                                                .headers = bytes_str(header),
                                                .payload = text});
}

static void send_error(struct worker *w, const char *reply, unsigned code, const char *why)
{
    struct buf headers = {0};

    buf_printf(&headers, "Nats-Service-Error-Code: %u\r\nNats-Service-Error: ", code);
    for (; *why; why++)
        buf_byte(&headers, *why == '\r' || *why == '\n' ? ' ' : (uint8_t)*why);
    buf_str(&headers, "\r\n");
    w->failed++;
    nats_publish(w->nats, (struct nats_message){.subject = bytes_str(reply),
                                                .headers = buf_bytes(&headers)});
    buf_deinit(&headers);
}

static void send_not_run(struct worker *w, const char *reply)
{
    nats_publish(w->nats, (struct nats_message){.subject = bytes_str(reply),
                                                .headers = bytes_str(BUS_NOT_RUN ": true\r\n")});
}

static void remove_job(struct worker *w, size_t i)
{
    struct job *j = &w->jobs[i];

    if (j->running) {
        program_deinit(&j->program);
        w->running--;
    }
    json_decref(j->arguments);
    mem_free(j->reply);
    memmove(j, j + 1, (--w->jobs_n - i) * sizeof(*j));
}

/* ---- programs ---- */

extern char **environ;

static int start_job(struct worker *w, struct job *j)
{
    struct buf text = {0};
    char name[FUNCTION_SPEC_NAME_MAX + 1], ms[24];

    if (j->queueable)
        j->deadline_us = clock_now_us() + j->timeout_us;
    snprintf(name, sizeof(name), BYTES_FMT, BYTES_ARG(j->function->spec.name));
    snprintf(ms, sizeof(ms), "%" PRId64,
             clock_wall_us() / KITH_MS + (j->deadline_us - clock_now_us()) / KITH_MS);
    setenv("KITH_FUNCTION", name, 1);
    setenv("KITH_DEADLINE", ms, 1);
    if (j->trace.s[0])
        setenv(TRACEPARENT_VARIABLE, j->trace.s, 1);
    else
        unsetenv(TRACEPARENT_VARIABLE);
    json_exact_write(&text, j->arguments, JSON_COMPACT);
    int r = program_start(&j->program, w->argv, environ, buf_bytes(&text));

    buf_deinit(&text);
    j->running = r == 0;
    w->running += j->running;
    return r;
}

static void start_waiting(struct worker *w)
{
    for (size_t i = 0; i < w->jobs_n && w->running < RUNNING_MAX; i++) {
        int r = w->jobs[i].running ? 0 : start_job(w, &w->jobs[i]);

        if (r) {
            struct buf why = {0};

            buf_printf(&why, "cannot run %s: %s", w->argv[0], strerror(r));
            send_error(w, w->jobs[i].reply, 500, buf_cstr(&why));
            kith_progress("%s", buf_cstr(&why));
            buf_deinit(&why);
            remove_job(w, i--);
        }
    }
}

static struct bytes trim_end(struct bytes text)
{
    while (text.len && text.data[text.len - 1] <= ' ')
        text.len--;
    return text;
}

static void respond_with_output(struct worker *w, const struct job *j)
{
    struct bytes output = trim_end(buf_bytes(&j->program.output));
    struct bytes text = output.len ? output : bytes_str("null"); /* No output means null. */
    json_error_t error;
    json_t *result = json_exact_read(text, 0, &error);
    const struct function_spec *s = &j->function->spec;
    struct buf why = {0};

    if (!result) {
        buf_printf(&why, "its result is not JSON: %s", error.text);
    } else if (!function_check_output(j->function, result, &why)) {
        char *detail = mem_str(buf_cstr(&why));

        buf_reset(&why);
        buf_printf(&why, "its result does not match its schema: %s", detail);
        mem_free(detail);
    }
    if (why.len) {
        send_error(w, j->reply, 500, buf_cstr(&why));
    } else {
        send_result(w, j->reply, text);
        if (s->pure)
            call_cache_put(w->cache, (const char *)s->name.data, (const char *)s->version.data,
                           j->arguments, text);
    }
    json_decref(result);
    buf_deinit(&why);
}

/* Sent immediately and then every second, so that the caller notices if this worker dies. */
static void send_heartbeat(struct worker *w, struct job *j, kith_time now_us)
{
    struct buf to = {0};

    if (now_us < j->next_heartbeat_us)
        return;
    buf_printf(&to, BUS_ALIVE "%s", j->reply);
    nats_publish(w->nats, (struct nats_message){.subject = buf_bytes(&to),
                                                .payload = bytes_str(j->running ? "" : BUS_WAITS)});
    buf_deinit(&to);
    j->next_heartbeat_us = now_us + KITH_SEC;
}

/* Responds to finished jobs, kills those that timed out, and starts queued ones. */
static void advance_jobs(struct worker *w)
{
    kith_time now_us = clock_now_us();

    for (size_t i = 0; i < w->jobs_n; i++) {
        struct job *j = &w->jobs[i];
        int status = 0;
        bool finished = j->running && program_advance(&j->program, &status);

        if (!finished && !j->timed_out)
            send_heartbeat(w, j, now_us);

        if (stopping && j->queueable && !j->running) { /* It might not start before the shutdown. */
            send_not_run(w, j->reply);
            finished = true;
        } else if (!finished && !j->timed_out && now_us >= j->deadline_us) {
            j->timed_out = true;
            send_error(w, j->reply, 504, "no answer in time");
            if (j->running)
                program_kill(&j->program);
            else
                finished = true;
        } else if (finished && !j->timed_out && status == 0) {
            respond_with_output(w, j);
        } else if (finished && !j->timed_out) {
            struct buf why = {0};

            program_describe_failure(&j->program, status, &why);
            send_error(w, j->reply, 500, buf_cstr(&why));
            buf_deinit(&why);
        }
        if (finished)
            remove_job(w, i--);
    }
    start_waiting(w);
}

/* ---- requests ---- */

static kith_time timeout_of(const struct nats_frame *f)
{
    uint64_t ms;
    struct bytes header = nats_frame_header(nats_frame_lines(f->headers), BUS_TIMEOUT);

    if (!header.len || !nats_number_read(&ms, header))
        ms = BUS_DEFAULT_TIMEOUT_MS;
    return (kith_time)(ms < TIMEOUT_MAX_MS ? ms : TIMEOUT_MAX_MS) * KITH_MS;
}

static void on_call(struct worker *w, const struct nats_frame *f)
{
    struct known_function *function = function_book_find(&w->book, f->subject);
    struct bytes text = trim_end(f->payload), cached = {0};
    char *reply = bytes_to_str(f->reply);
    bool queueable = nats_frame_header(nats_frame_lines(f->headers), BUS_QUEUEABLE).len > 0;
    struct buf why = {0};
    json_error_t error;
    json_t *arguments = text.len ? json_exact_read(text, 0, &error) : json_object();

    if (!arguments)
        buf_printf(&why, "the arguments are not JSON: %s", error.text);
    else
        function_check_input(function, arguments, &why);
    if (!why.len && function->spec.pure)
        cached = call_cache_get(w->cache, (const char *)function->spec.name.data,
                                (const char *)function->spec.version.data, arguments);
    if (why.len || cached.len || w->jobs_n == JOBS_MAX) {
        if (cached.len)
            send_result(w, reply, cached);
        else if (queueable && !why.len)
            send_not_run(w, reply);
        else
            send_error(w, reply, why.len ? 400 : 503,
                       why.len ? buf_cstr(&why) : "it is overloaded");
        json_decref(arguments);
        mem_free(reply);
    } else {
        w->jobs[w->jobs_n++] =
            (struct job){.function = function,
                         .arguments = arguments,
                         .reply = reply,
                         .trace = bus_trace_read(f),
                         .deadline_us = queueable ? KITH_NEVER : clock_now_us() + timeout_of(f),
                         .timeout_us = timeout_of(f),
                         .queueable = queueable};
        send_heartbeat(w, &w->jobs[w->jobs_n - 1], clock_now_us()); /* Before anything can fail. */
    }
    buf_deinit(&why);
}

static json_t *list_endpoints(const struct worker *w)
{
    json_t *ret = json_array();

    for (size_t i = 0; i < w->book.count; i++) {
        const struct function_spec *s = &w->book.all[i]->spec;

        json_array_append_new(ret, json_pack("{s:s, s:s, s:s, s:{s:s, s:s, s:s, s:s, s:s}}", "name",
                                             s->name.data, "subject", s->name.data, "queue_group",
                                             BUS_GROUP, "metadata", "version", s->version.data,
                                             "about", s->description.data, "input", s->input.data,
                                             "output", s->output.data, "effect",
                                             s->pure         ? "pure"
                                             : s->idempotent ? "idempotent"
                                                             : "once"));
    }
    return ret;
}

/* $SRV.PING, $SRV.PING.SERVICE or $SRV.PING.SERVICE.ID; INFO and STATS likewise. */
static void on_discovery(struct worker *w, const struct nats_frame *f)
{
    static const char *const verbs[] = {"PING", "INFO", "STATS"};
    static const char *const types[] = {"ping", "info", "stats"};
    struct buf subject = {0}, type = {0};
    bool matches = false;
    size_t verb = 0;

    for (size_t i = 0; i < 3 && !matches; i++) {
        buf_reset(&subject);
        buf_printf(&subject, "$SRV.%s.%s.%s", verbs[i], w->service, w->id);
        struct bytes full = buf_bytes(&subject);

        matches = bytes_starts(full, f->subject) &&
                  (f->subject.len == full.len || full.data[f->subject.len] == '.') &&
                  f->subject.len >= 5 + strlen(verbs[i]);
        verb = i;
    }
    if (matches && f->reply.len) {
        char *reply = bytes_to_str(f->reply);

        buf_printf(&type, "io.nats.micro.v1.%s_response", types[verb]);
        json_t *response = json_pack("{s:s, s:s, s:s, s:s, s:{}}", "type", buf_cstr(&type), "name",
                                     w->service, "id", w->id, "version", "1.0.0", "metadata");

        if (verb > 0)
            json_object_set_new(response, "endpoints", list_endpoints(w));
        if (verb == 2) {
            json_object_set_new(response, "num_requests",
                                json_integer((json_int_t)w->succeeded + (json_int_t)w->failed));
            json_object_set_new(response, "num_errors", json_integer((json_int_t)w->failed));
        }
        char *text = json_dumps(response, JSON_COMPACT);

        nats_publish(w->nats, (struct nats_message){.subject = bytes_str(reply),
                                                    .payload = bytes_str(text)});
        free(text);
        json_decref(response);
        mem_free(reply);
    }
    buf_deinit(&subject);
    buf_deinit(&type);
}

/* Handles all received messages. */
static int receive_all(struct worker *w)
{
    struct nats_frame f;
    int r;

    while ((r = nats_next(w->nats, &f, 0)) == 0) {
        if (bytes_starts(f.subject, bytes_str("$SRV.")))
            on_discovery(w, &f);
        else if (f.reply.len && function_book_find(&w->book, f.subject))
            on_call(w, &f);
    }
    return r;
}

/* ---- the loop ---- */

static void wait_for_events(const struct worker *w)
{
    struct pollfd polls[RUNNING_MAX * PROGRAM_POLLS + 1];
    kith_time next_us = clock_now_us() + KITH_SEC;
    size_t n = 0;

    polls[n++] = nats_pollfd(w->nats);
    for (size_t i = 0; i < w->jobs_n; i++) {
        if (w->jobs[i].running)
            n += program_fill_pollfds(&w->jobs[i].program, &polls[n]);
        if (!w->jobs[i].timed_out)
            next_us = kith_time_min(next_us, w->jobs[i].deadline_us);
        if (!w->jobs[i].timed_out)
            next_us = kith_time_min(next_us, w->jobs[i].next_heartbeat_us);
    }
    kith_time left_us = next_us - clock_now_us();

    poll(polls, n, left_us > 0 ? (int)(left_us / KITH_MS) + 1 : 0);
}

static void subscribe_all(struct worker *w)
{
    for (size_t i = 0; i < w->book.count; i++)
        nats_subscribe(w->nats, (const char *)w->book.all[i]->spec.name.data, BUS_GROUP);
    nats_subscribe(w->nats, "$SRV.>", "");
}

/* Returns KITH_DONE after SIGTERM, once all accepted calls are finished, or KITH_FAILED if the connection is lost. */
static int serve_connection(struct worker *w)
{
    kith_time end_us = KITH_NEVER;

    nats_ignore_publish_denials(w->nats); /* One denied reply must not drop the other calls. */
    subscribe_all(w);
    for (;;) {
        if (stopping && end_us == KITH_NEVER) {
            nats_unsubscribe(w->nats);
            end_us = clock_now_us() + DRAIN_US; /* Requests in transit still arrive. */
        }
        advance_jobs(w);
        if (receive_all(w) == NATS_LOST || nats_keepalive(w->nats) == NATS_LOST)
            return KITH_FAILED;
        start_waiting(w);
        if (!w->jobs_n && clock_now_us() >= end_us && nats_pollfd(w->nats).events == POLLIN)
            return KITH_DONE;
        wait_for_events(w);
    }
}

/* Aborts all jobs: a reply is permitted only on the connection that received the request. */
static void abort_all_jobs(struct worker *w)
{
    int status;

    while (w->jobs_n) {
        struct job *j = &w->jobs[0];

        if (j->running)
            program_kill(&j->program);
        while (j->running && !program_advance(&j->program, &status))
            connection_pause();
        remove_job(w, 0);
    }
}

static int load_functions(struct worker *w)
{
    const char *dir = getenv("KITH_MESSAGES");
    struct buf path = {0}, text = {0};
    char cwd[PATH_MAX];

    if (!dir && getcwd(cwd, sizeof(cwd)))
        setenv("KITH_MESSAGES", cwd, 1); /* So that programs can call other functions. */
    buf_printf(&path, "%s/functions.json", dir ? dir : ".");
    int r = file_read(&text, buf_cstr(&path), 1 << 20);
    bool good = r == 0 && function_book_read(&w->book, buf_bytes(&text), &w->service);

    if (good)
        setenv("KITH_MESSAGES_NAME", w->service, 1);
    int status =
        good ? KITH_DONE
             : kith_failed(
                   "%s lists no functions: run this as the program of a service with `functions:`",
                   buf_cstr(&path));

    buf_deinit(&path);
    buf_deinit(&text);
    return status;
}

int bus_function_serve(struct connection *conn, char *const *argv)
{
    struct worker *w = mem_alloc(sizeof(*w)); /* too large for the stack */
    struct bus_link b = {0};
    struct ulid id = connection_new_id();
    int status = load_functions(w);

    snprintf(w->id, sizeof(w->id), "%s", ulid_text(&id).s);
    w->argv = argv;
    w->cache = call_cache_new(CACHE_BYTES);
    signal(SIGTERM, on_sigterm);
    signal(SIGPIPE, SIG_IGN);
    for (unsigned attempt = 0;
         status == KITH_DONE && (status = bus_open_roaming(&b, conn, attempt)) == KITH_DONE;
         attempt++) {
        w->nats = b.nats;
        int ended = serve_connection(w);

        if (ended)
            kith_progress("kith: the message bus: %s", nats_why(w->nats));
        abort_all_jobs(w);
        bus_close(&b);
        if (ended == KITH_DONE)
            break;
    }
    call_cache_free(w->cache);
    function_book_deinit(&w->book);
    mem_free(w);
    return status;
}
