#include "workload/storage/subprocess.h"

#include "core/wire/oom_scores.h"
#include "lib/base/buf.h"
#include "lib/os/spawn.h"
#include "workload/runtime/oom_score.h"
#include "workload/runtime/path_limit.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_MAX  ((size_t)64 << 20)
#define ERRORS_KEPT ((size_t)16 << 10)

struct run {
    const struct subprocess *program;
    struct buf output, errors;
    /* The pipe to a paced program. Its read end stays open here, so that the program's exit raises no SIGPIPE. */
    int relay[2];
    struct pollfd blocked; /* the side of the relay that last blocked */
    size_t relayed_bytes;  /* since the last call of `pace` */
};

static void prepare_child(const void *arg)
{
    const struct subprocess *p = arg;
    struct path_limit limit = {.writable = {p->writable}};
    pid_t pid = getpid();

    if (p->pid_socket)
        (void)send(p->pid_socket, &pid, sizeof(pid), MSG_NOSIGNAL);
    if (p->is_expendable)
        oom_score_write(/* pid= */ 0, oom_score_clamp(OOM_SCORE_OTHER));
    if (p->writable && !path_limit_apply(&limit)) {
        dprintf(STDERR_FILENO, "cannot confine %s: %s\n", p->argv[0], strerror(errno));
        _exit(1);
    }
}

static void end_relay(struct run *r)
{
    close(r->relay[1]);
    r->relay[1] = r->blocked.fd = -1;
}

static void keep_tail(struct buf *errors)
{
    if (errors->len <= ERRORS_KEPT)
        return;
    memmove(errors->data, errors->data + errors->len - ERRORS_KEPT, ERRORS_KEPT);
    errors->len = ERRORS_KEPT;
}

/* If splice() would block although one side is ready, the other side is polled next. */
static void relay_input(struct run *r)
{
    ssize_t moved = splice(STDIN_FILENO, NULL, r->relay[1], NULL,
                           SUBPROCESS_PACE_BYTES - r->relayed_bytes, SPLICE_F_NONBLOCK);

    if (moved > 0) {
        r->relayed_bytes = (r->relayed_bytes + (size_t)moved) % SUBPROCESS_PACE_BYTES;
        if (r->relayed_bytes == 0 && !r->program->pace(r->program->arg))
            end_relay(r);
    } else if (moved < 0 && (errno == EAGAIN || errno == EINTR)) {
        r->blocked = r->blocked.fd == STDIN_FILENO
                         ? (struct pollfd){.fd = r->relay[1], .events = POLLOUT}
                         : (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    } else {
        end_relay(r);
    }
}

static bool handle_progress(void *arg)
{
    struct run *r = arg;

    if (r->blocked.revents)
        relay_input(r);
    keep_tail(&r->errors);
    return true;
}

static struct spawn_result run_program(struct run *r)
{
    const struct subprocess *p = r->program;

    if (p->pace && pipe2(r->relay, O_CLOEXEC) != 0)
        return (struct spawn_result){errno, -1};
    int input = p->pace ? r->relay[0] : p->input;
    struct spawn_plan plan = {
        .argv = p->argv,
        .env = p->env,
        .cwd = p->cwd,
        .fds = {input ? input : SPAWN_INHERIT, p->passes_output ? SPAWN_INHERIT : SPAWN_PIPE,
                SPAWN_ERROR_PIPE, STDIN_FILENO, STDOUT_FILENO},
        .fds_n = p->keeps_streams ? 5 : 3,
        .death_signal = SIGKILL,
        .before_exec = prepare_child,
        .arg = p,
    };
    struct spawn_monitor monitor = {
        .output = &r->output,
        .errors = &r->errors,
        .output_max = p->output_max ? p->output_max : OUTPUT_MAX,
        .timeout_us = p->timeout_us,
        .on_progress = handle_progress,
        .arg = r,
        .wake = p->pace ? &r->blocked : NULL,
    };

    return spawn_run_monitored(&plan, &monitor);
}

static int convert_result(struct spawn_result result, struct buf *errors)
{
    if (!result.error)
        return WIFEXITED(result.status) ? WEXITSTATUS(result.status)
                                        : 128 + WTERMSIG(result.status);
    if (result.error == EFBIG)
        return SUBPROCESS_OVERFLOW;
    if (result.error == ETIMEDOUT)
        return SUBPROCESS_TIMED_OUT;
    buf_printf(errors, "cannot start it: %s", strerror(result.error));
    return 1;
}

int subprocess_run(struct subprocess *p, struct arena *mem)
{
    struct run r = {
        .program = p, .relay = {-1, -1}, .blocked = {.fd = STDIN_FILENO, .events = POLLIN}};

    p->status = convert_result(run_program(&r), &r.errors);
    p->output = arena_bytes(mem, buf_bytes(&r.output));
    p->errors = arena_str(mem, buf_bytes(&r.errors));
    close(r.relay[0]);
    close(r.relay[1]);
    buf_deinit(&r.output);
    buf_deinit(&r.errors);
    return p->status;
}

const char *subprocess_reason(const struct subprocess *p, struct arena *mem)
{
    const char *name = p->argv[0];
    size_t end = strlen(p->errors);

    while (end && (unsigned char)p->errors[end - 1] <= ' ')
        end--;
    const char *line = memrchr(p->errors, '\n', end);

    line = line ? line + 1 : p->errors;
    if (p->status == SUBPROCESS_TIMED_OUT)
        return arena_printf(mem, "%s has not finished within %lld s", name,
                            (long long)(p->timeout_us / KITH_SEC));
    if (p->status == SUBPROCESS_OVERFLOW)
        return arena_printf(mem, "%s has printed too much", name);
    if (end)
        return arena_printf(mem, "%.*s", (int)(p->errors + end - line), line);
    if (p->status == SUBPROCESS_ABSENT)
        return arena_printf(mem, "%s is not installed on this host: apt install %s", name,
                            strstr(name, "btrfs") ? "btrfs-progs" : name);
    return arena_printf(mem, "exit status %d", p->status);
}
