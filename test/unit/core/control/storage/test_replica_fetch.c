/* A standby cluster. The test plays the active one, by writing the manifests that a gateway would receive. */
#include "copy_cluster.h"
#include "core/control/catalog/replicas.h"
#include "core/control/federation/standby/realm_objects.h"
#include "core/control/federation/standby/takeover_check.h"
#include "core/control/storage/copy_verify.h"

#include "test.h"

static const struct ulid set = {{1}}, generation = {{2}}, volume = {{3}}, active_cluster = {{4}};

struct standby {
    struct world *w;
    struct pool_settings *disks;
    struct ulid offered;          /* the active cluster's newest snapshot */
    unsigned holder;              /* of the first copy */
    struct replica_source listed; /* the problem that the active cluster reports */
};

static void put_row(struct world *w, enum table_id table, struct bytes key, struct buf *value)
{
    struct turn t = world_begin(&w->nodes[0]);

    assert_int_equal(state_put(t.state, table, key, buf_bytes(value),
                               state_major(t.state, table, key), /* expires_ms= */ 0),
                     0);
    world_finish(&w->nodes[0], &t);
    buf_reset(value);
}

static void run_passes(struct standby *s, unsigned count)
{
    struct buf value = {0};

    for (unsigned k = 0; k < count; k++) {
        struct turn t = world_begin(&s->w->nodes[0]);
        struct replica_source source = {
            .set = set,
            .problem = s->listed.problem,
            .outdated = s->listed.outdated,
            .volumes = &(struct replica_volume){.id = volume, .name = bytes_str("aa")},
            .volumes_n = 1,
            .snapshot = {.id = turn_ulid(&t),
                         .generation = generation,
                         .time_ms = t.wall_us / KITH_MS,
                         .volumes = &volume,
                         .volumes_n = 1}};

        world_finish(&s->w->nodes[0], &t);
        s->offered = source.snapshot.id;
        realm_data_row_encode(
            &value,
            &(struct realm_data_row){.manifest = {.epoch = 1, .sources = &source, .sources_n = 1}});
        put_row(s->w, TABLE_ID_BACKUP, replicas_data_key(bytes_str("shop"), &s->w->kept), &value);
        world_pass(s->w, CLUSTER_EVERY);
    }
    buf_deinit(&value);
}

/* The copy that a takeover would use. */
static struct replica_copy find_newest(const struct standby *s)
{
    struct replica_copy copy;

    assert_true(replicas_find_newest(&s->w->nodes[0].control->context.catalog, &set,
                                     /* live_only= */ true, &copy, &s->w->kept));
    return copy;
}

/* Returns its host. */
static unsigned assert_sound_and_current(const struct standby *s)
{
    struct replica_copy copy = find_newest(s);

    assert_true(ulid_equal(&copy.row.snapshot.id, &s->offered));
    assert_true(copy.row.check.time_ms > 0 && !copy.row.check.error.len);
    assert_int_equal(s->disks->damaged[cluster_index(s->w, &copy.node)], 0);
    return cluster_index(s->w, &copy.node);
}

static struct standby begin(unsigned hosts)
{
    struct standby s = {.w = cluster_new(hosts)};
    struct buf value = {0};

    s.disks = pool_disks_settings(s.w);
    bridge_row_encode(&value, &(struct bridge_row){.cluster = active_cluster});
    put_row(s.w, TABLE_ID_BRIDGE, bytes_str("eu"), &value);
    realm_row_encode(&value, &(struct realm_row){.bridge = bytes_str("eu"),
                                                 .epoch = 1,
                                                 .interval_ms = REPLICA_INTERVAL_MS});
    put_row(s.w, TABLE_ID_REALM, bytes_str("shop"), &value);
    buf_deinit(&value);
    run_passes(&s, 2);
    s.holder = assert_sound_and_current(&s);
    return s;
}

/* The schedule follows the wall clock, and simulating a whole day would be slow. */
static void skip_time(const struct standby *s, kith_time span_us)
{
    for (unsigned k = 0; k < s->w->nodes_n; k++)
        s->w->nodes[k].ahead_us += span_us;
}

static void test_an_idle_copy_is_verified_daily(void **state)
{
    (void)state;
    struct standby s = begin(2);

    for (unsigned day = 0; day < 2; day++) {
        size_t mark = world_log_end(s.w);

        skip_time(&s, COPY_VERIFY_INTERVAL - 2 * KITH_MIN);
        world_crash(s.w, s.holder);
        world_restart(s.w, s.holder);
        s.disks->damaged[s.holder] = day;
        world_pass(s.w, KITH_MIN);
        assert_false(world_logged(s.w, "pool verify", mark));
        world_pass(s.w, KITH_MIN);
        assert_true(world_logged(s.w, "pool verify", mark));
        assert_int_equal(world_events(s.w, s.holder, "copy-damaged", "is being replaced"), day);
    }
    run_passes(&s, 1);
    assert_int_equal(assert_sound_and_current(&s), s.holder);
    cluster_free(s.w);
}

static void damage_repeatedly(struct standby *s)
{
    s->disks->damaged[s->holder] = 100;
    skip_time(s, COPY_VERIFY_INTERVAL);
    run_passes(s, 6);
    assert_int_equal(world_events(s->w, s->holder, "copy-damaged", "again"), 1);
}

static void test_another_host_takes_a_copy_that_is_damaged_again(void **state)
{
    (void)state;
    struct standby s = begin(3);

    damage_repeatedly(&s);
    unsigned successor = assert_sound_and_current(&s);

    run_passes(&s, 6);
    assert_int_equal(assert_sound_and_current(&s), successor);
    for (unsigned k = 0; k < s.w->nodes_n; k++)
        assert_int_equal(pool_disks_usage(s.w, k).snapshots > 0, k == successor);
    cluster_free(s.w);
}

static void test_a_damaged_copy_stays_until_its_successor_is_verified(void **state)
{
    (void)state;
    struct standby s = begin(2);

    s.disks->late[1 - s.holder] = POOL_TASK_BIT(POOL_TASK_VERIFY);
    damage_repeatedly(&s);
    assert_true(pool_disks_usage(s.w, s.holder).snapshots > 0);
    s.disks->late[1 - s.holder] = 0;
    run_passes(&s, 6);
    assert_int_equal(assert_sound_and_current(&s), 1 - s.holder);
    assert_int_equal(pool_disks_usage(s.w, s.holder).snapshots, 0);
    cluster_free(s.w);
}

static void test_a_successor_without_space_is_passed_over(void **state)
{
    (void)state;
    for (unsigned offset = 1; offset <= 2; offset++) {
        struct standby s = begin(3);

        s.disks->failing[(s.holder + offset) % 3] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
        damage_repeatedly(&s);
        run_passes(&s, 12);
        assert_int_equal(assert_sound_and_current(&s), (s.holder + 3 - offset) % 3);
        cluster_free(s.w);
    }
}

static void test_a_successor_keeps_trying(void **state)
{
    (void)state;
    struct standby s = begin(2);

    s.disks->failing[1 - s.holder] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
    damage_repeatedly(&s);
    s.disks->failing[1 - s.holder] = 0;
    run_passes(&s, 6);
    assert_int_equal(assert_sound_and_current(&s), 1 - s.holder);
    cluster_free(s.w);
}

static void test_without_a_successor_the_copy_is_repaired_in_place(void **state)
{
    (void)state;
    for (unsigned hosts = 1; hosts <= 2; hosts++) {
        struct standby s = begin(hosts);

        s.disks->failing[1 - s.holder] = POOL_TASK_BIT(POOL_TASK_RECEIVE);
        damage_repeatedly(&s);
        run_passes(&s, 12);
        assert_int_equal(s.disks->damaged[s.holder], 98); /* two full transfers */
        s.disks->damaged[s.holder] = 0;
        skip_time(&s, COPY_REPAIR_INTERVAL);
        run_passes(&s, 3);
        assert_int_equal(assert_sound_and_current(&s), s.holder);
        cluster_free(s.w);
    }
}

/* ---- outdated copies ---- */

static struct realm find_realm(struct world *w)
{
    struct realm realm;

    assert_true(realm_rows_find(w->nodes[0].state, bytes_str("shop"), &realm, &w->kept));
    return realm;
}

/* Here the world is the active cluster. Returns the problem in its manifest, if the standby has this snapshot. */
static struct replica_source list_problem(struct world *w, struct ulid received)
{
    struct replica_progress progress = {.set = cluster_volume(w, 0, "aa")->pool.set,
                                        .snapshot = received};
    struct realm realm = find_realm(w);
    struct buf value = {0};
    struct bridge to;

    realm_data_row_encode(
        &value, &(struct realm_data_row){.report = {.epoch = 1, .sets = &progress, .sets_n = 1}});
    put_row(w, TABLE_ID_BACKUP, replicas_data_key(realm.name, &w->kept), &value);
    buf_deinit(&value);
    struct turn t = world_begin(&w->nodes[0]);

    assert_true(bridge_rows_find(&t, realm.row.bridge, &to, &w->kept));
    struct replica_manifest manifest =
        realm_objects_list_data(&w->nodes[0].control->context, &t, &realm, &to, &w->kept);

    world_finish(&w->nodes[0], &t);
    assert_int_equal(manifest.sources_n, 1);
    return (struct replica_source){.problem = arena_bytes(&w->kept, manifest.sources->problem),
                                   .outdated = manifest.sources->outdated};
}

static struct copy_row read_home_row(struct world *w)
{
    const struct volume *v = cluster_volume(w, 0, "aa");

    return copy_row_of(w->nodes[0].state, &v->home, &v->pool.set, &w->kept);
}

static void mark_as_restored(struct world *w)
{
    const struct volume *v = cluster_volume(w, 0, "aa");
    struct copy_key key = copy_key(&v->home, &v->pool.set);
    struct copy_row row = read_home_row(w);
    struct turn t = world_begin(&w->nodes[0]);
    struct buf value = {0};

    row.restored = turn_ulid(&t);
    world_finish(&w->nodes[0], &t);
    copy_row_encode(&value, &row);
    put_row(w, TABLE_ID_COPY, bytes_of(key.b, sizeof(key.b)), &value);
    buf_deinit(&value);
}

static struct world *begin_active(void)
{
    struct world *w = cluster_new(1);
    struct service_spec spec = cluster_spec(w, "db", "a", 0, /* manual= */ false);
    struct buf value = {0};

    bridge_row_encode(&value, &(struct bridge_row){.cluster = {{5}}});
    put_row(w, TABLE_ID_BRIDGE, bytes_str("us"), &value);
    realm_row_encode(&value, &(struct realm_row){.bridge = bytes_str("us"),
                                                 .epoch = 1,
                                                 .active = true,
                                                 .services = &spec.name,
                                                 .services_n = 1,
                                                 .interval_ms = REPLICA_INTERVAL_MS});
    put_row(w, TABLE_ID_REALM, bytes_str("shop"), &value);
    buf_deinit(&value);
    assert_non_null(
        world_question(w, 0, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1}));
    world_pass(w, 3 * CLUSTER_EVERY);
    return w;
}

/* Returns what prevents an automatic takeover, and one with --lost. */
static const char *find_fatal_obstacle(struct standby *s, struct replica_source listed)
{
    s->listed = listed;
    run_passes(s, 1);
    struct realm realm = find_realm(s->w);
    struct turn t = world_begin(&s->w->nodes[0]);
    struct bytes fatal =
        takeover_check(&s->w->nodes[0].control->context, &t, &realm, &s->w->kept).fatal;

    world_finish(&s->w->nodes[0], &t);
    return arena_str(&s->w->kept, fatal);
}

static void test_a_copy_from_before_a_restore_does_not_take_over(void **state)
{
    (void)state;
    struct world *active = begin_active();
    struct standby s = begin(1);
    struct ulid before = read_home_row(active).snapshot.id;

    assert_false(ulid_is_zero(&before));
    assert_string_equal(find_fatal_obstacle(&s, list_problem(active, before)), "");
    mark_as_restored(active);
    assert_string_equal(find_fatal_obstacle(&s, list_problem(active, before)),
                        "the copy of the volume aa is outdated: in the active cluster, "
                        "a restore or an import has replaced the data since the last copy");
    world_pass(active, 3 * CLUSTER_EVERY);
    assert_string_equal(
        find_fatal_obstacle(&s, list_problem(active, read_home_row(active).snapshot.id)), "");
    cluster_free(s.w);
    cluster_free(active);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_idle_copy_is_verified_daily),
        cmocka_unit_test(test_another_host_takes_a_copy_that_is_damaged_again),
        cmocka_unit_test(test_a_damaged_copy_stays_until_its_successor_is_verified),
        cmocka_unit_test(test_a_successor_without_space_is_passed_over),
        cmocka_unit_test(test_a_copy_from_before_a_restore_does_not_take_over),
        cmocka_unit_test(test_a_successor_keeps_trying),
        cmocka_unit_test(test_without_a_successor_the_copy_is_repaired_in_place),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
