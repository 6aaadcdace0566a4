#ifndef KITH_GOSSIP_REQUEST_H
#define KITH_GOSSIP_REQUEST_H
/* Users' requests about membership: get_members, get_rtt (distance.h), join and forget. They are already authorized. */
#include "core/gossip/common/core.h"
#include "core/gossip/detector/detect.h"
#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/joiner.h"

/* A command that others are to have as well before it is answered: src/core/peer has control see to that. */
struct request_done {
    struct ack ack;
    struct buf changed; /* the answer's payload, a `changed`; empty: there is none */
};

struct request {
    struct core *core;
    struct admit *admit;
    struct joiner *joiner;
    const struct detect *detect;
    struct request_done *done; /* the caller's */
};

/* False: another kind. */
bool gossip_request(const struct request *r, struct turn *t, const struct incoming *in);

#endif
