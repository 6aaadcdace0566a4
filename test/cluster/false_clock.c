/*
 * An LD_PRELOAD library that offsets the wall clock by the number of seconds in the file $FALSE_CLOCK. The file is
 * reread four times per second. Other clocks are not affected.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>

typedef int get(clockid_t clock, struct timespec *ret);

static get *real(void)
{
    static get *found;

    if (!found)
        *(void **)&found = dlsym(RTLD_NEXT, "clock_gettime");
    return found;
}

static time_t wrong_by(void)
{
    static _Thread_local time_t by;
    static _Thread_local long long read_ms = -1000;
    struct timespec now;

    real()(CLOCK_MONOTONIC, &now);
    long long now_ms = now.tv_sec * 1000LL + now.tv_nsec / 1000000;

    if (now_ms - read_ms < 250)
        return by;
    const char *path = getenv("FALSE_CLOCK");
    FILE *f = path ? fopen(path, "re") : NULL;
    long says = 0;

    if (f && fscanf(f, "%ld", &says) != 1)
        says = 0;
    if (f)
        fclose(f);
    read_ms = now_ms;
    by = says;
    return by;
}

int clock_gettime(clockid_t clock, struct timespec *ret)
{
    int r = real()(clock, ret);

    if (r == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        ret->tv_sec += wrong_by();
    return r;
}

time_t time(time_t *ret)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    if (ret)
        *ret = now.tv_sec;
    return now.tv_sec;
}

int gettimeofday(struct timeval *restrict ret, void *restrict zone)
{
    struct timespec now;

    (void)zone;
    clock_gettime(CLOCK_REALTIME, &now);
    ret->tv_sec = now.tv_sec;
    ret->tv_usec = now.tv_nsec / 1000;
    return 0;
}
