#ifndef KITH_GATEWAY_AGENT_H
#define KITH_GATEWAY_AGENT_H
/*
 * A process of the gateway that stays root, because the daemon's socket must be opened again after each restart of
 * the daemon. It reads nothing but single bytes from the gateway, and responds with records: a header, followed by an
 * encoded message.
 */
#include "client/connection/connection.h"

enum agent_command {
    /* If the plan has changed: a WIRE_GATEWAY_VERSION for each version that is new in it, then WIRE_GATEWAY_PLAN. */
    AGENT_GET_PLAN = 'p',
    AGENT_GET_PLAN_AND_BUS = 'b', /* also WIRE_BUS, if the bus has a server */
};

/* The kinds of the empty record that ends each response. */
enum { AGENT_DONE = 0x10000, AGENT_NO_DAEMON };

struct agent_header {
    uint32_t kind, len;
};

/* Starts the process. `conn` must not be open yet. Returns a socket, whose closing ends the process, or -1. */
int gateway_agent_start(struct connection *conn);

#endif
