#ifndef KITH_CMD_KITH_RUN_HOOK_H
#define KITH_CMD_KITH_RUN_HOOK_H
/*
 * Runs the before_stop hook with the instance's user, directory and groups. kithd's stop signal is delayed until the
 * hook exits or times out.
 */
#include "workload/runner/child.h"
#include "workload/runner/end.h"

struct stop_hook { /* a zeroed one is valid */
    bool begun;
    pid_t pid;                 /* 0: it does not run */
    struct output_pipes pipes; /* for the caller to take, once it has begun */
    int signal;                /* that waits */
    kith_time until_us;
};

/* The same with another program. `box` is the folder of the instance's container, in which it is to run, or NULL. */
struct run_intent hook_intent(const struct run_intent *intent, const struct hook_spec *hook,
                              const char *box, struct arena *mem);

/* kithd wants this signal delivered. True: that is for later. False: it is to be delivered now; *why is not empty where
 * the program could not be started. */
bool hook_holds(struct stop_hook *h, const struct run_intent *intent, const char *box,
                const struct confined *confined, int signal, char *why, size_t why_size);
/* A child has ended. True: it was the program, and the signal is due. */
bool hook_ended(struct stop_hook *h, pid_t pid);
/* Ends it when its time is over. Returns when that is, or KITH_NEVER. */
kith_time hook_time(const struct stop_hook *h);

#endif
