/* `kith bus call` and `kith bus functions`. */
#include "addons/bus/rpc/daemon/bus_caller.h"
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/object.h"
#include "formats/spec/encoding.h"
#include "formats/view/view_yaml.h"
#include "lib/jsonschema/json_exact.h"
#include "lib/os/file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INPUT_MAX (8u << 20)

/* Reads a file, or standard input for "-". */
static int read_input(struct buf *ret, const char *path)
{
    int r = file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, INPUT_MAX);

    if (r == FILE_TOO_LONG)
        return kith_failed("%s is longer than 8 MiB", path);
    return r ? kith_failed("cannot read %s", path) : KITH_DONE;
}

/* ---- kith bus call ---- */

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

static int call_one(struct caller *c, struct kith *k, struct call_route *route,
                    struct bytes payload)
{
    struct bytes result;
    int status = caller_call(c, route, payload, &result);

    if (status)
        return status;
    if (!route->function || !route->function->spec.output_type.len)
        return print_result(k, result);
    buf_append(&k->out, result.data, result.len);
    return kith_print(k);
}

/* Makes one call for each line of standard input, and prints each result. */
static int call_lines(struct caller *c, struct kith *k, struct call_route *route)
{
    int status = KITH_DONE;
    char *line = NULL;
    size_t size = 0;

    if (route->function &&
        (route->function->spec.input_type.len || route->function->spec.output_type.len))
        return kith_usage(k, "--lines needs a function whose arguments and result are JSON");
    while (status == KITH_DONE && getline(&line, &size, stdin) > 0) {
        caller_begin_request(c);
        status = caller_route(c, kith_word(k, 0), route);
        if (status == KITH_DONE)
            status = call_one(c, k, route, bytes_of(line, strcspn(line, "\r\n")));
    }
    free(line);
    return status;
}

/* `word` may be NULL. If it is "-", `input` has the standard input. */
static struct bytes select_payload(const struct call_route *route, const char *word,
                                   struct buf *input)
{
    bool is_json = !route->function || !route->function->spec.input_type.len;

    if (!word || strcmp(word, "-") != 0)
        return bytes_str(word ? word : is_json ? "{}" : "");
    if (is_json)
        encoding_to_utf8(input);
    return bytes_of(buf_cstr(input), input->len);
}

int bus_cmd_call(struct kith *k)
{
    const char *word = kith_word(k, 1);
    bool lines = args_has(&k->args, FLAG_LINES), dash = word && strcmp(word, "-") == 0;
    struct caller c = {0};
    struct call_route route;
    struct buf input = {0};

    if (lines && word && !dash)
        return kith_usage(k, "--lines reads standard input: give no arguments, or -");
    int status = !lines && dash ? read_input(&input, "-") : KITH_DONE;

    if (status == KITH_DONE)
        status = caller_open(&c, &k->conn);
    if (status == KITH_DONE)
        status = caller_route(&c, kith_word(k, 0), &route);
    if (status == KITH_DONE)
        status = bus_authorize_subject(&c.bus, route.target.name);
    if (status == KITH_DONE)
        status = lines ? call_lines(&c, k, &route)
                       : call_one(&c, k, &route, select_payload(&route, word, &input));
    buf_deinit(&input);
    caller_close(&c);
    return status;
}

/* ---- kith bus call many ---- */

/* Also returns KITH_FAILED if any of the request's calls has failed. */
static int run_call_batch(struct caller *c, struct kith *k, const json_t *request, bool compact)
{
    json_t *response;
    int status = caller_call_many(c, request, &response);

    if (status)
        return status;
    status = json_object_get(response, "failed") ? KITH_FAILED : KITH_DONE;
    if (compact) {
        view_json_write(&k->out, response, JSON_COMPACT);
        buf_byte(&k->out, '\n');
        json_decref(response);
    } else {
        object_show(k, response);
    }
    int printed = kith_print(k);

    return status ? status : printed;
}

/* Each line of standard input is a request. Its response is printed as one line before the next request is read. */
static int run_batch_lines(struct caller *c, struct kith *k)
{
    int status = KITH_DONE;
    char *line = NULL;
    size_t size = 0;
    ssize_t len;

    while ((len = getline(&line, &size, stdin)) > 0) {
        json_t *request = caller_parse(line, (size_t)len);

        caller_begin_request(c);
        int line_status = request ? run_call_batch(c, k, request, /* compact= */ true) : KITH_USAGE;

        status = line_status ? line_status : status;
        json_decref(request);
        if (line_status == KITH_USAGE || !c->bus.nats)
            break;
    }
    free(line);
    return status;
}

int bus_cmd_call_many(struct kith *k)
{
    bool lines = args_has(&k->args, FLAG_LINES);
    struct caller c = {0};
    struct buf input = {0};
    json_t *request = NULL;
    int status = lines ? KITH_DONE : read_input(&input, kith_word(k, 0) ? kith_word(k, 0) : "-");

    if (status == KITH_DONE && !lines) {
        encoding_to_utf8(&input);
        request = caller_parse(buf_cstr(&input), input.len);
        status = request ? KITH_DONE : KITH_USAGE;
    }
    if (status == KITH_DONE)
        status = caller_open(&c, &k->conn);
    if (status == KITH_DONE)
        status =
            lines ? run_batch_lines(&c, k) : run_call_batch(&c, k, request, /* compact= */ false);
    json_decref(request);
    buf_deinit(&input);
    caller_close(&c);
    return status;
}

/* ---- kith bus functions ---- */

static json_t *parse_schema(struct bytes text)
{
    json_t *ret = json_exact_read(text, 0, /* error= */ NULL);

    return ret ? ret : json_true();
}

static json_t *function_to_json(const struct known_function *f, bool with_schemas)
{
    const struct function_spec *s = &f->spec;
    json_t *ret = json_pack("{s:s, s:s, s:s, s:s, s:s}", "function", s->name.data, "version",
                            s->version.data, "effect",
                            s->pure         ? "pure"
                            : s->idempotent ? "idempotent"
                                            : "once",
                            "service", f->service.data, "about", s->description.data);

    if (with_schemas) {
        json_object_set_new(ret, "input", parse_schema(s->input));
        json_object_set_new(ret, "output", parse_schema(s->output));
    }
    if (s->input_type.len)
        json_object_set_new(ret, "input_type", json_string((const char *)s->input_type.data));
    if (s->output_type.len)
        json_object_set_new(ret, "output_type", json_string((const char *)s->output_type.data));
    return ret;
}

static int show_function(struct kith *k, const struct function_book *book, const char *name)
{
    struct call_route route;
    struct buf why = {0};
    const struct known_function *f =
        call_route_first(&route, book, bytes_str(name), &why) ? route.function : NULL;

    buf_deinit(&why);
    if (!f)
        return kith_failed("there is no function %s: `kith bus functions` lists all", name);
    if (!object_is_requested(k))
        k->args.format = VIEW_YAML; /* schemas do not fit in a table */
    object_show(k, function_to_json(f, /* with_schemas= */ true));
    return kith_print(k);
}

static int list_functions(struct kith *k, const struct function_book *book)
{
    static const char *const columns[] = {"function", "version", "effect",
                                          "service",  "about",   NULL};
    json_t *rows = json_array();

    for (size_t i = 0; i < book->count; i++)
        json_array_append_new(
            rows, function_to_json(book->all[i], /* with_schemas= */ object_is_requested(k)));
    return object_show_rows(k, rows, columns);
}

int bus_cmd_functions(struct kith *k)
{
    struct function_book book = {0};
    const char *name = kith_word(k, 0);
    int status = bus_find_functions(&k->conn, &book);

    if (status == KITH_DONE)
        status = name ? show_function(k, &book, name) : list_functions(k, &book);
    function_book_deinit(&book);
    return status;
}

int bus_cmd_openapi(struct kith *k)
{
    struct function_book book = {0};
    int status = bus_find_functions(&k->conn, &book);

    if (status == KITH_DONE) {
        if (k->args.format != VIEW_YAML)
            k->args.format = VIEW_JSON;
        object_show(k, function_book_openapi(&book));
        status = kith_print(k);
    }
    function_book_deinit(&book);
    return status;
}
