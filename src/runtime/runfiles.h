#ifndef KITH_SHELL_RUNFILES_H
#define KITH_SHELL_RUNFILES_H
/*
 * The file `files` of a run directory (rundir.h): what an instance is to find in its files. kithd writes it before a
 * start and whenever that changes, and tells kith-run by the signal RUNFILES_NEWS, which writes the files themselves.
 */
#include "runtime/procenv.h"

#define RUNFILES_NEWS 0 /* in place of a signal's number */

/* Resolves what only the host knows in the texts, and writes it in `dir`, if that says something else. Commands are
 * resolved when they run (exec_plan.h). NULL, or why it cannot be: with *ret_changed for want of this host. */
const char *runfiles_put(const char *dir, const struct file_spec *files, uint32_t files_n,
                         const struct procenv_folders *folders, bool *ret_changed,
                         struct arena *mem);

/* False: there are none. What *ret points to lies in mem. */
bool runfiles_get(const char *dir, struct run_files *ret, struct arena *mem);

#endif
