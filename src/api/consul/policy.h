#ifndef KITH_CONSUL_POLICY_H
#define KITH_CONSUL_POLICY_H
/*
 * The rules of one of Consul's policies, in HCL or JSON, as rules of a role. Source: Consul's documentation, "ACL
 * Rules". Pure but for the memory that jansson takes.
 *
 * Of HCL it reads what policies are written in: blocks with labels, attributes whose values are texts, objects or lists
 * of objects, and comments. `list` is read as `read`, as Consul does without enable_key_list_policy. Rules about what
 * Kith does not have (keyring, mesh, peering, intentions) are taken and give nothing.
 */
#include "wire/gen/access.h"

/* Fills in the rules of *ret, in mem. NULL, or what is wrong (in mem). */
const char *policy_read(struct role_row *ret, struct bytes text, struct arena *mem);

#endif
