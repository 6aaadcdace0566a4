#include "runner/clean.h"

#include "runner/fetch.h"
#include "runtime/outlog.h"
#include "runtime/rundir.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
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
    char *const argv[] = {fetch_beside(&mem, "kith-image"), "sweep",
                          arena_printf(&mem, "%s/images", data),
                          arena_printf(&mem, "%" PRIu32, logs), NULL};
    execv(argv[0], argv);
    fprintf(stderr, "removed %" PRIu32 " rotated logs\n",
            logs); /* it is not installed: there are no images */
    arena_deinit(&mem);
    return 0;
}
