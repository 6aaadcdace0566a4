/* `kith call`: one function. */
#include "bus/rpc/daemon/bus_caller.h"
#include "cmd/kith/kith.h"
#include "cmd/kith/object.h"
#include "jsonschema/json_exact.h"
#include "view/view_yaml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int print_result(struct kith *k, struct bytes text)
{
    if (k->args.format == VIEW_YAML) {
        json_t *result = json_exact_read(text, 0, /* error= */ NULL);

        if (!result)
            return kith_failed("the result is not JSON: omit -o yaml to see it");
        object_show(k, result);
    } else {
        buf_append(&k->out, text.data, text.len);
        buf_byte(&k->out, '\n');
    }
    return kith_print(k);
}

enum { GONE = NATS_LOST + 1, NO_SERVER };

/* 0: an answer; NATS_LATE; NATS_LOST; GONE: who worked on it is; NO_SERVER, which has been said. */
static int request(struct caller *c, const char *function, const char *text, struct nats_frame *f)
{
    uint64_t token = ++c->tokens, found;
    struct call_watch w = {0};
    bool may_repeat = caller_may_repeat(c, function);

    caller_post(c, function, text, token);
    call_watch_sent(&w, may_repeat, clock_now_us());
    for (;;) {
        int r = nats_next(c->bus.nats, f, kith_time_min(c->until_us, w.lost_us));

        if (r == NATS_LATE && w.lost_us < c->until_us)
            r = GONE;
        if ((r == GONE || r == NATS_LOST) && may_repeat) {
            if (r == NATS_LOST && caller_move(c))
                return NO_SERVER;
            caller_post(c, function, text, token);
            call_watch_sent(&w, may_repeat, clock_now_us());
        } else if (r) {
            return r;
        } else if (nats_token(c->bus.nats, f, &found) && found == token) {
            if (!caller_is_early(c, function, f))
                return 0;
            call_watch_early(&w, clock_now_us());
        } else if (caller_is_sign(c->bus.nats, f, &found) && found == token) {
            call_watch_heard(&w, clock_now_us());
        }
    }
}

/* `text` is JSON. */
static int ask_one(struct caller *c, struct kith *k, const char *function, const char *text)
{
    struct nats_frame f;
    struct buf why = {0};
    int r = request(c, function, text, &f);
    int status = KITH_DONE;

    if (r == NO_SERVER)
        status = KITH_FAILED;
    else if (r == GONE)
        status = kith_failed("%s: " CALLER_GONE, function);
    else if (r == NATS_LATE)
        status = kith_failed("%s: no answer in time", function);
    else if (r)
        status = kith_failed("%s: the message bus: %s; the call may have completed", function,
                             nats_why(c->bus.nats));
    else if (caller_is_refused(c, function, &f, &why))
        status = kith_failed("%s: %s", function, buf_cstr(&why));
    else
        status = print_result(k, f.payload);
    buf_deinit(&why);
    return status;
}

static int call_one(struct caller *c, struct kith *k, const char *function, const char *text)
{
    struct known_function *known = function_book_find(&c->book, bytes_str(function));
    json_t *arguments = caller_parse(k, text, strlen(text));
    struct buf why = {0};
    int status = KITH_USAGE;

    if (arguments && known && !function_takes(known, arguments, &why))
        status = kith_failed("%s: %s", function, buf_cstr(&why));
    else if (arguments)
        status = ask_one(c, k, function, text);
    json_decref(arguments);
    buf_deinit(&why);
    return status;
}

/* A call for each line of standard input, and its result in a line. */
static int call_lines(struct caller *c, struct kith *k, const char *function)
{
    int status = KITH_DONE;
    char *line = NULL;
    size_t size = 0;

    while (status == KITH_DONE && getline(&line, &size, stdin) > 0) {
        line[strcspn(line, "\r\n")] = 0;
        caller_renew(c);
        status = call_one(c, k, function, line);
    }
    free(line);
    return status;
}

int bus_call(struct kith *k)
{
    const char *function = kith_word(k, 0), *text = kith_word(k, 1) ? kith_word(k, 1) : "{}";
    bool lines = args_has(&k->args, FLAG_LINES);
    struct caller c = {0};
    struct buf input = {0};

    if (lines && kith_word(k, 1) && strcmp(text, "-") != 0)
        return kith_usage(k, "--lines reads standard input: give no arguments, or -");
    int status = !lines && strcmp(text, "-") == 0 ? caller_read_input(&input, "-") : KITH_DONE;

    if (status == KITH_DONE)
        status = caller_open(&c, k);
    if (status == KITH_DONE)
        status = bus_need_subject(&c.bus, bytes_str(function));
    if (status == KITH_DONE)
        status = lines ? call_lines(&c, k, function)
                       : call_one(&c, k, function, input.len ? buf_cstr(&input) : text);
    buf_deinit(&input);
    caller_close(&c);
    return status;
}
