#ifndef KITH_CONTROL_BUS_SERVICE_H
#define KITH_CONTROL_BUS_SERVICE_H
/*
 * The service that runs the message bus: nats-server with JetStream, on one host or on three. It is an ordinary
 * service: `kith service kith-nats --file` prints it, and applied changes persist.
 *
 * Each server is identified by its slot, so a replacement host takes the place of the lost one. Acknowledged messages
 * are on disk only if writes to the store's directory are synchronous: nats-server 2.9 syncs every two minutes.
 */
#include "core/wire/gen/service.h"

#define BUS_SERVERS 3u         /* or one: two would both have to be up */
#define BUS_TAG     "messages" /* of hosts that may carry it, with the value "on" */

#define BUS_ADVISORIES "KITH-ADVISORIES" /* the stream of what servers say of dead letters */

/* Ways in besides NATS's own, which are open only where hosts ask for them, by the tag BUS_LISTENERS_TAG. */
#define BUS_LISTENER_MQTT      1u
#define BUS_LISTENER_WEBSOCKET 2u
#define BUS_LISTENERS          3u               /* all of them */
#define BUS_LISTENERS_TAG      "messages-doors" /* mqtt, websocket, or both with a comma between */

/* NATS's monitor has no authentication, so its pages are below a secret path, which is in this file of each server.
 * Hosts below BUS_MONITOR_LEVEL cannot check such a server: with them, BUS_OPEN_MONITOR is added to the doors. */
#define BUS_MONITOR_LEVEL 4 /* feature level */
#define BUS_MONITOR_FILE  "monitor.conf"
#define BUS_OPEN_MONITOR  4u
#define BUS_VARIANTS      (BUS_LISTENERS | BUS_OPEN_MONITOR)

unsigned bus_listener_named(struct bytes name); /* 0: there is none of this name */
unsigned bus_listeners_read(struct bytes tag);  /* what it does not know is passed over */

/* Points to what is static. */
void bus_service_fill(struct service_spec *ret, uint32_t servers, unsigned doors);
/* The liveness check of three servers that have their stores where a single one has it (bus_store.h). */
const struct check_spec *bus_service_keep_grown(void);
/* The service BUS_BRIDGE, which moves messages to and from other clusters. Likewise. */
void bus_service_fill_bridge(struct service_spec *ret);

#endif
