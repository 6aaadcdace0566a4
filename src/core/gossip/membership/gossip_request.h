#ifndef KITH_GOSSIP_REQUEST_H
#define KITH_GOSSIP_REQUEST_H
/* Users' requests about membership: get_members, get_rtt (distance.h), join and forget. They are already authorized. */
#include "core/gossip/common/core.h"
#include "core/gossip/detector/detect.h"
#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/joiner.h"

/* A response that is deferred until the command has reached other hosts. src/core/peer passes it to
 * src/core/control, which waits for the acknowledgements. */
struct deferred_response {
    struct ack ack;
    struct buf changed; /* the encoded `changed` response; empty if nothing is deferred */
};

struct request {
    struct core *core;
    struct admit *admit;
    struct joiner *joiner;
    const struct detect *detect;
    struct deferred_response *done; /* output, owned by the caller */
};

/* Returns false for other message kinds. */
bool gossip_request_handle(const struct request *r, struct turn *t, const struct incoming *in);

#endif
