#ifndef KITH_CMD_KITH_RUN_FILES_H
#define KITH_CMD_KITH_RUN_FILES_H
/*
 * Writes a service's `files` (workload/runtime/rundir.h) into the instance's directory or container, before the start
 * and whenever kithd reports a change.
 *
 * Each file is written under a temporary name and renamed, so a reader sees either the previous or the new one,
 * complete. Symbolic links in a user's directory are not followed, and those of an image resolve inside the container.
 * The files belong to the instance's user.
 */
#include "lib/base/arena.h"
#include "workload/runner/child.h"

#include <limits.h>

struct files {             /* a zeroed one is valid, and has none */
    const char *dir;       /* the run directory */
    char folder[PATH_MAX]; /* that the paths are in */
    bool boxed;            /* which is the root of a container */
    struct child_user who; /* whose the files are */
    struct run_files all;  /* as they were written; in mem */
    struct arena mem;
};

/* `dir` is given. Writes all files that the run directory tells of into a process's folder, which is made, or into a
 * container. 0, or as child_start(). */
int files_begin(struct files *f, const struct run_intent *intent, char *why, size_t why_size);
int files_begin_in_container(struct files *f, const char *root, uid_t uid, gid_t gid, char *why,
                             size_t why_size);

/* Writes those that are others by now. Returns a bit for each, by its place in f->all. What could not be written is as
 * it was, and *why says why the last of them. */
uint32_t files_renew(struct files *f, char *why, size_t why_size);

void files_end(struct files *f);

#endif
