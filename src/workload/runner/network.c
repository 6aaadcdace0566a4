#include "workload/runner/network.h"

#include "core/network/network_range.h"
#include "lib/os/procfs.h"
#include "workload/runner/child.h"
#include "workload/runner/dns_redirect.h"
#include "workload/runtime/container.h"
#include "workload/runtime/netdev.h"
#include "workload/runtime/portmap.h"
#include "workload/runtime/resolv_conf.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/veth_ipv6.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int open_namespace(void)
{
    return open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
}

static int set_up_container_end(const struct network_start *net)
{
    int error = netdev_set_up_namespace(net->address, block_gateway(net->address));

    return !error && net->resolver ? dns_redirect_install(net, NETDEV_CONTAINER) : error;
}

static int configure_namespace(const struct network_start *net, int netns, int host)
{
    int error = setns(netns, CLONE_NEWNET) != 0 ? errno : set_up_container_end(net);

    return setns(host, CLONE_NEWNET) != 0 && !error ? errno : error;
}

static int connect_namespace(const struct network_start *net, int netns, int host)
{
    char name[sizeof NETDEV_VETH "01234567"];
    struct netlink n;
    int error = netlink_open(&n, NETLINK_ROUTE, /* groups= */ 0);

    snprintf(name, sizeof name, NETDEV_VETH "%08x", net->address);
    if (!error)
        error = netdev_add_veth(&n, name, net->group, net->mtu, netns);
    if (!error)
        error = netdev_set_up_veth(&n, name);
    if (!error)
        error = configure_namespace(net, netns, host);
    if (!error)
        error = netdev_add_address(&n, name, block_gateway(net->address), net->address);
    netlink_close(&n);
    return error;
}

/* This process enters the new namespace twice, and is back in the host's when it returns 0. */
static int create_namespace(const struct network_start *net, int *ret_fd)
{
    int host = open_namespace(), error = 0;

    if (host < 0 || unshare(CLONE_NEWNET) != 0 || (*ret_fd = open_namespace()) < 0)
        error = errno;
    if (host >= 0 && setns(host, CLONE_NEWNET) != 0 && !error)
        error = errno;
    if (!error)
        error = net->address ? connect_namespace(net, *ret_fd, host)
                             : configure_namespace(net, *ret_fd, host);
    if (host >= 0)
        close(host);
    if (!error && net->ipv6) /* after a failure, kithd retries and reports the cause */
        (void)veth_ipv6_enable(net->address, *ret_fd);
    return error;
}

static int open_shared_namespace(const struct network_start *net, const char *data, int *ret_fd,
                                 struct arena *mem)
{
    struct run_state owner;

    if (!rundir_read_state(arena_printf(mem, "%s/run/%s", data, ulid_text(&net->netns_instance).s),
                           &owner, mem))
        return ESRCH;
    *ret_fd = open(arena_printf(mem, "/proc/%u/ns/net", owner.pid), O_RDONLY | O_CLOEXEC);
    /* Checked afterwards, because the pid may belong to another process by now. */
    return *ret_fd >= 0 && procfs_start_time((pid_t)owner.pid) == owner.start ? 0 : ESRCH;
}

static int write_resolv_conf(struct container_network *ret, const struct network_start *net,
                             const char *data, const char *dir, struct arena *mem)
{
    struct network_start settings = *net;
    struct buf host = {0}, text = {0};

    if (!resolv_conf_is_custom(net)) {
        ret->resolv_conf = arena_printf(mem, "%s/" RESOLV_CONF_COPY, data);
        return resolv_conf_update_copy(data, /* create= */ true);
    }
    dir = arena_printf(mem, "%s/" CONTAINER_ETC, dir);
    ret->resolv_conf = arena_printf(mem, "%s/resolv.conf", dir);
    ret->owns_resolv_conf = true;
    /* Not in a shared namespace: it has no redirect if version 0.3.0 created it. */
    if (net->resolver && net->mode == NETWORK_MODE_PRIVATE)
        settings.resolver = DNS_REDIRECT_ADDRESS;
    resolv_conf_read(&host);
    resolv_conf_write(&text, &settings, buf_bytes(&host));
    int error = rundir_write(dir, "resolv.conf", buf_bytes(&text), /* sync= */ false) != 0 ||
                        chmod(ret->resolv_conf, 0644) != 0
                    ? errno
                    : 0;

    buf_deinit(&host);
    buf_deinit(&text);
    return error;
}

int network_open(struct container_network *ret, const struct run_intent *intent, const char *data,
                 const char *dir, struct arena *mem, char *why, size_t why_size)
{
    const struct network_start *net = &intent->network;
    const char *what = "write the container's resolv.conf";

    *ret = (struct container_network){.fd = -1};
    int error = write_resolv_conf(ret, net, data, dir, mem);

    if (!error && net->mode == NETWORK_MODE_SERVICE) {
        what = "join the network of the other container";
        error = open_shared_namespace(net, data, &ret->fd, mem);
    } else if (!error && net->mode != NETWORK_MODE_HOST) {
        what = "create the container's network namespace";
        error = create_namespace(net, &ret->fd);
    }
    if (error) {
        snprintf(why, why_size, "cannot %s: %s", what, strerror(error));
        if (ret->fd >= 0)
            close(ret->fd);
        return CHILD_HOST_ERROR;
    }
    if (ret->fd >= 0)
        ret->netns = arena_printf(mem, "/proc/%d/fd/%d", (int)getpid(), ret->fd);
    return 0;
}

void network_close(struct container_network *n)
{
    if (n->netns != NULL)
        close(n->fd);
    n->netns = NULL;
}

int network_confine(const struct run_intent *intent, struct confined *process, pid_t container,
                    char *why, size_t why_size)
{
    const struct network_start *net = &intent->network;

    if (!net->mark || geteuid() != 0) /* without root this host has no private networks */
        return 0;
    bool marked =
        (process == NULL || confine_make_unified(process, ulid_text(&intent->instance).s) == 0) &&
        portmap_mark_sockets(process != NULL ? process->unified : NULL, container, net->mark) == 0;

    if (marked || !net->mark_required)
        return 0;
    snprintf(
        why, why_size,
        "this host cannot keep it out of the private networks of other stacks; mount cgroup2 and "
        "allow BPF, or give it a private network");
    return CHILD_HOST_ERROR;
}
