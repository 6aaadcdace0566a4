/*
 * `kith functions serve`: serves the functions of a service by running a program for each call. It follows the NATS
 * micro service protocol: requests arrive on the function's subject, in a queue group; errors are in the headers
 * Nats-Service-Error and -Code; $SRV.PING, INFO and STATS describe the service.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/call_cache.h"
#include "addons/bus/rpc/call_route.h"
#include "addons/bus/rpc/daemon/bus_function_file.h"
#include "addons/bus/rpc/daemon/bus_program.h"
#include "addons/bus/rpc/daemon/bus_reply.h"
#include "addons/bus/rpc/daemon/shared_cache.h"
#include "addons/bus/rpc/function_payload.h"
#include "lib/base/mem.h"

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
#define DRAIN_US       (200 * KITH_MS)
#define RELOAD_US      KITH_SEC
#define BACKOFF_MAX_US (30 * KITH_SEC)

struct job {
    struct function_file *file; /* A reference, for `function`. */
    struct known_function *function;
    struct function_input input;
    char *reply;
    struct traceparent trace;
    kith_time started_us, next_heartbeat_us, deadline_us, timeout_us;
    bool has_range, queueable, running, timed_out;
    struct shared_entry entry;
    uint64_t lookup; /* The token of its pending lookup in the shared cache, or 0. */
    kith_time lookup_end_us;
    struct program program;
};

struct worker {
    struct nats *nats;
    struct function_file *file;
    kith_time reload_us;
    kith_time retry_us, backoff_us; /* Of denied subscriptions. */
    char id[ULID_TEXT_LEN + 1];
    char *const *argv;
    struct call_cache *cache;
    uint64_t last_lookup;
    kith_time lookups_resume_us;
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

static void send_error(struct worker *w, const char *reply, unsigned code, const char *why)
{
    w->failed++;
    bus_reply_error(w->nats, reply, code, /* word= */ NULL, why);
}

static void send_result(struct worker *w, const struct job *j, struct bytes result)
{
    if (bus_reply_result(w->nats, j->reply, &j->function->spec, j->has_range, result))
        w->succeeded++;
    else
        send_error(w, j->reply, 500, "its result is too large for a message");
}

static struct call_key cache_key_of(const struct job *j)
{
    return (struct call_key){&j->function->spec, j->input.arguments, buf_bytes(&j->input.text)};
}

static void job_deinit(struct job *j)
{
    function_file_unref(j->file);
    function_input_deinit(&j->input);
    mem_free(j->reply);
}

static void remove_job(struct worker *w, size_t i)
{
    struct job *j = &w->jobs[i];

    if (j->running) {
        program_deinit(&j->program);
        w->running--;
    }
    job_deinit(j);
    memmove(j, j + 1, (--w->jobs_n - i) * sizeof(*j));
}

/* ---- the shared cache ---- */

static bool is_shared(const struct job *j)
{
    return j->function->spec.pure && j->file->cache_secret.len;
}

static void start_lookup(struct worker *w, struct job *j)
{
    shared_cache_locate(&j->entry, j->file->service, j->file->cache_secret, cache_key_of(j));
    if (clock_now_us() < w->lookups_resume_us)
        return;
    j->lookup = ++w->last_lookup;
    j->lookup_end_us = clock_now_us() + SHARED_CACHE_LOOKUP_US;
    nats_post(w->nats, shared_cache_lookup(&j->entry), j->lookup);
}

static void on_lookup_reply(struct worker *w, uint64_t token, const struct nats_frame *f)
{
    for (size_t i = 0; i < w->jobs_n; i++) {
        if (w->jobs[i].lookup != token)
            continue;
        w->jobs[i].lookup = 0;
        if (!nats_frame_status(f)) {
            send_result(w, &w->jobs[i], f->payload);
            remove_job(w, i);
        }
        return;
    }
}

static void expire_lookup(struct worker *w, struct job *j, kith_time now_us)
{
    if (!j->lookup || now_us < j->lookup_end_us)
        return;
    j->lookup = 0;
    w->lookups_resume_us = now_us + SHARED_CACHE_PAUSE_US;
}

static void share_result(struct worker *w, const struct job *j, struct bytes result)
{
    struct nats_message m = shared_cache_store(&j->entry, result);

    if (nats_message_fits(w->nats, &m))
        nats_publish(w->nats, m);
}

/* ---- programs ---- */

extern char **environ;

static int start_job(struct worker *w, struct job *j)
{
    const struct function_spec *s = &j->function->spec;
    char ms[24];

    j->started_us = clock_now_us();
    if (j->queueable)
        j->deadline_us = j->started_us + j->timeout_us;
    snprintf(ms, sizeof(ms), "%" PRId64,
             clock_wall_us() / KITH_MS + (j->deadline_us - clock_now_us()) / KITH_MS);
    setenv("KITH_FUNCTION", (const char *)s->name.data, 1);
    setenv("KITH_FUNCTION_VERSION", (const char *)s->version.data, 1);
    setenv("KITH_CONTENT_TYPE",
           s->input_type.len ? (const char *)s->input_type.data : FUNCTION_JSON_TYPE, 1);
    setenv("KITH_DEADLINE", ms, 1);
    if (j->trace.s[0])
        setenv(TRACEPARENT_VARIABLE, j->trace.s, 1);
    else
        unsetenv(TRACEPARENT_VARIABLE);
    int r = program_start(&j->program, w->argv, environ, buf_bytes(&j->input.text));

    j->running = r == 0;
    w->running += j->running;
    return r;
}

static void start_waiting(struct worker *w)
{
    for (size_t i = 0; i < w->jobs_n && w->running < RUNNING_MAX; i++) {
        int r = w->jobs[i].running || w->jobs[i].lookup ? 0 : start_job(w, &w->jobs[i]);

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

static void respond_with_output(struct worker *w, const struct job *j)
{
    struct bytes result = buf_bytes(&j->program.output);
    struct buf why = {0};

    if (!function_result_read(&result, j->function, &why)) {
        send_error(w, j->reply, 500, buf_cstr(&why));
    } else {
        if (is_shared(j))
            share_result(w, j, result);
        send_result(w, j, result);
        if (j->function->spec.pure && j->file == w->file)
            call_cache_put(w->cache, cache_key_of(j), result, clock_now_us() - j->started_us);
    }
    buf_deinit(&why);
}

/* Sent immediately and then every second, so that the caller notices if this worker dies. */
static void send_heartbeat(struct worker *w, struct job *j, kith_time now_us)
{
    if (now_us < j->next_heartbeat_us)
        return;
    bus_reply_heartbeat(w->nats, j->reply, /* queued= */ !j->running);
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

        expire_lookup(w, j, now_us);
        if (!finished && !j->timed_out)
            send_heartbeat(w, j, now_us);

        if (stopping && j->queueable && !j->running) { /* It might not start before the shutdown. */
            bus_reply_not_run(w->nats, j->reply);
            finished = true;
        } else if (!finished && !j->timed_out && now_us >= j->deadline_us) {
            j->timed_out = true;
            send_error(w, j->reply, 504, "no answer in time");
            if (j->running)
                program_kill(&j->program);
            else
                finished = true;
        } else if (finished && !j->timed_out && status == 0 &&
                   j->program.output.len <= PROGRAM_OUTPUT_MAX) {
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

/* Returns 0, or an error code with the reason in *why. */
static unsigned read_call(struct job *j, const struct nats_frame *f, struct buf *why)
{
    struct bytes range = nats_frame_header(nats_frame_lines(f->headers), BUS_VERSION);

    if (!j->function) { /* The request was in transit when the functions changed. */
        buf_str(why, "the instance no longer has this version of the function: it was not run");
        return 503;
    }
    j->has_range = range.len > 0;
    if (version_range_match(range, j->function->version) == VERSION_IN_RANGE)
        return function_input_read(
            &j->input, j->function,
            nats_frame_header(nats_frame_lines(f->headers), BUS_CONTENT_TYPE), f->payload, why);
    buf_printf(why, "the instance has version " BYTES_FMT ", which is not in the range",
               BYTES_ARG(j->function->spec.version));
    return 412;
}

static struct known_function *find_by_subject(const struct function_book *book,
                                              struct bytes subject)
{
    struct known_function *found = function_book_find(book, subject);

    for (size_t i = 0; i < book->count && !found; i++) {
        if (call_route_serves(book->all[i], subject))
            found = book->all[i];
    }
    return found;
}

/* Returns false if the call has to be run. */
static bool respond_immediately(struct worker *w, struct job *j, const struct nats_frame *f)
{
    struct buf why = {0};
    struct bytes cached;
    unsigned code = read_call(j, f, &why);
    bool is_cached =
        !code && j->function->spec.pure && call_cache_get(w->cache, cache_key_of(j), &cached);

    if (!code && w->jobs_n == JOBS_MAX) {
        code = 503;
        buf_str(&why, "it is overloaded");
    }
    if (is_cached)
        send_result(w, j, cached);
    else if (code == 503 && j->queueable)
        bus_reply_not_run(w->nats, j->reply);
    else if (code)
        send_error(w, j->reply, code, buf_cstr(&why));
    buf_deinit(&why);
    return is_cached || code;
}

static void on_call(struct worker *w, const struct nats_frame *f)
{
    bool queueable = nats_frame_header(nats_frame_lines(f->headers), BUS_QUEUEABLE).len > 0;
    struct job j = {.file = function_file_ref(w->file),
                    .function = find_by_subject(&w->file->book, f->subject),
                    .reply = bytes_to_str(f->reply),
                    .trace = bus_trace_read(f),
                    .deadline_us = queueable ? KITH_NEVER : clock_now_us() + bus_call_timeout(f),
                    .timeout_us = bus_call_timeout(f),
                    .queueable = queueable};

    if (respond_immediately(w, &j, f)) {
        job_deinit(&j);
        return;
    }
    send_heartbeat(w, &j, clock_now_us()); /* Before anything can fail. */
    if (is_shared(&j))
        start_lookup(w, &j);
    w->jobs[w->jobs_n++] = j;
}

static json_t *list_endpoints(const struct worker *w)
{
    json_t *ret = json_array();

    for (size_t i = 0; i < w->file->book.count; i++) {
        const struct function_spec *s = &w->file->book.all[i]->spec;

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
        buf_printf(&subject, "$SRV.%s.%s.%s", verbs[i], w->file->service, w->id);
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
                                     w->file->service, "id", w->id, "version", "1.0.0", "metadata");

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
    uint64_t token;
    int r;

    while ((r = nats_next(w->nats, &f, 0)) == 0) {
        if (bytes_starts(f.subject, bytes_str("$SRV.")))
            on_discovery(w, &f);
        else if (nats_parse_token(w->nats, &f, &token))
            on_lookup_reply(w, token, &f);
        else if (f.reply.len)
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
        if (w->jobs[i].lookup)
            next_us = kith_time_min(next_us, w->jobs[i].lookup_end_us);
    }
    kith_time left_us = next_us - clock_now_us();

    poll(polls, n, left_us > 0 ? (int)(left_us / KITH_MS) + 1 : 0);
}

/* Cancels the previous subscriptions last, so that no call finds a subject without responders. */
static void subscribe_all(struct worker *w)
{
    unsigned count = 0;

    for (size_t i = 0; i < w->file->book.count; i++)
        count += bus_subscribe_function(w->nats, w->file->book.all[i]);
    nats_subscribe(w->nats, "$SRV.>", "");
    nats_unsubscribe(w->nats, count + 1);
}

/* Functions change without a restart. The server may learn of their permissions later than this worker. */
static void reload_functions(struct worker *w)
{
    struct function_file *changed = function_file_read(w->file);
    kith_time now_us = clock_now_us();

    w->reload_us = now_us + RELOAD_US;
    if (changed) {
        function_file_unref(w->file);
        w->file = changed;
        call_cache_retain(w->cache, &changed->book);
        w->retry_us = w->backoff_us = 0;
        subscribe_all(w);
    } else if (now_us >= w->retry_us && nats_take_subscription_denial(w->nats)) {
        if (!w->backoff_us)
            kith_progress("kith: the message bus does not permit all subjects yet; retrying");
        w->backoff_us = kith_time_min(w->backoff_us + RELOAD_US, BACKOFF_MAX_US);
        w->retry_us = now_us + w->backoff_us;
        subscribe_all(w);
    }
}

/* Returns KITH_DONE after SIGTERM, once all accepted calls are finished, or KITH_FAILED if the connection is lost. */
static int serve_connection(struct worker *w)
{
    kith_time end_us = KITH_NEVER;

    nats_ignore_denials(w->nats); /* One denied reply must not drop the other calls. */
    subscribe_all(w);
    for (;;) {
        if (stopping && end_us == KITH_NEVER) {
            nats_unsubscribe(w->nats, /* kept= */ 0);
            end_us = clock_now_us() + DRAIN_US; /* Requests in transit still arrive. */
        }
        if (!stopping && clock_now_us() >= w->reload_us)
            reload_functions(w);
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
    char cwd[PATH_MAX];

    if (getcwd(cwd, sizeof(cwd))) /* So that programs can call other functions. */
        setenv("KITH_MESSAGES", cwd, /* replace= */ 0);
    w->file = function_file_read(/* previous= */ NULL);
    if (!w->file)
        return kith_failed(
            FUNCTION_FILE_NAME
            " lists no functions: run this as the program of a service with `functions:`");
    setenv("KITH_MESSAGES_NAME", w->file->service, 1);
    return KITH_DONE;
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
    function_file_unref(w->file);
    mem_free(w);
    return status;
}
