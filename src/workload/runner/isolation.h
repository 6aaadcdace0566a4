#ifndef KITH_RUNNER_ISOLATION_H
#define KITH_RUNNER_ISOLATION_H
/*
 * The mount namespace of kith-run, which its instance inherits. A plain process with a user id of its own sees:
 *
 *  - its user and group in /etc/passwd and /etc/group, because programs such as PostgreSQL look them up;
 *  - only its own processes in /proc, because command lines can hold passwords;
 *  - no devices and no set-user-id programs in the daemon's directory, where its artifact or an earlier container of
 *    the same service may have put some.
 *
 * A daemon that may not mount, as in an unprivileged container, runs the process without these.
 */
#include "core/wire/gen/run.h"

#include <sys/types.h>

struct isolation {
    const char *dir; /* the run directory */
    char name[33];   /* of the user */
    const char *home;
    uint32_t id;
    int fd; /* has POLLPRI when mounts have changed; -1: there is nothing to watch */
    struct arena mem;
};

/* Moves this process into a mount namespace from which no mount propagates to the host. Returns false with errno. */
bool isolation_unshare(void);

/* Only affects a plain process with a dedicated user id. Returns as child_start(). */
int isolation_begin(struct isolation *ret, const struct run_intent *intent, const char *dir,
                    char *why, size_t why_size);

/* The kernel drops a mount when the host replaces the file below it, as useradd does. This mounts it again. */
void isolation_remount(struct isolation *iso);

void isolation_end(struct isolation *iso);

/* For a check or a command: enters the namespace of the kith-run that RUNDIR_MOUNTS names, if any. False with errno. */
bool isolation_join(void);

#endif
