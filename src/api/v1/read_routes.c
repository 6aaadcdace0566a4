/* Read-only API routes that send the peer the same queries as `kith`. */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/graph.h"
#include "core/wire/gen/health.h"
#include "core/wire/text.h"
#include "formats/view/view.h"

#define COMMANDS_MAX 1000u /* a list has only the newest commands */

/* ---- members ---- */

/* Responds with the item whose `key` or `alt_key` member equals the path argument, or with 404. */
static void show_matching_item(struct exchange *x, json_t *items, const char *key,
                               const char *alt_key)
{
    struct bytes wanted = x->match.args[0];
    json_t *item;
    size_t i;

    json_array_foreach(items, i, item)
    {
        const char *a = json_string_value(json_object_get(item, key));
        const char *b = json_string_value(json_object_get(item, alt_key));

        if (!bytes_equal_str(wanted, a ? a : "") && !bytes_equal_str(wanted, b ? b : ""))
            continue;
        native_respond(x, 200, json_incref(item));
        return;
    }
    response_error(x, 404, "not_found", "there is no " BYTES_FMT " here", BYTES_ARG(wanted));
}

static void show_one_member(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (items)
        show_matching_item(x, items, "id", "name");
    json_decref(items);
}

void native_member(struct exchange *x)
{
    native_request(x, WIRE_GET_MEMBERS, &(struct get_members){.all = true}, show_one_member);
}

static void show_counters(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (!items)
        return;
    native_respond(x, 200, json_incref(json_object_get(json_array_get(items, 0), "counters")));
    json_decref(items);
}

void native_metrics(struct exchange *x)
{
    native_request(x, WIRE_GET_INFO, &(struct get_info){0}, show_counters);
}

/* ---- services ---- */

static void show_one_instance(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (items)
        show_matching_item(x, items, "id", "id");
    json_decref(items);
}

void native_instance(struct exchange *x)
{
    native_request(x, WIRE_GET_INSTANCES, &(struct get_instances){.all = true}, show_one_instance);
}

static void show_dot_graph(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct service_graph graph;
    struct wire_error err;

    (void)kind;
    if (service_graph_decode(&graph, payload, &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    response_text(x, "text/vnd.graphviz", "");
    view_write_dot(&x->response.body, &graph);
}

void native_graph(struct exchange *x)
{
    native_request(x, WIRE_GET_GRAPH, &(struct get_graph){0},
                   target_flag(&x->target, "dot") ? show_dot_graph : native_one);
}

void native_what_if(struct exchange *x)
{
    struct bytes hosts[GET_WHAT_IF_LOST_HOSTS_MAX_ITEMS];
    struct get_what_if request = {.lost_hosts = hosts};
    unsigned at = 0;

    while (request.lost_hosts_n < GET_WHAT_IF_LOST_HOSTS_MAX_ITEMS &&
           target_next_value(&x->target, "lose", &at, &hosts[request.lost_hosts_n]))
        request.lost_hosts_n++;
    native_request(x, WIRE_GET_WHAT_IF, &request, native_one);
}

/* ---- commands and events ---- */

void native_commands(struct exchange *x)
{
    native_request(x, WIRE_GET_COMMANDS, &(struct get_commands){.limit = COMMANDS_MAX},
                   native_list);
}

/* With `wait`, blocks until the command has finished, successfully or not. */
static void show_one_command(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct arena mem = {0};
    struct commands response;
    struct wire_error err;

    if (commands_decode(&response, payload, &mem, &err) == 0 && response.commands_n)
        x->keep_polling = response.commands[0].state < COMMAND_STATE_DONE;
    arena_deinit(&mem);
    native_one(x, kind, payload);
}

void native_command(struct exchange *x)
{
    struct get_commands request = {0};

    if (ulid_parse(&request.id, x->match.args[0]))
        response_error(x, 404, "not_found", "there is no command with this id");
    else
        native_request(x, WIRE_GET_COMMANDS, &request, show_one_command);
}

/* Keeps chronological order. The peer has already applied the limit. */
static void list_events(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    /* With `wait`, block until the next event. */
    x->keep_polling = items && json_array_size(items) == 0;
    if (items)
        native_respond_list(x, items, NULL);
}

void native_events(struct exchange *x)
{
    uint64_t after = 0, limit = 0;

    if (native_read_number(x, "after", UINT64_MAX, &after) &&
        native_read_number(x, "limit", UINT32_MAX, &limit))
        native_request(x, WIRE_GET_EVENTS,
                       &(struct get_events){.after = after, .limit = (uint32_t)limit}, list_events);
}
