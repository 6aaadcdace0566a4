/* Verbs that a program of their own does, which lies beside `kith` or in libexec. */
#include "cmd/kith/kith.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int kith_hand_over(struct kith *k, const char *program, const char *package)
{
    char self[PATH_MAX], path[PATH_MAX + 32];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);

    self[len > 0 ? len : 0] = 0;
    char *slash = strrchr(self, '/');

    if (slash)
        *slash = 0;
    snprintf(path, sizeof(path), "%s/%s", self, program);
    if (access(path, X_OK) != 0)
        snprintf(path, sizeof(path), "%s/../libexec/kith/%s", self, program);
    execv(path, k->argv);
    if (errno == ENOENT)
        return kith_failed("%s is not on this host: install the package %s", program, package);
    return kith_failed("cannot start %s: %s", path, strerror(errno));
}

/* The program kith-earn has its own. */
__attribute__((weak)) int kith_earn(struct kith *k)
{
    return kith_hand_over(k, "kith-earn", "kith-earn");
}
