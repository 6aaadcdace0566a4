#ifndef KITH_DAEMON_INGRESS_PORTS_H
#define KITH_DAEMON_INGRESS_PORTS_H
/*
 * The addresses at which the ingress of this host listens: those of --ingress, or else the ports of the cluster's
 * setting. HAProxy does not start with an address that it cannot bind, so each is tried first, and omitted until it is
 * free.
 */
#include "core/mesh/haproxy_ingress.h"

#define INGRESS_PORTS_MAX 32

struct ingress_ports { /* a zeroed one is valid: it listens nowhere */
    const char *wanted[INGRESS_PORTS_MAX];
    uint32_t wanted_n;
    struct arena mem; /* of `wanted` */
    const char *open[INGRESS_PORTS_MAX];
    uint32_t open_n;
    bool v6only;
    struct buf problem; /* why the first address that is left out cannot be bound */
    struct buf held;    /* the `bind` lines of the HAProxy that runs */
};

void ingress_ports_deinit(struct ingress_ports *p);

/* True: other addresses are wanted than before, and ingress_ports_try() has to follow. */
bool ingress_ports_want(struct ingress_ports *p, const struct haproxy_entry *flags,
                        const struct effect_ingress *e);

/* Fills `open` and `problem`. `runs`: HAProxy does, and has those in `held`. `https`: there are
 * certificates, so those addresses count too. True: `open` has changed. */
bool ingress_ports_try(struct ingress_ports *p, bool runs, bool https);

#endif
