#ifndef KITH_RUNTIME_SYSCALL_LIMIT_H
#define KITH_RUNTIME_SYSCALL_LIMIT_H
/*
 * A seccomp filter for helper programs that run as root. It takes away the sockets through which root's services could
 * be asked to act, and the calls with which CAP_SYS_ADMIN could undo path_limit.h.
 *
 * Calls that were added after Linux 5.0 fail with ENOSYS, which programs expect of them. So a new kernel cannot add a
 * way around the list. Containers have another filter (workload/image/image_seccomp.h).
 */

enum syscall_limit_sockets {
    SYSCALL_LIMIT_NO_SOCKETS, /* and no ioctl(), which only resolvers need */
    SYSCALL_LIMIT_NO_UNIX_SOCKETS,
    SYSCALL_LIMIT_ANY_SOCKET,
};

/* For a child between fork() and exec(). It does nothing unless syscall_limit_is_supported(). False with errno. */
bool syscall_limit_apply(enum syscall_limit_sockets sockets);

bool syscall_limit_is_supported(void);

#endif
