#ifndef KITH_CONSUL_ACL_H
#define KITH_CONSUL_ACL_H
/*
 * Consul's ACL API, on Kith's roles and tokens (docs/guides/secure/rbac.md). Source: Consul's API documentation, 1.15.
 *
 * A policy is a role that is evaluated together with the other policies of its holder, and a Consul role is a role that
 * includes policies. Both are stored under their ID, so they can be renamed; the name is their label. A service
 * identity is the role app:NAME, a node identity host:NAME, global-management the role admin, and the anonymous token
 * the role anonymous. Kith's own roles can be linked by their names.
 *
 * Only hashes are stored, so a SecretID is returned only when its token is created, and to its holder. Reads are served
 * from the rolebook, the HTTP server's copy of all roles and tokens. Changes go to the peer, the daemon's state
 * machine.
 */
#include "api/consul/consul_json.h"
#include "api/http/exchange.h"

#define ACL_POLICY "consul-policy:" /* a role's name is this prefix plus the ID */
#define ACL_ROLE   "consul-role:"

#define ACL_MANAGEMENT_ID   "00000000-0000-0000-0000-000000000001"
#define ACL_MANAGEMENT_NAME "global-management"
#define ACL_ANONYMOUS_ID    "00000000-0000-0000-0000-000000000002"

/* Handlers in acl_roles.c. The route selects policies or roles. */
void acl_list(struct exchange *x);
void acl_get(struct exchange *x);
void acl_get_named(struct exchange *x);
void acl_put(struct exchange *x); /* creates, or updates if the path has an ID */
void acl_delete(struct exchange *x);

/* acl_tokens.c */
void acl_bootstrap(struct exchange *x);
void acl_token_list(struct exchange *x);
void acl_token_get(struct exchange *x);
void acl_token_self(struct exchange *x);
void acl_token_create(struct exchange *x);
void acl_token_update(struct exchange *x);
void acl_token_clone(struct exchange *x);
void acl_token_delete(struct exchange *x);
void acl_login(struct exchange *x);
void acl_logout(struct exchange *x);

/* -- shared helpers: acl.c -- */

/* Returns false if the request was refused, or blocks until a change. The handler must then return. */
bool acl_begin_read(struct exchange *x);
/* Checks the grant permission and parses the body, which defaults to an empty object. Returns a new reference, or
 * NULL after setting an error response. */
json_t *acl_begin_write(struct exchange *x);
void acl_send_request(struct exchange *x, enum wire_kind kind, const void *request,
                      exchange_reply_fn *on_reply);
/* Responds with `true`, as Consul does after a deletion. */
void acl_respond_true(struct exchange *x, enum wire_kind kind, struct bytes payload);

struct bytes acl_random_uuid(struct arena *mem);
/* `kind` is ACL_POLICY or ACL_ROLE. These return NULL if not found. */
const struct role_row *acl_find_by_id(const struct rolebook *book, const char *kind,
                                      struct bytes id);
const struct role_row *acl_find_by_name(const struct rolebook *book, const char *kind,
                                        struct bytes name);
/* Writes the JSON members ID and Name. */
void acl_write_names(struct buf *out, const struct role_row *role);
/* True if `datacenters`, a list or a single name, includes this cluster. An absent or empty list includes all
 * clusters. */
bool acl_applies_here(const struct exchange *x, json_t *datacenters);

/* Converts the Policies, Roles, ServiceIdentities and NodeIdentities of a token or role to role names. Returns 0, or
 * 1 with r->why set. */
int acl_read_links(struct exchange *x, struct consul_reader *r, json_t *body,
                   const struct bytes **ret, uint32_t *ret_n);
void acl_write_links(struct buf *out, const struct exchange *x, const struct bytes *names,
                     uint32_t n);
/* Writes Hash, CreateIndex and ModifyIndex, all derived from the timestamps. */
void acl_write_version(struct buf *out, int64_t created_ms, int64_t changed_ms);

#endif
