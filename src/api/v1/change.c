/* API routes that change state. Each sends the same message as `kith`, and the peer authorizes it. */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "api/v1/pinning.h"
#include "core/wire/gen/bridge.h"
#include "formats/spec/keys/function_keys.h"
#include "formats/spec/service_file.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- commands ---- */

/* Sends the command. Rejects a scale command without a count, which would be read as 0 and stop every instance. */
static void send_change(struct exchange *x, const struct change *request)
{
    json_t *body = native_parse_body(x);
    const json_t *count = json_object_get(body, "count");

    if (request->kind == COMMAND_KIND_SCALE && (!count || json_is_null(count)) &&
        !target_has(&x->target, "count"))
        response_error(x, 400, "bad_request", "count: the number of instances is required");
    else
        native_request(x, WIRE_CHANGE, request, native_accepted);
    json_decref(body);
}

void native_submit(struct exchange *x)
{
    struct change request = {0};

    if (native_read_fields(x, &change_struct, &request))
        send_change(x, &request);
}

/* Targets the service in the path, or all services if the path names none. */
static void change_service(struct exchange *x, enum command_kind kind)
{
    struct change request = {0};

    if (!native_read_fields(x, &change_struct, &request))
        return;
    request.kind = kind;
    request.service = x->match.args_n ? x->match.args[0] : (struct bytes){0};
    send_change(x, &request);
}

void native_scale(struct exchange *x)
{
    change_service(x, COMMAND_KIND_SCALE);
}

void native_stop(struct exchange *x)
{
    change_service(x, COMMAND_KIND_STOP);
}

void native_stop_all(struct exchange *x)
{
    change_service(x, COMMAND_KIND_STOP_ALL);
}

void native_start(struct exchange *x)
{
    change_service(x, COMMAND_KIND_START);
}

void native_restart(struct exchange *x)
{
    change_service(x, COMMAND_KIND_RESTART);
}

void native_rollback(struct exchange *x)
{
    change_service(x, COMMAND_KIND_ROLLBACK);
}

void native_remove(struct exchange *x)
{
    change_service(x, COMMAND_KIND_RM);
}

void native_rename(struct exchange *x)
{
    change_service(x, COMMAND_KIND_RENAME);
}

void native_collect(struct exchange *x)
{
    change_service(x, COMMAND_KIND_COLLECT);
}

void native_migrate(struct exchange *x)
{
    change_service(x, COMMAND_KIND_MIGRATE);
}

void native_undo(struct exchange *x)
{
    struct change request = {0};
    struct bytes id = x->match.args[0];
    char digits[17], end;

    if (!native_read_fields(x, &change_struct, &request))
        return;
    snprintf(digits, sizeof(digits), BYTES_FMT, BYTES_ARG(id));
    request.kind = COMMAND_KIND_UNDO;
    if (id.len != 16 || sscanf(digits, "%16" SCNx64 "%c", &request.conflict, &end) != 1)
        response_error(x, 404, "not_found",
                       "there is no conflict with this id: an id has 16 digits");
    else
        native_request(x, WIRE_CHANGE, &request, native_accepted);
}

void native_move(struct exchange *x)
{
    change_service(x, COMMAND_KIND_MOVE);
}

/* The path names a host. */
static void change_host(struct exchange *x, enum command_kind kind)
{
    struct change request = {0};

    if (!native_read_fields(x, &change_struct, &request))
        return;
    request.kind = kind;
    request.node = x->match.args[0];
    native_request(x, WIRE_CHANGE, &request, native_accepted);
}

void native_drain(struct exchange *x)
{
    change_host(x, COMMAND_KIND_DRAIN);
}

void native_undrain(struct exchange *x)
{
    change_host(x, COMMAND_KIND_UNDRAIN);
}

void native_rebalance(struct exchange *x)
{
    struct change request = {0};

    if (!native_read_fields(x, &change_struct, &request))
        return;
    request.kind = COMMAND_KIND_REBALANCE;
    native_request(x, WIRE_CHANGE, &request, native_accepted);
}

/* The path names a service and a lineage, the id of one of its data directories. */
void native_drop_data(struct exchange *x)
{
    struct change request = {0};

    if (!native_read_fields(x, &change_struct, &request))
        return;
    request.kind = COMMAND_KIND_DROP_DATA;
    request.service = x->match.args[0];
    if (ulid_parse(&request.lineage, x->match.args[1]))
        response_error(x, 404, "not_found",
                       "there are no data with this lineage: a lineage has 26 characters");
    else
        native_request(x, WIRE_CHANGE, &request, native_accepted);
}

/* ---- health checks ---- */

/* Uses the maximum timeout, since the peer bounds the wait by the check's own timeout. */
static void run_checks(struct exchange *x, exchange_reply_fn *on_response)
{
    struct check_now request = {0};

    if (!native_read_fields(x, &check_now_struct, &request))
        return;
    request.target = x->match.args[0];
    x->timeout_us = NATIVE_TIMEOUT_MAX_US;
    native_request(x, WIRE_CHECK_NOW, &request, on_response);
}

/* The path may name a service in place of its only instance. */
static void show_single_check(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (items && json_array_size(items) == 1)
        native_respond(x, 200, json_incref(json_array_get(items, 0)));
    else if (items)
        response_error(x, 409, "rejected",
                       "this service has several instances: name one by its id");
    json_decref(items);
}

void native_check_service(struct exchange *x)
{
    run_checks(x, native_list);
}

void native_check_instance(struct exchange *x)
{
    run_checks(x, show_single_check);
}

/* ---- service files ---- */

/* A request body has no directory to resolve relative programs against. */
const char *native_check_paths(const struct service_file *file)
{
    for (uint32_t i = 0; i < file->count; i++) {
        const struct service_spec *s = &file->specs[i];
        const struct bytes *programs[] = {s->argv_n ? s->argv + functions_program_index(s) : NULL,
                                          s->check.argv_n ? s->check.argv : NULL,
                                          s->before_start.argv_n ? s->before_start.argv : NULL,
                                          s->before_stop.argv_n ? s->before_stop.argv : NULL};

        for (size_t k = 0; k < sizeof(programs) / sizeof(programs[0]); k++) {
            if (programs[k] && programs[k]->len && programs[k]->data[0] == '.')
                return "the API cannot resolve a program relative to its file (./NAME): give an "
                       "absolute path";
        }
    }
    return NULL;
}

static int read_services(void *ret, struct bytes text, struct arena *mem,
                         struct spec_errors *errors)
{
    return service_file_read(ret, text, mem, errors);
}

/* Parses the body as a service file. If this returns false, the handler must return; see native_parse_file(). */
static bool read_file(struct exchange *x, struct service_file *ret)
{
    bool read = native_parse_file(x, read_services, ret, sizeof(*ret));
    const char *why = read ? native_check_paths(ret) : NULL;

    if (why)
        response_error(x, 400, "bad_request", "%s", why);
    return read && !why;
}

void native_validate(struct exchange *x)
{
    struct service_file file = {0};
    json_t *names = json_array();

    if (!read_file(x, &file)) {
        json_decref(names);
        return;
    }
    for (uint32_t i = 0; i < file.count; i++)
        json_array_append_new(
            names, json_stringn((const char *)file.specs[i].name.data, file.specs[i].name.len));
    native_respond(x, 200, json_pack("{s:o}", "services", names));
}

void native_what_if_applied(struct exchange *x)
{
    struct service_file file = {0};

    if (read_file(x, &file))
        native_request(x, WIRE_GET_WHAT_IF,
                       &(struct get_what_if){.specs = file.specs, .specs_n = file.count},
                       native_one);
}

void native_apply(struct exchange *x)
{
    struct apply request = {0};
    struct service_file file = {0};
    json_t *query = native_parse_query(x);

    if (read_file(x, &file) && native_read_object(x, &apply_struct, &request, query))
        pinning_apply(x, &request, &file);
    json_decref(query);
}

/* ---- endpoints that Kith did not start ---- */

/* Validates and encodes each registration. Responds with an error and returns false if one is invalid. */
static bool read_registrations(struct exchange *x, const json_t *list,
                               struct register_endpoints *ret)
{
    struct bytes *encoded = arena_array(&x->mem, json_array_size(list), sizeof(*encoded));
    struct wire_error err;
    json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        struct register_endpoint one = {0};
        struct buf out = {0};

        if (!native_read_object(x, &register_endpoint_struct, &one, item))
            return false;
        if (!one.service.len || wire_check(&register_endpoint_struct, &one, &err)) {
            response_error(x, 400, "bad_request", "registration %zu: %s", i,
                           one.service.len ? err.why : "it needs the name of its service");
            return false;
        }
        register_endpoint_encode(&out, &one);
        encoded[i] = arena_bytes(&x->mem, buf_bytes(&out));
        buf_deinit(&out);
    }
    ret->endpoints = encoded;
    ret->endpoints_n = (uint32_t)json_array_size(list);
    return true;
}

static void register_many(struct exchange *x, const json_t *list)
{
    struct register_endpoints request = {0};
    json_t *query = native_parse_query(x);

    if (json_array_size(list) == 0)
        response_error(x, 400, "bad_request", "there is nothing to register");
    else if (native_read_object(x, &register_endpoints_struct, &request, query) &&
             read_registrations(x, list, &request))
        native_request(x, WIRE_REGISTER_ENDPOINTS, &request, native_list);
    json_decref(query);
}

void native_register_any(struct exchange *x)
{
    json_t *body = native_parse_body(x);

    if (json_is_array(body))
        register_many(x, body);
    else if (body)
        native_register(x);
    json_decref(body);
}

void native_register(struct exchange *x)
{
    struct register_endpoint request = {0};

    if (!native_read_fields(x, &register_endpoint_struct, &request))
        return;
    if (x->match.args_n)
        request.name = x->match.args[0];
    if (!request.service.len)
        response_error(x, 400, "bad_request", "a registration needs the name of its service");
    else
        native_request(x, WIRE_REGISTER_ENDPOINT, &request, native_one);
}

/* ---- sessions ---- */

void native_end_session(struct exchange *x)
{
    struct bytes id = x->match.args[0];
    struct end_session request;

    if (ulid_parse(&request.id, id) != 0)
        response_error(x, 400, "bad_request", BYTES_FMT " is not a session ID", BYTES_ARG(id));
    else
        native_request(x, WIRE_END_SESSION, &request, native_one);
}

/* ---- pub/sub ---- */

/* The body is published as is. */
void native_publish(struct exchange *x)
{
    struct bytes body = buf_bytes(&x->body);
    struct publish request = {0};
    json_t *query = native_parse_query(x);

    if (native_read_object(x, &publish_struct, &request, query)) {
        request.topic = x->match.args[0];
        request.payloads = &body;
        request.payloads_n = 1;
        native_request(x, WIRE_PUBLISH, &request, native_one);
    }
    json_decref(query);
}
