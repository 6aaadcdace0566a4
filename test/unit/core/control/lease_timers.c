#include "lease_timers.h"

#include "pool_disks.h"

#include "workload/runner/lease.h"

static void look(struct node *n, uint64_t pid);

static kith_time boot_us(const struct node *n)
{
    return n->world->now_us + n->slept_us;
}

static void wait_until(struct node *n, struct process *p, kith_time until_us)
{
    p->lease.unlimited = until_us == LEASE_UNLIMITED;
    p->lease.until_us = p->lease.unlimited ? boot_us(n) + RUN_LEASE_POLL : until_us;
    world_timer(n, p->lease.until_us - boot_us(n), look, p->pid);
}

static void look(struct node *n, uint64_t pid)
{
    struct process *p = n->processes;

    while (p && p->pid != pid)
        p = p->next;
    if (!p || !p->running)
        return;
    kith_time written_us = p->lease.written_us;

    if (p->lease.lapsed) {
        shell_exit(n, p, -9);
    } else if (written_us > boot_us(n) || (p->lease.unlimited && !written_us)) {
        wait_until(n, p, written_us ? written_us : LEASE_UNLIMITED);
    } else {
        p->lease.lapsed = true;
        world_say(n->world, "lapse %s@%s", p->service, n->name);
        wait_until(n, p, (p->lease.unlimited ? written_us : p->lease.until_us) + p->lease.grace_us);
        if (!(world_traits(n->world, p->service) & TRAIT_DEAF))
            shell_exit(n, p, -15);
    }
}

static void freeze_if_expired(struct node *n, uint64_t pid)
{
    for (struct process *p = n->processes; p; p = p->next) {
        if (p->pid != pid || !p->running || p->lease.frozen || p->lease.written_us > boot_us(n))
            continue;
        pool_disks_commit(n);
        p->lease.frozen = true;
        world_say(n->world, "freeze %s@%s", p->service, n->name);
    }
}

/* As if kith-run were blocked, a deaf process misses every expiry that is earlier than its current one. */
static void relay_expiry(struct node *n, struct process *p, kith_time until_us)
{
    if (until_us < p->lease.written_us && p->lease.written_us != LEASE_UNLIMITED &&
        world_traits(n->world, p->service) & TRAIT_DEAF)
        return;
    p->lease.written_us = until_us;
    if (until_us != LEASE_UNLIMITED)
        world_timer(n, kith_time_max(until_us - boot_us(n), 0), freeze_if_expired, p->pid);
    if (p->lease.frozen && until_us > boot_us(n)) {
        p->lease.frozen = false;
        world_say(n->world, "thaw %s@%s", p->service, n->name);
        pool_disks_thaw(n);
    }
}

void lease_timers_start(struct node *n, struct process *p, const struct effect_start *e)
{
    p->lease.grace_us = e->stop.grace_ms * KITH_MS;
    if (e->lease_grace_ms)
        p->lease.grace_us = kith_time_min(p->lease.grace_us, e->lease_grace_ms * KITH_MS);
    p->lease.freezes = e->lease_freezes;
    if (p->lease.freezes)
        relay_expiry(n, p, e->lease_us);
    else if (e->lease_us)
        wait_until(n, p, e->lease_us);
}

void lease_timers_extend(struct node *n, const struct effect_lease *e)
{
    struct process *p = shell_find(n, &e->instance);

    if (p && p->lease.freezes)
        relay_expiry(n, p, e->until_us);
    else if (p)
        p->lease.written_us = e->until_us;
}
