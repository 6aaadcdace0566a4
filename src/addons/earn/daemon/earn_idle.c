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
#define CHILD_DEPTH_MAX  16
#define PROC_FILE_MAX    65536

struct priority {
    const char *instance;
    bool idle;
};

static bool write_proc(const char *path, const char *text)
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
    if (file_read(ret, path, PROC_FILE_MAX) != 0)
        buf_reset(ret);
}

/* Changes only the instance's own cgroups, which are named after its id. The lines of /proc/PID/cgroup are
 * NUMBER:CONTROLLERS:PATH. */
static void set_cgroup_priority(long pid, const struct priority *prio)
{
    struct buf text = {0};
    char path[PATH_MAX], *rest = NULL;

    read_proc(&text, pid, "cgroup");
    buf_byte(&text, 0);
    for (char *line = strtok_r((char *)text.data, "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *controllers = strchr(line, ':'),
                   *group = controllers ? strchr(controllers + 1, ':') : NULL;
        const char *name = strrchr(line, '/');

        if (!group || !name || strcmp(name + 1, prio->instance) != 0)
            continue;
        snprintf(path, sizeof(path), "/sys/fs/cgroup/%.*s%s", (int)(group - controllers - 1),
                 controllers + 1, group + 1);
        confine_set_idle(path, prio->idle);
    }
    buf_deinit(&text);
}

static void set_process_priority(long pid, const struct priority *prio, int depth);

static void set_thread_priority(long pid, long tid, const struct priority *prio, int depth)
{
    struct buf children = {0};
    char name[64], *end;

    sched_setscheduler((pid_t)tid, prio->idle ? SCHED_IDLE : SCHED_OTHER, &(struct sched_param){0});
    syscall(SYS_ioprio_set, IOPRIO_OF_THREAD, tid, prio->idle ? IOPRIO_IDLE : 0);
    snprintf(name, sizeof(name), "task/%ld/children", tid);
    read_proc(&children, pid, name);
    for (const char *at = buf_cstr(&children); depth < CHILD_DEPTH_MAX; at = end) {
        long child = strtol(at, &end, 10);

        if (child <= 0)
            break;
        set_process_priority(child, prio, depth + 1);
    }
    buf_deinit(&children);
}

static void set_process_priority(long pid, const struct priority *prio, int depth)
{
    char path[PATH_MAX];

    snprintf(path, sizeof(path), "/proc/%ld/autogroup", pid);
    write_proc(path, prio->idle ? "19" : "0"); /* each instance has a session of its own */
    set_cgroup_priority(pid, prio);
    snprintf(path, sizeof(path), "/proc/%ld/task", pid);
    DIR *threads = opendir(path);

    for (const struct dirent *e; threads && (e = readdir(threads)) != NULL;) {
        long tid = strtol(e->d_name, NULL, 10);

        if (tid > 0)
            set_thread_priority(pid, tid, prio, depth);
    }
    if (threads)
        closedir(threads);
}

bool pool_set_idle_priority(struct api *a, const char *service)
{
    long status =
        api_request(a, "GET", (struct bytes){0},
                    "/api/v1/instances?service=%s&fields=id,node_name,pid,state", service);
    json_t *all = api_parse_if_ok(a, status), *instance;
    bool found = false;
    size_t i;

    json_array_foreach(all, i, instance)
    {
        struct priority prio = {api_json_text(instance, "id"),
                                strcmp(api_json_text(instance, "state"), "running") == 0};
        long pid = (long)api_json_number(instance, "pid");

        if (pid <= 1 || strcmp(api_json_text(instance, "node_name"), a->config->host) != 0 ||
            (!prio.idle && strcmp(api_json_text(instance, "state"), "stopping") != 0))
            continue;
        if (sched_getscheduler((pid_t)pid) == (prio.idle ? SCHED_OTHER : SCHED_IDLE))
            set_process_priority(pid, &prio, 0);
        else if (!found)
            set_cgroup_priority(pid, &prio); /* sibling cgroups may have been added or removed */
        found = true;
    }
    json_decref(all);
    return found;
}
