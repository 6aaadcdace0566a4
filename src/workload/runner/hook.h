#ifndef KITH_CMD_KITH_RUN_HOOK_H
#define KITH_CMD_KITH_RUN_HOOK_H
/*
 * Runs the before_stop hook, by default with the instance's user, directory and groups. kithd's stop signal is delayed
 * until the hook exits or times out.
 */
#include "workload/runner/child.h"
#include "workload/runner/stopper.h"

struct stop_hook { /* zero-initialize */
    bool begun;
    pid_t pid;                 /* 0: not running */
    struct output_pipes pipes; /* the caller takes these over once the hook has started */
    int signal;                /* the deferred stop signal */
    kith_time deadline_us;
};

/* Derives a hook's intent (the specification of a process to start) from the instance's. `bundle` is the directory
 * of the container to run the hook in, or NULL. */
struct run_intent hook_make_intent(const struct run_intent *intent, const struct hook_spec *hook,
                                   const char *bundle, struct arena *mem);

/* Call for a signal from kithd. Starts the hook if needed, and returns true if the signal must wait for it.
 * Otherwise deliver the signal now; `why` is then non-empty if the hook could not be started. */
bool hook_intercept_signal(struct stop_hook *h, const struct run_intent *intent, const char *bundle,
                           const struct confined *confined, int signal, char *why, size_t why_size);
/* Call when a child has exited. Returns true if it was the hook, so that the deferred signal is due. */
bool hook_handle_exit(struct stop_hook *h, pid_t pid);
/* Kills the hook after its timeout. Returns the next deadline, or KITH_NEVER. */
kith_time hook_tick(const struct stop_hook *h);

#endif
