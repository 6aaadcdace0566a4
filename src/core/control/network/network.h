#ifndef KITH_CONTROL_NETWORK_NETWORK_H
#define KITH_CONTROL_NETWORK_NETWORK_H
/*
 * Manages this host's side of the private networks. While the cluster has a private service, every host claims an
 * address block (host_subnets.h) and maintains a plan, its desired network configuration (network_planner.h). A changed
 * plan is sent to the daemon whole, as EFFECT_NETWORK, and EVENT_NETWORK reports the result. When the last private
 * container is gone, an empty plan removes everything.
 *
 * The same is set up while a host is reachable only through the tunnel (tunnel_fallback.h).
 *
 * Otherwise the cost is one flag test per step.
 */
#include "core/control/catalog/lost_hosts.h"
#include "core/control/common/context.h"
#include "core/control/network/flapping.h"
#include "core/control/network/mesh_port_check.h"
#include "core/control/network/tunnel_fallback.h"

/* Minimum interval between plans, plus 1 ms per 100 containers. */
#define NETWORK_DEBOUNCE_US (5 * KITH_MS)

struct endpoint_set;

struct network {
    struct network_range range;
    uint16_t port;            /* WireGuard port */
    struct key32 seed;        /* seed of the WireGuard private key */
    struct curve_pair key;    /* zero until the first use */
    bool active;              /* this host has a row, or the daemon has something to remove */
    bool dirty;               /* a row that the plan depends on has changed */
    kith_time not_before_us;  /* earliest time of the next plan */
    kith_time replan_at_us;   /* when to replan even if no row has changed */
    struct network_plan plan; /* latest plan, allocated in plan_mem */
    struct arena plan_mem;
    uint64_t plan_hash;
    uint64_t names_hash; /* hash of the service names for local containers' /etc/hosts */
    bool uses_mesh;
    struct network_status status; /* latest result, allocated in status_mem */
    struct arena status_mem;
    struct port_listeners listeners; /* this host's listening ports, in listeners_mem */
    struct arena listeners_mem;
    struct port_loads loads; /* of published ports, in loads_mem */
    struct arena loads_mem;
    struct buf problem;    /* why containers cannot be attached here; empty if they can */
    uint32_t last_address; /* the latest address assigned to a container; see net_attach.h */
    bool needs_tunnel;     /* some host may be reachable only through the tunnel */
    struct tunnel_fallback fallback;
    struct flapping flapping;
    struct mesh_port_check mesh_port;
};

/* Call after the rows are loaded. */
void network_start(struct network *n, struct context *c, const struct turn *t,
                   const struct event_start *start);
void network_deinit(struct network *n);

/* Call for every changed row. */
void network_on_row(struct network *n, struct context *c, const struct row *row);
/* Marks the plan as stale after a change other than a row: a member, a probe of a lost host, or the mesh. */
void network_mark_dirty(struct network *n, struct context *c);
/* Call when a member has changed. */
void network_on_member(struct network *n, const struct turn *t, const struct member *before,
                       const struct member *now);
/* Call about once a second. `mesh_used`: this host runs the mesh. */
void network_tick(struct network *n, struct context *c, struct turn *t, bool mesh_used);
/* Returns false if the result belongs to another module. */
bool network_on_check_result(struct network *n, struct context *c, struct turn *t,
                             const struct event_checked *e);
/* Handles EVENT_NETWORK. */
void network_on_applied(struct network *n, struct context *c, const struct network_status *status);

/* Handles EVENT_LISTENERS. The listeners are published even before the first private service exists, because other
 * hosts need them to reject a port conflict at apply. */
void network_on_listeners(struct network *n, struct context *c, struct turn *t,
                          const struct port_listeners *listeners);

/* Handles EVENT_PORT_LOADS. */
void network_on_port_loads(struct network *n, const struct port_loads *loads);

/* Recomputes the plan if it is due. Returns the next deadline. */
kith_time network_reconcile(struct network *n, struct lost_hosts *lost_hosts,
                            const struct endpoint_set *endpoints, struct context *c,
                            struct turn *t);

#endif
