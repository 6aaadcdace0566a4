/* Addresses of servers, and a connection whose other end falls silent. */
#include "addons/bus/nats/nats_socket.h"

#include "test.h"

#include <errno.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define SILENT_S   1
#define PATIENT_MS 60000

struct ends {
    int client, server;
};

static struct ends connect_both(void)
{
    struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(addr);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct ends ret = {.client = socket(AF_INET, SOCK_STREAM, 0)};

    assert_int_equal(bind(listener, (struct sockaddr *)&addr, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&addr, &size), 0);
    assert_int_equal(connect(ret.client, (struct sockaddr *)&addr, size), 0);
    ret.server = accept(listener, NULL, NULL);
    close(listener);
    nats_socket_set_options(ret.client, SILENT_S);
    return ret;
}

static void close_both(struct ends e)
{
    close(e.client);
    close(e.server);
}

/* The kernel drops all that comes for this socket, as if its host were gone. */
static void fall_silent(int fd)
{
    struct sock_filter drop = BPF_STMT(BPF_RET | BPF_K, 0);
    struct sock_fprog program = {.len = 1, .filter = &drop};

    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)), 0);
}

static void assert_given_up(int fd)
{
    char byte;

    assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PATIENT_MS), 1);
    assert_int_equal(recv(fd, &byte, 1, MSG_DONTWAIT), -1);
    assert_int_equal(errno, ETIMEDOUT);
}

static void dead_connection_times_out_but_an_idle_one_does_not(void **state)
{
    struct ends quiet = connect_both(), idle = connect_both(), asked = connect_both();
    char byte;

    (void)state;
    fall_silent(idle.server);
    fall_silent(asked.server);
    assert_int_equal(send(asked.client, "?", 1, 0), 1);
    assert_given_up(idle.client);
    assert_given_up(asked.client);
    assert_int_equal(send(quiet.server, "!", 1, 0), 1);
    assert_int_equal(recv(quiet.client, &byte, 1, 0), 1);
    close_both(quiet);
    close_both(idle);
    close_both(asked);
}

static void server_addresses_are_parsed(void **state)
{
    char host[32];
    const char *port;

    (void)state;
    assert_true(
        nats_socket_parse_address(bytes_str("tls://10.0.0.1:4222"), host, sizeof(host), &port));
    assert_string_equal(host, "10.0.0.1");
    assert_string_equal(port, "4222");
    assert_true(nats_socket_parse_address(bytes_str("[fd00::1]:1"), host, sizeof(host), &port));
    assert_string_equal(host, "fd00::1");
    assert_string_equal(port, "1");
    assert_false(nats_socket_parse_address(bytes_str("tls://"), host, sizeof(host), &port));
    assert_false(nats_socket_parse_address(bytes_str("10.0.0.1"), host, sizeof(host), &port));
    assert_false(nats_socket_parse_address(bytes_str("10.0.0.1:4222"), host, 13, &port));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(server_addresses_are_parsed),
        cmocka_unit_test(dead_connection_times_out_but_an_idle_one_does_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
