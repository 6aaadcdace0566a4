#ifndef KITH_REMOTE_ADDRESS_PLAN_H
#define KITH_REMOTE_ADDRESS_PLAN_H
/*
 * Chooses the hosts' addresses by testing the candidates of bind_choice.h. Private to src/client/remote.
 *
 * Each round of port_check.h tests one candidate of every host. A host gets the first one that all others reach, or
 * else the one that most reach. One direction is enough for a pair if the other is entirely closed, as behind NAT: the
 * daemons then use their tunnel. A direction with only some ports open is a mistake in a firewall, and is refused.
 */
#include "client/remote/provision.h"

/* Sets `address` and `paths` of the hosts that take part. */
bool address_plan_choose(struct provision *p);
/* Refuses a plan with which the cluster would not work. Otherwise says what is public, and what is behind NAT. */
bool address_plan_review(struct provision *p);

/* A path that could not be tested counts as open. */
bool address_plan_reaches(const struct provision *p, const struct provision_host *from,
                          const struct provision_host *to);
/* The number of hosts that do not reach `to`. */
uint32_t address_plan_count_blocked(const struct provision *p, const struct provision_host *to);
/* The new host that most others reach, or NULL if the cluster has members. */
struct provision_host *address_plan_find_founder(struct provision *p);
/* Whether the plan gives a member another address. */
bool address_plan_moves(const struct provision_host *h);

#endif
