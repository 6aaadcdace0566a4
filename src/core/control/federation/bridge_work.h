#ifndef KITH_CONTROL_BRIDGE_WORK_H
#define KITH_CONTROL_BRIDGE_WORK_H
/* Synchronizes what the two sides of a bridge offer: it is announced once a second, compared, and requested. */
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/crossing.h"
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/exports.h"
#include "core/control/federation/revoked.h"
#include "core/control/federation/silence.h"

/* What this peer keeps of one bridge. */
struct bridge_work {
    struct bytes name; /* owned */
    struct exports exports;
    kith_time made_us;  /* the exports; 0: never */
    uint32_t tries;     /* of addresses */
    kith_time alone_us; /* no member is connected, since then; 0: one is */
    struct silence silence;
    struct crossing crossing;
    struct egress_audit_standing held;
    uint32_t free; /* as in bridge_state_row, of this cluster */
    bool calls;    /* services of this cluster call the other one's through gateways */
    struct ulid revoked[REVOKED_MAX];
    uint32_t revoked_n;
};

/* What the other side may know, made anew. */
void bridge_work_make(struct bridge_work *w, const struct endpoint_set *ep, const struct context *c,
                      const struct turn *t, const struct bridge *of);
/* Says by a digest what that is. */
void bridge_work_beat(struct turn *t, struct bridge_link *k, const struct bridge_work *w);

/* What the other side says that it has is not what is here. */
bool bridge_link_differs(const struct turn *t, const struct bridge_link *k);
void bridge_link_ask(struct turn *t, struct bridge_link *k); /* for what differs */
/* When this peer may: the first carrier at once, others each a little later. */
kith_time bridge_link_ask_at(const struct context *c, const struct bridge_link *k);

#endif
