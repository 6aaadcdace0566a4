#include "runtime/exec_plan.h"

#include "network/network_range.h"
#include "os/procfs.h"
#include "runtime/boxcall.h"
#include "runtime/procenv.h"
#include "runtime/rundir.h"
#include "runtime/runsecrets.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* They are with the instance's kith-run; a container has them already. False: that has ended. */
static bool add_secrets(struct run_intent *intent, const char *dir, const char **ret_mounts,
                        struct arena *mem)
{
    struct run_state state;
    struct run_secrets all;
    if (!intent->secrets || intent->container.image.len > 0)
        return true;
    if (!rundir_state(dir, &state, mem) || state.runner_pid == 0 ||
        !runsecrets_get(&all, (pid_t)state.runner_pid, &intent->instance, mem))
        return false;
    runsecrets_add(intent, &all, mem);
    if (runsecrets_have_files(&all))
        *ret_mounts = arena_printf(mem, "%" PRIu32, state.runner_pid);
    return true;
}

static char **make_env(const struct exec_plan *p, const struct run_intent *intent,
                       const char *mounts, struct arena *mem)
{
    char **env = arena_array(mem, intent->env_n + 3, sizeof *env);
    uint32_t n = 0;
    for (; n < intent->env_n; n++)
        env[n] = arena_printf(mem, BYTES_FMT "=" BYTES_FMT, BYTES_ARG(intent->env[n].key),
                              BYTES_ARG(intent->env[n].value));
    env[n++] = arena_printf(mem, RUNDIR_CHECK "=" RUNDIR_CHECK_FORMAT, (int64_t)p->timeout_ms,
                            p->open_files);
    if (mounts != NULL)
        env[n++] = arena_printf(mem, RUNSECRETS_MOUNTS "=%s", mounts);
    env[n] = NULL;
    return env;
}

bool exec_plan(const struct exec_plan *p, char ***ret_argv, char ***ret_env, struct arena *mem)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX], state[RUNDIR_PATH_MAX];
    struct ulid_text id = ulid_text(&p->instance);
    struct run_intent intent;
    const char *mounts = NULL;
    char **argv = arena_array(mem, p->argv_n + 7, sizeof *argv);
    unsigned n = 0;
    if (!rundir_path(run, p->data, "run", NULL) || !rundir_path(dir, run, id.s, NULL) ||
        !rundir_path(state, dir, "state", NULL) || access(state, F_OK) != 0 ||
        !rundir_intent(dir, &intent, mem) || !add_secrets(&intent, dir, &mounts, mem))
        return false;
    bool boxed = intent.container.image.len > 0;
    struct procenv_folders folders = procenv_folders(mem, p->data, &intent);
    if (boxed)
        folders.data = "";
    argv[n++] = arena_printf(mem, "%s", p->kith_run);
    if (!boxed && intent.network.mark != 0) {
        argv[n++] = arena_printf(mem, "join");
        argv[n++] = arena_printf(mem, "%s", id.s);
    }
    argv[n++] = arena_printf(mem, "%s", boxed ? "call" : "check");
    if (boxed) {
        argv[n++] = arena_printf(mem, "%s/boxes/%s", p->data, id.s);
    } else {
        argv[n++] = arena_str(mem, intent.ids.len > 0 ? intent.ids : intent.user);
        argv[n++] = arena_str(mem, intent.data_dir);
    }
    for (uint32_t i = 0; i < p->argv_n; i++)
        argv[n++] = arena_str(mem, procenv_resolve(mem, p->argv[i], &folders));
    argv[n] = NULL;
    *ret_argv = argv;
    *ret_env = make_env(p, &intent, mounts, mem);
    return true;
}

/* False: its process is not there, or another one has its number by now. */
static bool state_of(const struct exec_plan *p, struct run_state *ret, struct arena *mem)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX];
    return rundir_path(run, p->data, "run", NULL) &&
           rundir_path(dir, run, ulid_text(&p->instance).s, NULL) && rundir_state(dir, ret, mem) &&
           ret->pid != 0 && procfs_start_time((pid_t)ret->pid) == ret->start;
}

bool exec_plan_profile(const struct exec_plan *p, uint32_t for_ms, char ***ret_argv,
                       char ***ret_env, struct arena *mem)
{
    struct run_state state = {.pid = (uint32_t)getpid()};
    const char *slash = strrchr(p->kith_run, '/');
    char **argv = arena_array(mem, 5, sizeof *argv);
    if (!ulid_is_zero(&p->instance) && !state_of(p, &state, mem))
        return false;
    argv[0] = arena_printf(mem, "%.*skith-profile", slash ? (int)(slash + 1 - p->kith_run) : 0,
                           p->kith_run);
    argv[1] = arena_printf(mem, "%" PRIu32, state.pid);
    argv[2] = arena_printf(mem, "%" PRIu32, for_ms);
    if (state.runner_pid != 0) /* what has lost its parent is kith-run's child */
        argv[3] = arena_printf(mem, "%" PRIu32, state.runner_pid);
    *ret_argv = argv;
    *ret_env = arena_alloc(mem, sizeof **ret_env);
    return true;
}

bool exec_plan_connect(const struct exec_plan *p, uint16_t port, char ***ret_argv, char ***ret_env,
                       struct arena *mem)
{
    char **argv = arena_array(mem, 6, sizeof *argv);
    struct run_intent intent;
    struct run_state state;
    if (!state_of(p, &state, mem) ||
        !rundir_intent(arena_printf(mem, "%s/run/%s", p->data, ulid_text(&p->instance).s), &intent,
                       mem))
        return false;
    for (uint32_t i = 0; i < intent.container.listens_n; i++) {
        if (intent.container.listens[i].inside == port) {
            port = intent.container.listens[i].port;
            break;
        }
    }
    argv[0] = arena_printf(mem, "%s", p->kith_run);
    argv[1] = arena_printf(mem, "connect");
    argv[2] =
        arena_printf(mem, "%" PRIu32, intent.network.mode == NETWORK_MODE_HOST ? 0 : state.pid);
    argv[3] = intent.network.address ? arena_printf(mem, "%s", ipv4_text(intent.network.address).s)
                                     : arena_str(mem, intent.network.host_address);
    argv[4] = arena_printf(mem, "%u", port);
    *ret_argv = argv;
    *ret_env = arena_alloc(mem, sizeof **ret_env);
    return true;
}

bool exec_plan_attach(const struct exec_plan *p, char ***ret_argv, char ***ret_env,
                      struct arena *mem)
{
    char **argv = arena_array(mem, 5, sizeof *argv);
    argv[0] = arena_printf(mem, "%s", p->kith_run);
    argv[1] = arena_printf(mem, "call");
    argv[2] = arena_printf(mem, "%s/boxes/%s/" BOXCALL_ATTACH, p->data, ulid_text(&p->instance).s);
    argv[3] = arena_printf(mem, "-"); /* no program is run */
    *ret_argv = argv;
    *ret_env = arena_alloc(mem, sizeof **ret_env);
    return access(arena_printf(mem, "%s/control", argv[2]), F_OK) == 0;
}
