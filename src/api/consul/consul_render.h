#ifndef KITH_API_CONSUL_RENDER_H
#define KITH_API_CONSUL_RENDER_H
/*
 * Nodes, service instances and checks as Consul's HTTP API writes them. Source: Consul's API documentation, 1.15.
 *
 * A node's ID is its ULID written as a UUID. A service's ID is the name of its registration, or the ULID of an instance
 * that Kith started. An instance with several ports is listed with its first one; all of them are in its Meta
 * ("kith-port-NAME").
 */
#include "api/http/exchange.h"

struct filter;

struct consul_instance { /* a service instance, with one endpoint per port */
    const struct dir_service *service;
    /* at least one; the first has the instance's attributes */
    const struct lookup_endpoint *endpoints;
    uint32_t endpoints_n;
    uint64_t index; /* index to report; never above the response's index */
};

/* Iterates over the instances of a service that the client may see. Start with *at = 0. */
bool consul_next_instance(const struct dir_service *s, uint32_t *at, struct consul_instance *ret);
/* Caps the instance's index at that of the response's resource. A service's index can exceed a node's if the service
 * changed on another node. */
void consul_cap_index(struct consul_instance *inst, const struct resource *resource);

struct bytes consul_instance_id(const struct consul_instance *inst, struct ulid_text *mem);
/* Returns the number of the instance's checks. For a checked instance without a check list (started by Kith, or
 * registered with one plain check), one check is synthesized in `mem`. Otherwise *ret is borrowed. */
uint32_t consul_get_checks(const struct consul_instance *inst, const struct endpoint_check **ret,
                           struct arena *mem);

/* Meta keys with the name and address of an external node, which is a host that is not a member. */
#define CONSUL_META_HOST    LOOKUP_META_HOST
#define CONSUL_META_ADDRESS LOOKUP_META_ADDRESS

/* Returns a value of the instance's own meta. Empty if the key is absent. */
struct bytes consul_meta_of(const struct consul_instance *inst, const char *name);
bool consul_is_external(const struct consul_instance *inst);

/* These writers append a member to an open JSON object. */
void consul_write_uuid(struct buf *out, const char *name, const struct ulid *id);
uint32_t consul_tags_n(const struct consul_instance *inst);
struct bytes consul_tag(const struct consul_instance *inst, uint32_t i);
void consul_write_tags(struct buf *out, const char *name, const struct consul_instance *inst);
void consul_write_meta(struct buf *out, const char *name, const struct consul_instance *inst);
void consul_write_indexes(struct buf *out, uint64_t index);
/* Writes a duration in Go's syntax: "15s", "1500ms". */
void consul_write_duration(struct buf *out, const char *name, uint32_t ms);
void consul_write_addresses(struct buf *out, struct bytes host);

/* These write complete JSON objects. */
void consul_write_node_in_dc(struct buf *out, struct bytes datacenter,
                             const struct lookup_member *m, uint64_t index);
void consul_write_node(struct buf *out, const struct hub *hub, const struct lookup_member *m,
                       uint64_t index);
void consul_write_service(struct buf *out, const struct hub *hub,
                          const struct consul_instance *inst);
void consul_write_serf_check(struct buf *out, const struct lookup_member *m, uint64_t index);
/* Writes a check that a client registered for the node itself. */
void consul_write_node_check(struct buf *out, const struct lookup_member *m,
                             const struct endpoint_check *check, uint64_t index);
/* Writes an entry of health/service: the instance, its node and all checks. Writes nothing if the optional filter
 * rejects it. */
void consul_write_health_entry(struct buf *out, struct exchange *x,
                               const struct consul_instance *inst, const struct filter *filter);
void consul_write_service_check(struct buf *out, const struct consul_instance *inst,
                                const struct endpoint_check *check, struct arena *mem);

/* Returns the instance's node. For an external node or an unknown member, the result is synthesized from the
 * endpoint. */
struct lookup_member consul_node_of(const struct hub *hub, const struct consul_instance *inst);

#endif
