#ifndef KITH_CMD_KITH_RUN_CHILD_H
#define KITH_CMD_KITH_RUN_CHILD_H
/*
 * The child's side of kith-run: it switches to the user, creates the data directory and starts the program.
 *
 * A program inherits none of the daemon's own settings: environment, descriptors, blocked or ignored signals, umask,
 * raised limit of open files, priority, scheduling class, or protection from the OOM killer. It does inherit what
 * applies to the whole host or container: CPU affinity (taskset), other limits, and a raised OOM score.
 */
#include "core/wire/gen/run.h"
#include "workload/runner/output.h"
#include "workload/runtime/confine.h"
#include <sys/types.h>

/*
 * Starts the process of an intent, in the groups that confine it. *ret_output has its standard output
 * and error. 0: the program runs. CHILD_WRONG: what is to run cannot, such as a program that is not there. CHILD_HOST:
 * this host has not what any process needs, such as room on its disk. Then *why says what is wrong; a child that was
 * made is reaped, and *ret_pid is 0.
 */
enum { CHILD_WRONG = 1, CHILD_HOST };

int child_start(const struct run_intent *intent, const struct confined *confined, pid_t *ret_pid,
                struct output_pipes *ret_output, char *why, size_t why_size);

/* Pipes for a child's standard output and error: *ret has the ends to read. False with errno. */
bool child_open_pipes(struct output_pipes *ret, int *ret_out, int *ret_err);

#define CHILD_GROUPS_MAX 256

/* Who a process will be. */
struct child_user {
    bool change; /* false: stay who we are */
    uid_t uid;
    gid_t gid, groups[CHILD_GROUPS_MAX];
    int groups_n;
};

/* By name, or as user_ids() or lib/base/own_user.h has it. 0, or 1 and *why says what is wrong. */
int child_find_user(const char *user, struct child_user *ret, char *why, size_t why_size);
/* The user of an intent. */
int child_user_of(const struct run_intent *intent, struct child_user *ret, char *why,
                  size_t why_size);

/* As posix_spawn() does: this process waits and lends its memory until a program has taken the child's place, or
 * `program` has returned its exit status. That costs a third of a fork. -1 with errno. */
pid_t child_clone(int (*program)(void *arg), void *arg);

/* Makes DATA/data/SERVICE/SLOT: the folders above can be passed through by anybody, the last one is the user's alone.
 * Existing files are handed over (handover.h). As child_start(). */
int child_make_directory(const char *dir, const struct child_user *who, char *why, size_t why_size);
/* The same for a container: the directory is root's, and the files in it keep their owners. */
int child_make_root_directory(const char *dir, char *why, size_t why_size);

/* What went wrong with this errno may well go right on another host. */
bool child_is_of_host(int error);

/* In the child of `parent`, which it dies with: makes ready to become the program, in dir. open_files 0: as
 * it is. NULL, or what did not work, with errno. */
const char *child_settle(const struct child_user *who, const char *dir, uint64_t open_files,
                         pid_t parent);

#endif
