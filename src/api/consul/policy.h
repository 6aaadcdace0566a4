#ifndef KITH_CONSUL_POLICY_H
#define KITH_CONSUL_POLICY_H
/*
 * Converts the rules of a Consul policy, in HCL or JSON, to the rules of a role. Source: Consul's documentation, "ACL
 * Rules". Pure, except for jansson's allocations.
 *
 * It parses the subset of HCL that policies use: blocks with labels, attributes whose values are strings, objects or
 * lists of objects, and comments. `list` is treated as `read`, as Consul does without enable_key_list_policy. Rules
 * about features that Kith lacks (keyring, mesh, peering, intentions) are accepted and grant nothing.
 */
#include "core/wire/gen/access.h"

/* Fills in the rules of *ret, allocated in `mem`. Returns NULL, or an error message. */
const char *policy_read(struct role_row *ret, struct bytes text, struct arena *mem);

#endif
