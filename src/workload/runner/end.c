#include "workload/runner/end.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

/* Checks the name, because in a container process 1 may be a user's shell. */
enum end_by end_sender(uint32_t pid)
{
    char name[16] = "";
    int fd = pid == 1 ? open("/proc/1/comm", O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return END_BY_HAND;
    ssize_t got = read(fd, name, sizeof name - 1);
    close(fd);
    bool system = got > 0 && strncmp(name, "systemd", strlen("systemd")) == 0;
    return system ? END_BY_SYSTEM : END_BY_HAND; /* also matches "systemd-shutdown" */
}

/* These signals go to the whole group. They terminate a process without a handler, which is intended. */
static bool is_for_group(int signal)
{
    return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

static kith_time grace_us(const struct end *e)
{
    return e->stop.grace_ms > 0 ? e->stop.grace_ms * KITH_MS : END_GRACE_US;
}

static void kill_all(struct end *e, kith_time now_us)
{
    if (!e->first_ended)
        kill(-e->first, SIGKILL); /* also covers processes that are being forked */
    procfs_signal_descendants(SIGKILL, /* but_group= */ 0);
    e->again_us = e->killing ? kith_time_min(2 * e->again_us, END_SELDOM_US) : END_AGAIN_US;
    e->killing = true;
    e->kill_us = now_us + e->again_us;
}

/* A handler may be installed just before the signal arrives, or be reset by it. So check both before and after. */
static void signal_container(struct end *e, int signal)
{
    bool unhandled = procfs_disposition_of(e->first, signal) == PROCFS_UNHANDLED;
    kill(e->first, signal);
    e->dropped = unhandled && procfs_disposition_of(e->first, signal) == PROCFS_UNHANDLED;
}

/* Returns when to check again. */
static kith_time repeat_dropped(struct end *e, kith_time now_us)
{
    if (!e->dropped || e->first_ended || e->killing || now_us >= e->until_us)
        return KITH_NEVER;
    if (procfs_disposition_of(e->first, e->signal) != PROCFS_CAUGHT)
        return now_us + END_HANDLER_US;
    e->dropped = false;
    kill(e->first, e->signal);
    return KITH_NEVER;
}

static void ask(struct end *e, int signal, enum end_by by, kith_time now_us)
{
    bool group = is_for_group(signal);
    /* A restarted kithd repeats its request, but many programs treat a second signal as "exit immediately". */
    if (by == END_BY_KITHD && now_us < e->until_us)
        return;
    e->dropped = false;
    if (by != END_BY_SYSTEM && e->boxed)
        signal_container(e, signal);
    else if (by != END_BY_SYSTEM)
        kill(group ? -e->first : e->first, signal);
    e->signal = signal;
    e->rest_told = by == END_BY_SYSTEM;
    e->until_us = now_us + grace_us(e);
    e->rest_us = group && by == END_BY_KITHD && !e->boxed ? now_us + grace_us(e) / 2 : 0;
}

void end_signal(struct end *e, int signal, enum end_by by)
{
    kith_time now_us = clock_now_us();
    if (signal == SIGKILL)
        kill_all(e, now_us);
    else if (e->first_ended)
        return; /* the remaining processes have been signalled */
    else if (is_for_group(signal) || signal == e->stop.signal)
        ask(e, signal, by, now_us);
    else if (by != END_BY_SYSTEM)
        kill(e->first, signal);
}

static void tell_rest(struct end *e)
{
    procfs_signal_descendants(e->signal, is_for_group(e->signal) ? e->first : 0);
    e->rest_told = true;
    e->rest_us = 0;
}

void end_first(struct end *e)
{
    kith_time now_us = clock_now_us();
    bool asked = now_us < e->until_us;
    e->first_ended = true;
    if (e->killing)
        return;
    if (!asked)
        procfs_signal_descendants(SIGTERM, /* but_group= */ 0);
    else if (!e->rest_told)
        tell_rest(e);
    e->rest_us = 0;
    e->kill_us = asked ? e->until_us + END_SPARE_US : now_us + END_LEFT_US;
}

kith_time end_time(struct end *e)
{
    kith_time now_us = clock_now_us(), at_us = repeat_dropped(e, now_us);
    if (e->rest_us != 0 && now_us >= e->rest_us)
        tell_rest(e);
    if (e->kill_us != 0 && now_us >= e->kill_us)
        kill_all(e, now_us);
    if (e->rest_us != 0)
        at_us = kith_time_min(at_us, e->rest_us);
    return e->kill_us != 0 ? kith_time_min(at_us, e->kill_us) : at_us;
}
