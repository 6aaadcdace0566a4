#ifndef KITH_RUNNER_ENTER_H
#define KITH_RUNNER_ENTER_H
/*
 * `kith-run enter DATA INSTANCE USER PROGRAM...` is like `kith-run call` (call.h), with another user, directory or
 * variables. An empty USER is the container's. The directory is RUNDIR_WORKDIR, and the variables are those of
 * root_env_of_service(), so that no command line or file shows them.
 *
 * The container's kith-init may lack the privilege to change its user. So `runc exec` starts a second one, which serves
 * this call and never gets INIT_CALL_GO. That also works in containers that an earlier release has started.
 */

/* Returns as call_run() does, but never CALL_NO_SERVER. */
int enter_run(const char *data, const char *instance, const char *user, char **argv);

/* Tries call_run(), and enters the container if its kith-init is gone. Unless that is process 1, the container outlives
 * it, and the program or the OOM killer can kill it. */
int enter_call(const char *bundle, char **argv);

#endif
