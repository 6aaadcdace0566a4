/* Each run of a job executes once, despite coordinator changes, crashes and partitions. */
#include "world.h"

#include "core/control/host/host.h"
#include "core/control/host/local_job.h"
#include "core/control/placement/job_runs.h"
#include "core/control/placement/scheduler.h"
#include "core/control/services/run_grants.h"
#include "core/control/services/schedule.h"
#include "lib/calendar/civil.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

static struct service_spec job(struct job_spec says)
{
    struct service_spec spec = world_spec("redis", 0, NULL);

    spec.check = (struct check_spec){0};
    spec.on_exit = ON_EXIT_NEVER;
    spec.job = says;
    return spec;
}

static struct service_spec every(uint64_t ms)
{
    return job((struct job_spec){.kind = JOB_KIND_EVERY, .interval_ms = ms});
}

static unsigned starts(struct world *w)
{
    unsigned count = 0;

    for (size_t at = 0; (at = world_logged(w, "start redis 0", at)) != 0;)
        count++;
    return count;
}

static void heal(struct world *w)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_revive(w, k);
    for (unsigned k = 1; k < w->nodes_n; k++)
        world_heal(w, 0, k);
}

static void test_job_runs_on_schedule(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(10000);

    world_trait(w, "redis", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, 9 * KITH_SEC);
    assert_int_equal(starts(w), 0);
    world_pass(w, 60 * KITH_SEC);
    assert_int_equal(starts(w), 6);
    world_pass(w, 3 * KITH_MIN);
    assert_int_equal(starts(w), 24);
    /* what is kept of it */
    assert_in_range(world_service(w, 0, "redis")->instances.count, LOCAL_JOB_HISTORY_MAX,
                    3 * LOCAL_JOB_HISTORY_MAX);
    assert_true(world_agree(w));

    world_change(w, 0, COMMAND_KIND_STOP, "redis", 0, false);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w), 24);
    world_change(w, 0, COMMAND_KIND_START, "redis", 0,
                 false); /* what was due meanwhile was not missed */
    world_pass(w, 5 * KITH_SEC);
    unsigned before = starts(w);

    assert_in_range(before, 24, 25);
    world_change(w, 0, COMMAND_KIND_SCALE, "redis", 3, false);
    assert_true(world_refused(w, "it is a job"));
    world_change(w, 0, COMMAND_KIND_RM, "redis", 0, false);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w), before);
    assert_null(world_service(w, 0, "redis"));
    world_free(w);
}

static void test_runs_do_not_overlap(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(10000);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 11 * KITH_SEC);
    world_pass(w, 35 * KITH_SEC);
    assert_int_equal(starts(w), 1);
    struct node *n = &w->nodes[world_host_of(w, "redis")];

    shell_exit(n, n->processes, 3);
    world_pass(w, 2 * KITH_SEC); /* what was due meanwhile is passed over */
    assert_int_equal(starts(w), 1);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(starts(w), 2);
    world_free(w);
}

static void test_overlapping_run_can_wait_for_the_previous_one(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(10000);

    spec.job.overlap = OVERLAP_QUEUE;
    spec.job.missed = MISSED_RUN_POLICY_SKIP;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 11 * KITH_SEC);
    world_pass(w, 95 * KITH_SEC);
    assert_int_equal(starts(w), 1);
    struct node *n = &w->nodes[world_host_of(w, "redis")];

    shell_exit(n, n->processes, 3);
    world_pass(w, 2 * KITH_SEC); /* one run for nine times */
    assert_int_equal(starts(w), 2);
    world_free(w);
}

/* Three hosts are full until a service is scaled down by one. */
static void test_pending_jobs_get_capacity_in_turn(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    static const char *const names[] = {"late", "early", "first"};
    struct service_spec web = world_spec("web", 3, NULL), one;

    web.resources.cpu_millis = 2000;
    world_apply(w, 0, &web, 1);
    world_until(w, world_healthy(w, 0, "web") == 3, 10 * KITH_SEC);
    for (unsigned k = 0; k < 3; k++) {
        one =
            job((struct job_spec){.kind = JOB_KIND_EVERY, .interval_ms = k == 1 ? 200000 : 300000});
        one.name = bytes_str(names[k]);
        one.resources.cpu_millis = 2000;
        one.priority = k == 2;
        world_apply(w, 0, &one, 1);
        assert_true(world_done(w));
    }
    world_pass(w, 302 * KITH_SEC); /* all are due */
    world_change(w, 0, COMMAND_KIND_SCALE, "web", 2, false);
    for (int k = 2; k >= 0; k--) {
        char line[32];

        snprintf(line, sizeof(line), "start %s", names[k]);
        world_until(w, world_logged(w, line, 0), 30 * KITH_SEC);
        assert_int_equal(world_running(w, names[0]) + world_running(w, names[1]) +
                             world_running(w, names[2]),
                         1);
        for (unsigned n = 0; n < 3; n++) {
            struct process *p = w->nodes[n].processes;

            for (; p; p = p->next) {
                if (strcmp(p->service, names[k]) == 0)
                    shell_exit(&w->nodes[n], p, 0);
            }
        }
    }
    world_free(w);
}

static void test_run_is_stopped_at_its_timeout(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = every(60000);

    spec.job.timeout_ms = 20000;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 61 * KITH_SEC);
    world_pass(w, 19 * KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 1);
    world_pass(w, 3 * KITH_SEC);
    assert_int_equal(world_running(w, "redis"), 0);
    const struct instance_row *says =
        world_says(w, service_first_instance(world_service(w, 0, "redis")));

    assert_true(says->done);
    assert_int_equal(says->exit_status, -15);
    assert_true(bytes_equal_str(says->reason, "took too long: killed by signal 15"));
    world_pass(w, 40 * KITH_SEC); /* and the next one begins at its time */
    assert_int_equal(starts(w), 2);
    world_free(w);
}

static void test_run_survives_coordinator_loss_at_its_start_time(void **state)
{
    (void)state;

    for (unsigned late_ms = 0; late_ms < 60; late_ms += 2) {
        struct world *w = world_new(3);
        struct service_spec spec = every(10000);
        struct ulid who;

        world_trait(w, "redis", TRAIT_FINISHES);
        world_apply(w, 0, &spec, 1);
        world_pass(w, 10 * KITH_SEC - 30 * KITH_MS + late_ms * KITH_MS);
        assert_true(coordinator_find(&w->nodes[0].control->context.catalog,
                                     &world_service(w, 0, "redis")->id, &who));
        for (unsigned k = 0; k < 3; k++) {
            if (ulid_equal(&w->nodes[k].id, &who))
                world_power_off(w, k);
        }
        world_pass(w, 9 * KITH_SEC);
        if (starts(w) != 1)
            fail_msg("%u runs when the coordinator dies %u ms after the time", starts(w), late_ms);
        world_free(w);
    }
}

static void test_partition_duplicates_no_run(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(10000);

    world_trait(w, "redis", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 5 * KITH_SEC);
    world_split(w, 1); /* one of three is alone */
    world_pass(w, 60 * KITH_SEC);
    assert_int_equal(starts(w), 6);
    assert_false(world_logged(w, "start redis 0@a", 0));
    heal(w);
    world_pass(w, 30 * KITH_SEC);
    assert_int_equal(starts(w), 9);
    world_free(w);
}

/* Two coordinators placed one run, and the winning placement names the host that was not granted it. */
static void test_host_without_the_grant_does_not_start_the_run(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(10000);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 11 * KITH_SEC);
    unsigned runs = world_host_of(w, "redis"), other = (runs + 1) % 3;
    struct context *c = &w->nodes[other].control->context;
    const struct service *s = world_service(w, other, "redis");
    struct slot slot = slot_ordinal(0);
    struct placement_row row = {.node = w->nodes[other].id,
                                .instance = *instance_id(service_first_instance(s)),
                                .scheduled_ms = 1};
    struct turn t = world_begin(&w->nodes[other]);

    assert_true(scheduler_write_placement(c, &t, s, &slot, &row));
    world_finish(&w->nodes[other], &t);
    world_pass(w, 5 * KITH_SEC);
    assert_int_equal(starts(w), 1);
    assert_int_equal(world_running(w, "redis"), 1);
    assert_true(ulid_equal(&catalog_placement(world_service(w, 0, "redis"), &slot)->row.node,
                           &w->nodes[runs].id));
    world_free(w);
}

/* Nobody has a majority from before its time until 100 s after it. */
static unsigned runs_after_a_pause(enum missed_run_policy missed)
{
    struct world *w = world_new(2);
    struct service_spec spec = every(300000);

    spec.job.missed = missed;
    world_trait(w, "redis", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 5 * KITH_SEC);
    world_split(w, 1);
    world_pass(w, 395 * KITH_SEC);
    assert_int_equal(starts(w), 0);
    heal(w);
    world_pass(w, 30 * KITH_SEC);
    unsigned n = starts(w);

    world_free(w);
    return n;
}

static void test_missed_runs_are_caught_up_once_or_skipped(void **state)
{
    (void)state;
    assert_int_equal(runs_after_a_pause(MISSED_RUN_POLICY_ONCE), 1);
    assert_int_equal(runs_after_a_pause(MISSED_RUN_POLICY_SKIP), 0);
}

static void test_schedule_follows_its_time_zone(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_CRON,
                                                     .cron = bytes_str("30 2 * * *"),
                                                     .zone = bytes_str("Europe/Berlin")});
    int64_t change_s = civil_to_days((struct civil){2027, 10, 31}) * CIVIL_DAY + 3600;

    w->now_us = (change_s - 7200) * KITH_SEC; /* 2:30 comes twice in this night */
    world_trait(w, "redis", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 89 * KITH_MIN);
    assert_int_equal(starts(w), 0);
    world_pass(w, 2 * KITH_MIN);
    assert_int_equal(starts(w), 1);
    world_pass(w, 23 * KITH_HOUR);
    assert_int_equal(starts(w), 1);
    world_pass(w, 2 * KITH_HOUR);
    assert_int_equal(starts(w), 2);
    world_free(w);
}

static void test_job_runs_once_per_version(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec specs[2] = {job((struct job_spec){.kind = JOB_KIND_ONCE}),
                                    world_spec("api", 1, "redis")};

    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, specs, 2);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w), 1);
    assert_int_equal(world_running(w, "api"), 0); /* it did not end well */
    world_trait(w, "redis", TRAIT_FINISHES);
    specs[0].min_up_ms = 1234;
    world_apply(w, 0, specs, 1);
    world_until(w, world_healthy(w, 0, "api") == 1, 10 * KITH_SEC);
    world_power_off(w, 0);
    world_pass(w, 3 * KITH_MIN);
    assert_int_equal(starts(w), 2);
    world_free(w);
}

static void test_each_version_runs_after_the_clock_was_ahead(void **)
{
    struct world *w = world_new(3);
    struct node *n = &w->nodes[0];
    struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});
    struct ulid id;

    assert_int_equal(ulid_next(&n->ulids, &id, w->now_us + 1000 * KITH_HOUR, &n->rng), 0);
    world_trait(w, "redis", TRAIT_FINISHES);
    for (unsigned version = 1; version <= 3; version++) {
        spec.min_up_ms = version;
        world_apply(w, 0, &spec, 1); /* without an id, like the daemon's own commands */
        world_pass(w, KITH_MIN);
        assert_int_equal(starts(w), version);
    }
    world_free(w);
}

static void test_invalid_job_settings_are_rejected(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec spec = every(10000);

    spec.count = 2;
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "a job has no count"));
    spec = job((struct job_spec){.kind = JOB_KIND_CRON, .cron = bytes_str("0 25 * * *")});
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "the hour must be 0 to 23"));
    spec = job((struct job_spec){
        .kind = JOB_KIND_CRON, .cron = bytes_str("0 2 * * *"), .zone = bytes_str("../passwd")});
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "a time zone has a name such as Europe/Berlin"));
    world_free(w);
}

/* -- the row that says who has which -- */

static void test_claims(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct ulid service = {{7}}, a = {{1}}, b = {{2}};
    struct job_row row = {0};
    struct job_run run = {.id = run_grants_run_id(&service, 1000), .node = a, .scheduled_ms = 1000};

    assert_int_equal(ulid_ms(&run.id), 1000);
    assert_true(run_grants_add(&row, &run, 5000, &mem));
    assert_false(run_grants_add(&row, &run, 5000, &mem)); /* it has it */
    run.node = b;
    assert_false(run_grants_add(&row, &run, 5000, &mem));
    run.previous_node = a; /* who will not start it */
    assert_true(run_grants_add(&row, &run, 5000, &mem));
    assert_true(ulid_equal(&run_grants_find(&row, &run.id)->node, &b));
    for (int64_t ms = 2000; ms <= 2000 + 1000 * RUN_GRANTS_MAX; ms += 1000) {
        run =
            (struct job_run){.id = run_grants_run_id(&service, ms), .node = a, .scheduled_ms = ms};
        assert_true(run_grants_add(&row, &run, INT64_MAX, &mem));
    }
    assert_int_equal(row.runs_n, RUN_GRANTS_MAX);
    run =
        (struct job_run){.id = run_grants_run_id(&service, 1000), .node = a, .scheduled_ms = 1000};
    assert_null(run_grants_find(&row, &run.id));
    assert_false(run_grants_add(&row, &run, INT64_MAX, &mem)); /* nobody knows whether it ran */
    arena_deinit(&mem);
}

static const struct job_info *last_run(struct world *w)
{
    const struct job_list *all = world_question(w, 0, WIRE_GET_JOBS, &(struct get_jobs){0});

    return all->jobs;
}

static void test_a_run_that_no_host_can_start_has_failed(void **state)
{
    (void)state;
    for (unsigned hosts = 1; hosts <= 3; hosts += 2) {
        struct world *w = world_new(hosts);
        struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});

        for (unsigned k = 0; k < hosts; k++)
            w->nodes[k].full = true;
        world_apply(w, 0, &spec, 1);
        world_pass(w, 45 * KITH_SEC);
        assert_int_not_equal(last_run(w)->ended_ms, 0);
        assert_int_equal(last_run(w)->exit_status, 127);
        world_free(w);
    }
}

static void test_a_run_is_handed_on_until_a_host_can_start_it(void **state)
{
    (void)state;
    for (unsigned able = 0; able < 3; able++) {
        struct world *w = world_new(3);
        struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});

        for (unsigned k = 0; k < 3; k++)
            w->nodes[k].full = k != able;
        world_trait(w, "redis", TRAIT_FINISHES);
        world_apply(w, 0, &spec, 1);
        world_pass(w, 9 * KITH_SEC);
        assert_int_equal(starts(w), 1);
        assert_int_equal(world_service(w, 0, "redis")->instances.count, 1);
        world_free(w);
    }
}

static void test_job_waits_for_its_data_until_overridden(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(10000);
    struct ulid holder;

    spec.data = DATA_KIND_PERSISTENT;
    world_trait(w, "redis", TRAIT_FINISHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 15 * KITH_SEC);
    unsigned lost = 0;

    while (!ulid_equal(&w->nodes[lost].id, &last_run(w)->node))
        lost++;
    unsigned left = (lost + 1) % 3;

    world_power_off(w, lost);
    world_pass(w, KITH_MIN);
    assert_int_equal(starts(w), 1);
    assert_true(job_runs_is_waiting_for_data(&w->nodes[left].control->context.catalog,
                                             world_service(w, left, "redis"), &holder));
    assert_non_null(world_question(
        w, left, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_MOVE, .service = spec.name, .empty = true}));
    world_pass(w, KITH_MIN);
    assert_in_range(starts(w), 6, 8);
    world_free(w);
}

static void test_a_service_that_runs_does_not_become_a_job(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("redis", 2, NULL);

    world_apply(w, 0, &spec, 1);
    world_pass(w, KITH_SEC);
    spec = every(10000);
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "cannot become a job"));
    world_free(w);
}

static void test_a_run_without_tries_left_stays_on_record(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});

    spec.on_exit = ON_EXIT_ON_FAILURE;
    spec.restart.max = 2;
    world_trait(w, "redis", TRAIT_CRASHES);
    world_apply(w, 0, &spec, 1);
    world_pass(w, 10 * KITH_MIN);
    assert_int_equal(starts(w), 3);
    assert_int_not_equal(last_run(w)->ended_ms, 0);
    assert_int_equal(last_run(w)->exit_status, 7);
    world_free(w);
}

static void test_with_quorum_runs_never_overlap(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = every(2000);

    spec.partition = PARTITION_QUORUM;
    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 5 * KITH_SEC);
    unsigned host = world_host_of(w, "redis");

    world_pass(w, KITH_MIN); /* its lease is renewed */
    assert_int_equal(starts(w), 1);
    world_isolate(w, host);
    for (int i = 0; i < 900; i++) {
        world_pass(w, 100 * KITH_MS);
        assert_in_range(world_running(w, "redis"), 0, 1);
    }
    assert_int_equal(starts(w), 2);
    assert_int_equal(world_running_on(w, host, "redis"), 0);
    world_free(w);
}

/* Each host places the runs on itself. When the partition heals one placement wins, and often another host's claim. */
static void test_a_run_is_started_when_claim_and_placement_cross(void **state)
{
    (void)state;
    for (kith_time gap_us = 0; gap_us < 300 * KITH_MS; gap_us += 13 * KITH_MS) {
        struct world *w = world_new(3);
        struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});

        world_trait(w, "redis", TRAIT_FINISHES);
        world_apply(w, 0, &spec, 1);
        world_pass(w, LATENCY);
        world_isolate(w, 0);
        world_cut(w, 1, 2);
        world_pass(w, 40 * KITH_SEC + gap_us);
        assert_int_equal(starts(w), 0);
        w->nodes[0].cut_from[1] = w->nodes[1].cut_from[0] = false;
        world_heal(w, 1, 2);
        heal(w);
        world_pass(w, 2 * KITH_MIN);
        assert_int_equal(starts(w), 1);
        world_free(w);
    }
}

/* The host drops its record of a run that its shutdown cut short. A stale coordinator then places the run there
 * again. */
static void test_a_run_is_not_repeated_by_a_host_that_lost_its_record(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});
    struct slot slot = slot_ordinal(0);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 5 * KITH_SEC);
    world_pass(w, KITH_SEC);
    unsigned host = world_host_of(w, "redis"), other = (host + 1) % 3;
    const struct placement_row *was =
        &catalog_placement(world_service(w, other, "redis"), &slot)->row;
    struct placement_row row = {
        .node = was->node, .instance = was->instance, .scheduled_ms = was->scheduled_ms};

    world_shut_down(w, host);
    world_pass(w, KITH_SEC);
    world_restart(w, host);
    world_pass(w, 2 * HOST_RECORD_TTL);
    assert_null(
        catalog_instance(&w->nodes[host].control->context.catalog, &row.node, &row.instance));
    struct turn t = world_begin(&w->nodes[host]);

    assert_true(scheduler_write_placement(&w->nodes[host].control->context, &t,
                                          world_service(w, host, "redis"), &slot, &row));
    world_finish(&w->nodes[host], &t);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(starts(w), 1);
    assert_int_equal(world_events(w, host, "job-lost", "not repeated"), 1);
    world_free(w);
}

static void test_a_grant_passes_on_only_for_the_attempt_that_was_refused(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct job_row row = {0};
    struct job_run first = {.id = {{1}}, .node = {{1}}, .scheduled_ms = 1, .attempt = 7},
                   again = first;
    struct job_run other = {.id = {{1}},
                            .node = {{2}},
                            .scheduled_ms = 1,
                            .previous_node = {{1}},
                            .attempt = 99,
                            .previous_attempt = 7};

    again.previous_node = first.node;
    again.previous_attempt = again.attempt++;
    assert_true(run_grants_add(&row, &first, 1, &mem));
    assert_true(run_grants_add(&row, &again, 1, &mem));
    assert_false(run_grants_add(&row, &other, 1, &mem));
    other.previous_attempt = again.attempt;
    assert_true(run_grants_add(&row, &other, 1, &mem));
    arena_deinit(&mem);
}

static void test_the_instances_of_a_forgotten_host_leave_the_catalog(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec spec = job((struct job_spec){.kind = JOB_KIND_ONCE});

    world_apply(w, 0, &spec, 1);
    world_until(w, world_running(w, "redis") == 1, 5 * KITH_SEC);
    world_pass(w, KITH_SEC);
    unsigned host = world_host_of(w, "redis"), other = (host + 1) % 3;

    world_kill(w, host);
    world_forget(w, host, other);
    world_pass(w, KITH_SEC);
    assert_int_equal(world_service(w, other, "redis")->instances.count, 0);
    world_free(w);
}

static void test_jobs_recover_from_a_clock_that_was_ahead(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = every(10000);
    struct turn t = world_begin(&w->nodes[0]);
    int64_t now_ms = t.wall_us / KITH_MS, wrong_ms = now_ms + 2 * SCHEDULE_CORRECTION_MS;
    struct job_run run = {.id = {{1}}, .scheduled_ms = now_ms};
    struct schedule schedule;
    struct arena mem = {0};

    assert_false(run_grants_add(&(struct job_row){.floor_ms = now_ms + SCHEDULE_CORRECTION_MS},
                                &run, now_ms, &mem));
    assert_true(run_grants_add(&(struct job_row){.floor_ms = wrong_ms}, &run, now_ms, &mem));
    schedule_compute(&spec.job, NULL, /* first_ms= */ wrong_ms, now_ms, now_ms, &schedule);
    assert_int_equal(schedule.next_ms, now_ms + 10000);
    assert_true(job_runs_rank(t.state, &spec, wrong_ms) < job_runs_rank(t.state, &spec, now_ms));
    for (uint8_t witness = 1; witness <= 2; witness++) {
        assert_false(job_runs_is_premature(t.state, &spec, wrong_ms));
        state_add_clock_sample(t.state, &(struct ulid){{witness}}, now_ms);
    }
    assert_true(job_runs_is_premature(t.state, &spec, wrong_ms));
    world_finish(&w->nodes[0], &t);
    arena_deinit(&mem);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_jobs_recover_from_a_clock_that_was_ahead),
        cmocka_unit_test(test_claims),
        cmocka_unit_test(test_job_runs_on_schedule),
        cmocka_unit_test(test_a_run_that_no_host_can_start_has_failed),
        cmocka_unit_test(test_a_run_is_handed_on_until_a_host_can_start_it),
        cmocka_unit_test(test_job_waits_for_its_data_until_overridden),
        cmocka_unit_test(test_a_service_that_runs_does_not_become_a_job),
        cmocka_unit_test(test_a_run_without_tries_left_stays_on_record),
        cmocka_unit_test(test_runs_do_not_overlap),
        cmocka_unit_test(test_overlapping_run_can_wait_for_the_previous_one),
        cmocka_unit_test(test_pending_jobs_get_capacity_in_turn),
        cmocka_unit_test(test_run_is_stopped_at_its_timeout),
        cmocka_unit_test(test_run_survives_coordinator_loss_at_its_start_time),
        cmocka_unit_test(test_partition_duplicates_no_run),
        cmocka_unit_test(test_host_without_the_grant_does_not_start_the_run),
        cmocka_unit_test(test_missed_runs_are_caught_up_once_or_skipped),
        cmocka_unit_test(test_schedule_follows_its_time_zone),
        cmocka_unit_test(test_job_runs_once_per_version),
        cmocka_unit_test(test_each_version_runs_after_the_clock_was_ahead),
        cmocka_unit_test(test_invalid_job_settings_are_rejected),
        cmocka_unit_test(test_with_quorum_runs_never_overlap),
        cmocka_unit_test(test_a_run_is_started_when_claim_and_placement_cross),
        cmocka_unit_test(test_a_run_is_not_repeated_by_a_host_that_lost_its_record),
        cmocka_unit_test(test_a_grant_passes_on_only_for_the_attempt_that_was_refused),
        cmocka_unit_test(test_the_instances_of_a_forgotten_host_leave_the_catalog),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
