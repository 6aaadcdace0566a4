/*
 * Evaluates feature flags for a user from this host's lookup file, without a request to the peer. Serves Kith's own API
 * and OFREP, OpenFeature's Remote Evaluation Protocol (source: service/openapi.yaml of
 * github.com/open-feature/protocol).
 */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "client/libkith/mapper.h"
#include "daemon/store/lookup_flag.h"
#include "formats/view/flag_fields.h"
#include "lib/jsonschema/json_exact.h"

#include <stdlib.h>
#include <string.h>

#define UNREADABLE "the lookup file of this host cannot be read"

static struct flag_context make_flag_context(struct bytes user, struct bytes service)
{
    return (struct flag_context){.user = (const char *)user.data,
                                 .service = (const char *)service.data,
                                 .user_len = user.len,
                                 .service_len = service.len};
}

/* Returns 0 and stores a new reference in *ret, or returns an enum lookup_problem. */
static int evaluate_in_map(const struct lookup_map *map, struct bytes flag,
                           struct flag_context *ctx, json_t **ret)
{
    struct lookup_name name = lookup_name(FLAG_SPACE, 1, (const char *)flag.data, flag.len);
    char text[FLAG_VALUE_TEXT_MAX + 1];
    struct flag_choice choice;
    int problem = lookup_flag_evaluate(map, &name, ctx, &choice, text, sizeof(text));

    if (problem)
        return problem;
    *ret = flag_choice_to_json(flag, &choice, bytes_str(text));
    return *ret ? 0 : LOOKUP_TORN;
}

static int evaluate_flag(struct exchange *x, struct flag_context *ctx, json_t **ret)
{
    struct mapper_ref ref;
    int problem = mapper_enter(x->hub->lookup_file, /* hash= */ 0, &ref);

    if (problem)
        return problem;
    problem = evaluate_in_map(ref.map, x->match.args[0], ctx, ret);
    mapper_leave(x->hub->lookup_file, &ref);
    return problem;
}

void native_flag_value(struct exchange *x)
{
    struct flag_context ctx =
        make_flag_context(target_get(&x->target, "user"), target_get(&x->target, "service"));
    json_t *value = NULL;
    int problem = evaluate_flag(x, &ctx, &value);

    if (problem == LOOKUP_NO_ROW)
        response_error(x, 404, "not_found", "there is no flag " BYTES_FMT,
                       BYTES_ARG(x->match.args[0]));
    else if (problem)
        response_error(x, 503, "not_readable", UNREADABLE);
    else
        native_respond(x, 200, value);
}

/* ---- OFREP ---- */

/* `code` is NULL for server errors, which have no OFREP error code. */
static void respond_ofrep_error(struct exchange *x, unsigned status, const char *code,
                                const char *details)
{
    const char *key = x->match.args_n && code ? arena_str(&x->mem, x->match.args[0]) : NULL;

    native_respond(
        x, status,
        json_pack("{s:s*, s:s*, s:s}", "key", key, "errorCode", code, "errorDetails", details));
}

/* Accepts a string, or an integer as its digits, since many applications have numeric user ids. Returns false for
 * any other non-null value. */
static bool read_name(const json_t *value, struct bytes *ret, struct arena *mem)
{
    struct bytes token = json_exact_token(value);
    json_t *plain = json_exact_approximate(value);
    bool good = true;

    if (json_is_integer(value))
        *ret = bytes_str(arena_printf(mem, "%" JSON_INTEGER_FORMAT, json_integer_value(value)));
    else if (json_is_string(plain))
        *ret = arena_bytes(mem, bytes_of(json_string_value(plain), json_string_length(plain)));
    else if (token.len && !strpbrk(arena_str(mem, token), ".eE"))
        *ret = arena_bytes(mem, token);
    else
        good = !value || json_is_null(value);
    json_decref(plain);
    return good;
}

/* Returns false after responding with an error. */
static bool read_context(struct exchange *x, struct flag_context *ret)
{
    json_t *body = x->body.len ? json_exact_read(buf_bytes(&x->body), 0, NULL) : json_object();
    const json_t *context = json_object_get(body, "context");
    struct bytes user = {0}, service = {0};
    bool parsed = json_is_object(body);
    bool good = parsed && (!context || json_is_null(context) || json_is_object(context)) &&
                read_name(json_object_get(context, "targetingKey"), &user, &x->mem) &&
                read_name(json_object_get(context, "service"), &service, &x->mem);

    json_decref(body);
    *ret = make_flag_context(user, service);
    if (!parsed)
        respond_ofrep_error(x, 400, "PARSE_ERROR", "the body is not a JSON object");
    else if (!good)
        respond_ofrep_error(
            x, 400, "INVALID_CONTEXT",
            "context must be an object, and its targetingKey and service must be strings");
    return good;
}

/* Replaces the reason DEFAULT, which OFREP lacks, with UNKNOWN. STATIC would wrongly mean that the value is the same
 * for every context. */
static json_t *convert_to_ofrep(json_t *value)
{
    if (strcmp(json_string_value(json_object_get(value, "reason")), "DEFAULT") == 0)
        json_object_set_new(value, "reason", json_string("UNKNOWN"));
    return value;
}

void native_ofrep_flag(struct exchange *x)
{
    struct flag_context ctx;
    json_t *value = NULL;

    if (!read_context(x, &ctx))
        return;
    int problem = evaluate_flag(x, &ctx, &value);

    if (problem == LOOKUP_NO_ROW)
        respond_ofrep_error(x, 404, "FLAG_NOT_FOUND", "there is no flag of this name");
    else if (problem)
        respond_ofrep_error(x, 500, /* code= */ NULL, UNREADABLE);
    else
        native_respond(x, 200, convert_to_ofrep(value));
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Sorts by name, so that the response and its ETag stay the same when the file is replaced. */
static json_t *evaluate_all(const struct lookup_map *map, struct flag_context *ctx)
{
    char name[lookup_buffer_size(LOOKUP_NAME_MAX)] = "";
    json_t *list = json_array(), *value;
    struct buf names = {0};

    for (uint64_t at = 0; lookup_flag_next(map, &at, name);)
        buf_append(&names, name, sizeof(name));
    if (names.len)
        qsort(names.data, names.len / sizeof(name), sizeof(name), compare_names);
    for (size_t at = 0; at < names.len; at += sizeof(name)) {
        if (evaluate_in_map(map, bytes_str((const char *)names.data + at), ctx, &value) == 0)
            json_array_append_new(list, convert_to_ofrep(value));
    }
    buf_deinit(&names);
    return list;
}

void native_ofrep_flags(struct exchange *x)
{
    struct flag_context ctx;
    struct mapper_ref ref;

    if (!read_context(x, &ctx))
        return;
    if (mapper_enter(x->hub->lookup_file, /* hash= */ 0, &ref)) {
        respond_ofrep_error(x, 500, /* code= */ NULL, UNREADABLE);
        return;
    }
    native_respond(x, 200, json_pack("{s:o}", "flags", evaluate_all(ref.map, &ctx)));
    mapper_leave(x->hub->lookup_file, &ref);
    x->uses_etag = true;
}
