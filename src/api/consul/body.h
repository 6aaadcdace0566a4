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

/* A check with a TTL makes it one that is critical when not renewed; critical at first, as Consul has it, unless its
 * Status says otherwise. Of several, those without a CheckID are "service:ID:1" and so on, by where they stand. 0; or
 * 1, and *why says what to write instead. All in `mem`. */
int consul_read_service(struct register_endpoint *ret, struct bytes body, struct arena *mem,
                        const char **why);
/* Of agent/check/update: Status and Output, which is cut to what a row holds. As above. */
int consul_read_report(struct report_endpoint *ret, struct bytes body, struct arena *mem,
                       const char **why);

/* What catalog/register and deregister say: a service on a node, with its checks, which have no TTL; or a node
 * alone. */
struct consul_entry {
    struct bytes node, address;
    const struct pair *meta; /* of the node */
    uint32_t meta_n;
    struct register_endpoint
        service; /* no name: the node alone. deregister: only its name, which may be empty: all of the node */
};

/* As above. */
int consul_read_entry(struct consul_entry *ret, struct bytes body, struct arena *mem,
                      const char **why);
int consul_read_ending(struct consul_entry *ret, struct bytes body, struct arena *mem,
                       const char **why);
/* Of agent/check/register: a check with a TTL of a service that is registered already, or without one, of the host. As
 * above. */
int consul_read_check(struct check_endpoint *ret, struct bytes body, struct arena *mem,
                      const char **why);

#endif
