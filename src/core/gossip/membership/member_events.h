#ifndef KITH_GOSSIP_MEMBER_EVENTS_H
#define KITH_GOSSIP_MEMBER_EVENTS_H
/*
 * Reports members that join, leave and fail, in `kith events` and the log.
 *
 * Hosts that share a switch fail together, and a partition removes half of the cluster: that should be one event, not
 * fifty. The first MEMBER_EVENTS_UNGROUPED deaths are reported immediately and individually. Further ones, each within
 * MEMBER_EVENTS_QUIET of the previous one, are reported as one event with the total count when no more follow. That
 * event is "members-lost", or "cluster-split" if they are at least MEMBER_EVENTS_SPLIT_PERCENT of the members that were
 * alive. Dead members that return are grouped likewise, as "members-back".
 *
 * A member that returns before its death was reported is not reported: when a partition heals, each side receives the
 * other's verdicts against its own members, which refute them immediately. Members that leave and new members are
 * reported individually. Source for treating several failures as one change: Rapid (Suresh et al., 2018).
 */
#include "core/gossip/common/gossip_ctx.h"

#define MEMBER_EVENTS_UNGROUPED     2
#define MEMBER_EVENTS_QUIET         (4 * KITH_SEC) /* deaths are detected within 2 to 4 s */
#define MEMBER_EVENTS_SPLIT_PERCENT 40
/* A grouped event lists this many names, and counts the rest. */
#define MEMBER_EVENTS_NAMES_MAX 8

/* Deaths, or returns, that are close together in time. */
struct member_events_burst {
    struct member_events_entry {
        struct ulid id;
        bool reported;
    } * list; /* in order of occurrence */
    size_t n, cap;
    size_t reported_count; /* entries that were reported individually */
    kith_time last_us;
};

struct member_events { /* valid when zeroed */
    struct member_events_burst deaths, returns;
};

void member_events_deinit(struct member_events *ev);
/* A member's state changed from `before`. */
void member_events_record(struct member_events *ev, const struct gossip_ctx *core, struct turn *t,
                          const struct member *before, const struct member *now);
void member_events_on_time(struct member_events *ev, const struct gossip_ctx *core, struct turn *t);
kith_time member_events_deadline(const struct member_events *ev);

#endif
