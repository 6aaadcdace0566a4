#ifndef KITH_STATE_CLUSTER_TIME_H
#define KITH_STATE_CLUSTER_TIME_H
/*
 * The time for schedules, and for dates that outlast a wrong clock. It is this host's wall clock, unless most other
 * hosts, and at least two, agree that it is off (clocks.h). It is then theirs.
 */
#include "lib/base/hlc.h"
#include "lib/base/time.h"

/* Two clocks that both count as right can differ by this much. */
#define CLUSTER_TIME_TOLERANCE (2 * HLC_MAX_AHEAD)

struct state;

kith_time cluster_time_now(const struct state *s);
/* Whether at least two other hosts have reported their time lately. */
bool cluster_time_is_confirmed(const struct state *s);
/* Whether the date is more than CLUSTER_TIME_TOLERANCE ahead. */
bool cluster_time_is_future(const struct state *s, int64_t date_ms);

#endif
