#ifndef KITH_CONTROL_REQUIRED_PERMISSIONS_H
#define KITH_CONTROL_REQUIRED_PERMISSIONS_H
/*
 * Computes the permissions that a request requires. A need is one required permission on one object, such as `run` on
 * the service web. This module collects the needs in a list, and authorize.c checks them against the caller's roles.
 *
 * The `permission` of a message in proto/ declares its needs, or names a function of this module that derives them from
 * the request. A message that users cannot send has no declaration, and needs every permission.
 *
 * A list request needs no permission if its response is filtered (core/auth/response_filter.h).
 */
#include "core/auth/authority.h"
#include "core/state/turn.h"
#include "core/wire/gen/client.h"

struct control;
struct service;

/* Why a permission is needed. All zeros if the request itself needs it. */
struct need_cause {
    const char *reason; /* such as "artifact.url" */
    struct bytes service;
    /* The request did not name the object, so only a caller that may see it learns its name. */
    bool is_owner;
};

/* Collects the permissions that one request needs. The caller releases `mem`. */
struct needs {
    struct control *control;
    struct turn *turn;
    const struct authority_subject *caller;
    struct access_rule *items; /* in `mem`; their names are in `mem` or borrowed from the request */
    struct need_cause *causes; /* one per item */
    struct need_cause cause;   /* the cause given to the items that are added next */
    uint32_t count, capacity;
    bool in_batch;
    struct arena mem;
};

enum needs_result { NEEDS_FOUND, NEEDS_UNDECLARED, NEEDS_MALFORMED };

/* Adds the permissions for the request `in` to `n`. Sets *err for NEEDS_MALFORMED. */
enum needs_result needs_collect(struct needs *n, const struct incoming *in, struct wire_error *err);

/* -- shared with the needs_*.c files; each function adds required permissions to `n` -- */

/* The name prefix of Kith's own services, which get credentials for the whole message bus. */
#define SYSTEM_SERVICE_PREFIX "kith-"

/* Require a permission on one named object, or on all objects of a kind. Both expect a `struct needs *n` in scope. */
#define NEED(right, kind, name)                                                                    \
    needs_add(n, ACCESS_PERMISSION_##right, authority_object(OBJECT_KIND_##kind, name))
#define NEED_ALL(right, kind)                                                                      \
    needs_add(n, ACCESS_PERMISSION_##right, authority_wildcard(OBJECT_KIND_##kind))

void needs_add(struct needs *n, enum access_permission permission, struct access_object object);
/* Requires `run` on the service or stack that owns an object named in the request. */
void needs_add_owner(struct needs *n, enum object_kind kind, struct bytes name);
/* Requires a permission on this host, as an object of kind node, agent or session. */
void needs_add_this_host(struct needs *n, enum access_permission permission, enum object_kind kind);

/* needs_spec.c: the permissions for the fields of specifications, from `needs` in proto/service.toml. */
void needs_add_apply(struct needs *n, const struct apply *request);
void needs_add_rollback(struct needs *n, struct bytes service, const struct ulid *version);
void needs_add_exec_command(struct needs *n, struct bytes instance,
                            const struct exec_command *command);
/* For running an image. Requires nothing unless the image was pushed for a stack or a service. */
void needs_add_pushed_image(struct needs *n, struct bytes reference);
void needs_add_bus_key(struct needs *n, const struct service_spec *spec);
void needs_add_volume(struct needs *n, struct bytes name, struct bytes own_stack);
/* Stack names may be prefixes of each other: "shop-eu-web" could belong to the stack "shop" or "shop-eu". For a
 * `name` that starts with `stack` and the separator, requires `run` on each such existing stack with a longer name
 * than `stack`. */
void needs_add_prefix_stacks(struct needs *n, struct bytes stack, struct bytes name,
                             char separator);

/* needs_release.c: the limits of a release. Only needs_add_protection() concerns other roles than deploy:STACK. */
bool needs_is_release_request(uint16_t kind);
/* `what` completes "SERVICE needs that for". */
void needs_add_beyond_release(struct needs *n, struct bytes stack, struct bytes service,
                              const char *what);
void needs_add_protection(struct needs *n, const struct apply *request);
void needs_add_outside_release(struct needs *n, const struct apply *request);

/* needs_network.c: for joining a specification's networks, and for using the name of one network. */
void needs_add_networks(struct needs *n, const struct service_spec *spec);
void needs_add_network_name(struct needs *n, struct bytes stack, const struct network_use *use);
/* For all fixed and published ports of `spec`. `s` is its service, or NULL if the service is new. */
void needs_add_ports(struct needs *n, const struct service *s, const struct service_spec *spec);
/* For all ingress names of `spec`. */
void needs_add_ingress(struct needs *n, const struct service *s, const struct service_spec *spec);
/* For an IP address or host name that the daemon connects to on behalf of a service. */
void needs_add_address(struct needs *n, struct bytes host);
/* For the address of a registration or its check. The ingress and kithd connect to it past the firewall. */
void needs_add_endpoint_addr(struct needs *n, struct bytes host);
void needs_add_url(struct needs *n, struct bytes url);
void needs_add_port_forward(struct needs *n, struct bytes instance, uint16_t port);

/* Named by `permission` in proto/. `request` is the decoded message. */
void needs_register(struct needs *n, const void *request);
void needs_register_all(struct needs *n, const void *request);
void needs_deregister(struct needs *n, const void *request);
void needs_report(struct needs *n, const void *request);
void needs_check(struct needs *n, const void *request);
void needs_maintain(struct needs *n, const void *request);
void needs_put_query(struct needs *n, const void *request);
void needs_drop_query(struct needs *n, const void *request);
void needs_keys(struct needs *n, const void *request);
void needs_remote_keys(struct needs *n, const void *request);
void needs_renew_session(struct needs *n, const void *request);
void needs_end_session(struct needs *n, const void *request);
void needs_publish(struct needs *n, const void *request);
void needs_subscribe(struct needs *n, const void *request);

#endif
