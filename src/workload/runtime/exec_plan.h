#ifndef KITH_SHELL_EXEC_PLAN_H
#define KITH_SHELL_EXEC_PLAN_H
/*
 * How to run a program next to a running instance, as its user and in its directory or container. It uses `kith-run
 * check` and `kith-run call`, which also kill the program's descendants.
 */
#include "core/wire/gen/member.h"
#include "lib/base/arena.h"
#include "lib/base/ulid.h"

struct exec_plan {
    const char *data, *kith_run; /* DATA, and the path of the program */
    struct ulid instance;
    const struct bytes *argv; /* of the program */
    uint32_t argv_n;
    uint32_t timeout_ms; /* 0: none */
    uint64_t open_files; /* limit that it gets; 0: the daemon's own */
};

/* False: the instance does not run. What is returned lies in mem. */
bool exec_plan(const struct exec_plan *p, char ***ret_argv, char ***ret_env, struct arena *mem);

/* The environment of `kith-run check` for a program with these variables (procenv.h). `runner`: see RUNDIR_MOUNTS; 0:
 * none. */
char **exec_plan_env(const struct exec_plan *p, const struct pair *service, uint32_t service_n,
                     uint32_t runner, struct arena *mem);

/* As exec_plan(), for kith-profile, which is next to kith-run and has the daemon's rights. An instance of zero:
 * the daemon. */
bool exec_plan_profile(const struct exec_plan *p, uint32_t for_ms, char ***ret_argv,
                       char ***ret_env, struct arena *mem);

/* The same for `kith-run connect`, to a TCP port of the instance; p->argv is not used. */
bool exec_plan_connect(const struct exec_plan *p, uint16_t port, char ***ret_argv, char ***ret_env,
                       struct arena *mem);

/* The same for the streams of a container that waits for them (workload/runner/attach.h). False: it does not wait
 * yet. */
bool exec_plan_attach(const struct exec_plan *p, char ***ret_argv, char ***ret_env,
                      struct arena *mem);

#endif
