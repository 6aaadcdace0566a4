/* Restores, drills and clones, with a fault after each write of their row. No client takes part after the start. */
#include "backup_model.h"
#include "copy_cluster.h"
#include "core/control/operations/operation_rows.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#include "test.h"

#define SETTLE  (8 * KITH_SEC)
#define TIMEOUT (3 * KITH_MIN)

enum fault {
    FAULT_RESTART,      /* of the coordinator's daemon */
    FAULT_DEATH,        /* of the coordinator, which returns with its old row after the end */
    FAULT_PARTITION,    /* the same, but it keeps running */
    FAULT_HOME_RESTART, /* of the daemon that has the data */
    FAULT_CANCEL,
};

struct scene {
    struct world *w;
    struct service_spec specs[2];
    unsigned home, coordinator, observer; /* three different hosts */
    struct ulid id;
};

struct scenario {
    void (*start)(struct scene *s);
    void (*check)(struct scene *s, bool has_succeeded);
    unsigned hosts;
    bool has_snapshots;
};

static struct service_spec make_member(struct world *w, const char *name, bool has_snapshots)
{
    static const struct copies_spec snapshots = {.interval_ms = 10000, .snapshots = 2};
    struct service_spec spec = cluster_spec(w, name, "a", 0, /* manual= */ false);
    struct mount_spec *mount = arena_alloc(&w->kept, sizeof(*mount));

    *mount = *spec.container.mounts;
    mount->volume = bytes_str(arena_printf(&w->kept, "shop_%s", name));
    spec.container.mounts = mount;
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str(name)};
    spec.name = stack_full_name(&w->kept, spec.stack.name, spec.stack.service);
    spec.check = world_spec(name, 1, NULL).check;
    spec.check.kind = CHECK_KIND_EXEC;
    spec.check.argv = spec.argv;
    spec.check.argv_n = 1;
    spec.check.port = spec.check.path = (struct bytes){0};
    spec.copies = has_snapshots ? &snapshots : NULL;
    backup_model_enable(w, &spec, KITH_HOUR);
    return spec;
}

static const void *ask(struct scene *s, unsigned node, enum wire_kind kind, const void *request)
{
    const void *response = world_question(s->w, node, kind, request);

    if (!response)
        fail_msg("`%s` was refused: " BYTES_FMT, frame_kind_name(kind),
                 BYTES_ARG(buf_bytes(&s->w->reply)));
    return response;
}

static void choose_hosts(struct scene *s)
{
    struct world *w = s->w;

    s->home = world_host_of(w, "shop-db");
    while (s->coordinator == s->home || s->coordinator == world_host_of(w, "shop-files"))
        s->coordinator++;
    while (s->observer == s->home || s->observer == s->coordinator)
        s->observer++;
    /* New storage is not to be lost together with the coordinator. */
    ask(s, 0, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_DRAIN,
                         .node = bytes_str(w->nodes[s->coordinator].name)});
}

static struct scene set_up(unsigned hosts, bool has_snapshots)
{
    struct scene s = {.w = cluster_new(hosts), .id = {{1, 2, 3}}};

    pool_disks_settings(s.w)->allows_deletion = true;
    s.specs[0] = make_member(s.w, "db", has_snapshots);
    s.specs[1] = make_member(s.w, "files", has_snapshots);
    ask(&s, 0, WIRE_APPLY, &(struct apply){.specs = s.specs, .specs_n = 2});
    world_pass(s.w, 2 * SETTLE);
    choose_hosts(&s);
    return s;
}

static const struct operation_info *get_info(struct scene *s)
{
    const struct operation_list *found =
        ask(s, s->observer, WIRE_GET_OPERATIONS, &(struct get_operations){.id = s->id});

    assert_int_equal(found->operations_n, 1);
    return found->operations;
}

static bool has_ended(const struct scene *s)
{
    struct arena mem = {0};
    const struct operation_row *row =
        operation_rows_find(s->w->nodes[s->observer].state, &s->id, &mem);
    bool ended = row && !operation_is_open(row->state);

    arena_deinit(&mem);
    return ended;
}

static const struct operation_info *await_end(struct scene *s)
{
    for (kith_time waited = 0; !has_ended(s) && waited < TIMEOUT; waited += KITH_SEC)
        world_pass(s->w, KITH_SEC);
    if (!has_ended(s))
        fail_msg("it still waits: " BYTES_FMT "; " BYTES_FMT, BYTES_ARG(get_info(s)->waiting_for),
                 BYTES_ARG(get_info(s)->problem));
    return get_info(s);
}

static void assert_has(const struct scene *s, struct bytes text, const char *part)
{
    if (!strstr(arena_str(&s->w->kept, text), part))
        fail_msg("\"" BYTES_FMT "\" lacks \"%s\"", BYTES_ARG(text), part);
}

static uint64_t hash_row(const struct scene *s)
{
    struct row row = {0};

    (void)state_get_into(s->w->nodes[s->observer].state, TABLE_ID_OPERATION, ulid_bytes(&s->id),
                         &row);
    return row.hash;
}

/* Returns false if the operation ends first. */
static bool await_writes(struct scene *s, unsigned count)
{
    for (unsigned k = 0; k < count && !has_ended(s); k++) {
        uint64_t before = k ? hash_row(s) : 0;

        world_until(s->w, hash_row(s) != before, TIMEOUT);
    }
    return !has_ended(s);
}

static void inject_fault(struct scene *s, enum fault fault)
{
    unsigned victim = fault == FAULT_HOME_RESTART ? s->home : s->coordinator;

    if (fault == FAULT_DEATH) {
        cluster_power_off(s->w, victim);
    } else if (fault == FAULT_PARTITION) {
        cluster_isolate(s->w, victim);
    } else if (fault == FAULT_CANCEL) {
        ask(s, s->observer, WIRE_CANCEL_OPERATION, &(struct cancel_operation){s->id});
    } else {
        world_crash(s->w, victim);
        world_restart(s->w, victim);
    }
}

/* Each write gets the fault twice: at once, and after the request that follows it. Returns false after the last. */
static bool run_with_fault(const struct scenario *scenario, enum fault fault, unsigned moment)
{
    struct scene s = set_up(scenario->hosts, scenario->has_snapshots);

    scenario->start(&s);
    bool is_open = await_writes(&s, 1 + moment / 2);

    world_pass(s.w, moment % 2 ? 30 * KITH_MS : 0);
    if (is_open && !has_ended(&s))
        inject_fault(&s, fault);
    const struct operation_info *info = await_end(&s);

    if (info->error.len && fault != FAULT_CANCEL)
        fail_msg("fault %d at %u: " BYTES_FMT, fault, moment, BYTES_ARG(info->error));
    if (!s.w->nodes[s.coordinator].up)
        world_restart(s.w, s.coordinator);
    cluster_heal(s.w);
    world_pass(s.w, 2 * SETTLE);
    assert_int_equal(get_info(&s)->state, info->state);
    scenario->check(&s, !info->error.len);
    cluster_free(s.w);
    return is_open;
}

static void run_with_faults(struct scenario scenario, bool has_home)
{
    unsigned runs = 0;

    for (enum fault fault = FAULT_RESTART; fault <= FAULT_CANCEL; fault++) {
        for (unsigned moment = 0;
             (has_home || fault != FAULT_HOME_RESTART) && run_with_fault(&scenario, fault, moment);
             moment++)
            runs++;
    }
    print_message("%u runs with a fault\n", runs);
    assert_true(runs >= 40);
}

static uint32_t count_volumes(struct scene *s, const char *stack)
{
    const struct volume_list *all =
        ask(s, s->observer, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = bytes_str(stack)});

    return all->volumes_n;
}

static uint32_t count_running(const struct scene *s)
{
    return world_running(s->w, "shop-db") + world_running(s->w, "shop-files");
}

/* ---- restores ---- */

static void start_restore(struct scene *s)
{
    ask(s, s->coordinator, WIRE_START_RESTORE,
        &(struct start_restore){.id = s->id, .stack = bytes_str("shop")});
}

static void check_restore(struct scene *s, bool has_succeeded)
{
    uint32_t restores = backup_model_count_restores(s->w);

    assert_in_range(restores, has_succeeded ? 2 : 0, 2);
    if (restores == 1)
        assert_has(s, get_info(s)->remedy, "kith restore -p shop --all");
    assert_int_equal(count_running(s), 2);
}

static void a_stack_is_restored_exactly_once(void **state)
{
    (void)state;
    run_with_faults((struct scenario){start_restore, check_restore, .hosts = 3},
                    /* has_home= */ true);
}

static void start_recovery(struct scene *s)
{
    cluster_power_off(s->w, s->home);
    world_pass(s->w, SETTLE);
    assert_int_equal(count_running(s), 1);
    ask(s, s->coordinator, WIRE_START_RESTORE,
        &(struct start_restore){.id = s->id, .stack = bytes_str("shop"), .lost = true});
}

static void check_recovery(struct scene *s, bool has_succeeded)
{
    uint32_t restores = backup_model_count_restores(s->w);

    assert_in_range(restores, has_succeeded, 1);
    assert_in_range(world_running(s->w, "shop-db"), has_succeeded, restores);
}

static void lost_data_are_restored_before_anything_starts(void **state)
{
    (void)state;
    run_with_faults((struct scenario){start_recovery, check_recovery, .hosts = 5},
                    /* has_home= */ false);
}

/* Otherwise the status advises adding `backup` until the next one. */
static void a_recovered_volume_has_its_backup(void **state)
{
    (void)state;
    struct scene s = set_up(5, /* has_snapshots= */ false);
    int64_t saved_ms = cluster_info(s.w, s.observer, "shop_db")->backup_ms;

    assert_true(saved_ms > 0);
    start_recovery(&s);
    assert_int_equal(await_end(&s)->error.len, 0);
    assert_int_equal(cluster_info(s.w, s.observer, "shop_db")->backup_ms, saved_ms);
    cluster_free(s.w);
}

static void a_recovery_without_a_majority_is_refused(void **state)
{
    (void)state;
    struct scene s = set_up(3, /* has_snapshots= */ false);

    cluster_power_off(s.w, s.home);
    cluster_power_off(s.w, s.observer);
    world_pass(s.w, 4 * SETTLE);
    assert_null(world_question(
        s.w, s.coordinator, WIRE_START_RESTORE,
        &(struct start_restore){.id = s.id, .stack = bytes_str("shop"), .lost = true}));
    assert_true(world_refused(s.w, "nothing was changed"));
    assert_true(world_refused(s.w, "kith cluster voters reset"));
    assert_null(operation_rows_find(s.w->nodes[s.coordinator].state, &s.id, &s.w->kept));
    cluster_free(s.w);
}

static void a_lost_host_is_explained_with_the_restore_first(void **state)
{
    (void)state;
    struct scene s = set_up(5, /* has_snapshots= */ false);

    cluster_power_off(s.w, s.home);
    world_pass(s.w, SETTLE);
    const struct services *found =
        ask(&s, s.observer, WIRE_GET_SERVICES, &(struct get_services){.service = s.specs[0].name});

    assert_has(
        &s, found->services->problem,
        "`kith restore -p shop --lost` starts it elsewhere from its backup. `kith volume move shop_db --empty`");
    cluster_free(s.w);
}

/* A hold that stayed would stop the service at its next start, and advise a restore of its intact data. */
static void data_that_return_during_a_pause_stay_in_use(void **state)
{
    (void)state;
    for (unsigned writes = 0, is_replaced = false; !is_replaced; writes++) {
        struct scene s = set_up(5, /* has_snapshots= */ false);

        cluster_isolate(s.w, s.home);
        world_pass(s.w, SETTLE);
        ask(&s, s.coordinator, WIRE_START_RESTORE,
            &(struct start_restore){.id = s.id, .stack = bytes_str("shop"), .lost = true});
        assert_true(await_writes(&s, writes));
        for (unsigned k = 0; k < s.w->nodes_n; k++)
            world_crash(s.w, k);
        cluster_heal(s.w);
        for (unsigned k = 0; k < s.w->nodes_n; k++)
            world_restart(s.w, k);
        world_pass(s.w, SETTLE);
        is_replaced = !await_end(&s)->error.len;
        assert_int_equal(backup_model_count_restores(s.w), is_replaced);
        ask(&s, 0, WIRE_CHANGE,
            &(struct change){.kind = COMMAND_KIND_STOP, .service = s.specs[0].name});
        world_pass(s.w, SETTLE);
        ask(&s, 0, WIRE_CHANGE,
            &(struct change){.kind = COMMAND_KIND_START, .service = s.specs[0].name});
        world_pass(s.w, SETTLE);
        assert_int_equal(count_running(&s), 2);
        cluster_free(s.w);
    }
}

static void start_deploy(struct scene *s)
{
    struct bundle bundles[2] = {0};
    struct deployment stack = {.stack = bytes_str("shop"), .bundles = bundles, .bundles_n = 2};
    struct deploy_restored request = {
        .apply = {.id = s->id, .specs = s->specs, .specs_n = 2, .deployment = &stack}};

    assert_null(world_question(s->w, s->coordinator, WIRE_DEPLOY_RESTORED, &request));
    assert_true(world_refused(s->w, "first deploy"));
    for (unsigned k = 0; k < 2; k++)
        ask(s, 0, WIRE_CHANGE,
            &(struct change){.kind = COMMAND_KIND_RM, .service = s->specs[k].name});
    world_pass(s->w, SETTLE);
    ask(s, 0, WIRE_CHANGE_VOLUME,
        &(struct change_volume){.action = VOLUME_ACTION_REMOVE, .stack = stack.stack});
    world_pass(s->w, SETTLE);
    ask(s, s->coordinator, WIRE_DEPLOY_RESTORED, &request);
    ask(s, s->coordinator, WIRE_DEPLOY_RESTORED, &request);
}

static void check_deploy(struct scene *s, bool has_succeeded)
{
    assert_in_range(backup_model_count_restores(s->w), has_succeeded ? 2 : 0, 2);
    assert_int_equal(count_running(s), has_succeeded ? 2 : 0);
}

static void a_new_stack_starts_only_on_its_backups(void **state)
{
    (void)state;
    run_with_faults((struct scenario){start_deploy, check_deploy, .hosts = 3},
                    /* has_home= */ true);
}

static struct scene restore_half(void)
{
    struct scene s = set_up(3, /* has_snapshots= */ false);

    start_restore(&s);
    world_until(s.w, backup_model_count_restores(s.w) == 1, TIMEOUT);
    return s;
}

static void half_a_restore_is_reported_until_another_succeeds(void **state)
{
    (void)state;
    struct scene s = restore_half(), again = s;

    backup_model_settings(s.w)->failing = 1u << BACKUP_TASK_FETCH;
    assert_has(&s, await_end(&s)->problem, "the restore of shop is incomplete");
    assert_has(&s, get_info(&s)->remedy, "1 of 2");
    backup_model_settings(s.w)->failing = 0;
    again.id.b[3]++;
    start_restore(&again);
    assert_int_equal(await_end(&again)->state, OPERATION_STATE_SUCCEEDED);
    assert_int_equal(get_info(&s)->problem.len, 0);
    cluster_free(s.w);
}

static void a_late_restore_discards_no_newer_writes(void **state)
{
    (void)state;
    struct scene s = restore_half();

    cluster_isolate(s.w, s.coordinator);
    cluster_isolate(s.w, s.observer);
    world_pass(s.w, 16 * KITH_MIN);
    assert_has(&s, get_info(&s)->problem, "paused without a majority");
    cluster_heal(s.w);
    assert_has(&s, await_end(&s)->error, "interrupted for too long");
    assert_has(&s, get_info(&s)->remedy, "kith cluster operations cancel");
    assert_int_equal(backup_model_count_restores(s.w), 1);
    inject_fault(&s, FAULT_CANCEL);
    assert_int_equal(get_info(&s)->problem.len, 0);
    cluster_free(s.w);
}

static void a_repeated_command_joins_and_another_is_refused(void **state)
{
    (void)state;
    struct scene s = restore_half();
    struct start_restore request = {.stack = bytes_str("shop")};
    const struct operation_list *same = ask(&s, s.observer, WIRE_START_RESTORE, &request);

    assert_true(ulid_equal(&same->operations->id, &s.id));
    request.at_ms = 1;
    assert_null(world_question(s.w, s.observer, WIRE_START_RESTORE, &request));
    assert_true(world_refused(s.w, "is under way"));
    await_end(&s);
    request.id = s.id;
    assert_null(world_question(s.w, s.observer, WIRE_START_RESTORE, &request));
    assert_true(world_refused(s.w, "used for another operation"));
    start_restore(&s);
    world_pass(s.w, SETTLE);
    check_restore(&s, /* has_succeeded= */ true);
    cluster_free(s.w);
}

static void an_unreadable_repository_changes_nothing_and_history_is_bounded(void **state)
{
    (void)state;
    struct scene s = set_up(3, /* has_snapshots= */ false);

    backup_model_settings(s.w)->failing = 1u << BACKUP_TASK_LIST;
    for (unsigned k = 0; k < 20; k++, s.id.b[3]++) {
        start_restore(&s);
        assert_has(&s, await_end(&s)->error, "input/output error");
    }
    const struct operation_list *all = ask(&s, 0, WIRE_GET_OPERATIONS, &(struct get_operations){0});

    assert_int_equal(all->operations_n, 16);
    assert_int_equal(backup_model_count_restores(s.w), 0);
    cluster_free(s.w);
}

/* ---- drills and clones ---- */

static void start_drill(struct scene *s)
{
    ask(s, s->coordinator, WIRE_START_DRILL,
        &(struct start_drill){.id = s->id, .service = bytes_str("shop-db")});
}

static void check_drill(struct scene *s, bool has_succeeded)
{
    const struct services *all = ask(s, s->observer, WIRE_GET_SERVICES, &(struct get_services){0});

    assert_in_range(backup_model_count_restores(s->w), has_succeeded, 1);
    assert_int_equal(all->services_n, 2);
    assert_int_equal(count_volumes(s, ""), 2);
    assert_int_equal(count_running(s), 2);
}

static void a_drill_leaves_nothing(void **state)
{
    (void)state;
    run_with_faults((struct scenario){start_drill, check_drill, .hosts = 3}, /* has_home= */ true);
}

static void a_volume_that_is_decided_after_a_cancelled_drill_is_removed(void **state)
{
    (void)state;
    for (unsigned writes = 1; writes <= 4; writes++) {
        struct scene s = set_up(3, /* has_snapshots= */ false);

        s.w->send_delay_us = 2 * KITH_SEC;
        start_drill(&s);
        assert_true(await_writes(&s, writes));
        world_pass(s.w, 500 * KITH_MS);
        inject_fault(&s, FAULT_CANCEL);
        await_end(&s);
        s.w->send_delay_us = 0;
        world_pass(s.w, 2 * SETTLE);
        check_drill(&s, /* has_succeeded= */ false);
        cluster_free(s.w);
    }
}

static void start_clone(struct scene *s)
{
    ask(s, s->coordinator, WIRE_START_CLONE,
        &(struct start_clone){.id = s->id, .stack = bytes_str("test"), .from = bytes_str("shop")});
}

static void check_clone(struct scene *s, bool has_succeeded)
{
    for (unsigned k = 0; k < 2; k++) {
        const struct volume_snapshot_list *left =
            ask(s, s->observer, WIRE_GET_VOLUME_SNAPSHOTS,
                &(struct get_volume_snapshots){s->specs[k].container.mounts->volume});

        assert_int_equal(left->snapshots_n, 0);
    }
    assert_int_equal(count_volumes(s, "test"), has_succeeded ? 2 : 0);
    assert_int_equal(count_running(s), 2);
    if (has_succeeded)
        assert_has(s, get_info(s)->remedy, "kith deploy -p test");
}

static void a_clone_gets_all_volumes_or_none(void **state)
{
    (void)state;
    run_with_faults((struct scenario){start_clone, check_clone, .hosts = 3, .has_snapshots = true},
                    /* has_home= */ true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stack_is_restored_exactly_once),
        cmocka_unit_test(lost_data_are_restored_before_anything_starts),
        cmocka_unit_test(a_recovered_volume_has_its_backup),
        cmocka_unit_test(a_recovery_without_a_majority_is_refused),
        cmocka_unit_test(a_lost_host_is_explained_with_the_restore_first),
        cmocka_unit_test(data_that_return_during_a_pause_stay_in_use),
        cmocka_unit_test(a_new_stack_starts_only_on_its_backups),
        cmocka_unit_test(half_a_restore_is_reported_until_another_succeeds),
        cmocka_unit_test(a_late_restore_discards_no_newer_writes),
        cmocka_unit_test(a_repeated_command_joins_and_another_is_refused),
        cmocka_unit_test(an_unreadable_repository_changes_nothing_and_history_is_bounded),
        cmocka_unit_test(a_drill_leaves_nothing),
        cmocka_unit_test(a_volume_that_is_decided_after_a_cancelled_drill_is_removed),
        cmocka_unit_test(a_clone_gets_all_volumes_or_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
