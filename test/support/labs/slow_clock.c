/*
 * Preloaded into qemu, this makes CLOCK_MONOTONIC run SLOWDOWN times slower. All timers of the guest derive from that
 * clock, and its kernel calibrates the time stamp counter against them. machine_images.py compiles it.
 *
 * With $SLOW_CLOCK_START, a Unix time in seconds, CLOCK_REALTIME is slow from that moment on too.
 */
#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#define NS_PER_S INT64_C(1000000000)
/* A condition variable does not reveal its clock. No uptime is as long as the time since 1970. */
#define UPTIME_MAX_S 1000000000

static struct timespec scale(const struct timespec *t, int multiplier, int divisor)
{
    int64_t ns = (t->tv_sec * NS_PER_S + t->tv_nsec) * multiplier / divisor;
    return (struct timespec){.tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S};
}

int clock_gettime(clockid_t clock, struct timespec *ret)
{
    static int (*_Atomic next)(clockid_t, struct timespec *);
    if (next == NULL)
        next = dlsym(RTLD_NEXT, "clock_gettime");
    int r = next(clock, ret);
    if (r == 0 && clock == CLOCK_MONOTONIC)
        *ret = scale(ret, 1, SLOWDOWN);
    const char *start = r == 0 && clock == CLOCK_REALTIME ? getenv("SLOW_CLOCK_START") : NULL;
    if (start != NULL) {
        time_t start_s = strtol(start, NULL, 10);
        ret->tv_sec -= start_s;
        *ret = scale(ret, 1, SLOWDOWN);
        ret->tv_sec += start_s;
    }
    return r;
}

/* The C library's time() does not call clock_gettime(). */
time_t time(time_t *ret)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (ret != NULL)
        *ret = now.tv_sec;
    return now.tv_sec;
}

int ppoll(struct pollfd *fds, nfds_t n, const struct timespec *timeout, const sigset_t *mask)
{
    static int (*_Atomic next)(struct pollfd *, nfds_t, const struct timespec *, const sigset_t *);
    if (next == NULL)
        next = dlsym(RTLD_NEXT, "ppoll");
    if (timeout == NULL || timeout->tv_sec > UPTIME_MAX_S / SLOWDOWN)
        return next(fds, n, timeout, mask);
    struct timespec real = scale(timeout, SLOWDOWN, 1);
    return next(fds, n, &real, mask);
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                           const struct timespec *until)
{
    static int (*_Atomic next)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
    if (next == NULL)
        next = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    struct timespec real = until->tv_sec < UPTIME_MAX_S ? scale(until, SLOWDOWN, 1) : *until;
    return next(cond, mutex, &real);
}
