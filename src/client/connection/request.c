/* The requests of client/connection/connection.h. */
#include "client/connection/connection.h"
#include "client/connection/older_daemon.h"
#include "core/wire/frame.h"
#include "daemon/store/identity.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PAUSE_MS   300
#define VERSION_MS 300 /* timeout for querying the version after a request has timed out */

void connection_pause(void)
{
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
}

struct ulid connection_new_id(void)
{
    return identity_new_id(clock_wall_us() / KITH_MS);
}

struct traceparent connection_trace(void)
{
    const char *value = getenv(TRACEPARENT_VARIABLE);

    return traceparent_read(bytes_str(value ? value : ""));
}

int connection_timeout_ms(const struct connection *conn, int default_ms)
{
    return conn->options.has_timeout ? conn->options.timeout_ms : default_ms;
}

static struct conn_result record_failure(struct connection *conn, enum kith_client_result r)
{
    conn->is_broken = r == KITH_CLIENT_UNREACHABLE && connection_is_indirect(conn);
    return (struct conn_result){.result = r};
}

static struct conn_result decode_response(struct connection *conn,
                                          const struct kith_answer *response)
{
    const struct wire_kind_info *info = frame_kind(response->kind);
    struct bytes payload =
        arena_bytes(conn->mem, bytes_of(response->payload, response->payload_len));
    struct wire_error err;

    if (!info)
        return (struct conn_result){.result = KITH_CLIENT_GARBLED};
    void *decoded = arena_alloc(conn->mem, info->type->size);

    if (wire_decode(decoded, info->type, payload, conn->mem, &err))
        return (struct conn_result){.result = KITH_CLIENT_GARBLED};
    return (struct conn_result){.kind = info->kind, .response = decoded};
}

struct conn_result connection_try(struct connection *conn, enum wire_kind kind, const void *request,
                                  int timeout_ms)
{
    struct buf payload = {0};
    struct kith_answer response;
    enum kith_client_result r = connection_open(conn, timeout_ms);

    if (r)
        return record_failure(conn, r);
    wire_encode(&payload, frame_kind(kind)->type, request);
    r = kith_client_request(conn->client, (uint16_t)kind, payload.data, payload.len, timeout_ms,
                            &response);
    buf_deinit(&payload);
    if (r)
        return record_failure(conn, r);
    return decode_response(conn, &response);
}

const void *connection_query(struct connection *conn, enum wire_kind kind, const void *request,
                             enum wire_kind expected, int timeout_ms)
{
    struct conn_result res = connection_try(conn, kind, request, timeout_ms);

    return res.result == KITH_CLIENT_OK && res.kind == expected ? res.response : NULL;
}

void connection_send(struct connection *conn, enum wire_kind kind, const void *message)
{
    struct buf payload = {0};

    wire_encode(&payload, frame_kind(kind)->type, message);
    if (conn->client) /* a failure shows in the responses, or in their absence */
        (void)kith_client_send(conn->client, (uint16_t)kind, payload.data, payload.len);
    buf_deinit(&payload);
}

struct conn_result connection_receive(struct connection *conn, kith_time until_us)
{
    struct kith_answer response;
    kith_time left_us = until_us - clock_now_us();
    int timeout_ms = left_us > 0 ? (int)((left_us + KITH_MS - 1) / KITH_MS) : 0;
    enum kith_client_result r = kith_client_next(conn->client, timeout_ms, &response);

    if (r)
        return record_failure(conn, r);
    return decode_response(conn, &response);
}

bool conn_result_is_busy(const struct conn_result *res)
{
    const struct failed *f = res->response;

    return res->result == KITH_CLIENT_OK && res->kind == WIRE_FAILED &&
           (f->code == FAIL_CODE_NOT_READY || f->code == FAIL_CODE_BUSY);
}

static const char *find_position(const struct connection *conn, struct bytes refusal)
{
    for (uint32_t i = 0; i < conn->positions_n; i++) {
        if (conn->positions[i].key.len && bytes_starts(refusal, conn->positions[i].key))
            return arena_printf(conn->mem, BYTES_FMT ": ", BYTES_ARG(conn->positions[i].value));
    }
    return "";
}

int connection_report_failure(struct connection *conn, const struct conn_result *res)
{
    const struct failed *f = res->response;
    const char *why = arena_str(conn->mem, bytes_str(kith_client_why(conn->client)));
    const struct older_daemon *older =
        res->result == KITH_CLIENT_TIMEOUT ? older_daemon_find(conn, VERSION_MS) : NULL;

    if (older)
        return kith_failed_with(
            "timeout",
            "the host did not respond. It runs Kith %s, which may not support this request: "
            "upgrade it, or use another host",
            older->version);
    if (res->result == KITH_CLIENT_GARBLED && !*why)
        return kith_failed(
            "cannot parse the host's response: check that kith and kithd have the same version");
    if (res->result)
        return kith_failed_with(res->result == KITH_CLIENT_TIMEOUT ? "timeout" : "unreachable",
                                "%s", why);
    if (res->kind == WIRE_FAILED) {
        const char *code = fail_code_name(f->code);

        if (f->code == FAIL_CODE_NOT_FOUND && conn->report_not_found)
            return conn->report_not_found(conn->user, f);
        return kith_failed_with(code ? code : "failed", "%s" BYTES_FMT,
                                find_position(conn, f->text), BYTES_ARG(f->text));
    }
    return kith_failed("unexpected response '%s' from the host: check that kith and kithd have "
                       "the same version",
                       frame_kind_name(res->kind));
}

const void *connection_request(struct connection *conn, enum wire_kind kind, const void *request,
                               enum wire_kind expected, int *ret_status)
{
    return connection_request_long(conn, kind, request, expected, CONN_TIMEOUT_MS, ret_status);
}

const void *connection_request_long(struct connection *conn, enum wire_kind kind,
                                    const void *request, enum wire_kind expected, int response_ms,
                                    int *ret_status)
{
    int timeout_ms = connection_timeout_ms(conn, response_ms);
    kith_time deadline_us = clock_now_us() + connection_timeout_ms(conn, CONN_TIMEOUT_MS) * KITH_MS;
    struct wire_error err;
    struct conn_result res;

    /* Only the user's input can exceed a bound. */
    if (wire_check(frame_kind(kind)->type, request, &err)) {
        *ret_status = kith_usage_error("%s: %s", err.field, err.why);
        return NULL;
    }
    const char *unsupported = older_daemon_check_request(conn, kind, request, timeout_ms);

    if (unsupported) {
        *ret_status = kith_failed("hosts with an earlier version of Kith %s: upgrade them first",
                                  unsupported);
        return NULL;
    }
    while (res = connection_try(conn, kind, request, timeout_ms),
           conn_result_is_busy(&res) && clock_now_us() < deadline_us)
        connection_pause();
    *ret_status = KITH_DONE;
    conn->change_accepted |= res.result == KITH_CLIENT_OK && res.kind == WIRE_CHANGED;
    if (res.result == KITH_CLIENT_OK && res.kind == expected)
        return res.response;
    *ret_status = connection_report_failure(conn, &res);
    return NULL;
}

const struct bus *connection_find_bus(struct connection *conn, const char *service, int *ret_status)
{
    struct get_bus request = {.service = bytes_str(service ? service : "")};
    const struct bus *bus = connection_request(conn, WIRE_GET_BUS, &request, WIRE_BUS, ret_status);

    if (!bus || !bus->problem.len)
        return bus;
    *ret_status =
        kith_failed("the message bus is not running: " BYTES_FMT, BYTES_ARG(bus->problem));
    return NULL;
}
