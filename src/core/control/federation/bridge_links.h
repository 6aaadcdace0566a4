#ifndef KITH_CONTROL_BRIDGE_LINKS_H
#define KITH_CONTROL_BRIDGE_LINKS_H
/*
 * The connections (links) between this host and the gateway hosts of other clusters. Each link belongs to a bridge: the
 * peering with one remote cluster (bridges.h). Either side may open a link, and frames flow in both directions. Links
 * beyond BRIDGE_LINKS_MAX are refused. A link owns its address strings.
 */
#include "core/control/federation/bridge_rows.h"
#include "core/pki/keys.h"

#define BRIDGE_LINKS_MAX 256u

struct bridge_link {
    char name[BRIDGE_NAME_MAX + 1]; /* The bridge's name. */
    struct ulid cluster, node;      /* The remote end; `node` is zero until its first frame. */
    char *uri;                      /* Outgoing link: the remote address. Otherwise NULL. */
    char *source_addr;              /* Incoming link: the source address. Otherwise NULL. */
    uint64_t route;                 /* Incoming link: the route for replies. */
    struct key32 key;               /* Incoming link: the sender's key. */
    struct key32 gateway_key;       /* The remote gateways' CURVE public key. */
    bool up;                        /* The handshake is complete. */
    bool refusal_logged;            /* A refusal was logged. */
    kith_time created_us;
    kith_time hello_us;     /* When the last hello was sent. */
    kith_time rtt_us;       /* From hello to welcome. */
    kith_time received_us;  /* When the last frame arrived. */
    kith_time heartbeat_us; /* When the last heartbeat was sent. */
    /* Digests of the exported services, from the last heartbeat sent and received. */
    uint64_t sent_digest, remote_digest;
    uint32_t remote_count;
    /* Whether calls pass through gateways, according to the last heartbeat sent and received. */
    bool relays_outbound, relays_inbound;
    uint32_t free_cpu;       /* The remote cluster's free CPU in percent, plus 1; 0 if unknown. */
    uint32_t sent_revoked_n; /* Length of the revocation list last sent. */
    uint64_t sent_subs_hash; /* Hash of the topic subscriptions last sent (topic_bridge.h). */
    kith_time subs_sent_us;
    kith_time differs_since_us; /* Since when the imports differ from remote_digest; otherwise 0. */
    kith_time last_pull_us;
};

struct bridge_links { /* A zeroed struct is valid and empty. */
    struct bridge_link items[BRIDGE_LINKS_MAX];
    uint32_t count;
};

void bridge_links_free(struct bridge_links *l); /* Accepts NULL. */

/* Adds a link with only its name and cluster set. Returns NULL if the table is full. Pointers to other links stay
 * valid. */
struct bridge_link *bridge_links_add(struct bridge_links *l, const struct bridge *b);
/* Moves the last link into the freed position. */
void bridge_links_drop(struct bridge_links *l, struct bridge_link *link);
/* Returns the link that a frame arrived on, or NULL. */
struct bridge_link *bridge_links_find(struct bridge_links *l, const struct event_frame *e);
/* Returns this host's outgoing link for the bridge, or NULL. */
struct bridge_link *bridge_links_find_outgoing(struct bridge_links *l, struct bytes name);
/* Returns any established link of the bridge, or NULL. */
const struct bridge_link *bridge_links_find_up(const struct bridge_links *l, struct bytes name);

/* Whether the other side calls this cluster's services through this host. */
bool bridge_links_is_relaying(const struct bridge_links *l, struct bytes name);

void bridge_link_send(struct turn *t, const struct bridge_link *link, enum wire_kind kind,
                      const struct buf *payload);

#endif
