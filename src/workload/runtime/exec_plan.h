#ifndef KITH_SHELL_EXEC_PLAN_H
#define KITH_SHELL_EXEC_PLAN_H
/*
 * Builds the command line that runs a program next to a running instance, as its user and in its directory or
 * container. It uses `kith-run check`, `call` and `enter`, which also kill the program's descendants.
 */
#include "core/wire/gen/client.h"
#include "core/wire/gen/member.h"
#include "lib/base/arena.h"
#include "lib/base/ulid.h"

struct exec_plan {
    const char *data, *kith_run; /* the data directory, and the path of kith-run */
    struct ulid instance;
    const struct bytes *argv; /* of the program */
    uint32_t argv_n;
    uint32_t timeout_ms; /* 0: none */
    uint64_t open_files; /* the program's limit; 0: the daemon's */
};

/* Returns false if the instance is not running. Results are allocated in `mem`. */
bool exec_plan_build(const struct exec_plan *p, char ***ret_argv, char ***ret_env,
                     struct arena *mem);

/* The same for a program with its own user, directory or variables; p->argv is not used. */
bool exec_plan_command(const struct exec_plan *p, const struct exec_command *command,
                       char ***ret_argv, char ***ret_env, struct arena *mem);

/* Builds the environment of `kith-run check` for a program with these variables (procenv.h). `runner` is the pid for
 * RUNDIR_MOUNTS, or 0. */
char **exec_plan_env(const struct exec_plan *p, const struct pair *service, uint32_t service_n,
                     uint32_t runner, struct arena *mem);

/* Like exec_plan_build(), for kith-profile, which is in kith-run's directory and runs with the daemon's privileges.
 * A zero instance id selects the daemon. */
bool exec_plan_profile(const struct exec_plan *p, uint32_t duration_ms, char ***ret_argv,
                       char ***ret_env, struct arena *mem);

/* The same for `kith-run connect`, to a TCP port of the instance; p->argv is not used. */
bool exec_plan_connect(const struct exec_plan *p, uint16_t port, char ***ret_argv, char ***ret_env,
                       struct arena *mem);

/* The same for attaching to a container's standard streams (workload/runner/attach.h). Returns false if the
 * container is not waiting for that yet. */
bool exec_plan_attach(const struct exec_plan *p, char ***ret_argv, char ***ret_env,
                      struct arena *mem);

#endif
