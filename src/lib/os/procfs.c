#include "lib/os/procfs.h"
#include "lib/base/mem.h"
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define ENVIRON_MAX (256 << 10) /* bytes searched for the marker */

/* A process that has just left the session and is calling exec briefly shows neither the session nor the marker, and
 * processes may fork during a scan. So the scan repeats, within these bounds, until it finds none. */
#define SCANS_MIN 2
#define SCANS_MAX 8

struct stat_line {
    char state;
    pid_t parent, group, session;
    uint64_t start_time;
};

/* One process in a scan of /proc. */
struct proc_entry {
    pid_t pid;
    struct stat_line stat;
    bool is_descendant;
};

static ssize_t read_file(const char *path, char *out, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    size_t used = 0;
    for (ssize_t got; used < size - 1 && (got = read(fd, out + used, size - 1 - used)) > 0;)
        used += (size_t)got;
    close(fd);
    out[used] = '\0';
    return (ssize_t)used;
}

void procfs_boot_id(char out[PROCFS_BOOT_ID_LEN + 1])
{
    char text[64];
    out[0] = '\0';
    if (read_file("/proc/sys/kernel/random/boot_id", text, sizeof text) >= PROCFS_BOOT_ID_LEN)
        snprintf(out, PROCFS_BOOT_ID_LEN + 1, "%.*s", PROCFS_BOOT_ID_LEN, text);
}

static bool read_stat(pid_t pid, struct stat_line *ret)
{
    char path[64], text[1024];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    if (read_file(path, text, sizeof text) <= 0)
        return false;
    /* The second field is the program's name in parentheses, and may hold any character. */
    const char *rest = strrchr(text, ')');
    int parent, group, session;
    unsigned long long start;
    if (rest == NULL ||
        sscanf(rest + 1,
               " %c %d %d %d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d %llu",
               &ret->state, &parent, &group, &session, &start) != 5)
        return false;
    ret->parent = parent;
    ret->group = group;
    ret->session = session;
    ret->start_time = start;
    return true;
}

uint64_t procfs_start_time_any(pid_t pid)
{
    struct stat_line s;
    return read_stat(pid, &s) ? s.start_time : 0;
}

uint64_t procfs_start_time(pid_t pid)
{
    struct stat_line s;
    return read_stat(pid, &s) && s.state != 'Z' && s.state != 'X' ? s.start_time : 0;
}

bool process_open(struct process *ret, pid_t pid, uint64_t start_time)
{
    *ret = (struct process){.pid = pid, .start_time = start_time};
    ret->pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (ret->pidfd < 0 && errno == ESRCH)
        return false;
    if (start_time == 0) {
        ret->start_time = procfs_start_time_any(pid);
        return true;
    }
    /* Checked after opening the pidfd, so that pid reuse cannot go unnoticed. */
    if (procfs_start_time(pid) == start_time)
        return true;
    process_close(ret);
    return false;
}

void process_close(struct process *p)
{
    if (p->pidfd >= 0)
        close(p->pidfd);
    p->pidfd = -1;
}

bool process_has_exited(const struct process *p)
{
    struct pollfd item = {.fd = p->pidfd, .events = POLLIN};
    if (p->pidfd >= 0)
        return poll(&item, 1, 0) > 0;
    return procfs_start_time(p->pid) != p->start_time;
}

void process_signal(const struct process *p, int signo, int value)
{
    siginfo_t info = {.si_signo = signo, .si_code = SI_QUEUE};
    info.si_pid = getpid();
    info.si_uid = getuid();
    info.si_value.sival_int = value;
    if (p->pidfd >= 0)
        syscall(SYS_pidfd_send_signal, p->pidfd, signo, &info, 0);
    else if (!process_has_exited(p))
        sigqueue(p->pid, signo, info.si_value);
}

void process_reap(const struct process *p)
{
    waitpid(p->pid, NULL, WNOHANG);
}

/* The next process of an open /proc, or 0. */
static pid_t next_process(DIR *proc)
{
    for (struct dirent *e; (e = readdir(proc)) != NULL;)
        if (isdigit((unsigned char)e->d_name[0]))
            return (pid_t)strtol(e->d_name, NULL, 10);
    return 0;
}

/* Lists all processes; the caller frees the result. Returns NULL if /proc cannot be opened. */
static struct proc_entry *scan_processes(size_t *ret_count)
{
    struct proc_entry *procs = NULL;
    size_t count = 0, cap = 0;
    DIR *proc = opendir("/proc");
    if (proc == NULL)
        return NULL;
    for (pid_t pid; (pid = next_process(proc)) != 0;) {
        MEM_RESERVE_ONE(procs, count, cap);
        procs[count] = (struct proc_entry){.pid = pid};
        if (read_stat(pid, &procs[count].stat))
            count++;
    }
    closedir(proc);
    *ret_count = count;
    return procs;
}

static int compare_pids(const void *a, const void *b)
{
    const struct proc_entry *x = a, *y = b;
    return x->pid < y->pid ? -1 : x->pid > y->pid;
}

/* Marks the descendants of `root`. Needs several passes, because pids wrap around and a parent may sort after its
 * child. */
static void mark_descendants(struct proc_entry *procs, size_t count, pid_t root)
{
    qsort(procs, count, sizeof *procs, compare_pids);
    for (bool more = true; more;) {
        more = false;
        for (size_t i = 0; i < count; i++) {
            struct proc_entry key = {.pid = procs[i].stat.parent};
            if (procs[i].is_descendant)
                continue;
            const struct proc_entry *parent =
                bsearch(&key, procs, count, sizeof *procs, compare_pids);
            procs[i].is_descendant = key.pid == root || (parent != NULL && parent->is_descendant);
            more = more || procs[i].is_descendant;
        }
    }
}

size_t procfs_descendants(pid_t root, struct procfs_process **ret)
{
    size_t count = 0, found = 0;
    struct proc_entry *procs = scan_processes(&count);
    *ret = mem_alloc((count + 1) * sizeof **ret);
    if (procs != NULL)
        mark_descendants(procs, count, root);
    for (size_t i = 0; procs != NULL && i < count; i++) {
        if (!procs[i].is_descendant)
            continue;
        (*ret)[found].pid = procs[i].pid;
        (*ret)[found++].start_time = procs[i].stat.start_time;
    }
    mem_free(procs);
    return found;
}

enum procfs_run_state procfs_run_state_of(pid_t pid)
{
    enum procfs_run_state state = PROCFS_STOPPED;
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
    DIR *threads = opendir(path);
    for (const struct dirent *e; threads != NULL && (e = readdir(threads)) != NULL;) {
        struct stat_line s;
        pid_t thread = (pid_t)strtol(e->d_name, NULL, 10);
        if (thread <= 0 || !read_stat(thread, &s) || strchr("TtZX", s.state) != NULL)
            continue;
        if (state != PROCFS_RUNNING)
            state = s.state == 'D' ? PROCFS_IN_KERNEL : PROCFS_RUNNING;
    }
    if (threads != NULL)
        closedir(threads);
    return state;
}

/* A missing line counts as a set with all signals. */
static bool is_in_signal_set(const char *status, const char *label, int signal)
{
    const char *line = strstr(status, label);
    return line == NULL || (strtoull(line + strlen(label), NULL, 16) >> (signal - 1) & 1);
}

enum procfs_disposition procfs_disposition_of(pid_t pid, int signal)
{
    char path[64], status[4096];
    snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    if (signal < 1 || signal > 64 || read_file(path, status, sizeof status) <= 0 ||
        is_in_signal_set(status, "\nSigBlk:", signal) ||
        is_in_signal_set(status, "\nShdPnd:", signal))
        return PROCFS_BLOCKED;
    return is_in_signal_set(status, "\nSigCgt:", signal) ? PROCFS_CAUGHT : PROCFS_UNHANDLED;
}

int procfs_signal_descendants(int signo, pid_t except_group)
{
    int signalled = 0;
    size_t count = 0;
    struct proc_entry *procs = scan_processes(&count);
    if (procs != NULL)
        mark_descendants(procs, count, getpid());
    for (size_t i = 0; i < count; i++) {
        const struct proc_entry *s = &procs[i];
        if (s->is_descendant && s->stat.state != 'Z' &&
            (except_group == 0 || s->stat.group != except_group) && kill(s->pid, signo) == 0)
            signalled++;
    }
    mem_free(procs);
    return signalled;
}

static bool has_marker(pid_t pid, const char *marker, char *buffer)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
    ssize_t len = read_file(path, buffer, ENVIRON_MAX);
    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(buffer + at) + 1)
        if (strcmp(buffer + at, marker) == 0)
            return true;
    return false;
}

/* Scans /proc once. Returns the number of processes killed. */
static int kill_matching(pid_t session, const char *marker, char *buffer)
{
    int count = 0;
    pid_t self = getpid();
    DIR *proc = opendir("/proc");
    if (proc == NULL)
        return 0;
    for (pid_t pid; (pid = next_process(proc)) != 0;) {
        struct stat_line s;
        if (pid == self || !read_stat(pid, &s) || s.state == 'Z')
            continue;
        bool ours = (session != 0 && s.session == session) || has_marker(pid, marker, buffer);
        if (ours && kill(pid, SIGKILL) == 0)
            count++;
    }
    closedir(proc);
    return count;
}

int procfs_kill_instance(pid_t session, const char *marker)
{
    int count = 0, killed = 1;
    char *buffer = malloc(ENVIRON_MAX);
    for (int scan = 0; buffer != NULL && scan < SCANS_MAX && (scan < SCANS_MIN || killed > 0);
         scan++) {
        killed = kill_matching(session, marker, buffer);
        count = killed > count ? killed : count;
    }
    free(buffer);
    return count;
}
