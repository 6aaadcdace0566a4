/* Synchronous replication under single and random faults. sync_model.h and pool_disks.h have the invariants.
 * KITH_SEED and KITH_SEEDS choose the seeds. With -DKITH_PLANT, each step of the protocol is shown to be needed. */
#include "copy_cluster.h"
#include "core/control/storage/copy_convert.h"
#include "lib/base/plant.h"
#include "lib/base/rng.h"

#include "backup_model.h"
#include "sync_model.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

#define SEEDS  12
#define FAULTS 16

struct run {
    struct world *w;
    struct rng rng;
    const char *names; /* as for cluster_spec() */
    uint32_t copies, restarts;
    bool has_backups;
};

static void apply(struct run *r)
{
    struct service_spec spec = cluster_spec(r->w, "db", r->names, 1, /* manual= */ false);
    struct copies_spec policy = *spec.copies;

    policy.count = r->copies;
    policy.sync = SYNC_ENGINE_POSTGRES;
    policy.snapshots = !r->copies;
    policy.interval_ms *= r->copies > 0;
    spec.copies = &policy;
    spec.network.mode = NETWORK_MODE_PRIVATE;
    spec.container.shm_bytes = (uint64_t)(64 + r->restarts) << 20;
    if (r->has_backups)
        backup_model_enable(r->w, &spec, KITH_MIN);
    world_apply(r->w, 0, &spec, 1);
}

static struct run begin_run(unsigned hosts, const char *names, uint32_t copies)
{
    struct run r = {.w = cluster_new(hosts), .names = names, .copies = copies};

    (void)sync_model_new(r.w);
    /* A previous home deletes commits that it has never acknowledged. */
    pool_disks_settings(r.w)->allows_deletion = true;
    return r;
}

static unsigned find_live_host(const struct world *w)
{
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (w->nodes[k].up && !(w->nodes[k].cut_from[(k + 1) % w->nodes_n] &&
                                w->nodes[k].cut_from[(k + 2) % w->nodes_n]))
            return k;
    }
    return 0;
}

static const struct volume *get_volume(struct world *w)
{
    return cluster_volume(w, find_live_host(w), "aa");
}

static const struct volume_info *get_info(struct world *w)
{
    return cluster_info(w, find_live_host(w), "aa");
}

static bool is_committing(struct world *w)
{
    return w->now_us < sync_model_counts(w)->acknowledged_us + 500 * KITH_MS;
}

static bool is_protected(struct world *w)
{
    const struct volume_info *info = get_volume(w) ? get_info(w) : NULL;

    return info && info->sync && info->sync->is_protected && info->state == VOLUME_STATE_READY;
}

static bool await_protection(struct world *w, kith_time limit_us)
{
    for (kith_time until_us = w->now_us + limit_us; w->now_us < until_us;) {
        world_pass(w, KITH_SEC);
        if (is_committing(w) && is_protected(w))
            return true;
    }
    return false;
}

static void expect_protection(struct world *w, kith_time limit_us)
{
    if (await_protection(w, limit_us))
        return;
    world_complain(w, "the database commits, and is protected");
    fail_msg(BYTES_FMT, BYTES_ARG(get_info(w)->problem));
}

struct scene {
    struct run run;
    struct world *w;
    unsigned home, standby;
};

static struct scene begin_protected(const char *names, uint32_t copies)
{
    struct scene s = {.run = begin_run(3, names, copies)};

    s.w = s.run.w;
    apply(&s.run);
    expect_protection(s.w, KITH_MIN);
    world_pass(s.w, 15 * KITH_SEC);
    s.home = cluster_index(s.w, &get_volume(s.w)->home);
    s.standby = cluster_index(s.w, &get_volume(s.w)->pool.sync.standby);
    *sync_model_counts(s.w) = (struct sync_counts){0};
    world_pass(s.w, KITH_SEC);
    return s;
}

static bool is_home(const struct scene *s, unsigned host)
{
    return cluster_index(s->w, &get_volume(s->w)->home) == host;
}

static bool mentions(struct bytes text, const char *part)
{
    return text.len && memmem(text.data, text.len, part, strlen(part));
}

static void request_promotion(struct scene *s, bool force)
{
    struct buf out = {0};

    change_volume_encode(&out, &(struct change_volume){.action = VOLUME_ACTION_PROMOTE,
                                                       .name = bytes_str("aa"),
                                                       .force = force});
    world_request(s->w, s->standby, WIRE_CHANGE_VOLUME, buf_bytes(&out));
    buf_deinit(&out);
}

/* ---- single faults ---- */

static void test_the_standby_takes_over_with_every_commit(void **state)
{
    (void)state;
    for (int fault = 0; fault < 4; fault++) {
        struct scene s = begin_protected("a", 1);

        if (fault == 0)
            cluster_power_off(s.w, s.home);
        else if (fault == 1)
            cluster_isolate(s.w, s.home);
        else if (fault == 2)
            world_crash(s.w, s.home); /* a standby without loss does not wait for it */
        else
            pool_disks_settings(s.w)->faults[s.home] = DISK_FAILS;
        world_pass(s.w, 20 * KITH_SEC);
        assert_true(is_home(&s, s.standby) && is_committing(s.w));
        assert_int_equal(sync_model_counts(s.w)->merges, 1);
        expect_protection(s.w, KITH_MIN);
        assert_int_equal(get_info(s.w)->lost_writes_n, 0);
        assert_true(mentions(get_info(s.w)->note, "with every commit"));
        cluster_free(s.w);
    }
}

static void test_a_previous_home_retains_nothing_and_ends_no_session(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    cluster_power_off(s.w, s.home);
    world_pass(s.w, 20 * KITH_SEC);
    expect_protection(s.w, KITH_MIN);
    uint32_t sessions = sync_model_counts(s.w)->sessions;

    world_restart(s.w, s.home);
    world_pass(s.w, 40 * KITH_SEC);
    assert_int_equal(sync_model_counts(s.w)->sessions, sessions);
    assert_int_equal(pool_disks_usage(s.w, s.home).generations, 0);
    assert_int_equal(get_info(s.w)->problem.len, 0);
    cluster_free(s.w);
}

static void test_an_asynchronous_volume_makes_the_standby_wait(void **state)
{
    (void)state;
    struct scene s = begin_protected("ab", 1);

    world_crash(s.w, s.home);
    world_pass(s.w, 25 * KITH_SEC);
    assert_true(is_home(&s, s.home));
    world_pass(s.w, 25 * KITH_SEC);
    assert_true(is_home(&s, s.standby));
    assert_int_equal(get_info(s.w)->lost_writes_n, 0);
    assert_int_equal(cluster_info(s.w, s.standby, "bb")->lost_writes_n, 1);
    assert_null(cluster_info(s.w, s.standby, "bb")->sync);
    cluster_free(s.w);
}

static void test_a_dead_standby_stalls_commits_briefly(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    cluster_power_off(s.w, s.standby);
    world_pass(s.w, 10 * KITH_SEC);
    assert_true(is_committing(s.w));
    assert_in_range(sync_model_counts(s.w)->longest_stall_us, KITH_SEC, 6 * KITH_SEC);
    assert_false(is_protected(s.w));
    assert_true(mentions(get_info(s.w)->problem, "unprotected"));
    assert_int_equal(sync_model_counts(s.w)->checks, 1); /* for a gate that was written back */
    expect_protection(s.w, 110 * KITH_SEC);
    cluster_free(s.w);
}

static void test_a_session_outlives_restarts_of_both_daemons(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    for (int k = 0; k < 2; k++) {
        world_crash(s.w, k ? s.home : s.standby);
        world_pass(s.w, 500 * KITH_MS);
        world_restart(s.w, k ? s.home : s.standby);
        world_pass(s.w, 20 * KITH_SEC);
    }
    assert_true(is_protected(s.w) && is_home(&s, s.home));
    assert_int_equal(sync_model_counts(s.w)->sessions, 0);
    cluster_free(s.w);
}

static void lose_both(struct scene *s)
{
    cluster_power_off(s->w, s->standby);
    cluster_power_off(s->w, s->home);
    world_pass(s->w, 2 * KITH_SEC);
    world_restart(s->w, s->standby);
    world_pass(s->w, 2 * KITH_MIN);
}

static void test_a_rebooted_standby_waits_for_the_home(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    lose_both(&s);
    assert_true(is_home(&s, s.home));
    assert_true(mentions(get_info(s.w)->problem, "rebooted"));
    world_restart(s.w, s.home);
    expect_protection(s.w, KITH_MIN);
    cluster_free(s.w);
}

static void test_only_force_promotes_a_copy_that_lacks_commits(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    lose_both(&s);
    request_promotion(&s, /* force= */ false);
    world_pass(s.w, 20 * KITH_SEC);
    assert_true(is_home(&s, s.home));
    sync_model_forget_commits(s.w);
    request_promotion(&s, /* force= */ true);
    expect_protection(s.w, KITH_MIN);
    assert_true(is_home(&s, s.standby));
    assert_int_equal(get_info(s.w)->lost_writes_n, 1);
    cluster_free(s.w);
}

/* The chosen standby reboots before it takes over. The home returns, and records that it is alone. */
static void test_a_promotion_without_force_ends_with_the_protection(void **state)
{
    (void)state;
    struct scene s = begin_protected("ab", 1);

    pool_disks_settings(s.w)->stalled_steps = 1u << SYNC_STEP_SEAL;
    cluster_isolate(s.w, s.home);
    world_pass(s.w, 15 * KITH_SEC);
    request_promotion(&s, /* force= */ false);
    world_pass(s.w, 2 * KITH_SEC);
    assert_false(ulid_is_zero(&get_volume(s.w)->pool.promote));
    cluster_power_off(s.w, s.standby);
    pool_disks_settings(s.w)->stalled_steps = 0;
    world_pass(s.w, KITH_MIN);
    cluster_heal(s.w);
    world_restart(s.w, s.standby);
    /* No standby may ever see the request together with a record that permits a loss. */
    world_until(s.w, ulid_is_zero(&get_volume(s.w)->pool.sync.standby), KITH_MIN);
    assert_true(ulid_is_zero(&get_volume(s.w)->pool.promote));
    expect_protection(s.w, KITH_MIN);
    assert_true(is_home(&s, s.home));
    cluster_free(s.w);
}

static void test_only_force_undoes_a_restore(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    s.run.has_backups = true;
    apply(&s.run);
    world_pass(s.w, 40 * KITH_SEC);
    assert_true(backup_model_request_restore(s.w, s.home, "db"));
    world_until(s.w, backup_model_count_restores(s.w), KITH_MIN);
    cluster_power_off(s.w, s.home);
    world_pass(s.w, 20 * KITH_SEC);
    request_promotion(&s, /* force= */ false);
    world_pass(s.w, 20 * KITH_SEC);
    assert_true(is_home(&s, s.home) && world_refused(s.w, "the last restore"));
    cluster_free(s.w);
}

static void test_a_stopped_database_stays_protected(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    world_change(s.w, 0, COMMAND_KIND_STOP, "db", /* count= */ 0, /* cascade= */ false);
    world_pass(s.w, 10 * KITH_SEC);
    cluster_power_off(s.w, s.standby);
    world_restart(s.w, s.standby);
    world_pass(s.w, 20 * KITH_SEC);
    assert_int_equal(world_running(s.w, "db"), 0);
    assert_true(is_protected(s.w));
    cluster_free(s.w);
}

/* It may run a server of its own. */
static void test_a_one_off_container_starts_after_the_protection_at_rest_has_ended(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);
    struct service_spec spec = cluster_spec(s.w, "once", "a", 0, /* manual= */ false);

    spec.count = 0;
    spec.job.kind = JOB_KIND_MANUAL;
    spec.on_exit = ON_EXIT_NEVER;
    spec.container.attached = true;
    world_change(s.w, 0, COMMAND_KIND_STOP, "db", /* count= */ 0, /* cascade= */ false);
    world_pass(s.w, 20 * KITH_SEC);
    assert_true(is_protected(s.w));
    pool_disks_settings(s.w)->stalled_steps = 1u << SYNC_STEP_PROBE;
    world_apply(s.w, 0, &spec, 1);
    assert_true(world_done(s.w));
    assert_non_null(world_question(s.w, 0, WIRE_RUN_JOB, &(struct run_job){spec.name}));
    world_pass(s.w, 2 * KITH_SEC);
    assert_int_equal(world_running(s.w, "once"), 0);
    pool_disks_settings(s.w)->stalled_steps = 0;
    world_until(s.w, world_running(s.w, "once"), KITH_MIN);
    assert_false(is_protected(s.w));
    cluster_free(s.w);
}

static void test_a_single_host_needs_no_decision_and_has_no_problem(void **state)
{
    (void)state;
    struct run r = begin_run(1, "a", 0);

    apply(&r);
    world_pass(r.w, 20 * KITH_SEC);
    assert_true(is_committing(r.w));
    assert_null(get_info(r.w)->sync);
    assert_int_equal(get_info(r.w)->problem.len, 0);
    cluster_free(r.w);
}

/* ---- random faults ---- */

static unsigned draw(struct run *r, unsigned below)
{
    return (unsigned)rng_below(&r->rng, below);
}

static void heal(struct run *r)
{
    cluster_heal(r->w);
    for (unsigned k = 0; k < r->w->nodes_n; k++) {
        pool_disks_settings(r->w)->faults[k] = DISK_WORKS;
        pool_disks_settings(r->w)->is_full[k] = false;
        if (!r->w->nodes[k].up)
            world_restart(r->w, k);
    }
}

/* Most faults hit the home or a standby. */
static unsigned choose_host(struct run *r)
{
    unsigned any = draw(r, r->w->nodes_n), role = draw(r, 5);
    const struct volume *v = r->w->nodes[any].up ? cluster_volume(r->w, any, "aa") : NULL;

    if (v && role < 2)
        return cluster_index(r->w, &v->home);
    return v && role < 4 && v->pool.standbys_n ? cluster_index(r->w, v->pool.standbys) : any;
}

static void shut_down(struct run *r, unsigned host)
{
    struct node *n = &r->w->nodes[host];
    struct turn t = world_begin(n);

    control_leave(n->control, &t);
    world_finish(n, &t);
    for (unsigned left = draw(r, 200); left > 0 && !control_is_idle(n->control); left--)
        world_pass(r->w, 100 * KITH_MS);
    cluster_power_off(r->w, host);
}

static void operate(struct run *r, unsigned host)
{
    struct world *w = r->w;
    unsigned action = draw(r, r->has_backups ? 7 : 5);

    world_say(w, "ACTION %u@%s", action, w->nodes[host].name);
    if (action == 0)
        shut_down(r, host);
    else if (action == 1)
        cluster_ask(w, host, VOLUME_ACTION_MOVE, "aa", w->nodes[draw(r, w->nodes_n)].name);
    else if (action == 2)
        cluster_ask(w, host, VOLUME_ACTION_PROMOTE, "aa", "");
    else if (action == 5)
        (void)backup_model_request_backup(w, host, "db");
    else if (action == 6)
        (void)backup_model_request_restore(w, host, "db");
    if ((action != 3 && action != 4) || !w->nodes[0].up)
        return;
    r->restarts += action == 3;
    r->copies = action == 3 ? r->copies : 1 + draw(r, 2);
    apply(r);
}

static void disturb(struct run *r)
{
    struct world *w = r->w;
    unsigned host = choose_host(r), other = draw(r, w->nodes_n), fault = draw(r, 20);

    world_say(w, "FAULT %u@%s", fault, w->nodes[host].name);
    if (!w->nodes[host].up || fault == 0)
        world_restart(w, host);
    else if (fault <= 4)
        cluster_power_off(w, host);
    else if (fault == 5)
        world_crash(w, host);
    else if (fault == 6)
        cluster_isolate(w, host);
    else if (fault == 7)
        w->nodes[host].cut_from[other] = w->nodes[other].cut_from[host] = other != host;
    else if (fault == 8)
        pool_disks_settings(w)->faults[host] = draw(r, 2) ? DISK_HANGS : DISK_FAILS;
    else if (fault == 9)
        world_pause(w, host, (1 + draw(r, 20)) * KITH_SEC);
    else if (fault <= 13)
        operate(r, host);
    else
        heal(r);
    if (fault == 4 && !w->nodes[host].up)
        world_restart(w, host);
}

static uint64_t count_progress(const struct world *w)
{
    uint64_t progress = pool_disks_counts(w).tasks;

    for (unsigned k = 0; k < w->nodes_n; k++)
        progress += w->nodes[k].up ? w->nodes[k].control->context.catalog.volumes.sequence : 0;
    return progress;
}

/* Often until just after a step has begun or a decision has arrived, which few random times would hit. */
static void wait_randomly(struct run *r)
{
    struct world *w = r->w;
    kith_time until_us = w->now_us + 20 * KITH_SEC;

    if (draw(r, 2)) {
        world_pass(w, draw(r, 25000) * KITH_MS);
        return;
    }
    for (unsigned steps = draw(r, 12); steps > 0; steps--) {
        for (uint64_t before = count_progress(w);
             count_progress(w) == before && w->now_us < until_us;)
            world_step(w);
    }
    world_pass(w, draw(r, draw(r, 2) ? 8 : 400) * KITH_MS);
}

/* Returns the number of failovers that have merged WAL. */
static uint32_t run_seed(uint64_t seed)
{
    struct run r = begin_run(3 + (seed % 4 == 0), seed % 3 ? "a" : "ab", 1 + (seed % 5 == 0));

    rng_seed(&r.rng, seed);
    r.has_backups = seed % 7 < 2;
    pool_disks_settings(r.w)->slowdown = 1 + draw(&r, 2) * draw(&r, 6);
    for (unsigned k = 0; seed % 11 == 0 && k < r.w->nodes_n; k++)
        pool_disks_settings(r.w)->pause_ms[k] = 50;
    apply(&r);
    world_pass(r.w, draw(&r, 4) ? 15 * KITH_SEC : 50 * KITH_MS);
    for (unsigned k = 0; k < FAULTS; k++) {
        wait_randomly(&r);
        disturb(&r);
    }
    heal(&r);
    world_pass(r.w, 10 * KITH_SEC);
    apply(&r);
    /* A conversion stops the database, so a failed one is repeated only after a long time. */
    bool is_delayed = get_volume(r.w) && get_volume(r.w)->conversion_failed;
    bool has_recovered = await_protection(r.w, 6 * KITH_MIN + is_delayed * CONVERT_RETRY_SWITCH);
    uint32_t merges = sync_model_counts(r.w)->merges;

    if (!has_recovered || world_logged(r.w, "WRONG", 0)) {
        world_complain(r.w, has_recovered ? "no rule is broken" : "it commits, and is protected");
        fail_msg("KITH_SEED=%llu KITH_SEEDS=1", (unsigned long long)seed);
    }
    cluster_free(r.w);
    return merges;
}

static void test_no_acknowledged_commit_is_lost(void **state)
{
    (void)state;
    const char *seeds = getenv("KITH_SEEDS"), *from = getenv("KITH_SEED");
    uint64_t first = from ? strtoull(from, NULL, 10) : 1, merges = 0;

    for (uint64_t k = 0; k < (seeds ? strtoull(seeds, NULL, 10) : SEEDS); k++)
        merges += run_seed(first + k);
    print_message("%llu failovers with received WAL\n", (unsigned long long)merges);
    assert_true(seeds || merges);
}

/* ---- the checker itself: each schedule is safe, but not without the step that it depends on ---- */

#ifdef KITH_PLANT
int kith_plant;

static void crash_server(struct scene *s)
{
    struct node *n = &s->w->nodes[s->home];

    assert_true(n->processes->running);
    shell_exit(n, n->processes, -9);
}

static void lose_home(struct scene *s)
{
    cluster_power_off(s->w, s->home);
}

static void lose_home_while_alone(struct scene *s)
{
    cluster_power_off(s->w, s->standby);
    world_pass(s->w, 8 * KITH_SEC);
    cluster_power_off(s->w, s->home);
    world_restart(s->w, s->standby);
}

static void cut_home_off(struct scene *s)
{
    cluster_isolate(s->w, s->home);
}

/* The server restarts within the lease of a home that has just been cut off. */
static void restart_server_alone(struct scene *s)
{
    cluster_isolate(s->w, s->home);
    crash_server(s);
}

static void lose_home_when_recorded(struct scene *s)
{
    struct ulid before = get_volume(s->w)->pool.sync.id;

    pool_disks_settings(s->w)->slowdown = 4;
    crash_server(s);
    world_until(s->w,
                !ulid_equal(&get_volume(s->w)->pool.sync.id, &before) &&
                    !ulid_is_zero(&get_volume(s->w)->pool.sync.standby) &&
                    sync_model_counts(s->w)->sessions,
                KITH_MIN);
    world_pass(s->w, 300 * KITH_MS);
    cluster_power_off(s->w, s->home);
}

static void lose_home_without_new_snapshot(struct scene *s)
{
    world_change(s->w, 0, COMMAND_KIND_STOP, "db", /* count= */ 0, /* cascade= */ false);
    world_pass(s->w, 10 * KITH_SEC);
    pool_disks_settings(s->w)->failing[s->home] = POOL_TASK_BIT(POOL_TASK_SNAPSHOT);
    world_change(s->w, 0, COMMAND_KIND_START, "db", /* count= */ 0, /* cascade= */ false);
    world_pass(s->w, 15 * KITH_SEC);
    cluster_power_off(s->w, s->home);
}

/* The standby has no time to notice its reboot by other means. */
static void lose_both_quietly(struct scene *s)
{
    pool_disks_settings(s->w)->stalled_steps = 1u << SYNC_STEP_RECEIVE;
    lose_both(s);
}

static bool loses_commits(enum kith_plant fault, void (*schedule)(struct scene *s))
{
    struct scene s = begin_protected("a", 1);

    kith_plant = (int)fault;
    schedule(&s);
    world_pass(s.w, 90 * KITH_SEC);
    bool lost = world_logged(s.w, "WRONG an acknowledged commit is lost", 0);

    kith_plant = PLANT_NONE;
    world_free(s.w);
    return lost;
}

static void test_planted_faults_lose_commits(void **state)
{
    (void)state;
    static const struct {
        enum kith_plant fault;
        void (*schedule)(struct scene *s);
    } controls[] = {{PLANT_SYNC_SNAPSHOT_ONLY, lose_home},
                    {PLANT_SYNC_RECORD_IGNORED, lose_home_while_alone},
                    {PLANT_SYNC_ALONE_UNDECIDED, cut_home_off},
                    {PLANT_SYNC_START_UNDECIDED, restart_server_alone},
                    {PLANT_SYNC_NO_BARRIER, lose_home_when_recorded},
                    {PLANT_SYNC_OLD_SNAPSHOT, lose_home_without_new_snapshot},
                    {PLANT_SYNC_NO_SEAL, lose_both_quietly}};

    for (size_t k = 0; k < sizeof(controls) / sizeof(*controls); k++) {
        if (loses_commits(PLANT_NONE, controls[k].schedule))
            fail_msg("schedule %zu loses commits", k);
        if (!loses_commits(controls[k].fault, controls[k].schedule))
            fail_msg("planted fault %zu is not caught", k);
    }
}

static void test_without_the_probe_a_failed_disk_prevents_the_failover(void **state)
{
    (void)state;
    struct scene s = begin_protected("a", 1);

    kith_plant = PLANT_SYNC_NO_PROBE;
    pool_disks_settings(s.w)->faults[s.home] = DISK_FAILS;
    world_pass(s.w, KITH_MIN);
    kith_plant = PLANT_NONE;
    assert_true(is_home(&s, s.home) && !is_committing(s.w));
    cluster_free(s.w);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_standby_takes_over_with_every_commit),
        cmocka_unit_test(test_a_previous_home_retains_nothing_and_ends_no_session),
        cmocka_unit_test(test_an_asynchronous_volume_makes_the_standby_wait),
        cmocka_unit_test(test_a_dead_standby_stalls_commits_briefly),
        cmocka_unit_test(test_a_session_outlives_restarts_of_both_daemons),
        cmocka_unit_test(test_a_rebooted_standby_waits_for_the_home),
        cmocka_unit_test(test_only_force_promotes_a_copy_that_lacks_commits),
        cmocka_unit_test(test_a_promotion_without_force_ends_with_the_protection),
        cmocka_unit_test(test_only_force_undoes_a_restore),
        cmocka_unit_test(test_a_stopped_database_stays_protected),
        cmocka_unit_test(test_a_one_off_container_starts_after_the_protection_at_rest_has_ended),
        cmocka_unit_test(test_a_single_host_needs_no_decision_and_has_no_problem),
#ifdef KITH_PLANT
        cmocka_unit_test(test_planted_faults_lose_commits),
        cmocka_unit_test(test_without_the_probe_a_failed_disk_prevents_the_failover),
#endif
        cmocka_unit_test(test_no_acknowledged_commit_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
