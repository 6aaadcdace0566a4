#ifndef KITH_CONTROL_INGRESS_H
#define KITH_CONTROL_INGRESS_H
/*
 * Whether this host accepts requests from outside, and whether load balancers should send any.
 *
 * No host listens while no service has an ingress name. Otherwise a host listens if it was started with --ingress, or
 * if the setting `hosts` selects it. The default of that setting is `all`. It is `none` once a host has written the row
 * INGRESS_MANUAL_KEY, which it does if it has --ingress, or if it was upgraded while services had ingress names. So an
 * upgrade opens no port.
 *
 * A host that cannot open a port writes the reason into a row, so that `kith why` shows it on every host.
 */
#include "core/control/common/context.h"

#define INGRESS_KEY            "ingress" /* This and the next two are keys in table cluster. */
#define INGRESS_MANUAL_KEY     "ingress/manual"
#define INGRESS_PROBLEM_PREFIX "ingress/problem/" /* Followed by the node id. */
#define INGRESS_ALL            "all"
#define INGRESS_NONE           "none"
/* EFFECT_INGRESS is repeated at this interval; the mesh thread treats its absence as a failure. */
#define INGRESS_HEARTBEAT (5 * KITH_SEC)

struct endpoint_set;

struct ingress {           /* A zeroed struct is valid. */
    bool upgraded;         /* This host previously ran a release without the `hosts` setting. */
    bool has_flag;         /* The daemon was started with --ingress. */
    bool needs_manual_row; /* This host must write INGRESS_MANUAL_KEY. */
    uint64_t sent_hash;
    uint64_t passwords_hash; /* See route_passwords.h. */
    kith_time sent_us;
};

/* Call after the stored rows are loaded. */
void ingress_start(struct ingress *in, const struct context *c, bool has_flag);
/* Call once a second. `cut_off` fails the health URL. `firewalled` only takes the host out of DNS failover,
 * because a proxy on this host still reaches the ingress. Sets discovery.ingress_listening. */
void ingress_tick(struct ingress *in, struct endpoint_set *ep, struct context *c, struct turn *t,
                  const struct mesh_status *proxy, bool cut_off, bool firewalled);

/* Return the settings as stored, and with defaults filled in, respectively. Allocated in mem. */
struct ingress_settings ingress_stored_settings(const struct state *state, struct arena *mem);
struct ingress_settings ingress_effective_settings(const struct state *state, struct arena *mem);
bool ingress_selects_host(const struct ingress_settings *s, const struct member *host);
/* Whether all selected hosts want the ports of the settings: a service has an ingress name, and none has --ingress. */
bool ingress_wants_configured_ports(const struct context *c, const struct state *state);
/* Returns the problem that keeps a live host from listening, in mem; empty if it reports none. */
struct bytes ingress_read_problem(const struct state *state, const struct member *host,
                                  struct arena *mem);

#endif
