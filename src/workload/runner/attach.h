#ifndef KITH_RUNNER_ATTACH_H
#define KITH_RUNNER_ATTACH_H
/*
 * The standard streams of a one-off container. They belong to an exec session of kithd, so nothing passes through the
 * log, which drops old output.
 *
 * kithd runs `kith-run call BUNDLE/attach` for the session, where BUNDLE is the container's directory. That process
 * sends its three descriptors as it does to kith-init (workload/runtime/init_call.h), and stays until the container has
 * exited.
 */
#include "workload/runner/fetch.h"

#define ATTACH_TIMEOUT_MS 60000

/* Waits for the session, with the signals and progress reports of `order`. Returns the connection, and the
 * descriptors in `fds`. On failure, returns -1 with the reason in `why`. */
int attach_await(const char *bundle, const struct fetch_options *order, int fds[3], char *why,
                 size_t why_size);
/* Ends the session, and closes the connection. */
void attach_end(int connection);

#endif
