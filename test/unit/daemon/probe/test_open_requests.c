#include "daemon/probe/open_requests.h"

#include "test.h"

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

static void pass(int from, int to)
{
    char byte;

    assert_int_equal(write(from, "x", 1), 1);
    assert_int_equal(read(to, &byte, 1), 1);
}

static void a_connection_counts_while_it_has_a_request(void **state)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(at);
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);

    (void)state;
    assert_false(bind(listener, (struct sockaddr *)&at, size) || listen(listener, 1) ||
                 getsockname(listener, (struct sockaddr *)&at, &size) ||
                 connect(client, (struct sockaddr *)&at, size));
    int server = accept(listener, NULL, NULL);
    struct bound_port port = {.port = ntohs(at.sin_port)};
    struct open_requests direct = {.ports = &port, .ports_n = 1}, proxied = direct, later = direct;

    proxied.proxied = true;
    later.waited_ms = 3600000;
    assert_int_equal(open_requests_count(&direct), 0);
    assert_int_equal(open_requests_count(&proxied), 1);
    pass(client, server);
    assert_int_equal(open_requests_count(&direct), 1);
    pass(server, client);
    assert_int_equal(open_requests_count(&later), 0);
    for (int tries = 0; tries < 600 && open_requests_count(&direct); tries++)
        poll(NULL, 0, 50);
    assert_int_equal(open_requests_count(&direct), 0);
    pass(client, server);
    assert_int_equal(open_requests_count(&direct), 1);
    close(server);
    assert_int_equal(open_requests_count(&proxied), 0);
    close(client);
    close(listener);
}

static void a_listener_counts_from_listen_until_close(void **state)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(at);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    (void)state;
    assert_false(bind(listener, (struct sockaddr *)&at, size) ||
                 getsockname(listener, (struct sockaddr *)&at, &size));
    struct bound_port port = {.port = ntohs(at.sin_port)};
    struct open_requests of = {.ports = &port, .ports_n = 1, .listeners = true};

    assert_int_equal(open_requests_count(&of), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(open_requests_count(&of), 1);
    of.addr = bytes_str("127.0.0.2");
    assert_int_equal(open_requests_count(&of), 0);
    of.addr = bytes_str("127.0.0.1");
    assert_int_equal(open_requests_count(&of), 1);
    close(listener);
    assert_int_equal(open_requests_count(&of), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_connection_counts_while_it_has_a_request),
                                       cmocka_unit_test(a_listener_counts_from_listen_until_close)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
