#include "client/admin/restore_homes.h"
#include "lib/base/rng.h"

#include "test.h"

#define SEEDS    200
#define HOSTS    12 /* more than a volume can have as standbys */
#define TABLE_MS 100
#define SET      50

static struct ulid id_at(uint64_t ms)
{
    return (struct ulid){.b = {[5] = (uint8_t)ms}};
}

static void add_line(struct buf *surveys, uint64_t set, uint64_t generation_ms, uint64_t host)
{
    const struct ulid ids[] = {id_at(set), id_at(generation_ms), id_at(host)};

    buf_printf(surveys, "home, sweet home\nhome %s %s %s\n", ulid_text(&ids[0]).s,
               ulid_text(&ids[1]).s, ulid_text(&ids[2]).s);
}

static struct volume apply_to_volume(const struct buf *surveys, struct arena *mem)
{
    struct volume v = {.state = VOLUME_STATE_READY,
                       .home = id_at(1),
                       .pool = {.set = id_at(SET), .generation = id_at(SET), .base = id_at(SET)}};
    struct restore_homes homes = {
        .table = {.volumes = &v, .volumes_n = 1}, .table_ms = TABLE_MS, .mem = mem};

    restore_homes_apply(&homes, buf_bytes(surveys));
    return homes.table.volumes[0];
}

static void the_latest_generation_wins_in_any_order(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct buf surveys = {0};
        struct arena mem = {0};
        uint64_t latest_ms = 0;
        struct rng rng;

        rng_seed(&rng, seed);
        for (uint64_t n = 1 + rng_below(&rng, 40); n > 0; n--) {
            uint64_t ms = TABLE_MS + 1 + rng_below(&rng, 100);

            add_line(&surveys, SET, ms, 1 + ms % HOSTS);
            latest_ms = ms > latest_ms ? ms : latest_ms;
        }
        struct volume v = apply_to_volume(&surveys, &mem);

        assert_int_equal(ulid_ms(&v.pool.generation), latest_ms);
        assert_int_equal(ulid_ms(&v.home), 1 + latest_ms % HOSTS);
        assert_true(ulid_is_zero(&v.pool.base));
        for (uint32_t k = 0; k < v.pool.standbys_n; k++)
            assert_false(ulid_equal(&v.pool.standbys[k], &v.home));
        buf_deinit(&surveys);
        arena_deinit(&mem);
    }
}

static void other_sets_and_fast_clocks_change_nothing(void **state)
{
    struct buf surveys = {0};
    struct arena mem = {0};

    (void)state;
    add_line(&surveys, SET + 1, TABLE_MS + 1, 2);
    add_line(&surveys, SET, TABLE_MS, 3);
    struct volume v = apply_to_volume(&surveys, &mem);

    assert_int_equal(ulid_ms(&v.home), 1);
    assert_int_equal(ulid_ms(&v.pool.generation), SET);
    buf_deinit(&surveys);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_latest_generation_wins_in_any_order),
        cmocka_unit_test(other_sets_and_fast_clocks_change_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
