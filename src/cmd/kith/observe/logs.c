/* `kith logs` and `kith events`. */
#include "client/admin/log_printer.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"

#include <string.h>

/* A --tail up to this was probably meant as lines, as in Docker. */
#define LIKELY_LINES_MAX 1000

/* ---- logs ---- */

/* Selects the services in the arguments, or by default all services of the chosen stack. */
static int select_services(struct kith *k, struct log_options *o, struct arena *mem)
{
    int status = KITH_DONE;
    const struct stack_info *stack = k->args.words_n ? NULL : stacks_require(k, NULL, &status);

    o->words = k->args.words;
    o->words_n = (uint32_t)k->args.words_n;
    if (!stack)
        return status;
    const char **names = arena_array(mem, stack->services_n, sizeof(*names));

    for (; o->words_n < stack->services_n; o->words_n++)
        names[o->words_n] = arena_str(mem, stack->services[o->words_n].service);
    o->words = names;
    return o->words_n ? KITH_DONE : kith_failed("the stack has no services");
}

static int read_flags(struct kith *k, struct log_options *o)
{
    const struct args *a = &k->args;
    const char *stream = a->text[FLAG_STREAM];

    o->stack = bytes_str(args_has(a, FLAG_STACK) ? a->text[FLAG_STACK] : "");
    o->follows = args_has(a, FLAG_FOLLOW);
    o->timestamps = args_has(a, FLAG_TIMESTAMPS);
    o->as_json = a->format == VIEW_JSON;
    o->query.grep = bytes_str(args_has(a, FLAG_GREP) ? a->text[FLAG_GREP] : "");
    o->query.until_ms = args_time_ms(a, FLAG_UNTIL);
    o->since_ms = args_time_ms(a, FLAG_SINCE);
    o->all = args_has(a, FLAG_ALL);
    o->has_lines = args_has(a, FLAG_LIMIT);
    o->lines = (uint64_t)a->number[FLAG_LIMIT];
    o->has_tail = args_has(a, FLAG_TAIL);
    o->tail_bytes = (uint32_t)a->number[FLAG_TAIL];
    if (stream && strcmp(stream, "stdout") != 0 && strcmp(stream, "stderr") != 0)
        return kith_usage(k, "--stream %s: expected stdout or stderr", stream);
    if (stream)
        o->query.stream = strcmp(stream, "stdout") == 0 ? LOG_STREAM_STDOUT : LOG_STREAM_STDERR;
    if (!o->as_json && a->format != VIEW_TABLE && a->format != VIEW_WIDE)
        return kith_usage(k, "logs are printed as text or with -o json");
    if (o->query.until_ms && o->follows)
        return kith_usage(k, "--until and --follow exclude each other");
    if (o->query.until_ms && o->query.until_ms < o->since_ms)
        return kith_usage(k, "--until is earlier than --since");
    if (o->has_tail && (o->has_lines || o->since_ms))
        kith_progress("warning: --tail counts bytes, and has no effect with -n or --since");
    else if (a->number[FLAG_TAIL] > 0 && a->number[FLAG_TAIL] <= LIKELY_LINES_MAX)
        kith_progress("note: --tail counts bytes; -n %lld shows so many lines",
                      (long long)a->number[FLAG_TAIL]);
    return KITH_DONE;
}

static int flush_output(void *k)
{
    return kith_print(k);
}

int kith_logs(struct kith *k)
{
    struct log_options options = {0};
    struct arena mem = {0};
    int status = read_flags(k, &options);

    if (status == KITH_DONE)
        status = select_services(k, &options, &mem);
    if (status == KITH_DONE)
        status = log_printer_run(&k->conn, &options, (struct log_output){&k->out, flush_output, k});
    arena_deinit(&mem);
    return status;
}

/* ---- events ---- */

/* Prints the events after request->after, and advances that cursor. */
static int print_events(struct kith *k, struct get_events *request, enum view_shape shape)
{
    int status;
    const struct events *response = cli_request(k, WIRE_GET_EVENTS, request, WIRE_EVENTS, &status);

    if (!response)
        return status;
    if (response->dropped && request->after)
        kith_progress("kith: skipped %llu events that this host no longer keeps",
                      (unsigned long long)response->dropped);
    if (response->events_n || shape != VIEW_STREAM)
        view_response(&k->out, WIRE_EVENTS, response, kith_style(k, shape));
    if (response->events_n)
        request->after = response->events[response->events_n - 1].position;
    return kith_print(k);
}

int kith_events(struct kith *k)
{
    struct get_events request = {.limit = (uint32_t)k->args.number[FLAG_LIMIT], .newest = true};
    bool follow = args_has(&k->args, FLAG_FOLLOW);
    bool is_table = k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE;
    int status = print_events(k, &request, follow && !is_table ? VIEW_STREAM : VIEW_LIST);

    request.limit = 0;
    request.newest = false;
    while (follow && status == KITH_DONE) {
        arena_reset(&k->mem);
        connection_pause();
        status = print_events(k, &request, VIEW_STREAM);
    }
    return status;
}
