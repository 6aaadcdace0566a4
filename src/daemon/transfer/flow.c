#include "daemon/transfer/flow.h"

size_t flow_may_send(const struct flow *f, size_t want)
{
    uint64_t room = f->may_send > f->sent ? f->may_send - f->sent : 0;

    return want < room ? want : (size_t)room;
}

int flow_got(struct flow *f, uint64_t offset, size_t len)
{
    if (offset != f->got)
        return FLOW_LOST;
    if (len > f->told - f->got)
        return FLOW_OVER;
    f->got += len;
    return 0;
}

uint64_t flow_room(const struct flow *f)
{
    return f->taken + FLOW_ROOM;
}

bool flow_is_news(const struct flow *f)
{
    return flow_room(f) - f->told >= FLOW_TELL;
}

/* Half a burst before the data has drained, so that a slightly late timer wastes no bandwidth. */
kith_time pace_next(const struct pace *p, kith_time now_us)
{
    kith_time at_us = p->free_us - FLOW_PORTION_US / 2;

    return p->per_s == 0 || at_us < now_us ? now_us : at_us;
}

/* Returns the time from which the sending budget accrues. It is in the past only after a late wakeup. */
static kith_time free_from(const struct pace *p, kith_time now_us)
{
    if (p->free_us >= now_us - FLOW_LATE_US)
        return p->free_us;
    return p->free_us < now_us - FLOW_QUIET_US ? now_us : now_us - FLOW_LATE_US;
}

size_t pace_may(const struct pace *p, size_t want, kith_time now_us)
{
    if (p->per_s == 0)
        return want;
    if (pace_next(p, now_us) > now_us)
        return 0;
    kith_time open_us = now_us + FLOW_PORTION_US - free_from(p, now_us);
    uint64_t may = (uint64_t)open_us * p->per_s / KITH_SEC + 1;

    return want < may ? want : (size_t)may;
}

void pace_sent(struct pace *p, size_t len, kith_time now_us)
{
    if (p->per_s == 0)
        return;
    p->free_us = free_from(p, now_us) + (kith_time)((uint64_t)len * KITH_SEC / p->per_s);
}
