#include "core/control/healing/slot_watch.h"

#include "lib/base/mem.h"

void slot_watches_deinit(struct slot_watches *w)
{
    mem_free(w->items);
    *w = (struct slot_watches){0};
}

static struct slot_watch *find(const struct slot_watches *w, const struct ulid *service,
                               const struct slot *slot)
{
    for (uint32_t i = 0; i < w->count; i++) {
        if (ulid_equal(&w->items[i].service, service) && slot_compare(&w->items[i].slot, slot) == 0)
            return &w->items[i];
    }
    return NULL;
}

bool slot_watch_has(const struct slot_watches *w, const struct ulid *service,
                    const struct slot *slot)
{
    return find(w, service, slot) != NULL;
}

/* Returns NULL if SLOT_WATCH_MAX slots are tracked already. */
static struct slot_watch *add(struct slot_watches *w, const struct slot_now *now)
{
    if (w->count == SLOT_WATCH_MAX)
        return NULL;
    if (!w->items || w->count == w->room) {
        w->room = w->room * 2 + 8;
        w->items = mem_grow(w->items, w->room, sizeof(*w->items));
    }
    w->items[w->count] = (struct slot_watch){.service = now->service, .slot = now->slot};
    return &w->items[w->count++];
}

/* The exits of a newly seen instance may be old. One is counted, and only if the instance is down now. */
static void count_ends(struct slot_watch *w, const struct slot_now *now, kith_time now_us)
{
    uint32_t ends = 0;

    if (!ulid_equal(&w->instance, &now->instance))
        ends = now->ends &&
               (now->state == INSTANCE_STATE_PENDING || now->state == INSTANCE_STATE_FAILED);
    else if (now->ends > w->told)
        ends = now->ends - w->told;
    if (now_us - w->end_us > SLOT_WATCH_WINDOW)
        w->ends = 0;
    if (ends)
        w->end_us = now_us;
    w->ends += ends;
    w->instance = now->instance;
    w->told = now->ends;
}

void slot_watch_ended(struct slot_watches *w, const struct slot_now *now, kith_time now_us)
{
    struct slot_watch *one = find(w, &now->service, &now->slot);

    if (!one)
        one = add(w, now);
    if (!one)
        return;
    bool known = ulid_equal(&one->instance, &now->instance);

    count_ends(one, now, now_us);
    /* Count the exit even if the instance is up again, or its host's version does not report exits. */
    if ((!known || !now->ends) && one->end_us != now_us) {
        one->ends++;
        one->end_us = now_us;
    }
    one->well_us = 0;
    one->seen = true;
}

static void keep_since(kith_time *since_us, bool is, kith_time now_us)
{
    if (!is)
        *since_us = 0;
    else if (!*since_us)
        *since_us = now_us;
}

static bool is_sick(const struct slot_now *now)
{
    return now->state == INSTANCE_STATE_UNHEALTHY ||
           (now->cut && now->state == INSTANCE_STATE_STARTING);
}

/* An exit or a move does not clear the failure: the next process must first become healthy. */
static void look_at_checks(struct slot_watch *one, const struct slot_now *now, kith_time now_us)
{
    bool starts = now->state == INSTANCE_STATE_PENDING || now->state == INSTANCE_STATE_STARTING;
    bool trouble = one->sick_us || one->again_us || one->ends || now->ends || now->failed;
    bool again = starts && !now->slow && !is_sick(now) && trouble;

    keep_since(&one->again_us, again, now_us);
    if (!again)
        keep_since(&one->sick_us, is_sick(now), now_us);
}

const struct slot_watch *slot_watch_look(struct slot_watches *w, const struct slot_now *now,
                                         bool keep, kith_time now_us)
{
    struct slot_watch *one = find(w, &now->service, &now->slot);
    bool ends = now->state == INSTANCE_STATE_STOPPING || now->state == INSTANCE_STATE_STOPPED;

    if (!one && !keep && (now->well || now->waits || ends))
        return NULL;
    if (!one)
        one = add(w, now);
    if (!one)
        return NULL;
    count_ends(one, now, now_us);
    keep_since(&one->well_us, now->well, now_us);
    bool settled = one->well_us && now_us - one->well_us >= SLOT_WATCH_SETTLE;

    keep_since(&one->ill_us, !settled, now_us);
    if (now->state != INSTANCE_STATE_RUNNING ||
        (one->well_us && now_us - one->well_us >= SLOT_WATCH_CALM))
        look_at_checks(one, now, now_us);
    if (now->waits)
        one->waits_us = now_us + SLOT_WATCH_FOLLOWS;
    one->seen = true;
    return one;
}

void slot_watch_sweep(struct slot_watches *w, kith_time now_us)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < w->count; i++) {
        struct slot_watch *one = &w->items[i];
        bool over = one->well_us && now_us - one->well_us >= SLOT_WATCH_KEPT &&
                    (!one->ends || now_us - one->end_us > SLOT_WATCH_WINDOW);

        /* The slot may have no host now. */
        bool moves = one->ends && now_us - one->end_us <= SLOT_WATCH_WINDOW;

        if ((one->seen || moves) && !over)
            w->items[kept++] = *one;
    }
    w->count = kept;
    for (uint32_t i = 0; i < kept; i++)
        w->items[i].seen = false;
}

bool slot_watch_is_healthy(const struct slot_watch *w, kith_time now_us)
{
    return w->well_us && (w->ends < SLOT_WATCH_ENDS || now_us - w->end_us >= SLOT_WATCH_SETTLE);
}

bool slot_watch_crashes(const struct slot_watch *w)
{
    return w->ends >= SLOT_WATCH_ENDS && w->ill_us;
}

bool slot_watch_hangs(const struct slot_watch *w, kith_time for_us, kith_time now_us)
{
    return w->again_us ? now_us - w->again_us >= SLOT_WATCH_START
                       : w->sick_us && now_us - w->sick_us >= for_us;
}
