#include "fake_daemon.h"

#include "client/libkith/client_status.h"

#include <stdio.h>
#include <time.h>

#include "test.h"

#define REQUESTS_MAX 10000 /* ends a test that would loop */

static struct {
    fake_handler *handler;
    struct connection conn;
    struct kith_context context;
    struct arena mem;
    enum wire_kind kind;
    struct buf payload;
    unsigned requests;
} fake;

static FILE *real_stderr;
static struct buf printed;

/* The text also goes to the real stderr, because cmocka reports a failed assertion there. */
static ssize_t capture_stderr(void *cookie, const char *data, size_t len)
{
    (void)cookie;
    buf_append(&printed, data, len);
    return (ssize_t)fwrite(data, 1, len, real_stderr);
}

struct connection *fake_daemon_start(fake_handler *handler)
{
    fake.handler = handler;
    fake.requests = 0;
    fake.conn = (struct connection){.options.directory = "/no/such/directory",
                                    .context = &fake.context,
                                    .mem = &fake.mem,
                                    .client = client_new_failed("no response")};
    buf_reset(&printed);
    real_stderr = real_stderr ? real_stderr : stderr;
    stderr = fopencookie(NULL, "w", (cookie_io_functions_t){.write = capture_stderr});
    setbuf(stderr, NULL);
    return &fake.conn;
}

const char *fake_daemon_stop(void)
{
    fclose(stderr);
    stderr = real_stderr;
    connection_deinit(&fake.conn);
    arena_deinit(&fake.mem);
    buf_deinit(&fake.payload);
    return buf_cstr(&printed);
}

enum kith_client_result fake_daemon_reply(enum wire_kind kind, const void *response)
{
    fake.kind = kind;
    buf_reset(&fake.payload);
    wire_encode(&fake.payload, frame_kind(kind)->type, response);
    return KITH_CLIENT_OK;
}

enum kith_client_result fake_daemon_refuse(enum fail_code code, const char *text)
{
    return fake_daemon_reply(WIRE_FAILED, &(struct failed){.code = code, .text = bytes_str(text)});
}

enum kith_client_result __wrap_kith_client_request(struct kith_client *client, uint16_t kind,
                                                   const void *payload, size_t payload_len,
                                                   int timeout_ms, struct kith_answer *ret);
int __wrap_nanosleep(const struct timespec *duration, struct timespec *remaining);

enum kith_client_result __wrap_kith_client_request(struct kith_client *client, uint16_t kind,
                                                   const void *payload, size_t payload_len,
                                                   int timeout_ms, struct kith_answer *ret)
{
    const struct wire_kind_info *info = frame_kind(kind);
    struct arena mem = {0};
    struct wire_error err;
    void *request = arena_alloc(&mem, info->type->size);

    (void)client;
    (void)timeout_ms;
    assert_true(++fake.requests < REQUESTS_MAX);
    assert_int_equal(wire_decode(request, info->type, bytes_of(payload, payload_len), &mem, &err),
                     0);
    enum kith_client_result result = fake.handler(info->kind, request);

    *ret = (struct kith_answer){
        .kind = (uint16_t)fake.kind, .payload = fake.payload.data, .payload_len = fake.payload.len};
    arena_deinit(&mem);
    return result;
}

int __wrap_nanosleep(const struct timespec *duration, struct timespec *remaining)
{
    (void)duration;
    (void)remaining;
    return 0;
}
