#include "workload/runner/hook.h"
#include "lib/os/clock.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"
#include <signal.h>
#include <string.h>

/* Runs the hook through a subcommand of kith-run, which needs neither the instance's user nor its environment on the
 * host. */
static struct run_intent make_helper_intent(const struct run_intent *intent,
                                            const struct hook_spec *hook, const char *const *words,
                                            uint32_t words_n, struct arena *mem)
{
    struct bytes *argv = arena_array(mem, 1 + words_n + hook->argv_n, sizeof *argv);
    uint32_t n = 0;
    argv[n++] = bytes_str("/proc/self/exe");
    for (uint32_t i = 0; i < words_n; i++)
        argv[n++] = arena_bytes(mem, bytes_str(words[i]));
    for (uint32_t i = 0; i < hook->argv_n; i++)
        argv[n++] = hook->argv[i];
    return (struct run_intent){.instance = intent->instance,
                               .argv = argv,
                               .argv_n = n,
                               .stop = intent->stop,
                               .oom_score = intent->oom_score,
                               .open_files = intent->open_files};
}

struct run_intent hook_make_intent(const struct run_intent *intent, const struct hook_spec *hook,
                                   const char *bundle, struct arena *mem)
{
    struct run_intent other = *intent;
    if (bundle != NULL)
        return make_helper_intent(intent, hook, (const char *[]){"call", bundle}, 2, mem);
    other.argv = hook->argv;
    other.argv_n = hook->argv_n;
    return other;
}

static void set_enter_env(struct run_intent *helper, struct bytes workdir, struct arena *mem)
{
    char *own[2] = {0};
    if (workdir.len > 0)
        own[0] = arena_printf(mem, RUNDIR_WORKDIR "=" BYTES_FMT, BYTES_ARG(workdir));
    char **variables = root_env_make(own, /* service= */ NULL, 0, mem);
    while (variables[helper->env_n] != NULL)
        helper->env_n++;
    struct pair *env = arena_array(mem, helper->env_n, sizeof *env);
    for (uint32_t i = 0; i < helper->env_n; i++) {
        size_t len = strcspn(variables[i], "=");
        env[i] = (struct pair){bytes_of(variables[i], len), bytes_str(variables[i] + len + 1)};
    }
    helper->env = env;
}

/* Another user or directory needs `kith-run enter` (enter.h). */
static struct run_intent make_stop_intent(const struct run_intent *intent, const char *bundle,
                                          struct arena *mem)
{
    const struct container_spec *spec = &intent->container;
    if (bundle == NULL || (spec->before_stop_user.len == 0 && spec->before_stop_workdir.len == 0))
        return hook_make_intent(intent, &intent->before_stop, bundle, mem);
    struct ulid_text id = ulid_text(&intent->instance);
    const char *data = arena_printf(mem, "%s/../..", bundle); /* DATA/boxes/INSTANCE */
    const char *words[] = {"enter", data, id.s, arena_str(mem, spec->before_stop_user)};
    struct run_intent helper = make_helper_intent(intent, &intent->before_stop, words, 4, mem);
    set_enter_env(&helper, spec->before_stop_workdir, mem);
    return helper;
}

bool hook_intercept_signal(struct stop_hook *h, const struct run_intent *intent, const char *bundle,
                           const struct confined *confined, int signal, char *why, size_t why_size)
{
    const struct confined no_cgroups = {0}; /* the hook itself runs in the container's cgroups */
    struct arena mem = {0};
    int stop_signal = intent->stop.signal != 0 ? intent->stop.signal : SIGTERM;
    why[0] = '\0';
    if (intent->before_stop.argv_n == 0 || signal != stop_signal)
        return false;
    if (h->begun)
        return h->pid != 0;
    struct run_intent program = make_stop_intent(intent, bundle, &mem);
    h->begun = true;
    h->signal = signal;
    h->deadline_us = clock_now_us() + intent->before_stop.timeout_ms * KITH_MS;
    int rc = child_start(&program, bundle != NULL ? &no_cgroups : confined, &h->pid, &h->pipes, why,
                         why_size);
    arena_deinit(&mem);
    if (rc == 0)
        return true;
    h->pid = 0;
    return false;
}

bool hook_handle_exit(struct stop_hook *h, pid_t pid)
{
    if (h->pid == 0 || pid != h->pid)
        return false;
    h->pid = 0;
    return true;
}

kith_time hook_tick(const struct stop_hook *h)
{
    if (h->pid == 0)
        return KITH_NEVER;
    kith_time now_us = clock_now_us();
    if (now_us < h->deadline_us)
        return h->deadline_us;
    kill(-h->pid, SIGKILL);
    return now_us + STOPPER_RETRY_US;
}
