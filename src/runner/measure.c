#include "runner/measure.h"

#include <ftw.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BLOCK      512       /* of st_blocks */
#define FOLDERS    32        /* open at a time */
#define IDLE_CLASS (3 << 13) /* of ioprio_set(2): only when nobody else wants the disk */
#define LOWEST     19

static uint64_t counted; /* nftw() hands nothing on */

/* A file with several names counts once in all, as long as these lie here. */
static int count(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)path;
    (void)at;
    if (type == FTW_NS || st->st_nlink == 0)
        return 0;
    counted += (uint64_t)st->st_blocks * BLOCK / (S_ISDIR(st->st_mode) ? 1 : st->st_nlink);
    return 0;
}

int measure_run(char **folders)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setpriority(PRIO_PROCESS, 0, LOWEST);
    syscall(SYS_ioprio_set, /* IOPRIO_WHO_PROCESS */ 1, 0, IDLE_CLASS);
    for (; *folders != NULL; folders++)
        nftw(*folders, count, FOLDERS, FTW_PHYS | FTW_MOUNT);
    printf("%" PRIu64 "\n", counted);
    return 0;
}
