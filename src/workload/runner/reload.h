#ifndef KITH_CMD_KITH_RUN_RELOAD_H
#define KITH_CMD_KITH_RUN_RELOAD_H
/*
 * Notifies an instance that its files have changed: by a signal, or by a command that runs in the same place as its
 * health checks. Commands run one at a time, and each runs once for all files that name it.
 */
#include "lib/base/time.h"
#include "workload/runner/files.h"
#include "workload/runner/output.h"

#define RELOAD_SAID_MAX 256

struct reload {                /* zeroed but for `pipes`, which are -1 */
    uint32_t due;              /* a bit for each file whose command is still to run */
    pid_t pid;                 /* 0: none runs */
    struct output_pipes pipes; /* for the caller to take after reload_go() */
    kith_time until_us;
    char name[64]; /* of its program */
};

/* These files (files_renew()) are others: `first`, the instance's first process, gets their signals. */
void reload_tell(struct reload *r, const struct files *f, uint32_t changed, pid_t first);

/* Starts what is due next, unless something runs. */
void reload_go(struct reload *r, const struct files *f, const struct run_intent *intent);
/* A child has ended. True: it was the command, and *said is not empty where it failed. */
bool reload_ended(struct reload *r, pid_t pid, int status, char said[RELOAD_SAID_MAX]);
/* Ends it when its time is over. Returns when that is, or KITH_NEVER. */
kith_time reload_time(struct reload *r);

#endif
