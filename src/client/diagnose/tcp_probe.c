#include "client/diagnose/tcp_probe.h"

#include "lib/base/mem.h"
#include "lib/os/tcp.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SCHEME      "tcp://"
#define CONNECT_MS  500
#define GREETING_MS 1000
/* ZMTP's greeting: a signature of ten bytes, the version, the mechanism. A peer sends the rest once it has a
 * version. */
#define GREETING        "\xff\0\0\0\0\0\0\0\x01\x7f\x03"
#define GREETING_LEN    11
#define MECHANISM_AT    12
#define MECHANISM_LEN   20
#define MECHANISM_CURVE "CURVE"

/* A connected descriptor, or -1. */
static int connect_with_timeout(const struct addrinfo *ai)
{
    int fd = socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0)
        return -1;
    bool ok = connect(fd, ai->ai_addr, ai->ai_addrlen) == 0;

    if (!ok && errno == EINPROGRESS) {
        struct pollfd p = {.fd = fd, .events = POLLOUT};

        ok = poll(&p, 1, CONNECT_MS) == 1 && tcp_connect_result(fd) == 0;
    }
    if (ok)
        return fd;
    close(fd);
    return -1;
}

/* Resolves the address. Returns a connected descriptor, or -1. */
static int connect_to_address(struct bytes address)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    char *copy = bytes_to_str(address);
    char *host = strncmp(copy, SCHEME, strlen(SCHEME)) == 0 ? copy + strlen(SCHEME) : copy;
    char *colon = strrchr(host, ':');
    int fd = -1;

    if (colon && colon > host && colon[1]) {
        *colon = '\0';
        if (*host == '[' && colon[-1] == ']') {
            colon[-1] = '\0';
            host++;
        }
        if (getaddrinfo(host, colon + 1, &hints, &found) == 0) {
            fd = connect_with_timeout(found);
            freeaddrinfo(found);
        }
    }
    mem_free(copy);
    return fd;
}

bool tcp_probe_accepts(struct bytes address)
{
    int fd = connect_to_address(address);

    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

/* Returns how many bytes arrived before the other side paused or closed the connection. */
static size_t read_greeting(int fd, uint8_t *ret, size_t size)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    size_t n = 0;

    while (n < size && poll(&p, 1, GREETING_MS) == 1) {
        ssize_t r = read(fd, ret + n, size - n);

        if (r <= 0)
            break;
        n += (size_t)r;
    }
    return n;
}

static enum tcp_probe_greeting classify_greeting(const uint8_t *greeting, size_t n)
{
    if (n == 0 || greeting[0] != (uint8_t)GREETING[0])
        return GREETING_NOT_ZEROMQ;
    if (n < MECHANISM_AT + MECHANISM_LEN)
        return GREETING_UNKNOWN;
    return memcmp(greeting + MECHANISM_AT, MECHANISM_CURVE, sizeof(MECHANISM_CURVE)) == 0
               ? GREETING_CURVE
               : GREETING_PLAIN;
}

enum tcp_probe_greeting tcp_probe_read_greeting(const char *uri)
{
    uint8_t greeting[MECHANISM_AT + MECHANISM_LEN];
    enum tcp_probe_greeting found = GREETING_UNKNOWN;

    if (strncmp(uri, SCHEME, strlen(SCHEME)) != 0)
        return GREETING_UNKNOWN;
    int fd = connect_to_address(bytes_str(uri));

    if (fd >= 0 && send(fd, GREETING, GREETING_LEN, MSG_NOSIGNAL) == GREETING_LEN)
        found = classify_greeting(greeting, read_greeting(fd, greeting, sizeof(greeting)));
    if (fd >= 0)
        close(fd);
    return found;
}
