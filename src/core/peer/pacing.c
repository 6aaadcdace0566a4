#include "core/peer/pacing.h"

#include "core/wire/gen/service.h"

static bool is_first_start(const struct instance_row *i)
{
    bool starting = i->state == INSTANCE_STATE_PENDING || i->state == INSTANCE_STATE_STARTING ||
                    i->state == INSTANCE_STATE_RUNNING;

    return starting && !i->restarts && !i->exits && !i->relinquished && !i->yielding &&
           ulid_is_zero(&i->unreachable_dep);
}

static struct paced_row classify_instance(const struct row *row)
{
    struct instance_row instance;
    struct arena mem = {0};
    struct wire_error err;
    bool starts =
        instance_row_decode(&instance, row->value, &mem, &err) == 0 && is_first_start(&instance);

    arena_deinit(&mem);
    return (struct paced_row){.routine = starts, .start_related = starts};
}

static bool precedes_starts(const struct row *row)
{
    return !row_is_tombstone(row) &&
           (row->table == TABLE_ID_SERVICE || row->table == TABLE_ID_SPEC ||
            row->table == TABLE_ID_COUNT || row->table == TABLE_ID_PLACEMENT);
}

struct paced_row pacing_classify(const struct row *row)
{
    if (row->table == TABLE_ID_INSTANCE && !row_is_tombstone(row))
        return classify_instance(row);
    return (struct paced_row){.routine = row->table == TABLE_ID_COORD,
                              .start_related = precedes_starts(row)};
}

/* `changing`: this host is likely to write more rows. */
static void continue_surge(struct pacing *p, bool changing, kith_time now_us)
{
    if (now_us >= p->resumable_until_us)
        return;
    p->surge_until_us = now_us + PACING_SURGE_LINGER + PACING_LAG_FACTOR * p->lag_us;
    if (changing)
        p->changing_until_us = p->surge_until_us;
}

void pacing_add_row(struct pacing *p, struct paced_row row, size_t members, kith_time now_us)
{
    static const struct token_rate normal_rate = {PACING_SURGE_ROWS, PACING_SURGE_ROWS};

    if (row.own && !p->has_unsent)
        p->unsent_since_us = now_us;
    p->has_unsent = p->has_unsent || row.own;
    p->urgent = p->urgent || row.member_changed || (row.own && !row.routine);
    p->must_store = p->must_store || !row.routine;
    if (!row.start_related || members < PACING_SURGE_MEMBERS)
        return;
    if (!token_bucket_take(&p->rows, normal_rate, now_us, 1, /* reserve_permille= */ 0) ||
        now_us < p->backlog_until_us || p->lag_us > 0) {
        p->resumable_until_us = now_us + PACING_RESUME_WINDOW;
        p->max_wait_us = kith_time_min((kith_time)members * PACING_PER_MEMBER, PACING_BACKLOG_MAX);
    }
    continue_surge(p, row.own || !row.routine, now_us);
    p->progressed = p->progressed || row.own || !row.routine;
}

void pacing_record_backlog(struct pacing *p, kith_time now_us)
{
    continue_surge(p, /* changing= */ true, now_us);
    if (now_us < p->resumable_until_us)
        p->backlog_until_us = now_us + PACING_SURGE_LINGER;
}

void pacing_check_effects(struct pacing *p, const struct effects *effects, uint64_t token)
{
    for (size_t i = 0; i < effects->count; i++) {
        if (effects->items[i].wait < token)
            continue;
        if (effects->items[i].kind == EFFECT_START)
            p->must_store = true;
        else
            p->urgent = true;
    }
}

bool pacing_take_progress(struct pacing *p, kith_time now_us)
{
    bool progressed = p->progressed;

    p->progressed = false;
    return progressed && p->has_unsent && now_us < p->changing_until_us;
}

void pacing_expect_starts(struct pacing *p, bool expected)
{
    p->urgent = p->urgent || (p->expects_starts && !expected);
    p->expects_starts = expected;
}

void pacing_set_urgent(struct pacing *p)
{
    p->urgent = true;
}

static kith_time push_due_us(const struct pacing *p)
{
    kith_time due_us = kith_time_min(p->unsent_since_us + PACING_MAX, p->changing_until_us);

    return kith_time_min(due_us > p->backlog_until_us ? due_us : p->backlog_until_us,
                         p->unsent_since_us + p->max_wait_us);
}

static kith_time store_due_us(const struct pacing *p)
{
    return kith_time_min(p->stored_us + kith_time_min(p->max_wait_us, PACING_STORE_MAX),
                         p->surge_until_us);
}

enum pacing_action pacing_decide(struct pacing *p, bool unstored, kith_time now_us)
{
    bool push = p->urgent || now_us >= (p->has_unsent ? push_due_us(p) : store_due_us(p));
    bool store = push || p->must_store || (unstored && now_us >= store_due_us(p));

    if (store && unstored)
        p->stored_us = now_us;
    p->has_unsent = p->has_unsent && !push;
    p->urgent = p->must_store = false;
    kith_time due_us = kith_time_min(p->has_unsent ? push_due_us(p) : KITH_NEVER,
                                     unstored && !store ? store_due_us(p) : KITH_NEVER);

    p->due_us = due_us == KITH_NEVER ? 0 : due_us;
    if (push)
        return PACING_PUSH_AND_STORE;
    return store ? PACING_STORE : PACING_WAIT;
}

void pacing_suspend(struct pacing *p)
{
    p->due_us = 0;
}

kith_time pacing_deadline(const struct pacing *p)
{
    return p->due_us ? p->due_us : KITH_NEVER;
}
