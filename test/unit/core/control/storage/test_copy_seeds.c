/* Random faults around standby copies. pool_disks.h has the invariants. KITH_SEED and KITH_SEEDS choose the seeds. */
#include "copy_cluster.h"
#include "lib/base/rng.h"

#include "backup_model.h"
#include "test.h"

#include <stdlib.h>

#define SEEDS  15
#define FAULTS 24

struct run {
    struct world *w;
    struct rng rng;
    bool has_disk_faults, has_backups, fills_disks;
    uint32_t failover_wait_ms;
    const char *names; /* as for cluster_spec() */
};

static unsigned draw(struct run *r, unsigned below)
{
    return (unsigned)rng_below(&r->rng, below);
}

/* The first host is the only one that changes the service, so that its last word counts. */
static void apply(struct run *r, uint32_t copies)
{
    struct service_spec spec = cluster_spec(r->w, "db", r->names, copies, /* manual= */ false);
    struct copies_spec policy;

    if (copies) {
        policy = *spec.copies;
        policy.failover_wait_ms = r->failover_wait_ms;
        spec.copies = &policy;
    }
    spec.stop.grace_ms = 8000; /* longer than a lease allows */
    if (r->has_backups)
        backup_model_enable(r->w, &spec, KITH_MIN);
    world_apply(r->w, 0, &spec, 1);
}

static const char *first_volume(const struct run *r)
{
    return r->names[0] == '0' ? "db/0" : "aa";
}

static void cut_randomly(struct run *r)
{
    for (unsigned from = 0; from < r->w->nodes_n; from++) {
        for (unsigned to = 0; to < r->w->nodes_n; to++)
            r->w->nodes[from].cut_from[to] = from != to && draw(r, 3) == 0;
    }
}

static void heal(struct run *r)
{
    cluster_heal(r->w);
    for (unsigned k = 0; k < r->w->nodes_n; k++) {
        pool_disks_settings(r->w)->failing[k] = 0;
        pool_disks_settings(r->w)->faults[k] = DISK_WORKS;
        pool_disks_settings(r->w)->is_full[k] = false;
        if (!r->w->nodes[k].up)
            world_restart(r->w, k);
    }
}

/* Every other fault hits a host that runs a task or the service. */
static unsigned choose_host(struct run *r)
{
    for (unsigned k = draw(r, 2) ? r->w->nodes_n : 0; k < r->w->nodes_n; k++) {
        if (pool_disks_running(r->w, k) || world_running_on(r->w, k, "db"))
            return k;
    }
    return draw(r, r->w->nodes_n);
}

static void disturb_host(struct run *r, unsigned host)
{
    struct world *w = r->w;
    unsigned fault = draw(r, r->has_backups ? 7 : 4);

    world_say(w, "HOST FAULT %u@%s", fault, w->nodes[host].name);
    if (fault == 1 && r->fills_disks) {
        pool_disks_settings(w)->is_full[host] = true;
    } else if (fault <= 1) {
        pool_disks_settings(w)->faults[host] = fault ? DISK_HANGS : DISK_FAILS;
    } else if (fault == 4) {
        (void)backup_model_request_backup(w, host, "db");
    } else if (fault > 4) {
        (void)backup_model_request_restore(w, host, "db");
    } else if (fault == 2) {
        world_pause(w, host, (1 + draw(r, 40)) * KITH_SEC);
    } else {
        struct turn t = world_begin(&w->nodes[host]);

        control_leave(w->nodes[host].control, &t);
        world_finish(&w->nodes[host], &t);
        for (unsigned left = draw(r, 200); left > 0 && !control_is_idle(w->nodes[host].control);
             left--)
            world_pass(w, 100 * KITH_MS);
        cluster_power_off(w, host);
    }
}

static void revert_host(struct run *r)
{
    unsigned host = choose_host(r);

    pool_disks_save(r->w, host);
    world_pass(r->w, (15 + draw(r, 20)) * KITH_SEC);
    while (pool_disks_running(r->w, 0) | pool_disks_running(r->w, 1) | pool_disks_running(r->w, 2) |
           pool_disks_running(r->w, r->w->nodes_n - 1))
        world_pass(r->w, KITH_SEC);
    world_say(r->w, "REVERT %s", r->w->nodes[host].name);
    cluster_power_off(r->w, host);
    pool_disks_revert(r->w, host);
    world_restart(r->w, host);
}

static void disturb(struct run *r)
{
    struct world *w = r->w;
    unsigned host = choose_host(r), fault = draw(r, r->has_disk_faults ? 19 : 14);

    if (!w->nodes[host].up || fault == 0)
        world_restart(w, host);
    else if (fault <= 2)
        cluster_power_off(w, host);
    else if (fault == 3)
        world_crash(w, host);
    else if (fault == 4)
        cluster_isolate(w, host);
    else if (fault == 5)
        cut_randomly(r);
    else if (fault == 6)
        pool_disks_settings(w)->failing[host] = POOL_TASK_BIT(draw(r, POOL_TASK_SWITCH + 1));
    else if (fault <= 8)
        cluster_ask(w, host, VOLUME_ACTION_MOVE, first_volume(r),
                    w->nodes[draw(r, w->nodes_n)].name);
    else if (fault == 9 && w->nodes[0].up)
        apply(r, draw(r, 3));
    else if (fault >= 14)
        disturb_host(r, host);
    else
        heal(r);
}

static uint64_t count_progress(const struct world *w)
{
    uint64_t progress = pool_disks_counts(w).tasks;

    for (unsigned k = 0; k < w->nodes_n; k++)
        progress += w->nodes[k].up ? w->nodes[k].control->context.catalog.volumes.sequence : 0;
    return progress;
}

/* Often until just after a task has begun or a decision has arrived, which few random times would hit. */
static void wait_randomly(struct run *r)
{
    struct world *w = r->w;
    kith_time until_us = w->now_us + 22 * KITH_SEC;

    if (draw(r, 3) == 0) {
        world_pass(w, draw(r, 25000) * KITH_MS);
        return;
    }
    for (unsigned steps = 1 + draw(r, 6); steps > 0; steps--) {
        for (uint64_t before = count_progress(w);
             count_progress(w) == before && w->now_us < until_us;)
            world_step(w);
    }
    world_pass(w, draw(r, draw(r, 2) ? 8 : 400) * KITH_MS);
}

/* A pause is long enough for the passes to end, and at times longer than `max_loss`. */
static void toggle_writes(struct run *r)
{
    struct pool_settings *disks = pool_disks_settings(r->w);

    disks->idle = !disks->idle;
    world_say(r->w, disks->idle ? "IDLE" : "BUSY");
    if (disks->idle)
        world_pass(r->w, (20 + draw(r, 80)) * KITH_SEC);
}

static bool has_recovered(struct run *r)
{
    if (world_running(r->w, "db") != 1 || !cluster_volume(r->w, 0, first_volume(r)))
        return false;
    const struct volume_info *info = cluster_info(r->w, 0, first_volume(r));

    return info->state == VOLUME_STATE_READY && info->copies_n && !info->problem.len &&
           bytes_equal_str(info->failover, "automatic");
}

static bool recovers(struct run *r)
{
    heal(r);
    world_pass(r->w, 10 * KITH_SEC);
    apply(r, 1);
    /* A conversion that has stopped the service and failed is repeated after an hour. */
    for (unsigned k = 0; k < 130; k++) {
        world_pass(r->w, 30 * KITH_SEC);
        if (has_recovered(r))
            return true;
        if (k < 3 || world_running(r->w, "db"))
            continue;
        world_pass(r->w, 5 * KITH_SEC); /* that conversion restarts the service */
        if (!world_running(r->w, "db"))
            break;
    }
    return false;
}

/* Incidents are not listed for a data directory that is no longer a volume. */
static uint32_t count_incident_records(const struct world *w)
{
    const struct state *state = w->nodes[0].state;
    uint32_t count = 0;

    for (const struct row *row = state_first(state, TABLE_ID_ALERT, bytes_str("lost/")); row;
         row = state_next(state, row, bytes_str("lost/")))
        count++;
    return count;
}

static uint32_t run_seed(uint64_t seed, bool has_disk_faults)
{
    static const char *const shapes[] = {"ab", "0", "0a"};
    struct run r = {.w = cluster_new(3 + (seed % 4 == 0)),
                    .has_disk_faults = has_disk_faults,
                    .has_backups = has_disk_faults && seed % 5 < 2,
                    .fills_disks = seed % 14 >= 11,
                    /* Few of these faults outlast the default wait. */
                    .failover_wait_ms = seed % 13 >= 9 ? 0 : 1000,
                    .names = shapes[seed % 3]};

    rng_seed(&r.rng, seed);
    pool_disks_settings(r.w)->max_loss_us = CLUSTER_MAX_LOSS;
    pool_disks_settings(r.w)->slowdown = 1 + draw(&r, 2) * draw(&r, 8);
    for (unsigned k = 0; seed % 3 == 0 && k < r.w->nodes_n; k++)
        pool_disks_settings(r.w)->pause_ms[k] = 50;
    world_trait(r.w, "db", draw(&r, 2) ? TRAIT_DEAF : 0);
    apply(&r, draw(&r, 8) != 0);
    world_pass(r.w, draw(&r, 4) ? 15 * KITH_SEC : 50 * KITH_MS);
    if (has_disk_faults && has_recovered(&r) && draw(&r, 4) == 0)
        revert_host(&r);
    for (unsigned k = 0; k < FAULTS; k++) {
        if (seed % 7 == 4 && draw(&r, 2))
            toggle_writes(&r);
        wait_randomly(&r);
        disturb(&r);
    }
    bool recovered = recovers(&r);
    uint32_t failovers = pool_disks_counts(r.w).failovers;

    pool_disks_check(r.w);
    if (count_incident_records(r.w) < failovers)
        world_say(r.w, "WRONG a failover has lost commits without an incident");
    if (!recovered || world_logged(r.w, "WRONG", 0)) {
        world_complain(r.w, recovered ? "no rule is broken" : "it runs, and has a current copy");
        fail_msg("KITH_SEED=%llu KITH_SEEDS=1", (unsigned long long)seed);
    }
    cluster_free(r.w);
    return failovers;
}

static void test_a_volume_has_one_writer_and_no_commit_is_deleted(void **state)
{
    (void)state;
    const char *seeds = getenv("KITH_SEEDS"), *from = getenv("KITH_SEED");
    uint64_t first = from ? strtoull(from, NULL, 10) : 1, failovers = 0;

    for (uint64_t k = 0; k < (seeds ? strtoull(seeds, NULL, 10) : SEEDS); k++)
        failovers += run_seed(first + k, /* has_disk_faults= */ true);
    print_message("%llu failovers of a volume\n", (unsigned long long)failovers);
}

/* Seeds beyond the usual count that have found a fault. */
static void test_rare_seeds(void **state)
{
    (void)state;
    static const uint64_t seeds[] = {
        343, 6337, /* a former home misses both the failover and the release of a data directory */
        2876,      /* a data directory becomes a volume after its sibling's conversion has failed */
    };
    static const uint64_t with_disk_faults[] = {
        576,  /* a restore resumes after a reboot, before the pool is open */
        1015, /* a former home overwrites the status of a restore */
        1727, /* a home with a failed disk resumes writing between renewals of its lease */
        1898, /* a home writes again after its shutdown, and the standby only knows its final snapshot */
        16541, /* a slot is placed on one host endlessly, because only its volume has failed over */
        17865, /* a former home overwrites the status of a restore that has resumed */
    };

    for (size_t k = 0; k < sizeof(with_disk_faults) / sizeof(*with_disk_faults); k++)
        (void)run_seed(with_disk_faults[k], /* has_disk_faults= */ true);
    for (size_t k = 0; k < sizeof(seeds) / sizeof(*seeds); k++)
        (void)run_seed(seeds[k], /* has_disk_faults= */ false);
}

/* The checker itself: without kith-run's timer, a writer outlives the failover. */
static void test_a_writer_that_ignores_its_lease_is_noticed(void **state)
{
    (void)state;
    struct run r = {.w = cluster_new(3), .names = "ab"};

    apply(&r, 1);
    world_pass(r.w, 15 * KITH_SEC);
    unsigned home = world_host_of(r.w, "db");

    world_crash(r.w, home);
    r.w->nodes[home].processes->lease.written_us = LEASE_UNLIMITED;
    world_until(r.w, world_logged(r.w, "WRONG two hosts write", 0), KITH_MIN);
    world_free(r.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_writer_that_ignores_its_lease_is_noticed),
        cmocka_unit_test(test_rare_seeds),
        cmocka_unit_test(test_a_volume_has_one_writer_and_no_commit_is_deleted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
