#include "core/control/federation/replication.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/replication_plan.h"
#include "core/control/services/bus.h"

/* A batch in transit, encoded and decoded. */
struct carried {
    struct arena mem;
    struct bridge with;
    struct bytes whole;
    struct bridge_parcel says;
};

/* Returns false if the batch is malformed, or if the bridge no longer leads to that cluster. */
static bool open_parcel(struct carried *ret, const struct turn *t, struct bytes bridge,
                        const struct ulid *cluster, struct bytes parcel)
{
    struct wire_error err;

    ret->whole = parcel;
    return parcel.len <= PASS_PARCEL_PARCEL_MAX &&
           bridge_rows_find(t, bridge, &ret->with, &ret->mem) &&
           ulid_equal(&ret->with.row.cluster, cluster) &&
           !bridge_parcel_decode(&ret->says, parcel, &ret->mem, &err);
}

/* Encodes an "ended" response on behalf of the stream's home cluster. */
static void encode_end(struct buf *out, const struct bridge_parcel *to)
{
    bridge_parcel_encode(out, &(struct bridge_parcel){
                                  .lane = to->lane, .name = to->name, .home = true, .ended = true});
}

static void pass(const struct context *c, struct turn *t, const struct ulid *to,
                 const struct carried *x, bool inward)
{
    const struct member *m = members_get(c->catalog.members, to);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct buf out = {0};

    pass_parcel_encode(&out, &(struct pass_parcel){.bridge = x->with.name,
                                                   .cluster = x->with.row.cluster,
                                                   .parcel = x->whole,
                                                   .inward = inward});
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_PASS_PARCEL, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

/* ---- to the service ---- */

/* Finds the host of the service's first healthy instance. Returns false if there is none. */
static bool find_host(const struct context *c, const char *service, struct ulid *ret)
{
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(catalog_find(&c->catalog, bytes_str(service)))) {
        if (!instance_serves(&c->catalog, i))
            continue;
        *ret = *instance_node(i);
        return true;
    }
    return false;
}

static void hand_over(struct turn *t, uint64_t route, const struct bridge *with,
                      struct bytes parcel)
{
    struct buf out = {0};

    carry_parcel_encode(&out, &(struct carry_parcel){.bridge = with->name,
                                                     .cluster = with->row.cluster,
                                                     .parcel = parcel});
    post_reply(t->post, t->out, route, WIRE_CARRY_PARCEL, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

/* If the service does not run, the batch goes to the member that would apply it. */
static void go_in(struct replication *p, const struct context *c, struct turn *t,
                  const struct carried *x, bool passed)
{
    struct ulid host;

    if (!passed && (find_host(c, BUS_BRIDGE, &host) || find_host(c, BUS_SERVICE, &host)) &&
        !ulid_equal(&host, &c->self)) {
        pass(c, t, &host, x, /* inward= */ true);
        return;
    }
    if (t->now_us < p->until_us)
        hand_over(t, p->route, &x->with, x->whole);
    else if (x->says.home && !x->says.ended)
        p->offered_until_us = t->now_us + REPLICATION_LEASE;
}

void replication_heard(struct bridges *b, const struct context *c, struct turn *t,
                       const struct bridge_link *from, struct bytes payload)
{
    struct carried x = {0};
    struct buf end = {0};

    if (open_parcel(&x, t, bytes_str(from->name), &from->cluster, payload)) {
        enum replication_verdict verdict =
            replication_plan_evaluate(c, t, &x.with, x.says.lane, x.says.name, !x.says.home);

        if (verdict == REPLICATION_CROSSES) {
            go_in(&b->parcels, c, t, &x, /* passed= */ false);
        } else if (verdict == REPLICATION_ENDED && !x.says.home) {
            encode_end(&end, &x.says);
            bridge_link_send(t, from, WIRE_BRIDGE_PARCEL, &end);
        }
    }
    buf_deinit(&end);
    arena_deinit(&x.mem);
}

/* ---- to the other cluster ---- */

static void tell_customs(const struct context *c, const struct turn *t, const struct carried *x)
{
    bool of_realm = x->says.lane == PARCEL_LANE_STANDBY || x->says.lane == PARCEL_LANE_HANDOVER;

    if (x->says.letters_n)
        egress_audit_tell(
            c, t, &x->with,
            (struct outflow_item){.kind = x->says.lane == PARCEL_LANE_STREAM ? "stream" : "queue",
                                  .name = x->says.name,
                                  .rule = bytes_str(of_realm       ? "realm"
                                                    : x->says.home ? "export"
                                                                   : "sent there"),
                                  .count = x->says.letters_n,
                                  .bytes = x->whole.len});
}

static enum replication_verdict go_out(const struct bridges *b, const struct context *c,
                                       struct turn *t, const struct carried *x, bool passed)
{
    enum replication_verdict verdict =
        replication_plan_evaluate(c, t, &x->with, x->says.lane, x->says.name, x->says.home);
    const struct bridge_link *up = asking_link(b, x->with.name);
    struct buf out = {0};
    struct ulid carrier;

    if (verdict != REPLICATION_CROSSES)
        return verdict;
    if (up) {
        buf_append(&out, x->whole.data, x->whole.len);
        bridge_link_send(t, up, WIRE_BRIDGE_PARCEL, &out);
        tell_customs(c, t, x);
    } else if (!passed &&
               bridge_state_carrier(t, c->catalog.members, x->with.name, &c->self, &carrier)) {
        pass(c, t, &carrier, x, /* inward= */ false);
    }
    buf_deinit(&out);
    return verdict;
}

void replication_carry(struct bridges *b, const struct context *c, struct turn *t,
                       const struct incoming *in)
{
    struct carried x = {0};
    struct carry_parcel asks;
    struct wire_error err;
    struct buf end = {0};

    if (carry_parcel_decode(&asks, in->payload, &x.mem, &err)) {
        reply_bad(t, in, &err);
    } else if (open_parcel(&x, t, asks.bridge, &asks.cluster, asks.parcel) &&
               go_out(b, c, t, &x, /* passed= */ false) == REPLICATION_ENDED && !x.says.home) {
        encode_end(&end, &x.says);
        hand_over(t, in->route, &x.with, buf_bytes(&end));
    }
    buf_deinit(&end);
    arena_deinit(&x.mem);
}

void replication_passed(struct bridges *b, const struct context *c, struct turn *t,
                        struct bytes payload)
{
    struct carried x = {0};
    struct pass_parcel says;
    struct wire_error err;

    if (!pass_parcel_decode(&says, payload, &x.mem, &err) &&
        open_parcel(&x, t, says.bridge, &says.cluster, says.parcel)) {
        if (!says.inward)
            (void)go_out(b, c, t, &x, /* passed= */ true);
        else if (replication_plan_evaluate(c, t, &x.with, x.says.lane, x.says.name, !x.says.home) ==
                 REPLICATION_CROSSES)
            go_in(&b->parcels, c, t, &x, /* passed= */ true);
    }
    arena_deinit(&x.mem);
}

bool replication_lack_service(const struct replication *p, const struct context *c,
                              const struct turn *t)
{
    const struct service *s = catalog_find(&c->catalog, bytes_str(BUS_BRIDGE));
    struct ulid host;

    return (!s || s->row.desired == DESIRED_REMOVED) && find_host(c, BUS_SERVICE, &host) &&
           ulid_equal(&host, &c->self) &&
           (t->now_us < p->offered_until_us || replication_plan_wanted(t));
}
