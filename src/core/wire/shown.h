#ifndef KITH_WIRE_SHOWN_H
#define KITH_WIRE_SHOWN_H
/*
 * A member's state as it is shown to users. `restarting` is a member that has declared itself dead and is expected
 * back. It has no state number of its own, since older peers and programs would not know it.
 */
#include "core/wire/gen/member.h"

static inline const char *member_state_label(enum member_state state, bool restarting)
{
    return state == MEMBER_STATE_DEAD && restarting ? "restarting" : member_state_name(state);
}

/* Whether the member's instances still count as available. */
static inline bool member_state_is_serving(enum member_state state, bool restarting)
{
    return state == MEMBER_STATE_ALIVE || (state == MEMBER_STATE_DEAD && restarting);
}

/* The id of the check that marks a host in maintenance, and each registration on that host. */
#define NODE_MAINTENANCE_CHECK "_node_maintenance"

#endif
