#ifndef KITH_DAEMON_LAUNCHER_H
#define KITH_DAEMON_LAUNCHER_H
/*
 * Starts kith-run in its own session, to run an instance or a health check. A child starts with all signals blocked;
 * kith-run unblocks them when it is ready. It inherits only the descriptors named here, and /dev/null for the rest, so
 * that a reader of the daemon's output does not wait for its services.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"
#include "lib/os/procfs.h"

struct launched {
    struct process process;
    int report_fd; /* non-blocking; see rundir.h. -1 for a check */
};

/* `kith-run DIR`, which holds the secrets (runsecrets.h). 0, or 1 with errno. */
int launcher_runner(struct launched *ret, const char *kith_run, const char *dir, int lock_fd,
                    const struct run_secrets *secrets);

/* argv[0] is kith-run's path. 0, or 1 with errno. */
int launcher_check(struct launched *ret, char *const argv[], char *const env[]);
/* The same with these as descriptors 0, 1 and 2. */
int launcher_joined(struct launched *ret, char *const argv[], char *const env[], const int fds[3]);

/* ---- users ---- */

/*
 * Resolves a user of this host to numeric ids. kithd does that once per start of an instance. kith-run would have to
 * load the NSS libraries for each process and each health check, which takes as long as all its other work.
 */

/* "UID:GID:GROUP,GROUP...", in mem. Empty: there is no such user, it has too many groups to be told, or this process is
 * not root: then kith-run says what is wrong. */
struct bytes user_ids(struct arena *mem, struct bytes name);

#endif
