#include "workload/runner/child.h"
#include "lib/base/mem.h"
#include "lib/base/own_user.h"
#include "lib/os/spawn.h"
#include "workload/runner/exec_error.h"
#include "workload/runner/fetch.h"
#include "workload/runner/handover.h"
#include "workload/runner/tool.h"
#include "workload/runtime/oom_score.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define STACK_BYTES (64 << 10) /* the child's stack until exec */

/* Parses UID:GID:GROUP,GROUP... Returns false for anything else, such as a name. */
static bool read_ids(const char *text, struct child_user *ret)
{
    unsigned uid, gid, group;
    int used = 0;
    if (sscanf(text, "%u:%u:%n", &uid, &gid, &used) != 2 || used == 0)
        return false;
    for (text += used; ret->groups_n < CHILD_GROUPS_MAX; text += used + 1) {
        if (sscanf(text, "%u%n", &group, &used) != 1)
            return false;
        ret->groups[ret->groups_n++] = group;
        if (text[used] != ',')
            break;
    }
    ret->change = uid != geteuid();
    ret->uid = uid;
    ret->gid = ret->change ? gid : ret->gid;
    return true;
}

int child_find_user(const char *user, struct child_user *ret, char *why, size_t why_size)
{
    *ret = (struct child_user){.uid = geteuid(), .gid = getegid()};
    uint32_t id = own_user_parse(bytes_str(user));
    if (id != 0 && geteuid() == 0)
        *ret = (struct child_user){
            .change = true, .uid = id, .gid = id, .groups = {id}, .groups_n = 1};
    if (id != 0 || user[0] == '\0' || read_ids(user, ret))
        return 0;
    gid_t own = ret->gid;
    if (tool_lookup_user(user, ret) != 0) {
        snprintf(why, why_size, "no user \"%s\" on this host", user);
        return 1;
    }
    ret->change = ret->uid != geteuid();
    ret->gid = ret->change ? ret->gid : own;
    if (ret->change && geteuid() != 0) {
        snprintf(why, why_size, "cannot switch to user \"%s\": kithd does not run as root", user);
        return 1;
    }
    return 0;
}

/* Returns an error message, or NULL. */
static const char *switch_user(const struct child_user *who)
{
    if (!who->change)
        return NULL;
    if (setgroups((size_t)who->groups_n, who->groups) < 0 || setgid(who->gid) < 0 ||
        setuid(who->uid) < 0)
        return "cannot switch to the user";
    if (own_user_is_dedicated(who->uid) && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return "cannot set no_new_privs";
    return NULL;
}

int child_find_intent_user(const struct run_intent *intent, struct child_user *ret, char *why,
                           size_t why_size)
{
    char user[RUN_INTENT_IDS_MAX + 1];
    struct bytes who = intent->ids.len > 0 ? intent->ids : intent->user;
    snprintf(user, sizeof user, BYTES_FMT, BYTES_ARG(who));
    return child_find_user(user, ret, why, why_size);
}

static int open_data_dir(const char *path)
{
    struct arena mem = {0};
    int fd = open(pool_layout_follow(path, &mem), O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
    int error = errno;
    arena_deinit(&mem);
    errno = error;
    return fd;
}

/* Returns false with the errno of the first failure. */
static bool make_with_parents(const char *dir)
{
    bool made = true;
    char path[4097];
    snprintf(path, sizeof path, "%s", dir);
    umask(0);
    for (char *slash = strchr(path + 1, '/'); made && slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        made = rundir_make(path, 0711);
        *slash = '/';
    }
    made = made && rundir_make(path, 0700);
    umask(022);
    return made;
}

/* A directory that changes its owner is closed to all other users. */
static int make_data_dir(const char *dir, uid_t uid, gid_t gid, bool with_files, char *why,
                         size_t why_size)
{
    struct stat st;
    int fd = open_data_dir(dir); /* it exists except at the first start */
    if (fd < 0 && make_with_parents(dir))
        fd = open_data_dir(dir);
    bool failed = fd < 0 || fstat(fd, &st) < 0;
    int rc = !failed && with_files ? handover_run(fd, dir, uid, gid, why, why_size) : 0;
    if (failed ||
        (rc == 0 && st.st_uid != uid && (fchown(fd, uid, gid) < 0 || fchmod(fd, 0700) < 0))) {
        snprintf(why, why_size, "cannot create the data directory %s: %s", dir, strerror(errno));
        rc = CHILD_HOST_ERROR;
    }
    if (fd >= 0)
        close(fd);
    return rc;
}

int child_make_directory(const char *dir, const struct child_user *who, char *why, size_t why_size)
{
    return make_data_dir(dir, who->uid, who->gid, /* with_files= */ true, why, why_size);
}

int child_make_root_directory(const char *dir, char *why, size_t why_size)
{
    return make_data_dir(dir, /* uid= */ 0, /* gid= */ 0, /* with_files= */ false, why, why_size);
}

/* exec() resets handlers, but ignored signals stay ignored. Those are SIGPIPE, which kith-run ignores, and two
 * internal signals of libc, which posix_spawn() leaves ignored and sigaction() refuses to change. kithd has reset
 * all others (launcher.c). */
static void reset_signals(void)
{
    static const uint64_t plain[8]; /* the kernel's struct sigaction, all zero: SIG_DFL */
    static const int ignored[] = {SIGPIPE, 32, 33};
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        syscall(SYS_rt_sigaction, ignored[i], plain, NULL, (NSIG - 1) / 8);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Best effort: without root, some inherited settings cannot be reset. */
static void reset_inherited(uint64_t open_files)
{
    const struct sched_param plain = {0};
    struct rlimit limit;
    sched_setscheduler(0, SCHED_OTHER, &plain);
    setpriority(PRIO_PROCESS, 0, 0);
    syscall(SYS_ioprio_set, /* IOPRIO_WHO_PROCESS */ 1, 0, /* derived from the nice value */ 0);
    if (open_files > 0 && getrlimit(RLIMIT_NOFILE, &limit) == 0 && open_files < limit.rlim_cur) {
        limit.rlim_cur = open_files;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

const char *child_prepare_exec(const struct child_user *who, const char *dir, uint64_t open_files,
                               pid_t parent)
{
    if (chdir(dir) < 0)
        return "cannot enter the data directory";
    reset_inherited(open_files);
    const char *failed = switch_user(who);
    if (failed != NULL)
        return failed;
    umask(022);
    reset_signals();
    /* After switching the user, which clears the parent-death signal. */
    if (!spawn_set_death_signal(parent, SIGKILL))
        _exit(127);
    return NULL;
}

pid_t child_clone(int (*program)(void *arg), void *arg)
{
    static alignas(16) char stack[STACK_BYTES];
    return clone(program, stack + sizeof stack, CLONE_VM | CLONE_VFORK | SIGCHLD, arg);
}

struct child_args {
    char **argv, **env;
    const char *dir;
    struct child_user who;
    uint64_t open_files;
    int oom_score; /* as in run_intent */
    const struct confined *confined;
    bool kith_program; /* the program is one of Kith's */
    pid_t parent;
    int out, err;    /* pipes to write to */
    char error[256]; /* error message, written by the child through the shared memory */
};

bool child_is_host_error(int error)
{
    static const int errors[] = {ENOSPC, EDQUOT, EROFS,  EIO,    ENOMEM,
                                 EAGAIN, EMFILE, ENFILE, ESTALE, EUCLEAN};
    bool found = false;
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        found = found || errors[i] == error;
    return found;
}

static void fail_child(struct child_args *p, const char *what)
{
    int status = child_is_host_error(errno) ? CHILD_HOST_ERROR : CHILD_INVALID;
    snprintf(p->error, sizeof p->error, "%s: %s", what, strerror(errno));
    _exit(status);
}

/* Searches PATH with access(), because execvp() makes the kernel set up a new process image for each directory, even
 * without such a file. */
static void exec_from_path(char **argv)
{
    char path[PATH_MAX];
    const char *dir = strchr(argv[0], '/') == NULL ? getenv("PATH") : NULL;
    while (dir != NULL) {
        int len = (int)strcspn(dir, ":");
        int n =
            snprintf(path, sizeof path, "%.*s/%s", len > 0 ? len : 1, len > 0 ? dir : ".", argv[0]);
        if (n > 0 && n < (int)sizeof path && access(path, X_OK) == 0) {
            execv(path, argv);
            break;
        }
        dir = dir[len] == ':' ? dir + len + 1 : NULL;
    }
    execvp(argv[0], argv); /* handles the remaining cases, and sets errno */
}

static int exec_program(void *arg)
{
    struct child_args *p = arg;
    setpgid(0, 0);
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (dup2(null, 0) < 0 || dup2(p->out, 1) < 0 || dup2(p->err, 2) < 0)
        fail_child(p, "cannot redirect the standard streams");
    if (confine_enter(p->confined) != 0)
        fail_child(p, "cannot enter its cgroup");
    if (p->oom_score)
        oom_score_write(/* pid= */ 0, oom_score_clamp(p->oom_score));
    /* Kith may be installed where the service's user has no access, such as below /root. */
    int program_fd = p->kith_program ? open(p->argv[0], O_PATH | O_CLOEXEC) : -1;
    const char *failed = child_prepare_exec(&p->who, p->dir, p->open_files, p->parent);
    if (failed != NULL)
        fail_child(p, failed);
    close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
    environ = p->env;
    exec_from_path(p->argv);
    if (program_fd >= 0 && errno == EACCES)
        fexecve(program_fd, p->argv, p->env);
    int status = child_is_host_error(errno) ? CHILD_HOST_ERROR : CHILD_INVALID;
    exec_error_format(p->error, sizeof p->error, p->argv[0], errno);
    _exit(status);
}

/* kith-bus runs functions and watches the servers of the message bus; kith-run holds floating addresses. */
static bool is_kith_program(const struct run_intent *intent)
{
    return intent->argv_n > 0 && (bytes_equal_str(intent->argv[0], "kith-bus") ||
                                  bytes_equal_str(intent->argv[0], "kith-run"));
}

static char **make_argv(const struct run_intent *intent, struct arena *mem)
{
    char **argv = arena_array(mem, intent->argv_n + 1, sizeof *argv);
    for (uint32_t i = 0; i < intent->argv_n; i++)
        argv[i] = arena_str(mem, intent->argv[i]);
    if (is_kith_program(intent))
        argv[0] = fetch_sibling_path(mem, argv[0]);
    return argv;
}

static char **make_env(const struct run_intent *intent, struct arena *mem)
{
    char **env = arena_array(mem, intent->env_n + 1, sizeof *env);
    for (uint32_t i = 0; i < intent->env_n; i++)
        env[i] = arena_printf(mem, BYTES_FMT "=" BYTES_FMT, BYTES_ARG(intent->env[i].key),
                              BYTES_ARG(intent->env[i].value));
    return env;
}

bool child_open_pipes(struct output_pipes *ret, int *ret_out, int *ret_err)
{
    int out[2], err[2];
    if (pipe2(out, O_CLOEXEC) < 0)
        return false;
    if (pipe2(err, O_CLOEXEC) < 0) {
        int error = errno;
        close(out[0]);
        close(out[1]);
        errno = error;
        return false;
    }
    fcntl(out[0], F_SETFL, O_NONBLOCK);
    fcntl(err[0], F_SETFL, O_NONBLOCK);
    /* A program that has dropped root reopens /dev/stdout. No path outside /proc leads to the pipes. */
    fchmod(out[1], 0666);
    fchmod(err[1], 0666);
    *ret = (struct output_pipes){out[0], err[0]};
    *ret_out = out[1];
    *ret_err = err[1];
    return true;
}

static int spawn_child(struct child_args *p, pid_t *ret_pid, struct output_pipes *ret_output,
                       char *why, size_t why_size)
{
    struct output_pipes pipes;
    int status = 0;
    if (!child_open_pipes(&pipes, &p->out, &p->err)) {
        snprintf(why, why_size, "cannot create a pipe: %s", strerror(errno));
        return CHILD_HOST_ERROR;
    }
    p->parent = getpid();
    char **saved_env = environ; /* the child shares this memory, and overwrites environ */
    pid_t pid = child_clone(exec_program, p);
    environ = saved_env;
    int error = errno;
    close(p->out);
    close(p->err);
    if (pid > 0 && p->error[0] == '\0') {
        *ret_pid = pid;
        *ret_output = pipes;
        return 0;
    }
    close(pipes.out);
    close(pipes.err);
    if (pid < 0) {
        snprintf(why, why_size, "cannot fork: %s", strerror(error));
        return CHILD_HOST_ERROR;
    }
    snprintf(why, why_size, "cannot run %s", p->error);
    waitpid(pid, &status, 0);
    return WIFEXITED(status) && WEXITSTATUS(status) == CHILD_HOST_ERROR ? CHILD_HOST_ERROR
                                                                        : CHILD_INVALID;
}

int child_start(const struct run_intent *intent, const struct confined *confined, pid_t *ret_pid,
                struct output_pipes *ret_output, char *why, size_t why_size)
{
    struct arena mem = {0};
    struct child_args plan = {.argv = make_argv(intent, &mem),
                              .env = make_env(intent, &mem),
                              .open_files = intent->open_files,
                              .oom_score = intent->oom_score,
                              .kith_program = is_kith_program(intent),
                              .confined = confined};
    plan.dir = intent->data_dir.len > 0 ? arena_str(&mem, intent->data_dir) : "/";
    int rc = child_find_intent_user(intent, &plan.who, why, why_size) != 0 ? CHILD_INVALID : 0;
    if (rc == 0 && intent->data_dir.len > 0)
        rc = child_make_directory(plan.dir, &plan.who, why, why_size);
    if (rc == 0)
        rc = spawn_child(&plan, ret_pid, ret_output, why, why_size);
    arena_deinit(&mem);
    return rc;
}
