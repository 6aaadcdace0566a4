#include "api/v1/native_request.h"

#include "api/http/session.h"
#include "api/http/worker.h"
#include "api/v1/message.h"
#include "core/wire/frame.h"
#include "formats/spec/encoding.h"
#include "formats/view/reply_fields.h"
#include "lib/jsonschema/json_exact.h"

#include <string.h>

/* ---- requests ---- */

json_t *native_parse_body(struct exchange *x)
{
    json_error_t error;
    json_t *json;

    if (x->body.len == 0)
        return json_object();
    json = json_loadb((const char *)x->body.data, x->body.len, JSON_REJECT_DUPLICATES, &error);
    if (!json)
        response_error(x, 400, "bad_request", "the body is not valid JSON: line %d: %s", error.line,
                       error.text);
    return json;
}

/* These parameters control the HTTP exchange, and are not message fields. */
static bool is_transport_param(struct bytes name)
{
    return bytes_equal_str(name, "token") || bytes_equal_str(name, "timeout") ||
           bytes_equal_str(name, SESSION_KEY_PARAMETER);
}

json_t *native_parse_query(const struct exchange *x)
{
    json_t *object = json_object();

    for (unsigned i = 0; i < x->target.params_n; i++) {
        const struct target_param *p = &x->target.params[i];

        if (!is_transport_param(p->name))
            json_object_setn_new(object, (const char *)p->name.data, p->name.len,
                                 p->value.len
                                     ? json_stringn((const char *)p->value.data, p->value.len)
                                     : json_string(""));
    }
    return object;
}

bool native_read_object(struct exchange *x, const struct wire_struct *type, void *message,
                        const json_t *object)
{
    struct buf why = {0};
    bool good = json_is_object(object);

    if (!good)
        response_error(x, 400, "bad_request", "the body is not a JSON object");
    else if (message_read(message, type, object, &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", buf_cstr(&why));
        good = false;
    }
    buf_deinit(&why);
    return good;
}

bool native_read_fields(struct exchange *x, const struct wire_struct *type, void *message)
{
    json_t *body = native_parse_body(x);

    if (!body)
        return false;
    json_t *query = native_parse_query(x);
    bool good;

    json_object_update(body, query); /* the query overrides the body */
    good = native_read_object(x, type, message, body);
    json_decref(query);
    json_decref(body);
    return good;
}

void native_request(struct exchange *x, enum wire_kind kind, const void *message,
                    exchange_reply_fn *on_response)
{
    const struct wire_struct *type = frame_kind(kind)->type;
    struct buf encoded = {0};
    struct wire_error err;

    if (wire_check(type, message, &err)) {
        response_error(x, 400, "bad_request", "%s: %s", err.field, err.why);
        return;
    }
    int r = target_duration(&x->target, "timeout", &x->timeout_us);

    if (r == TARGET_BAD || (r == 0 && x->timeout_us <= 0)) {
        response_error(x, 400, "bad_request", "timeout: expected a duration such as 30s");
        return;
    }
    if (x->match.route->effect != ROUTE_CHANGES && exchange_enable_polling(x))
        return;
    x->timeout_us = kith_time_min(x->timeout_us, NATIVE_TIMEOUT_MAX_US);
    wire_encode(&encoded, type, message);
    exchange_call(x, kind, encoded, on_response);
}

/* ---- responses ---- */

static json_t *items_of(const struct reply_fields *fields, const struct wire_struct *type,
                        const void *response)
{
    struct wire_list items = {response, 1};
    json_t *array = json_array();

    if (fields->list_field)
        items = wire_load_list(column_find_field(type, fields->list_field), response);
    for (uint32_t i = 0; i < items.n; i++)
        json_array_append_new(
            array, columns_to_json(fields->columns, items.items + i * fields->columns->type->size));
    return array;
}

json_t *native_decode_items(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    const struct reply_fields *fields = reply_fields_of(kind);
    const struct wire_kind_info *info = frame_kind(kind);
    struct arena mem = {0}; /* not x->mem, which would grow with each repeated poll */
    struct wire_error err;
    json_t *items = NULL;
    void *response = fields && info ? arena_alloc(&mem, info->type->size) : NULL;

    if (response && wire_decode(response, info->type, payload, &mem, &err) == 0)
        items = items_of(fields, info->type, response);
    else
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    arena_deinit(&mem);
    return items;
}

/* A file is parsed into `result`. `mem` holds all that it points to. */
struct parse {
    spec_reader *reader;
    struct buf text, report;
    struct arena mem;
    void *result;
    int status;
};

static void parse_text(struct parse *p, struct buf *text, struct arena *mem)
{
    struct spec_errors errors;

    encoding_to_utf8(text);
    spec_errors_init(&errors, "body", buf_bytes(text), mem);
    p->status = p->reader(p->result, buf_bytes(text), mem, &errors);
    if (p->status > 0)
        spec_errors_print(&errors, &p->report);
}

static void parse_in_worker(void *data)
{
    struct parse *p = data;

    parse_text(p, &p->text, &p->mem);
}

static void parse_deinit(void *data)
{
    struct parse *p = data;

    buf_deinit(&p->text);
    buf_deinit(&p->report);
    arena_deinit(&p->mem);
}

static bool parse_succeeded(struct exchange *x, struct parse *p)
{
    if (p->status > 0)
        response_error(x, 400, "bad_request", "%s", buf_cstr(&p->report));
    else if (p->status < 0)
        response_error(x, 500, "internal", "the body cannot be read");
    return p->status == 0;
}

static void start_worker(struct exchange *x, spec_reader *reader, const void *initial, size_t size)
{
    struct parse *p = worker_reserve(x, sizeof(*p), parse_deinit);

    if (!p)
        return;
    p->reader = reader;
    p->result = memcpy(arena_alloc(&p->mem, size), initial, size);
    buf_append(&p->text, x->body.data, x->body.len);
    worker_start(x, parse_in_worker);
}

bool native_parse_file(struct exchange *x, spec_reader *reader, void *ret, size_t size)
{
    if (x->worker) {
        if (!worker_has_ended(x))
            return false;
        struct parse *p = worker_data(x);

        memcpy(ret, p->result, size);
        return parse_succeeded(x, p);
    }
    if (x->body.len > NATIVE_INLINE_BYTES) {
        start_worker(x, reader, ret, size);
        return false;
    }
    struct parse p = {.reader = reader, .result = ret};

    parse_text(&p, &x->body, &x->mem);
    bool good = parse_succeeded(x, &p);

    parse_deinit(&p);
    return good;
}

void native_respond(struct exchange *x, unsigned status, json_t *value)
{
    struct buf *out = response_json(x);

    json_exact_write(out, value, JSON_COMPACT);
    x->response.status = status;
    json_decref(value);
}

void native_respond_list(struct exchange *x, json_t *items, const struct list_sort_key *key)
{
    items = list_filter_apply(x, items, key);
    if (items)
        native_respond(x, 200, items);
}

static const struct {
    enum wire_kind kind;
    struct list_sort_key key;
} sort_keys[] = {
    {WIRE_INSTANCES, {.first = "id"}},
    {WIRE_COMMANDS, {.first = "id", .descending = true}},
    {WIRE_CONFLICT_LIST, {.first = "id"}},
    {WIRE_CHECK_RESULTS, {.first = "instance"}},
    {WIRE_RTTS, {.first = "to"}},
    {WIRE_REGISTERED_ENDPOINTS, {.first = "name"}},
    {WIRE_BACKUP_LIST, {.first = "service", .second = "slot"}},
    {WIRE_BACKUP_FILE_LIST, {.first = "name"}},
    {WIRE_SNAPSHOT_LIST, {.first = "time", .second = "id"}},
};

void native_list(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);
    struct list_sort_key key = {.first = "id"};

    for (size_t i = 0; i < sizeof(sort_keys) / sizeof(sort_keys[0]); i++) {
        if (sort_keys[i].kind == kind)
            key = sort_keys[i].key;
    }
    if (items)
        native_respond_list(x, items, &key);
}

static void respond_not_found(struct exchange *x, enum wire_kind kind)
{
    const char *noun = kind == WIRE_STACK_LIST    ? "stack"
                       : kind == WIRE_VOLUME_LIST ? "volume"
                                                  : NULL;

    if (noun && x->match.args_n)
        response_error(x, 404, "not_found",
                       "there is no %s " BYTES_FMT ": GET /api/v1/%ss lists them", noun,
                       BYTES_ARG(x->match.args[0]), noun);
    else
        response_error(x, 404, "not_found", "/" BYTES_FMT " does not exist",
                       BYTES_ARG(x->target.path));
}

static void respond_first_item(struct exchange *x, enum wire_kind kind, struct bytes payload,
                               unsigned status)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (!items)
        return;
    if (json_array_size(items))
        native_respond(x, status, json_incref(json_array_get(items, 0)));
    else
        respond_not_found(x, kind);
    json_decref(items);
}

void native_one(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    respond_first_item(x, kind, payload, 200);
}

void native_accepted(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    respond_first_item(x, kind, payload, 202);
}

bool native_read_number(struct exchange *x, const char *name, uint64_t max, uint64_t *ret)
{
    int r = target_number(&x->target, name, ret);

    if (r == TARGET_BAD || (r == 0 && *ret > max)) {
        response_error(x, 400, "bad_request", "%s: expected a whole number", name);
        return false;
    }
    return true;
}
