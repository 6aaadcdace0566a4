#include "daemon/net/accepted.h"
#include <arpa/inet.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

struct accept_entry {
    int fd; /* -1 once taken */
    struct sockaddr_storage peer;
};

static struct accept_entry entries[ACCEPTED_MAX]; /* a ring buffer */
static size_t entries_at, entries_n;              /* index of the oldest entry; count */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void record_accept(int fd, const struct sockaddr_storage *peer)
{
    pthread_mutex_lock(&lock);
    if (entries_n == ACCEPTED_MAX) {
        entries_at = (entries_at + 1) % ACCEPTED_MAX;
        entries_n--;
    }
    struct accept_entry *entry = &entries[(entries_at + entries_n++) % ACCEPTED_MAX];
    entry->fd = fd;
    entry->peer = *peer;
    pthread_mutex_unlock(&lock);
}

/* libzmq accepts all connections through this function; see accepted.h. */
int accept4(int fd, __SOCKADDR_ARG addr, socklen_t *restrict len, int flags)
{
    struct sockaddr_storage own = {0};
    socklen_t own_len = sizeof own;
    struct sockaddr *out = addr.__sockaddr__ != NULL ? addr.__sockaddr__ : (struct sockaddr *)&own;
    socklen_t *out_len = addr.__sockaddr__ != NULL ? len : &own_len;
    socklen_t capacity = *out_len;
    int accepted = (int)syscall(SYS_accept4, fd, out, out_len, flags);
    if (accepted >= 0) {
        if (out != (struct sockaddr *)&own)
            memcpy(&own, out, capacity < *out_len ? capacity : *out_len);
        record_accept(accepted, &own);
    }
    return accepted;
}

static bool print_address(const struct sockaddr_storage *peer, char ret[ACCEPTED_TEXT])
{
    const void *at = NULL;
    if (peer->ss_family == AF_INET)
        at = &((const struct sockaddr_in *)peer)->sin_addr;
    else if (peer->ss_family == AF_INET6)
        at = &((const struct sockaddr_in6 *)peer)->sin6_addr;
    return at != NULL && inet_ntop(peer->ss_family, at, ret, ACCEPTED_TEXT) != NULL;
}

bool accepted_take(int fd, char ret[ACCEPTED_TEXT])
{
    bool found = false;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < entries_n && !found; i++) {
        struct accept_entry *entry = &entries[(entries_at + i) % ACCEPTED_MAX];
        if (entry->fd != fd)
            continue;
        found = print_address(&entry->peer, ret);
        entry->fd = -1;
        break;
    }
    while (entries_n > 0 && entries[entries_at].fd == -1) {
        entries_at = (entries_at + 1) % ACCEPTED_MAX;
        entries_n--;
    }
    pthread_mutex_unlock(&lock);
    return found;
}
