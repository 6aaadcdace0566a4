/* Gives the instances of pools idle CPU and I/O priority. Linux divides CPU time first among cgroups or sessions
 * (autogroups), and only then among their threads, so the priority is set at all three levels. New children inherit
 * it. Sources: sched(7), ioprio_set(2), and cgroup-v2.rst of the kernel's documentation. */
#include "addons/earn/daemon/earn_serve.h"

#include "lib/os/file.h"
#include "workload/runtime/confine.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define IOPRIO_OF_THREAD 1
#define IOPRIO_IDLE      (3 << 13)
#define DEPTH_MOST       16
#define FILE_MOST        65536

struct rank {
    const char *instance;
    bool idle;
};

static bool put(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool done = fd >= 0 && write(fd, text, strlen(text)) > 0;

    if (fd >= 0)
        close(fd);
    return done;
}

static void read_proc(struct buf *ret, long pid, const char *name)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "/proc/%ld/%s", pid, name);
    if (file_read(ret, path, FILE_MOST) != 0)
        buf_reset(ret);
}

/* Changes only the instance's own cgroups, which are named after its id. The lines of /proc/PID/cgroup are
 * NUMBER:CONTROLLERS:PATH. */
static void rank_group(long pid, const struct rank *rank)
{
    struct buf text = {0};
    char path[PATH_MAX], *rest = NULL;

    read_proc(&text, pid, "cgroup");
    buf_byte(&text, 0);
    for (char *line = strtok_r((char *)text.data, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *kinds = strchr(line, ':'), *group = kinds ? strchr(kinds + 1, ':') : NULL;
        const char *name = strrchr(line, '/');

        if (!group || !name || strcmp(name + 1, rank->instance) != 0)
            continue;
        snprintf(path, sizeof(path), "/sys/fs/cgroup/%.*s%s", (int)(group - kinds - 1), kinds + 1,
                 group + 1);
        confine_set_idle(path, rank->idle);
    }
    buf_deinit(&text);
}

static void rank_process(long pid, const struct rank *rank, int depth);

static void rank_thread(long pid, long tid, const struct rank *rank, int depth)
{
    struct buf children = {0};
    char name[64], *end;

    sched_setscheduler((pid_t)tid, rank->idle ? SCHED_IDLE : SCHED_OTHER, &(struct sched_param){0});
    syscall(SYS_ioprio_set, IOPRIO_OF_THREAD, tid, rank->idle ? IOPRIO_IDLE : 0);
    snprintf(name, sizeof(name), "task/%ld/children", tid);
    read_proc(&children, pid, name);
    for (const char *at = buf_cstr(&children); depth < DEPTH_MOST; at = end) {
        long child = strtol(at, &end, 10);

        if (child <= 0)
            break;
        rank_process(child, rank, depth + 1);
    }
    buf_deinit(&children);
}

static void rank_process(long pid, const struct rank *rank, int depth)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "/proc/%ld/autogroup", pid);
    put(path, rank->idle ? "19" : "0"); /* each instance has a session of its own */
    rank_group(pid, rank);
    snprintf(path, sizeof(path), "/proc/%ld/task", pid);
    DIR *threads = opendir(path);

    for (const struct dirent *e; threads && (e = readdir(threads)) != NULL;) {
        long tid = strtol(e->d_name, NULL, 10);

        if (tid > 0)
            rank_thread(pid, tid, rank, depth);
    }
    if (threads)
        closedir(threads);
}

bool idle_keep(struct api *a, const char *service)
{
    long status = api_ask(a, "GET", (struct bytes){0},
                          "/api/v1/instances?service=%s&fields=id,node_name,pid,state", service);
    json_t *all = api_json_if(a, status), *one;
    bool some = false;
    size_t i;

    json_array_foreach(all, i, one)
    {
        struct rank rank = {text_in(one, "id"), strcmp(text_in(one, "state"), "running") == 0};
        long pid = (long)number_in(one, "pid");

        if (pid <= 1 || strcmp(text_in(one, "node_name"), a->place->host) != 0 ||
            (!rank.idle && strcmp(text_in(one, "state"), "stopping") != 0))
            continue;
        if (sched_getscheduler((pid_t)pid) == (rank.idle ? SCHED_OTHER : SCHED_IDLE))
            rank_process(pid, &rank, 0);
        else if (!some)
            rank_group(pid, &rank); /* sibling cgroups may have been added or removed */
        some = true;
    }
    json_decref(all);
    return some;
}
