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

struct files {               /* a zeroed struct has no files */
    const char *dir;         /* the run directory */
    char base[PATH_MAX];     /* directory that the paths are relative to */
    bool in_container;       /* `base` is the root of a container */
    struct child_user owner; /* owner of the files */
    struct run_files all;    /* as last read from the run directory; in mem */
    uint32_t failed;         /* bitmask of the files in `all` that could not be written */
    struct arena mem;
};

/* These write all files listed in the run directory f->dir, which the caller sets: into the process's data
 * directory, which is created if needed, or into a container. They return as child_start(). */
int files_install(struct files *f, const struct run_intent *intent, char *why, size_t why_size);
int files_install_in_container(struct files *f, const char *root, uid_t uid, gid_t gid, char *why,
                               size_t why_size);

/* Rewrites the files that have changed. Returns a bitmask of them, by index in f->all. A file that cannot be written
 * keeps its previous contents until the next call retries it, and `why` has the last error. */
uint32_t files_update(struct files *f, char *why, size_t why_size);

bool files_has_path(const struct files *f, const char *path);

void files_deinit(struct files *f);

#endif
