#include "core/control/federation/replication_plan.h"

#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"
#include "core/control/services/bus.h"

static bool is_of_realm(const struct turn *t, const struct bridge *bridge, struct bytes queue,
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
                                               enum parcel_lane lane, struct bytes name, bool home,
                                               struct arena *mem)
{
    struct residency_row rules;

    residency_read(t, &rules, mem);
    bool withheld = may_leave_find_bus_rule(name, bridge, &rules).len > 0;

    if (lane == PARCEL_LANE_STANDBY || lane == PARCEL_LANE_HANDOVER) {
        if (!is_of_realm(t, bridge, name, home, mem))
            return REPLICATION_WAITS;
    } else if (home) {
        withheld = !may_leave_messages(name, lane == PARCEL_LANE_QUEUE, bridge, &rules);
    } else if (lane == PARCEL_LANE_QUEUE) {
        const char *local_name =
            arena_printf(mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(bridge->name));

        withheld = withheld || may_leave_find_bus_rule(bytes_str(local_name), bridge, &rules).len;
    } else {
        withheld = false; /* Receiving a copy of a remote stream exports nothing. */
    }
    return withheld ? REPLICATION_ENDED : REPLICATION_CROSSES;
}

/* Messages flow from the cluster that owns a stream, and to the cluster that owns a queue. */
static bool role_allows(const struct context *c, const struct bridge *bridge, enum parcel_lane lane,
                        struct bytes name, bool home)
{
    bool leaves = (lane == PARCEL_LANE_STREAM) == home;

    if (lane != PARCEL_LANE_STREAM && lane != PARCEL_LANE_QUEUE)
        return true;
    return (home ? bridge_role_allows : bridge_role_allows_remote)(
        &c->rolebook, bridge->name, leaves ? ACCESS_RIGHT_READ : ACCESS_RIGHT_WRITE,
        OBJECT_KIND_STREAM, name);
}

enum replication_verdict replication_plan_evaluate(const struct context *c, const struct turn *t,
                                                   const struct bridge *bridge,
                                                   enum parcel_lane lane, struct bytes name,
                                                   bool home)
{
    struct arena mem = {0};
    enum replication_verdict ret =
        bus_stream_is_exportable(name) && role_allows(c, bridge, lane, name, home)
            ? evaluate_rules(t, bridge, lane, name, home, &mem)
            : REPLICATION_ENDED;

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
        any = !bridge.row.ended_ms && bridge.row.streams_n + bridge.row.queues_n;
    while (!any && realm_rows_next(t->state, &realms, &realm, &mem))
        any = realm.row.queues_n > 0;
    arena_deinit(&mem);
    return any;
}

/* ---- the plan ---- */

struct plan_builder {
    struct parcel_plan plan;
    struct planned_lane *lanes;
    struct arena mem;
};

static void add_lane(struct plan_builder *pb, struct planned_lane lane)
{
    if (pb->plan.lanes_n == PARCEL_PLAN_LANES_MAX_ITEMS)
        pb->plan.more = true;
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
            lane.lane = PARCEL_LANE_STANDBY;
            add_lane(pb, lane);
            lane.lane = PARCEL_LANE_HANDOVER;
            add_lane(pb, lane);
        }
    }
}

/* Tries each name as a stream and as a queue; the service knows which it is. */
static void add_exports(struct plan_builder *pb, const struct context *c, const struct bridge *to,
                        const struct residency_row *rules, const struct plan_parcels *request)
{
    for (uint32_t i = 0; i < request->names_n; i++) {
        struct planned_lane lane = {.bridge = to->name, .name = request->names[i], .home = true};

        lane.lane = PARCEL_LANE_STREAM;
        if (may_leave_messages(lane.name, /* queue= */ false, to, rules) &&
            role_allows(c, to, lane.lane, lane.name, lane.home))
            add_lane(pb, lane);
        lane.lane = PARCEL_LANE_QUEUE;
        if (may_leave_messages(lane.name, /* queue= */ true, to, rules) &&
            role_allows(c, to, lane.lane, lane.name, lane.home))
            add_lane(pb, lane);
    }
}

static void add_bridges(struct plan_builder *pb, const struct context *c, const struct turn *t,
                        const struct plan_parcels *request)
{
    struct planned_bridge *list = arena_array(&pb->mem, BRIDGES_MAX, sizeof(*list));
    struct residency_row rules;
    struct row row = {0};
    struct bridge bridge;

    residency_read(t, &rules, &pb->mem);
    pb->plan.bridges = list;
    while (pb->plan.bridges_n < BRIDGES_MAX && bridge_rows_next(t, &row, &bridge, &pb->mem)) {
        if (bridge.row.ended_ms || ulid_is_zero(&bridge.row.cluster))
            continue;
        list[pb->plan.bridges_n++] =
            (struct planned_bridge){.name = bridge.name,
                                    .cluster = bridge.row.cluster,
                                    .up = bridge_state_is_up(t, c->catalog.members, bridge.name)};
        add_exports(pb, c, &bridge, &rules, request);
    }
}

void replication_plan_answer(struct replication *repl, const struct context *c, struct turn *t,
                             const struct incoming *in)
{
    struct plan_builder pb = {.plan = {.wanted = replication_plan_has_work(t)}};
    struct plan_parcels request;
    struct wire_error err;
    struct buf out = {0};

    if (plan_parcels_decode(&request, in->payload, &pb.mem, &err)) {
        reply_malformed(t, in, &err);
    } else {
        pb.plan.lanes = pb.lanes =
            arena_array(&pb.mem, PARCEL_PLAN_LANES_MAX_ITEMS, sizeof(*pb.lanes));
        add_realms(&pb, t);
        add_bridges(&pb, c, t, &request);
        parcel_plan_encode(&out, &pb.plan);
        reply_send(t, in, WIRE_PARCEL_PLAN, &out);
        repl->route = in->route;
        repl->route_expiry_us = t->now_us + REPLICATION_LEASE;
    }
    buf_deinit(&out);
    arena_deinit(&pb.mem);
}
