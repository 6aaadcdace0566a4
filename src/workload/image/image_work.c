#include "workload/image/image_work.h"

#include "lib/os/file.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PRINTED_MAX_BYTES (16u << 20)

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};

/* For the signal handler. */
static const struct image_work *volatile current;
static volatile pid_t running;

bool image_work_fail(struct image_work *w, const char *format, ...)
{
    struct buf why = {0}; /* an argument may point into w->why */
    va_list args;

    va_start(args, format);
    buf_vprintf(&why, format, args);
    va_end(args);
    buf_deinit(&w->why);
    w->why = why;
    return false;
}

/* ---- the directory ---- */

/* Async-signal-safe. */
static void remove_directory(const char *path)
{
    pid_t pid = _Fork();

    if (pid == 0) {
        execl("/bin/rm", "rm", "-rf", "--", path, (char *)NULL);
        _exit(1);
    }
    if (pid > 0)
        (void)spawn_wait(pid);
}

/* The handler was reset, so a second signal ends the wait for a program that ignores the first. */
static void on_signal(int number)
{
    const struct image_work *w = current;

    if (running > 0 && kill(running, SIGTERM) == 0)
        (void)spawn_wait(running);
    remove_directory(w->directory);
    if (w->interrupt_message &&
        write(STDERR_FILENO, w->interrupt_message, strlen(w->interrupt_message)) < 0)
        _exit(1);
    raise(number);
}

/* A signal that the caller ignores, as nohup does, stays ignored. */
static void set_handlers(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)},
                     before;

    for (size_t i = 0; i < sizeof(stop_signals) / sizeof(*stop_signals); i++) {
        if (sigaction(stop_signals[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            sigaction(stop_signals[i], &action, NULL);
    }
}

const char *image_work_new_path(struct image_work *w)
{
    if (!w->directory) {
        const char *chosen = getenv("TMPDIR"),
                   *parent = chosen && *chosen == '/' ? chosen : "/var/tmp";

        w->directory = mkdtemp(arena_printf(&w->mem, "%s/kith-XXXXXX", parent));
        if (!w->directory) {
            image_work_fail(w, "cannot create a directory in %s: %s; set TMPDIR", parent,
                            strerror(errno));
            return NULL;
        }
        current = w;
        set_handlers(on_signal);
    }
    return arena_printf(&w->mem, "%s/%u", w->directory, ++w->paths);
}

const char *image_work_make_directory(struct image_work *w)
{
    const char *path = image_work_new_path(w);

    if (!path || mkdir(path, 0700) == 0)
        return path;
    image_work_fail(w, "cannot create %s: %s; set TMPDIR", path, strerror(errno));
    return NULL;
}

const char *image_work_write_file(struct image_work *w, struct bytes content)
{
    const char *path = image_work_new_path(w);
    int error = path ? -file_write(path, content, 0600) : 0;

    if (error)
        image_work_fail(w, "cannot write %s: %s; set TMPDIR", path, strerror(error));
    return error ? NULL : path;
}

void image_work_deinit(struct image_work *w)
{
    if (w->directory) {
        remove_directory(w->directory);
        set_handlers(SIG_DFL);
        current = NULL;
    }
    buf_deinit(&w->why);
    arena_deinit(&w->mem);
    *w = (struct image_work){0};
}

/* ---- programs ---- */

/* `replacement` is NAME=VALUE, or NULL. */
static char **environment_with(const char *const *variables, const char *replacement,
                               struct arena *mem)
{
    size_t own = 0, added = 0;

    while (environ[own])
        own++;
    while (variables && variables[added])
        added++;
    char **all = arena_array(mem, own + added + 2, sizeof(*all)), **next = all;

    for (size_t i = 0; i < own; i++) {
        if (!replacement || strncmp(environ[i], replacement, strcspn(replacement, "=") + 1) != 0)
            *next++ = environ[i];
    }
    for (size_t i = 0; i < added; i++)
        *next++ = (char *)(uintptr_t)variables[i];
    *next = (char *)(uintptr_t)replacement;
    return all;
}

static void report_exec_failure(const void *arg)
{
    (void)arg;
    dprintf(STDERR_FILENO, "cannot start it: %s\n", strerror(errno));
}

static struct spawn_plan make_plan(struct image_work *w, const struct image_command *c)
{
    const struct image_launcher *l = w->launcher;

    if (!l || strcmp(*c->argv, l->program) != 0)
        return (struct spawn_plan){
            .argv = c->argv,
            .env = environment_with(c->variables, /* replacement= */ NULL, &w->mem)};
    return (struct spawn_plan){.argv = c->argv,
                               .env = environment_with(c->variables, l->variable, &w->mem),
                               .before_exec = l->before_exec,
                               .exec_failed = report_exec_failure,
                               .arg = l->arg};
}

/* Returns 0 or an errno. */
static int spawn_command(pid_t *ret, const struct image_command *c, int out, int err,
                         struct image_work *w)
{
    struct spawn_plan plan = make_plan(w, c);
    int input = c->input ? open(c->input, O_RDONLY | O_CLOEXEC) : SPAWN_NULL;

    if (input == -1)
        return errno;
    int output = c->output        ? open(c->output, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)
                 : c->show_output ? STDERR_FILENO
                                  : out;
    int error = errno;

    plan.fds[plan.fds_n++] = input;
    plan.fds[plan.fds_n++] = output;
    plan.fds[plan.fds_n++] = c->show_output ? SPAWN_INHERIT : err;
    if (output != -1)
        error = spawn_start(ret, &plan);
    if (c->input)
        close(input);
    if (c->output && output != -1)
        close(output);
    return error;
}

/* Strips trailing newlines. */
static const char *read_and_close(int fd, struct arena *mem)
{
    struct buf text = {0};

    if (fd < 0)
        return "";
    (void)file_read(&text, arena_printf(mem, "/proc/self/fd/%d", fd), PRINTED_MAX_BYTES);
    close(fd);
    while (text.len && text.data[text.len - 1] == '\n')
        text.len--;
    const char *ret = arena_str(mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

bool image_work_run(struct image_work *w, struct image_command *c)
{
    int out = memfd_create("out", MFD_CLOEXEC), err = memfd_create("err", MFD_CLOEXEC), status = -1;
    pid_t pid = 0;
    int error = out < 0 || err < 0 ? errno : spawn_command(&pid, c, out, err, w);

    if (!error) {
        running = pid;
        status = spawn_wait(pid);
        running = 0;
    }
    const char *errors = read_and_close(err, &w->mem);

    c->printed = read_and_close(out, &w->mem);
    c->missing = error == ENOENT;
    if (c->missing)
        return image_work_fail(w, "%s is not installed", c->argv[0]);
    if (error)
        return image_work_fail(w, "cannot run %s: %s", c->argv[0], strerror(error));
    if (status == 0)
        return true;
    if (*errors)
        return image_work_fail(w, "%s: %s", c->argv[0], errors);
    if (WIFEXITED(status))
        return image_work_fail(w, "%s exited with status %d", c->argv[0], WEXITSTATUS(status));
    return image_work_fail(w, "%s was killed by signal %d", c->argv[0], WTERMSIG(status));
}
