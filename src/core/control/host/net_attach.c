#include "core/control/host/net_attach.h"

#include "core/control/host/lifecycle.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "core/network/ruleset.h"

#define LINK_GROUP_FIRST 0x4b0001u /* far from the small numbers that administrators use */

void net_attach_set(struct local_instance *i, const struct network_attachment *from)
{
    struct arena mem = {0};
    struct network_attachment copy;

    network_attachment_copy(&mem, &copy, from);
    arena_deinit(&i->network_mem);
    i->network_mem = mem;
    i->network = copy;
    i->network_plan = 0;
    i->address = copy.address ? ipv4_text(copy.address) : (struct ipv4_text){{0}};
}

static bool refuse_instance(struct local_instances *locals, struct context *c, struct turn *t,
                            struct local_instance *i, struct bytes why)
{
    local_instance_set_reason(
        i, "host " BYTES_FMT " cannot connect it to a private network: " BYTES_FMT,
        BYTES_ARG(node_name(&c->catalog, &c->self)), BYTES_ARG(why));
    net_attach_set(i, &(struct network_attachment){0});
    lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    return true;
}

/* ---- mode private ---- */

/* 0: the block is full. */
static uint32_t next_free_address(struct local_instances *locals, struct network *n, struct turn *t)
{
    bool used[256] = {false};
    struct local_instance *other;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->network.group && block_of(other->network.address) == n->plan.block)
            used[other->network.address % 256] = true;
    }
    if (!n->last_address) /* the previous daemon's round-robin position is not known */
        n->last_address = (uint32_t)rng_below(t->rng, 256);
    for (uint32_t k = 1; k <= 256; k++) {
        uint32_t last_octet = (n->last_address + k) % 256;

        if (last_octet >= BLOCK_FIRST && last_octet <= BLOCK_LAST && !used[last_octet]) {
            n->last_address = last_octet;
            return n->plan.block + last_octet;
        }
    }
    return 0;
}

static uint32_t choose_link_group(struct local_instances *locals,
                                  const struct network_attachment *attachment)
{
    uint32_t highest = LINK_GROUP_FIRST - 1;
    struct local_instance *other;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->network.group && attachments_match(&other->network, attachment))
            return other->network.group;
        highest = other->network.group > highest ? other->network.group : highest;
    }
    return highest + 1;
}

/* Releases the addresses of finished instances. A host with many short jobs keeps more of those than its block has
 * addresses. */
static void release_finished(struct local_instances *locals, struct context *c, struct turn *t)
{
    struct local_instance *other;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->network.group && other->phase == PHASE_IDLE &&
            other->state != INSTANCE_STATE_PENDING) {
            net_attach_set(other, &(struct network_attachment){0});
            local_instance_publish(c, t, other);
        }
    }
}

/* False: the block is full. */
static bool assign_address(struct local_instances *locals, struct context *c, struct turn *t,
                           struct local_instance *i)
{
    struct arena mem = {0};
    struct network_attachment attachment = attachment_of(i->spec, &mem);
    bool already_assigned = i->network.group &&
                            block_of(i->network.address) == c->network->plan.block &&
                            attachments_match(&i->network, &attachment);

    if (!already_assigned && !(attachment.address = next_free_address(locals, c->network, t))) {
        release_finished(locals, c, t);
        attachment.address = next_free_address(locals, c->network, t);
    }
    if (attachment.address) {
        struct network_use *networks = arena_array(&mem, attachment.networks_n, sizeof(*networks));

        for (uint32_t k = 0; k < attachment.networks_n; k++) {
            networks[k] = attachment.networks[k];
            networks[k].aliases_n = 0;
        }
        attachment.networks = networks;
        attachment.group = choose_link_group(locals, &attachment);
        net_attach_set(i, &attachment);
        local_instance_set_reason(i, "waits until this host has set up its network");
        local_instance_publish(c, t, i);
    }
    arena_deinit(&mem);
    return already_assigned || attachment.address;
}

/* Assigns an address. Returns true if the instance was refused, or if no plan with that address has been applied
 * yet. */
static bool awaits_private_network(struct local_instances *locals, struct context *c,
                                   struct turn *t, struct local_instance *i)
{
    const struct network *n = c->network;

    if (n->problem.len)
        return refuse_instance(locals, c, t, i, buf_bytes(&n->problem));
    if (!n->plan.block)
        return true;
    if (!assign_address(locals, c, t, i))
        return refuse_instance(locals, c, t, i,
                               bytes_str("all 253 addresses of its block are in use; add a host"));
    const struct plan_container *planned =
        network_names_find_container(&n->plan, i->network.address);

    if (!planned || planned->group != i->network.group) {
        i->network_plan = 0;
        return true;
    }
    if (!planned->service)
        return refuse_instance(
            locals, c, t, i,
            bytes_str("no service address is free; start every kithd with a larger "
                      "--network-range"));
    if (!i->network_plan)
        i->network_plan = n->plan.number;
    return n->status.number < i->network_plan || n->status.problem.len;
}

/* ---- mode service ---- */

/* Attaches the instance to the network namespace of a running instance of another service (the owner), recorded in
 * `netns_instance`. Returns true if the instance must wait, or was refused. */
static bool awaits_namespace_owner(struct local_instances *locals, struct context *c,
                                   struct turn *t, struct local_instance *i)
{
    const struct service *s = catalog_find(&c->catalog, i->spec->network.service);
    struct local_instance *owner;

    TREE_FOREACH_FROM(owner, local_tree, local_instances_first(locals))
    {
        if (!s || !ulid_equal(&owner->service, &s->id) || owner->phase != PHASE_UP)
            continue;
        /* Sharing the host's network would give the container capabilities meant for a private one. */
        if (!net_attach_has_namespace(owner->spec))
            return refuse_instance(
                locals, c, t, i,
                bytes_str("the service whose network it shares is on the host's; use mode host"));
        net_attach_set(i, &(struct network_attachment){.address = owner->network.address,
                                                       .netns_instance = owner->id,
                                                       .netns_pid = owner->pid});
        return false;
    }
    local_instance_set_reason(
        i, "waits until " BYTES_FMT ", whose network it shares, runs on this host",
        BYTES_ARG(i->spec->network.service));
    local_instance_publish(c, t, i);
    return true;
}

/* ---- all modes ---- */

/* Confined instances on the host's network share one packet mark per stack (group of services). */
static uint32_t choose_firewall_mark(struct local_instances *locals, struct bytes stack)
{
    uint32_t highest = RULESET_CONFINED;
    struct local_instance *other;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        if (other->network.mark && bytes_equal(other->network.stack, stack))
            return other->network.mark;
        highest = other->network.mark > highest ? other->network.mark : highest;
    }
    /* If the marks are exhausted, use RULESET_CONFINED, which has access to nothing. */
    return highest < RULESET_CONFINED_LAST ? highest + 1 : RULESET_CONFINED;
}

bool net_attach_must_wait(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i)
{
    if (spec_is_private(i->spec))
        return awaits_private_network(locals, c, t, i);
    if (i->spec->network.mode == NETWORK_MODE_SERVICE)
        return awaits_namespace_owner(locals, c, t, i);
    struct network_attachment attachment = {0};

    if (i->spec->network.confined)
        attachment =
            (struct network_attachment){.stack = i->spec->stack.name,
                                        .mark = choose_firewall_mark(locals, i->spec->stack.name)};
    if (attachment.mark || i->network.mark || i->network.address || i->network.netns_pid)
        net_attach_set(i, &attachment);
    return false;
}

const char *net_attach_restart_reason(const struct local_instances *locals, const struct context *c,
                                      const struct local_instance *i)
{
    const struct network_plan *plan = &c->network->plan;

    if (i->network.group && plan->number && block_of(i->network.address) != plan->block)
        return "its host has a new block of private addresses";
    if (!i->network.netns_pid)
        return NULL;
    const struct local_instance *owner = local_instance_find(locals, &i->network.netns_instance);

    return owner && owner->pid == i->network.netns_pid
               ? NULL
               : "the container whose network it shares has exited";
}

struct network_start net_attach_get_settings(const struct context *c,
                                             const struct local_instance *i)
{
    const struct network_spec *spec = &i->spec->network;

    return (struct network_start){
        .mode = spec->mode,
        .address = i->network.address,
        .group = i->network.group,
        .mtu = i->network.group ? c->network->status.mtu : 0,
        .ipv6 = c->network->status.ipv6 && attachment_has_ipv6(&i->network, i->spec),
        .resolver = i->network.address ? range_resolver(c->network->range) : 0,
        .netns_instance = i->network.netns_instance,
        .mark = i->network.mark,
        .mark_required = i->network.mark && c->network->active,
        .host_address = hostaddr_local(&c->host),
        .dns = spec->dns,
        .dns_n = spec->dns_n,
        .dns_search = spec->dns_search,
        .dns_search_n = spec->dns_search_n,
        .dns_options = spec->dns_options,
        .dns_options_n = spec->dns_options_n,
    };
}
