#include "daemon/mesh/proxy_abort.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>

#include "core/mesh/haproxy_steps.h"
#include "lib/base/ipaddr.h"
#include "lib/base/mem.h"
#include "lib/os/procfs.h"
#include "workload/runtime/netlink.h"

#include <dirent.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The states in which a socket waits for the other side. */
#define WAITING                                                                                    \
    (1u << TCP_SYN_SENT | 1u << TCP_ESTABLISHED | 1u << TCP_FIN_WAIT1 | 1u << TCP_FIN_WAIT2)

struct host_sockets { /* of all programs */
    const struct effect_silent_host *host;
    struct netlink diag;
    struct inet_diag_msg *items; /* ordered by inode */
    uint32_t count, capacity;
};

static bool leads_to_host(const struct inet_diag_msg *socket, const struct effect_silent_host *host)
{
    char text[INET6_ADDRSTRLEN];

    /* Instances of other hosts can have an address that this host has too. */
    if (inet_ntop(socket->idiag_family, socket->id.idiag_dst, text, sizeof text) == NULL ||
        ipaddr_scope(bytes_str(text)) == IPADDR_LOOPBACK ||
        memcmp(socket->id.idiag_src, socket->id.idiag_dst, sizeof socket->id.idiag_dst) == 0)
        return false;
    for (uint32_t i = 0; i < host->addresses_n; i++)
        if (bytes_equal_str(host->addresses[i], text))
            return true;
    return false;
}

static void collect_socket(void *arg, uint16_t type, struct bytes payload)
{
    struct host_sockets *s = arg;
    struct inet_diag_msg socket;

    (void)netlink_read_header(payload, &socket, sizeof socket);
    if (type != SOCK_DIAG_BY_FAMILY || !leads_to_host(&socket, s->host))
        return;
    MEM_RESERVE_ONE(s->items, s->count, s->capacity);
    s->items[s->count++] = socket;
}

static int compare_inodes(const void *a, const void *b)
{
    const struct inet_diag_msg *x = a, *y = b;

    return (x->idiag_inode > y->idiag_inode) - (x->idiag_inode < y->idiag_inode);
}

static int list_sockets(struct host_sockets *s, uint8_t family)
{
    struct inet_diag_req_v2 request = {
        .sdiag_family = family, .sdiag_protocol = IPPROTO_TCP, .idiag_states = WAITING};

    netlink_begin(&s->diag, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
    return netlink_call(&s->diag, collect_socket, s);
}

static bool destroy_if_listed(struct host_sockets *s, ino_t inode)
{
    const struct inet_diag_msg key = {.idiag_inode = (uint32_t)inode};
    const struct inet_diag_msg *found =
        bsearch(&key, s->items, s->count, sizeof key, compare_inodes);

    if (found == NULL)
        return true;
    struct inet_diag_req_v2 request = {
        .sdiag_family = found->idiag_family, .sdiag_protocol = IPPROTO_TCP, .id = found->id};

    netlink_begin(&s->diag, SOCK_DESTROY, 0, &request, sizeof request);
    int error = netlink_call(&s->diag, /* visit= */ NULL, /* arg= */ NULL);

    return error == 0 || error == ENOENT || error == ESTALE;
}

static bool destroy_sockets_of(struct host_sockets *s, pid_t pid)
{
    char path[32];
    bool ok = true;

    snprintf(path, sizeof path, "/proc/%d/fd", pid);
    DIR *fds = opendir(path);

    if (fds == NULL)
        return errno == ENOENT;
    for (const struct dirent *fd; ok && (fd = readdir(fds)) != NULL;) {
        struct stat file;

        if (fstatat(dirfd(fds), fd->d_name, &file, 0) != 0)
            ok = errno == ENOENT;
        else if (S_ISSOCK(file.st_mode))
            ok = destroy_if_listed(s, file.st_ino);
    }
    closedir(fds);
    return ok;
}

/* Returns false if some may be left. */
static bool destroy_sockets(const struct effect_silent_host *host,
                            const struct procfs_process *workers, size_t n)
{
    struct host_sockets s = {.host = host};

    if (netlink_open(&s.diag, NETLINK_SOCK_DIAG, /* groups= */ 0) != 0)
        return false;
    bool ok = list_sockets(&s, AF_INET) == 0;

    (void)list_sockets(&s, AF_INET6); /* the kernel may have no IPv6 */
    if (s.count)
        qsort(s.items, s.count, sizeof *s.items, compare_inodes);
    for (size_t i = 0; ok && s.count && i < n; i++)
        ok = destroy_sockets_of(&s, workers[i].pid);
    mem_free(s.items);
    netlink_close(&s.diag);
    return ok;
}

static void end_sessions(struct proxy *p, const struct effect_silent_host *host, pid_t worker)
{
    struct buf commands = {0}, response = {0};

    buf_printf(&commands, "@!%d show sess all\n", worker);
    (void)proxy_query_master(p, buf_bytes(&commands), &response);
    buf_reset(&commands);
    for (uint32_t i = 0; i < host->addresses_n; i++)
        if (ipaddr_scope(host->addresses[i]) != IPADDR_LOOPBACK)
            haproxy_steps_write_shutdown(&commands, buf_bytes(&response), host->addresses[i],
                                         worker);
    if (!ulid_is_zero(&host->instance))
        haproxy_steps_write_shutdown(&commands, buf_bytes(&response),
                                     bytes_str(ulid_text(&host->instance).s), worker);
    if (commands.len)
        (void)proxy_query_master(p, buf_bytes(&commands), &response);
    buf_deinit(&commands);
    buf_deinit(&response);
}

void proxy_abort_connections(struct proxy *p, const struct effect_silent_host *host)
{
    struct procfs_process *workers = NULL;
    size_t n = proxy_master_pid(p) ? procfs_descendants(proxy_master_pid(p), &workers) : 0;

    if (!ulid_is_zero(&host->instance) || !destroy_sockets(host, workers, n))
        for (size_t i = 0; i < n; i++)
            end_sessions(p, host, workers[i].pid);
    mem_free(workers);
}
