#ifndef KITH_CONSUL_BODY_H
#define KITH_CONSUL_BODY_H
/*
 * Parses the JSON with which Consul's clients register services and checks: agent/service/register,
 * agent/check/register and update, catalog/register and deregister. Pure, except for jansson's allocations. Field names
 * are accepted in both of Consul's forms ("DeregisterCriticalServiceAfter" and "deregister_critical_service_after"), in
 * any case.
 *
 * Rejected with an error message: invalid JSON; more than 16 checks; proxies, connect and namespaces.
 */
#include "core/wire/wire.h"
#include "lib/base/arena.h"

/*
 * These return 0, or 1 with an error message in *why. Results are allocated in `mem`.
 *
 * Parses agent/service/register. A TTL check becomes critical unless it is renewed. As in Consul, it starts critical
 * unless it has a Status. With several checks, those without a CheckID are named by position: "service:ID:1" and so
 * on.
 */
int consul_read_service(struct register_endpoint *ret, struct bytes body, struct arena *mem,
                        const char **why);
/* Parses agent/check/update: Status and Output. Output is truncated to fit in a row. */
int consul_read_report(struct report_endpoint *ret, struct bytes body, struct arena *mem,
                       const char **why);

/* The body of catalog/register or deregister: a node, and optionally a service on it, whose checks have no TTL. An
 * empty service name refers to the node itself. For deregister, only the service's name is set. */
struct consul_entry {
    struct bytes node, address;
    const struct pair *meta; /* of the node */
    uint32_t meta_n;
    struct register_endpoint service;
};

/* These parse catalog/register and catalog/deregister. */
int consul_read_entry(struct consul_entry *ret, struct bytes body, struct arena *mem,
                      const char **why);
int consul_read_deregister(struct consul_entry *ret, struct bytes body, struct arena *mem,
                           const char **why);
/* Parses agent/check/register: a check of an already registered service or, without a ServiceID, of the host. */
int consul_read_check(struct check_endpoint *ret, struct bytes body, struct arena *mem,
                      const char **why);

#endif
