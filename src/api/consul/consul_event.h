#ifndef KITH_CONSUL_EVENT_H
#define KITH_CONSUL_EVENT_H
/*
 * Consul's events, implemented on a Kith topic (CONSUL_EVENTS, which the HTTP thread subscribes to: feed.h). A fired
 * event goes to all hosts that serve HTTP. Each lists the events that it received and that match it.
 */
#include "api/http/exchange.h"

#define CONSUL_EVENTS "consul/event"

/* Handles a message received on CONSUL_EVENTS. */
void consul_event_receive(struct hub *hub, struct bytes payload);

/* Adds the event to this host's list if its filters match this host. */
void consul_event_record(struct hub *hub, const struct user_event *e);

#endif
