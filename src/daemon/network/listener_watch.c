#include "daemon/network/listener_watch.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>

#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "workload/runtime/netlink.h"

#include <dirent.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EPHEMERAL_LOW 32768u /* unconnected UDP sockets from this port up are clients */
#define SOCKET_LINK   "socket:["

struct socket_found {
    struct port_listener listener;
    uint32_t inode;
};

struct scan {
    const struct listener_watch *watch;
    enum port_protocol protocol;
    struct buf sockets;
};

bool listener_watch_init(struct listener_watch *w, const char *bind, uint16_t skip_low,
                         uint16_t skip_high)
{
    uint32_t address = 0;

    *w = (struct listener_watch){.skip_low = skip_low, .skip_high = skip_high};
    (void)ipv4_parse(&address, bytes_str(bind));
    return geteuid() == 0 && (!ipv4_is_loopback(address) || address == INADDR_LOOPBACK);
}

void listener_watch_deinit(struct listener_watch *w)
{
    arena_deinit(&w->mem);
}

/* Returns false for an IPv6 socket that does not accept IPv4. */
static bool get_ipv4_address(const struct inet_diag_msg *m, struct bytes attributes, uint32_t *ret)
{
    const uint32_t *words = m->id.idiag_src;
    uint8_t only_ipv6;

    netlink_get_fixed(attributes, INET_DIAG_SKV6ONLY, &only_ipv6, sizeof only_ipv6);
    *ret = ntohl(words[m->idiag_family == AF_INET ? 0 : 3]);
    return m->idiag_family == AF_INET || (!only_ipv6 && !words[0] && !words[1] &&
                                          (words[2] == htonl(0xffff) || (!words[2] && !words[3])));
}

static void collect_socket(void *arg, uint16_t type, struct bytes payload)
{
    struct scan *s = arg;
    struct inet_diag_msg m;
    struct bytes attributes = netlink_read_header(payload, &m, sizeof m);
    uint16_t port = ntohs(m.id.idiag_sport);
    struct socket_found found = {{.host_port = {.protocol = s->protocol, .port = port}},
                                 m.idiag_inode};
    uint32_t mark;

    (void)type;
    netlink_get_fixed(attributes, INET_DIAG_MARK, &mark, sizeof mark);
    if (port && mark != RULESET_MARK && (port < s->watch->skip_low || port > s->watch->skip_high) &&
        (s->protocol == PORT_PROTOCOL_TCP || port < EPHEMERAL_LOW) &&
        get_ipv4_address(&m, attributes, &found.listener.host_port.address))
        buf_append(&s->sockets, &found, sizeof found);
}

static void dump_all(struct scan *s)
{
    struct netlink n;

    if (netlink_open(&n, NETLINK_SOCK_DIAG, /* groups= */ 0) != 0)
        return;
    for (unsigned i = 0; i < 4; i++) {
        bool tcp = i < 2;
        struct inet_diag_req_v2 request = {.sdiag_family = i % 2 ? AF_INET6 : AF_INET,
                                           .sdiag_protocol = tcp ? IPPROTO_TCP : IPPROTO_UDP,
                                           .idiag_states = 1u << (tcp ? TCP_LISTEN : TCP_CLOSE)};

        s->protocol = tcp ? PORT_PROTOCOL_TCP : PORT_PROTOCOL_UDP;
        netlink_begin(&n, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof request);
        (void)netlink_call(&n, collect_socket, s);
    }
    netlink_close(&n);
}

static struct bytes read_program_name(const char *pid, struct arena *mem)
{
    struct buf name = {0};

    if (file_read(&name, arena_printf(mem, "/proc/%s/comm", pid), 64) == 0 && name.len)
        name.len--; /* the newline */
    struct bytes ret = wire_text_sanitize(mem, buf_bytes(&name), PORT_LISTENER_PROGRAM_MAX);

    buf_deinit(&name);
    return ret;
}

static void search_process(const char *pid, struct socket_found *all, size_t n, kith_time until_us,
                           struct arena *mem)
{
    DIR *fds = opendir(arena_printf(mem, "/proc/%s/fd", pid));

    for (struct dirent *e;
         fds != NULL && clock_now_us() < until_us && (e = readdir(fds)) != NULL;) {
        char link[32] = "";

        if (readlinkat(dirfd(fds), e->d_name, link, sizeof link - 1) <= 0 ||
            strncmp(link, SOCKET_LINK, strlen(SOCKET_LINK)) != 0)
            continue;
        unsigned long inode = strtoul(link + strlen(SOCKET_LINK), NULL, 10);

        for (size_t i = 0; i < n; i++) {
            if (all[i].inode == inode && !all[i].listener.program.len)
                all[i].listener.program = read_program_name(pid, mem);
        }
    }
    if (fds != NULL)
        closedir(fds);
}

static void name_programs(struct socket_found *all, size_t n, struct arena *mem)
{
    kith_time until_us = clock_now_us() + LISTENER_WATCH_SEARCH_US;
    DIR *proc = opendir("/proc");

    for (struct dirent *e;
         proc != NULL && clock_now_us() < until_us && (e = readdir(proc)) != NULL;) {
        if (e->d_name[0] >= '1' && e->d_name[0] <= '9')
            search_process(e->d_name, all, n, until_us, mem);
    }
    if (proc != NULL)
        closedir(proc);
}

static int compare_sockets(const void *a, const void *b)
{
    const struct host_port *x = &((const struct socket_found *)a)->listener.host_port;
    const struct host_port *y = &((const struct socket_found *)b)->listener.host_port;

    return x->port != y->port ? (int)x->port - (int)y->port : host_port_compare(x, y);
}

/* Sorts the sockets, drops duplicates and any beyond the limit, and returns a hash of the rest. */
static uint64_t normalize_sockets(struct socket_found *all, size_t *n)
{
    struct buf text = {0};
    size_t kept = 0;

    if (*n > 1)
        qsort(all, *n, sizeof *all, compare_sockets);
    for (size_t i = 0; i < *n && kept < PORT_LISTENERS_ITEMS_MAX_ITEMS; i++) {
        if (kept && compare_sockets(&all[kept - 1], &all[i]) == 0)
            continue;
        host_port_encode(&text, &all[i].listener.host_port);
        /* Another program may have taken over the port between two polls. */
        buf_append(&text, &all[i].inode, sizeof all[i].inode);
        all[kept++] = all[i];
    }
    uint64_t hash = hash64(buf_bytes(&text));

    *n = kept;
    buf_deinit(&text);
    return hash;
}

bool listener_watch_poll(struct listener_watch *w, struct port_listeners *ret)
{
    struct scan s = {.watch = w};

    if (clock_now_us() < w->next_us)
        return false;
    w->next_us = clock_now_us() + LISTENER_WATCH_EVERY_US;
    dump_all(&s);
    struct socket_found *all = (void *)s.sockets.data;
    size_t n = s.sockets.len / sizeof *all;
    uint64_t hash = normalize_sockets(all, &n);
    bool changed = hash != w->hash;

    if (changed) {
        struct arena scratch = {0};
        struct port_listener *items = arena_array(&scratch, n, sizeof *items);

        name_programs(all, n, &scratch);
        for (size_t i = 0; i < n; i++)
            items[i] = all[i].listener;
        arena_reset(&w->mem);
        port_listeners_copy(&w->mem, &w->found, &(struct port_listeners){items, (uint32_t)n});
        arena_deinit(&scratch);
    }
    buf_deinit(&s.sockets);
    w->hash = hash;
    *ret = w->found;
    return ++w->polls % LISTENER_WATCH_RESEND == 0 || changed;
}
