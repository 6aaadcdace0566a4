#include "core/control/host/attaching.h"

#include "core/control/host/lifecycle.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "core/network/ruleset.h"

#define GROUP_FIRST 0x4b0001u /* far from the small numbers that administrators use */

void attaching_load(struct local *i, const struct network_attachment *from)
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

static bool refuse_instance(struct locals *locals, struct context *c, struct turn *t,
                            struct local *i, struct bytes why)
{
    local_set_reason(i, "host " BYTES_FMT " cannot connect it to a private network: " BYTES_FMT,
                     BYTES_ARG(node_name(&c->catalog, &c->self)), BYTES_ARG(why));
    attaching_load(i, &(struct network_attachment){0});
    lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_REFUSED);
    return true;
}

/* ---- mode private ---- */

/* 0: the block is full. */
static uint32_t next_free_address(struct locals *locals, struct network *n, struct turn *t)
{
    bool used[256] = {false};
    struct local *other;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        if (other->network.group && block_of(other->network.address) == n->plan.block)
            used[other->network.address % 256] = true;
    }
    if (!n->last_address) /* the previous daemon's round-robin position is not known */
        n->last_address = (uint32_t)rng_below(t->rng, 256);
    for (uint32_t k = 1; k <= 256; k++) {
        uint32_t last = (n->last_address + k) % 256;

        if (last >= BLOCK_FIRST && last <= BLOCK_LAST && !used[last]) {
            n->last_address = last;
            return n->plan.block + last;
        }
    }
    return 0;
}

static uint32_t choose_link_group(struct locals *locals, const struct network_attachment *wanted)
{
    uint32_t highest = GROUP_FIRST - 1;
    struct local *other;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        if (other->network.group && attachments_match(&other->network, wanted))
            return other->network.group;
        highest = other->network.group > highest ? other->network.group : highest;
    }
    return highest + 1;
}

/* Releases the addresses of finished instances. A host with many short jobs keeps more of those than its block has
 * addresses. */
static void release_finished(struct locals *locals, struct context *c, struct turn *t)
{
    struct local *other;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        if (other->network.group && other->phase == PHASE_IDLE &&
            other->state != INSTANCE_STATE_PENDING) {
            attaching_load(other, &(struct network_attachment){0});
            local_write(c, t, other);
        }
    }
}

/* False: the block is full. */
static bool assign_address(struct locals *locals, struct context *c, struct turn *t,
                           struct local *i)
{
    struct arena mem = {0};
    struct network_attachment wanted = attachment_of(i->spec, &mem);
    bool done = i->network.group && block_of(i->network.address) == c->network->plan.block &&
                attachments_match(&i->network, &wanted);

    if (!done && !(wanted.address = next_free_address(locals, c->network, t))) {
        release_finished(locals, c, t);
        wanted.address = next_free_address(locals, c->network, t);
    }
    if (wanted.address) {
        struct network_use *networks = arena_array(&mem, wanted.networks_n, sizeof(*networks));

        for (uint32_t k = 0; k < wanted.networks_n; k++) {
            networks[k] = wanted.networks[k];
            networks[k].aliases_n = 0;
        }
        wanted.networks = networks;
        wanted.group = choose_link_group(locals, &wanted);
        attaching_load(i, &wanted);
        local_set_reason(i, "waits until this host has set up its network");
        local_write(c, t, i);
    }
    arena_deinit(&mem);
    return done || wanted.address;
}

/* Assigns an address. Returns true if the instance was refused, or if no plan with that address has been applied
 * yet. */
static bool awaits_plan(struct locals *locals, struct context *c, struct turn *t, struct local *i)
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
 * `joined`. Returns true if the instance must wait, or was refused. */
static bool awaits_owner(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    const struct service *s = catalog_find(&c->catalog, i->spec->network.service);
    struct local *owner;

    TREE_FOREACH_FROM(owner, local_tree, locals_first(locals))
    {
        if (!s || !ulid_equal(&owner->service, &s->id) || owner->phase != PHASE_UP)
            continue;
        /* Sharing the host's network would give the container capabilities meant for a private one. */
        if (!attaching_has_namespace(owner->spec))
            return refuse_instance(
                locals, c, t, i,
                bytes_str("the service whose network it shares is on the host's; use mode host"));
        attaching_load(i, &(struct network_attachment){.address = owner->network.address,
                                                       .joined = owner->id,
                                                       .joined_pid = owner->pid});
        return false;
    }
    local_set_reason(i, "waits until " BYTES_FMT ", whose network it shares, runs on this host",
                     BYTES_ARG(i->spec->network.service));
    local_write(c, t, i);
    return true;
}

/* ---- all modes ---- */

/* Confined instances on the host's network share one packet mark per stack (group of services). */
static uint32_t choose_firewall_mark(struct locals *locals, struct bytes stack)
{
    uint32_t highest = RULESET_CONFINED;
    struct local *other;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        if (other->network.mark && bytes_equal(other->network.stack, stack))
            return other->network.mark;
        highest = other->network.mark > highest ? other->network.mark : highest;
    }
    /* If the marks are exhausted, use RULESET_CONFINED, which has access to nothing. */
    return highest < RULESET_CONFINED_LAST ? highest + 1 : RULESET_CONFINED;
}

bool attaching_must_wait(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    if (spec_is_private(i->spec))
        return awaits_plan(locals, c, t, i);
    if (i->spec->network.mode == NETWORK_MODE_SERVICE)
        return awaits_owner(locals, c, t, i);
    struct network_attachment wanted = {0};

    if (i->spec->network.confined)
        wanted =
            (struct network_attachment){.stack = i->spec->stack.name,
                                        .mark = choose_firewall_mark(locals, i->spec->stack.name)};
    if (wanted.mark || i->network.mark || i->network.address || i->network.joined_pid)
        attaching_load(i, &wanted);
    return false;
}

const char *attaching_lost_reason(const struct locals *locals, const struct context *c,
                                  const struct local *i)
{
    const struct network_plan *plan = &c->network->plan;

    if (i->network.group && plan->number && block_of(i->network.address) != plan->block)
        return "its host has a new block of private addresses";
    if (!i->network.joined_pid)
        return NULL;
    const struct local *owner = local_find(locals, &i->network.joined);

    return owner && owner->pid == i->network.joined_pid
               ? NULL
               : "the container whose network it shares has exited";
}

struct network_start attaching_get_settings(const struct context *c, const struct local *i)
{
    const struct network_spec *spec = &i->spec->network;

    return (struct network_start){
        .mode = spec->mode,
        .address = i->network.address,
        .group = i->network.group,
        .mtu = i->network.group ? c->network->status.mtu : 0,
        .resolver = i->network.address ? range_resolver(c->network->range) : 0,
        .joined = i->network.joined,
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
