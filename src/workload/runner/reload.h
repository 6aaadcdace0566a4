#ifndef KITH_CMD_KITH_RUN_RELOAD_H
#define KITH_CMD_KITH_RUN_RELOAD_H
/*
 * Notifies an instance that its files have changed: by a signal, or by a command that runs in the same place as its
 * health checks. Commands run one at a time, and each runs once for all files that name it.
 */
#include "lib/base/time.h"
#include "workload/runner/files.h"
#include "workload/runner/output.h"

#define RELOAD_ERROR_MAX 256

struct reload {                /* zero-initialize, with `pipes` set to -1 */
    uint32_t pending;          /* bitmask of the files whose command is pending */
    pid_t pid;                 /* 0: no command is running */
    struct output_pipes pipes; /* the caller takes these over after reload_start_next() */
    kith_time deadline_us;
    bool timed_out;
    char name[64]; /* the running command's argv[0] */
};

/* Sends the signals of the `changed` files (files_update()) to the instance's first process, and queues their
 * commands. */
void reload_notify(struct reload *r, const struct files *f, uint32_t changed, pid_t first);

/* Starts the next pending command, unless one is running. */
void reload_start_next(struct reload *r, const struct files *f, const struct run_intent *intent);
/* Call when a child has exited. Returns true if it was the command; `error` is then non-empty if it failed. */
bool reload_handle_exit(struct reload *r, pid_t pid, int status, char error[RELOAD_ERROR_MAX]);
/* Kills the command after its timeout. Returns the next deadline, or KITH_NEVER. */
kith_time reload_tick(struct reload *r);

#endif
