/*
 * The API route for `kith exec`. Each request is one poll of a session (daemon/supervise/execs.h), so the token, its
 * roles and the origin are checked for every piece of input.
 */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/wire/gen/client.h"
#include "daemon/store/identity.h"
#include "lib/base/base64.h"
#include "lib/base/json_writer.h"

static void respond_with_output(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    const struct exec *request = x->work;
    struct exec_response response;
    struct wire_error err;

    if (kind != WIRE_EXEC_RESPONSE || exec_response_decode(&response, payload, &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    struct buf *out = response_json(x);

    json_open(out, '{');
    json_put_ulid(out, "session", &request->session);
    if (!ulid_is_zero(&response.node))
        json_put_ulid(out, "node", &response.node);
    json_put_unsigned(out, "input_taken", response.input_accepted);
    json_put_string(out, "output", base64_text(&x->mem, response.output));
    json_put_string(out, "errors", base64_text(&x->mem, response.stderr_data));
    json_put_bool(out, "ended", response.exited);
    if (response.exited)
        json_put_unsigned(out, "status",
                          response.status < 0 ? 128 - (uint64_t)response.status
                                              : (uint64_t)response.status);
    json_close(out, '}');
}

/* Returns false after responding with an error. */
static bool read_request(struct exchange *x, struct exec *ret)
{
    json_t *body = native_parse_body(x);
    const json_t *input = json_object_get(body, "input");
    bool good = body != NULL;

    if (input && !(json_is_string(input) &&
                   base64_read_copy(&ret->input, bytes_str(json_string_value(input)),
                                    BASE64_STANDARD, &x->mem))) {
        response_error(x, 400, "bad_request", "input: expected base64");
        good = false;
    }
    json_object_del(body, "input");
    good = good && native_read_object(x, &exec_struct, ret, body);
    json_decref(body);
    return good;
}

/* Returns why the request is invalid, or NULL. */
static const char *complete_request(struct exec *request)
{
    if (request->profile_ms || request->daemon || request->connect || request->attach ||
        request->dashboard)
        return "this route only runs programs";
    if (!ulid_is_zero(&request->session))
        return NULL;
    if (!request->argv_n && !request->command)
        return "give argv to start a program, or session to continue one";
    identity_random(&request->session, sizeof(request->session));
    return NULL;
}

void native_exec(struct exchange *x)
{
    struct exec *request = x->work = arena_alloc(&x->mem, sizeof(*request));

    if (!read_request(x, request))
        return;
    const char *why = complete_request(request);

    request->instance = x->match.args[0];
    if (why)
        response_error(x, 400, "bad_request", "%s", why);
    else
        native_request(x, WIRE_EXEC, request, respond_with_output);
}
