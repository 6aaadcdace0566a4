/* A member that forges other members' rows or replays old ones is rejected and reported. No honest row is rejected
 * permanently. */
#include "core/gossip/membership/forgery.h"

#include "cluster_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

#define VICTIM 1u
#define LIAR   2u
#define PERIOD (12 * KITH_SEC) /* of the collection of tombstones */
#define NAMED  "sends a row in the name of"
#define FORGED "forged" /* the service of every forged registration */
#define SLOTS  4u       /* registrations that a host may have */

static struct cluster *begin(size_t n, size_t started, bool signs, uint64_t seed)
{
    struct cluster *c = cluster_new(n);

    rng_seed(&c->rng, seed);
    c->tombstones_us = PERIOD;
    for (size_t i = 0; i < n; i++)
        c->signs[i] = signs;
    for (size_t i = 0; i < started; i++)
        node_start(c, i);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    cluster_run(c, KITH_SEC); /* all listen to each other */
    return c;
}

static void restart(struct cluster *c, size_t i, bool signs)
{
    node_kill(c, i);
    c->signs[i] = signs;
    node_start(c, i);
}

/* ---- registrations ---- */

struct key {
    struct ulid node, registration;
};

static struct key key_of(const struct cluster *c, size_t owner, unsigned slot)
{
    return (struct key){node_id(c, owner), {{1, (uint8_t)slot}}};
}

/* NULL: it is deleted. */
static void put(struct cluster *c, size_t i, unsigned slot, const char *service)
{
    struct key key = key_of(c, i, slot);
    struct buf value = {0};

    if (service) {
        registration_row_encode(&value, &(struct registration_row){.service = bytes_str(service)});
        int r = state_put(node_state(c, i), TABLE_ID_REGISTRATION, bytes_of(&key, sizeof(key)),
                          buf_bytes(&value), 0, 0);
        assert_true(r == 0 ||
                    r == STATE_OLD); /* as when it has learnt of a later life of its own */
    } else {
        (void)state_delete(node_state(c, i), TABLE_ID_REGISTRATION, bytes_of(&key, sizeof(key)), 0);
    }
    buf_deinit(&value);
}

static void write_now(struct cluster *c, size_t i, unsigned slot, const char *service)
{
    put(c, i, slot, service);
    node_step(c, i, &(struct event){.kind = EVENT_TIME});
    cluster_run(c, 10 * KITH_MS);
}

static const struct row *held(const struct cluster *c, size_t by, size_t owner, unsigned slot)
{
    struct key key = key_of(c, owner, slot);

    return state_get_any(node_state(c, by), TABLE_ID_REGISTRATION, bytes_of(&key, sizeof(key)));
}

static bool holds(const struct cluster *c, size_t by, size_t owner, unsigned slot,
                  const char *service)
{
    const struct row *row = held(c, by, owner, slot);
    struct registration_row says;
    struct wire_error err;

    if (!row || (row->flags & ROW_TOMBSTONE))
        return !service;
    assert_int_equal(registration_row_decode(&says, row->value, /* mem= */ NULL, &err), 0);
    return service && bytes_equal_str(says.service, service);
}

static bool others_hold(const struct cluster *c, size_t owner, unsigned slot, const char *service)
{
    for (size_t i = 0; i < c->n; i++) {
        if (i != LIAR && node_runs(c, i) && !holds(c, i, owner, slot, service))
            return false;
    }
    return true;
}

/* ---- the liar ---- */

enum lie {
    LIE_UNSIGNED,
    LIE_OWN_KEY,          /* it signs with its key */
    LIE_COPIED_SIGNATURE, /* that of the victim's member row */
    LIE_DELETION,
    LIE_LATER_LIFE,     /* unsigned, as if the victim had gone back to the release before */
    LIE_MEMBER,         /* the same of a member row, which says that the victim left */
    LIE_MEMBER_OWN_KEY, /* one that names the liar's key */
    LIES,
};

static void make_up(struct buf *out, struct cluster *c, enum lie lie, size_t victim, unsigned slot)
{
    const struct member *m = node_member(c, LIAR, victim);
    struct key key = key_of(c, victim, slot);
    struct member_row member = *m->row;
    struct arena mem = {0};
    struct buf value = {0};
    struct wire_error err;
    struct record good, r = {.namespace = bytes_str(STATE_NAMESPACE),
                             .table = TABLE_ID_REGISTRATION,
                             .key = bytes_of(&key, sizeof(key)),
                             .version = {m->incarnation + (lie >= LIE_LATER_LIFE ? 50 : 0), 1000},
                             .origin = m->id};

    if (lie >= LIE_MEMBER) {
        member.left = true;
        member.signer = lie == LIE_MEMBER ? (struct key32){{0}} : c->nodes[LIAR]->sign.public_key;
        member_row_encode(&value, &member);
        r.table = TABLE_ID_MEMBER;
        r.key = ulid_bytes(&m->id);
    } else if (lie == LIE_DELETION) {
        r.flags = ROW_TOMBSTONE;
    } else {
        registration_row_encode(&value, &(struct registration_row){.service = bytes_str(FORGED)});
    }
    r.value = buf_bytes(&value);
    if (lie == LIE_COPIED_SIGNATURE) {
        const struct row *row = state_get(node_state(c, 0), TABLE_ID_MEMBER, ulid_bytes(&m->id));

        assert_int_equal(record_decode(&good, row->record, &mem, &err), 0);
        r.signature = good.signature;
        r.path = good.path;
    }
    record_encode(out, &r);
    if (lie == LIE_OWN_KEY || lie == LIE_MEMBER_OWN_KEY) {
        struct bytes record = buf_bytes(out);

        signature_make(&record, 1, cluster_wall(c) / KITH_MS, c->nodes[LIAR]->sign.secret, &mem);
        buf_reset(out);
        buf_append(out, record.data, record.len);
    }
    buf_deinit(&value);
    arena_deinit(&mem);
}

/* It pushes the record; or it holds it, and so offers it in every comparison. */
static void spread(struct cluster *c, struct bytes record, bool by_push)
{
    if (by_push)
        node_push(c, LIAR, record);
    else
        assert_int_equal(state_load(node_state(c, LIAR), record), 0);
}

static void tell_lie(struct cluster *c, enum lie lie, size_t victim, unsigned slot, bool by_push)
{
    struct buf record = {0};

    make_up(&record, c, lie, victim, slot);
    spread(c, buf_bytes(&record), by_push);
    buf_deinit(&record);
}

static size_t liar_named_by(const struct cluster *c, size_t i)
{
    return node_logged(c, i, "n2: " NAMED);
}

static void all_name_the_liar_once_and_nobody_else(const struct cluster *c)
{
    for (size_t i = 0; i < c->n; i++) {
        if (i == LIAR || !node_runs(c, i))
            continue;
        assert_int_equal(liar_named_by(c, i), 1);
        assert_int_equal(node_logged(c, i, NAMED), 1);
    }
}

static void nobody_is_named(const struct cluster *c)
{
    for (size_t i = 0; i < c->n; i++)
        assert_int_equal(node_logged(c, i, NAMED), 0);
}

static void end_alike(struct cluster *c)
{
    assert_true(cluster_same_tables(c, KITH_MIN));
    cluster_free(c);
}

/* ---- stories ---- */

static void every_forgery_is_rejected_by_all_and_reported_once(void **unused)
{
    (void)unused;
    for (unsigned k = 0; k < 2 * LIES; k++) {
        struct cluster *c = begin(4, 4, /* signs= */ true, k);

        write_now(c, VICTIM, 0, "web");
        for (int again = 0; again < 3; again++) {
            tell_lie(c, (enum lie)(k / 2), VICTIM, 0, /* by_push= */ k % 2);
            cluster_run(c, 10 * KITH_MS);
            assert_true(others_hold(c, VICTIM, 0, "web"));
            assert_int_equal(node_sees(c, 0, VICTIM), MEMBER_STATE_ALIVE);
        }
        cluster_run(c, 2 * FORGERY_SYNC_TIMEOUT);
        assert_true(others_hold(c, VICTIM, 0, "web"));
        assert_int_equal(node_logged(c, 0, "was downgraded"), 0);
        /* A member row that the liar only holds is outdated as soon as the victim has heard of it. */
        if (k / 2 >= LIE_MEMBER && k % 2 == 0)
            assert_int_equal(liar_named_by(c, VICTIM), 1);
        else
            all_name_the_liar_once_and_nobody_else(c);
        node_kill(c, LIAR);
        end_alike(c);
    }
}

static void forgery_is_accepted_without_signatures(void **unused)
{
    struct cluster *c = begin(4, 4, /* signs= */ false, 1);

    (void)unused;
    write_now(c, VICTIM, 0, "web");
    tell_lie(c, LIE_UNSIGNED, VICTIM, 0, /* by_push= */ true);
    cluster_run(c, 10 * KITH_MS);
    assert_true(others_hold(c, VICTIM, 0, FORGED));
    cluster_free(c);
}

static void forgery_stops_at_the_neighbours_in_the_tree(void **unused)
{
    struct cluster *c = begin(12, 12, /* signs= */ true, 1);
    size_t named = 0;

    (void)unused;
    cluster_run(c, 10 * KITH_SEC);
    assert_true(node_count(c, LIAR, "neighbours") > 0);
    tell_lie(c, LIE_OWN_KEY, VICTIM, 0, /* by_push= */ true);
    cluster_run(c, 3 * KITH_SEC);
    assert_true(others_hold(c, VICTIM, 0, NULL));
    for (size_t i = 0; i < c->n; i++) {
        assert_int_equal(node_logged(c, i, NAMED), liar_named_by(c, i));
        named += liar_named_by(c, i);
    }
    assert_true(named > 0);
    write_now(c, VICTIM, 0, "web");
    cluster_run(c, 100 * KITH_MS);
    assert_true(others_hold(c, VICTIM, 0, "web"));
    end_alike(c);
}

static void rows_of_a_dead_host_are_also_protected(void **unused)
{
    struct cluster *c = begin(5, 4, /* signs= */ true, 1);

    (void)unused;
    write_now(c, VICTIM, 0, "web");
    node_kill(c, VICTIM);
    assert_true(cluster_sees(c, VICTIM, MEMBER_STATE_DEAD, 10 * KITH_SEC) >= 0);
    node_seeds(c, 4, "0");
    node_start(c, 4); /* never sees the victim, and gets each row with its path from others */
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    cluster_run(c, KITH_SEC);
    for (unsigned lie = 0; lie < LIES; lie++)
        tell_lie(c, (enum lie)lie, VICTIM, 0, /* by_push= */ true);
    cluster_run(c, 2 * FORGERY_SYNC_TIMEOUT);
    assert_true(others_hold(c, VICTIM, 0, "web"));
    assert_int_equal(node_sees(c, 4, VICTIM), MEMBER_STATE_DEAD);
    all_name_the_liar_once_and_nobody_else(c);
    end_alike(c);
}

static void keep_record(struct buf *out, const struct cluster *c, size_t owner, unsigned slot)
{
    struct bytes record = held(c, LIAR, owner, slot)->record;

    buf_reset(out);
    buf_append(out, record.data, record.len);
}

static void a_deleted_row_stays_deleted_when_its_tombstone_has_gone(void **unused)
{
    (void)unused;
    for (int by_push = 0; by_push < 2; by_push++) {
        struct cluster *c = begin(4, 4, /* signs= */ true, 1);
        struct buf old = {0};

        write_now(c, VICTIM, 0, "web");
        keep_record(&old, c, VICTIM, 0);
        write_now(c, VICTIM, 0, "newer");
        node_push(c, LIAR, buf_bytes(&old));
        cluster_run(c, KITH_SEC);
        assert_true(others_hold(c, VICTIM, 0, "newer"));
        write_now(c, VICTIM, 0, NULL);
        cluster_run(c, 3 * PERIOD);
        assert_null(held(c, 0, VICTIM, 0));
        nobody_is_named(c); /* an honest peer that lags also sends old rows */

        spread(c, buf_bytes(&old), by_push);
        for (int i = 0; i < 150; i++) {
            cluster_run(c, 100 * KITH_MS);
            assert_true(others_hold(c, VICTIM, 0, NULL));
        }
        assert_int_equal(liar_named_by(c, VICTIM), 1);
        if (by_push)
            all_name_the_liar_once_and_nobody_else(c);
        buf_deinit(&old);
        end_alike(c);
    }
}

/* As if its disk had lost it. */
static void lose_row(struct cluster *c, size_t i, size_t owner, unsigned slot)
{
    struct key key = key_of(c, owner, slot);
    struct buf name = {0};

    node_kill(c, i);
    state_storage_key(&name, TABLE_ID_REGISTRATION, bytes_str(STATE_NAMESPACE),
                      bytes_of(&key, sizeof(key)));
    disk_write(&c->nodes[i]->disk, &(struct store_write){.key = buf_bytes(&name)});
    buf_deinit(&name);
    node_start(c, i);
    assert_null(held(c, i, owner, slot));
}

static void missed_row_arrives_whether_or_not_its_owner_is_alive(void **unused)
{
    struct cluster *c = begin(5, 4, /* signs= */ true, 1);

    (void)unused;
    write_now(c, VICTIM, 0, "web");
    write_now(c, VICTIM, 1, "gone");
    write_now(c, VICTIM, 1, NULL);
    cluster_run(c, 3 * PERIOD);
    lose_row(c, 3, VICTIM, 0);
    assert_true(cluster_same_tables(c, 20 * KITH_SEC));
    assert_true(state_merge_count(node_state(c, 3), STATE_UNPROVEN) > 0);
    node_start(c, 4);
    assert_true(cluster_agrees(c, 10 * KITH_SEC));
    node_kill(c, VICTIM);
    lose_row(c, 3, VICTIM, 0);
    cluster_run(c, FORGERY_OWNER_TIMEOUT + FORGERY_SYNC_TIMEOUT);
    assert_true(others_hold(c, VICTIM, 0, "web"));
    assert_int_equal(node_logged(c, 3, "may be compromised"), 0);
    end_alike(c);
}

static void rolling_upgrade_and_downgrade(void **unused)
{
    struct cluster *c = begin(4, 4, /* signs= */ false, 1);
    struct arena mem = {0};

    (void)unused;
    write_now(c, VICTIM, 0, "web");
    for (size_t k = 0; k < 3 * c->n; k++) {
        size_t i = k % c->n;

        restart(c, i, /* signs= */ k / c->n != 1);
        write_now(c, i, 1, c->signs[i] ? "new" : "old");
        assert_true(cluster_agrees(c, 5 * KITH_SEC));
        assert_true(cluster_same_tables(c, 10 * KITH_SEC));
        assert_true(others_hold(c, i, 1, c->signs[i] ? "new" : "old"));
    }
    cluster_run(c, 2 * FORGERY_SYNC_TIMEOUT);
    nobody_is_named(c);
    assert_int_equal(node_logged(c, 3, "n0 was downgraded to a version that does not sign"), 1);

    /* What the release before wrote was written again, so a row that is dated back to it loses. */
    assert_true(others_hold(c, VICTIM, 0, "web"));
    assert_true(signature_is_present(held(c, 0, VICTIM, 0)->record, &mem));
    assert_int_equal(held(c, 0, VICTIM, 0)->version.major,
                     node_member(c, 0, VICTIM)->row->signs_since);
    arena_deinit(&mem);
    end_alike(c);
}

static void a_host_that_lost_its_registry_keeps_the_rows_that_it_had_not_signed(void **unused)
{
    struct cluster *c = begin(4, 4, /* signs= */ true, 1);

    (void)unused;
    restart(c, VICTIM, /* signs= */ false);
    write_now(c, VICTIM, 0, "web");
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    disk_free(&c->nodes[VICTIM]->disk);
    restart(c, VICTIM, /* signs= */ true);
    cluster_run(c, 2 * FORGERY_SYNC_TIMEOUT);
    assert_true(others_hold(c, VICTIM, 0, "web"));
    assert_false(key32_is_zero(&node_member(c, 0, VICTIM)->row->signer));
    nobody_is_named(c);
    end_alike(c);
}

/* Only host 0 learns of the downgrade, and the others cannot confirm it with the owner. */
static void rows_of_a_downgraded_dead_host_are_eventually_accepted(void **unused)
{
    struct cluster *c = begin(3, 3, /* signs= */ true, 1);

    (void)unused;
    node_kill(c, 2);
    restart(c, VICTIM, /* signs= */ false);
    write_now(c, VICTIM, 0, "web");
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    node_kill(c, VICTIM);
    node_start(c, 2);
    cluster_run(c, FORGERY_OWNER_TIMEOUT / 2);
    assert_true(holds(c, 2, VICTIM, 0, NULL));
    assert_true(cluster_agrees(c, FORGERY_OWNER_TIMEOUT));
    assert_true(cluster_same_tables(c, 20 * KITH_SEC));
    assert_true(holds(c, 2, VICTIM, 0, "web"));
    assert_int_equal(
        node_logged(c, 2,
                    "n1 was downgraded to a version that does not sign its rows, according to n0"),
        1);
    cluster_free(c);
}

/* A known limit: a host that is down for long cannot dispute a forgery. */
static void forged_rows_are_removed_when_their_owner_returns(void **unused)
{
    struct cluster *c = begin(4, 4, /* signs= */ true, 1);

    (void)unused;
    write_now(c, VICTIM, 0, "web");
    node_kill(c, VICTIM);
    assert_true(cluster_sees(c, VICTIM, MEMBER_STATE_DEAD, 10 * KITH_SEC) >= 0);
    tell_lie(c, LIE_MEMBER, VICTIM, 0, /* by_push= */ true);
    cluster_run(c, FORGERY_OWNER_TIMEOUT + KITH_SEC);
    tell_lie(c, LIE_MEMBER, VICTIM, 0, /* by_push= */ true);
    tell_lie(c, LIE_LATER_LIFE, VICTIM, 0, /* by_push= */ true);
    cluster_run(c, KITH_SEC);
    assert_true(others_hold(c, VICTIM, 0, FORGED));
    assert_int_equal(node_logged(c, 0, "does not sign its rows, according to n2"), 1);
    node_kill(c, LIAR);
    node_start(c, VICTIM);
    assert_true(cluster_agrees(c, 20 * KITH_SEC));
    assert_true(cluster_same_tables(c, 20 * KITH_SEC));
    assert_true(others_hold(c, VICTIM, 0, "web"));
    cluster_free(c);
}

static void owner_overwrites_forgeries_accepted_by_an_older_release(void **unused)
{
    struct cluster *c = begin(4, 4, /* signs= */ true, 1);

    (void)unused;
    write_now(c, VICTIM, 0, "web");
    restart(c, 3, /* signs= */ false);
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    cluster_run(c, KITH_SEC);
    tell_lie(c, LIE_UNSIGNED, VICTIM, 0, /* by_push= */ true);
    tell_lie(c, LIE_LATER_LIFE, VICTIM, 1, /* by_push= */ true);
    cluster_run(c, 10 * KITH_MS);
    assert_true(holds(c, 3, VICTIM, 0, FORGED) && holds(c, 3, VICTIM, 1, FORGED));
    assert_true(cluster_same_tables(c, KITH_MIN));
    assert_true(others_hold(c, VICTIM, 0, "web") && others_hold(c, VICTIM, 1, NULL));
    cluster_free(c);
}

static void upgrade_drops_previously_accepted_forgeries(void **unused)
{
    struct cluster *c = begin(4, 4, /* signs= */ true, 1);

    (void)unused;
    restart(c, 3, /* signs= */ false);
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    cluster_run(c, KITH_SEC);
    tell_lie(c, LIE_UNSIGNED, VICTIM, 0, /* by_push= */ true);
    cluster_run(c, 10 * KITH_MS);
    assert_true(holds(c, 3, VICTIM, 0, FORGED));
    restart(c, 3, /* signs= */ true);
    assert_true(others_hold(c, VICTIM, 0, NULL));
    end_alike(c);
}

/* A member can admit any key under any id, and answer in any name. */
static void owner_is_identified_only_by_its_key_and_address(void **unused)
{
    struct cluster *c = begin(5, 4, /* signs= */ true, 1);
    const struct node *spare = c->nodes[4];
    struct stranger as_victim = {.id = node_id(c, VICTIM),
                                 .boot = c->nodes[VICTIM]->boot,
                                 .key = &spare->curve.public_key,
                                 .socket = SOCKET_BULK,
                                 .route = 1,
                                 .from = "127.0.0.3"};
    struct buf value = {0}, record = {0}, payload = {0};

    (void)unused;
    admission_row_encode(&value, &(struct admission_row){.id = as_victim.id,
                                                         .kind = PRINCIPAL_KIND_NODE,
                                                         .key = spare->sign.public_key});
    assert_int_equal(state_put(node_state(c, LIAR), TABLE_ID_ADMISSION,
                               bytes_of(as_victim.key, sizeof(struct key32)), buf_bytes(&value), 0,
                               0),
                     0);
    assert_true(cluster_same_tables(c, 10 * KITH_SEC));
    make_up(&record, c, LIE_MEMBER, VICTIM, 0);
    struct bytes records = buf_bytes(&record);
    rows_encode(&payload, &(struct rows){.records = &records, .records_n = 1});
    (void)node_frame(c, 0, &as_victim, WIRE_ROWS, buf_bytes(&payload));
    as_victim.key = NULL;
    as_victim.route = 0;
    (void)node_frame(c, 0, &as_victim, WIRE_ROWS, buf_bytes(&payload));
    assert_int_equal(state_merge_count(node_state(c, 0), STATE_UNPROVEN), 2);
    cluster_run(c, 2 * FORGERY_SYNC_TIMEOUT);
    assert_int_equal(node_sees(c, 0, VICTIM), MEMBER_STATE_ALIVE);
    assert_int_equal(node_logged(c, 0, "127.0.0.3: " NAMED), 1);
    buf_deinit(&value);
    buf_deinit(&record);
    buf_deinit(&payload);
    end_alike(c);
}

static void a_batch_has_one_signature(void **unused)
{
    struct cluster *c = begin(3, 3, /* signs= */ true, 1);
    struct record first, other;
    struct wire_error err;

    (void)unused;
    for (unsigned slot = 0; slot < 99; slot++)
        put(c, VICTIM, slot, "first");
    write_now(c, VICTIM, 0, "second");
    assert_true(others_hold(c, VICTIM, 0, "second"));
    assert_int_equal(record_decode(&first, held(c, 0, VICTIM, 0)->record, NULL, &err), 0);
    for (unsigned slot = 1; slot < 99; slot++) {
        assert_int_equal(record_decode(&other, held(c, 0, VICTIM, slot)->record, NULL, &err), 0);
        assert_true(first.signature.len > 0 && bytes_equal(other.signature, first.signature));
    }
    lose_row(c, 0, VICTIM, 50);
    end_alike(c);
}

/* ---- seeds ---- */

/* Hosts write, restart and are cut off; and either one of them lies, or they change their versions. */
struct story {
    struct cluster *c;
    bool has_liar;
    kith_time heal_us;
    struct buf kept;  /* a record that the liar will replay */
    struct disk copy; /* of the victim's data directory */
    bool
        went_back; /* to that copy: what it wrote unsigned since then cannot be told from forgeries */
};

static size_t draw(struct story *s, size_t below)
{
    return (size_t)rng_below(&s->c->rng, below);
}

static void liar_acts(struct story *s, size_t victim, unsigned slot)
{
    size_t what = draw(s, LIES + 3);

    if (what < LIES)
        tell_lie(s->c, (enum lie)what, victim, slot, /* by_push= */ draw(s, 2));
    else if (s->kept.len > 0)
        spread(s->c, buf_bytes(&s->kept), /* by_push= */ draw(s, 2));
    else if (held(s->c, LIAR, victim, slot))
        keep_record(&s->kept, s->c, victim, slot);
}

static void copy_disk(struct disk *to, const struct disk *from)
{
    disk_free(to);
    for (const struct stored *r = from->rows; r < from->rows + from->n; r++)
        disk_write(to, &(struct store_write){.local = r->local,
                                             .key = buf_bytes(&r->key),
                                             .value = buf_bytes(&r->value)});
}

static void copy_or_put_back(struct story *s)
{
    struct disk *disk = &s->c->nodes[VICTIM]->disk;

    if (s->copy.n == 0) {
        copy_disk(&s->copy, disk);
    } else if (!s->went_back) {
        s->went_back = true;
        copy_disk(disk, &s->copy);
        restart(s->c, VICTIM, /* signs= */ draw(s, 2));
    }
}

static void something_happens(struct story *s)
{
    static const char *const services[] = {"a", "b", "c", NULL, NULL};
    struct cluster *c = s->c;
    size_t i = draw(s, c->n), what = draw(s, 10);
    unsigned slot = (unsigned)draw(s, SLOTS);

    if (s->has_liar && i == LIAR)
        return;
    if (what < 4)
        write_now(c, i, slot, services[draw(s, 5)]);
    else if (what < 5)
        cluster_cut(c, i, (i + 1 + draw(s, c->n - 1)) % c->n, draw(s, 2));
    else if (what < 6)
        restart(c, i, c->signs[i]);
    else if (s->has_liar)
        liar_acts(s, i, slot);
    else if (what < 8)
        restart(c, i, !c->signs[i]);
    else if (what < 9 && i < 2)
        copy_or_put_back(s);
}

/* A forgery about a host that is silent for long is accepted. Also, a frame that a partition delays beyond the
 * tombstone retention (hours in production) counts as a replay. */
static void keep_cuts_short(struct story *s)
{
    struct cluster *c = s->c;

    for (struct flight *f = c->flights; f < c->flights + c->flights_n; f++) {
        if (f->kind == FLIGHT_FRAME && c->cut[f->from][f->to])
            f->life = UINT64_MAX; /* nobody's: it is lost */
    }
    if (c->now_us < s->heal_us)
        return;
    memset(c->cut, 0, sizeof(c->cut));
    cluster_run(c, KITH_SEC);
    s->heal_us = c->now_us + FORGERY_OWNER_TIMEOUT / 2;
}

static void pass(const struct story *s, kith_time for_us)
{
    cluster_run(s->c, for_us);
    if (s->went_back && !node_runs(s->c, VICTIM)) /* it has taken itself for a clone, and ended */
        node_start(s->c, VICTIM);
}

static const char *wrong_now(const struct story *s)
{
    const struct cluster *c = s->c;

    for (size_t i = 0; i < c->n; i++) {
        if (s->has_liar && i == LIAR)
            continue;
        if (!node_runs(c, i))
            return "a host has ended";
        if (!s->has_liar && !s->went_back && state_merge_count(node_state(c, i), STATE_FORGED) > 0)
            return "an honest row was taken for a forgery";
        for (size_t k = 0; k < c->n * SLOTS; k++) {
            const struct row *row = held(c, i, k / SLOTS, k % SLOTS);

            if (row && row->version.minor == 1000)
                return "a forged row is held";
        }
    }
    return NULL;
}

static const char *wrong_in_the_end(const struct story *s)
{
    struct cluster *c = s->c;

    memset(c->cut, 0, sizeof(c->cut));
    if (s->has_liar)
        node_kill(c, LIAR);
    pass(s, s->went_back ? PERIOD : KITH_SEC);
    if (!cluster_agrees(c, 6 * KITH_MIN) || !cluster_same_tables(c, 2 * KITH_MIN))
        return "the registries stay different";
    for (size_t i = 0; s->has_liar && i < c->n; i++) {
        if (i != LIAR && node_logged(c, i, "was downgraded") > 0)
            return "a forged member row was believed";
        if (i != LIAR && liar_named_by(c, i) > c->nodes[i]->life)
            return "the liar is named more than once in a run";
        if (i != LIAR && node_logged(c, i, NAMED) != liar_named_by(c, i))
            return "an honest host is named";
    }
    return wrong_now(s);
}

static const char *tell_story(uint64_t seed)
{
    size_t n = seed % 16 >= 14 ? 10 : 4 + seed / 2 % 2;
    struct story s = {.c = begin(n, n, /* signs= */ seed % 4 != 0, seed), .has_liar = seed % 2};
    const char *wrong = NULL;

    for (int i = 0; i < 40 && !wrong; i++) {
        something_happens(&s);
        pass(&s, draw(&s, 12) ? (kith_time)draw(&s, KITH_SEC) : PERIOD);
        if (s.has_liar)
            keep_cuts_short(&s);
        wrong = wrong_now(&s);
    }
    wrong = wrong ? wrong : wrong_in_the_end(&s);
    buf_deinit(&s.kept);
    disk_free(&s.copy);
    cluster_free(s.c);
    return wrong;
}

static void random_scenarios(void **unused)
{
    const char *many = getenv("KITH_SEEDS"), *one = getenv("KITH_SEED");
    uint64_t first = one ? strtoull(one, NULL, 10) : 1;
    uint64_t n = many ? strtoull(many, NULL, 10) : one ? 1 : 4, failed = 0;

    (void)unused;
    /* An old data directory and the previous release, at the incarnation that was signed. */
    assert_null(tell_story(1064));
    for (uint64_t seed = first; seed < first + n; seed++) {
        const char *wrong = tell_story(seed);

        if (wrong)
            print_error("KITH_SEED=%llu: %s\n", (unsigned long long)seed, wrong);
        failed += wrong != NULL;
    }
    assert_int_equal(failed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_forgery_is_rejected_by_all_and_reported_once),
        cmocka_unit_test(forgery_is_accepted_without_signatures),
        cmocka_unit_test(forgery_stops_at_the_neighbours_in_the_tree),
        cmocka_unit_test(rows_of_a_dead_host_are_also_protected),
        cmocka_unit_test(a_deleted_row_stays_deleted_when_its_tombstone_has_gone),
        cmocka_unit_test(missed_row_arrives_whether_or_not_its_owner_is_alive),
        cmocka_unit_test(rolling_upgrade_and_downgrade),
        cmocka_unit_test(a_host_that_lost_its_registry_keeps_the_rows_that_it_had_not_signed),
        cmocka_unit_test(rows_of_a_downgraded_dead_host_are_eventually_accepted),
        cmocka_unit_test(forged_rows_are_removed_when_their_owner_returns),
        cmocka_unit_test(owner_overwrites_forgeries_accepted_by_an_older_release),
        cmocka_unit_test(upgrade_drops_previously_accepted_forgeries),
        cmocka_unit_test(owner_is_identified_only_by_its_key_and_address),
        cmocka_unit_test(a_batch_has_one_signature),
        cmocka_unit_test(random_scenarios),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
