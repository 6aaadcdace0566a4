/*
 * kith-profile PID MS [FAMILY]: prints a profile of a process (addons/profiler/sampler.h), and of all descendants of
 * the process FAMILY. kithd runs it for `kith debug profile`. No other program loads libdw.
 */
#include "addons/profiler/sampler.h"
#include "lib/base/version.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

/* The sooner the profiler is scheduled after a sample, the likelier a Python target is still in the same function. */
#define NICE (-10)

/* Returns 0 unless the text is a positive int. */
static int parse_positive(const char *text)
{
    char *end;
    long n = strtol(text, &end, 10);

    return !*end && n > 0 && n <= INT_MAX ? (int)n : 0;
}

/* Unblocks signals, because kithd starts its children with all blocked. Raises the descriptor limit, because each
 * thread and library of the target needs one. */
static void prepare_process(void)
{
    struct rlimit files;
    sigset_t none;

    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setpriority(PRIO_PROCESS, 0, NICE); /* works only as root */
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
}

int main(int argc, char **argv)
{
    struct sampler_config config = {.pid = argc > 2 ? parse_positive(argv[1]) : 0,
                                    .duration_us = argc > 2 ? parse_positive(argv[2]) * KITH_MS : 0,
                                    .ancestor = argc > 3 ? parse_positive(argv[3]) : 0};

    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("kith-profile %s\n", kith_version) < 0;
    if (!config.pid || !config.duration_us || argc > 4) {
        fputs("usage: kith-profile PID MS [FAMILY]\nkithd runs this for `kith debug profile`.\n",
              stderr);
        return 2;
    }
    prepare_process();
    json_t *profile = sampler_run(&config);

    if (!profile) {
        fputs("its process has exited\n", stderr);
        return 1;
    }
    int failed = json_dumpf(profile, stdout, JSON_COMPACT);

    json_decref(profile);
    return failed || fflush(stdout) != 0;
}
