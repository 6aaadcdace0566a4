#ifndef KITH_CONTROL_NETWORK_FLAPPING_H
#define KITH_CONTROL_NETWORK_FLAPPING_H
/*
 * Finds hosts that are repeatedly declared dead while their daemon keeps running. Such a host is alive at most moments,
 * so the member list does not show the problem.
 */
#include "core/state/members.h"

/* A host flaps after this many false deaths. They must span more time than the tunnel needs to take over for a host
 * behind NAT (tunnel_fallback.h). */
#define FLAPPING_DEATHS 5u
#define FLAPPING_SPAN   (20 * KITH_SEC)
#define FLAPPING_GAP    (2 * KITH_MIN) /* a longer interval between two deaths restarts the count */
/* A host has settled after twice its mean interval without a death, but no sooner than this. */
#define FLAPPING_SETTLE (15 * KITH_SEC)

struct flap_history {
    struct ulid node;
    uint32_t deaths;
    kith_time first_us, last_us;
};

struct flapping { /* valid and empty when zeroed */
    struct flap_history *items;
    uint32_t count, capacity;
};

void flapping_deinit(struct flapping *f);

/* Whether this change of a member shows that it was falsely declared dead. */
bool flapping_is_false_death(const struct member *before, const struct member *now);
void flapping_record(struct flapping *f, const struct ulid *node, kith_time now_us);
bool flapping_is_active(const struct flap_history *h, kith_time now_us);

#endif
