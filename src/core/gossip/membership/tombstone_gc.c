#include "core/gossip/membership/tombstone_gc.h"

#include "lib/base/plant.h"

static bool read_confirmation(const struct turn *t, const struct ulid *id, struct confirm_row *ret)
{
    const struct row *row = state_get(t->state, TABLE_ID_CONFIRM, ulid_bytes(id));
    struct wire_error err;

    return row && confirm_row_decode(ret, row->value, /* mem= */ NULL, &err) == 0;
}

void tombstone_gc_start(struct tombstone_gc *gc, struct gossip_ctx *core, struct turn *t,
                        kith_time period_us)
{
    struct confirm_row own;

    *gc = (struct tombstone_gc){.core = core,
                                .period_us = period_us ? period_us : TOMBSTONE_GC_PERIOD};
    if (read_confirmation(t, &core->self, &own))
        /* A previous run's confirmation still binds this peer. */
        state_confirm_tombstones(t->state, own.until_ms);
}

/* The start of the last full period. Earlier deletions have had at least one period to spread. */
static int64_t current_cutoff_ms(const struct tombstone_gc *gc, const struct turn *t)
{
    int64_t period_ms = gc->period_us / KITH_MS;

    return (t->wall_us / KITH_MS / period_ms - 1) * period_ms;
}

static bool is_same_confirmation(const struct confirm_row *a, const struct confirm_row *b)
{
    return a->until_ms == b->until_ms && a->digest == b->digest && a->count == b->count;
}

static void write_confirmation(const struct tombstone_gc *gc, struct turn *t,
                               const struct confirm_row *row)
{
    struct confirm_row stored;
    struct buf value = {0};

    if (read_confirmation(t, &gc->core->self, &stored) && is_same_confirmation(&stored, row) &&
        stored.collected_ms == row->collected_ms)
        return;
    state_confirm_tombstones(t->state, row->until_ms);
    confirm_row_encode(&value, row);
    (void)state_put(t->state, TABLE_ID_CONFIRM, ulid_bytes(&gc->core->self), buf_bytes(&value),
                    /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
}

/* The latest cutoff up to which any member has collected tombstones. */
static int64_t latest_collected_ms(const struct tombstone_gc *gc, const struct turn *t)
{
    int64_t latest_ms = 0;
    struct confirm_row row;

    for (const struct member *m = members_first(gc->core->members); m;
         m = members_next(gc->core->members, m)) {
        if (!m->forgotten && read_confirmation(t, &m->id, &row) && row.collected_ms > latest_ms)
            latest_ms = row.collected_ms;
    }
    return latest_ms;
}

static bool have_all_confirmed(const struct tombstone_gc *gc, const struct turn *t,
                               const struct confirm_row *own)
{
    struct confirm_row row;

    if (PLANTED(PLANT_EARLY_COLLECTION))
        return true;
    for (const struct member *m = members_first(gc->core->members); m;
         m = members_next(gc->core->members, m)) {
        if (!m->forgotten &&
            (!read_confirmation(t, &m->id, &row) || !is_same_confirmation(&row, own)))
            return false;
    }
    return true;
}

/* Drops the tombstones that another member has already collected. Then publishes this peer's confirmation for the
 * current cutoff, and collects up to that cutoff if all members have confirmed the same tombstones. */
static void confirm_and_collect(struct tombstone_gc *gc, struct turn *t)
{
    struct confirm_row own = {.until_ms = current_cutoff_ms(gc, t)};

    gc->core->counts.tombstones_collected += state_collect(t->state, latest_collected_ms(gc, t));
    if (own.until_ms - state_collected_ms(t->state) >=
        TOMBSTONE_GC_LATE_PERIODS * (gc->period_us / KITH_MS))
        gc->core->counts.tombstones_collected += state_collect_late(t->state);
    own.collected_ms = state_collected_ms(t->state);
    own.digest = state_tombstone_digest(t->state, own.until_ms, &own.count);
    if (gc->late_count != state_late_tombstones(t->state)) {
        gc->late_count = state_late_tombstones(t->state);
        gc->quiet_until_us = t->now_us + gc->period_us / TOMBSTONE_GC_QUIET_DIVISOR;
    }
    if (own.count > 0 && t->now_us < gc->quiet_until_us)
        return;
    if (own.count > 0) {
        write_confirmation(gc, t, &own);
        if (have_all_confirmed(gc, t, &own)) {
            gc->core->counts.tombstones_collected += state_collect(t->state, own.until_ms);
            own.collected_ms = state_collected_ms(t->state);
            write_confirmation(gc, t, &own);
        }
    } else if (read_confirmation(t, &gc->core->self, &own) &&
               own.collected_ms < state_collected_ms(t->state)) {
        own.collected_ms = state_collected_ms(t->state);
        write_confirmation(gc, t, &own);
    }
}

void tombstone_gc_on_time(struct tombstone_gc *gc, struct turn *t)
{
    if (t->now_us < gc->next_check_us)
        return;
    gc->next_check_us = t->now_us + gc->period_us / TOMBSTONE_GC_CHECKS;
    gc->core->counts.tombstones = state_tombstone_count(t->state);
    if (gc->core->is_member && !gc->core->leaving && !state_is_clock_ahead(t->state))
        confirm_and_collect(gc, t);
}

kith_time tombstone_gc_deadline(const struct tombstone_gc *gc)
{
    return gc->next_check_us;
}
