#ifndef KITH_BUS_REPLY_H
#define KITH_BUS_REPLY_H
/* A worker's side of a call on the message bus: what it reads from the request, and how it responds. */
#include "addons/bus/nats/nats.h"
#include "addons/bus/rpc/call_route.h"

#define BUS_ERROR_TEXT "Nats-Service-Error"
#define BUS_ERROR_CODE "Nats-Service-Error-Code"
#define BUS_ERROR_WORD "Kith-Error" /* optional: tells causes with the same code apart */

#define BUS_TIMEOUT_MAX_MS                                                                         \
    110000 /* Servers permit a reply only within two minutes of the request. */

kith_time bus_call_timeout(const struct nats_frame *request);

/* Returns false, and sends nothing, if the result is too large for a message. */
bool bus_reply_result(struct nats *n, const char *reply, const struct function_spec *f,
                      bool has_range, struct bytes result);
/* `word` may be NULL. */
void bus_reply_error(struct nats *n, const char *reply, unsigned code, const char *word,
                     const char *why);
void bus_reply_not_run(struct nats *n, const char *reply); /* only for a BUS_QUEUEABLE request */
void bus_reply_heartbeat(struct nats *n, const char *reply, bool queued);

/* Subscribes to the subjects of this version of a function, and returns their number. */
unsigned bus_subscribe_function(struct nats *n, const struct known_function *f);

#endif
