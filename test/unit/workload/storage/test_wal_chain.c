/* The chain of a database's backups, against a model in which restores fork the history and backups expire. */
#include "workload/storage/wal_chain.h"

#include "lib/base/rng.h"
#include "test.h"

#include <string.h>

#define SNAPSHOTS_MAX 64
#define SEEDS         2000
#define CATALOG       202209061

struct repository {
    struct restic_snapshot items[SNAPSHOTS_MAX];
    struct restic_snapshots all;
    struct arena mem;
};

/* Splits the labels as restic does. */
static void add_labelled(struct repository *r, const char *host, int64_t time_ms,
                         const char *labels)
{
    const char **tags = arena_array(&r->mem, 16, sizeof(*tags));
    char *rest = arena_printf(&r->mem, "%s", labels);

    for (size_t n = 0; rest; n++)
        tags[n] = strsep(&rest, ",");
    assert_true(r->all.count < SNAPSHOTS_MAX);
    r->items[r->all.count++] =
        (struct restic_snapshot){.id = arena_printf(&r->mem, "%08x", (unsigned)time_ms),
                                 .host = host,
                                 .time_ms = time_ms,
                                 .tags = tags};
    r->all.items = r->items;
}

/* The timeline stands for the history. */
static void add_period(struct repository *r, const char *host, struct restore_window period,
                       int64_t time_ms, uint32_t history, uint32_t catalog)
{
    struct wal_mark mark = {.time_ms = time_ms,
                            .pgdata = bytes_str("volume-rows/18/docker"),
                            .catalog = catalog,
                            .timeline = history,
                            .anchor = UINT64_C(1) << 40,
                            .end = (UINT64_C(1) << 40) + 64,
                            .digest = INT64_MAX};

    add_labelled(r, host, time_ms, wal_chain_format_labels(&mark, period, &r->mem));
}

static void add(struct repository *r, const char *host, int64_t since_ms, int64_t time_ms,
                uint32_t history, uint32_t catalog)
{
    add_period(r, host, (struct restore_window){since_ms, since_ms ? time_ms : 0}, time_ms, history,
               catalog);
}

static void remove_at(struct repository *r, size_t index)
{
    memmove(&r->items[index], &r->items[index + 1], (--r->all.count - index) * sizeof(*r->items));
}

static struct wal_chain read_chain(struct repository *r)
{
    return wal_chain_read(&r->all, bytes_str("0"), &r->mem);
}

static struct wal_status list_windows(struct repository *r)
{
    struct wal_chain chain = read_chain(r);
    struct wal_status status = {0};

    wal_chain_list_windows(&status, &chain, CATALOG, &r->mem);
    return status;
}

static bool is_shown(const struct wal_status *status, int64_t at_ms)
{
    for (uint32_t i = 0; i < status->windows_n; i++) {
        if (status->windows[i].from_ms <= at_ms && at_ms <= status->windows[i].until_ms)
            return true;
    }
    return false;
}

static void test_labels_keep_a_mark(void **state)
{
    (void)state;
    struct repository r = {0};

    add(&r, "slot-0", 0, 1000, 7, CATALOG);
    struct wal_mark mark = read_chain(&r).links->mark;

    assert_true(bytes_equal_str(mark.pgdata, "volume-rows/18/docker"));
    assert_true(mark.time_ms == 1000 && mark.timeline == 7 && mark.catalog == CATALOG);
    assert_true(mark.anchor == UINT64_C(1) << 40 && mark.end == mark.anchor + 64 &&
                mark.digest == INT64_MAX);
    arena_deinit(&r.mem);
}

static void test_old_foreign_and_invalid_snapshots_are_no_links(void **state)
{
    (void)state;
    struct repository r = {0};

    add_labelled(&r, "slot-0", 1, "serial:1");
    add(&r, "slot-1", 0, 2, 1, CATALOG);
    add(&r, "slot-0", 3, 3, 1, CATALOG);
    add_labelled(&r, "slot-0", 4, "pgdata:volume-rows/../..,wal-time:4,wal-end:8");
    add_labelled(&r, "slot-0", 5, "pgdata:volume-rows,wal-time:99999999999999999,wal-end:8");
    assert_int_equal(read_chain(&r).count, 0);
    for (const char *const *path =
             (const char *[]){"", "/a", "a//b", "a/.b", "a,b", "a/*", "a b", NULL};
         *path; path++)
        assert_false(wal_chain_is_valid_path(bytes_str(*path)));
    assert_true(wal_chain_is_valid_path(bytes_str("volume-my.rows/pg_data")));
    arena_deinit(&r.mem);
}

static void test_a_tail_wins_over_a_later_history_and_is_no_parent(void **state)
{
    (void)state;
    struct repository r = {0};

    add(&r, "slot-0", 0, 10, 1, CATALOG);
    add(&r, "wal-0", 10, 20, 1, CATALOG);
    add(&r, "slot-0", 10, 30, 2, CATALOG);
    add(&r, "slot-0", 20, 40, 1, CATALOG);
    struct wal_chain chain = read_chain(&r);

    assert_true(wal_chain_find_time(&chain, 20)->is_tail);
    assert_int_equal(wal_chain_find_time(&chain, 21)->mark.timeline, 2);
    assert_null(wal_chain_find_time(&chain, 31));
    assert_int_equal(wal_chain_find_reach(&chain, chain.links), 30);
    assert_int_equal(list_windows(&r).windows_n, 1);
    arena_deinit(&r.mem);
}

static void test_discarded_commits_leave_a_hole(void **state)
{
    (void)state;
    struct repository r = {0};

    add(&r, "slot-0", 0, 10, 1, CATALOG);
    add_period(&r, "slot-0", (struct restore_window){10, 14}, 20, 1, CATALOG);
    add(&r, "slot-0", 20, 30, 1, CATALOG);
    struct wal_chain chain = read_chain(&r);
    struct wal_status status = list_windows(&r);

    for (int64_t ms = 10; ms <= 30; ms++) {
        assert_int_equal(wal_chain_find_time(&chain, ms) != NULL, ms <= 14 || ms >= 20);
        assert_int_equal(is_shown(&status, ms), ms <= 14 || ms >= 20);
    }
    assert_int_equal(wal_chain_find_reach(&chain, chain.links), 14);
    arena_deinit(&r.mem);
}

static void test_only_the_newest_windows_of_this_major_version_are_shown(void **state)
{
    (void)state;
    struct repository r = {0};

    for (int64_t ms = 10; ms <= 300; ms += 10) {
        add(&r, "slot-0", 0, ms, 1, ms == 300 ? CATALOG + 1 : CATALOG);
        add(&r, "slot-0", ms, ms + 5, 1, ms == 300 ? CATALOG + 1 : CATALOG);
    }
    struct wal_status status = list_windows(&r);

    assert_int_equal(status.windows_n, WAL_STATUS_WINDOWS_MAX_ITEMS);
    assert_int_equal(status.windows[status.windows_n - 1].until_ms, 295);
    arena_deinit(&r.mem);
}

/* ---- the model ---- */

#define END_MS 240

struct model {
    struct repository repository;
    uint32_t history_at[END_MS + 1]; /* which one was current */
    uint32_t history;
    int64_t last_ms; /* of the backup that the data continue; 0: none */
};

static void run_model(struct model *m, struct rng *rng)
{
    struct repository *r = &m->repository;

    m->history = 1;
    for (int64_t ms = 1; ms <= END_MS; ms++) {
        uint64_t event = ms % 4 ? UINT64_MAX : rng_below(rng, 12);

        m->history_at[ms] = m->history;
        if (event < 7) { /* a backup */
            add(r, "slot-0", m->last_ms, ms, m->history, CATALOG);
            m->last_ms = ms;
        } else if (event < 10) { /* a restore with its tail, one without, or a gap */
            if (event == 7 && m->last_ms)
                add(r, "wal-0", m->last_ms, ms, m->history, CATALOG);
            m->history += event != 9;
            m->last_ms = 0;
        } else if (event == 10 && r->all.count) {
            remove_at(r, rng_below(rng, r->all.count));
        }
    }
}

static void test_the_data_continue_the_backup_that_the_cluster_knows(void **state)
{
    (void)state;
    struct repository r = {0};

    add(&r, "slot-0", 0, 10, 1, CATALOG);
    add(&r, "slot-0", 0, 20, 2, CATALOG);
    struct wal_chain chain = read_chain(&r);

    assert_ptr_equal(wal_chain_find_base(&chain, &chain.links->mark, &r.items[1]), chain.links);
    assert_ptr_equal(wal_chain_find_base(&chain, &(struct wal_mark){0}, &r.items[1]),
                     &chain.links[1]);
    arena_deinit(&r.mem);
}

static void test_backups_with_other_volumes_give_no_window(void **state)
{
    (void)state;
    const struct backup_part parts[] = {{.name = bytes_str("volume-rows")},
                                        {.name = bytes_str("volume-files")}};
    struct repository r = {0};

    for (int64_t k = 0; k < 4; k++) {
        add(&r, "slot-0", 10 * k, 10 * k + 10, 1, CATALOG);
        r.items[k].parts = parts;
        r.items[k].parts_n = k < 2 ? 1 : 2;
    }
    struct wal_status status = list_windows(&r);

    assert_true(status.windows_n == 1 && status.windows->from_ms == 30);
    arena_deinit(&r.mem);
}

static void test_exactly_the_shown_times_restore_their_own_history(void **state)
{
    (void)state;
    uint64_t restorable = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct model m = {0};
        struct rng rng;

        rng_seed(&rng, seed);
        run_model(&m, &rng);
        struct wal_chain chain = read_chain(&m.repository);
        struct wal_status status = list_windows(&m.repository);

        assert_true(status.windows_n < WAL_STATUS_WINDOWS_MAX_ITEMS);
        for (uint32_t i = 1; i < status.windows_n; i++)
            assert_true(status.windows[i - 1].until_ms < status.windows[i].from_ms);
        for (int64_t ms = 1; ms <= END_MS; ms++) {
            const struct wal_link *link = wal_chain_find_time(&chain, ms);

            if (is_shown(&status, ms) != (link != NULL) ||
                (link && (link->mark.timeline != m.history_at[ms] || link->parent->is_tail ||
                          link->parent->mark.timeline != m.history_at[ms] ||
                          link->parent->mark.time_ms > ms || link->mark.time_ms < ms)))
                fail_msg("seed %d, time %d", (int)seed, (int)ms);
            restorable += link != NULL;
        }
        arena_deinit(&m.repository.mem);
    }
    assert_true(restorable > SEEDS * END_MS / 4);
}

static void test_the_needed_backups_keep_the_window_whole(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS / 10; seed++) {
        struct repository r = {0};
        struct rng rng;

        rng_seed(&rng, seed);
        int64_t window_ms = rng_between(&rng, 0, 40), last_ms = 1;

        add(&r, "slot-0", 0, last_ms, 1, CATALOG);
        for (int64_t ms = 2; ms < 400; last_ms = ms, ms += rng_between(&rng, 1, 30)) {
            size_t kept = 1 + wal_chain_count_needed(&r.all, "slot-0", ms - window_ms);

            add(&r, "slot-0", last_ms, ms, 1, CATALOG);
            while (r.all.count > kept)
                remove_at(&r, 0);
            struct wal_status status = list_windows(&r);

            assert_true(status.windows_n == 1 && status.windows->until_ms == ms);
            assert_true(status.windows->from_ms <= ms - window_ms || status.windows->from_ms == 1);
            assert_true(r.items[1].time_ms > ms - window_ms || r.all.count == 2);
        }
        arena_deinit(&r.mem);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_labels_keep_a_mark),
        cmocka_unit_test(test_old_foreign_and_invalid_snapshots_are_no_links),
        cmocka_unit_test(test_a_tail_wins_over_a_later_history_and_is_no_parent),
        cmocka_unit_test(test_discarded_commits_leave_a_hole),
        cmocka_unit_test(test_only_the_newest_windows_of_this_major_version_are_shown),
        cmocka_unit_test(test_the_data_continue_the_backup_that_the_cluster_knows),
        cmocka_unit_test(test_backups_with_other_volumes_give_no_window),
        cmocka_unit_test(test_exactly_the_shown_times_restore_their_own_history),
        cmocka_unit_test(test_the_needed_backups_keep_the_window_whole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
