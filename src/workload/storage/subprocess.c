#include "workload/storage/subprocess.h"

#include "lib/base/buf.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "lib/os/spawn.h"
#include "workload/storage/write_limit.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_MAX    ((size_t)64 << 20)
#define ERRORS_KEPT   ((size_t)16 << 10)
#define EXIT_CHECK_MS 100

enum { OUTPUT, ERRORS, STREAMS };
enum { EXIT = STREAMS, INPUT, POLLED };

/* The pipe to a paced program. Its read end stays open here, so that the program's exit raises no SIGPIPE. */
struct relay {
    int pipe[2];
    size_t bytes; /* since the last call of `pace` */
};

static void limit_writes(const void *arg)
{
    const struct subprocess *p = arg;

    if (p->writable && !write_limit_apply(p->writable)) {
        dprintf(STDERR_FILENO, "cannot confine %s: %s\n", p->argv[0], strerror(errno));
        _exit(1);
    }
}

/* Returns 0 or an errno. */
static int start_subprocess(pid_t *ret, const struct subprocess *p, int pipes[STREAMS][2],
                            struct relay *relay)
{
    if (pipe2(pipes[OUTPUT], O_CLOEXEC) != 0 || pipe2(pipes[ERRORS], O_CLOEXEC) != 0 ||
        (p->pace && pipe2(relay->pipe, O_CLOEXEC) != 0))
        return errno;
    int input = p->pace ? relay->pipe[0] : p->input;
    struct spawn_plan plan = {
        .argv = p->argv,
        .env = p->env,
        .cwd = p->cwd,
        .fds = {input ? input : SPAWN_INHERIT, p->passes_output ? SPAWN_INHERIT : pipes[OUTPUT][1],
                pipes[ERRORS][1], STDIN_FILENO, STDOUT_FILENO},
        .fds_n = p->keeps_streams ? 5 : 3,
        .death_signal = SIGKILL,
        .before_exec = limit_writes,
        .arg = p,
    };

    return spawn_start(ret, &plan);
}

/* Returns false if there is nothing to read now. */
static bool read_some(struct pollfd *from, struct buf *into)
{
    char chunk[64 << 10];
    ssize_t got = from->fd >= 0 ? read(from->fd, chunk, sizeof(chunk)) : -1;

    if (got > 0)
        buf_append(into, chunk, (size_t)got);
    if (got == 0)
        from->fd = -1;
    return got > 0;
}

static void keep_tail(struct buf *errors)
{
    if (errors->len <= ERRORS_KEPT)
        return;
    memmove(errors->data, errors->data + errors->len - ERRORS_KEPT, ERRORS_KEPT);
    errors->len = ERRORS_KEPT;
}

/* `ready` is the side that last blocked the relay. If splice() still would block, poll the other side instead. */
static void relay_some(const struct subprocess *p, struct relay *relay, struct pollfd *ready)
{
    ssize_t moved = splice(STDIN_FILENO, NULL, relay->pipe[1], NULL,
                           SUBPROCESS_PACE_BYTES - relay->bytes, SPLICE_F_NONBLOCK);

    if (moved > 0) {
        relay->bytes = (relay->bytes + (size_t)moved) % SUBPROCESS_PACE_BYTES;
        if (relay->bytes == 0)
            p->pace(p->arg);
    } else if (moved < 0 && (errno == EAGAIN || errno == EINTR)) {
        *ready = ready->fd == STDIN_FILENO
                     ? (struct pollfd){.fd = relay->pipe[1], .events = POLLOUT}
                     : (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    } else {
        close(relay->pipe[1]);
        relay->pipe[1] = ready->fd = -1;
    }
}

/* Waits for the program's exit, not for EOF, because its descendants may keep the pipes open. */
static int collect_output(const struct subprocess *p, pid_t pid, struct pollfd fds[POLLED],
                          struct buf texts[STREAMS], struct relay *relay)
{
    kith_time until_us = p->timeout_us ? clock_now_us() + p->timeout_us : KITH_NEVER;
    size_t output_max = p->output_max ? p->output_max : OUTPUT_MAX;
    bool exited = false, more = false;
    int status = 0;

    while (texts[OUTPUT].len <= output_max && (!exited || more) && clock_now_us() < until_us) {
        if (!exited && poll(fds, POLLED, EXIT_CHECK_MS) > 0 && p->pace && fds[INPUT].revents)
            relay_some(p, relay, &fds[INPUT]);
        exited = exited || waitpid(pid, &status, WNOHANG) == pid;
        more = read_some(&fds[OUTPUT], &texts[OUTPUT]);
        more = read_some(&fds[ERRORS], &texts[ERRORS]) || more;
        keep_tail(&texts[ERRORS]);
    }
    if (!exited && kill(pid, SIGKILL) == 0)
        waitpid(pid, NULL, 0);
    if (texts[OUTPUT].len > output_max)
        return SUBPROCESS_OVERFLOW;
    if (!exited)
        return SUBPROCESS_TIMED_OUT;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int subprocess_run(struct subprocess *p, struct arena *mem)
{
    int pipes[STREAMS][2] = {{-1, -1}, {-1, -1}};
    struct relay relay = {.pipe = {-1, -1}};
    struct pollfd fds[POLLED];
    struct buf texts[STREAMS] = {{0}};
    struct process child = {.pidfd = -1};
    pid_t pid = -1;
    int error = start_subprocess(&pid, p, pipes, &relay);

    if (error)
        buf_printf(&texts[ERRORS], "cannot start it: %s", strerror(error));
    else
        (void)process_open(&child, pid, /* start_time= */ 0);
    for (int i = 0; i < STREAMS; i++) {
        close(pipes[i][1]);
        fcntl(pipes[i][0], F_SETFL, O_NONBLOCK);
        fds[i] = (struct pollfd){.fd = pipes[i][0], .events = POLLIN};
    }
    fds[EXIT] = (struct pollfd){.fd = child.pidfd, .events = POLLIN};
    fds[INPUT] = (struct pollfd){.fd = p->pace ? STDIN_FILENO : -1, .events = POLLIN};
    p->status = error ? 1 : collect_output(p, pid, fds, texts, &relay);
    p->output = arena_bytes(mem, buf_bytes(&texts[OUTPUT]));
    p->errors = arena_str(mem, buf_bytes(&texts[ERRORS]));
    process_close(&child);
    close(relay.pipe[0]);
    close(relay.pipe[1]);
    for (int i = 0; i < STREAMS; i++) {
        close(pipes[i][0]);
        buf_deinit(&texts[i]);
    }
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

int subprocess_create_memfd(struct bytes content)
{
    int fd = memfd_create("kith-backup", MFD_CLOEXEC);

    if (fd < 0 || (fchmod(fd, 0600) == 0 && (!content.len || pwrite(fd, content.data, content.len,
                                                                    0) == (ssize_t)content.len)))
        return fd;
    close(fd);
    return -1;
}
