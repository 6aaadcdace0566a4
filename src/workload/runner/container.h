#ifndef KITH_CMD_KITH_RUN_BOX_H
#define KITH_CMD_KITH_RUN_BOX_H
/*
 * Runs a container instead of a program. runc creates it from an image (workload/runtime/images.h), for one run of an
 * instance.
 *
 * Its directory is DATA/boxes/INSTANCE/. Its writable layer is stored there and removed after the run; persistent data
 * belongs in volumes. Its file system is mounted only for kith-run and the container, so the mounts always disappear
 * with their last process. Its first process is kith-init, a child of kith-run.
 *
 * A container in a stack keeps its writable layer between runs, as with Docker. That layer is in
 * DATA/writable/INSTANCE/ until the version changes or the instance leaves the host.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"
#include "workload/runner/fetch.h"
#include "workload/runner/files.h"
#include "workload/runner/output.h"
#include "workload/runtime/images.h"

#include <sys/types.h>

struct container_run {
    char dir[PATH_MAX]; /* empty: there is none */
    int control;        /* to kith-init, see workload/runtime/init_call.h */
    pid_t pid;          /* of kith-init */
    bool direct;        /* the program replaces kith-init */
    int input;          /* holds its standard input open; -1: it is not */
    struct output_pipes output;
    int attached; /* to the session that has its standard streams; -1: there is none */
    struct image image;
    struct files *files;               /* given: what it finds in its own */
    const struct run_secrets *secrets; /* given */
    struct arena mem;
};

/*
 * Makes the container of an intent with an image, which is fetched first when the host does not have it; then
 * `signals`, a signalfd, is listened to, and any that kithd sends calls it off. `dir` is the run directory. Returns as
 * child_start().
 */
int container_create(struct container_run *b, const char *dir, const struct run_intent *intent,
                     int signals, fetch_tell *tell, char *why, size_t why_size);
/* As child_start(), of the service's program in it. */
int container_start(struct container_run *b, pid_t *ret_pid, struct output_pipes *ret_output,
                    char *why, size_t why_size);

/* After its last process: how the service's program ended, if kith-init has said so, and nothing is left of it. */
void container_end(struct container_run *b, int64_t *status);

#endif
