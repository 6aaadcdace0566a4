#include "daemon/transfer/program.h"

#include "lib/base/own_user.h"
#include "lib/os/outbound_proxy.h"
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

static const char *const search_dirs[] = {"/usr/local/bin", "/usr/bin", "/bin", "/usr/sbin",
                                          "/sbin"};

static bool find_executable(const char *name, char path[PATH_SIZE])
{
    if (name[0] == '/')
        return snprintf(path, PATH_SIZE, "%s", name) < PATH_SIZE && access(path, X_OK) == 0;
    for (size_t i = 0; i < sizeof(search_dirs) / sizeof(search_dirs[0]); i++) {
        int len = snprintf(path, PATH_SIZE, "%s/%s", search_dirs[i], name);

        if (len < PATH_SIZE && access(path, X_OK) == 0)
            return true;
    }
    return false;
}

/* ---- exit ---- */

static void read_stderr(struct program *p)
{
    char chunk[PROGRAM_STDERR_MAX];
    ssize_t n;

    while ((n = read(p->stderr_fd, chunk, sizeof(chunk))) > 0) {
        size_t space = sizeof(p->stderr_text) - 1 - p->stderr_len;
        size_t len = (size_t)n < space ? (size_t)n : space;

        memcpy(p->stderr_text + p->stderr_len, chunk, len);
        p->stderr_len += len;
    }
    if (n == 0)
        pollset_want(&p->stderr_item, 0);
}

static void on_stderr(void *arg)
{
    read_stderr(arg);
}

static void release_program(struct program *p)
{
    pollset_remove(&p->exit_item);
    pollset_remove(&p->stderr_item);
    close(p->stderr_fd);
    process_close(&p->process);
    p->running = false;
}

static const char *format_exit_reason(const struct program *p, int status, char *text, size_t size)
{
    const char *message = p->stderr_text;
    size_t len = strlen(p->name);

    if (strncmp(message, p->name, len) == 0 &&
        message[len] == ':') /* most programs prefix their name */
        message += len + 1 + strspn(message + len + 1, " ");
    if (message[0] != '\0')
        snprintf(text, size, "%s: %.*s", p->name, (int)strcspn(message, "\n"), message);
    else if (WIFEXITED(status))
        snprintf(text, size, "%s: exit status %d", p->name, WEXITSTATUS(status));
    else
        snprintf(text, size, "%s: killed by signal %d", p->name, WTERMSIG(status));
    return text;
}

const char *program_strip_name(const struct program *p, const char *why)
{
    return why + strlen(p->name) + strlen(": ");
}

static void on_program_exit(void *arg)
{
    struct program *p = arg;
    char text[PROGRAM_STDERR_MAX + sizeof(p->name) + 2];
    int status = 0;

    if (waitpid(p->process.pid, &status, WNOHANG) != p->process.pid)
        return;
    read_stderr(p);
    p->stderr_text[p->stderr_len] = '\0';
    release_program(p);
    p->on_exit(p->arg, WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status),
               format_exit_reason(p, status, text, sizeof(text)));
}

/* Killed processes that are not reaped yet. Waiting could block for as long as their disk I/O takes, so they are
 * polled whenever a program is started or killed. */
static thread_local pid_t killed[KILLED_MAX];

/* Reaps the killed processes that have exited, and adds `pid` to the list unless it is 0 or the list is full. */
static void reap_killed(pid_t pid)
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
    if (!p->running)
        return;
    kill(-p->process.pid, SIGKILL);
    reap_killed(p->process.pid);
    release_program(p);
}

/* ---- start ---- */

enum {
    PAIR_STDOUT,
    PAIR_STDIN,
    PAIR_STDERR,
    PAIR_COUNT
}; /* descriptor pairs; [0] is the parent's */

/* Switches the user with util-linux's setpriv, which every Debian has. If the uid is a service's dedicated one, the
 * program runs outside of that service's isolation. A different primary group then keeps the service from attaching
 * to it with ptrace(). */
static void make_argv(const struct program_plan *plan, char *path, char *const setpriv,
                      char (*ids)[32], char **ret)
{
    bool isolated = own_user_is_dedicated(plan->uid);
    size_t n = 0;

    if (geteuid() == 0 && plan->uid != 0) {
        snprintf(ids[0], sizeof(ids[0]), "--reuid=%u", (unsigned)plan->uid);
        snprintf(ids[1], sizeof(ids[1]), "--regid=%u", isolated ? NO_GROUP : (unsigned)plan->gid);
        snprintf(ids[2], sizeof(ids[2]), "--groups=%u", (unsigned)plan->gid);
        ret[n++] = setpriv;
        ret[n++] = ids[0];
        ret[n++] = ids[1];
        ret[n++] = isolated ? ids[2] : getpwuid(plan->uid) ? "--init-groups" : "--clear-groups";
        if (plan->no_new_privileges)
            ret[n++] = "--no-new-privs";
    }
    ret[n++] = path;
    for (size_t i = 1; plan->argv[i]; i++)
        ret[n++] = (char *)(uintptr_t)plan->argv[i];
    ret[n] = NULL;
}

static int spawn_child(pid_t *ret, char **argv, const int child_fds[4], bool keeps_user)
{
    struct arena mem = {0};
    /* A service's user must not see the password of the proxy. */
    char **proxy = keeps_user ? outbound_proxy_get_env(&mem) : NULL;
    struct spawn_plan plan = {
        .argv = SPAWN_ARGV(argv),
        .no_search = true,
        .env = root_env_make(proxy, /* service= */ NULL, 0, &mem),
        .fds = {child_fds[0], child_fds[1], child_fds[2], child_fds[PROGRAM_FD]},
        .fds_n = PROGRAM_FD + (child_fds[PROGRAM_FD] > 0),
        .close_others = true,
        .sets_mask = true,
        .reset_signals = SPAWN_ALL_SIGNALS,
        .group = SPAWN_OWN_GROUP,
    };
    int r = spawn_start(ret, &plan);

    arena_deinit(&mem);
    return r;
}

static int open_pairs(int pairs[PAIR_COUNT][2], bool piped)
{
    for (int i = 0; i < PAIR_COUNT; i++)
        pairs[i][0] = pairs[i][1] = -1;
    if (!piped)
        pairs[PAIR_STDOUT][1] = pairs[PAIR_STDIN][1] = open("/dev/null", O_RDWR | O_CLOEXEC);
    else if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pairs[PAIR_STDOUT]) < 0 ||
             socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pairs[PAIR_STDIN]) < 0)
        return 1;
    return pipe2(pairs[PAIR_STDERR], O_CLOEXEC | O_NONBLOCK) < 0;
}

static void close_ends(int pairs[PAIR_COUNT][2], int which, bool piped)
{
    for (int i = 0; i < PAIR_COUNT; i++) {
        if (pairs[i][which] >= 0 && (piped || i != PAIR_STDIN))
            close(pairs[i][which]);
    }
}

static int spawn_with_stdio(struct program *p, struct program_plan *plan, char **argv,
                            struct buf *why)
{
    int pairs[PAIR_COUNT][2];
    pid_t pid = 0;
    int r = open_pairs(pairs, plan->piped) ? errno : 0;

    if (r == 0) {
        const int child_fds[4] = {pairs[PAIR_STDIN][1], pairs[PAIR_STDOUT][1],
                                  pairs[PAIR_STDERR][1], plan->extra_fd};

        r = spawn_child(&pid, argv, child_fds, geteuid() != 0 || plan->uid == 0);
    }
    close_ends(pairs, /* child */ 1, plan->piped);
    if (r == 0 && process_open(&p->process, pid, /* start_time= */ 0) && p->process.pidfd >= 0) {
        plan->from_fd = pairs[PAIR_STDOUT][0];
        plan->to_fd = pairs[PAIR_STDIN][0];
        p->stderr_fd = pairs[PAIR_STDERR][0];
        return 0;
    }
    close_ends(pairs, /* parent */ 0, plan->piped);
    buf_printf(why, "cannot start %s: %s", argv[0], strerror(r ? r : ENOSYS));
    return 1;
}

int program_start(struct program *p, struct pollset *set, struct program_plan *plan,
                  struct buf *why)
{
    char path[PATH_SIZE], setpriv[PATH_SIZE], ids[3][32];
    char *argv[PROGRAM_ARGS_MAX + 5];

    reap_killed(/* pid= */ 0);
    *p = (struct program){.set = set, .on_exit = plan->on_exit, .arg = plan->arg};
    snprintf(p->name, sizeof(p->name), "%s", basename(plan->argv[0]));
    if (!find_executable(plan->argv[0], path) || !find_executable("setpriv", setpriv)) {
        buf_printf(why, "%s is not installed: run `apt install %s`", plan->argv[0], plan->argv[0]);
        return 1;
    }
    make_argv(plan, path, setpriv, ids, argv);
    if (spawn_with_stdio(p, plan, argv, why) != 0)
        return 1;
    p->running = true;
    pollset_add_fd(set, &p->exit_item, p->process.pidfd, on_program_exit, p);
    pollset_add_fd(set, &p->stderr_item, p->stderr_fd, on_stderr, p);
    return 0;
}
