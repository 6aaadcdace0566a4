#ifndef KITH_CONTROL_BUS_START_H
#define KITH_CONTROL_BUS_START_H
/*
 * Hosts with `messages: on` carry the message bus together: the first of them by its id applies the service
 * (bus_service.h) once their number has not changed for a while, with three servers where there are three hosts, else
 * with one. A service of this name that is there already is let be, whoever wrote it, but for the ways in that hosts
 * ask for: these are opened and closed as long as nobody has changed what the servers are told.
 *
 * The service BUS_BRIDGE is applied once streams or queues are to cross a bridge (federation/parcels.h); it removes
 * itself when none are any more.
 */
#include "state/turn.h"

#define BUS_SETTLE (10 * KITH_SEC)

struct control;

struct bus_start { /* a zeroed one is valid */
    uint32_t hosts;
    unsigned doors;
    kith_time since_us;
    kith_time bridge_us; /* BUS_BRIDGE is not applied again before */
};

/* Once a second. */
void bus_start_look(struct bus_start *b, struct control *c, struct turn *t);

#endif
