#include "core/control/bus/bus_start.h"

#include "core/control/bus/bus_service.h"
#include "core/control/catalog/tags.h"
#include "core/control/commands/command.h"
#include "core/control/common/context.h"
#include "core/control/federation/bridges.h"
#include "core/control/services/bus.h"
#include "core/control/services/gateway_status.h"

#define AUTHOR       "messages"
#define BRIDGE_RETRY (3 * KITH_SEC)
/* Time for the gateways to finish their calls and to tidy up, and for a new deploy to reuse them. */
#define GATEWAY_LINGER (15 * KITH_SEC)
#define GATEWAY_RETRY  (3 * KITH_SEC)

static bool is_eligible(const struct member *host)
{
    return host && bytes_equal_str(tags_value(host, bytes_str(BUS_TAG)), "on");
}

/* Returns the number of live eligible hosts. Returns 0 if this host is not the first of them, or if some member does
 * not support the bus. */
static uint32_t count_hosts(const struct context *c)
{
    const struct members *members = c->catalog.members;
    uint32_t n = 0;

    if (!is_eligible(members_get(members, &c->self)) ||
        members_feature_level(members) < FEATURE_BUS)
        return 0;
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE || !is_eligible(m))
            continue;
        if (!n++ && !ulid_equal(&m->id, &c->self))
            return 0;
    }
    return n;
}

/* Includes the listeners that dead hosts request, so that a host failure closes none. */
static unsigned wanted_variant(const struct context *c)
{
    const struct members *members = c->catalog.members;
    unsigned ret = members_feature_level(members) < BUS_MONITOR_LEVEL ? BUS_OPEN_MONITOR : 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_LEFT && m->row && is_eligible(m))
            ret |= bus_listeners_read(tags_value(m, bytes_str(BUS_LISTENERS_TAG)));
    }
    return ret;
}

static const struct service_spec *find_servers(const struct context *c)
{
    const struct service *s = catalog_find(&c->catalog, bytes_str(BUS_SERVICE));

    return s ? target_spec(&c->catalog, s) : NULL;
}

static void apply_service(struct control *c, struct turn *t, const struct service_spec *spec)
{
    struct buf payload = {0};
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE, .name = bytes_str(AUTHOR)}};

    apply_encode(&payload, &(struct apply){.specs = spec, .specs_n = 1});
    in.payload = buf_bytes(&payload);
    command_apply(c, t, &in);
    buf_deinit(&payload);
}

static void start_bridge(struct bus_start *b, struct control *c, const struct context *ctx,
                         struct bridges *bridges, struct turn *t)
{
    struct service_spec spec;

    if (t->now_us < b->bridge_retry_us || !replication_needs_service(&bridges->replication, ctx, t))
        return;
    b->bridge_retry_us = t->now_us + BRIDGE_RETRY;
    bus_service_fill_bridge(&spec, find_servers(ctx));
    apply_service(c, t, &spec);
}

static bool is_first_live_member(const struct context *c)
{
    const struct member *m = members_first(c->catalog.members);

    while (m && m->state != MEMBER_STATE_ALIVE)
        m = members_next(c->catalog.members, m);
    return m && ulid_equal(&m->id, &c->self);
}

static void remove_service(struct control *c, struct turn *t, const char *name)
{
    struct buf payload = {0};
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_NODE, .name = bytes_str(AUTHOR)}};

    change_encode(&payload, &(struct change){.kind = COMMAND_KIND_RM, .service = bytes_str(name)});
    in.payload = buf_bytes(&payload);
    command_change(c, t, &in);
    buf_deinit(&payload);
}

static void reconcile_gateway(struct bus_start *b, struct control *c, const struct context *ctx,
                              struct turn *t)
{
    bool wanted = gateway_is_wanted(&ctx->catalog);
    struct service_spec spec;

    if (wanted == (gateway_find(&ctx->catalog) != NULL) || !is_first_live_member(ctx)) {
        b->gateway_due_us = 0;
        return;
    }
    if (!b->gateway_due_us)
        b->gateway_due_us = t->now_us + (wanted ? 0 : GATEWAY_LINGER);
    if (t->now_us < b->gateway_due_us)
        return;
    b->gateway_due_us = t->now_us + GATEWAY_RETRY;
    bus_service_fill_gateway(&spec);
    if (wanted)
        apply_service(c, t, &spec);
    else
        remove_service(c, t, BUS_GATEWAY);
}

void bus_start_tick(struct bus_start *b, struct control *c, const struct context *ctx,
                    struct bridges *bridges, struct turn *t)
{
    uint32_t hosts = ctx->leaving || ctx->halting ? 0 : count_hosts(ctx);

    unsigned variant = hosts ? wanted_variant(ctx) : 0;

    if (bridges->links && !ctx->leaving && !ctx->halting)
        start_bridge(b, c, ctx, bridges, t);
    if (!ctx->leaving && !ctx->halting)
        reconcile_gateway(b, c, ctx, t);
    if (hosts != b->eligible_hosts || variant != b->variant) {
        b->eligible_hosts = hosts;
        b->variant = variant;
        b->stable_since_us = t->now_us;
    }
    if (!hosts || t->now_us - b->stable_since_us < BUS_STABLE_TIME)
        return;
    const struct service_spec *current = find_servers(ctx);
    unsigned running = 0;

    if (catalog_find(&ctx->catalog, bytes_str(BUS_SERVICE)) &&
        (!current || !bus_service_find_variant(current, &running) ||
         (running & ~BUS_ANY_HOST) == variant))
        return;
    b->stable_since_us = t->now_us; /* wait again, even if the apply fails */
    struct service_spec spec;

    bus_service_fill(&spec,
                     current                ? current->count
                     : hosts >= BUS_SERVERS ? BUS_SERVERS
                                            : 1,
                     variant | (running & BUS_ANY_HOST));
    apply_service(c, t, &spec);
}
