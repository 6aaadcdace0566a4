/*
 * The paper keeps the wall part l and the counter c separate. Packed into one integer, its rules become "the last stamp
 * plus one, or the wall clock, whichever is larger". A counter overflow carries into the wall part, which is then a
 * millisecond ahead until the wall clock catches up.
 */
#include "lib/base/hlc.h"

#include <assert.h>

#define HLC_COUNTER_BITS 16
#define HLC_COUNTER      ((UINT64_C(1) << HLC_COUNTER_BITS) - 1)
#define HLC_INDEX_BITS   11 /* counter bits in an index: enough for HLC_COUNT_MAX */
#define HLC_MAX_WALL_MS  ((INT64_C(1) << (64 - HLC_COUNTER_BITS)) - 1)

kith_time hlc_wall_us(uint64_t stamp)
{
    return (kith_time)(stamp >> HLC_COUNTER_BITS) * KITH_MS;
}

uint64_t hlc_from_wall(kith_time wall_us)
{
    int64_t ms = wall_us < 0 ? 0 : wall_us / KITH_MS;

    return (uint64_t)(ms < HLC_MAX_WALL_MS ? ms : HLC_MAX_WALL_MS) << HLC_COUNTER_BITS;
}

uint64_t hlc_earlier(uint64_t stamp, kith_time by_us)
{
    uint64_t by = hlc_from_wall(by_us);

    return stamp > by ? stamp - by : 1;
}

uint64_t hlc_index(uint64_t stamp)
{
    uint64_t count = stamp & HLC_COUNTER;

    return stamp >> HLC_COUNTER_BITS << HLC_INDEX_BITS |
           (count < HLC_COUNT_MAX ? count : HLC_COUNT_MAX);
}

uint64_t hlc_after(uint64_t stamp)
{
    return (stamp & HLC_COUNTER) < HLC_COUNT_MAX ? stamp + 1 : (stamp | HLC_COUNTER) + 1;
}

uint64_t hlc_now(struct hlc *h, kith_time wall_us)
{
    uint64_t wall = hlc_from_wall(wall_us);

    assert(h->last < UINT64_MAX);
    h->last = wall > h->last ? wall : hlc_after(h->last);
    return h->last;
}

int hlc_observe(struct hlc *h, uint64_t stamp, kith_time wall_us)
{
    if (hlc_wall_us(stamp) - HLC_MAX_AHEAD > wall_us)
        return HLC_AHEAD;
    if (stamp > h->last)
        h->last = stamp;
    return 0;
}
