#ifndef KITH_GOSSIP_REQUEST_H
#define KITH_GOSSIP_REQUEST_H
/* Handles users' requests about membership: get_members, get_rtt (rtt_query.h), join (add a seed address) and forget
 * (remove a dead or departed host from the member list). The requests are already authorized. */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/detector/detect.h"
#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/joiner.h"

/* A response that is deferred until the command has reached other hosts. src/core/peer passes it to
 * src/core/control, which waits for the acknowledgements. */
struct deferred_response {
    struct ack ack;
    struct buf changed; /* the encoded `changed` response; empty if nothing is deferred */
};

/* The components that the request handlers use. All are borrowed. */
struct gossip_request {
    struct gossip_ctx *core;
    struct admit *admit;
    struct joiner *joiner;
    const struct detect *detect;
    const struct ulid *rebooting;       /* see gossip_set_rebooting() */
    struct deferred_response *deferred; /* output, owned by the caller */
};

/* Returns false for other message kinds. */
bool gossip_request_handle(const struct gossip_request *r, struct turn *t,
                           const struct incoming *in);

#endif
