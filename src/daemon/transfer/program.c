#include "daemon/transfer/program.h"

#include "lib/base/own_user.h"
#include "lib/os/spawn.h"
#include "workload/runtime/procenv.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PATH_SIZE  4096
#define KILLED_MAX 64
#define NO_GROUP   65534u

static const char *const places[] = {"/usr/local/bin", "/usr/bin", "/bin", "/usr/sbin", "/sbin"};

static bool find(const char *name, char path[PATH_SIZE])
{
    if (name[0] == '/')
        return snprintf(path, PATH_SIZE, "%s", name) < PATH_SIZE && access(path, X_OK) == 0;
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        int len = snprintf(path, PATH_SIZE, "%s/%s", places[i], name);

        if (len < PATH_SIZE && access(path, X_OK) == 0)
            return true;
    }
    return false;
}

/* ---- exit ---- */

static void take_said(struct program *p)
{
    char more[PROGRAM_SAID_MAX];
    ssize_t n;

    while ((n = read(p->said_fd, more, sizeof(more))) > 0) {
        size_t room = sizeof(p->said) - 1 - p->said_len;
        size_t len = (size_t)n < room ? (size_t)n : room;

        memcpy(p->said + p->said_len, more, len);
        p->said_len += len;
    }
    if (n == 0)
        pollset_want(&p->said_item, 0);
}

static void on_said(void *arg)
{
    take_said(arg);
}

static void forget(struct program *p)
{
    pollset_remove(&p->end_item);
    pollset_remove(&p->said_item);
    close(p->said_fd);
    process_close(&p->process);
    p->runs = false;
}

static const char *reason(const struct program *p, int status, char *text, size_t size)
{
    const char *said = p->said;
    size_t len = strlen(p->name);

    if (strncmp(said, p->name, len) == 0 && said[len] == ':') /* most programs prefix their name */
        said += len + 1 + strspn(said + len + 1, " ");
    if (said[0] != '\0')
        snprintf(text, size, "%s: %.*s", p->name, (int)strcspn(said, "\n"), said);
    else if (WIFEXITED(status))
        snprintf(text, size, "%s: exit status %d", p->name, WEXITSTATUS(status));
    else
        snprintf(text, size, "%s: killed by signal %d", p->name, WTERMSIG(status));
    return text;
}

const char *program_words(const struct program *p, const char *why)
{
    return why + strlen(p->name) + strlen(": ");
}

static void on_end(void *arg)
{
    struct program *p = arg;
    char text[PROGRAM_SAID_MAX + sizeof(p->name) + 2];
    int status = 0;

    if (waitpid(p->process.pid, &status, WNOHANG) != p->process.pid)
        return;
    take_said(p);
    p->said[p->said_len] = '\0';
    forget(p);
    p->ended(p->arg, WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status),
             reason(p, status, text, sizeof(text)));
}

/* Killed processes that are not reaped yet. Waiting could block for as long as their disk I/O takes, so they are
 * polled whenever a program is started or killed. */
static _Thread_local pid_t killed[KILLED_MAX];

static void reap(pid_t pid)
{
    for (size_t i = 0; i < KILLED_MAX; i++) {
        if (killed[i] != 0 && waitpid(killed[i], NULL, WNOHANG) != 0)
            killed[i] = 0;
        if (killed[i] == 0) {
            killed[i] = pid;
            pid = 0;
        }
    }
}

void program_stop(struct program *p)
{
    if (!p->runs)
        return;
    kill(-p->process.pid, SIGKILL);
    reap(p->process.pid);
    forget(p);
}

/* ---- start ---- */

enum { END_FROM, END_TO, END_SAID, ENDS }; /* descriptor pairs; [0] is the parent's */

/* Switches the user with util-linux's setpriv, which every Debian has. If the uid is a service's dedicated one, the
 * program runs outside of that service's isolation. A different primary group then keeps the service from attaching
 * to it with ptrace(). */
static void make_argv(const struct program_plan *plan, char *path, char *const setpriv,
                      char (*ids)[32], char **ret)
{
    bool isolated = own_user_is(plan->uid);
    size_t n = 0;

    if (geteuid() == 0 && plan->uid != 0) {
        snprintf(ids[0], sizeof(ids[0]), "--reuid=%u", (unsigned)plan->uid);
        snprintf(ids[1], sizeof(ids[1]), "--regid=%u", isolated ? NO_GROUP : (unsigned)plan->gid);
        snprintf(ids[2], sizeof(ids[2]), "--groups=%u", (unsigned)plan->gid);
        ret[n++] = setpriv;
        ret[n++] = ids[0];
        ret[n++] = ids[1];
        ret[n++] = isolated ? ids[2] : getpwuid(plan->uid) ? "--init-groups" : "--clear-groups";
    }
    ret[n++] = path;
    for (size_t i = 1; plan->argv[i]; i++)
        ret[n++] = (char *)(uintptr_t)plan->argv[i];
    ret[n] = NULL;
}

static int start_program(pid_t *ret, char **argv, const int given[4])
{
    struct arena mem = {0};
    struct spawn_plan plan = {
        .argv = SPAWN_ARGV(argv),
        .no_search = true,
        .env = root_env_make(/* own= */ NULL, /* service= */ NULL, 0, &mem),
        .fds = {given[0], given[1], given[2], given[PROGRAM_FD]},
        .fds_n = PROGRAM_FD + (given[PROGRAM_FD] > 0),
        .close_others = true,
        .sets_mask = true,
        .defaults = SPAWN_ALL_SIGNALS,
        .group = SPAWN_OWN_GROUP,
    };
    int r = spawn_start(ret, &plan);

    arena_deinit(&mem);
    return r;
}

static int open_ends(int pairs[ENDS][2], bool joined)
{
    for (int i = 0; i < ENDS; i++)
        pairs[i][0] = pairs[i][1] = -1;
    if (!joined)
        pairs[END_FROM][1] = pairs[END_TO][1] = open("/dev/null", O_RDWR | O_CLOEXEC);
    else if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pairs[END_FROM]) < 0 ||
             socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pairs[END_TO]) < 0)
        return 1;
    return pipe2(pairs[END_SAID], O_CLOEXEC | O_NONBLOCK) < 0;
}

static void close_ends(int pairs[ENDS][2], int which, bool joined)
{
    for (int i = 0; i < ENDS; i++) {
        if (pairs[i][which] >= 0 && (joined || i != END_TO))
            close(pairs[i][which]);
    }
}

static int launch(struct program *p, struct program_plan *plan, char **argv, struct buf *why)
{
    int pairs[ENDS][2];
    pid_t pid = 0;
    int r = open_ends(pairs, plan->joined) ? errno : 0;

    if (r == 0) {
        const int given[4] = {pairs[END_TO][1], pairs[END_FROM][1], pairs[END_SAID][1],
                              plan->hand_fd};

        r = start_program(&pid, argv, given);
    }
    close_ends(pairs, /* child */ 1, plan->joined);
    if (r == 0 && process_open(&p->process, pid, /* start_time= */ 0) && p->process.pidfd >= 0) {
        plan->from_fd = pairs[END_FROM][0];
        plan->to_fd = pairs[END_TO][0];
        p->said_fd = pairs[END_SAID][0];
        return 0;
    }
    close_ends(pairs, /* parent */ 0, plan->joined);
    buf_printf(why, "cannot start %s: %s", argv[0], strerror(r ? r : ENOSYS));
    return 1;
}

int program_start(struct program *p, struct pollset *set, struct program_plan *plan,
                  struct buf *why)
{
    char path[PATH_SIZE], setpriv[PATH_SIZE], ids[3][32];
    char *argv[PROGRAM_ARGS_MAX + 4];

    reap(/* pid= */ 0);
    *p = (struct program){.set = set, .ended = plan->ended, .arg = plan->arg};
    snprintf(p->name, sizeof(p->name), "%s", basename(plan->argv[0]));
    if (!find(plan->argv[0], path) || !find("setpriv", setpriv)) {
        buf_printf(why, "%s is not installed: run `apt install %s`", plan->argv[0], plan->argv[0]);
        return 1;
    }
    make_argv(plan, path, setpriv, ids, argv);
    if (launch(p, plan, argv, why) != 0)
        return 1;
    p->runs = true;
    pollset_add_fd(set, &p->end_item, p->process.pidfd, on_end, p);
    pollset_add_fd(set, &p->said_item, p->said_fd, on_said, p);
    return 0;
}
