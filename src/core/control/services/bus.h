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
 * Replies to its own requests arrive at _INBOX.SERVICE.>, and it may reply to the requests that it receives. One with
 * functions may also publish to the inboxes of the services and tokens that may call them.
 */
#include "core/control/catalog/catalog.h"
#include "core/pki/keys.h"

#define BUS_ALIVE "kith.alive." /* subject prefix of the heartbeats for calls in progress */
/* Prefix of the reply subjects of RPC calls; the function name follows (addons/bus/nats/nats_inbox.h). */
#define BUS_REPLY       "_INBOX.*.*.*.*."
#define BUS_SERVICE     "kith-nats"
#define BUS_HELPER      "kith-bus"     /* moves dead letters; has all permissions */
#define BUS_RULE_HELPER "kith-rules"   /* runs stream rules; has all permissions */
#define BUS_BRIDGE      "kith-bridge"  /* replicates messages between clusters */
#define BUS_GATEWAY     "kith-gateway" /* serves functions and queues by HTTP, on every host */
#define BUS_MQTT        "mqtt"         /* this and the next: optional ports of BUS_SERVICE */
#define BUS_WEBSOCKET   "websocket"
#define BUS_OPERATOR    "$operator" /* a user with all permissions; not a valid service name */

/* The stream of cached results (addons/bus/rpc/daemon/shared_cache.h). No service's file can name a subject that starts
 * with $. */
#define BUS_CACHE        "KITH-CACHE"
#define BUS_CACHE_PUT    "$KITH.cache."
#define BUS_CACHE_GET    "$JS.API.DIRECT.GET." BUS_CACHE "." BUS_CACHE_PUT
#define BUS_CACHE_CREATE "$JS.API.STREAM.CREATE." BUS_CACHE

#define BUS_GROWING_KEY "kith/messages/growing" /* exists while scaling from 1 server to 3 */

struct bus_permissions;
struct spec_vars;

/* Whether a stream or queue with this name can be exported. Internal streams of Kith and of the servers cannot,
 * because they hold messages from all other streams. Imported streams, NAME@CLUSTER, cannot either. */
bool bus_stream_is_exportable(struct bytes name);

/* Renders the user's permissions for the accounts configuration into `u`. Returns their hash, called the edition
 * (proto/client.toml). An unrestricted user gets neither. Allocates in `mem`. */
struct bytes bus_user_describe(struct bus_user *u, const struct bus_permissions *perms,
                               struct arena *mem);

/* Whether the service is omitted from the accounts, because its entry would make the whole configuration invalid.
 * Appends the reason to `why`. */
bool bus_is_excluded(const struct catalog *c, const struct service *s, struct buf *why);

/* The key from which a user's credentials derive. It is `bus`, except for BUS_OPERATOR once a person was revoked:
 * all administrators share that user. */
struct key32 bus_user_root_key(const struct catalog *c, const struct key32 *bus, struct bytes user);

/* Whether the specification may use ${messages.WHAT}. */
bool bus_value_is_allowed(const struct service_spec *spec, struct bytes what);
void bus_value_print(struct buf *out, const struct spec_vars *v, struct bytes what);
/* Prints the part of the value that can change while an instance runs. The output is only for hashing. */
void bus_value_print_mutable(struct buf *out, const struct catalog *c, struct bytes what);

#endif
