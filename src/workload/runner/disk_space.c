#include "workload/runner/disk_space.h"

#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "workload/runner/fetch.h"
#include "workload/runtime/outlog.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

static uint32_t trim_logs(const char *data)
{
    char runs[PATH_MAX], dir[PATH_MAX];
    uint32_t removed = 0;
    DIR *d = rundir_path(runs, data, "run", NULL) ? opendir(runs) : NULL;
    if (d == NULL)
        return 0;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (e->d_name[0] != '.' && rundir_path(dir, runs, e->d_name, NULL))
            removed += outlog_trim(dir, /* max_bytes= */ 0, /* oldest_ms= */ 0);
    closedir(d);
    return removed;
}

int clean_run(const char *data)
{
    struct arena mem = {0};
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    uint32_t logs = trim_logs(data);
    char *const argv[] = {fetch_sibling_path(&mem, "kith-image"), "sweep",
                          arena_printf(&mem, "%s/images", data),
                          arena_printf(&mem, "%" PRIu32, logs), NULL};
    execv(argv[0], argv);
    /* kith-image is not installed, so there are no images. */
    fprintf(stderr, "removed %" PRIu32 " rotated logs\n", logs);
    arena_deinit(&mem);
    return 0;
}

#define IDLE_CLASS  (3 << 13) /* IOPRIO_CLASS_IDLE of ioprio_set(2) */
#define NICE_LOWEST 19

int measure_run(char **dirs)
{
    uint64_t total_bytes = 0, recent_bytes = 0;
    int64_t since_s = INT64_MAX;
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (strcmp(dirs[0], "--recent") == 0 && dirs[1] != NULL) {
        since_s = clock_wall_us() / KITH_SEC - (uint32_t)strtoul(dirs[1], /* end= */ NULL, 10);
        dirs += 2;
    } else {
        setpriority(PRIO_PROCESS, 0, NICE_LOWEST);
        syscall(SYS_ioprio_set, /* IOPRIO_WHO_PROCESS */ 1, 0, IDLE_CLASS);
    }
    for (; *dirs != NULL; dirs++) {
        struct tree_size size = disk_measure_tree_since(*dirs, since_s);
        total_bytes += size.allocated;
        recent_bytes += size.recent;
    }
    printf("%" PRIu64 " %" PRIu64 "\n", total_bytes, recent_bytes);
    return 0;
}
