/*
 * An LD_PRELOAD library that simulates a stalled disk: syncs block while the file $KITH_HOLD_SYNCS exists. For
 * test_still_disk.py.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

int fdatasync(int fd)
{
    static int (*real)(int);
    const char *path = getenv("KITH_HOLD_SYNCS");

    if (!real)
        real = (int (*)(int))dlsym(RTLD_NEXT, "fdatasync");
    while (path && access(path, F_OK) == 0)
        usleep(10000);
    return real(fd);
}
