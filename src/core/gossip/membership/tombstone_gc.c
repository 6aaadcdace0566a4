#include "core/gossip/membership/tombstone_gc.h"

#include "lib/base/plant.h"

static bool read_row(const struct turn *t, const struct ulid *id, struct confirm_row *ret)
{
    const struct row *row = state_get(t->state, TABLE_ID_CONFIRM, ulid_bytes(id));
    struct wire_error err;

    return row && confirm_row_decode(ret, row->value, /* mem= */ NULL, &err) == 0;
}

void tombstone_gc_start(struct tombstone_gc *c, struct core *core, struct turn *t,
                        kith_time period_us)
{
    struct confirm_row own;

    *c = (struct tombstone_gc){.core = core,
                               .period_us = period_us ? period_us : TOMBSTONE_GC_PERIOD};
    if (read_row(t, &core->self, &own))
        /* A previous run's confirmation still binds this peer. */
        state_confirm(t->state, own.until_ms);
}

/* The start of the last full period. Earlier deletions have had at least one period to spread. */
static int64_t current_cutoff_ms(const struct tombstone_gc *c, const struct turn *t)
{
    int64_t period_ms = c->period_us / KITH_MS;

    return (t->wall_us / KITH_MS / period_ms - 1) * period_ms;
}

static bool is_same_confirmation(const struct confirm_row *a, const struct confirm_row *b)
{
    return a->until_ms == b->until_ms && a->digest == b->digest && a->count == b->count;
}

static void write_row(const struct tombstone_gc *c, struct turn *t, const struct confirm_row *row)
{
    struct confirm_row held;
    struct buf value = {0};

    if (read_row(t, &c->core->self, &held) && is_same_confirmation(&held, row) &&
        held.collected_ms == row->collected_ms)
        return;
    state_confirm(t->state, row->until_ms);
    confirm_row_encode(&value, row);
    (void)state_put(t->state, TABLE_ID_CONFIRM, ulid_bytes(&c->core->self), buf_bytes(&value),
                    /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
}

/* The latest cutoff up to which any member has collected tombstones. */
static int64_t latest_collected_ms(const struct tombstone_gc *c, const struct turn *t)
{
    int64_t latest_ms = 0;
    struct confirm_row row;

    for (const struct member *m = members_first(c->core->members); m;
         m = members_next(c->core->members, m)) {
        if (!m->forgotten && read_row(t, &m->id, &row) && row.collected_ms > latest_ms)
            latest_ms = row.collected_ms;
    }
    return latest_ms;
}

static bool have_all_confirmed(const struct tombstone_gc *c, const struct turn *t,
                               const struct confirm_row *own)
{
    struct confirm_row row;

    if (PLANTED(PLANT_EARLY_COLLECTION))
        return true;
    for (const struct member *m = members_first(c->core->members); m;
         m = members_next(c->core->members, m)) {
        if (!m->forgotten && (!read_row(t, &m->id, &row) || !is_same_confirmation(&row, own)))
            return false;
    }
    return true;
}

static void confirm_and_collect(struct tombstone_gc *c, struct turn *t)
{
    struct confirm_row own = {.until_ms = current_cutoff_ms(c, t)};

    c->core->counts.tombstones_collected += state_collect(t->state, latest_collected_ms(c, t));
    if (own.until_ms - state_collected(t->state) >=
        TOMBSTONE_GC_LATE_PERIODS * (c->period_us / KITH_MS))
        c->core->counts.tombstones_collected += state_collect_late(t->state);
    own.collected_ms = state_collected(t->state);
    own.digest = state_tombstones_until(t->state, own.until_ms, &own.count);
    if (c->late != state_late_tombstones(t->state)) {
        c->late = state_late_tombstones(t->state);
        c->quiet_until_us = t->now_us + c->period_us / TOMBSTONE_GC_QUIET_DIVISOR;
    }
    if (own.count > 0 && t->now_us < c->quiet_until_us)
        return;
    if (own.count > 0) {
        write_row(c, t, &own);
        if (have_all_confirmed(c, t, &own)) {
            c->core->counts.tombstones_collected += state_collect(t->state, own.until_ms);
            own.collected_ms = state_collected(t->state);
            write_row(c, t, &own);
        }
    } else if (read_row(t, &c->core->self, &own) && own.collected_ms < state_collected(t->state)) {
        own.collected_ms = state_collected(t->state);
        write_row(c, t, &own);
    }
}

void tombstone_gc_time(struct tombstone_gc *c, struct turn *t)
{
    if (t->now_us < c->next_check_us)
        return;
    c->next_check_us = t->now_us + c->period_us / TOMBSTONE_GC_CHECKS;
    c->core->counts.tombstones = state_tombstones(t->state);
    if (c->core->member && !c->core->leaving && !state_clock_ahead(t->state))
        confirm_and_collect(c, t);
}

kith_time tombstone_gc_deadline(const struct tombstone_gc *c)
{
    return c->next_check_us;
}
