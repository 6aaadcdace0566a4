#include "workload/runner/disk_space.h"

#include "lib/os/disk_usage.h"
#include "workload/runner/fetch.h"
#include "workload/runtime/outlog.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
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
    uint64_t total_bytes = 0;
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setpriority(PRIO_PROCESS, 0, NICE_LOWEST);
    syscall(SYS_ioprio_set, /* IOPRIO_WHO_PROCESS */ 1, 0, IDLE_CLASS);
    for (; *dirs != NULL; dirs++)
        total_bytes += disk_measure_tree(*dirs).allocated;
    printf("%" PRIu64 "\n", total_bytes);
    return 0;
}
