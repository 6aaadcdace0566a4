#include "addons/earn/daemon/earn_fetch.h"

#include "lib/base/buf.h"
#include "lib/base/version.h"

#include <sodium.h>
#include <stdio.h>

/* Blocks if `group` is NULL. */
static void send_request(struct fetch *f, struct http_group *group,
                         const struct fetch_request *request)
{
    struct buf authorization = {0};
    const char *headers[2];
    char user_agent[sizeof("kith-earn/") + VERSION_MAX_BYTES];
    struct http_call call = {
        .url = request->url,
        .method = request->method,
        .headers = headers,
        .has_body = request->body.len > 0,
        .body = request->body,
        .user_agent = user_agent,
        .timeout_us = request->timeout_us,
        .read_max_bytes = FETCH_BODY_MAX,
    };

    snprintf(user_agent, sizeof(user_agent), "kith-earn/%s", kith_version);
    if (call.has_body)
        headers[call.headers_n++] = "Content-Type: application/json";
    if (request->authorization) {
        buf_printf(&authorization, "Authorization: %s", request->authorization);
        headers[call.headers_n++] = buf_cstr(&authorization);
    }
    if (!f->client)
        f->client = http_client_new();
    f->body = (struct bytes){0};
    if (group) {
        http_group_start(group, f->client, &call);
    } else {
        struct http_response response = http_client_send(f->client, &call, /* cancel_fd= */ -1);

        fetch_finish(f, &response);
    }
    if (authorization.len)
        sodium_memzero(authorization.data, authorization.len);
    buf_deinit(&authorization);
}

void fetch_start(struct fetch *f, struct http_group *group, const struct fetch_request *request)
{
    send_request(f, group, request);
}

void fetch_finish(struct fetch *f, const struct http_response *response)
{
    enum http_failure failure = response->failure;

    f->status = failure ? 0 : response->status;
    f->body = response->body;
    f->retry_after_s = response->retry_after_s;
    f->why = failure == HTTP_FAILURE_TIMEOUT     ? "it did not respond in time"
             : failure == HTTP_FAILURE_CONNECT   ? "nothing listens at its address"
             : failure == HTTP_FAILURE_TOO_LARGE ? "its response exceeds 48 MiB"
                                                 : response->summary;
}

long fetch_blocking(struct fetch *f, const struct fetch_request *request)
{
    send_request(f, /* group= */ NULL, request);
    return f->status;
}

void fetch_deinit(struct fetch *f)
{
    http_client_free(f->client);
    *f = (struct fetch){0};
}
