#ifndef KITH_RUNNER_NETWORK_H
#define KITH_RUNNER_NETWORK_H
/*
 * The network of a container, complete before runc starts: its namespace, its veth pair and its resolv.conf.
 *
 * A container has a /32 and a default route through the host's end of the pair. There is no bridge, so every packet
 * passes the host's nftables table. The namespace and the pair disappear with the container's last process.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"
#include "workload/runtime/confine.h"

#include <sys/types.h>

struct container_network {
    int fd;                  /* of the namespace; -1 for the host's network */
    const char *netns;       /* path to the namespace while fd is open, or NULL */
    const char *resolv_conf; /* the file to mount as /etc/resolv.conf */
    bool owns_resolv_conf;
};

/* `data` is kithd's data directory, and `dir` the container's. Returns 0, or CHILD_HOST_ERROR with the reason in
 * `why`. */
int network_open(struct container_network *ret, const struct run_intent *intent, const char *data,
                 const char *dir, struct arena *mem, char *why, size_t why_size);
/* Call once runc has joined the namespace, or has failed. Accepts a zeroed struct. */
void network_close(struct container_network *n);

/* Marks the sockets of a confined service (core/control/network/spec_isolation.h), before its program starts. A plain
 * process gets a cgroup for that in *process; a container is given by its first process. 0, or as network_open(). */
int network_confine(const struct run_intent *intent, struct confined *process, pid_t container,
                    char *why, size_t why_size);

#endif
