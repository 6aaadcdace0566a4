#ifndef KITH_SHELL_PORTMAP_H
#define KITH_SHELL_PORTMAP_H
/*
 * Port mapping for containers on the host's network. Programs in images listen on fixed ports, such as 80. Where a
 * process of the container binds port 80, the kernel gives it 20001 instead. The same happens where it connects or
 * sends to port 80 of localhost, and the kernel reports port 80 back to it. Packets are not touched.
 *
 * BPF programs on the container's cgroup do this (BPF_PROG_TYPE_CGROUP_SOCK_ADDR). They need a mounted cgroup2, with or
 * without controllers, and disappear with the cgroup.
 */
#include "core/wire/gen/service.h"

#include <sys/types.h>

/* Attaches the mappings to the cgroup of `pid`. Returns 0, or 1 with the reason in `why`. */
int portmap_attach(pid_t pid, const struct port_map *maps, uint32_t n, char *why, size_t why_size);
/* Lets all processes of that cgroup bind ports below 1024, also after they change their user. Without cgroup2 or before
 * Linux 5.12 it does nothing. */
void portmap_allow_low_ports(pid_t pid);

/* Sets `mark` on every socket created in the cgroup `dir` or, if that is NULL, in the cgroup of `pid`. Returns 1 if
 * this host cannot do that. */
int portmap_mark_sockets(const char *dir, pid_t pid, uint32_t mark);

#endif
