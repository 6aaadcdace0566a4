#ifndef KITH_RUNNER_CONTAINER_H
#define KITH_RUNNER_CONTAINER_H
/*
 * Runs a container instead of a program. runc creates it from an image (workload/runtime/images.h), for one run of an
 * instance.
 *
 * Its directory, the OCI bundle, is DATA/boxes/INSTANCE/. Its writable layer is stored there and removed after the run;
 * persistent data belongs in volumes. Its file system is mounted only for kith-run and the container, so the mounts
 * always disappear with their last process. Its first process is kith-init, a child of kith-run.
 *
 * A container in a stack keeps its writable layer between runs, as with Docker. That layer is in
 * DATA/writable/INSTANCE/ until the version changes or the instance leaves the host.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"
#include "workload/runner/fetch.h"
#include "workload/runner/files.h"
#include "workload/runner/output.h"
#include "workload/runner/postgres_start.h"
#include "workload/runtime/images.h"

#include <sys/types.h>

struct container_run {
    char dir[PATH_MAX]; /* the bundle; empty if there is no container */
    int control;        /* to kith-init, see workload/runtime/init_call.h */
    pid_t pid;          /* of kith-init */
    bool direct;        /* the program replaces kith-init */
    int input;          /* write end that keeps its standard input open, or -1 */
    struct output_pipes output;
    int attached; /* connection to the attached session (attach.h), or -1 */
    struct image image;
    struct files *files;               /* set by the caller: files to write into the container */
    const struct run_secrets *secrets; /* set by the caller */
    bool is_tool;                      /* set by the caller: see once.h */
    struct postgres_run postgres;
    struct arena mem;
};

/*
 * Creates the container that `intent`, kithd's specification of the instance, describes. Fetches its image first if
 * needed; a signal from kithd on the signalfd `signals` cancels the fetch. `dir` is the run directory. Returns 0, or
 * CHILD_INVALID or CHILD_HOST_ERROR with the reason in `why`.
 */
int container_create(struct container_run *c, const char *dir, const struct run_intent *intent,
                     int signals, fetch_progress_fn *on_progress, char *why, size_t why_size);
/* Starts the service's program in the container. Returns as child_start(). */
int container_start(struct container_run *c, pid_t *ret_pid, struct output_pipes *ret_output,
                    char *why, size_t why_size);

/* Removes the container. Sets the optional *status to the program's exit status or negated signal, if kith-init has
 * reported it. */
void container_destroy(struct container_run *c, int64_t *status);

#endif
