#include "workload/runner/floating.h"

#include "core/control/network/floating_service.h"
#include "lib/os/clock.h"
#include "lib/os/spawn.h"
#include "workload/runner/arp.h"
#include "workload/runtime/netlink.h"

#include <net/if.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define LIFETIME_S       3
#define EXPIRY_S         (LIFETIME_S + 2) /* the kernel looks for expired addresses once a second */
#define UNHEALTHY_MAX    5                /* checks in a row */
#define ANNOUNCEMENTS    5                /* initial ARP announcements, one per second */
#define ANNOUNCE_S       30 /* interval of later announcements, for switches that missed those */
#define HOOK_TIMEOUT_S   60
#define CHECK_TIMEOUT_US 500000

struct floating {
    const char *text, *hook;
    int family;
    uint8_t address[16];
    size_t size;
    uint16_t port;
    unsigned link;
    unsigned failed_checks;
    struct netlink netlink;
    /* A marker file, created once the address is set up and removed when it is released. */
    char held_file[64];
};

static bool print_failure(const char *format, ...) __attribute__((format(printf, 1, 2)));
static bool print_failure(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputc('\n', stderr);
    return false;
}

/* Returns false on SIGTERM. */
static bool pause_until(kith_time until_us)
{
    kith_time left_us = until_us > clock_now_us() ? until_us - clock_now_us() : 0;
    struct timespec left = {.tv_sec = left_us / KITH_SEC, .tv_nsec = left_us % KITH_SEC * 1000};
    sigset_t stop;

    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    return sigtimedwait(&stop, /* info= */ NULL, &left) != SIGTERM;
}

/* ---- the ingress ---- */

static bool is_ingress_healthy(uint16_t port)
{
    static const char request[] = "GET /.well-known/kith/health HTTP/1.0\r\nHost: kith\r\n\r\n";
    struct sockaddr_in to = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
    struct timeval timeout = {.tv_usec = CHECK_TIMEOUT_US};
    char response[sizeof("HTTP/1.1 200")] = "";
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return false;
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    bool responded = connect(fd, (struct sockaddr *)&to, sizeof(to)) == 0 &&
                     send(fd, request, strlen(request), MSG_NOSIGNAL) > 0 &&
                     recv(fd, response, sizeof(response) - 1, MSG_WAITALL) > 0;

    close(fd);
    return responded && strcmp(response + strlen("HTTP/1.1"), " 200") == 0;
}

/* Runs one health check. Returns false after UNHEALTHY_MAX consecutive failures. */
static bool check_ingress(struct floating *f)
{
    f->failed_checks = is_ingress_healthy(f->port) ? 0 : f->failed_checks + 1;
    return f->failed_checks < UNHEALTHY_MAX ||
           print_failure("the ingress of this host is not healthy on port %u: see `kith ingress`",
                         f->port);
}

/* ---- the address ---- */

struct route {
    uint8_t type;
    uint32_t link;
};

static void on_route(void *arg, uint16_t type, struct bytes payload)
{
    struct route *route = arg;
    struct rtmsg header;
    struct bytes attributes = netlink_read_header(payload, &header, sizeof(header));

    if (type != RTM_NEWROUTE)
        return;
    route->type = header.rtm_type;
    netlink_get_fixed(attributes, RTA_OIF, &route->link, sizeof(route->link));
}

/* Refuses an address that the host already uses, because giving it a lifetime would make it expire. */
static bool choose_link(struct floating *f, const char *interface)
{
    struct rtmsg header = {.rtm_family = (uint8_t)f->family, .rtm_dst_len = (uint8_t)(f->size * 8)};
    struct route route = {0};

    netlink_begin(&f->netlink, RTM_GETROUTE, 0, &header, sizeof(header));
    netlink_put(&f->netlink, RTA_DST, f->address, f->size);
    (void)netlink_call(&f->netlink, on_route, &route);
    if (route.type == RTN_LOCAL || route.type == RTN_BROADCAST)
        return print_failure("this host uses %s already: choose an address that no host has",
                             f->text);
    f->link = *interface ? if_nametoindex(interface) : route.link;
    if (f->link)
        return true;
    return *interface ? print_failure("this host has no interface %s", interface)
                      : print_failure("this host has no route to %s: name the --interface",
                                      f->text);
}

/* The address is marked deprecated, so that it is not the source of the host's own connections. Returns 0 or an
 * errno. */
static int set_address(struct floating *f, bool present)
{
    struct ifaddrmsg header = {.ifa_family = (uint8_t)f->family,
                               .ifa_prefixlen = (uint8_t)(f->size * 8),
                               .ifa_flags = f->family == AF_INET6 ? IFA_F_NODAD : 0,
                               .ifa_index = f->link};
    struct ifa_cacheinfo lifetime = {.ifa_prefered = 0, .ifa_valid = LIFETIME_S};

    netlink_begin(&f->netlink, present ? RTM_NEWADDR : RTM_DELADDR,
                  present ? NLM_F_CREATE | NLM_F_REPLACE : 0, &header, sizeof(header));
    netlink_put(&f->netlink, IFA_LOCAL, f->address, f->size);
    netlink_put(&f->netlink, IFA_CACHEINFO, &lifetime, sizeof(lifetime));
    return netlink_call(&f->netlink, /* visit= */ NULL, /* arg= */ NULL);
}

static bool is_unused(const struct floating *f)
{
    char owner[ARP_MAC_TEXT];
    int error = arp_probe(f->link, f->address, owner);

    if (error == EADDRINUSE)
        return print_failure("the machine %s answers for %s: choose an unused address", owner,
                             f->text);
    return !error ||
           print_failure(
               "cannot use ARP for %s: %s. Name an Ethernet --interface, or give a --hook", f->text,
               strerror(error));
}

/* ---- the provider's hook ---- */

static bool start_hook(const struct floating *f, pid_t *ret)
{
    struct spawn_plan plan = {.argv = (const char *const[]){f->hook, f->text, NULL},
                              .no_search = true,
                              .sets_mask = true};
    int error = spawn_start(ret, &plan);

    return !error || print_failure("cannot run the hook %s: %s", f->hook, strerror(error));
}

/* Returns false if the hook has failed or timed out. Sets *hook to 0 once it has exited. kith-run kills a hook that
 * is left running. */
static bool poll_hook(const struct floating *f, pid_t *hook, unsigned seconds)
{
    int status;

    if (waitpid(*hook, &status, WNOHANG) != *hook)
        return seconds < HOOK_TIMEOUT_S ||
               print_failure("the hook %s has not exited after %d s", f->hook, HOOK_TIMEOUT_S);
    *hook = 0;
    return status == 0 || print_failure("the hook %s has failed", f->hook);
}

/* ---- holding the address ---- */

/* Returns the exit status. */
static int hold_address(struct floating *f)
{
    kith_time at_us = clock_now_us();
    bool held = false;
    pid_t hook = 0;

    for (unsigned seconds = 0; pause_until(at_us); seconds++, at_us = clock_now_us() + KITH_SEC) {
        int error = set_address(f, /* present= */ true);

        if (error)
            return !print_failure("cannot add the address %s: %s", f->text, strerror(error));
        if (!*f->hook && (seconds < ANNOUNCEMENTS || seconds % ANNOUNCE_S == 0))
            (void)arp_announce(f->link, f->address);
        if ((*f->hook && seconds == 0 && !start_hook(f, &hook)) ||
            (hook && !poll_hook(f, &hook, seconds)) || !check_ingress(f))
            return 1;
        if (!held && !hook) {
            held = true;
            (void)mknod(f->held_file, S_IFREG | 0600, 0);
            fprintf(stderr, "this host holds %s\n", f->text);
        }
    }
    return 0;
}

static int acquire_address(struct floating *f, const char *interface)
{
    kith_time expired_us = clock_now_us() + EXPIRY_S * KITH_SEC;

    do {
        if (!check_ingress(f))
            return 1;
        if (!pause_until(kith_time_min(clock_now_us() + KITH_SEC, expired_us)))
            return 0;
    } while (clock_now_us() < expired_us);
    /* A provider's network may answer ARP for every address. */
    if (!choose_link(f, interface) || (!*f->hook && !is_unused(f)))
        return 1;
    int status = hold_address(f);

    (void)set_address(f, /* present= */ false);
    unlink(f->held_file);
    return status;
}

int floating_run(char **argv)
{
    struct floating f = {
        .text = argv[0], .port = (uint16_t)strtoul(argv[1], NULL, 10), .hook = argv[3]};
    const char *fence = getenv("KITH_FENCE");
    sigset_t stop;

    f.family = strchr(f.text, ':') ? AF_INET6 : AF_INET;
    f.size = f.family == AF_INET6 ? 16 : 4;
    if (inet_pton(f.family, f.text, f.address) != 1 || (f.family == AF_INET6 && !*f.hook) || !fence)
        return !print_failure("use `kith ingress address` to create a floating address");
    snprintf(f.held_file, sizeof(f.held_file), FLOATING_HELD_FILE "%.20s", fence);
    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    sigprocmask(SIG_BLOCK, &stop, NULL);
    int error = netlink_open(&f.netlink, NETLINK_ROUTE, /* groups= */ 0);

    if (error)
        return !print_failure("cannot open a netlink socket: %s", strerror(error));
    int status = acquire_address(&f, argv[2]);

    netlink_close(&f.netlink);
    return status;
}
