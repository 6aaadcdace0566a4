#include "daemon/telemetry/otlp_sender.h"
#include "core/wire/telemetry_rules.h"
#include "lib/base/mem.h"
#include <sodium.h>
#include <stdio.h>
#include <string.h>

struct otlp_sender {
    struct telemetry_task *task;
    struct arena mem;
    struct http_call call;
    struct http_client *client;
    kith_time backoff_us; /* 0: the last attempt needed no retry */
};

static const char *header_line(struct bytes name, struct bytes value, struct arena *mem)
{
    return arena_printf(mem, BYTES_FMT ": " BYTES_FMT, BYTES_ARG(name), BYTES_ARG(value));
}

static void build_headers(struct otlp_sender *s)
{
    const struct effect_telemetry *config = s->task->config;
    const struct telemetry_settings *settings = &config->settings;
    const char **lines =
        arena_array(&s->mem, 1 + settings->headers_n + config->secrets_n, sizeof *lines);
    struct bytes value;
    uint32_t n = 0;
    lines[n++] = "Content-Type: application/x-protobuf";
    for (uint32_t i = 0; i < settings->headers_n; i++)
        if (telemetry_rules_header_value(settings->headers[i].value, &value))
            lines[n++] = header_line(settings->headers[i].key, value, &s->mem);
    for (uint32_t i = 0; i < config->secrets_n; i++)
        lines[n++] = header_line(settings->secret_headers[i].key, config->secrets[i], &s->mem);
    s->call.headers = lines;
    s->call.headers_n = n;
}

struct otlp_sender *otlp_sender_new(struct telemetry_task *task)
{
    struct otlp_sender *s = mem_alloc(sizeof *s);
    struct buf url = {0};
    s->task = task;
    (void)telemetry_rules_print_url(&url, &task->config->settings, task->sink);
    s->call.url = arena_str(&s->mem, buf_bytes(&url));
    s->call.user_agent = arena_printf(&s->mem, "kith/" BYTES_FMT, BYTES_ARG(task->config->version));
    s->call.ca_certificates = task->config->settings.ca_certificates;
    build_headers(s);
    s->call.has_body = true;
    s->call.read_max_bytes = OTLP_RESPONSE_READ_MAX;
    s->call.kept_max_bytes = OTLP_RESPONSE_KEPT_MAX;
    s->client = http_client_new();
    buf_deinit(&url);
    return s;
}

void otlp_sender_free(struct otlp_sender *s)
{
    http_client_free(s->client);
    arena_deinit(&s->mem);
    mem_free(s);
}

/* The jitter keeps the hosts of a cluster from returning to a receiver all at once. */
static kith_time next_backoff(struct otlp_sender *s)
{
    s->backoff_us =
        s->backoff_us > 0 ? kith_time_min(2 * s->backoff_us, OTLP_BACKOFF_MAX) : OTLP_BACKOFF_MIN;
    return s->backoff_us - randombytes_uniform((uint32_t)(s->backoff_us / 2));
}

static void record_outcome(struct otlp_sender *s, struct otlp_outcome *o, uint64_t items)
{
    if (o->verdict == OTLP_CANCELLED)
        return;
    if (o->verdict == OTLP_RETRY) {
        kith_time backoff_us = next_backoff(s);
        o->retry_us = o->retry_us > backoff_us ? o->retry_us : backoff_us;
    } else {
        s->backoff_us = 0;
    }
    o->rejected = o->rejected < items ? o->rejected : items;
    if (o->verdict != OTLP_ACCEPTED || (items > 0 && o->rejected == items))
        telemetry_on_failure(s->task, o->message);
    else
        telemetry_on_sent(s->task, items - o->rejected);
    if (o->verdict == OTLP_ACCEPTED && o->message[0] != '\0')
        telemetry_on_dropped(s->task, o->rejected, o->message);
}

static struct otlp_outcome send_request(struct otlp_sender *s, struct bytes body, uint64_t items,
                                        kith_time timeout_us, int cancel_fd)
{
    const struct effect_telemetry *config = s->task->config;
    struct otlp_outcome o = {.verdict = OTLP_RETRY};
    if (config->problem.len > 0) {
        snprintf(o.message, sizeof o.message, BYTES_FMT, BYTES_ARG(config->problem));
    } else {
        struct http_call call = s->call;
        call.body = body;
        call.timeout_us = timeout_us;
        struct http_response r = http_client_send(s->client, &call, cancel_fd);
        o = otlp_response_read(&r, config);
    }
    record_outcome(s, &o, items);
    return o;
}

struct otlp_outcome otlp_sender_post(struct otlp_sender *s, struct bytes body, uint64_t items)
{
    return send_request(s, body, items, OTLP_TIMEOUT, s->task->stop_fd);
}

struct otlp_outcome otlp_sender_flush(struct otlp_sender *s, struct bytes body, uint64_t items)
{
    return send_request(s, body, items, OTLP_FLUSH_TIMEOUT, /* cancel_fd= */ -1);
}
