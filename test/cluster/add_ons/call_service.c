/*
 * A service and its client, for tests that check whether users would notice a disruption.
 *
 *   service-caller serve PORT        responds to each connection with one letter
 *   service-caller call DIR SERVICE  looks up and calls the service every CALL_EVERY, until EOF
 *                                    on standard input
 *
 * The client starts each call at a different endpoint, and tries the next one if there is no response within TRY_MS. It
 * prints "ready" after the first success, and gives up if there is none within FIRST_MS. On exit it prints {"calls",
 * "failed", "retried", "slowest_ms"}. A call counts as failed if no endpoint responded, and as retried if it needed
 * more than one.
 */
#include <kith/kith.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define ENDPOINTS_MAX 16
#define CALL_EVERY_MS 10
#define TRY_MS        250
#define FIRST_MS      30000

struct counts {
    unsigned long calls, failed, retried;
    long long slowest_ms;
};

static long long now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (long long)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static int serve(const char *port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(port))};
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(listener, (struct sockaddr *)&at, sizeof(at)) != 0 || listen(listener, 128) != 0) {
        fprintf(stderr, "service-caller: port %s: %s\n", port, strerror(errno));
        return 1;
    }
    for (;;) {
        int fd = accept(listener, NULL, NULL);

        if (fd < 0)
            continue;
        (void)!write(fd, "k", 1);
        close(fd);
    }
}

static bool within(int fd, short events, long long end_ms)
{
    struct pollfd p = {.fd = fd, .events = events};
    long long left = end_ms - now_ms();

    return left > 0 && poll(&p, 1, (int)left) == 1;
}

static bool answers(const struct kith_endpoint *e)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(e->port)};
    long long end_ms = now_ms() + TRY_MS;
    char letter;

    if (inet_pton(AF_INET, e->addr, &to.sin_addr) != 1)
        return false;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool up = connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 || errno == EINPROGRESS;

    up = up && within(fd, POLLIN, end_ms) && read(fd, &letter, 1) == 1;
    close(fd);
    return up;
}

static bool call(struct kith_reader *kith, const char *service, struct counts *counts)
{
    struct kith_endpoint e[ENDPOINTS_MAX];
    long long start_ms = now_ms();
    int n = kith_lookup(kith, service, NULL, e, ENDPOINTS_MAX, NULL), tried = 0;
    unsigned long first = counts->calls++;

    if (n > ENDPOINTS_MAX)
        n = ENDPOINTS_MAX;
    while (tried < n && !answers(&e[(first + (unsigned)tried) % (unsigned)n]))
        tried++;
    if (now_ms() - start_ms > counts->slowest_ms)
        counts->slowest_ms = now_ms() - start_ms;
    counts->retried += tried > 0 && tried < n;
    if (tried < n)
        return true;
    fprintf(stderr, "service-caller: %s: %d endpoints, and none answers%s%s\n", service, n,
            n > 0 ? ", first " : "", n > 0 ? e[first % (unsigned)n].addr : "");
    return false;
}

static int call_on(const char *dir, const char *service)
{
    struct kith_reader *kith = kith_open(dir);
    struct counts counts = {0};
    struct pollfd in = {.fd = 0, .events = POLLIN | POLLHUP};
    long long end_ms = now_ms() + FIRST_MS;

    while (!call(kith, service, &counts)) {
        if (now_ms() > end_ms || poll(&in, 1, CALL_EVERY_MS) != 0) {
            fprintf(stderr, "service-caller: %s: given up\n", service);
            return 1;
        }
    }
    puts("ready");
    fflush(stdout);
    counts = (struct counts){0};
    while (poll(&in, 1, CALL_EVERY_MS) == 0)
        counts.failed += !call(kith, service, &counts);
    printf("{\"calls\": %lu, \"failed\": %lu, \"retried\": %lu, \"slowest_ms\": %lld}\n",
           counts.calls, counts.failed, counts.retried, counts.slowest_ms);
    kith_close(kith);
    return 0;
}

int main(int argc, char **argv)
{
    if (argc == 3 && strcmp(argv[1], "serve") == 0)
        return serve(argv[2]);
    if (argc == 4 && strcmp(argv[1], "call") == 0)
        return call_on(argv[2], argv[3]);
    fprintf(stderr, "usage: service-caller serve PORT | service-caller call DIRECTORY SERVICE\n");
    return 2;
}
