#include "addons/bus/rpc/daemon/bus_program.h"

#include "lib/os/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define STDERR_MAX 4096u /* Only the tail of stderr is kept. */

static void close_pipe(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static int spawn_child(struct program *p, char *const *argv, char *const *env, const int *child_fds)
{
    return spawn_start(&p->pid,
                       &(struct spawn_plan){.argv = SPAWN_ARGV(argv),
                                            .env = env,
                                            .fds = {child_fds[0], child_fds[1], child_fds[2]},
                                            .fds_n = 3,
                                            .sets_mask = true,
                                            .reset_signals = SPAWN_SIGNAL(SIGPIPE),
                                            .group = SPAWN_OWN_GROUP});
}

int program_start(struct program *p, char *const *argv, char *const *env, struct bytes input)
{
    int pipes[3][2] = {{-1, -1}, {-1, -1}, {-1, -1}}, r = 0;

    *p = (struct program){.pidfd = -1, .in = -1, .out = -1, .err = -1};
    for (int i = 0; r == 0 && i < 3; i++)
        r = pipe2(pipes[i], O_CLOEXEC) ? errno : 0;
    if (r == 0)
        r = spawn_child(p, argv, env, (const int[]){pipes[0][0], pipes[1][1], pipes[2][1]});
    close_pipe(&pipes[0][0]);
    close_pipe(&pipes[1][1]);
    close_pipe(&pipes[2][1]);
    p->in = pipes[0][1];
    p->out = pipes[1][0];
    p->err = pipes[2][0];
    if (r) {
        program_deinit(p);
        return r;
    }
    fcntl(p->in, F_SETFL, O_NONBLOCK);
    fcntl(p->out, F_SETFL, O_NONBLOCK);
    fcntl(p->err, F_SETFL, O_NONBLOCK);
    p->pidfd = pidfd_open(p->pid, 0);
    buf_append(&p->input, input.data, input.len);
    return 0;
}

size_t program_fill_pollfds(const struct program *p, struct pollfd *ret)
{
    const struct pollfd all[] = {
        {p->pidfd, POLLIN, 0}, {p->in, POLLOUT, 0}, {p->out, POLLIN, 0}, {p->err, POLLIN, 0}};
    size_t n = 0;

    for (size_t i = 0; i < PROGRAM_POLLS; i++) {
        if (all[i].fd >= 0)
            ret[n++] = all[i];
    }
    return n;
}

static void write_input(struct program *p)
{
    while (p->in >= 0 && p->written < p->input.len) {
        ssize_t n = write(p->in, p->input.data + p->written, p->input.len - p->written);

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (n < 0)
            break; /* The program closed its stdin. */
        p->written += (size_t)n;
    }
    close_pipe(&p->in);
}

/* Reads all available data. Beyond `max` bytes, drops the oldest data if `newest` is set, and otherwise kills the
 * program. */
static void read_output(struct program *p, int *fd, struct buf *to, size_t max, bool newest)
{
    while (*fd >= 0) {
        buf_reserve(to, 65536);
        ssize_t n = read(*fd, to->data + to->len, 65536);

        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (n <= 0) {
            close_pipe(fd);
            return;
        }
        to->len += (size_t)n;
        if (to->len > max && newest) {
            memmove(to->data, to->data + to->len - max, max);
            to->len = max;
        } else if (to->len > max) {
            program_kill(p);
            close_pipe(fd);
        }
    }
}

bool program_advance(struct program *p, int *status)
{
    siginfo_t info = {0};
    bool exited =
        waitid(P_PID, (id_t)p->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid;

    if (exited) {
        /* Kill leftover children before reaping, while the pid cannot be reused. */
        kill(-p->pid, SIGKILL);
        waitpid(p->pid, status, 0);
    } else {
        write_input(p);
    }
    read_output(p, &p->out, &p->output, PROGRAM_OUTPUT_MAX, /* newest= */ false);
    read_output(p, &p->err, &p->errors, STDERR_MAX, /* newest= */ true);
    return exited;
}

void program_kill(struct program *p)
{
    kill(-p->pid, SIGKILL);
}

void program_deinit(struct program *p)
{
    close_pipe(&p->pidfd);
    close_pipe(&p->in);
    close_pipe(&p->out);
    close_pipe(&p->err);
    buf_deinit(&p->input);
    buf_deinit(&p->output);
    buf_deinit(&p->errors);
}

void program_describe_failure(const struct program *p, int status, struct buf *out)
{
    size_t end = p->errors.len, begin;

    while (end && p->errors.data[end - 1] <= ' ')
        end--;
    for (begin = end; begin && p->errors.data[begin - 1] != '\n';)
        begin--;
    if (p->output.len > PROGRAM_OUTPUT_MAX)
        buf_printf(out, "its result is longer than %u KiB", PROGRAM_OUTPUT_MAX / 1024);
    else if (end > begin)
        buf_append(out, p->errors.data + begin, end - begin);
    else if (WIFSIGNALED(status))
        buf_printf(out, "it was killed by signal %d", WTERMSIG(status));
    else
        buf_printf(out, "it exited with status %d and no output", WEXITSTATUS(status));
}
