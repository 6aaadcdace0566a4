#include "lib/os/http_client.h"

#include "lib/base/rng.h"
#include "lib/os/spawn.h"
#include "test.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define BODY_MAX 100000

/* Python's HTTP server returns the body, with the method and the client's port as its type. /hang never responds. */
static const char server_source[] =
    "import http.server, time\n"
    "class Echo(http.server.BaseHTTPRequestHandler):\n"
    "    protocol_version, disable_nagle_algorithm = 'HTTP/1.1', True\n"
    "    def do_GET(self):\n"
    "        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))\n"
    "        time.sleep(100 if self.path == '/hang' else 0)\n"
    "        self.send_response(307)\n"
    "        for header in (('Content-Type', f'{self.command} {self.client_address[1]}'),\n"
    "                       ('Content-Length', len(body)), ('Location', '/hang'),\n"
    "                       ('Retry-After', 7), ('Cache-Control', 'public, max-age=9')):\n"
    "            self.send_header(*header)\n"
    "        self.end_headers()\n"
    "        self.wfile.write(body)\n"
    "    do_POST = do_PUT = do_GET\n"
    "server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Echo)\n"
    "print(f'http://127.0.0.1:{server.server_port}/', end='', flush=True)\n"
    "server.serve_forever()\n";

static pid_t server;
static char url[64], hanging_url[sizeof(url) + 4];
static uint8_t data[BODY_MAX + 1];

static int start_server(void **state)
{
    (void)state;
    struct spawn_plan plan = {.argv = (const char *const[]){"python3", "-c", server_source, NULL},
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_NULL},
                              .fds_n = 3,
                              .death_signal = SIGKILL};
    int fd;

    if (spawn_piped(&server, &fd, &plan) != 0 || read(fd, url, sizeof(url) - 1) <= 0)
        return 1;
    snprintf(hanging_url, sizeof(hanging_url), "%shang", url);
    return close(fd);
}

static int stop_server(void **state)
{
    (void)state;
    return kill(server, SIGKILL) != 0 || spawn_wait(server) < 0;
}

static struct http_call post_of(size_t len)
{
    return (struct http_call){.url = url,
                              .has_body = true,
                              .body = bytes_of(data, len),
                              .timeout_us = 60 * KITH_SEC,
                              .read_max_bytes = BODY_MAX};
}

static void bodies_return_over_one_connection(void **state)
{
    (void)state;
    struct http_client *c = http_client_new();
    char port[16] = "", expected[32];
    struct rng rng;

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 60; round++) {
        struct http_call call = post_of(round % 2 ? rng_below(&rng, BODY_MAX + 1) : 0);

        rng_bytes(&rng, data, sizeof(data));
        call.has_body = call.body.len > 0 || rng_below(&rng, 2);
        call.method = rng_below(&rng, 4) ? NULL : "PUT";
        struct http_response r = http_client_send(c, &call, -1);

        assert_int_equal(r.failure, HTTP_FAILURE_NONE);
        assert_int_equal(r.status, 307); /* it is not followed */
        assert_true(bytes_equal(r.body, call.body));
        assert_true(r.retry_after_s == 7 && r.has_max_age && r.max_age_s == 9);
        if (round == 0)
            snprintf(port, sizeof(port), "%s", r.content_type + strcspn(r.content_type, " "));
        snprintf(expected, sizeof(expected), "%s%s",
                 call.method     ? call.method
                 : call.has_body ? "POST"
                                 : "GET",
                 port);
        assert_string_equal(r.content_type, expected);
    }
    http_client_free(c);
}

static void limits_end_a_request(void **state)
{
    (void)state;
    struct http_client *c = http_client_new();
    struct http_call call = post_of(BODY_MAX + 1);
    int readable = eventfd(1, EFD_CLOEXEC);

    call.kept_max_bytes = 10;
    struct http_response r = http_client_send(c, &call, -1);

    assert_true(r.failure == HTTP_FAILURE_TOO_LARGE && r.status == 307 && r.body.len == 10);
    call.url = hanging_url;
    assert_true(http_client_send(c, &call, readable).cancelled);
    call.timeout_us = 0;
    r = http_client_send(c, &call, -1);
    assert_true(r.failure == HTTP_FAILURE_TIMEOUT && r.status == 0 && !r.cancelled);
    call = (struct http_call){.url = "file:///dev/null", .timeout_us = 60 * KITH_SEC};
    assert_int_equal(http_client_send(c, &call, -1).failure, HTTP_FAILURE_OTHER);
    close(readable);
    http_client_free(c);
}

static void a_slow_request_does_not_delay_its_group(void **state)
{
    (void)state;
    struct http_client *slow = http_client_new(), *quick = http_client_new();
    const struct http_client *ended;
    struct http_group *g = http_group_new();
    struct http_call call = post_of(3);
    struct http_response r;

    memset(data, 'a', 3);
    http_group_start(g, quick, &call);
    memset(data, 'b', 3); /* the body was copied */
    call.url = hanging_url;
    http_group_start(g, slow, &call);
    while ((ended = http_group_next(g, &r)) == NULL)
        assert_false(http_group_wait(g, KITH_SEC, -1));
    assert_ptr_equal(ended, quick);
    assert_true(bytes_equal_str(r.body, "aaa"));
    http_client_free(slow);
    assert_null(http_group_next(g, &r));
    http_client_free(quick);
    http_group_free(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bodies_return_over_one_connection),
        cmocka_unit_test(limits_end_a_request),
        cmocka_unit_test(a_slow_request_does_not_delay_its_group),
    };

    return cmocka_run_group_tests(tests, start_server, stop_server);
}
