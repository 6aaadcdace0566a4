#ifndef KITH_CONTROL_BRIDGE_LINKS_H
#define KITH_CONTROL_BRIDGE_LINKS_H
/*
 * The connections between this host and gateways of other clusters, and how frames are sent on them. Either side may
 * open a connection, and it works in both directions. Connections beyond BRIDGE_LINKS_MAX are refused.
 */
#include "core/control/federation/bridge_rows.h"
#include "core/pki/keys.h"

#define BRIDGE_LINKS_MAX 256u

struct bridge_link {
    char name[BRIDGE_NAME_MAX + 1]; /* of the bridge */
    struct ulid cluster, node;      /* at the other end; node is zero until that one was heard */
    char *uri;                      /* where it is, when this side made the connection; else NULL */
    char *from;                     /* where it came from, when the other one did; else NULL */
    uint64_t route;                 /* likewise */
    struct key32 key;               /* of its frames; likewise */
    struct key32 gate;              /* when this side made it: CURVE public key at the other end */
    bool up;                        /* hello and welcome are over */
    bool refused;                   /* and that was said */
    kith_time made_us;
    kith_time hello_us;     /* when the last one was sent */
    kith_time trip_us;      /* until it was answered */
    kith_time heard_us;     /* last */
    kith_time beat_us;      /* when this side last said what it has */
    uint64_t told, offered; /* digests: what that was, and what the other side has */
    uint32_t offered_n;
    bool calls, relays; /* through gateways: from here, as was said last; from there */
    uint32_t free;      /* as in bridge_state_row */
    uint32_t revoked_n; /* of this cluster's nodes, as was said last */
    uint64_t wants;     /* hash of what was said of topics (crossing.h) */
    kith_time wants_us;
    kith_time differs_us; /* that is not what is here, since then; 0: it is, or nothing was said */
    kith_time asked_us;
};

struct bridge_links { /* a zeroed one is valid and empty */
    struct bridge_link items[BRIDGE_LINKS_MAX];
    uint32_t count;
};

void bridge_links_free(struct bridge_links *l); /* NULL is fine */

/* A new one of this bridge; all else is zero. NULL: there are too many. Pointers to others stay good. */
struct bridge_link *bridge_links_add(struct bridge_links *l, const struct bridge *b);
/* The last one takes its place. */
void bridge_links_drop(struct bridge_links *l, struct bridge_link *k);
/* Whom a frame is from; NULL: nobody known. */
struct bridge_link *bridge_links_find(struct bridge_links *l, const struct event_frame *e);
/* The one that this peer makes for this bridge; NULL: none. */
struct bridge_link *bridge_links_made(struct bridge_links *l, struct bytes name);
/* Any of this bridge is up. */
const struct bridge_link *bridge_links_up(const struct bridge_links *l, struct bytes name);

/* The other side calls services of this one through it. */
bool bridge_links_relay(const struct bridge_links *l, struct bytes name);

void bridge_link_send(struct turn *t, const struct bridge_link *k, enum wire_kind kind,
                      const struct buf *payload);

#endif
