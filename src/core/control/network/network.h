#ifndef KITH_CONTROL_NETWORK_NETWORK_H
#define KITH_CONTROL_NETWORK_NETWORK_H
/*
 * This host's part in the private networks. While the cluster has a private service, every host claims a block
 * (host_blocks.h) and keeps a plan (planning.h). A changed plan goes to the daemon as a whole, by EFFECT_NETWORK, and
 * EVENT_NETWORK reports the result. When the last private container is gone, an empty plan removes everything.
 *
 * A cluster without private services pays one test of a flag per step.
 */
#include "core/control/catalog/lost.h"
#include "core/control/common/context.h"

/* Changes are collected for so long after a plan, and for 1 ms more per 100 containers. */
#define NETWORK_GATHER_US (5 * KITH_MS)

struct endpoint_set;

struct network {
    struct network_range range;
    uint16_t port;            /* WireGuard's */
    struct key32 seed;        /* of its private key */
    struct curve_pair key;    /* zero until the first use */
    bool active;              /* this host has a row, or the daemon has something to remove */
    bool dirty;               /* a row that the plan depends on has changed */
    kith_time after_us;       /* no new plan before */
    kith_time at_us;          /* a new plan then, even if no row has changed */
    struct network_plan plan; /* the last one; in plan_mem */
    struct arena plan_mem;
    uint64_t plan_hash;
    uint64_t names_hash; /* of what /etc/hosts of the containers here depends on */
    bool uses_mesh;
    struct network_status status; /* the last one; in status_mem */
    struct arena status_mem;
    struct port_listeners listeners; /* of this host; in listeners_mem */
    struct arena listeners_mem;
    struct buf problem;    /* why no container can be connected here; empty: they can */
    uint32_t last_address; /* given to a container; see attaching.h */
};

/* After the rows are loaded. */
void network_start(struct network *n, struct context *c, const struct turn *t,
                   const struct event_start *start);
void network_deinit(struct network *n);

/* Any row has changed. */
void network_row_changed(struct network *n, struct context *c, const struct row *row);
/* Something else that the plan depends on has changed: a member, a probe of a lost host, or the mesh. */
void network_touch(struct network *n, struct context *c);
/* EVENT_NETWORK. */
void network_applied(struct network *n, struct context *c, const struct network_status *status);

/* EVENT_LISTENERS. Other hosts need them to refuse a port at apply, also before the first private service. */
void network_listeners(struct network *n, struct context *c, struct turn *t,
                       const struct port_listeners *listeners);

/* Returns when to call it again. */
kith_time network_settle(struct network *n, struct lost *lost, const struct endpoint_set *endpoints,
                         struct context *c, struct turn *t);

#endif
