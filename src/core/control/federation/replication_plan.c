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

static bool is_of_realm(const struct turn *t, const struct bridge *with, struct bytes queue,
                        bool active, struct arena *mem)
{
    struct row row = {0};
    struct realm of;

    while (realm_rows_next(t->state, &row, &of, mem)) {
        if (bytes_equal(of.row.bridge, with->name) && of.row.active == active &&
            patterns_match(of.row.queues, of.row.queues_n, queue))
            return true;
    }
    return false;
}

static enum replication_verdict judge(const struct turn *t, const struct bridge *with,
                                      enum parcel_lane lane, struct bytes name, bool home,
                                      struct arena *mem)
{
    struct residency_row rules;

    residency_read(t, &rules, mem);
    bool kept = may_leave_messages_rule(name, with, &rules).len > 0;

    if (lane == PARCEL_LANE_STANDBY || lane == PARCEL_LANE_HANDOVER) {
        if (!is_of_realm(t, with, name, home, mem))
            return REPLICATION_WAITS;
    } else if (home) {
        kept = !may_leave_messages(name, lane == PARCEL_LANE_QUEUE, with, &rules);
    } else if (lane == PARCEL_LANE_QUEUE) {
        const char *here =
            arena_printf(mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(with->name));

        kept = kept || may_leave_messages_rule(bytes_str(here), with, &rules).len;
    } else {
        kept = false; /* Receiving a copy of a remote stream exports nothing. */
    }
    return kept ? REPLICATION_ENDED : REPLICATION_CROSSES;
}

/* Messages flow from the cluster that owns a stream, and to the cluster that owns a queue. */
static bool role_allows(const struct context *c, const struct bridge *with, enum parcel_lane lane,
                        struct bytes name, bool home)
{
    bool leaves = (lane == PARCEL_LANE_STREAM) == home;

    if (lane != PARCEL_LANE_STREAM && lane != PARCEL_LANE_QUEUE)
        return true;
    return (home ? bridge_may : bridge_may_own)(&c->rolebook, with->name,
                                                leaves ? ACCESS_RIGHT_READ : ACCESS_RIGHT_WRITE,
                                                OBJECT_KIND_STREAM, name);
}

enum replication_verdict replication_plan_evaluate(const struct context *c, const struct turn *t,
                                                   const struct bridge *with, enum parcel_lane lane,
                                                   struct bytes name, bool home)
{
    struct arena mem = {0};
    enum replication_verdict ret =
        bus_stream_may_cross(name) && role_allows(c, with, lane, name, home)
            ? judge(t, with, lane, name, home, &mem)
            : REPLICATION_ENDED;

    arena_deinit(&mem);
    return ret;
}

bool replication_plan_wanted(const struct turn *t)
{
    struct arena mem = {0};
    struct row bridges = {0}, realms = {0};
    struct bridge with;
    struct realm of;
    bool any = false;

    while (!any && bridge_rows_next(t, &bridges, &with, &mem))
        any = !with.row.ended_ms && with.row.streams_n + with.row.queues_n;
    while (!any && realm_rows_next(t->state, &realms, &of, &mem))
        any = of.row.queues_n > 0;
    arena_deinit(&mem);
    return any;
}

/* ---- the plan ---- */

struct making {
    struct parcel_plan plan;
    struct planned_lane *lanes;
    struct arena mem;
};

static void add(struct making *m, struct planned_lane lane)
{
    if (m->plan.lanes_n == PARCEL_PLAN_LANES_MAX_ITEMS)
        m->plan.more = true;
    else
        m->lanes[m->plan.lanes_n++] = lane;
}

/* Includes realms whose bridge was removed, because their copies can still be taken over. */
static void add_realms(struct making *m, const struct turn *t)
{
    struct bytes *names = arena_array(&m->mem, REALMS_MAX, sizeof(*names));
    struct row row = {0};
    struct realm of;

    m->plan.realms = names;
    while (m->plan.realms_n < REALMS_MAX && realm_rows_next(t->state, &row, &of, &m->mem)) {
        struct planned_lane lane = {
            .bridge = of.row.bridge, .home = of.row.active, .realm = of.name};

        names[m->plan.realms_n++] = of.name;
        for (uint32_t i = 0; i < of.row.queues_n; i++) {
            lane.name = of.row.queues[i];
            lane.lane = PARCEL_LANE_STANDBY;
            add(m, lane);
            lane.lane = PARCEL_LANE_HANDOVER;
            add(m, lane);
        }
    }
}

/* Tries each name as a stream and as a queue; the service knows which it is. */
static void add_exports(struct making *m, const struct context *c, const struct bridge *to,
                        const struct residency_row *rules, const struct plan_parcels *asks)
{
    for (uint32_t i = 0; i < asks->names_n; i++) {
        struct planned_lane lane = {.bridge = to->name, .name = asks->names[i], .home = true};

        lane.lane = PARCEL_LANE_STREAM;
        if (may_leave_messages(lane.name, /* queue= */ false, to, rules) &&
            role_allows(c, to, lane.lane, lane.name, lane.home))
            add(m, lane);
        lane.lane = PARCEL_LANE_QUEUE;
        if (may_leave_messages(lane.name, /* queue= */ true, to, rules) &&
            role_allows(c, to, lane.lane, lane.name, lane.home))
            add(m, lane);
    }
}

static void add_bridges(struct making *m, const struct context *c, const struct turn *t,
                        const struct plan_parcels *asks)
{
    struct planned_bridge *list = arena_array(&m->mem, BRIDGES_MAX, sizeof(*list));
    struct residency_row rules;
    struct row row = {0};
    struct bridge with;

    residency_read(t, &rules, &m->mem);
    m->plan.bridges = list;
    while (m->plan.bridges_n < BRIDGES_MAX && bridge_rows_next(t, &row, &with, &m->mem)) {
        if (with.row.ended_ms || ulid_is_zero(&with.row.cluster))
            continue;
        list[m->plan.bridges_n++] =
            (struct planned_bridge){.name = with.name,
                                    .cluster = with.row.cluster,
                                    .up = bridge_state_any(t, c->catalog.members, with.name)};
        add_exports(m, c, &with, &rules, asks);
    }
}

void replication_plan_answer(struct replication *p, const struct context *c, struct turn *t,
                             const struct incoming *in)
{
    struct making m = {.plan = {.wanted = replication_plan_wanted(t)}};
    struct plan_parcels asks;
    struct wire_error err;
    struct buf out = {0};

    if (plan_parcels_decode(&asks, in->payload, &m.mem, &err)) {
        reply_bad(t, in, &err);
    } else {
        m.plan.lanes = m.lanes = arena_array(&m.mem, PARCEL_PLAN_LANES_MAX_ITEMS, sizeof(*m.lanes));
        add_realms(&m, t);
        add_bridges(&m, c, t, &asks);
        parcel_plan_encode(&out, &m.plan);
        reply_send(t, in, WIRE_PARCEL_PLAN, &out);
        p->route = in->route;
        p->until_us = t->now_us + REPLICATION_LEASE;
    }
    buf_deinit(&out);
    arena_deinit(&m.mem);
}
