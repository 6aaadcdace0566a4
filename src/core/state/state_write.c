#include "core/state/cluster_time.h"
#include "core/state/state_internal.h"
#include "core/wire/unknown_fields.h"

#include <assert.h>

/* ---- local writes ---- */

/* Returns a timestamp later than that of `current`, even if the clock was set back since `current` was accepted: a
 * local write causally follows it. Returns 0 if no later timestamp exists. */
static uint64_t next_stamp(struct state *s, const struct row *current)
{
    uint64_t stamp = hlc_now(&s->hlc, s->wall_us);

    if (current && current->version.minor >= stamp)
        stamp = hlc_after(current->version.minor);
    return stamp;
}

uint64_t state_next_stamp(struct state *s)
{
    return next_stamp(s, /* current= */ NULL);
}

/* A host whose clock is ahead still admits hosts and reports faults, with the majority's time as the stamp. */
static bool takes_majority_stamp(const struct state *s, enum table_id table)
{
    return (table == TABLE_ID_ADMISSION ||
            (table == TABLE_ID_ALERT && cluster_time_is_confirmed(s))) &&
           state_is_clock_ahead(s);
}

static uint64_t next_majority_stamp(const struct state *s, const struct row *current)
{
    uint64_t stamp = hlc_from_wall(s->wall_us - clocks_skew(&s->clocks));

    return current && current->version.minor >= stamp ? current->version.minor + 1 : stamp;
}

static struct version next_version(struct state *s, enum table_rule rule, const struct row *current,
                                   uint64_t major)
{
    switch (rule) {
    case RULE_OWN:
        return (struct version){s->config.incarnation, ++s->sequence};
    case RULE_MAJOR:
        return (struct version){
            major, next_stamp(s, current && current->version.major == major ? current : NULL)};
    case RULE_NAME:
        if (current)
            major = current->version.major + row_is_tombstone(current);
        return (struct version){major, next_stamp(s, current)};
    case RULE_IMMUTABLE:
        if (current && !row_is_tombstone(current))
            major = current->version.major;
        return (struct version){current ? major : 0, next_stamp(s, current)};
    default:
        return (struct version){0, next_stamp(s, current)};
    }
}

/* The checks that can be made before a version is allocated. */
static int precheck_write(struct state *s, enum table_rule rule, const struct row *current,
                          const struct record *record, uint64_t major)
{
    bool deletes = (record->flags & ROW_TOMBSTONE) != 0;

    if (rule != RULE_OWN && rule != RULE_MAJOR && state_is_clock_ahead(s) &&
        !takes_majority_stamp(s, record->table))
        return STATE_AHEAD;
    if (deletes)
        return !current || row_is_tombstone(current) ? STATE_OLD : 0;
    if (rule == RULE_IMMUTABLE && current &&
        !(row_is_tombstone(current) && major > current->version.major)) {
        bool same = !row_is_tombstone(current) && bytes_equal(current->value, record->value);
        return same ? STATE_OLD : STATE_IMMUTABLE;
    }
    return 0;
}

int64_t state_unconfirmed_ms(const struct state *s)
{
    int64_t ms = s->wall_us / KITH_MS;
    int64_t stamped_ms = hlc_wall_us(s->hlc.last) / KITH_MS;

    ms = stamped_ms > ms ? stamped_ms : ms;
    ms = s->confirmed_ms >= ms ? s->confirmed_ms + 1 : ms;
    return s->collected_ms >= ms ? s->collected_ms + 1 : ms;
}

enum write_mode {
    WRITE_NORMAL,
    WRITE_BLIND,  /* the writer had not seen the current row */
    WRITE_FORCED, /* skips precheck_write(), so a tombstone can be rewritten */
};

/* Completes and encodes the record, and checks that it would win now. *ret is its row, and *ret_old the version that
 * it would replace. */
static int build_record(struct state *s, struct record *record, uint64_t major,
                        enum write_mode mode, struct buf *encoded, struct row *ret,
                        struct content **ret_old)
{
    struct wire_error err;

    arena_reset(&s->scratch);
    record->namespace = bytes_str(STATE_NAMESPACE);
    record->origin = s->config.self;
    if (wire_check(&record_struct, record, &err) != 0 || table_is_invalid(record->table))
        return STATE_BAD;

    enum table_rule rule = table_rule(record->table);
    struct content *old = table_find(&s->table, record->table, record->namespace, record->key);
    const struct row *current = old ? content_row(old, &s->scratch) : NULL;
    int r = mode == WRITE_FORCED ? 0 : precheck_write(s, rule, current, record, major);
    if (r != 0)
        return r;
    uint64_t original_stamp = record->version.minor;

    record->version = takes_majority_stamp(s, record->table)
                          ? (struct version){0, next_majority_stamp(s, current)}
                          : next_version(s, rule, current, major);
    if (original_stamp && original_stamp < record->version.minor)
        record->version.minor = original_stamp;
    if (mode != WRITE_BLIND)
        row_set_ancestry(record, current, &s->scratch);
    if (record->flags & ROW_TOMBSTONE) {
        record->expires_ms = current ? current->expires_ms : record->expires_ms;
        record->deleted_ms += state_unconfirmed_ms(s); /* so it is outside all confirmed periods */
    }
    record_encode(encoded, record);
    r = row_read(ret, buf_bytes(encoded), &s->config.cluster, &s->scratch);
    if (r == 0 && current && row_compare(ret, current, &s->scratch) <= 0)
        r = STATE_OLD;
    *ret_old = old;
    return r;
}

static int write_row(struct state *s, struct record *record, uint64_t major, enum write_mode mode)
{
    struct buf encoded = {0};
    struct content *old;
    struct row row;
    int r = build_record(s, record, major, mode, &encoded, &row, &old);

    if (r == 0)
        state_accept(s, &row, old, /* own= */ true);
    buf_deinit(&encoded);
    return r;
}

int state_put(struct state *s, enum table_id table, struct bytes key, struct bytes value,
              uint64_t major, int64_t expires_ms)
{
    struct record record = {.table = table, .key = key, .value = value, .expires_ms = expires_ms};

    return write_row(s, &record, major, WRITE_NORMAL);
}

int state_put_copy(struct state *s, enum table_id table, struct bytes key, struct bytes value,
                   struct version version)
{
    struct record record = {.table = table, .key = key, .value = value, .version = version};

    assert(table_rule(table) == RULE_IMMUTABLE);
    return write_row(s, &record, version.major, WRITE_NORMAL);
}

int state_delete(struct state *s, enum table_id table, struct bytes key, uint64_t major)
{
    struct record record = {.table = table, .key = key, .flags = ROW_TOMBSTONE};

    return write_row(s, &record, major, WRITE_NORMAL);
}

int state_delete_unseen(struct state *s, enum table_id table, struct bytes key)
{
    struct record record = {.table = table, .key = key, .flags = ROW_TOMBSTONE};

    return state_is_clock_ahead(s) ? STATE_AHEAD
                                   : write_row(s, &record, /* major= */ 0, WRITE_FORCED);
}

void state_rewrite(struct state *s, const struct row *row)
{
    struct record record = {.table = row->table,
                            .key = row->key,
                            .value = row->value,
                            .flags = row->flags,
                            .expires_ms = row->expires_ms};

    (void)write_row(s, &record, /* major= */ 0, WRITE_FORCED);
}

int state_replace(struct state *s, enum table_id table, struct bytes key, struct bytes value)
{
    struct record record = {.table = table,
                            .key = key,
                            .value = value,
                            .flags = ROW_UNSEEN | (value.len ? 0 : ROW_TOMBSTONE)};
    struct buf encoded = {0};
    struct content *old;
    struct row row;
    int r = build_record(s, &record, /* major= */ 0, WRITE_BLIND, &encoded, &row, &old);

    if (r == 0)
        r = state_commit_draft(s, buf_bytes(&encoded));
    buf_deinit(&encoded);
    return r;
}

/* ---- drafts ---- */

int state_draft(struct state *s, enum table_id table, struct bytes key, struct bytes value,
                struct buf *ret)
{
    struct record record = {.table = table, .key = key, .value = value};
    struct content *old;
    struct row row;

    if (value.len == 0) {
        record.flags = ROW_TOMBSTONE;
        record.deleted_ms = STATE_DRAFT_POSTDATE / KITH_MS;
    }
    if (state_is_clock_ahead(s)) /* for every table: the voters rely on their clocks too */
        return STATE_AHEAD;
    int r = build_record(s, &record, state_major(s, table, key) + 1, WRITE_NORMAL, ret, &row, &old);

    return r == 0 && state_is_record_ahead(s, buf_bytes(ret)) ? STATE_AHEAD : r;
}

bool state_is_record_ahead(const struct state *s, struct bytes record)
{
    struct record r;
    struct wire_error err;
    struct arena mem = {0};
    bool ahead =
        record_decode(&r, record, &mem, &err) != 0 || table_is_invalid(r.table) ||
        (table_rule(r.table) == RULE_STAMP &&
         hlc_wall_us(r.version.minor) - HLC_MAX_AHEAD > s->wall_us + clocks_lag(&s->clocks));

    arena_deinit(&mem);
    return ahead;
}

void state_observe_draft(struct state *s, struct bytes record)
{
    struct row row;

    arena_reset(&s->scratch);
    if (state_read(s, &row, record) == 0)
        (void)hlc_observe(&s->hlc, row.version.minor, s->wall_us);
}

/* ---- repair after a clock correction ---- */

/* Returns the record's timestamp minus `ahead_us`. The result is capped at the current time and, within that cap, is
 * later than the version that the record replaced. */
static uint64_t corrected_stamp(struct state *s, const struct record *r, kith_time ahead_us)
{
    uint64_t stamp = hlc_earlier(r->version.minor, ahead_us), before = r->based_on.minor;

    if (hlc_wall_us(stamp) > s->wall_us)
        return hlc_now(&s->hlc, s->wall_us);
    return before >= stamp && hlc_wall_us(before) <= s->wall_us ? hlc_after(before) : stamp;
}

static void restamp_row(struct state *s, struct content *old, kith_time ahead_us)
{
    const struct row *current = state_view(s, old);
    struct record record;
    struct wire_error err;
    struct buf encoded = {0};
    struct row row;

    arena_reset(&s->scratch);
    int r = record_decode(&record, current->record, &s->scratch, &err);
    assert(r == 0); /* checked by row_read() */
    record.origin = s->config.self;
    record.version = (struct version){0, corrected_stamp(s, &record, ahead_us)};
    row_set_ancestry(&record, current, &s->scratch);
    record_encode(&encoded, &record);
    wire_keep_unknown_fields(&encoded, &record_struct, current->record);
    if (row_read(&row, buf_bytes(&encoded), &s->config.cluster, &s->scratch) == 0)
        state_accept(s, &row, old, /* own= */ true);
    buf_deinit(&encoded);
}

static void store_offset(struct state *s, kith_time ahead_us)
{
    s->stored_ahead_us = ahead_us;
    state_put_local(s, bytes_str(CLOCK_AHEAD_ROW_NAME),
                    bytes_of(&ahead_us, ahead_us ? sizeof(ahead_us) : 0));
}

/* A reboot often corrects the clock, and the next run does not see that step. The margin keeps the jitter of the
 * samples from causing writes. */
static void remember_offset(struct state *s)
{
    kith_time ahead_us = s->ran_ahead_us ? s->ran_ahead_us : clocks_skew(&s->clocks);

    if (ahead_us - KITH_SEC > s->stored_ahead_us && !clocks_agree(&s->clocks, s->wall_us))
        store_offset(s, ahead_us);
}

void state_repair_stamps(struct state *s)
{
    bool ran_ahead = hlc_wall_us(s->hlc.last) - HLC_MAX_AHEAD > s->wall_us;

    remember_offset(s);
    if ((!ran_ahead && !s->has_future_rows && !s->ran_ahead_us && !s->stored_ahead_us) ||
        !clocks_agree(&s->clocks, s->wall_us))
        return;
    kith_time ahead_us = s->ran_ahead_us ? s->ran_ahead_us : s->stored_ahead_us;

    if (!ahead_us) /* It was never measured, so assume that the latest write happened just now. */
        ahead_us = hlc_wall_us(s->hlc.last) - s->wall_us;
    if (s->stored_ahead_us)
        store_offset(s, 0);
    if (ran_ahead)
        s->hlc.last = hlc_from_wall(s->wall_us);
    s->has_future_rows = false;
    s->ran_ahead_us = 0;
    for (uint32_t i = 1; i < TABLE_COUNT; i++) {
        struct content *c = table_first(&s->table, (enum table_id)i);
        struct row row;

        for (; c && table_rule((enum table_id)i) == RULE_STAMP; c = table_next(&s->table, c)) {
            content_read(c, &row);
            if (hlc_wall_us(row.version.minor) - HLC_MAX_AHEAD > s->wall_us)
                restamp_row(s, c, ahead_us);
        }
    }
}
