#include "addons/bus/gateway/daemon/gateway_workflow.h"

#include "addons/bus/gateway/daemon/gateway_timer.h"
#include "addons/bus/gateway/gateway_names.h"
#include "addons/bus/rpc/call_graph.h"
#include "addons/bus/rpc/call_route.h"
#include "lib/base/mem.h"
#include "lib/jsonschema/json_exact.h"

#define RUNNING_MAX       32u         /* calls of one workflow */
#define RESULTS_BYTES_MAX (16u << 20) /* all are kept until the end */

struct workflow {
    struct call_request request;
    struct call_graph *graph;
    struct gateway_timer timer;
    unsigned running;
    size_t results_bytes;
};

struct step {
    struct workflow *workflow;
    size_t index;
};

static enum gateway_error check_name(const struct directory *d,
                                     const struct gateway_instance *caller, struct bytes text,
                                     bool *may_repeat, struct buf *why)
{
    struct arena mem = {0};
    struct resolved_name name;
    struct call_route route = {0};
    struct buf ignored = {0}; /* Such a call fails alone. */
    enum gateway_error error =
        gateway_names_resolve(&name, d, caller, HANDLER_KIND_FUNCTION, text, &mem, why);

    if (!error)
        (void)call_route_first(&route, &d->functions, name.target, &ignored);
    if (route.function &&
        (route.function->spec.input_type.len || route.function->spec.output_type.len))
        error = gateway_fail(why, GATEWAY_WRONG_TYPE,
                             BYTES_FMT ": only functions of JSON can be chained", BYTES_ARG(text));
    *may_repeat &= function_may_repeat(route.function);
    buf_deinit(&ignored);
    arena_deinit(&mem);
    return error;
}

/* *ret may be set despite an error. */
static enum gateway_error read_graph(struct call_graph **ret, const struct directory *d,
                                     const struct call_request *request, bool *ret_may_repeat,
                                     struct buf *why)
{
    json_error_t problem;
    json_t *json = json_exact_read(request->payload, JSON_REJECT_DUPLICATES, &problem);
    const json_t *calls = json_object_get(json, "calls");

    *ret = json ? call_graph_new(json, why) : NULL;
    *ret_may_repeat = true;
    if (!json)
        buf_printf(why, "the workflow is not JSON: %s", problem.text);
    enum gateway_error error = *ret ? GATEWAY_OK : GATEWAY_BAD_REQUEST;

    for (size_t i = 0; !error && i < json_array_size(calls); i++) {
        const json_t *name = json_object_get(json_array_get(calls, i), "call");

        error = check_name(d, request->caller,
                           bytes_of(json_string_value(name), json_string_length(name)),
                           ret_may_repeat, why);
    }
    json_decref(json);
    return error;
}

static void finish_workflow(struct gateway *g, struct workflow *w)
{
    json_t *response = call_graph_response(w->graph);
    struct buf text = {0};

    json_exact_write(&text, response, JSON_COMPACT);
    w->request.on_done(g, w->request.user, &(struct call_outcome){.result = buf_bytes(&text)});
    buf_deinit(&text);
    json_decref(response);
    call_graph_free(w->graph);
    mem_free(w);
}

static void advance_workflow(struct gateway *g, void *user);

static void on_step_done(struct gateway *g, void *user, const struct call_outcome *o)
{
    struct step *s = user;
    struct workflow *w = s->workflow;
    json_t *result;

    w->results_bytes += o->result.len;
    if (o->error)
        call_graph_on_failure(w->graph, s->index, o->why);
    else if (w->results_bytes > RESULTS_BYTES_MAX)
        call_graph_on_failure(w->graph, s->index,
                              "the results of the workflow are larger than 16 MiB");
    else if ((result = json_exact_read(o->result, 0, /* error= */ NULL)) != NULL)
        call_graph_on_result(w->graph, s->index, result);
    else
        call_graph_on_failure(w->graph, s->index, "its result is not JSON");
    w->running--;
    mem_free(s);
    advance_workflow(g, w);
}

static void start_step(struct gateway *g, struct workflow *w, const struct call_step *next)
{
    struct step *s = mem_copy(&(struct step){w, next->index}, sizeof(*s));
    struct buf payload = {0}, why = {0};

    json_exact_write(&payload, next->arguments, JSON_COMPACT);
    struct call_request call = {.caller = w->request.caller,
                                .name = bytes_str(next->function),
                                .payload = buf_bytes(&payload),
                                .trace = w->request.trace,
                                .deadline_us = w->request.deadline_us,
                                .on_done = on_step_done,
                                .user = s};

    if (clock_now_us() >= call.deadline_us)
        buf_str(&why, "the deadline has passed: it was not run");
    if (!why.len && !gateway_call_start(g, &call, &why)) {
        w->running++;
    } else {
        call_graph_on_failure(w->graph, next->index, buf_cstr(&why));
        mem_free(s);
    }
    buf_deinit(&payload);
    buf_deinit(&why);
}

static void advance_workflow(struct gateway *g, void *user)
{
    struct workflow *w = user;
    struct call_step next;

    while (w->running < RUNNING_MAX && call_graph_next(w->graph, &next))
        start_step(g, w, &next);
    if (!w->running)
        finish_workflow(g, w);
}

enum gateway_error gateway_workflow_check(struct gateway *g, const struct call_request *request,
                                          bool *ret_may_repeat, struct buf *why)
{
    struct call_graph *graph;
    enum gateway_error error = read_graph(&graph, g->directory, request, ret_may_repeat, why);

    call_graph_free(graph);
    return error;
}

enum gateway_error gateway_workflow_start(struct gateway *g, const struct call_request *request,
                                          struct buf *why)
{
    struct call_graph *graph;
    bool may_repeat;
    enum gateway_error error = read_graph(&graph, g->directory, request, &may_repeat, why);

    if (error) {
        call_graph_free(graph);
        return error;
    }
    struct workflow *w =
        mem_copy(&(struct workflow){.request = *request, .graph = graph}, sizeof(*w));

    gateway_timer_set(g, &w->timer, clock_now_us(), advance_workflow, w);
    return GATEWAY_OK;
}
