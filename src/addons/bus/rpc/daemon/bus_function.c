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

#define AT_ONCE     32   /* Concurrent programs. */
#define JOBS        1024 /* Running and queued calls. */
#define CACHE_BYTES (32u << 20)
#define LONGEST_MS  110000 /* Servers permit a reply only within two minutes of the request. */
#define DRAIN_US    (200 * KITH_MS)

struct job {
    struct known_function *function;
    json_t *arguments;
    char *reply;
    struct traceparent trace;
    kith_time tell_us, until_us, span_us;
    bool patient, runs, late;
    struct program program;
};

struct worker {
    struct nats *nats;
    struct function_book book;
    const char *service;
    char id[ULID_TEXT_LEN + 1];
    char *const *argv;
    struct call_cache *cache;
    struct job jobs[JOBS]; /* In order of arrival. */
    size_t jobs_n, running;
    uint64_t answered, failed;
};

static volatile sig_atomic_t told_to_end;

static void end(int signal)
{
    (void)signal;
    told_to_end = 1;
}

/* ---- responses ---- */

static void answer(struct worker *w, const char *reply, struct bytes text)
{
    /* Any header distinguishes a result from a stream's acknowledgement: see caller_is_receipt(). */
    const char *mark = bytes_starts(text, bytes_str("{\"stream\"")) ? "Kith-Result: true\r\n" : "";

    w->answered++;
    nats_say(w->nats, (struct nats_message){.subject = bytes_str(reply),
                                            .headers = bytes_str(mark),
                                            .payload = text});
}

static void refuse(struct worker *w, const char *reply, unsigned code, const char *why)
{
    struct buf headers = {0};

    buf_printf(&headers, "Nats-Service-Error-Code: %u\r\nNats-Service-Error: ", code);
    for (; *why; why++)
        buf_byte(&headers, *why == '\r' || *why == '\n' ? ' ' : (uint8_t)*why);
    buf_str(&headers, "\r\n");
    w->failed++;
    nats_say(w->nats,
             (struct nats_message){.subject = bytes_str(reply), .headers = buf_bytes(&headers)});
    buf_deinit(&headers);
}

static void hand_back(struct worker *w, const char *reply)
{
    nats_say(w->nats, (struct nats_message){.subject = bytes_str(reply),
                                            .headers = bytes_str(BUS_NOT_RUN ": true\r\n")});
}

static void forget(struct worker *w, size_t i)
{
    struct job *j = &w->jobs[i];

    if (j->runs) {
        program_deinit(&j->program);
        w->running--;
    }
    json_decref(j->arguments);
    mem_free(j->reply);
    memmove(j, j + 1, (--w->jobs_n - i) * sizeof(*j));
}

/* ---- programs ---- */

extern char **environ;

static int start(struct worker *w, struct job *j)
{
    struct buf text = {0};
    char name[FUNCTION_SPEC_NAME_MAX + 1], ms[24];

    if (j->patient)
        j->until_us = clock_now_us() + j->span_us;
    snprintf(name, sizeof(name), BYTES_FMT, BYTES_ARG(j->function->spec.name));
    snprintf(ms, sizeof(ms), "%" PRId64,
             clock_wall_us() / KITH_MS + (j->until_us - clock_now_us()) / KITH_MS);
    setenv("KITH_FUNCTION", name, 1);
    setenv("KITH_DEADLINE", ms, 1);
    if (j->trace.s[0])
        setenv(TRACEPARENT_VARIABLE, j->trace.s, 1);
    else
        unsetenv(TRACEPARENT_VARIABLE);
    json_exact_write(&text, j->arguments, JSON_COMPACT);
    int r = program_start(&j->program, w->argv, environ, buf_bytes(&text));

    buf_deinit(&text);
    j->runs = r == 0;
    w->running += j->runs;
    return r;
}

static void start_waiting(struct worker *w)
{
    for (size_t i = 0; i < w->jobs_n && w->running < AT_ONCE; i++) {
        int r = w->jobs[i].runs ? 0 : start(w, &w->jobs[i]);

        if (r) {
            struct buf why = {0};

            buf_printf(&why, "cannot run %s: %s", w->argv[0], strerror(r));
            refuse(w, w->jobs[i].reply, 500, buf_cstr(&why));
            kith_tell("%s", buf_cstr(&why));
            buf_deinit(&why);
            forget(w, i--);
        }
    }
}

static struct bytes trimmed(struct bytes text)
{
    while (text.len && text.data[text.len - 1] <= ' ')
        text.len--;
    return text;
}

static void give_result(struct worker *w, const struct job *j)
{
    struct bytes said = trimmed(buf_bytes(&j->program.output));
    struct bytes text = said.len ? said : bytes_str("null"); /* No output means null. */
    json_error_t error;
    json_t *result = json_exact_read(text, 0, &error);
    const struct function_spec *s = &j->function->spec;
    struct buf why = {0};

    if (!result) {
        buf_printf(&why, "its result is not JSON: %s", error.text);
    } else if (!function_gives(j->function, result, &why)) {
        char *of = mem_str(buf_cstr(&why));

        buf_reset(&why);
        buf_printf(&why, "its result does not match its schema: %s", of);
        mem_free(of);
    }
    if (why.len) {
        refuse(w, j->reply, 500, buf_cstr(&why));
    } else {
        answer(w, j->reply, text);
        if (s->pure)
            call_cache_put(w->cache, (const char *)s->name.data, (const char *)s->version.data,
                           j->arguments, text);
    }
    json_decref(result);
    buf_deinit(&why);
}

/* Sent immediately and then every second, so that the caller notices if this worker dies. */
static void tell(struct worker *w, struct job *j, kith_time now_us)
{
    struct buf to = {0};

    if (now_us < j->tell_us)
        return;
    buf_printf(&to, BUS_ALIVE "%s", j->reply);
    nats_say(w->nats, (struct nats_message){.subject = buf_bytes(&to),
                                            .payload = bytes_str(j->runs ? "" : BUS_WAITS)});
    buf_deinit(&to);
    j->tell_us = now_us + KITH_SEC;
}

/* Responds to finished jobs, kills those that timed out, and starts queued ones. */
static void go_on(struct worker *w)
{
    kith_time now_us = clock_now_us();

    for (size_t i = 0; i < w->jobs_n; i++) {
        struct job *j = &w->jobs[i];
        int status = 0;
        bool over = j->runs && program_go_on(&j->program, &status);

        if (!over && !j->late)
            tell(w, j, now_us);

        if (told_to_end && j->patient && !j->runs) { /* It might not start before the shutdown. */
            hand_back(w, j->reply);
            over = true;
        } else if (!over && !j->late && now_us >= j->until_us) {
            j->late = true;
            refuse(w, j->reply, 504, "no answer in time");
            if (j->runs)
                program_kill(&j->program);
            else
                over = true;
        } else if (over && !j->late && status == 0) {
            give_result(w, j);
        } else if (over && !j->late) {
            struct buf why = {0};

            program_why(&j->program, status, &why);
            refuse(w, j->reply, 500, buf_cstr(&why));
            buf_deinit(&why);
        }
        if (over)
            forget(w, i--);
    }
    start_waiting(w);
}

/* ---- requests ---- */

static kith_time span_us_of(const struct nats_frame *f)
{
    uint64_t ms;
    struct bytes says = nats_frame_header(nats_frame_lines(f->headers), BUS_TIMEOUT);

    if (!says.len || !nats_number_read(&ms, says))
        ms = BUS_USUAL_MS;
    return (kith_time)(ms < LONGEST_MS ? ms : LONGEST_MS) * KITH_MS;
}

static void take_call(struct worker *w, const struct nats_frame *f)
{
    struct known_function *function = function_book_find(&w->book, f->subject);
    struct bytes text = trimmed(f->payload), known = {0};
    char *reply = bytes_to_str(f->reply);
    bool patient = nats_frame_header(nats_frame_lines(f->headers), BUS_PATIENT).len > 0;
    struct buf why = {0};
    json_error_t error;
    json_t *arguments = text.len ? json_exact_read(text, 0, &error) : json_object();

    if (!arguments)
        buf_printf(&why, "the arguments are not JSON: %s", error.text);
    else
        function_takes(function, arguments, &why);
    if (!why.len && function->spec.pure)
        known = call_cache_get(w->cache, (const char *)function->spec.name.data,
                               (const char *)function->spec.version.data, arguments);
    if (why.len || known.len || w->jobs_n == JOBS) {
        if (known.len)
            answer(w, reply, known);
        else if (patient && !why.len)
            hand_back(w, reply);
        else
            refuse(w, reply, why.len ? 400 : 503, why.len ? buf_cstr(&why) : "it is overloaded");
        json_decref(arguments);
        mem_free(reply);
    } else {
        w->jobs[w->jobs_n++] =
            (struct job){.function = function,
                         .arguments = arguments,
                         .reply = reply,
                         .trace = bus_trace_read(f),
                         .until_us = patient ? KITH_NEVER : clock_now_us() + span_us_of(f),
                         .span_us = span_us_of(f),
                         .patient = patient};
        tell(w, &w->jobs[w->jobs_n - 1], clock_now_us()); /* Before anything can fail. */
    }
    buf_deinit(&why);
}

static json_t *endpoints(const struct worker *w)
{
    json_t *ret = json_array();

    for (size_t i = 0; i < w->book.count; i++) {
        const struct function_spec *s = &w->book.all[i]->spec;

        json_array_append_new(ret, json_pack("{s:s, s:s, s:s, s:{s:s, s:s, s:s, s:s, s:s}}", "name",
                                             s->name.data, "subject", s->name.data, "queue_group",
                                             BUS_GROUP, "metadata", "version", s->version.data,
                                             "about", s->about.data, "input", s->input.data,
                                             "output", s->output.data, "effect",
                                             s->pure         ? "pure"
                                             : s->idempotent ? "idempotent"
                                                             : "once"));
    }
    return ret;
}

/* $SRV.PING, $SRV.PING.SERVICE or $SRV.PING.SERVICE.ID; INFO and STATS likewise. */
static void tell_of_itself(struct worker *w, const struct nats_frame *f)
{
    static const char *const verbs[] = {"PING", "INFO", "STATS"};
    static const char *const types[] = {"ping", "info", "stats"};
    struct buf whole = {0}, type = {0};
    bool meant = false;
    size_t verb = 0;

    for (size_t i = 0; i < 3 && !meant; i++) {
        buf_reset(&whole);
        buf_printf(&whole, "$SRV.%s.%s.%s", verbs[i], w->service, w->id);
        struct bytes full = buf_bytes(&whole);

        meant = bytes_starts(full, f->subject) &&
                (f->subject.len == full.len || full.data[f->subject.len] == '.') &&
                f->subject.len >= 5 + strlen(verbs[i]);
        verb = i;
    }
    if (meant && f->reply.len) {
        char *reply = bytes_to_str(f->reply);

        buf_printf(&type, "io.nats.micro.v1.%s_response", types[verb]);
        json_t *says = json_pack("{s:s, s:s, s:s, s:s, s:{}}", "type", buf_cstr(&type), "name",
                                 w->service, "id", w->id, "version", "1.0.0", "metadata");

        if (verb > 0)
            json_object_set_new(says, "endpoints", endpoints(w));
        if (verb == 2) {
            json_object_set_new(says, "num_requests",
                                json_integer((json_int_t)w->answered + (json_int_t)w->failed));
            json_object_set_new(says, "num_errors", json_integer((json_int_t)w->failed));
        }
        char *text = json_dumps(says, JSON_COMPACT);

        nats_say(w->nats,
                 (struct nats_message){.subject = bytes_str(reply), .payload = bytes_str(text)});
        free(text);
        json_decref(says);
        mem_free(reply);
    }
    buf_deinit(&whole);
    buf_deinit(&type);
}

/* Handles all received messages. */
static int take_all(struct worker *w)
{
    struct nats_frame f;
    int r;

    while ((r = nats_next(w->nats, &f, 0)) == 0) {
        if (bytes_starts(f.subject, bytes_str("$SRV.")))
            tell_of_itself(w, &f);
        else if (f.reply.len && function_book_find(&w->book, f.subject))
            take_call(w, &f);
    }
    return r;
}

/* ---- the loop ---- */

static void wait_for_something(const struct worker *w)
{
    struct pollfd polls[AT_ONCE * PROGRAM_POLLS + 1];
    kith_time next_us = clock_now_us() + KITH_SEC;
    size_t n = 0;

    polls[n++] = nats_poll(w->nats);
    for (size_t i = 0; i < w->jobs_n; i++) {
        if (w->jobs[i].runs)
            n += program_polls(&w->jobs[i].program, &polls[n]);
        if (!w->jobs[i].late)
            next_us = kith_time_min(next_us, w->jobs[i].until_us);
        if (!w->jobs[i].late)
            next_us = kith_time_min(next_us, w->jobs[i].tell_us);
    }
    kith_time left_us = next_us - clock_now_us();

    poll(polls, n, left_us > 0 ? (int)(left_us / KITH_MS) + 1 : 0);
}

static void subscribe(struct worker *w)
{
    for (size_t i = 0; i < w->book.count; i++)
        nats_subscribe(w->nats, (const char *)w->book.all[i]->spec.name.data, BUS_GROUP);
    nats_subscribe(w->nats, "$SRV.>", "");
}

/* Returns KITH_DONE after SIGTERM, once all accepted calls are finished, or KITH_FAILED if the connection is lost. */
static int serve(struct worker *w)
{
    kith_time end_us = KITH_NEVER;

    nats_bear_refusals(w->nats); /* One denied reply must not drop the other calls. */
    subscribe(w);
    for (;;) {
        if (told_to_end && end_us == KITH_NEVER) {
            nats_unsubscribe(w->nats);
            end_us = clock_now_us() + DRAIN_US; /* Requests in transit still arrive. */
        }
        go_on(w);
        if (take_all(w) == NATS_LOST || nats_watch(w->nats) == NATS_LOST)
            return KITH_FAILED;
        start_waiting(w);
        if (!w->jobs_n && clock_now_us() >= end_us && nats_poll(w->nats).events == POLLIN)
            return KITH_DONE;
        wait_for_something(w);
    }
}

/* Aborts all jobs: a reply is permitted only on the connection that received the request. */
static void drop_all(struct worker *w)
{
    int status;

    while (w->jobs_n) {
        struct job *j = &w->jobs[0];

        if (j->runs)
            program_kill(&j->program);
        while (j->runs && !program_go_on(&j->program, &status))
            ask_pause();
        forget(w, 0);
    }
}

static int learn(struct worker *w)
{
    const char *folder = getenv("KITH_MESSAGES");
    struct buf path = {0}, text = {0};
    char here[PATH_MAX];

    if (!folder && getcwd(here, sizeof(here)))
        setenv("KITH_MESSAGES", here, 1); /* So that programs can call other functions. */
    buf_printf(&path, "%s/functions.json", folder ? folder : ".");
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
    struct ulid id = ask_fresh_id();
    int status = learn(w);

    snprintf(w->id, sizeof(w->id), "%s", ulid_text(&id).s);
    w->argv = argv;
    w->cache = call_cache_new(CACHE_BYTES);
    signal(SIGTERM, end);
    signal(SIGPIPE, SIG_IGN);
    for (unsigned turn = 0;
         status == KITH_DONE && (status = bus_open_roaming(&b, conn, turn)) == KITH_DONE; turn++) {
        w->nats = b.nats;
        int ended = serve(w);

        if (ended)
            kith_tell("kith: the message bus: %s", nats_why(w->nats));
        drop_all(w);
        bus_close(&b);
        if (ended == KITH_DONE)
            break;
    }
    call_cache_free(w->cache);
    function_book_deinit(&w->book);
    mem_free(w);
    return status;
}
