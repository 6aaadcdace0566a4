#include "daemon/metrics/usage.h"
#include "lib/base/mem.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define OWNER_NONE    UINT32_MAX /* the process belongs to no instance */
#define OWNER_UNKNOWN (UINT32_MAX - 1)
/* A longer chain of parents is assumed to be a cycle caused by pid reuse. */
#define DEPTH_MAX 64

struct proc_entry {
    pid_t pid, parent;
    uint32_t owner; /* index of an instance, OWNER_NONE, or OWNER_UNKNOWN until resolved */
    uint64_t ticks, child_ticks; /* CPU time of the process, and of its exited children */
    uint64_t memory_bytes;
    uint64_t start_ticks; /* since the boot */
};

struct root { /* an instance's kith-run */
    pid_t pid;
    uint64_t ticks; /* CPU time of all descendants at the previous sample */
};

struct usage {
    struct proc_entry *entries; /* sorted by pid */
    size_t entries_n;
    struct root *roots;
    size_t roots_n;
    bool sampled;
    uint64_t tick_us, page_bytes;
};

struct usage *usage_new(void)
{
    struct usage *u = mem_alloc(sizeof *u);
    u->tick_us = 1000000 / (uint64_t)sysconf(_SC_CLK_TCK);
    u->page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    return u;
}

void usage_free(struct usage *u)
{
    mem_free(u->entries);
    mem_free(u->roots);
    mem_free(u);
}

/* ---- one process ---- */

/* Returns false if the process has exited. */
static bool read_process(const struct usage *u, pid_t pid, struct proc_entry *ret)
{
    char path[32], text[1024];
    unsigned long long user, system, child_user, child_system, start, pages;
    int parent;
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd >= 0 ? read(fd, text, sizeof text - 1) : -1;
    if (fd >= 0)
        close(fd);
    if (len <= 0)
        return false;
    text[len] = '\0';
    /* The second field is the program's name in parentheses, and may hold any character. */
    const char *rest = strrchr(text, ')');
    if (rest == NULL ||
        sscanf(rest + 1,
               " %*c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu %llu %llu %*d "
               "%*d %*d %*d %llu %*u %llu",
               &parent, &user, &system, &child_user, &child_system, &start, &pages) != 7)
        return false;
    *ret = (struct proc_entry){.pid = pid,
                               .parent = parent,
                               .owner = OWNER_UNKNOWN,
                               .ticks = user + system,
                               .child_ticks = child_user + child_system,
                               .memory_bytes = pages * u->page_bytes,
                               .start_ticks = start};
    return true;
}

static int compare_pids(const void *a, const void *b)
{
    const struct proc_entry *x = a, *y = b;
    return x->pid < y->pid ? -1 : x->pid > y->pid;
}

static struct proc_entry *find_by_pid(struct proc_entry *list, size_t n, pid_t pid)
{
    struct proc_entry wanted = {.pid = pid};
    return n > 0 ? bsearch(&wanted, list, n, sizeof *list, compare_pids) : NULL;
}

/* ---- all processes ---- */

/* Returns true if there is a new instance, which may own processes that had no owner so far. */
static bool update_roots(struct usage *u, const struct metric_process *processes, size_t n)
{
    struct root *roots = mem_alloc((n + 1) * sizeof *roots);
    bool has_new = false;
    for (size_t i = 0; i < n; i++) {
        struct proc_entry first;
        if (processes[i].pid == 0 || !read_process(u, (pid_t)processes[i].pid, &first))
            continue;
        roots[i].pid = first.parent;
        size_t k = 0;
        while (k < u->roots_n && u->roots[k].pid != first.parent)
            k++;
        has_new = has_new || k == u->roots_n;
        roots[i].ticks = k < u->roots_n ? u->roots[k].ticks : 0;
    }
    mem_free(u->roots);
    u->roots = roots;
    u->roots_n = n;
    return has_new;
}

static void scan_proc(struct usage *u, bool reread_all)
{
    struct proc_entry *list = NULL;
    size_t n = 0, capacity = 0;
    DIR *dir = opendir("/proc");
    for (const struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        pid_t pid = (pid_t)atoi(e->d_name);
        if (pid <= 0)
            continue;
        MEM_RESERVE_ONE(list, n, capacity);
        const struct proc_entry *before =
            reread_all ? NULL : find_by_pid(u->entries, u->entries_n, pid);
        if (before != NULL && before->owner == OWNER_NONE)
            list[n++] = *before;
        else
            n += read_process(u, pid, &list[n]);
    }
    if (dir != NULL)
        closedir(dir);
    if (n > 0)
        qsort(list, n, sizeof *list, compare_pids);
    mem_free(u->entries);
    u->entries = list;
    u->entries_n = n;
}

static uint32_t find_owner(const struct usage *u, struct proc_entry *proc)
{
    for (int depth = 0; proc != NULL && depth < DEPTH_MAX; depth++) {
        for (uint32_t i = 0; i < u->roots_n; i++)
            if (u->roots[i].pid != 0 && u->roots[i].pid == proc->pid)
                return i;
        if (proc->owner != OWNER_UNKNOWN)
            return proc->owner;
        proc = find_by_pid(u->entries, u->entries_n, proc->parent);
    }
    return OWNER_NONE;
}

/* kith-run's own usage is not charged to the instance, but the CPU time of its exited children is. */
static void sum_by_instance(struct usage *u, struct usage_sum *ret, uint64_t *ticks)
{
    for (size_t i = 0; i < u->entries_n; i++) {
        struct proc_entry *proc = &u->entries[i];
        if (proc->owner == OWNER_UNKNOWN)
            proc->owner = find_owner(u, proc);
        if (proc->owner == OWNER_NONE)
            continue;
        bool is_root = u->roots[proc->owner].pid == proc->pid;
        ticks[proc->owner] += proc->child_ticks + (is_root ? 0 : proc->ticks);
        ret[proc->owner].memory_bytes += is_root ? 0 : proc->memory_bytes;
    }
}

void usage_sample(struct usage *u, const struct metric_process *processes, size_t n,
                  struct usage_sum *ret)
{
    if (n == 0) {
        u->roots_n = 0;
        u->sampled = true;
        return;
    }
    memset(ret, 0, n * sizeof *ret);
    uint64_t *ticks = mem_alloc(n * sizeof *ticks);
    bool has_new = update_roots(u, processes, n);
    for (size_t i = 0; i < u->entries_n; i++) /* owners index the previous list of instances */
        if (u->entries[i].owner != OWNER_NONE)
            u->entries[i].owner = OWNER_UNKNOWN;
    scan_proc(u, has_new);
    sum_by_instance(u, ret, ticks);
    for (size_t i = 0; i < n; i++) {
        struct root *r = &u->roots[i];
        ret[i].cpu_known = r->pid != 0 && u->sampled;
        ret[i].cpu_us = ticks[i] > r->ticks ? (ticks[i] - r->ticks) * u->tick_us : 0;
        r->ticks = ticks[i];
    }
    u->sampled = true;
    mem_free(ticks);
}

uint64_t usage_age_s(const struct usage *u, pid_t pid)
{
    const struct proc_entry *proc = find_by_pid(u->entries, u->entries_n, pid);
    struct timespec now;
    if (proc == NULL || clock_gettime(CLOCK_BOOTTIME, &now) != 0)
        return 0;
    uint64_t start_s = proc->start_ticks * u->tick_us / 1000000;
    return (uint64_t)now.tv_sec > start_s ? (uint64_t)now.tv_sec - start_s : 0;
}

pid_t usage_next_process(const struct usage *u, uint32_t index, size_t *cursor)
{
    while (*cursor < u->entries_n) {
        const struct proc_entry *proc = &u->entries[(*cursor)++];
        if (proc->owner == index && proc->pid != u->roots[index].pid)
            return proc->pid;
    }
    return 0;
}
