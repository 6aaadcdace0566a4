#ifndef KITH_CONTROL_BUS_H
#define KITH_CONTROL_BUS_H
/*
 * The message bus variables of a service file: ${messages.WHAT}.
 *
 *   accounts     for nats-server's configuration: permissions, from `messages:` of all services and tokens' roles
 *   certificate  the certificate and private key of the server at this instance's address
 *   authority    the CA with which a client verifies the servers
 *   key          the service's own key, an nkey seed
 *   password     the equivalent for MQTT, where the user is the service's name
 *   functions    the functions that the service provides, as JSON
 *   callable     the functions of all services, only for BUS_RULE_HELPER
 *
 * The first two are only for the service BUS_SERVICE. A service may publish and subscribe as its file specifies.
 * Replies to its own requests arrive at _INBOX.SERVICE.>, and it may reply to the requests that it receives.
 */
#include "core/control/catalog/catalog.h"
#include "core/pki/keys.h"

#define BUS_ALIVE "kith.alive." /* subjects at which callers hear that somebody works for them */
/* Before a function's name: where calls of it are answered (addons/bus/nats/nats_inbox.h). */
#define BUS_ANSWER      "_INBOX.*.*.*.*."
#define BUS_SERVICE     "kith-nats"
#define BUS_HELPER      "kith-bus" /* the service that moves dead letters, and may do everything */
#define BUS_RULE_HELPER "kith-rules"  /* the one that runs rules about messages, likewise */
#define BUS_BRIDGE      "kith-bridge" /* the one that moves messages to and from other clusters */
#define BUS_MQTT        "mqtt" /* ports of BUS_SERVICE, which has them only where they were asked for */
#define BUS_WEBSOCKET   "websocket"
#define BUS_OPERATOR    "$operator" /* a user that may do everything; no service is called so */

#define BUS_GROWING_KEY "kith/messages/growing" /* is there while one server becomes three */

struct bus_permissions;
struct values;

/* Whether a stream or queue of this name can be exported at all. Those of Kith and of the servers cannot, since they
 * hold messages of all others; nor can what came from another cluster, NAME@CLUSTER. */
bool bus_stream_may_cross(struct bytes name);

/* Fills in what stands behind the user's name in the accounts; nothing if it may do everything. Returns the edition of
 * that (proto/client.toml). All is in mem. */
struct bytes bus_user_describe(struct bus_user *u, const struct bus_permissions *r,
                               struct arena *mem);

/* Whether the service is left out of the accounts, so that the server accepts those of all others. Appends the
 * reason. */
bool bus_excludes(const struct catalog *c, const struct service *s, struct buf *why);

/* Whether a specification may have ${messages.WHAT} in it. */
bool bus_value_known(const struct service_spec *spec, struct bytes what);
void bus_value_print(struct buf *out, const struct values *v, struct bytes what);
/* What of it changes while an instance runs, in any form: for a hash. */
void bus_values_changing(struct buf *out, const struct catalog *c, struct bytes what);

#endif
