#include "control/scaling/scale_policy.h"

#include "base/isqrt.h"

#define WHOLE  1000u    /* an instance */
#define TURN   1000000u /* a turn */
#define DAY    (24 * KITH_HOUR)
#define MOST   UINT64_C(1000000000000) /* nothing that is measured comes near it */
#define LITTLE 100u /* that is expected of what nobody calls: so much is never ruled out */
#define UNSEEN KITH_MIN

uint32_t scale_wanted(uint64_t load, bool strict)
{
    uint64_t bounded = load < MOST ? load : MOST;
    uint64_t room = isqrt(bounded * WHOLE);

    return (uint32_t)((bounded + (strict ? room * 4 / 5 : room / 2) + WHOLE - 1) / WHOLE);
}

/* ---- the work ---- */

static uint64_t even_out(struct scale_past *p, uint64_t now, uint32_t is, kith_time now_us)
{
    kith_time apart_us = p->mean_us ? now_us - p->mean_us : KITH_MIN;
    int64_t value = (int64_t)(now < MOST ? now : MOST);

    int64_t by = (value - p->mean) * (apart_us < KITH_MIN ? apart_us / KITH_MS : 60000) / 60000;

    p->mean += by ? by : (value > p->mean) - (value < p->mean); /* it gets there, to 0 too */
    p->mean_us = now_us;
    return (uint64_t)(now * 10 >= (uint64_t)is * WHOLE * 9 && value > p->mean ? value : p->mean);
}

/* ---- what was wanted ---- */

static void remember(struct scale_past *p, uint32_t wanted, kith_time now_us)
{
    int64_t minute = now_us / KITH_MIN + 1;

    if (!p->minute) {
        p->first_us = p->turns_us = now_us;
        p->turns = (uint64_t)SCALE_SAVED * TURN;
        p->minute = minute;
    }
    for (; p->minute < minute && minute - p->minute <= SCALE_MINUTES; p->minute++)
        p->wanted[(p->minute + 1) % SCALE_MINUTES] = 0;
    if (p->minute < minute) {
        for (unsigned i = 0; i < SCALE_MINUTES; i++)
            p->wanted[i] = 0;
        p->minute = minute;
    }
    uint32_t *now = &p->wanted[minute % SCALE_MINUTES];

    *now = wanted > *now ? wanted : *now;
}

static uint32_t highest(const struct scale_past *p, kith_time since)
{
    uint32_t ret = 0;

    for (int64_t i = 0; i <= since / KITH_MIN && i < SCALE_MINUTES; i++) {
        uint32_t one = p->wanted[(p->minute + SCALE_MINUTES - i) % SCALE_MINUTES];

        ret = one > ret ? one : ret;
    }
    return ret;
}

static void count_turns(struct scale_past *p, kith_time now_us)
{
    uint64_t more = (uint64_t)(now_us - p->turns_us) * SCALE_TURNS / (DAY / TURN);

    if (!more)
        return;
    p->turns_us = now_us;
    p->turns += more;
    if (p->turns > (uint64_t)SCALE_SAVED * TURN)
        p->turns = (uint64_t)SCALE_SAVED * TURN;
}

/* ---- deciding ---- */

static uint32_t within(const struct scale_spec *spec, uint32_t count)
{
    return count < spec->min ? spec->min : count > spec->max ? spec->max : count;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* How long there has been nothing to do, and how long the gaps are. */
static void watch(struct scale_past *p, const struct scale_spec *spec, uint64_t load,
                  kith_time now_us)
{
    if (p->mean_us &&
        now_us - p->mean_us > UNSEEN) /* what it would have wanted meanwhile is not known */
        p->first_us = now_us;
    if (load && p->worked)
        scale_gaps_add(&p->gaps, now_us - p->busy_us, spec->strict);
    if (load || !p->busy_us)
        p->busy_us = now_us;
    p->worked = p->worked || load;
}

static void rest(struct scale_past *p, struct scale_decision *ret)
{
    p->grew = false;
    p->mean = 0; /* else it would be wanted again for that */
    ret->count = 0;
    ret->why = SCALE_RESTS;
}

/* What has not been watched for so long may have wanted more before. */
static void shrink(struct scale_past *p, const struct scale_spec *spec, uint32_t is,
                   kith_time now_us, struct scale_decision *ret)
{
    uint32_t to = within(spec, larger(1, highest(p, SCALE_CALM)));

    if (now_us - p->first_us < SCALE_CALM || to >= is || is - to < larger(1, is / 10))
        return;
    ret->why = SCALE_HELD;
    if (p->grew && p->turns < TURN)
        return;
    p->turns -= p->grew ? TURN : 0;
    p->grew = false;
    ret->count = to;
    ret->why = SCALE_SHRINKS;
}

struct scale_decision scale_decide(struct scale_past *past, const struct scale_spec *spec,
                                   const struct scale_load *load, uint32_t is, kith_time now_us)
{
    watch(past, spec, load->now, now_us);
    uint64_t work = even_out(past, load->now, is, now_us);
    bool called = load->now || load->expected >= LITTLE;
    uint64_t most = called && work < load->expected ? load->expected : work;
    struct scale_decision ret = {
        .count = is, .wanted = scale_wanted(most, spec->strict), .work = work};
    bool slow = load->slow && is && (!past->slow_us || now_us - past->slow_us >= SCALE_SLOW);

    if (slow && ret.wanted <= is) { /* half as many again */
        ret.wanted = is + larger(1, is / 2);
        ret.why = SCALE_GROWS_SLOW;
        past->slow_us = now_us;
    }
    remember(past, ret.wanted, now_us);
    count_turns(past, now_us);
    uint32_t to = within(spec, ret.wanted);

    if (!spec->min && !called && is && now_us - past->busy_us >= scale_gaps_idle(&past->gaps)) {
        rest(past, &ret);
        return ret;
    }
    if (to <= is) {
        ret.why = SCALE_STAYS;
        shrink(past, spec, is, now_us, &ret);
        return ret;
    }
    ret.count = to;
    ret.why = ret.why == SCALE_GROWS_SLOW ? ret.why : SCALE_GROWS;
    past->grew = true;
    return ret;
}

void scale_was_quiet(struct scale_past *past, kith_time since_us)
{
    if (past->busy_us && !past->worked && since_us < past->busy_us)
        past->busy_us = since_us;
}
