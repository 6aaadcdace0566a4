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
/* In kith-run: where it tells once that it has started: "+", or "-" and why not. A NUL behind that says that it is this
 * host's own trouble, such as a full disk. */
#define RUNDIR_FD_REPORT 3
/* Behind the "+" for who `hears` that: the process, and when it was started, as in the file `state`. */
#define RUNDIR_STARTED_FORMAT "%" PRIu32 " %" PRId64
/* Before all that, any number of times: it waits for its image, and how that goes. */
#define RUNDIR_FETCHES '*'
/* In place of the "-": what is to run before the process failed, as the file `exit` says. */
#define RUNDIR_HOOK_FAILED '~'
#define RUNDIR_FD_LOCK     4 /* in kith-run: the open file that holds the lock */
#define RUNDIR_REPORT_MAX  512

/* The marker that every process of an instance carries in its environment. */
#define RUNDIR_MARKER "KITH_INSTANCE"

/* In the environment of `kith-run check`, not of its program: the time-out in ms and the limit of open
 * files. A variable, so that it and kithd may be of different releases during an upgrade. */
#define RUNDIR_CHECK        "KITH_CHECK"
#define RUNDIR_CHECK_FORMAT "%" PRId64 " %" PRIu64
/* Likewise: the kith-run whose mounts it is to see. */
#define RUNDIR_MOUNTS "KITH_CHECK_MOUNTS"

/* Joins up to two names below a folder; false: longer than RUNDIR_PATH_MAX. */
bool rundir_path(char out[RUNDIR_PATH_MAX], const char *dir, const char *name, const char *file);

/* Creates a directory unless it exists. False, with errno: report that, since the next step would fail with ENOENT. */
bool rundir_make(const char *dir, mode_t mode);

/* Writes `file` in dir; `sync`: it survives a power cut once this returns. 0, or 1 with errno. */
int rundir_write(const char *dir, const char *file, struct bytes content, bool sync);

/* The names in a folder survive a power cut once this returns. 0, or not with errno. */
int rundir_sync(const char *dir);

/* Reads it whole, into the arena; len 0 when there is none. */
struct bytes rundir_read(const char *dir, const char *file, struct arena *mem);

/* Decode one file; false: absent or not valid. What they point to lies in mem. */
bool rundir_intent(const char *dir, struct run_intent *ret, struct arena *mem);
bool rundir_state(const char *dir, struct run_state *ret, struct arena *mem);
bool rundir_source(const char *dir, struct run_source *ret, struct arena *mem); /* false: zeroed */
bool rundir_exit(const char *dir, struct run_exit *ret);

/* The lock's open file, close-on-exec, or -1 with errno: EWOULDBLOCK means kith-run holds it. */
int rundir_lock(const char *dir);

/* Removes all but the output and its source. The directory is then no instance any more, and the time of its
 * `lock` says since when. */
void rundir_clean(const char *dir);

/* Removes a folder of files with all in it. */
void rundir_remove(const char *dir);

/* ---- configuration files ---- */

/*
 * The file `files` of a run directory: the contents of an instance's configuration files. kithd writes it
 * before a start and on each change, and notifies kith-run with the signal RUNFILES_NEWS. kith-run writes the actual
 * files.
 */

#define RUNFILES_NEWS 0 /* in place of a signal's number */

/* Resolves what only the host knows in the texts, and writes it in `dir`, if that says something else. Commands are
 * resolved when they run (exec_plan.h). NULL, or why it cannot be: with *ret_changed for want of this host. */
const char *runfiles_put(const char *dir, const struct file_spec *files, uint32_t files_n,
                         const struct procenv_directories *folders, bool *ret_changed,
                         struct arena *mem);

/* False: there are none. What *ret points to lies in mem. */
bool runfiles_get(const char *dir, struct run_files *ret, struct arena *mem);

#endif
