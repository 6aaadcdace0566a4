/*
 * Linked into every program of the coverage build, in place of the start-up code of LLVM's profile runtime.
 *
 * Tests kill daemons, and daemons drop their privileges, so counters cannot be written at exit. A process maps them
 * to a file of its own instead. Only `kith`, which runs far too often for that, merges them into one file at exit.
 * A process that cannot reach the directory, as in a container, counts nothing and prints no error.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* NOLINTBEGIN(bugprone-reserved-identifier): the runtime's interface */
__attribute__((visibility("hidden"))) int __llvm_profile_runtime;
void __llvm_profile_set_filename(const char *pattern);
int __llvm_profile_register_write_file_atexit(void);
/* NOLINTEND(bugprone-reserved-identifier) */

static void map_counters(void)
{
    char path[] = COVERAGE_DIRECTORY "/XXXXXX", pattern[PATH_MAX];
    int fd = mkstemp(path);

    if (fd < 0)
        return;
    close(fd);
    snprintf(pattern, sizeof(pattern), "%s%%c", path);
    __llvm_profile_set_filename(pattern);
}

__attribute__((constructor)) static void begin_counting(void)
{
    int saved_errno = errno;

    if (strcmp(program_invocation_short_name, "kith") != 0 || geteuid() != 0) {
        map_counters();
    } else if (access(COVERAGE_DIRECTORY, W_OK) == 0) {
        __llvm_profile_set_filename(COVERAGE_DIRECTORY "/kith-%m");
        __llvm_profile_register_write_file_atexit();
    }
    unsetenv("__LLVM_PROFILE_RT_INIT_ONCE");
    errno = saved_errno;
}
