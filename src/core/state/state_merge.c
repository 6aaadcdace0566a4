#include "core/state/state_internal.h"

/* ---- records from other peers ---- */

static bool has_expired(const struct state *s, const struct row *row)
{
    return row->expires_ms != 0 && row->expires_ms <= state_expiry_time(s) / KITH_MS;
}

/* Whether the row is a tombstone that was garbage-collected here, but not yet by its sender. */
static bool was_collected(struct state *s, const struct row *row)
{
    int64_t deleted_ms = state_deleted_ms(s, row_is_tombstone(row), row->record);

    return deleted_ms > 0 && deleted_ms <= s->collected_ms;
}

/* Whether the row is a late tombstone. Other hosts may have held the deleted row until now, so it may still be in
 * flight. */
static bool is_late_tombstone(struct state *s, const struct row *row)
{
    return row_is_tombstone(row) &&
           s->wall_us - state_deleted_ms(s, true, row->record) * KITH_MS >= STATE_LATE_TOMBSTONE;
}

/* Whether the row is a verdict at an incarnation too high for the member to refute. Without a member row, the
 * baseline is 0: legitimate incarnations are small, and anti-entropy delivers the row again. A verdict that forgets
 * the member is exempt, because a member with a revoked key must not refute it. */
static bool is_implausible_verdict(struct state *s, const struct row *row)
{
    return row->table == TABLE_ID_VERDICT &&
           row->version.major >
               state_major(s, TABLE_ID_MEMBER, row->key) + STATE_INCARNATION_JUMP_MAX &&
           !forgotten_is_declared_by(s, row);
}

static void keep_conflict(struct state *s, const struct row *loser)
{
    conflicts_add(&s->conflicts, &s->table, &s->batch, loser, state_expiry_time(s) / KITH_MS);
}

static int refuse_loser(struct state *s, const struct row *loser, const struct row *current)
{
    bool immutable = table_rule(loser->table) == RULE_IMMUTABLE && !row_is_tombstone(current) &&
                     !row_same_content(current, loser);

    if (row_is_conflict(current, loser, &s->scratch))
        keep_conflict(s, loser);
    return immutable ? STATE_IMMUTABLE : STATE_OLD;
}

/*
 * Whether to reject the row because its timestamp is so far ahead that it would win under LWW for a long time. Also
 * updates the HLC.
 *
 * If the local clock is behind the majority, the limit is based on the majority's time. The HLC follows that time
 * only if the skew is certain. Admissions are always accepted: they identify the owners of keys, and without them
 * this host could not authenticate any peer.
 *
 * A row that is accepted although it is ahead of the local clock is restamped if that clock turns out to be correct
 * (state_repair_stamps()). Other hosts restamp it too, and their versions would otherwise never win here.
 */
static bool is_too_far_ahead(struct state *s, const struct row *row)
{
    enum table_rule rule = table_rule(row->table);
    kith_time lag_us = clocks_lag(&s->clocks), stamped_us = hlc_wall_us(row->version.minor);
    kith_time own_us = s->wall_us + (clocks_skew_is_certain(&s->clocks) ? lag_us : 0);

    if (lag_us && rule != RULE_OWN && stamped_us - HLC_MAX_AHEAD > s->wall_us)
        s->ran_ahead_us = lag_us;
    if (rule == RULE_OWN || hlc_observe(&s->hlc, row->version.minor, own_us) == 0 ||
        rule != RULE_STAMP)
        return false;
    if (row->table != TABLE_ID_ADMISSION && stamped_us - HLC_MAX_AHEAD > s->wall_us + lag_us)
        return true;
    s->has_future_rows = true;
    return false;
}

enum merge_source {
    MERGE_REMOTE,  /* received from another peer */
    MERGE_DRAFT,   /* a committed draft, pushed like a local write */
    MERGE_TRUSTED, /* owners_merge_trusted() */
};

static int merge_record(struct state *s, struct bytes record, enum merge_source source)
{
    struct row row;
    int r = state_read(s, &row, record);

    if (r != 0)
        return r;
    if (is_implausible_verdict(s, &row))
        return STATE_BAD;
    struct content *old = state_find(s, &row);
    if (old && row.hash == old->digest.hash && bytes_equal(record, content_record(old)))
        return STATE_OLD;
    if (has_expired(s, &row) || forgotten_covers_row(s, &row) || (!old && was_collected(s, &row)))
        return STATE_OLD;
    if (is_too_far_ahead(s, &row))
        /* Only for RULE_STAMP. In other tables the timestamp only breaks ties, so the row is accepted without
         * advancing the HLC. */
        return STATE_AHEAD;
    const struct row *current = old ? content_row(old, &s->scratch) : NULL;
    if (current && row_compare(&row, current, &s->scratch) < 0)
        return refuse_loser(s, &row, current);
    bool is_signed = s->owners && owners_table_is_signed(row.table);
    if (is_signed &&
        (r = owners_verify_row(s, &row, current != NULL, source == MERGE_TRUSTED)) != 0)
        return r;
    if (current && row_is_conflict(&row, current, &s->scratch))
        keep_conflict(s, current);
    s->late_tombstones += is_late_tombstone(s, &row);
    /* Never push a draft of a signed table: it may come from another host, and would get this peer's signature. */
    state_accept(s, &row, old, source == MERGE_DRAFT && !is_signed);
    return 0;
}

int state_merge(struct state *s, struct bytes record)
{
    arena_reset(&s->scratch);
    int r = merge_record(s, record, MERGE_REMOTE);

    s->merged[r]++;
    return r;
}

int state_commit_draft(struct state *s, struct bytes record)
{
    arena_reset(&s->scratch);
    return merge_record(s, record, MERGE_DRAFT);
}

int owners_merge_trusted(struct state *s, struct bytes record)
{
    arena_reset(&s->scratch);
    return merge_record(s, record, MERGE_TRUSTED);
}

uint64_t state_merge_count(const struct state *s, enum state_result result)
{
    return s->merged[result];
}

bool state_includes(struct state *s, struct bytes record)
{
    struct row row;

    arena_reset(&s->scratch);
    if (state_read(s, &row, record) != 0)
        return true;
    struct content *current = state_find(s, &row);
    return current && row_compare(content_row(current, &s->scratch), &row, &s->scratch) >= 0;
}

bool state_has_other_version(struct state *s, struct bytes record, uint64_t *ret_key_hash)
{
    struct row row;

    arena_reset(&s->scratch);
    if (row_read(&row, record, &s->config.cluster, &s->scratch) != 0)
        return false;
    const struct content *current = state_find(s, &row);
    if (!current || bytes_equal(content_record(current), record))
        return false;
    *ret_key_hash = current->digest.key_hash;
    return true;
}
