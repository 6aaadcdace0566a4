#include "addons/profiler/task_files.h"

#include "addons/profiler/profile_names.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define PROC_PATH_SIZE 80

enum { STAT_MAJOR_FAULTS = 12, STAT_USER = 14, STAT_SYSTEM = 15, STAT_RESIDENT = 24 };

/* With tid 0, reads the file of the whole process. */
bool task_read_file(pid_t pid, pid_t tid, const char *name, struct buf *ret)
{
    char path[PROC_PATH_SIZE], chunk[4096];

    if (tid)
        snprintf(path, sizeof(path), "/proc/%d/task/%d/%s", pid, tid, name);
    else
        snprintf(path, sizeof(path), "/proc/%d/%s", pid, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    buf_reset(ret);
    if (fd < 0)
        return false;
    for (ssize_t got; (got = read(fd, chunk, sizeof(chunk))) > 0;)
        buf_append(ret, chunk, (size_t)got);
    close(fd);
    return ret->len > 0;
}

/* Fields are numbered as in proc(5). The second one, the name, may contain any character. */
static uint64_t stat_field(const char *stat, unsigned number)
{
    const char *at = strrchr(stat, ')');

    for (unsigned i = 2; at && i < number; i++)
        at = strchr(at + 1, ' ');
    return at ? strtoull(at, NULL, 10) : 0;
}

static uint64_t number_after(const char *text, const char *key)
{
    const char *at = strstr(text, key);

    return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

bool task_read_usage(pid_t pid, struct task_usage *ret)
{
    uint64_t ticks = (uint64_t)sysconf(_SC_CLK_TCK);
    struct buf file = {0};
    bool exists = task_read_file(pid, /* tid= */ 0, "stat", &file);
    const char *text = buf_cstr(&file);

    ret->counts[TASK_USER_MS] = stat_field(text, STAT_USER) * 1000 / ticks;
    ret->counts[TASK_SYSTEM_MS] = stat_field(text, STAT_SYSTEM) * 1000 / ticks;
    ret->counts[TASK_MAJOR_FAULTS] = stat_field(text, STAT_MAJOR_FAULTS);
    ret->resident_bytes = stat_field(text, STAT_RESIDENT) * (uint64_t)sysconf(_SC_PAGESIZE);
    task_read_file(pid, /* tid= */ 0, "io", &file);
    text = buf_cstr(&file);
    ret->counts[TASK_READ] = number_after(text, "rchar:");
    ret->counts[TASK_WRITTEN] = number_after(text, "wchar:");
    ret->counts[TASK_IO_CALLS] = number_after(text, "syscr:") + number_after(text, "syscw:");
    ret->counts[TASK_DISK_READ] = number_after(text, "\nread_bytes:");
    ret->counts[TASK_DISK_WRITTEN] = number_after(text, "\nwrite_bytes:");
    buf_deinit(&file);
    return exists;
}

struct task_times task_read_times(pid_t pid, pid_t tid)
{
    struct task_times ret = {0};
    struct buf file = {0};
    char *at;

    task_read_file(pid, tid, "schedstat", &file);
    ret.ran_us = strtoull(buf_cstr(&file), &at, 10) / 1000;
    ret.queued_us = strtoull(at, &at, 10) / 1000;
    ret.timeslices = strtoull(at, NULL, 10);
    buf_deinit(&file);
    return ret;
}

struct task_state task_read_state(pid_t pid, pid_t tid)
{
    struct task_state ret = {0};
    struct buf file = {0};

    task_read_file(pid, tid, "stat", &file);
    const char *text = buf_cstr(&file), *from = strchr(text, '('), *until = strrchr(text, ')');

    if (from && until > from && until[1] == ' ' && until[2] != 'Z' && until[2] != 'X') {
        ret.letter = until[2];
        snprintf(ret.name, sizeof(ret.name), "%.*s", (int)(until - from - 1), from + 1);
    }
    buf_deinit(&file);
    return ret;
}

static const struct {
    long number;
    const char *what;
} calls[] = {
    {SYS_futex, WAITS_LOCK},          {SYS_flock, WAITS_LOCK},
    {SYS_fcntl, WAITS_LOCK},          {SYS_epoll_pwait, WAITS_EVENTS},
    {SYS_ppoll, WAITS_EVENTS},        {SYS_pselect6, WAITS_EVENTS},
    {SYS_accept, WAITS_EVENTS},       {SYS_accept4, WAITS_EVENTS},
    {SYS_read, WAITS_INPUT},          {SYS_readv, WAITS_INPUT},
    {SYS_recvfrom, WAITS_INPUT},      {SYS_recvmsg, WAITS_INPUT},
    {SYS_recvmmsg, WAITS_INPUT},      {SYS_write, WAITS_OUTPUT},
    {SYS_writev, WAITS_OUTPUT},       {SYS_sendto, WAITS_OUTPUT},
    {SYS_sendmsg, WAITS_OUTPUT},      {SYS_sendfile, WAITS_OUTPUT},
    {SYS_connect, WAITS_OUTPUT},      {SYS_fsync, WAITS_DISK},
    {SYS_fdatasync, WAITS_DISK},      {SYS_msync, WAITS_DISK},
    {SYS_nanosleep, WAITS_TIMER},     {SYS_clock_nanosleep, WAITS_TIMER},
    {SYS_wait4, WAITS_CHILD},         {SYS_waitid, WAITS_CHILD},
    {SYS_clone, WAITS_CHILD},         {SYS_clone3, WAITS_CHILD},
    {SYS_rt_sigsuspend, WAITS_CHILD}, {SYS_rt_sigtimedwait, WAITS_CHILD},
#ifdef SYS_epoll_pwait2
    {SYS_epoll_pwait2, WAITS_EVENTS},
#endif
#ifdef SYS_poll /* newer architectures have only the forms above */
    {SYS_poll, WAITS_EVENTS},         {SYS_epoll_wait, WAITS_EVENTS},
    {SYS_select, WAITS_EVENTS},       {SYS_pause, WAITS_CHILD},
    {SYS_vfork, WAITS_CHILD},
#endif
};

static const char *classify_wait(long call, char letter)
{
    const char *reason = WAITS_OTHER;

    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (calls[i].number == call)
            reason = calls[i].what;
    }
    if (letter == 'T' || letter == 't')
        return WAITS_STOP;
    /* The parent of a vfork() is also in state D. */
    return letter == 'D' && strcmp(reason, WAITS_CHILD) != 0 ? WAITS_DISK : reason;
}

struct task_wait task_read_wait(pid_t pid, pid_t tid, char letter)
{
    struct task_wait ret = {0};
    struct buf file = {0};
    char *at;

    task_read_file(pid, tid, "syscall", &file); /* syscall number, arguments, sp, pc */
    long call = strtol(buf_cstr(&file), &at, 10);

    ret.reason = classify_wait(at == (char *)file.data || !file.len ? -1 : call, letter);
    while (*at == ' ') {
        char *from = at;

        ret.sp = ret.pc;
        ret.pc = strtoull(from, &at, 16);
        if (at == from)
            break;
    }
    buf_deinit(&file);
    return ret;
}

pid_t task_ns_tid(pid_t pid, pid_t tid)
{
    struct buf file = {0};

    task_read_file(pid, tid, "status", &file);
    char *at = strstr(buf_cstr(&file), "\nNSpid:");

    if (at) {
        for (at += strlen("\nNSpid:"); *at == '\t';)
            tid = (pid_t)strtol(&at[1], &at, 10);
    }
    buf_deinit(&file);
    return tid;
}

void task_list_threads(pid_t pid, struct buf *ret)
{
    char path[PROC_PATH_SIZE];

    snprintf(path, sizeof(path), "/proc/%d/task", pid);
    DIR *dir = opendir(path);

    if (!dir)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        pid_t tid = (pid_t)strtol(e->d_name, NULL, 10);

        if (tid > 0)
            buf_append(ret, &tid, sizeof(tid));
    }
    closedir(dir);
}

void task_list_children(pid_t pid, pid_t tid, struct buf *ret)
{
    struct buf file = {0};

    task_read_file(pid, tid, "children", &file);
    char *at = (char *)buf_cstr(&file);

    for (pid_t child; (child = (pid_t)strtol(at, &at, 10)) > 0;)
        buf_append(ret, &child, sizeof(child));
    buf_deinit(&file);
}

size_t task_peek(pid_t pid, uint64_t address, void *ret, size_t size)
{
    struct iovec local = {ret, size};
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): it is an address of the other process */
    struct iovec remote = {(void *)(uintptr_t)address, size};
    ssize_t got = process_vm_readv(pid, &local, 1, &remote, 1, 0);

    return got > 0 ? (size_t)got : 0;
}
