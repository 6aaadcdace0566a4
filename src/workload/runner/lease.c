#include "workload/runner/lease.h"
#include "core/wire/effect.h"
#include "lib/base/arena.h"
#include "lib/os/clock.h"
#include "workload/runner/guard.h"
#include "workload/runtime/rundir.h"
#include <sys/timerfd.h>
#include <unistd.h>

#define START_WAIT      (10 * KITH_SEC)
#define START_MARGIN    (500 * KITH_MS)
#define RELAY_POLL      (1 * KITH_SEC)
#define RELAY_POLL_LATE (100 * KITH_MS) /* near the expiry, and after it */

/* Setting the timer also clears its previous expiration. */
static bool set_timer(struct run_lease_watch *l, kith_time until_us)
{
    struct itimerspec at = {
        .it_value = {.tv_sec = until_us / KITH_SEC, .tv_nsec = until_us % KITH_SEC * 1000}};
    l->until_us = until_us;
    return timerfd_settime(l->fd, TFD_TIMER_ABSTIME, &at, NULL) == 0;
}

static bool schedule_unlimited_poll(struct run_lease_watch *l)
{
    l->unlimited = true;
    return set_timer(l, clock_boot_us() + RUN_LEASE_POLL);
}

bool run_lease_begin(struct run_lease_watch *l, kith_time until_us)
{
    *l = (struct run_lease_watch){.fd = -1, .relayed_us = until_us};
    if (until_us == 0)
        return true;
    l->fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    return l->fd >= 0 &&
           (until_us == LEASE_UNLIMITED ? schedule_unlimited_poll(l) : set_timer(l, until_us));
}

/* Returns the expiry that kithd last wrote, or 0. */
static kith_time read_expiry(const char *dir)
{
    struct arena mem = {0};
    struct run_lease lease;
    struct wire_error err;
    struct bytes content = rundir_read(dir, "lease", &mem);
    bool known = content.len > 0 && run_lease_decode(&lease, content, &mem, &err) == 0;
    kith_time until_us = known ? lease.until_us : 0;
    arena_deinit(&mem);
    return until_us;
}

enum run_lease_action run_lease_check(struct run_lease_watch *l, const char *dir,
                                      kith_time grace_us)
{
    kith_time now_us = clock_boot_us(), until_us = l->expired ? 0 : read_expiry(dir);
    if (now_us < l->until_us)
        return RUN_LEASE_NO_ACTION;
    if (until_us == LEASE_UNLIMITED || (l->unlimited && until_us == 0)) {
        schedule_unlimited_poll(l);
        return RUN_LEASE_NO_ACTION;
    }
    if (l->unlimited) /* the grace counts from the end of the lease, not from now */
        l->until_us = until_us;
    l->unlimited = false;
    if (until_us > now_us) {
        set_timer(l, until_us);
        return RUN_LEASE_NO_ACTION;
    }
    if (!l->expired && now_us < l->until_us + grace_us) {
        l->expired = true;
        set_timer(l, l->until_us + grace_us);
        return RUN_LEASE_EXPIRED;
    }
    l->expired = true;
    set_timer(l, now_us + KITH_SEC); /* repeat until all processes are gone */
    return RUN_LEASE_KILL;
}

static void reload_expiry(struct run_lease_watch *l, const char *dir)
{
    kith_time written_us = read_expiry(dir);

    if (written_us)
        l->relayed_us = written_us;
}

bool run_lease_is_ending(const struct run_lease_watch *l)
{
    return l->relayed_us - START_MARGIN <= clock_boot_us();
}

bool run_lease_relay(struct run_lease_watch *l, const char *dir, int guard)
{
    if (!l->is_guarded) /* before the read, which may hang */
        l->is_guarded = guard_set_expiry(guard, l->relayed_us);
    reload_expiry(l, dir);
    kith_time now_us = clock_boot_us();

    l->unlimited = l->relayed_us == LEASE_UNLIMITED;
    l->expired = l->relayed_us <= now_us;
    set_timer(l, now_us + (l->unlimited                              ? RUN_LEASE_POLL
                           : l->relayed_us - now_us > 2 * RELAY_POLL ? RELAY_POLL
                                                                     : RELAY_POLL_LATE));
    return guard_set_expiry(guard, l->relayed_us);
}

bool run_lease_await(struct run_lease_watch *l, const char *dir)
{
    for (kith_time waited_us = 0; waited_us < START_WAIT; waited_us += RELAY_POLL_LATE) {
        reload_expiry(l, dir);
        l->is_guarded = false;
        if (!run_lease_is_ending(l))
            return true;
        usleep(RELAY_POLL_LATE);
    }
    return false;
}
