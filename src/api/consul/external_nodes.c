/* Consul's catalog/register and deregister: external nodes (hosts that are not members) and their services. A
 * registration belongs to the host that received it, and disappears while that host is down. Register with two hosts
 * for redundancy. */
#include "api/consul/body.h"
#include "api/consul/consul.h"
#include "api/consul/consul_render.h"

#include <string.h>

static void respond_true(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    buf_str(response_json(x), "true");
}

static bool is_local_node(const struct exchange *x, struct bytes node)
{
    return bytes_equal_str(node, x->hub->name);
}

/* Only a member itself may register its services. Returns 0, or 1 after setting an error response. */
static int check_node(struct exchange *x, struct bytes node)
{
    if (is_local_node(x, node) || !directory_member_by_name(&x->hub->directory, node))
        return 0;
    response_error(x, 400, "bad_request", BYTES_FMT " is a member: send the request to that host",
                   BYTES_ARG(node));
    return 1;
}

/* Returns "HOST/ID", because IDs are unique only within a node. */
static struct bytes qualify_id(struct exchange *x, struct bytes node, struct bytes id)
{
    return bytes_str(
        arena_printf(&x->mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(node), BYTES_ARG(id)));
}

/* Appends the external node's name and address to the registration's meta, and qualifies its ID. Returns 0, or 1
 * after setting an error response. */
static int attach_to_node(struct exchange *x, const struct consul_entry *e,
                          struct register_endpoint *r)
{
    struct pair *meta = arena_array(&x->mem, r->meta_n + 2, sizeof(*meta));

    if (r->meta_n)
        memcpy(meta, r->meta, r->meta_n * sizeof(*meta));
    meta[r->meta_n] = (struct pair){bytes_str(CONSUL_META_HOST), e->node};
    meta[r->meta_n + 1] = (struct pair){bytes_str(CONSUL_META_ADDRESS), e->address};
    r->meta = meta;
    r->meta_n += 2;
    r->name = qualify_id(x, e->node, r->name);
    if (!r->addr.len)
        r->addr = e->address;
    if (r->name.len <= REGISTER_ENDPOINT_NAME_MAX && r->meta_n <= REGISTER_ENDPOINT_META_MAX_ITEMS)
        return 0;
    response_error(x, 400, "bad_request",
                   "Node and ID together are too long, or Meta is too large");
    return 1;
}

static struct bytes encode_registration(struct exchange *x, const struct register_endpoint *r)
{
    struct buf out = {0};

    register_endpoint_encode(&out, r);
    struct bytes copy = arena_bytes(&x->mem, buf_bytes(&out));

    buf_deinit(&out);
    return copy;
}

/* Registers the external node, and its service if there is one. */
static void register_external(struct exchange *x, struct consul_entry *e)
{
    struct register_endpoint host = {.meta = e->meta, .meta_n = e->meta_n};
    struct buf message = {0};
    struct bytes both[2];
    struct register_endpoints request = {.endpoints = both, .endpoints_n = 1};
    bool node_only = !e->service.service.len;

    if (!e->address.len) {
        response_error(x, 400, "bad_request", "a node that is not a member needs an Address");
        return;
    }
    if (attach_to_node(x, e, &host) || (!node_only && attach_to_node(x, e, &e->service)))
        return;
    both[0] = encode_registration(x, &host);
    if (!node_only)
        both[request.endpoints_n++] = encode_registration(x, &e->service);
    register_endpoints_encode(&message, &request);
    exchange_call(x, WIRE_REGISTER_ENDPOINTS, message, respond_true);
}

void consul_catalog_register(struct exchange *x)
{
    struct consul_entry e;
    struct buf message = {0};
    const char *why;

    if (consul_read_entry(&e, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    if (check_node(x, e.node))
        return;
    if (!is_local_node(x, e.node)) {
        register_external(x, &e);
        return;
    }
    /* This host is already a member, so there is nothing to register. */
    if (!e.service.service.len) {
        respond_true(x, (enum wire_kind)0, (struct bytes){0});
        return;
    }
    register_endpoint_encode(&message, &e.service);
    exchange_call(x, WIRE_REGISTER_ENDPOINT, message, respond_true);
}

/* ---- deregistration ---- */

struct removal { /* stack of registrations still to be removed */
    struct bytes *names;
    size_t n;
};

static void deregister_next(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct removal *pending = x->work;
    struct buf message = {0};

    if (pending->n == 0) {
        respond_true(x, kind, payload);
        return;
    }
    deregister_endpoint_encode(&message,
                               &(struct deregister_endpoint){.name = pending->names[--pending->n]});
    exchange_call(x, WIRE_DEREGISTER_ENDPOINT, message, deregister_next);
}

/* Calls `visit` for each instance on an external node. */
static void visit_node_instances(struct exchange *x, struct bytes node,
                                 void (*visit)(struct exchange *x,
                                               const struct consul_instance *inst))
{
    struct consul_instance inst;

    for (const struct dir_service *s = directory_first(&x->hub->directory); s;
         s = directory_next(s)) {
        uint32_t at = 0;

        while (consul_next_instance(s, &at, &inst)) {
            if (bytes_equal(consul_meta_of(&inst, CONSUL_META_HOST), node))
                visit(x, &inst);
        }
    }
}

#define DEREGISTER_MAX 1024u /* per HTTP request; each costs one request to the peer */

static void collect_registration(struct exchange *x, const struct consul_instance *inst)
{
    struct removal *pending = x->work;

    if (ulid_equal(&inst->endpoints->node, &x->hub->self) && pending->n < DEREGISTER_MAX)
        pending->names[pending->n++] = arena_bytes(&x->mem, inst->endpoints->registration);
}

static void refuse_if_not_owned(struct exchange *x, const struct consul_instance *inst)
{
    if (!ulid_equal(&inst->endpoints->node, &x->hub->self) && x->response.status == 0)
        response_error(x, 400, "bad_request",
                       "it was registered with " BYTES_FMT
                       ", which owns it: send the request to that host",
                       BYTES_ARG(inst->endpoints->node_name));
}

static void deregister_node(struct exchange *x, struct bytes node)
{
    struct removal *pending = arena_alloc(&x->mem, sizeof(*pending));

    pending->names = arena_array(&x->mem, DEREGISTER_MAX + 1, sizeof(*pending->names));
    x->work = pending;
    visit_node_instances(x, node, refuse_if_not_owned);
    if (x->response.status)
        return;
    visit_node_instances(x, node, collect_registration);
    /* The node is removed first, so that the request fails early if another host owns it. */
    if (directory_external_host(&x->hub->directory, node))
        pending->names[pending->n++] = qualify_id(x, node, bytes_str(""));
    deregister_next(x, (enum wire_kind)0, (struct bytes){0});
}

void consul_catalog_deregister(struct exchange *x)
{
    struct consul_entry e;
    struct buf message = {0};
    const char *why;

    if (consul_read_deregister(&e, buf_bytes(&x->body), &x->mem, &why)) {
        response_error(x, 400, "bad_request", "%s", why);
        return;
    }
    struct bytes id = e.service.name;

    if (check_node(x, e.node))
        return;
    if (!id.len && is_local_node(x, e.node)) {
        response_error(x, 400, "bad_request",
                       "a member is removed by leaving: PUT /v1/agent/leave");
        return;
    }
    if (!id.len) {
        deregister_node(x, e.node);
        return;
    }
    struct deregister_endpoint request = {
        .name = is_local_node(x, e.node) ? id : qualify_id(x, e.node, id)};

    if (request.name.len > DEREGISTER_ENDPOINT_NAME_MAX) {
        response_error(x, 404, "not_found", "there is no service with this ID");
        return;
    }
    deregister_endpoint_encode(&message, &request);
    exchange_call(x, WIRE_DEREGISTER_ENDPOINT, message, respond_true);
}
