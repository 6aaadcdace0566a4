#ifndef KITH_DAEMON_INGRESS_PORTS_H
#define KITH_DAEMON_INGRESS_PORTS_H
/*
 * The addresses at which the ingress of this host listens: those of --ingress, or else the ports of the cluster's
 * setting. HAProxy does not start with an address that it cannot bind, so each is tried first, and omitted until it is
 * free.
 *
 * A program that releases a port may only be restarting, so the port is left to it for a minute. After a conflict of
 * a few seconds the wait is shorter, because that may have been an HAProxy of Kith that was exiting.
 */
#include "core/mesh/haproxy_ingress.h"
#include "lib/base/time.h"

#define INGRESS_PORTS_MAX 32

struct port_conflict {
    kith_time first_us, last_us; /* when the port was found in use; 0: it was not */
};

struct ingress_ports { /* valid when zeroed: no listeners */
    const char *wanted[INGRESS_PORTS_MAX];
    struct port_conflict conflicts[INGRESS_PORTS_MAX];
    uint32_t wanted_n;
    struct arena mem; /* of `wanted` */
    const char *usable[INGRESS_PORTS_MAX];
    uint32_t usable_n;
    bool v6only;
    struct buf problem;      /* the bind error of the first omitted address */
    struct buf active_binds; /* the `bind` lines of the running HAProxy */
};

void ingress_ports_deinit(struct ingress_ports *p);

/* Sets the wanted addresses. Returns true if they changed; ingress_ports_probe() must then be called. */
bool ingress_ports_set_wanted(struct ingress_ports *p, const struct haproxy_listeners *flags,
                              const struct effect_ingress *e);

/* Test-binds the wanted addresses, and fills `usable` and `problem`. If `running`, HAProxy already listens on the
 * addresses in `active_binds`, so they are not tested. HTTPS addresses are skipped unless `https` is set. Returns
 * true if `usable` changed. */
bool ingress_ports_probe(struct ingress_ports *p, bool running, bool https, kith_time now_us);

#endif
