#ifndef KITH_CONTROL_BUS_START_H
#define KITH_CONTROL_BUS_START_H
/*
 * Starts the message bus on the hosts with `messages: on`. Once their number has been stable for a while, the first of
 * them by id applies the service (bus_service.h), with three servers if there are three hosts, otherwise with one. An
 * existing service of this name is left unchanged, except for the listeners that hosts request: these are opened and
 * closed as long as no user has changed the servers' configuration.
 *
 * The service BUS_BRIDGE is applied once streams or queues must cross a bridge (federation/replication.h). It removes
 * itself when none are left. BUS_GATEWAY is applied while the bus exists and some service uses the gateway, and is
 * removed after that.
 */
#include "core/state/turn.h"

#define BUS_STABLE_TIME (10 * KITH_SEC)

struct bridges;
struct context;
struct control;

struct bus_start { /* zero-initialize before use */
    uint32_t eligible_hosts;
    /* The requested listeners and monitor setting: a mask within BUS_VARIANTS. */
    unsigned variant;
    kith_time stable_since_us;
    kith_time bridge_retry_us; /* BUS_BRIDGE is not applied again before this time */
    kith_time gateway_due_us;  /* when BUS_GATEWAY is applied or removed; 0: it is as wanted */
};

/* Call once a second. `c` is only used to submit commands. */
void bus_start_tick(struct bus_start *b, struct control *c, const struct context *ctx,
                    struct bridges *bridges, struct turn *t);

#endif
