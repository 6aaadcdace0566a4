#include "core/control/bus/gateway_plan.h"

#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/transition.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/host/app_token.h"
#include "core/control/host/rebind.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/wire/gen/gateway.h"
#include "lib/base/rehearsal_names.h"

static void add_services(struct buf *all, const struct catalog *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (!s->has_functions || !service_exists(c, s))
            continue;
        struct gateway_service entry = {.version = {s->id, s->row.spec},
                                        .should_run = service_is_active(c, s) &&
                                                      (s->count.count || service_is_per_host(s))};

        buf_append(all, &entry, sizeof(entry));
        entry.version.spec = *serving_version(s);
        entry.outgoing = true;
        if (!ulid_equal(&entry.version.spec, &s->row.spec))
            buf_append(all, &entry, sizeof(entry));
    }
}

static struct gateway_instance describe_instance(const struct context *c,
                                                 const struct local_instance *i)
{
    const struct instance *row = catalog_instance(&c->catalog, &c->self, &i->id);
    struct gateway_instance ret = {.id = i->id,
                                   .pid = i->phase == PHASE_STARTING ? 0 : i->pid,
                                   .service = i->spec->name,
                                   .stack = i->spec->stack.name,
                                   .source = i->network.group ? i->network.address : 0,
                                   .token_hash = app_token_hash(c, i),
                                   .isolated =
                                       (i->network.group && attachment_is_internal(&i->network)) ||
                                       rehearsal_name_matches(i->spec->stack.name),
                                   .publish = i->spec->bus.publish,
                                   .publish_n = i->spec->bus.publish_n};

    if (i->spec->handlers_n) {
        ret.version = (struct gateway_version_id){i->service, i->spec_id};
        ret.ready = i->phase == PHASE_UP && row && instance_is_serving(&c->catalog, row);
        ret.addr = rebind_local_addr(c, i);
        ret.ports = i->ports;
        ret.ports_n = i->ports_n;
    }
    return ret;
}

static void add_instances(struct buf *all, const struct local_instances *locals,
                          const struct context *c)
{
    for (struct local_instance *i = local_instances_first(locals); i;
         i = TREE_NEXT(local_tree, NULL, i)) {
        /* The scratch copy of a restore drill is in production's stack, and must not act as a part of it. */
        if (!i->spec || i->phase < PHASE_STARTING || restore_drill_is_scratch_name(i->spec->name))
            continue;
        struct gateway_instance entry = describe_instance(c, i);

        if (entry.source || !key32_is_zero(&entry.token_hash) || i->spec->handlers_n)
            buf_append(all, &entry, sizeof(entry));
    }
}

void handle_get_gateway_plan(const struct local_instances *locals, const struct context *c,
                             struct turn *t, const struct incoming *in)
{
    struct buf services = {0}, instances = {0}, out = {0};
    uint32_t block = c->network->plan.block;

    add_services(&services, &c->catalog);
    add_instances(&instances, locals, c);
    gateway_plan_encode(
        &out, &(struct gateway_plan){
                  .services = (void *)services.data,
                  .services_n = (uint32_t)(services.len / sizeof(struct gateway_service)),
                  .instances = (void *)instances.data,
                  .instances_n = (uint32_t)(instances.len / sizeof(struct gateway_instance)),
                  .cluster = c->token_origin.cluster,
                  .host_addr = hostaddr_local(&c->host),
                  .private_address = block ? block_gateway(block) : 0});
    reply_send(t, in, WIRE_GATEWAY_PLAN, &out);
    buf_deinit(&services);
    buf_deinit(&instances);
    buf_deinit(&out);
}

/* An instance can outlast the row of its version. */
static const struct service_spec *find_version(const struct local_instances *locals,
                                               const struct state *state,
                                               const struct gateway_version_id *id,
                                               struct arena *mem)
{
    for (struct local_instance *i = local_instances_first(locals); i;
         i = TREE_NEXT(local_tree, NULL, i)) {
        if (i->spec && ulid_equal(&i->service, &id->service) && ulid_equal(&i->spec_id, &id->spec))
            return i->spec;
    }
    return version_spec(state, &id->service, &id->spec, mem);
}

void handle_get_gateway_version(const struct local_instances *locals, struct turn *t,
                                const struct incoming *in)
{
    struct get_gateway_version request;
    const struct service_spec *spec;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (get_gateway_version_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (!(spec = find_version(locals, t->state, &request.id, &mem))) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no such version");
    } else {
        gateway_version_encode(&out, &(struct gateway_version){.id = request.id,
                                                               .service = spec->name,
                                                               .stack = spec->stack,
                                                               .handlers = spec->handlers,
                                                               .handlers_n = spec->handlers_n,
                                                               .functions = spec->functions,
                                                               .functions_n = spec->functions_n});
        reply_send(t, in, WIRE_GATEWAY_VERSION, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}
