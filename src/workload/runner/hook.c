#include "workload/runner/hook.h"
#include "lib/os/clock.h"
#include <signal.h>

/* Runs the hook through `kith-run call`, which needs neither the instance's user nor its environment on the host. */
static struct run_intent make_call_intent(const struct run_intent *intent,
                                          const struct hook_spec *hook, const char *bundle,
                                          struct arena *mem)
{
    struct bytes *argv = arena_array(mem, hook->argv_n + 3, sizeof *argv);
    argv[0] = bytes_str("/proc/self/exe");
    argv[1] = bytes_str("call");
    argv[2] = bytes_str(bundle);
    for (uint32_t i = 0; i < hook->argv_n; i++)
        argv[3 + i] = hook->argv[i];
    return (struct run_intent){.instance = intent->instance,
                               .argv = argv,
                               .argv_n = hook->argv_n + 3,
                               .stop = intent->stop,
                               .open_files = intent->open_files};
}

struct run_intent hook_make_intent(const struct run_intent *intent, const struct hook_spec *hook,
                                   const char *bundle, struct arena *mem)
{
    struct run_intent other = *intent;
    if (bundle != NULL)
        return make_call_intent(intent, hook, bundle, mem);
    other.argv = hook->argv;
    other.argv_n = hook->argv_n;
    return other;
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
    struct run_intent program = hook_make_intent(intent, &intent->before_stop, bundle, &mem);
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
