#ifndef KITH_SHELL_RUNDIR_H
#define KITH_SHELL_RUNDIR_H
/*
 * DATA/run/INSTANCE/, through which kithd and kith-run communicate. Its files, their writers and their contents:
 *
 *     intent   kithd, synced before kith-run is started     struct run_intent
 *     lock     locked from before kith-run starts until it exits, through a descriptor that it inherits
 *     files    kithd, before the start and later            struct run_files, see below
 *     state    kith-run, once the process runs              struct run_state
 *     exit     kith-run, synced before it exits             struct run_exit
 *     told     kithd, before it sends the stop signal       empty
 *     lease    kithd, each time its lease is renewed        struct run_lease
 *     source   kithd, before the start and later            struct run_source
 *     out-*, ix-*   kith-run, see outlog_files.h
 *     shipped-*     kithd, see daemon/logs/log_cursors.h
 *     passwd, group   kith-run, see workload/runner/isolation.h
 *
 * A locked directory without `state` is an instance that is starting. An unlocked one is an instance that has exited,
 * regardless of process ids.
 *
 * Files are replaced atomically (written under a temporary name and renamed), so a reader sees the old or the new one.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"
#include "workload/runtime/procenv.h"

#include <inttypes.h>
#include <sys/types.h>

#define RUNDIR_PATH_MAX 4096
/* The descriptor on which kith-run reports the start, once: "+", or "-" and the reason. A trailing NUL marks a
 * problem of this host, such as a full disk. */
#define RUNDIR_FD_REPORT 3
/* Follows the "+" if kithd asked for an early report (run_intent.hears): the pid and the start time, as in the file
 * `state`. */
#define RUNDIR_STARTED_FORMAT "%" PRIu32 " %" PRId64
/* Prefix of progress messages, such as for an image fetch. Any number may precede the result. */
#define RUNDIR_PROGRESS '*'
/* Replaces the "-" if the before_start hook failed. The file `exit` has its status. */
#define RUNDIR_HOOK_FAILED '~'
#define RUNDIR_FD_LOCK     4 /* in kith-run: the open file that holds the lock */
#define RUNDIR_REPORT_MAX  512

/* The marker that every process of an instance carries in its environment. */
#define RUNDIR_MARKER "KITH_INSTANCE"

/* An environment variable for `kith-run check`, hidden from its program: the timeout in ms and the limit of open
 * files. It is not an argument, so that kith-run and kithd may be of different releases during an upgrade. */
#define RUNDIR_CHECK        "KITH_CHECK"
#define RUNDIR_CHECK_FORMAT "%" PRId64 " %" PRIu64
/* Likewise: the pid of the kith-run whose mount namespace the check joins. */
#define RUNDIR_MOUNTS "KITH_CHECK_MOUNTS"
/* Likewise: the working directory of `kith exec -w`. `kith-run enter` reads it too. */
#define RUNDIR_WORKDIR "KITH_CHECK_WORKDIR"

/* Builds DIR/NAME/FILE, where `file` may be NULL. Returns false if the path is too long. */
bool rundir_path(char out[RUNDIR_PATH_MAX], const char *dir, const char *name, const char *file);

/* Creates a directory unless it exists. Returns false with errno. Report that error, since the next step would only
 * fail with ENOENT. */
bool rundir_make(const char *dir, mode_t mode);

/* Atomically replaces `file` in `dir`. With `sync`, it is durable on return. Returns 0, or 1 with errno. */
int rundir_write(const char *dir, const char *file, struct bytes content, bool sync);

/* Like rundir_write() without `sync`, for a small file that changes often. It alternates between two files, so that a
 * full disk does not stop it. */
int rundir_swap(const char *dir, const char *file, struct bytes content);
/* Makes a directory's entries durable. Returns 0, or 1 with errno. */
int rundir_sync(const char *dir);

/* Reads a whole file into `mem`. The result is empty if the file is missing, unreadable or too large. */
struct bytes rundir_read(const char *dir, const char *file, struct arena *mem);

/* Each decodes one file into `mem`, and returns false if it is missing or invalid. The intent specifies what to run,
 * the state identifies the running processes, and the source names the service that the output belongs to. */
bool rundir_read_intent(const char *dir, struct run_intent *ret, struct arena *mem);
bool rundir_read_state(const char *dir, struct run_state *ret, struct arena *mem);
/* Zeroes *ret on failure. */
bool rundir_read_source(const char *dir, struct run_source *ret, struct arena *mem);
bool rundir_read_exit(const char *dir, struct run_exit *ret);

/* Takes the lock, and returns its close-on-exec descriptor, or -1 with errno. EWOULDBLOCK means that kith-run holds
 * it. */
int rundir_lock(const char *dir);

/* Removes the instance's files, except its output and `source`. The directory then no longer counts as an instance,
 * and the mtime of `lock` records when that happened. */
void rundir_clean(const char *dir);

/* Removes a directory and the files in it. Not recursive. */
void rundir_remove(const char *dir);

/* ---- configuration files ---- */

/*
 * The file `files` of a run directory has the contents of an instance's configuration files. kithd writes it before a
 * start and on each change, and notifies kith-run with RUNFILES_CHANGED. kith-run writes the actual files.
 */

#define RUNFILES_CHANGED 0 /* sent in place of a signal number */

/* Resolves the host's paths in the files' contents, and writes `files` if it has changed. Commands are resolved when
 * they run (exec_plan.h). Returns NULL or an error message. An error with *ret_changed set is a write failure on
 * this host. */
const char *runfiles_put(const char *dir, const struct file_spec *files, uint32_t files_n,
                         const struct procenv_directories *dirs, bool *ret_changed,
                         struct arena *mem);

/* Decodes `files` into `mem`. Returns false if the instance has none. */
bool runfiles_get(const char *dir, struct run_files *ret, struct arena *mem);

#endif
