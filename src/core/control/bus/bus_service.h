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

#define BUS_SERVERS 3u         /* or one; with two, both would have to be up */
#define BUS_TAG     "messages" /* hosts with this tag set to "on" may run a server */

#define BUS_ADVISORIES "KITH-ADVISORIES" /* the stream of the servers' dead-letter advisories */

/* Listeners for other protocols than NATS. They are opened only if a host requests them with the tag
 * BUS_LISTENERS_TAG. */
#define BUS_LISTENER_MQTT      1u
#define BUS_LISTENER_WEBSOCKET 2u
#define BUS_LISTENERS          3u               /* mask of all listeners */
#define BUS_LISTENERS_TAG      "messages-doors" /* comma-separated: mqtt, websocket */

/* The NATS monitor has no authentication, so its pages are below a secret path, which is in each server's
 * BUS_MONITOR_FILE. Hosts below BUS_MONITOR_LEVEL cannot check the health of such a server. While there are any, the
 * flag BUS_OPEN_MONITOR disables the secret path. A variant is a mask of the flags and the listeners. */
#define BUS_MONITOR_LEVEL 4 /* feature level */
#define BUS_MONITOR_FILE  "monitor.conf"
#define BUS_OPEN_MONITOR  4u
/* With this flag, which `kith bus on` sets, the servers need no host with BUS_TAG, and install their program. */
#define BUS_ANY_HOST 8u
#define BUS_VARIANTS (BUS_LISTENERS | BUS_OPEN_MONITOR | BUS_ANY_HOST)

unsigned bus_listener_from_name(struct bytes name); /* 0 for an unknown name */
unsigned bus_listeners_read(struct bytes tag);      /* ignores unknown names */

/* `variant` is a mask within BUS_VARIANTS. *ret points to static data. */
void bus_service_fill(struct service_spec *ret, uint32_t servers, unsigned variant);
/* Returns false if a user has changed the servers' configuration. */
bool bus_service_find_variant(const struct service_spec *spec, unsigned *ret);
/* Returns the liveness check for a bus that grew from one server to three, whose stores are still in the
 * single-server directory (bus_store.h). */
const struct check_spec *bus_service_grown_liveness(void);
/* The service BUS_BRIDGE, which moves messages to and from other clusters. It runs on hosts like those of
 * `servers`, the service BUS_SERVICE or NULL. *ret points to static data. */
void bus_service_fill_bridge(struct service_spec *ret, const struct service_spec *servers);
/* Whether the bus runs only on hosts with BUS_TAG, and so its other services do too. `servers` may be NULL. */
bool bus_service_needs_tag(const struct service_spec *servers);
/* The service BUS_GATEWAY. *ret points to static data. */
void bus_service_fill_gateway(struct service_spec *ret);

#endif
