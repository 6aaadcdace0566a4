/* Consul's agent: checks of this host and of services that are registered here, and maintenance. */
#include "api/consul/body.h"
#include "api/consul/consul.h"
#include "core/wire/text.h"

static void respond_empty(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    response_text(x, "text/plain; charset=utf-8", "");
}

/* ---- status updates ---- */

/* Takes the check ID from the path. If it is too long, sets a 404 response and returns 1. */
static int read_check_id(struct exchange *x, struct bytes *ret)
{
    *ret = x->match.args[0];
    if (ret->len <= REPORT_ENDPOINT_CHECK_MAX)
        return 0;
    response_error(x, 404, "not_found", "this host has no check with this ID");
    return 1;
}

static void send_report(struct exchange *x, const struct report_endpoint *request)
{
    struct buf payload = {0};

    report_endpoint_encode(&payload, request);
    exchange_call(x, WIRE_REPORT_ENDPOINT, payload, respond_empty);
}

static void report_status(struct exchange *x, enum endpoint_health health)
{
    struct report_endpoint request = {
        .health = health,
        .output = wire_text_clip(target_get(&x->target, "note"), REPORT_ENDPOINT_OUTPUT_MAX)};

    if (read_check_id(x, &request.check) == 0)
        send_report(x, &request);
}

void consul_check_pass(struct exchange *x)
{
    report_status(x, ENDPOINT_HEALTH_PASSING);
}

void consul_check_warn(struct exchange *x)
{
    report_status(x, ENDPOINT_HEALTH_WARNING);
}

void consul_check_fail(struct exchange *x)
{
    report_status(x, ENDPOINT_HEALTH_CRITICAL);
}

void consul_check_update(struct exchange *x)
{
    struct report_endpoint request;
    struct bytes check;
    const char *why;

    if (read_check_id(x, &check))
        return;
    if (consul_read_report(&request, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    request.check = check;
    send_report(x, &request);
}

/* ---- registration ---- */

void consul_check_register(struct exchange *x)
{
    struct check_endpoint request;
    struct buf payload = {0};
    const char *why;

    if (consul_read_check(&request, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    check_endpoint_encode(&payload, &request);
    exchange_call(x, WIRE_CHECK_ENDPOINT, payload, respond_empty);
}

void consul_check_deregister(struct exchange *x)
{
    struct check_endpoint request = {0};
    struct buf payload = {0};

    if (read_check_id(x, &request.check))
        return;
    check_endpoint_encode(&payload, &request);
    exchange_call(x, WIRE_CHECK_ENDPOINT, payload, respond_empty);
}

/* ---- maintenance ---- */

/* Accepts the same strings as Go's strconv.ParseBool. Returns 1 for any other. */
static int parse_go_bool(struct bytes text, bool *ret)
{
    static const char *const words[] = {"0", "f", "F", "false", "FALSE", "False",
                                        "1", "t", "T", "true",  "TRUE",  "True"};

    for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (!bytes_equal_str(text, words[i]))
            continue;
        *ret = i >= 6;
        return 0;
    }
    return 1;
}

static void set_maintenance(struct exchange *x, struct bytes name)
{
    struct set_maintenance request = {
        .name = name,
        .reason = wire_text_clip(target_get(&x->target, "reason"), SET_MAINTENANCE_REASON_MAX)};
    struct buf payload = {0};

    if (parse_go_bool(target_get(&x->target, "enable"), &request.enable) != 0) {
        response_error(x, 400, "bad_request", "enable: expected true or false");
        return;
    }
    if (name.len > SET_MAINTENANCE_NAME_MAX) {
        response_error(x, 404, "not_found", "there is no service with this ID");
        return;
    }
    set_maintenance_encode(&payload, &request);
    exchange_call(x, WIRE_SET_MAINTENANCE, payload, respond_empty);
}

void consul_agent_maintenance(struct exchange *x)
{
    set_maintenance(x, (struct bytes){0});
}

void consul_service_maintenance(struct exchange *x)
{
    set_maintenance(x, x->match.args[0]);
}
