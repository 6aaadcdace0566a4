/* The laws of merging, tried on random records of all tables that collide on purpose. */
#include "core/state/merge.h"

#include "core/state/table.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/trust.h"
#include "rows.h"
#include "test.h"

#include <stdlib.h>
#include <string.h>

#define RECORDS 3000
#define CASES   1000000 /* of each law */

struct pool {
    struct buf bytes[RECORDS];
    struct row rows[RECORDS];
    struct arena mem;
};

static struct pool *pool_new(uint64_t seed)
{
    struct pool *p = calloc(1, sizeof(*p));
    struct ulid cluster = id_of(200);
    struct rng rng;

    rng_seed(&rng, seed);
    for (size_t i = 0; i < RECORDS; i++) {
        random_record(&p->bytes[i], &rng, WALL);
        assert_int_equal(row_read(&p->rows[i], buf_bytes(&p->bytes[i]), &cluster, &p->mem), 0);
    }
    return p;
}

static void pool_free(struct pool *p)
{
    for (size_t i = 0; i < RECORDS; i++)
        buf_deinit(&p->bytes[i]);
    arena_deinit(&p->mem);
    free(p);
}

static const struct row *any_like(const struct pool *p, const struct row *row, struct rng *rng)
{
    for (;;) {
        const struct row *r = &p->rows[rng_below(rng, RECORDS)];

        if (r->table == row->table && bytes_equal(r->key, row->key))
            return r;
    }
}

static const struct row *join(const struct row *a, const struct row *b, struct arena *mem)
{
    return row_compare(a, b, mem) < 0 ? b : a;
}

static bool same(const struct row *a, const struct row *b)
{
    return bytes_equal(a->record, b->record);
}

static void merging_is_commutative_associative_and_idempotent(void **unused)
{
    (void)unused;
    struct pool *p = pool_new(4711);
    struct arena mem = {0};
    struct rng rng;

    rng_seed(&rng, 7);
    for (size_t i = 0; i < CASES; i++) {
        const struct row *a = &p->rows[i % RECORDS];
        const struct row *b = any_like(p, a, &rng), *c = any_like(p, a, &rng);

        assert_true(same(join(a, b, &mem), join(b, a, &mem)));
        assert_true(same(join(a, a, &mem), a));
        assert_true(same(join(join(a, b, &mem), c, &mem), join(a, join(b, c, &mem), &mem)));
        arena_reset(&mem);
    }
    arena_deinit(&mem);
    pool_free(p);
}

static void peers_converge_in_any_delivery_order(void **unused)
{
    (void)unused;
    struct rng rng;

    rng_seed(&rng, 11);
    for (int round = 0; round < 300; round++) {
        struct buf records[24] = {{0}};
        struct state *a = node_new(101), *b = node_new(102);

        for (size_t i = 0; i < 24; i++) {
            random_record(&records[i], &rng, WALL);
            (void)state_merge(a, buf_bytes(&records[i]));
        }
        for (size_t i = 24; i-- > 0;) {
            (void)state_merge(b, buf_bytes(&records[i]));
            (void)state_merge(b, buf_bytes(&records[rng_below(&rng, 24 - i) + i]));
            buf_deinit(&records[i]);
        }
        assert_int_equal(state_count(a), state_count(b));
        assert_true(state_digest(a) == state_digest(b));
        state_free(a);
        state_free(b);
    }
}

/* Random records with any writer. In owned tables, only the owner's records are valid. */
static void only_the_owner_writes_whatever_the_record(void **unused)
{
    (void)unused;
    struct pool *p = pool_new(815);
    struct ulid cluster = id_of(200);
    struct arena mem = {0};
    struct buf out = {0};
    struct rng rng;
    size_t refused = 0;

    rng_seed(&rng, 9);
    for (size_t i = 0; i < CASES; i++) {
        const struct row *from = &p->rows[i % RECORDS];
        struct record r;
        struct row row;
        struct wire_error err;

        assert_int_equal(record_decode(&r, from->record, &mem, &err), 0);
        r.origin = id_of((uint8_t)(1 + rng_below(&rng, 5)));
        record_encode(&out, &r);
        bool foreign = table_rule(r.table) == RULE_OWN &&
                       memcmp(r.key.data, r.origin.b, sizeof(r.origin.b)) != 0;
        assert_int_equal(row_read(&row, buf_bytes(&out), &cluster, &mem),
                         foreign ? STATE_NOT_OWNER : 0);
        refused += foreign;
        buf_reset(&out);
        arena_reset(&mem);
    }
    assert_true(refused > CASES / 10);
    buf_deinit(&out);
    arena_deinit(&mem);
    pool_free(p);
}

static int read_result(const struct record *r)
{
    struct buf out = {0};
    struct arena mem = {0};
    struct ulid cluster = id_of(200);
    struct row row;

    record_encode(&out, r);
    int res = row_read(&row, buf_bytes(&out), &cluster, &mem);
    buf_deinit(&out);
    arena_deinit(&mem);
    return res;
}

static struct record good_count(const struct ulid *service)
{
    return (struct record){
        .namespace = bytes_str("default"),
        .table = TABLE_ID_COUNT,
        .key = id_key(service),
        .value = count_value(3),
        .version = {0, hlc_from_wall(WALL)},
        .origin = id_of(1),
    };
}

#define REFUSED(change)                                                                            \
    do {                                                                                           \
        struct record r = good_count(&service);                                                    \
        r.change;                                                                                  \
        assert_int_equal(read_result(&r), STATE_BAD);                                              \
    } while (0)

static void malformed_records_are_rejected(void **unused)
{
    (void)unused;
    struct ulid service = id_of(50), other = id_of(201), cluster = id_of(200);
    struct record ok = good_count(&service);

    assert_int_equal(read_result(&ok), 0);
    ok.cluster = cluster;
    assert_int_equal(read_result(&ok), 0);
    REFUSED(cluster = other);
    REFUSED(table = (enum table_id)0);
    REFUSED(namespace = bytes_str(""));
    REFUSED(key = bytes_str("short"));
    REFUSED(value = bytes_str("no count row"));
    REFUSED(value = bytes_str(""));
    REFUSED(flags = ROW_TOMBSTONE); /* with a value */
    REFUSED(origin = (struct ulid){{0}});
    REFUSED(version.minor = 0);
    REFUSED(version.major = 1);
    REFUSED(expires_ms = -1);

    struct arena mem = {0};
    struct row row;
    assert_int_equal(row_read(&row, bytes_str("garbage"), &cluster, &mem), STATE_BAD);
    arena_deinit(&mem);
}

static void rows_of_table_cluster_are_checked_by_their_key(void **unused)
{
    (void)unused;
    struct ulid service = id_of(50);
    struct record r = good_count(&service);

    r.table = TABLE_ID_CLUSTER;
    r.key = bytes_str("halt");
    assert_int_equal(read_result(&r), STATE_BAD); /* a count is no halt */
    r.key = bytes_str("later");
    assert_int_equal(read_result(&r), 0);
    r.value = bytes_str("\xc1");
    assert_int_equal(read_result(&r), STATE_BAD);
}

/* A newer release adds tables from number 21 on. The number determines their ownership. */
static void unknown_tables_are_merged_by_their_number(void **unused)
{
    (void)unused;
    struct ulid service = id_of(50), node = id_of(1);
    struct record r = good_count(&service);

    r.version.major = 3;
    r.table = (enum table_id)63;
    assert_int_equal(read_result(&r), STATE_NOT_OWNER);
    r.key = id_key(&node);
    assert_int_equal(read_result(&r), 0);
    r.value = bytes_str("\xc1");
    assert_int_equal(read_result(&r), STATE_BAD);
    r.value = instance_value(7);
    r.table = (enum table_id)64;
    assert_int_equal(read_result(&r), STATE_BAD);
}

/* Peers must keep the same rows whether or not they know the table. */
static void known_tables_follow_the_numbering_rule(void **unused)
{
    (void)unused;
    for (unsigned i = TABLE_ID_MAINTENANCE + 1; i < TABLE_COUNT; i++) {
        enum table_rule rule = table_rule((enum table_id)i);

        if (i >= TABLE_OWN_FROM)
            assert_int_equal(rule, RULE_OWN);
        else
            assert_true(rule == RULE_STAMP || rule == RULE_MAJOR);
    }
}

static void unknown_enum_value_is_accepted(void **unused)
{
    (void)unused;
    uint8_t key[32] = {[15] = 1};
    uint8_t value[64];
    struct bytes row = instance_value(7);
    struct record r = {
        .namespace = bytes_str("default"),
        .table = TABLE_ID_INSTANCE,
        .key = bytes_of(key, 32),
        .version = {1, 1},
        .origin = id_of(1),
    };

    memcpy(value, row.data, row.len);
    value[0]++; /* of the map's one field more */
    value[row.len] = 4;
    value[row.len + 1] = 99; /* its state */
    r.value = bytes_of(value, row.len + 2);
    assert_int_equal(read_result(&r), 0);
    value[row.len + 1] = 0xc3; /* no number at all */
    assert_int_equal(read_result(&r), STATE_BAD);
}

static void node_cannot_write_rows_of_another(void **unused)
{
    (void)unused;
    struct ulid node = id_of(1);
    uint8_t long_key[36] = {0};
    struct record r = {
        .namespace = bytes_str("default"),
        .table = TABLE_ID_MEMBER,
        .key = id_key(&node),
        .value = member_value("ann"),
        .version = {1, 1},
        .origin = node,
    };

    long_key[15] = 1;
    assert_int_equal(read_result(&r), 0);
    r.origin = id_of(2);
    assert_int_equal(read_result(&r), STATE_NOT_OWNER);
    r.table = TABLE_ID_INSTANCE;
    r.key = bytes_of(long_key, 32);
    r.value = instance_value(7);
    assert_int_equal(read_result(&r), STATE_NOT_OWNER);
    r.table = TABLE_ID_COMMAND_EVENT;
    r.key = bytes_of(long_key, 36);
    r.flags = ROW_TOMBSTONE; /* nor deletes them */
    r.value = (struct bytes){0};
    assert_int_equal(read_result(&r), STATE_NOT_OWNER);
    r.origin = id_of(1);
    assert_int_equal(read_result(&r), 0);
}

/* ---- what is decided by vote ---- */

/* Decides a write as a proposer does. `to`, if given, receives it immediately. */
static void decide(struct state *by, enum table_id table, struct bytes key, struct bytes value,
                   struct state *to)
{
    struct buf draft = {0};

    assert_int_equal(state_draft(by, table, key, value, &draft), 0);
    assert_false(state_is_record_ahead(to, buf_bytes(&draft)));
    assert_false(state_includes(to, buf_bytes(&draft)));
    assert_int_equal(state_commit_draft(by, buf_bytes(&draft)), 0);
    assert_int_equal(state_merge(to, buf_bytes(&draft)), 0);
    assert_true(state_includes(to, buf_bytes(&draft)));
    buf_deinit(&draft);
}

static void hear_clocks(struct state *s, kith_time their_wall_us)
{
    struct ulid a = id_of(101), b = id_of(102);

    state_add_clock_sample(s, &a, their_wall_us / KITH_MS);
    state_add_clock_sample(s, &b, their_wall_us / KITH_MS);
}

/* The clock that nobody sets began at WALL. */
static void set_right(struct state *s, kith_time wall_us)
{
    state_begin_step(s, wall_us, /* now_us= */ wall_us - WALL);
    hear_clocks(s, wall_us);
    state_on_timer(s);
}

/* Most clocks were ahead for a while, and one host finds only later than the others that its own is right. */
static void check_later_wins(enum table_id table, struct bytes key, struct bytes former,
                             struct bytes later)
{
    struct state *fast = node_new(1), *late = node_new(2), *keeper = node_new(3);

    state_begin_step(fast, WALL + 42 * KITH_MIN, 0);
    hear_clocks(late, WALL + 42 * KITH_MIN);
    decide(fast, table, key, former, late);
    set_right(fast, WALL + KITH_MIN);
    set_right(keeper, WALL + KITH_MIN);
    copy_all(fast, keeper);
    decide(keeper, table, key, later, fast);
    set_right(late, WALL + 2 * KITH_MIN);
    state_begin_step(keeper, WALL + 2 * KITH_MIN, 0);
    copy_all(late, keeper);
    copy_all(keeper, late);
    assert_true(bytes_equal(state_get(keeper, table, key)->value, later));
    assert_true(bytes_equal(state_get(late, table, key)->value, later));
    state_free(fast);
    state_free(late);
    state_free(keeper);
}

static void check_rows(enum table_id table, struct bytes key, const void *former, const void *later)
{
    struct buf a = {0}, b = {0};

    wire_encode(&a, table_value(table), former);
    wire_encode(&b, table_value(table), later);
    check_later_wins(table, key, buf_bytes(&a), buf_bytes(&b));
    buf_deinit(&a);
    buf_deinit(&b);
}

static void clock_skew_cannot_revive_an_earlier_decision(void **unused)
{
    (void)unused;
    uint8_t key[20] = {[15] = 50};
    const struct voter voters[] = {{.node = id_of(1)}, {.node = id_of(2)}};

    check_rows(TABLE_ID_LEASE, bytes_of(key, 20),
               &(struct lease_row){.node = id_of(1), .number = 17, .fence = 5},
               &(struct lease_row){.node = id_of(3), .number = 18, .fence = 6});
    check_rows(TABLE_ID_JOB, bytes_of(key, 16), &(struct job_row){.floor_ms = 1},
               &(struct job_row){.floor_ms = 2});
    check_rows(TABLE_ID_VOTERS, bytes_str("voters"),
               &(struct voters_row){.number = 1, .voters = voters, .voters_n = 2},
               &(struct voters_row){.number = 2, .voters = voters, .voters_n = 1});
    check_rows(TABLE_ID_BRIDGE, bytes_str("us"), &(struct bridge_row){.created_ms = 1},
               &(struct bridge_row){.created_ms = 1, .cluster = id_of(9)});
    check_rows(TABLE_ID_LOCK, bytes_str("a"),
               &(struct lock_row){.session = id_of(7), .node = id_of(1), .count = 1},
               &(struct lock_row){.session = id_of(8), .node = id_of(3), .count = 2});
    check_rows(TABLE_ID_KEY, bytes_str("a"), &(struct key_row){.value = bytes_str("former")},
               &(struct key_row){.value = bytes_str("later")});
}

/* For writes without consensus: a host whose clock was wrong returns with a value that was overwritten a moment
 * later. */
static void write_from_a_wrong_clock_keeps_its_true_age(void **unused)
{
    (void)unused;
    struct state *fast = node_new(1), *right = node_new(2);
    struct buf value = {0};
    struct bytes key = bytes_str("a");

    state_begin_step(fast, WALL + KITH_HOUR, 0); /* nobody has said yet that it is */
    key_row_encode(&value, &(struct key_row){.value = bytes_str("former")});
    assert_int_equal(state_put(fast, TABLE_ID_KEY, key, buf_bytes(&value), 0, 0), 0);
    buf_reset(&value);
    key_row_encode(&value, &(struct key_row){.value = bytes_str("later")});
    state_begin_step(right, WALL + 10 * KITH_MS, 0);
    assert_int_equal(state_put(right, TABLE_ID_KEY, key, buf_bytes(&value), 0, 0), 0);
    set_right(fast, WALL + KITH_SEC);
    set_right(right, WALL + KITH_SEC);
    copy_all(fast, right);
    copy_all(right, fast);
    assert_true(bytes_equal(state_get(right, TABLE_ID_KEY, key)->value, buf_bytes(&value)));
    assert_true(bytes_equal(state_get(fast, TABLE_ID_KEY, key)->value, buf_bytes(&value)));
    buf_deinit(&value);
    state_free(fast);
    state_free(right);
}

/* A slot is removed and recreated. Its lease starts over, but must still win over the deleted one. */
static void new_lease_wins_over_a_deleted_one(void **unused)
{
    (void)unused;
    struct state *s = node_new(1), *other = node_new(2);
    struct buf value = {0};
    uint8_t bytes[20] = {[15] = 50};
    struct bytes key = bytes_of(bytes, 20);

    lease_row_encode(&value, &(struct lease_row){.node = id_of(1), .number = 1});
    for (int i = 0; i < 5; i++)
        decide(s, TABLE_ID_LEASE, key, buf_bytes(&value), other);
    assert_int_equal(state_delete(s, TABLE_ID_LEASE, key, state_major(s, TABLE_ID_LEASE, key) + 1),
                     0);
    copy_all(s, other);
    assert_true(state_is_deleted(other, TABLE_ID_LEASE, key));
    decide(other, TABLE_ID_LEASE, key, buf_bytes(&value), s);
    assert_non_null(state_get(s, TABLE_ID_LEASE, key));
    buf_deinit(&value);
    state_free(s);
    state_free(other);
}

/* Two hosts write them, and neither knows of the other. */
static bool admissions_conflict(struct admission_row first, struct admission_row second)
{
    struct row rows[2] = {{.table = TABLE_ID_ADMISSION, .flags = ROW_UNSEEN, .origin = id_of(1)},
                          {.table = TABLE_ID_ADMISSION, .flags = ROW_UNSEEN, .origin = id_of(2)}};
    struct arena mem = {0};
    struct buf a = {0}, b = {0};

    admission_row_encode(&a, &first);
    admission_row_encode(&b, &second);
    rows[0].value = buf_bytes(&a);
    rows[1].value = buf_bytes(&b);
    bool ret = row_is_conflict(&rows[0], &rows[1], &mem);

    buf_deinit(&a);
    buf_deinit(&b);
    arena_deinit(&mem);
    return ret;
}

static void two_hosts_that_admit_the_same_member_do_not_conflict(void **unused)
{
    (void)unused;
    struct admission_row first = {.id = id_of(3),
                                  .kind = PRINCIPAL_KIND_NODE,
                                  .certificate = bytes_str("one"),
                                  .admitted_by = id_of(1),
                                  .admitted_ms = 1000};
    struct admission_row second = first;

    second.admitted_by = id_of(2);
    second.admitted_ms = 1001;
    assert_false(admissions_conflict(first, second));
    second.revoked = true;
    assert_true(admissions_conflict(first, second));
    second.revoked = false;
    second.certificate = bytes_str("another");
    assert_true(admissions_conflict(first, second));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merging_is_commutative_associative_and_idempotent),
        cmocka_unit_test(peers_converge_in_any_delivery_order),
        cmocka_unit_test(only_the_owner_writes_whatever_the_record),
        cmocka_unit_test(malformed_records_are_rejected),
        cmocka_unit_test(rows_of_table_cluster_are_checked_by_their_key),
        cmocka_unit_test(unknown_tables_are_merged_by_their_number),
        cmocka_unit_test(known_tables_follow_the_numbering_rule),
        cmocka_unit_test(unknown_enum_value_is_accepted),
        cmocka_unit_test(node_cannot_write_rows_of_another),
        cmocka_unit_test(clock_skew_cannot_revive_an_earlier_decision),
        cmocka_unit_test(write_from_a_wrong_clock_keeps_its_true_age),
        cmocka_unit_test(new_lease_wins_over_a_deleted_one),
        cmocka_unit_test(two_hosts_that_admit_the_same_member_do_not_conflict),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
