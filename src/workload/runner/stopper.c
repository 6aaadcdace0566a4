#include "workload/runner/stopper.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

/* Checks the name, because in a container process 1 may be a user's shell. */
enum signal_source stopper_source_of(uint32_t pid)
{
    char name[16] = "";
    int fd = pid == 1 ? open("/proc/1/comm", O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return SIGNAL_BY_USER;
    ssize_t got = read(fd, name, sizeof name - 1);
    close(fd);
    bool system = got > 0 && strncmp(name, "systemd", strlen("systemd")) == 0;
    return system ? SIGNAL_BY_SYSTEMD : SIGNAL_BY_USER; /* also matches "systemd-shutdown" */
}

/* These signals go to the whole group. They terminate a process without a handler, which is intended. */
static bool is_for_group(int signal)
{
    return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

static kith_time grace_us(const struct stopper *s)
{
    return s->stop.grace_ms > 0 ? s->stop.grace_ms * KITH_MS : STOPPER_GRACE_US;
}

static void kill_all(struct stopper *s, kith_time now_us)
{
    if (!s->first_exited)
        kill(-s->first, SIGKILL); /* also covers processes that are being forked */
    procfs_signal_descendants(SIGKILL, /* except_group= */ 0);
    s->retry_us =
        s->killing ? kith_time_min(2 * s->retry_us, STOPPER_RETRY_MAX_US) : STOPPER_RETRY_US;
    s->killing = true;
    s->kill_us = now_us + s->retry_us;
}

/* A handler may be installed just before the signal arrives, or be reset by it. So check both before and after. */
static void signal_container(struct stopper *s, int signal)
{
    bool unhandled = procfs_disposition_of(s->first, signal) == PROCFS_UNHANDLED;
    kill(s->first, signal);
    s->dropped = unhandled && procfs_disposition_of(s->first, signal) == PROCFS_UNHANDLED;
}

/* Returns when to check again. */
static kith_time repeat_dropped(struct stopper *s, kith_time now_us)
{
    if (!s->dropped || s->first_exited || s->killing || now_us >= s->grace_end_us)
        return KITH_NEVER;
    if (procfs_disposition_of(s->first, s->signal) != PROCFS_CAUGHT)
        return now_us + STOPPER_HANDLER_US;
    s->dropped = false;
    kill(s->first, s->signal);
    return KITH_NEVER;
}

static void request_stop(struct stopper *s, int signal, enum signal_source by, kith_time now_us)
{
    bool group = is_for_group(signal);
    /* A restarted kithd repeats its request, but many programs treat a second signal as "exit immediately". */
    if (by == SIGNAL_BY_KITHD && now_us < s->grace_end_us)
        return;
    s->dropped = false;
    if (by != SIGNAL_BY_SYSTEMD && s->in_container)
        signal_container(s, signal);
    else if (by != SIGNAL_BY_SYSTEMD)
        kill(group ? -s->first : s->first, signal);
    s->signal = signal;
    s->others_signalled = by == SIGNAL_BY_SYSTEMD;
    s->grace_end_us = now_us + grace_us(s);
    s->signal_others_us =
        group && by == SIGNAL_BY_KITHD && !s->in_container ? now_us + grace_us(s) / 2 : 0;
}

void stopper_signal(struct stopper *s, int signal, enum signal_source by)
{
    kith_time now_us = clock_now_us();
    if (signal == SIGKILL)
        kill_all(s, now_us);
    else if (s->first_exited)
        return; /* the remaining processes have been signalled */
    else if (is_for_group(signal) || signal == s->stop.signal)
        request_stop(s, signal, by, now_us);
    else if (by != SIGNAL_BY_SYSTEMD)
        kill(s->first, signal);
}

static void signal_others(struct stopper *s)
{
    procfs_signal_descendants(s->signal, is_for_group(s->signal) ? s->first : 0);
    s->others_signalled = true;
    s->signal_others_us = 0;
}

void stopper_on_first_exit(struct stopper *s)
{
    kith_time now_us = clock_now_us();
    bool requested = now_us < s->grace_end_us;
    s->first_exited = true;
    if (s->killing)
        return;
    if (!requested)
        procfs_signal_descendants(SIGTERM, /* except_group= */ 0);
    else if (!s->others_signalled)
        signal_others(s);
    s->signal_others_us = 0;
    s->kill_us = requested ? s->grace_end_us + STOPPER_MARGIN_US : now_us + STOPPER_ORPHAN_US;
}

kith_time stopper_tick(struct stopper *s)
{
    kith_time now_us = clock_now_us(), at_us = repeat_dropped(s, now_us);
    if (s->signal_others_us != 0 && now_us >= s->signal_others_us)
        signal_others(s);
    if (s->kill_us != 0 && now_us >= s->kill_us)
        kill_all(s, now_us);
    if (s->signal_others_us != 0)
        at_us = kith_time_min(at_us, s->signal_others_us);
    return s->kill_us != 0 ? kith_time_min(at_us, s->kill_us) : at_us;
}
