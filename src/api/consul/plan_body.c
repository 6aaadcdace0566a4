#include "api/consul/plan_body.h"

#include "lib/base/ascii.h"

#include <string.h>

static bool is_given(const json_t *value)
{
    return value && !(json_is_string(value) && json_string_length(value) == 0) &&
           !(json_is_array(value) && json_array_size(value) == 0);
}

/* ---- kind and target ---- */

static int parse_target(struct consul_reader *r, json_t *check, struct check_plan *plan)
{
    static const struct {
        const char *name;
        enum check_plan_kind kind;
    } kinds[] = {{"HTTP", CHECK_PLAN_KIND_HTTP},
                 {"TCP", CHECK_PLAN_KIND_TCP},
                 {"GRPC", CHECK_PLAN_KIND_GRPC},
                 {"AliasService", CHECK_PLAN_KIND_ALIAS}};

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        json_t *value = consul_get_field(check, kinds[i].name);

        if (!is_given(value))
            continue;
        if (plan->kind)
            return consul_refuse(
                r, "a check must be one of HTTP, TCP, GRPC, Args, AliasService or TTL");
        plan->kind = kinds[i].kind;
        if (consul_read_text(r, value, CHECK_PLAN_TARGET_MAX, &plan->target))
            return 1;
    }
    return 0;
}

static int parse_alias(struct consul_reader *r, json_t *check, struct check_plan *plan)
{
    json_t *node = consul_get_field(check, "AliasNode");

    if (!is_given(node))
        return 0;
    if (plan->kind && plan->kind != CHECK_PLAN_KIND_ALIAS)
        return consul_refuse(r, "AliasNode requires AliasService");
    plan->kind = CHECK_PLAN_KIND_ALIAS;
    return consul_read_text(r, node, CHECK_PLAN_NODE_MAX, &plan->node);
}

static int parse_argv(struct consul_reader *r, json_t *list, struct check_plan *plan)
{
    size_t n = json_array_size(list);
    struct bytes *argv = arena_array(r->mem, n, sizeof(*argv));

    if (!json_is_array(list) || n > CHECK_PLAN_ARGV_MAX_ITEMS)
        return consul_refuse(r, "Args must be a list of up to 64 strings");
    for (size_t i = 0; i < n; i++) {
        if (consul_read_text(r, json_array_get(list, i), CHECK_PLAN_ARGV_MAX, &argv[i]))
            return 1;
    }
    plan->argv = argv;
    plan->argv_n = (uint32_t)n;
    return 0;
}

/* "Script" is a shell command line. */
static int parse_script(struct consul_reader *r, json_t *check, struct check_plan *plan)
{
    json_t *args = consul_get_field(check, "Args"), *script = consul_get_field(check, "Script");
    struct bytes *line;

    if (!is_given(args))
        args = consul_get_field(check, "ScriptArgs");
    if (!is_given(args) && !is_given(script))
        return 0;
    if (plan->kind)
        return consul_refuse(r,
                             "a check must be one of HTTP, TCP, GRPC, Args, AliasService or TTL");
    plan->kind = CHECK_PLAN_KIND_SCRIPT;
    if (is_given(args))
        return parse_argv(r, args, plan);
    line = arena_array(r->mem, 3, sizeof(*line));
    line[0] = bytes_str("/bin/sh");
    line[1] = bytes_str("-c");
    plan->argv = line;
    plan->argv_n = 3;
    return consul_read_text(r, script, CHECK_PLAN_ARGV_MAX, &line[2]);
}

/* ---- options ---- */

static bool has_line_end(struct bytes text)
{
    return text.len && (memchr(text.data, '\n', text.len) || memchr(text.data, '\r', text.len));
}

/* Adds one header per value: {"Accept": ["a", "b"]}. */
static int parse_headers(struct consul_reader *r, json_t *object, struct check_plan *plan)
{
    struct pair *headers = arena_array(r->mem, CHECK_PLAN_HEADERS_MAX_ITEMS, sizeof(*headers));
    const char *name;
    json_t *values;

    if (!json_is_object(object))
        return consul_refuse(r, "Header must be an object of lists of strings");
    plan->headers = headers;
    json_object_foreach(object, name, values)
    {
        size_t n = json_is_array(values) ? json_array_size(values) : 1;

        for (size_t i = 0; i < n; i++) {
            struct pair *h = &headers[plan->headers_n];

            if (plan->headers_n == CHECK_PLAN_HEADERS_MAX_ITEMS)
                return consul_refuse(r, "a check can have at most 16 headers");
            h->key = arena_bytes(r->mem, bytes_str(name));
            if (h->key.len == 0 || h->key.len > PAIR_KEY_MAX || strpbrk(name, "\r\n: ") ||
                consul_read_text(r, json_is_array(values) ? json_array_get(values, i) : values,
                                 PAIR_VALUE_MAX, &h->value) ||
                has_line_end(h->value))
                return consul_refuse(
                    r, "a header of a check must have a name and a single-line value");
            plan->headers_n++;
        }
    }
    return 0;
}

static int parse_bool(struct consul_reader *r, json_t *check, const char *name, bool *ret)
{
    json_t *value = consul_get_field(check, name);

    if (value && !json_is_boolean(value))
        return consul_refuse(r, "TLSSkipVerify and GRPCUseTLS must be true or false");
    *ret = json_is_true(value);
    return 0;
}

static int parse_count(struct consul_reader *r, json_t *check, const char *name, uint32_t *ret)
{
    uint64_t n = 0;

    if (consul_read_unsigned(r, check, name, &n))
        return 1;
    *ret = (uint32_t)(n < UINT32_MAX ? n : UINT32_MAX);
    return 0;
}

static int parse_http_options(struct consul_reader *r, json_t *check, struct check_plan *plan)
{
    json_t *header = consul_get_field(check, "Header");

    if (header && parse_headers(r, header, plan))
        return 1;
    if (consul_read_member(r, check, "Method", CHECK_PLAN_METHOD_MAX, &plan->method) ||
        consul_read_member(r, check, "Body", CHECK_PLAN_BODY_MAX, &plan->body))
        return 1;
    for (size_t i = 0; i < plan->method.len; i++) {
        if (plan->method.data[i] < 'A' || plan->method.data[i] > 'Z')
            return consul_refuse(r, "Method must be an HTTP method, such as GET or POST");
    }
    return 0;
}

/* The name is later inserted into a URL, so its characters are restricted. */
static int parse_server_name(struct consul_reader *r, json_t *check, struct check_plan *plan)
{
    if (consul_read_member(r, check, "TLSServerName", CHECK_PLAN_SERVER_NAME_MAX,
                           &plan->server_name))
        return 1;
    for (size_t i = 0; i < plan->server_name.len; i++) {
        uint8_t c = plan->server_name.data[i];

        if (!ascii_is_alnum(c) && c != '-' && c != '.' && c != '_')
            return consul_refuse(r, "TLSServerName must be a host name, such as db.example.com");
    }
    return 0;
}

static int refuse_unsupported(struct consul_reader *r, json_t *check)
{
    static const char *const others[] = {"UDP", "DockerContainerID", "H2PING", "OSService"};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (is_given(consul_get_field(check, others[i])))
            return consul_refuse(r, "checks must be HTTP, TCP, GRPC, Args, AliasService or TTL; "
                                    "UDP, H2PING, Docker and OSService are not supported");
    }
    return 0;
}

int consul_read_plan(struct consul_reader *r, json_t *check, const struct check_plan **ret)
{
    struct check_plan *plan = arena_alloc(r->mem, sizeof(*plan));

    *ret = NULL;
    if (refuse_unsupported(r, check) || parse_target(r, check, plan) ||
        parse_alias(r, check, plan) || parse_script(r, check, plan))
        return 1;
    if (!plan->kind)
        return 0;
    if (consul_read_duration(r, check, "Interval", &plan->interval_ms) ||
        consul_read_duration(r, check, "Timeout", &plan->timeout_ms) ||
        parse_bool(r, check, "TLSSkipVerify", &plan->tls_skip_verify) ||
        parse_bool(r, check, "GRPCUseTLS", &plan->tls) || parse_server_name(r, check, plan) ||
        parse_count(r, check, "SuccessBeforePassing", &plan->success_threshold) ||
        parse_count(r, check, "FailuresBeforeCritical", &plan->failure_threshold) ||
        parse_http_options(r, check, plan))
        return 1;
    if (!plan->interval_ms && plan->kind != CHECK_PLAN_KIND_ALIAS)
        return consul_refuse(r, "a check that is run needs an Interval, such as 10s");
    *ret = plan;
    return 0;
}
