#include "workload/runtime/exec_plan.h"

#include "core/network/network_range.h"
#include "lib/base/own_user.h"
#include "lib/os/procfs.h"
#include "workload/runtime/init_call.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/runsecrets.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Adds the secrets, which the instance's kith-run holds. Sets *ret_runner to its pid if the instance has private
 * mounts. Returns false if kith-run has exited. */
static bool query_runner(struct run_intent *intent, const char *dir, uint32_t *ret_runner,
                         struct arena *mem)
{
    struct run_state state;
    struct run_secrets all = {0};
    bool isolated = own_user_parse(intent->user) != 0;
    if (!intent->secrets && !isolated)
        return true;
    if (!rundir_read_state(dir, &state, mem) ||
        procfs_start_time((pid_t)state.runner_pid) != state.runner_start ||
        (intent->secrets && !runsecrets_get(&all, (pid_t)state.runner_pid, &intent->instance, mem)))
        return false;
    runsecrets_add_to_env(intent, &all, mem);
    if (isolated || runsecrets_have_files(&all))
        *ret_runner = state.runner_pid;
    return true;
}

static char **make_env(const struct exec_plan *p, const struct pair *service, uint32_t service_n,
                       uint32_t runner, struct bytes workdir, struct arena *mem)
{
    char *own[5] = {0}, **next = own;
    *next++ = arena_printf(mem, RUNDIR_MARKER "=%s", ulid_text(&p->instance).s);
    *next++ = arena_printf(mem, RUNDIR_CHECK "=" RUNDIR_CHECK_FORMAT, (int64_t)p->timeout_ms,
                           p->open_files);
    if (runner != 0)
        *next++ = arena_printf(mem, RUNDIR_MOUNTS "=%" PRIu32, runner);
    if (workdir.len > 0)
        *next = arena_printf(mem, RUNDIR_WORKDIR "=" BYTES_FMT, BYTES_ARG(workdir));
    return root_env_make(own, service, service_n, mem);
}

char **exec_plan_env(const struct exec_plan *p, const struct pair *service, uint32_t service_n,
                     uint32_t runner, struct arena *mem)
{
    return make_env(p, service, service_n, runner, /* workdir= */ (struct bytes){0}, mem);
}

static void override_variables(struct run_intent *intent, const struct exec_command *command,
                               struct arena *mem)
{
    struct pair *env = arena_array(mem, intent->env_n + command->env_n + 1, sizeof *env);
    for (uint32_t i = 0; i < intent->env_n; i++)
        env[i] = intent->env[i];
    for (uint32_t i = 0; i < command->env_n; i++) {
        char *value = arena_str(mem, command->env[i]);
        struct bytes name = bytes_str(strsep(&value, "="));
        uint32_t at = 0;
        while (at < intent->env_n && !bytes_equal(env[at].key, name))
            at++;
        env[at] = (struct pair){name, bytes_str(value != NULL ? value : "")};
        intent->env_n += at == intent->env_n;
    }
    intent->env = env;
}

bool exec_plan_build(const struct exec_plan *p, char ***ret_argv, char ***ret_env,
                     struct arena *mem)
{
    struct exec_command command = {.argv = p->argv, .argv_n = p->argv_n};
    return exec_plan_command(p, &command, ret_argv, ret_env, mem);
}

bool exec_plan_command(const struct exec_plan *p, const struct exec_command *command,
                       char ***ret_argv, char ***ret_env, struct arena *mem)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX], state[RUNDIR_PATH_MAX];
    struct ulid_text id = ulid_text(&p->instance);
    struct run_intent intent;
    uint32_t runner = 0;
    char **argv = arena_array(mem, command->argv_n + 7, sizeof *argv);
    unsigned n = 0;
    if (!rundir_path(run, p->data, "run", NULL) || !rundir_path(dir, run, id.s, NULL) ||
        !rundir_path(state, dir, "state", NULL) || access(state, F_OK) != 0 ||
        !rundir_read_intent(dir, &intent, mem))
        return false;
    bool in_container = intent.container.image.len > 0;
    if (!in_container && !query_runner(&intent, dir, &runner, mem))
        return false;
    struct procenv_directories directories = procenv_directories(mem, p->data, &intent);
    if (in_container) {
        directories.data = "";
        intent.env_n = 0; /* the container has them already */
    }
    override_variables(&intent, command, mem);
    argv[n++] = arena_printf(mem, "%s", p->kith_run);
    if (!in_container && (intent.network.mark != 0 || intent.lease_freezes)) {
        argv[n++] = arena_printf(mem, "join");
        argv[n++] = arena_printf(mem, "%s", id.s);
    }
    if (!in_container) {
        struct bytes own_user = intent.ids.len > 0 ? intent.ids : intent.user;
        argv[n++] = arena_printf(mem, "check");
        argv[n++] = arena_str(mem, command->user.len > 0 ? command->user : own_user);
        argv[n++] = arena_str(mem, intent.data_dir);
    } else if (command->user.len > 0 || command->workdir.len > 0 || command->env_n > 0) {
        argv[n++] = arena_printf(mem, "enter");
        argv[n++] = arena_printf(mem, "%s", p->data);
        argv[n++] = arena_printf(mem, "%s", id.s);
        argv[n++] = arena_str(mem, command->user);
    } else {
        argv[n++] = arena_printf(mem, "call");
        argv[n++] = arena_printf(mem, "%s/boxes/%s", p->data, id.s);
    }
    for (uint32_t i = 0; i < command->argv_n; i++)
        argv[n++] = arena_str(mem, procenv_resolve(mem, command->argv[i], &directories));
    argv[n] = NULL;
    *ret_argv = argv;
    *ret_env = make_env(p, intent.env, intent.env_n, runner, command->workdir, mem);
    return true;
}

/* Returns false if the instance's process is gone, or its pid has been reused. */
static bool read_live_state(const struct exec_plan *p, struct run_state *ret, struct arena *mem)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX];
    return rundir_path(run, p->data, "run", NULL) &&
           rundir_path(dir, run, ulid_text(&p->instance).s, NULL) &&
           rundir_read_state(dir, ret, mem) && ret->pid != 0 &&
           procfs_start_time((pid_t)ret->pid) == ret->start;
}

bool exec_plan_profile(const struct exec_plan *p, uint32_t duration_ms, char ***ret_argv,
                       char ***ret_env, struct arena *mem)
{
    struct run_state state = {.pid = (uint32_t)getpid()};
    const char *slash = strrchr(p->kith_run, '/');
    char **argv = arena_array(mem, 5, sizeof *argv);
    if (!ulid_is_zero(&p->instance) && !read_live_state(p, &state, mem))
        return false;
    argv[0] = arena_printf(mem, "%.*skith-profile", slash ? (int)(slash + 1 - p->kith_run) : 0,
                           p->kith_run);
    argv[1] = arena_printf(mem, "%" PRIu32, state.pid);
    argv[2] = arena_printf(mem, "%" PRIu32, duration_ms);
    if (state.runner_pid != 0) /* orphans of the instance are children of kith-run */
        argv[3] = arena_printf(mem, "%" PRIu32, state.runner_pid);
    *ret_argv = argv;
    *ret_env = root_env_make(/* own= */ NULL, /* service= */ NULL, 0, mem);
    return true;
}

bool exec_plan_connect(const struct exec_plan *p, uint16_t port, char ***ret_argv, char ***ret_env,
                       struct arena *mem)
{
    char **argv = arena_array(mem, 6, sizeof *argv);
    struct run_intent intent;
    struct run_state state;
    if (!read_live_state(p, &state, mem) ||
        !rundir_read_intent(arena_printf(mem, "%s/run/%s", p->data, ulid_text(&p->instance).s),
                            &intent, mem))
        return false;
    for (uint32_t i = 0; i < intent.container.port_maps_n; i++) {
        if (intent.container.port_maps[i].container_port == port) {
            port = intent.container.port_maps[i].port;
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
    *ret_env = root_env_make(/* own= */ NULL, /* service= */ NULL, 0, mem);
    return true;
}

bool exec_plan_attach(const struct exec_plan *p, char ***ret_argv, char ***ret_env,
                      struct arena *mem)
{
    char **argv = arena_array(mem, 5, sizeof *argv);
    argv[0] = arena_printf(mem, "%s", p->kith_run);
    argv[1] = arena_printf(mem, "call");
    argv[2] =
        arena_printf(mem, "%s/boxes/%s/" INIT_CALL_ATTACH, p->data, ulid_text(&p->instance).s);
    argv[3] = arena_printf(mem, "-"); /* no program is run */
    *ret_argv = argv;
    *ret_env = root_env_make(/* own= */ NULL, /* service= */ NULL, 0, mem);
    return access(arena_printf(mem, "%s/control", argv[2]), F_OK) == 0;
}
