#ifndef KITH_GATEWAY_FEED_H
#define KITH_GATEWAY_FEED_H
/* Keeps g->directory current, by polling the daemon through gateway_agent.h. While the daemon is down, the last
 * directory stays in use. */
#include "addons/bus/gateway/daemon/gateway.h"

void gateway_feed_start(struct gateway *g, int agent_fd);
/* Reads the agent's socket. Returns false if the agent has ended. */
bool gateway_feed_on_ready(struct gateway *g);

/* Polls without the usual delay. */
void gateway_feed_refresh(struct gateway *g);
/* The directory has all that the daemon knew at this time. */
kith_time gateway_feed_current_us(const struct gateway *g);

/* Whether the process that the directory names still exists. Until it exits, no other can get its address. */
bool gateway_feed_is_alive(uint32_t pid);

#endif
