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

/* Starts `kith-run DIR`, and passes it the lock and the secrets (runsecrets.h). Returns 0, or 1 with errno set. */
int launcher_start_runner(struct launched *ret, const char *kith_run, const char *dir, int lock_fd,
                          const struct run_secrets *secrets);

/* Starts kith-run, whose path is argv[0], with `fds` as its stdio. Returns 0, or 1 with errno set. */
int launcher_start_with_stdio(struct launched *ret, char *const argv[], char *const env[],
                              const int fds[3]);

/* ---- users ---- */

/*
 * Resolves a user of this host to numeric ids. kithd does that once per start of an instance. kith-run would have to
 * load the NSS libraries for each process and each health check, which takes as long as all its other work.
 */

/* Returns "UID:GID:GROUP,GROUP...", allocated in `mem`. The result is empty if the user is unknown or has too many
 * groups, or if this process is not root. kith-run then reports any error. */
struct bytes launcher_resolve_user(struct arena *mem, struct bytes name);

#endif
