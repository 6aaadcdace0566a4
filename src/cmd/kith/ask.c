#include "cmd/kith/ask.h"

#include "cmd/kith/suggest.h"

#include "client/client_seen.h"
#include "cmd/kith/connect.h"
#include "cmd/kith/older_daemon.h"
#include "cmd/kith/short_names.h"
#include "spec/units.h"
#include "store/identity.h"
#include "wire/frame.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PAUSE_MS  300
#define GLANCE_MS 300 /* for its version, after it has not answered */

kith_time ask_now(void)
{
    struct timespec ts;

    clock_gettime(CLOCK_MONOTONIC, &ts);
    return (kith_time)ts.tv_sec * KITH_SEC + ts.tv_nsec / 1000;
}

int64_t ask_wall_ms(void)
{
    struct timespec ts;

    clock_gettime(CLOCK_REALTIME, &ts);
    return (int64_t)ts.tv_sec * 1000 + ts.tv_nsec / 1000000;
}

void ask_pause(void)
{
    nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
}

struct ulid ask_fresh_id(void)
{
    return identity_fresh_id(ask_wall_ms());
}

struct traceparent ask_trace(void)
{
    const char *value = getenv(TRACEPARENT_VARIABLE);

    return traceparent_read(bytes_str(value ? value : ""));
}

int ask_timeout_ms(const struct kith *k, int otherwise_ms)
{
    if (!args_has(&k->args, FLAG_TIMEOUT))
        return otherwise_ms;
    return k->args.number[FLAG_TIMEOUT] > INT32_MAX ? INT32_MAX : (int)k->args.number[FLAG_TIMEOUT];
}

static enum kith_client_result dial(struct kith *k, int timeout_ms)
{
    if (k->is_broken)
        ask_hang_up(k);
    if (k->client)
        return KITH_CLIENT_OK;
    enum kith_client_result r = connect_any(k, timeout_ms);
    struct ulid trace = traceparent_id(bytes_str(ask_trace().s));

    client_trace(k->client, &trace);
    return r;
}

void ask_hang_up(struct kith *k)
{
    connect_close(k);
    k->is_broken = false;
}

static struct ask unanswered(struct kith *k, enum kith_client_result r)
{
    k->is_broken = r == KITH_CLIENT_UNREACHABLE && connect_is_indirect(k);
    return (struct ask){.result = r};
}

static struct ask decode(struct kith *k, const struct kith_answer *answer)
{
    const struct wire_kind_info *info = frame_kind(answer->kind);
    struct bytes payload = arena_bytes(&k->mem, bytes_of(answer->payload, answer->payload_len));
    struct wire_error err;

    if (!info)
        return (struct ask){.result = KITH_CLIENT_GARBLED};
    void *decoded = arena_alloc(&k->mem, info->type->size);

    if (wire_decode(decoded, info->type, payload, &k->mem, &err))
        return (struct ask){.result = KITH_CLIENT_GARBLED};
    return (struct ask){.kind = info->kind, .answer = decoded};
}

struct ask ask_once(struct kith *k, enum wire_kind kind, const void *request, int timeout_ms)
{
    struct buf payload = {0};
    struct kith_answer answer;
    enum kith_client_result r = dial(k, timeout_ms);

    if (r)
        return unanswered(k, r);
    wire_encode(&payload, frame_kind(kind)->type, request);
    r = kith_client_request(k->client, (uint16_t)kind, payload.data, payload.len, timeout_ms,
                            &answer);
    buf_deinit(&payload);
    if (r)
        return unanswered(k, r);
    return decode(k, &answer);
}

void ask_tell(struct kith *k, enum wire_kind kind, const void *message)
{
    struct buf payload = {0};

    wire_encode(&payload, frame_kind(kind)->type, message);
    if (k->client) /* what does not get through shows in what comes, or does not */
        (void)kith_client_send(k->client, (uint16_t)kind, payload.data, payload.len);
    buf_deinit(&payload);
}

struct ask ask_next(struct kith *k, kith_time until_us)
{
    struct kith_answer answer;
    kith_time left_us = until_us - ask_now();
    int timeout_ms = left_us > 0 ? (int)((left_us + KITH_MS - 1) / KITH_MS) : 0;
    enum kith_client_result r = kith_client_next(k->client, timeout_ms, &answer);

    if (r)
        return unanswered(k, r);
    return decode(k, &answer);
}

int ask_ack(const struct kith *k, struct ack *ret)
{
    const char *ack = k->args.text[FLAG_ACK], *wait = k->args.text[FLAG_WAIT];
    bool converged = wait && strcmp(wait, "converged") == 0;
    uint64_t count;

    *ret = (struct ack){.kind = converged ? ACK_KIND_CONVERGED : ACK_KIND_HERE};
    if (!ack && args_has(&k->args, FLAG_ACK))
        return kith_usage(k, "--ack needs a value: N, majority or all");
    if (!ack)
        return KITH_DONE;
    if (converged)
        return kith_usage(k, "give --ack or --wait converged, not both");
    if (strcmp(ack, "majority") == 0)
        ret->kind = ACK_KIND_MAJORITY;
    else if (strcmp(ack, "all") == 0)
        ret->kind = ACK_KIND_ALL;
    else if (units_whole(bytes_str(ack), &count) == 0 && count >= 1 && count <= UINT32_MAX)
        *ret = (struct ack){.kind = ACK_KIND_COUNT, .count = (uint32_t)count};
    else
        return kith_usage(k, "--ack %s: expected a number of hosts, majority or all", ack);
    return KITH_DONE;
}

bool ask_is_busy(const struct ask *a)
{
    const struct failed *f = a->answer;

    return a->result == KITH_CLIENT_OK && a->kind == WIRE_FAILED &&
           (f->code == FAIL_CODE_NOT_READY || f->code == FAIL_CODE_BUSY);
}

static int explain(struct kith *k, const struct ask *a)
{
    const struct failed *f = a->answer;
    const char *why = arena_str(&k->mem, bytes_str(kith_client_why(k->client)));
    const struct older_daemon *older =
        a->result == KITH_CLIENT_TIMEOUT ? older_daemon_find(k, GLANCE_MS) : NULL;

    if (older)
        return kith_failed_with(
            "timeout",
            "the host did not respond. It runs Kith %s, which may not support this request: "
            "upgrade it, or use another host",
            older->version);
    if (a->result == KITH_CLIENT_GARBLED && !*why)
        return kith_failed(
            "cannot parse the host's response: check that kith and kithd have the same version");
    if (a->result)
        return kith_failed_with(a->result == KITH_CLIENT_TIMEOUT ? "timeout" : "unreachable", "%s",
                                why);
    if (a->kind == WIRE_FAILED) {
        const char *code = fail_code_name(f->code);
        int status = kith_failed_with(code ? code : "failed", BYTES_FMT, BYTES_ARG(f->text));

        if (f->code == FAIL_CODE_NOT_FOUND)
            suggest_names(k);
        return status;
    }
    return kith_failed("unexpected response '%s' from the host: check that kith and kithd have "
                       "the same version",
                       frame_kind_name(a->kind));
}

const void *ask(struct kith *k, enum wire_kind kind, const void *request, enum wire_kind expected,
                int *ret_status)
{
    return ask_long(k, kind, request, expected, ASK_TIMEOUT_MS, ret_status);
}

const void *ask_long(struct kith *k, enum wire_kind kind, const void *request,
                     enum wire_kind expected, int answer_ms, int *ret_status)
{
    int timeout_ms = ask_timeout_ms(k, answer_ms);
    kith_time deadline_us = ask_now() + ask_timeout_ms(k, ASK_TIMEOUT_MS) * KITH_MS;
    struct wire_error err;
    struct ask a;

    if (wire_check(frame_kind(kind)->type, request,
                   &err)) { /* only words of the command line can break bounds */
        *ret_status = kith_usage(k, "%s: %s", err.field, err.why);
        return NULL;
    }
    const char *wrong = older_daemon_ignores(k, kind, request, timeout_ms);

    if (wrong) {
        *ret_status =
            kith_failed("hosts with an earlier version of Kith %s: upgrade them first", wrong);
        return NULL;
    }
    while (a = ask_once(k, kind, request, timeout_ms), ask_is_busy(&a) && ask_now() < deadline_us)
        ask_pause();
    *ret_status = KITH_DONE;
    k->has_changed |= a.result == KITH_CLIENT_OK && a.kind == WIRE_CHANGED;
    if (a.result == KITH_CLIENT_OK && a.kind == expected)
        return a.answer;
    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_FAILED &&
        ((const struct failed *)a.answer)->code == FAIL_CODE_NOT_FOUND)
        short_names_retry(k);
    *ret_status = explain(k, &a);
    return NULL;
}

const struct bus *ask_bus(struct kith *k, const char *service, int *ret_status)
{
    struct get_bus request = {.service = bytes_str(service ? service : "")};
    const struct bus *says = ask(k, WIRE_GET_BUS, &request, WIRE_BUS, ret_status);

    if (!says || !says->problem.len)
        return says;
    *ret_status =
        kith_failed("the message bus is not running: " BYTES_FMT, BYTES_ARG(says->problem));
    return NULL;
}

int ask_and_show(struct kith *k, enum wire_kind kind, const void *request, enum wire_kind expected,
                 enum view_shape shape)
{
    int status;
    const void *answer = ask(k, kind, request, expected, &status);

    if (!answer)
        return status;
    view_answer(&k->out, expected, answer, kith_style(k, shape));
    return kith_print(k);
}
