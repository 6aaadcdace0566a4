#ifndef KITH_SHELL_PORTMAP_H
#define KITH_SHELL_PORTMAP_H
/*
 * Programs of images listen where their makers chose, port 80 say, and several of them share a host's network. So the
 * kernel gives them another port for that one: where a process of the container binds port 80 it gets 20001, and where
 * it connects to port 80 of its own localhost it gets there, too. Nothing stands in the way of what is sent then.
 *
 * By programs of three instructions a port, attached to the container's control group (BPF_PROG_TYPE_CGROUP_SOCK_ADDR,
 * bind and connect; Linux 4.17). It needs a mounted cgroup2, with or without controllers; they go with the group.
 */
#include "wire/gen/service.h"

#include <sys/types.h>

/* For the group that `pid` is in. 0, or 1 with the reason in *why. */
int portmap_attach(pid_t pid, const struct port_map *maps, uint32_t n, char *why, size_t why_size);

#endif
