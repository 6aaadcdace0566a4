#ifndef KITH_CMD_KITH_RUN_CHILD_H
#define KITH_CMD_KITH_RUN_CHILD_H
/*
 * The child's side of kith-run: it switches to the user, creates the data directory and starts the program.
 *
 * A program inherits none of the daemon's own settings: environment, descriptors, blocked or ignored signals, umask,
 * raised limit of open files, priority, scheduling class, or protection from the OOM killer. It does inherit what
 * applies to the whole host or container: CPU affinity (taskset), other limits, and a raised OOM score. Only
 * the daemon's own proxy keeps the protection.
 */
#include "core/wire/gen/run.h"
#include "workload/runner/output.h"
#include "workload/runtime/confine.h"
#include <sys/types.h>

/*
 * child_start() starts the process that `intent`, kithd's specification of the instance, describes, in the cgroups of
 * `confined`. *ret_output receives its standard output and error.
 *
 * It returns 0 if the program runs, CHILD_INVALID for a problem of the service, such as a missing program, or
 * CHILD_HOST_ERROR for a problem of this host, such as a full disk. On failure `why` has the reason, any child has been
 * reaped, and *ret_pid is unchanged.
 */
enum { CHILD_INVALID = 1, CHILD_HOST_ERROR };

int child_start(const struct run_intent *intent, const struct confined *confined, pid_t *ret_pid,
                struct output_pipes *ret_output, char *why, size_t why_size);

/* Creates pipes for a child's standard output and error. *ret receives the read ends. Returns false with errno. */
bool child_open_pipes(struct output_pipes *ret, int *ret_out, int *ret_err);

#define CHILD_GROUPS_MAX 256

/* The credentials of a child. */
struct child_user {
    bool change; /* false: keep the current user */
    uid_t uid;
    gid_t gid, groups[CHILD_GROUPS_MAX];
    int groups_n;
};

/* `user` is a name, or in the format of launcher_resolve_user() or lib/base/own_user.h. Returns 0, or 1 with the
 * reason in `why`. */
int child_find_user(const char *user, struct child_user *ret, char *why, size_t why_size);
/* child_find_user() for the user of an intent. */
int child_find_intent_user(const struct run_intent *intent, struct child_user *ret, char *why,
                           size_t why_size);

/* Like vfork(): the child shares this process's memory, and the parent is suspended until the child execs or
 * `program` returns its exit status. That costs a third of a fork. Returns -1 with errno. */
pid_t child_clone(int (*program)(void *arg), void *arg);

/* Creates DATA/data/SERVICE/SLOT. The parent directories are searchable by all, and the last is private to the user.
 * Existing files may get a new owner (handover.h). Returns as child_start(). */
int child_make_directory(const char *dir, const struct child_user *who, char *why, size_t why_size);
/* The same for a container: root owns the directory, and the files in it keep their owners. */
int child_make_root_directory(const char *dir, char *why, size_t why_size);

/* True if this errno indicates a problem of the host, so that another host may succeed. */
bool child_is_host_error(int error);

/* Prepares a child for exec: enters `dir`, resets inherited settings, switches the user, and arranges to die with
 * `parent`. open_files 0 keeps the current limit. Returns NULL, or an error message with errno set. */
const char *child_prepare_exec(const struct child_user *who, const char *dir, uint64_t open_files,
                               pid_t parent);

#endif
