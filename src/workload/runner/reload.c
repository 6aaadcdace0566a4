#include "workload/runner/reload.h"
#include "lib/os/spawn.h"
#include "workload/runner/child.h"

#include "lib/base/buf.h"
#include "lib/os/clock.h"
#include "workload/runtime/exec_plan.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define KILL_RETRY_US (1 * KITH_SEC)

void reload_notify(struct reload *r, const struct files *f, uint32_t changed, pid_t first)
{
    uint64_t sent_signals = 0;
    for (uint32_t i = 0; i < f->all.files_n; i++) {
        const struct file_spec *file = &f->all.files[i];
        if ((changed >> i & 1) == 0)
            continue;
        if (file->signal != 0 && (sent_signals >> file->signal & 1) == 0)
            kill(first, file->signal);
        sent_signals |= UINT64_C(1) << (file->signal & 63);
        if (file->command.argv_n > 0)
            r->pending |= 1u << i;
    }
}

static bool is_same_command(const struct hook_spec *a, const struct hook_spec *b)
{
    bool same = a->argv_n == b->argv_n;
    for (uint32_t i = 0; same && i < a->argv_n; i++)
        same = bytes_equal(a->argv[i], b->argv[i]);
    return same;
}

/* Returns the next pending command, and clears the bits of all files that share it. NULL if there is none. */
static const struct hook_spec *pop_command(struct reload *r, const struct files *f)
{
    const struct hook_spec *next = NULL;
    for (uint32_t i = 0; i < f->all.files_n; i++) {
        const struct hook_spec *command = &f->all.files[i].command;
        if ((r->pending >> i & 1) == 0 || (next != NULL && !is_same_command(next, command)))
            continue;
        next = command;
        r->pending &= ~(1u << i);
    }
    return next;
}

static void start_command(struct reload *r, const struct files *f, const struct run_intent *intent,
                          const struct hook_spec *command, struct arena *mem)
{
    /* DATA/run/INSTANCE */
    char *data = arena_printf(mem, "%s", f->dir);
    *strrchr(data, '/') = '\0';
    *strrchr(data, '/') = '\0';
    struct exec_plan plan = {.data = data,
                             .kith_run = "kith-run",
                             .instance = intent->instance,
                             .argv = command->argv,
                             .argv_n = command->argv_n,
                             .timeout_ms = command->timeout_ms,
                             .open_files = intent->open_files};
    char **argv, **env;
    int out, err;
    if (!exec_plan_build(&plan, &argv, &env, mem) || !child_open_pipes(&r->pipes, &out, &err))
        return;
    pid_t pid;
    int error = spawn_start(&pid, &(struct spawn_plan){.argv = SPAWN_ARGV(argv),
                                                       .program = "/proc/self/exe",
                                                       .env = env,
                                                       .fds = {SPAWN_NULL, out, err},
                                                       .fds_n = 3,
                                                       .sets_mask = true,
                                                       .death_signal = SIGKILL});
    close(out);
    close(err);
    if (error)
        return;
    r->pid = pid;
    r->timed_out = false;
    r->deadline_us = clock_now_us() + command->timeout_ms * KITH_MS;
    snprintf(r->name, sizeof r->name, BYTES_FMT, BYTES_ARG(command->argv[0]));
}

void reload_start_next(struct reload *r, const struct files *f, const struct run_intent *intent)
{
    struct arena mem = {0};
    const struct hook_spec *command = r->pid == 0 && r->pending != 0 ? pop_command(r, f) : NULL;
    if (command != NULL)
        start_command(r, f, intent, command, &mem);
    arena_deinit(&mem);
}

bool reload_handle_exit(struct reload *r, pid_t pid, int status, char error[RELOAD_ERROR_MAX])
{
    error[0] = '\0';
    if (r->pid == 0 || pid != r->pid)
        return false;
    r->pid = 0;
    /* A timeout before the command has started ends kith-run by SIGRTMIN. */
    if (WIFSIGNALED(status))
        snprintf(error, RELOAD_ERROR_MAX, "%s was killed by signal %d", r->name,
                 r->timed_out ? SIGKILL : WTERMSIG(status));
    else if (WEXITSTATUS(status) != 0)
        snprintf(error, RELOAD_ERROR_MAX, "%s exited with status %d", r->name, WEXITSTATUS(status));
    return true;
}

kith_time reload_tick(struct reload *r)
{
    if (r->pid == 0)
        return KITH_NEVER;
    kith_time now_us = clock_now_us();
    if (now_us >= r->deadline_us) {
        kill(r->pid, SIGRTMIN); /* also kills the command's descendants */
        r->timed_out = true;
        r->deadline_us = now_us + KILL_RETRY_US;
    }
    return r->deadline_us;
}
