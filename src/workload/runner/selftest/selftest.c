#include "workload/runner/selftest/selftest.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <resolv.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define PORT        7000
#define LIFETIME_S  3600
#define STALL_S     5
#define RETRY_MS    500
#define TARGETS_MAX 16
#define SMALL_BYTES 16
#define LARGE_BYTES (256 << 10)

/* ---- transfers: the client sends a prefix of the pattern, and the server returns as much as was intact ---- */

static unsigned char pattern[LARGE_BYTES];

static void prepare_transfers(void)
{
    signal(SIGPIPE, SIG_IGN);
    for (size_t i = 0; i < sizeof(pattern); i++)
        pattern[i] = (unsigned char)(i % 251);
}

static void set_timeouts(int fd)
{
    struct timeval limit = {.tv_sec = STALL_S};

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
}

static bool write_pattern(int fd, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t n = write(fd, pattern + done, size - done);

        if (n <= 0)
            return false;
        done += (size_t)n;
    }
    return true;
}

/* Returns how many bytes were intact. errno says why no more were. */
static size_t read_pattern(int fd)
{
    unsigned char part[8192];
    size_t done = 0;
    ssize_t n;

    while ((n = read(fd, part, sizeof(part))) > 0 && (size_t)n <= sizeof(pattern) - done &&
           memcmp(part, pattern + done, (size_t)n) == 0)
        done += (size_t)n;
    if (n >= 0)
        errno = n ? EBADMSG : ETIMEDOUT;
    return done;
}

/* ---- the server ---- */

static void *answer_connections(void *listener)
{
    for (int fd; (fd = accept(*(const int *)listener, NULL, NULL)) >= 0 || errno == ECONNABORTED;) {
        if (fd < 0)
            continue;
        set_timeouts(fd);
        (void)write_pattern(fd, read_pattern(fd));
        close(fd);
    }
    return NULL;
}

int selftest_serve(void)
{
    static int listener;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    pthread_t thread;

    prepare_transfers();
    listener = socket(AF_INET, SOCK_STREAM, 0);
    if (listener < 0 || bind(listener, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        listen(listener, SOMAXCONN) != 0) {
        perror("cannot listen");
        return 1;
    }
    /* A client with a broken path must not hold up the others. */
    for (int i = 0; i < TARGETS_MAX; i++) {
        if (pthread_create(&thread, NULL, answer_connections, &listener) != 0)
            return 1;
    }
    sleep(LIFETIME_S);
    return 0;
}

/* ---- the checks: each returns NULL, or what has failed with errno ---- */

/* A static program cannot use getaddrinfo(). */
static bool resolve_name(const char *name, struct in_addr *ret)
{
    unsigned char answer[NS_PACKETSZ];
    int len = res_search(name, ns_c_in, ns_t_a, answer, sizeof(answer));
    ns_msg message;
    ns_rr record;

    if (len < 0 || len > NS_PACKETSZ || ns_initparse(answer, len, &message) != 0)
        return false;
    for (int i = 0; ns_parserr(&message, ns_s_an, i, &record) == 0; i++) {
        if (ns_rr_type(record) == ns_t_a && ns_rr_rdlen(record) == sizeof(*ret)) {
            memcpy(ret, ns_rr_rdata(record), sizeof(*ret));
            return true;
        }
    }
    return false;
}

static bool exchange_pattern(const struct sockaddr_in *server, size_t size)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    if (fd < 0)
        return false;
    set_timeouts(fd);
    bool ok = connect(fd, (const struct sockaddr *)server, sizeof(*server)) == 0 &&
              write_pattern(fd, size) && shutdown(fd, SHUT_WR) == 0 && read_pattern(fd) == size;

    close(fd);
    if (errno == EAGAIN || errno == EINPROGRESS)
        errno = ETIMEDOUT;
    return ok;
}

static const char *check_server(const char *name)
{
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons(PORT)};

    if (!resolve_name(name, &server.sin_addr)) {
        errno = ENODATA;
        return "the name lookup";
    }
    if (!exchange_pattern(&server, SMALL_BYTES))
        return "a small transfer";
    return exchange_pattern(&server, LARGE_BYTES) ? NULL : "a large transfer";
}

static const char *check_directory(const char *directory)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "%s/pattern", directory);
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    bool ok = fd >= 0 && write_pattern(fd, LARGE_BYTES) && fsync(fd) == 0 &&
              lseek(fd, 0, SEEK_SET) == 0 && read_pattern(fd) == LARGE_BYTES;

    if (fd >= 0)
        close(fd);
    return ok ? NULL : "a write to a volume";
}

struct check {
    const char *target;
    time_t until_s;
    pthread_t thread;
};

static time_t read_clock_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

/* Names and routes reach the hosts at different times, so only a failure that lasts counts. */
static void *repeat_check(void *arg)
{
    const struct check *c = arg;
    const char *failed;

    while ((failed = *c->target == '/' ? check_directory(c->target) : check_server(c->target)) !=
               NULL &&
           read_clock_s() < c->until_s)
        poll(NULL, 0, RETRY_MS);
    if (failed)
        printf("%s %s failed: %s\n", c->target, failed, strerror(errno));
    else
        printf("%s ok\n", c->target);
    return NULL;
}

int selftest_check(char *const *targets, long seconds)
{
    struct check checks[TARGETS_MAX];
    size_t started = 0;

    prepare_transfers();
    for (; started < TARGETS_MAX && targets[started]; started++) {
        checks[started] =
            (struct check){.target = targets[started], .until_s = read_clock_s() + seconds};
        if (pthread_create(&checks[started].thread, NULL, repeat_check, &checks[started]) != 0)
            break;
    }
    for (size_t i = 0; i < started; i++)
        pthread_join(checks[i].thread, NULL);
    return targets[started] != NULL;
}
