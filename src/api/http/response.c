/* Helpers with which handlers set the response (exchange.h). */
#include "api/http/exchange.h"

#include "core/wire/text.h"
#include "lib/base/json_writer.h"

#include <stdarg.h>
#include <stdio.h>

#define ERROR_TEXT_MAX 1024

struct buf *response_json(struct exchange *x)
{
    x->response.status = 200;
    x->response.type = "application/json";
    buf_reset(&x->response.body);
    return &x->response.body;
}

void response_text(struct exchange *x, const char *type, const char *text)
{
    x->response.status = 200;
    x->response.type = type;
    buf_reset(&x->response.body);
    buf_str(&x->response.body, text);
}

void response_error(struct exchange *x, unsigned status, const char *code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    struct bytes text = wire_text_format(&x->mem, ERROR_TEXT_MAX, format, args);
    va_end(args);
    struct buf *out = response_json(x);

    x->response.status = status;
    x->response.resource = NULL;
    if (x->consul) {
        x->response.type = "text/plain; charset=utf-8";
        buf_append(out, text.data, text.len);
        return;
    }
    json_open(out, '{');
    json_name(out, "error");
    json_open(out, '{');
    json_put_string(out, "code", code);
    json_put_text(out, "text", text);
    json_close(out, '}');
    json_close(out, '}');
}

static const struct {
    enum fail_code code;
    unsigned status;
} statuses[] = {
    {FAIL_CODE_BAD_REQUEST, 400}, {FAIL_CODE_NOT_ALLOWED, 403}, {FAIL_CODE_NOT_FOUND, 404},
    {FAIL_CODE_REJECTED, 409},    {FAIL_CODE_NOT_READY, 503},   {FAIL_CODE_BUSY, 503},
    {FAIL_CODE_UNCONFIRMED, 504}, {FAIL_CODE_NO_MAJORITY, 500},
};

void response_from_failed(struct exchange *x, struct bytes payload)
{
    struct failed failed;
    struct wire_error err;
    unsigned status = 500;

    if (failed_decode(&failed, payload, &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    for (size_t i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++) {
        if (statuses[i].code == failed.code)
            status = statuses[i].status;
    }
    response_error(x, status, fail_code_name(failed.code), BYTES_FMT, BYTES_ARG(failed.text));
}
