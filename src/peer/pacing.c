#include "peer/pacing.h"

#include "wire/gen/service.h"

static bool is_first_start(const struct instance_row *i)
{
    bool rising = i->state == INSTANCE_STATE_PENDING || i->state == INSTANCE_STATE_STARTING ||
                  i->state == INSTANCE_STATE_RUNNING;

    return rising && !i->restarts && !i->ends && !i->given_up && !i->yields &&
           ulid_is_zero(&i->unreached);
}

bool pacing_is_routine(const struct row *row)
{
    struct instance_row instance;
    struct arena mem = {0};
    struct wire_error err;

    if (row->table != TABLE_ID_INSTANCE || row_is_tombstone(row))
        return false;
    bool routine =
        instance_row_decode(&instance, row->value, &mem, &err) == 0 && is_first_start(&instance);

    arena_deinit(&mem);
    return routine;
}

void pacing_add(struct pacing *p, struct paced_row row, size_t members, kith_time now_us)
{
    static const struct token_rate calm = {PACING_SURGE_ROWS, PACING_SURGE_ROWS};

    p->has_own = p->has_own || row.own;
    p->urgent = p->urgent || row.moved_member || (row.own && !row.routine);
    p->must_store = p->must_store || !row.routine;
    if (!(row.routine || row.placement) || members < PACING_SURGE_MEMBERS ||
        token_bucket_take(&p->rows, calm, now_us, 1, /* reserve_permille= */ 0))
        return;
    p->surge_until_us = now_us + PACING_SURGE_LASTS;
    p->interval_us = kith_time_min((kith_time)members * PACING_PER_MEMBER, PACING_MAX);
}

void pacing_prolong(struct pacing *p, kith_time now_us)
{
    if (now_us < p->surge_until_us)
        p->surge_until_us = now_us + PACING_SURGE_LASTS;
}

void pacing_see_effects(struct pacing *p, const struct effects *effects, uint64_t token)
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

void pacing_hurry(struct pacing *p)
{
    p->urgent = true;
}

enum pacing_action pacing_decide(struct pacing *p, bool unstored, kith_time now_us)
{
    /* Storing the rows of others costs no broadcast, so it does not delay the first own row. */
    kith_time last_us = p->has_own ? p->pushed_us : p->stored_us;
    kith_time due_us = kith_time_min(last_us + p->interval_us, p->surge_until_us);
    bool must_store = p->must_store;

    p->must_store = false;
    if (!p->urgent && now_us < due_us) {
        p->due_us = p->has_own || unstored ? due_us : 0;
        return must_store ? PACING_STORE : PACING_WAIT;
    }
    if (unstored)
        p->stored_us = now_us;
    if (p->has_own)
        p->pushed_us = now_us;
    p->has_own = p->urgent = false;
    p->due_us = 0;
    return PACING_PUSH_AND_STORE;
}

void pacing_suspend(struct pacing *p)
{
    p->due_us = 0;
}

kith_time pacing_deadline(const struct pacing *p)
{
    return p->due_us ? p->due_us : KITH_NEVER;
}
