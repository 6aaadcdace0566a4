#include "daemon/mesh/proxy_socket.h"

#include "lib/os/clock.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define LINE_BYTES 8000 /* HAProxy's buffers have 16 KiB */
#define READ_BYTES 65536

void proxy_socket_name(char ret[HAPROXY_SOCKET_MAX], unsigned number)
{
    if (number > 0)
        snprintf(ret, HAPROXY_SOCKET_MAX, HAPROXY_SOCKET, number);
    else
        snprintf(ret, HAPROXY_SOCKET_MAX, "admin.sock");
}

/* Calls `visit` with the number of each socket file in the directory. */
static void for_each_socket(const char *dir_path,
                            void (*visit)(const char *dir_path, unsigned number, unsigned *arg),
                            unsigned *arg)
{
    DIR *dir = opendir(dir_path);
    if (dir == NULL)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        char name[HAPROXY_SOCKET_MAX];
        unsigned number;
        if (sscanf(e->d_name, HAPROXY_SOCKET, &number) != 1)
            continue;
        proxy_socket_name(name, number);
        /* HAProxy creates a socket under a temporary name that starts with the final name. */
        if (strcmp(name, e->d_name) == 0)
            visit(dir_path, number, arg);
    }
    closedir(dir);
}

static void track_highest(const char *dir_path, unsigned number, unsigned *highest)
{
    char name[HAPROXY_SOCKET_MAX];
    proxy_socket_name(name, number);
    int fd = number > *highest ? proxy_socket_open(dir_path, name) : -1;
    if (fd < 0)
        return;
    close(fd);
    *highest = number;
}

unsigned proxy_socket_find(const char *dir_path)
{
    unsigned highest = 0;
    for_each_socket(dir_path, track_highest, &highest);
    return highest;
}

static void remove_lower(const char *dir_path, unsigned number, unsigned *limit)
{
    char name[HAPROXY_SOCKET_MAX], path[RUNDIR_PATH_MAX];
    proxy_socket_name(name, number);
    if (number < *limit && rundir_path(path, dir_path, name, NULL))
        unlink(path);
}

void proxy_socket_clean(const char *dir_path, unsigned number)
{
    for_each_socket(dir_path, remove_lower, &number);
}

int proxy_socket_open(const char *dir_path, const char *name)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    int dir = open(dir_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return -1;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    snprintf(a.sun_path, sizeof a.sun_path, "/proc/self/fd/%d/%s", dir, name);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&a, sizeof a) != 0) {
        close(fd);
        fd = -1;
    }
    close(dir);
    return fd;
}

/* Returns nonzero on failure. */
static int send_all(int fd, struct bytes text)
{
    while (text.len > 0) {
        ssize_t n = send(fd, text.data, text.len, MSG_NOSIGNAL);
        if (n <= 0 && errno != EINTR)
            return 1; /* unless HAProxy hangs, a line never blocks */
        if (n > 0)
            text = bytes_of(text.data + n, text.len - (size_t)n);
    }
    return 0;
}

/* Appends the available data. Returns nonzero at end of file or on an error. */
static int read_all(int fd, struct buf *ret)
{
    for (;;) {
        buf_reserve(ret, READ_BYTES);
        ssize_t n = recv(fd, ret->data + ret->len, READ_BYTES, 0);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return n == 0 || errno != EAGAIN;
        ret->len += (size_t)n;
        if (n < READ_BYTES)
            return 0;
    }
}

/* Returns the length of the first command including its << payload, or 0 if it has no payload. */
static size_t payload_command_len(struct bytes commands)
{
    const uint8_t *end = memchr(commands.data, '\n', commands.len);
    if (end == NULL || end - commands.data < 2 || memcmp(end - 2, "<<", 2) != 0)
        return 0;
    const uint8_t *last = memmem(end, commands.len - (size_t)(end - commands.data), "\n\n", 2);
    return last != NULL ? (size_t)(last - commands.data) + 2 : commands.len;
}

/* Joins the next commands into one line: "a\nb\n" becomes "a;b\n". */
static void take_line(struct buf *ret, struct bytes *commands)
{
    size_t all = payload_command_len(*commands);
    if (all > 0) {
        buf_append(ret, commands->data, all);
        *commands = bytes_of(commands->data + all, commands->len - all);
        return;
    }
    do {
        const uint8_t *end = memchr(commands->data, '\n', commands->len);
        size_t len = end != NULL ? (size_t)(end - commands->data) : commands->len;
        if (ret->len > 0 && ret->len + len > LINE_BYTES)
            break;
        if (ret->len > 0)
            buf_byte(ret, ';');
        buf_append(ret, commands->data, len);
        len += end != NULL;
        *commands = bytes_of(commands->data + len, commands->len - len);
    } while (commands->len > 0 && payload_command_len(*commands) == 0);
    buf_byte(ret, '\n');
}

/* Reads until HAProxy closes the connection. Returns nonzero on a timeout. */
static int read_response(int fd, int timeout_ms, struct buf *ret)
{
    kith_time until_us = clock_now_us() + timeout_ms * KITH_MS;
    while (read_all(fd, ret) == 0) {
        kith_time left_us = until_us - clock_now_us();
        struct pollfd p = {.fd = fd, .events = POLLIN};
        if (left_us <= 0 || poll(&p, 1, (int)(left_us / KITH_MS) + 1) == 0)
            return 1;
    }
    return 0;
}

int proxy_socket_query(int fd, struct bytes *commands, int timeout_ms, struct buf *ret)
{
    struct buf line = {0};
    take_line(&line, commands);
    int r = send_all(fd, buf_bytes(&line));
    buf_deinit(&line);
    return r != 0 ? r : read_response(fd, timeout_ms, ret);
}

int proxy_socket_query_all(int fd, struct bytes commands, int timeout_ms, struct buf *ret)
{
    if (send_all(fd, commands) != 0 || shutdown(fd, SHUT_WR) != 0)
        return 1;
    return read_response(fd, timeout_ms, ret);
}
