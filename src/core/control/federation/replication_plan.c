#include "core/control/federation/replication_plan.h"

#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/residency.h"
#include "core/control/services/bus.h"

static bool is_realm_queue(const struct turn *t, const struct bridge *bridge, struct bytes queue,
                           bool active, struct arena *mem)
{
    struct row row = {0};
    struct realm realm;

    while (realm_rows_next(t->state, &row, &realm, mem)) {
        if (bytes_equal(realm.row.bridge, bridge->name) && realm.row.active == active &&
            patterns_match(realm.row.queues, realm.row.queues_n, queue))
            return true;
    }
    return false;
}

static enum replication_verdict evaluate_rules(const struct turn *t, const struct bridge *bridge,
                                               enum replication_lane lane, struct bytes name,
                                               bool home, struct arena *mem)
{
    struct residency_row rules;

    residency_read(t, &rules, mem);
    bool withheld = egress_find_bus_rule(name, bridge, &rules).len > 0;

    if (lane == REPLICATION_LANE_STANDBY || lane == REPLICATION_LANE_HANDOVER) {
        if (!is_realm_queue(t, bridge, name, home, mem))
            return REPLICATION_DEFER;
    } else if (home) {
        withheld = !egress_allows_stream(name, lane == REPLICATION_LANE_QUEUE, bridge, &rules);
    } else if (lane == REPLICATION_LANE_QUEUE) {
        const char *local_name =
            arena_printf(mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(bridge->name));

        withheld = withheld || egress_find_bus_rule(bytes_str(local_name), bridge, &rules).len;
    } else {
        withheld = false; /* Receiving a copy of a remote stream exports nothing. */
    }
    return withheld ? REPLICATION_DENY : REPLICATION_ALLOW;
}

/* Messages flow from the cluster that owns a stream, and to the cluster that owns a queue. */
static bool role_allows(const struct context *c, const struct bridge *bridge,
                        enum replication_lane lane, struct bytes name, bool home)
{
    bool is_outbound = (lane == REPLICATION_LANE_STREAM) == home;

    if (lane != REPLICATION_LANE_STREAM && lane != REPLICATION_LANE_QUEUE)
        return true;
    return (home ? bridge_role_allows : bridge_role_allows_remote)(
        &c->rolebook, bridge->name, is_outbound ? ACCESS_PERMISSION_READ : ACCESS_PERMISSION_WRITE,
        OBJECT_KIND_STREAM, name);
}

enum replication_verdict replication_plan_evaluate(const struct context *c, const struct turn *t,
                                                   const struct bridge *bridge,
                                                   enum replication_lane lane, struct bytes name,
                                                   bool home)
{
    struct arena mem = {0};
    enum replication_verdict ret =
        bus_stream_is_exportable(name) && role_allows(c, bridge, lane, name, home)
            ? evaluate_rules(t, bridge, lane, name, home, &mem)
            : REPLICATION_DENY;

    arena_deinit(&mem);
    return ret;
}

bool replication_plan_has_work(const struct turn *t)
{
    struct arena mem = {0};
    struct row bridges = {0}, realms = {0};
    struct bridge bridge;
    struct realm realm;
    bool any = false;

    while (!any && bridge_rows_next(t, &bridges, &bridge, &mem))
        any = !bridge.row.removed_ms && bridge.row.streams_n + bridge.row.queues_n;
    while (!any && realm_rows_next(t->state, &realms, &realm, &mem))
        any = realm.row.queues_n > 0;
    arena_deinit(&mem);
    return any;
}

/* ---- the plan ---- */

struct plan_builder {
    struct replication_plan plan;
    struct planned_lane *lanes;
    struct arena mem;
};

static void add_lane(struct plan_builder *pb, struct planned_lane lane)
{
    if (pb->plan.lanes_n == REPLICATION_PLAN_LANES_MAX_ITEMS)
        pb->plan.truncated = true;
    else
        pb->lanes[pb->plan.lanes_n++] = lane;
}

/* Includes realms whose bridge was removed, because their copies can still be taken over. */
static void add_realms(struct plan_builder *pb, const struct turn *t)
{
    struct bytes *names = arena_array(&pb->mem, REALMS_MAX, sizeof(*names));
    struct row row = {0};
    struct realm realm;

    pb->plan.realms = names;
    while (pb->plan.realms_n < REALMS_MAX && realm_rows_next(t->state, &row, &realm, &pb->mem)) {
        struct planned_lane lane = {
            .bridge = realm.row.bridge, .home = realm.row.active, .realm = realm.name};

        names[pb->plan.realms_n++] = realm.name;
        for (uint32_t i = 0; i < realm.row.queues_n; i++) {
            lane.name = realm.row.queues[i];
            lane.lane = REPLICATION_LANE_STANDBY;
            add_lane(pb, lane);
            lane.lane = REPLICATION_LANE_HANDOVER;
            add_lane(pb, lane);
        }
    }
}

/* Tries each name as a stream and as a queue; the service knows which it is. */
static void add_exports(struct plan_builder *pb, const struct context *c, const struct bridge *to,
                        const struct residency_row *rules,
                        const struct get_replication_plan *request)
{
    for (uint32_t i = 0; i < request->names_n; i++) {
        struct planned_lane lane = {.bridge = to->name, .name = request->names[i], .home = true};

        lane.lane = REPLICATION_LANE_STREAM;
        if (egress_allows_stream(lane.name, /* queue= */ false, to, rules) &&
            role_allows(c, to, lane.lane, lane.name, lane.home))
            add_lane(pb, lane);
        lane.lane = REPLICATION_LANE_QUEUE;
        if (egress_allows_stream(lane.name, /* queue= */ true, to, rules) &&
            role_allows(c, to, lane.lane, lane.name, lane.home))
            add_lane(pb, lane);
    }
}

static void add_bridges(struct plan_builder *pb, const struct context *c, const struct turn *t,
                        const struct get_replication_plan *request)
{
    struct planned_bridge *list = arena_array(&pb->mem, BRIDGES_MAX, sizeof(*list));
    struct residency_row rules;
    struct row row = {0};
    struct bridge bridge;

    residency_read(t, &rules, &pb->mem);
    pb->plan.bridges = list;
    while (pb->plan.bridges_n < BRIDGES_MAX && bridge_rows_next(t, &row, &bridge, &pb->mem)) {
        if (bridge.row.removed_ms || ulid_is_zero(&bridge.row.cluster))
            continue;
        list[pb->plan.bridges_n++] =
            (struct planned_bridge){.name = bridge.name,
                                    .cluster = bridge.row.cluster,
                                    .up = bridge_state_is_up(t, c->catalog.members, bridge.name)};
        add_exports(pb, c, &bridge, &rules, request);
    }
}

void handle_get_replication_plan(struct replication *repl, const struct context *c, struct turn *t,
                                 const struct incoming *in)
{
    struct plan_builder pb = {.plan = {.wanted = replication_plan_has_work(t)}};
    struct get_replication_plan request;
    struct wire_error err;
    struct buf out = {0};

    if (get_replication_plan_decode(&request, in->payload, &pb.mem, &err)) {
        reply_malformed(t, in, &err);
    } else {
        pb.plan.lanes = pb.lanes =
            arena_array(&pb.mem, REPLICATION_PLAN_LANES_MAX_ITEMS, sizeof(*pb.lanes));
        add_realms(&pb, t);
        add_bridges(&pb, c, t, &request);
        replication_plan_encode(&out, &pb.plan);
        reply_send(t, in, WIRE_REPLICATION_PLAN, &out);
        repl->service_route = in->route;
        repl->route_expiry_us = t->now_us + REPLICATION_LEASE;
    }
    buf_deinit(&out);
    arena_deinit(&pb.mem);
}
