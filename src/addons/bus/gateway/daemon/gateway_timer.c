#include "addons/bus/gateway/daemon/gateway_timer.h"

#include "lib/base/mem.h"

static int compare_timers(const struct gateway_timer *a, const struct gateway_timer *b)
{
    if (a->at_us != b->at_us)
        return a->at_us < b->at_us ? -1 : 1;
    return a->order < b->order ? -1 : a->order > b->order;
}

TREE_DEFINE(timer_tree, gateway_timer, by_time, compare_timers)

struct gateway_timers {
    struct timer_tree all;
    uint64_t last_order;
};

struct gateway_timers *gateway_timers_new(void)
{
    return mem_alloc(sizeof(struct gateway_timers));
}

void gateway_timer_cancel(struct gateway *g, struct gateway_timer *t)
{
    if (t->order)
        TREE_REMOVE(timer_tree, &g->timers->all, t);
    t->order = 0;
}

void gateway_timer_set(struct gateway *g, struct gateway_timer *t, kith_time at_us,
                       void (*on_due)(struct gateway *g, void *user), void *user)
{
    gateway_timer_cancel(g, t);
    *t = (struct gateway_timer){
        .at_us = at_us, .order = ++g->timers->last_order, .on_due = on_due, .user = user};
    TREE_INSERT(timer_tree, &g->timers->all, t);
}

void gateway_timers_run(struct gateway *g)
{
    kith_time now_us = clock_now_us();
    struct gateway_timer *t;

    while ((t = TREE_FIRST(timer_tree, &g->timers->all)) != NULL && t->at_us <= now_us) {
        gateway_timer_cancel(g, t);
        t->on_due(g, t->user);
    }
}

kith_time gateway_timers_next(struct gateway *g)
{
    const struct gateway_timer *t = TREE_FIRST(timer_tree, &g->timers->all);

    return t ? t->at_us : KITH_NEVER;
}
