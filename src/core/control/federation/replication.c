#include "core/control/federation/replication.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/replication_plan.h"
#include "core/control/services/bus.h"

/* A batch in transit, encoded and decoded. */
struct transit_batch {
    struct arena mem;
    struct bridge bridge;
    struct bytes encoded;
    struct bridge_parcel decoded;
};

/* Returns false if the batch is malformed, or if the bridge no longer leads to that cluster. */
static bool decode_batch(struct transit_batch *ret, const struct turn *t, struct bytes bridge,
                         const struct ulid *cluster, struct bytes encoded)
{
    struct wire_error err;

    ret->encoded = encoded;
    return encoded.len <= PASS_PARCEL_PARCEL_MAX &&
           bridge_rows_find(t, bridge, &ret->bridge, &ret->mem) &&
           ulid_equal(&ret->bridge.row.cluster, cluster) &&
           !bridge_parcel_decode(&ret->decoded, encoded, &ret->mem, &err);
}

/* Encodes an "ended" response on behalf of the stream's home cluster. */
static void encode_end(struct buf *out, const struct bridge_parcel *to)
{
    bridge_parcel_encode(out, &(struct bridge_parcel){
                                  .lane = to->lane, .name = to->name, .home = true, .ended = true});
}

static void forward_to_member(const struct context *c, struct turn *t, const struct ulid *to,
                              const struct transit_batch *x, bool inward)
{
    const struct member *m = members_get(c->catalog.members, to);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct buf out = {0};

    pass_parcel_encode(&out, &(struct pass_parcel){.bridge = x->bridge.name,
                                                   .cluster = x->bridge.row.cluster,
                                                   .parcel = x->encoded,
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
        if (!instance_is_serving(&c->catalog, i))
            continue;
        *ret = *instance_node(i);
        return true;
    }
    return false;
}

static void deliver_to_service(struct turn *t, uint64_t route, const struct bridge *bridge,
                               struct bytes encoded)
{
    struct buf out = {0};

    carry_parcel_encode(&out, &(struct carry_parcel){.bridge = bridge->name,
                                                     .cluster = bridge->row.cluster,
                                                     .parcel = encoded});
    post_reply(t->post, t->out, route, WIRE_CARRY_PARCEL, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

/* Delivers or forwards a received batch to the service. If the service does not run, the batch goes to the member
 * that would deploy it. */
static void route_inbound(struct replication *p, const struct context *c, struct turn *t,
                          const struct transit_batch *x, bool passed)
{
    struct ulid host;

    if (!passed && (find_host(c, BUS_BRIDGE, &host) || find_host(c, BUS_SERVICE, &host)) &&
        !ulid_equal(&host, &c->self)) {
        forward_to_member(c, t, &host, x, /* inward= */ true);
        return;
    }
    if (t->now_us < p->until_us)
        deliver_to_service(t, p->route, &x->bridge, x->encoded);
    else if (x->decoded.home && !x->decoded.ended)
        p->offered_until_us = t->now_us + REPLICATION_LEASE;
}

void replication_on_batch(struct bridges *b, const struct context *c, struct turn *t,
                          const struct bridge_link *from, struct bytes payload)
{
    struct transit_batch x = {0};
    struct buf end = {0};

    if (decode_batch(&x, t, bytes_str(from->name), &from->cluster, payload)) {
        enum replication_verdict verdict = replication_plan_evaluate(
            c, t, &x.bridge, x.decoded.lane, x.decoded.name, !x.decoded.home);

        if (verdict == REPLICATION_CROSSES) {
            route_inbound(&b->replication, c, t, &x, /* passed= */ false);
        } else if (verdict == REPLICATION_ENDED && !x.decoded.home) {
            encode_end(&end, &x.decoded);
            bridge_link_send(t, from, WIRE_BRIDGE_PARCEL, &end);
        }
    }
    buf_deinit(&end);
    arena_deinit(&x.mem);
}

/* ---- to the other cluster ---- */

static void audit_batch(const struct context *c, const struct turn *t,
                        const struct transit_batch *x)
{
    bool of_realm =
        x->decoded.lane == PARCEL_LANE_STANDBY || x->decoded.lane == PARCEL_LANE_HANDOVER;

    if (x->decoded.letters_n)
        egress_audit_record(c, t, &x->bridge,
                            (struct outflow_item){
                                .kind = x->decoded.lane == PARCEL_LANE_STREAM ? "stream" : "queue",
                                .name = x->decoded.name,
                                .rule = bytes_str(of_realm          ? "realm"
                                                  : x->decoded.home ? "export"
                                                                    : "sent there"),
                                .count = x->decoded.letters_n,
                                .bytes = x->encoded.len});
}

static enum replication_verdict route_outbound(const struct bridges *b, const struct context *c,
                                               struct turn *t, const struct transit_batch *x,
                                               bool passed)
{
    enum replication_verdict verdict = replication_plan_evaluate(c, t, &x->bridge, x->decoded.lane,
                                                                 x->decoded.name, x->decoded.home);
    const struct bridge_link *up = remote_request_link(b, x->bridge.name);
    struct buf out = {0};
    struct ulid carrier;

    if (verdict != REPLICATION_CROSSES)
        return verdict;
    if (up) {
        buf_append(&out, x->encoded.data, x->encoded.len);
        bridge_link_send(t, up, WIRE_BRIDGE_PARCEL, &out);
        audit_batch(c, t, x);
    } else if (!passed &&
               bridge_state_carrier(t, c->catalog.members, x->bridge.name, &c->self, &carrier)) {
        forward_to_member(c, t, &carrier, x, /* inward= */ false);
    }
    buf_deinit(&out);
    return verdict;
}

void replication_send_batch(struct bridges *b, const struct context *c, struct turn *t,
                            const struct incoming *in)
{
    struct transit_batch x = {0};
    struct carry_parcel request;
    struct wire_error err;
    struct buf end = {0};

    if (carry_parcel_decode(&request, in->payload, &x.mem, &err)) {
        reply_bad(t, in, &err);
    } else if (decode_batch(&x, t, request.bridge, &request.cluster, request.parcel) &&
               route_outbound(b, c, t, &x, /* passed= */ false) == REPLICATION_ENDED &&
               !x.decoded.home) {
        encode_end(&end, &x.decoded);
        deliver_to_service(t, in->route, &x.bridge, buf_bytes(&end));
    }
    buf_deinit(&end);
    arena_deinit(&x.mem);
}

void replication_on_relayed(struct bridges *b, const struct context *c, struct turn *t,
                            struct bytes payload)
{
    struct transit_batch x = {0};
    struct pass_parcel msg;
    struct wire_error err;

    if (!pass_parcel_decode(&msg, payload, &x.mem, &err) &&
        decode_batch(&x, t, msg.bridge, &msg.cluster, msg.parcel)) {
        if (!msg.inward)
            (void)route_outbound(b, c, t, &x, /* passed= */ true);
        else if (replication_plan_evaluate(c, t, &x.bridge, x.decoded.lane, x.decoded.name,
                                           !x.decoded.home) == REPLICATION_CROSSES)
            route_inbound(&b->replication, c, t, &x, /* passed= */ true);
    }
    arena_deinit(&x.mem);
}

bool replication_needs_service(const struct replication *p, const struct context *c,
                               const struct turn *t)
{
    const struct service *s = catalog_find(&c->catalog, bytes_str(BUS_BRIDGE));
    struct ulid host;

    return (!s || s->row.desired == DESIRED_REMOVED) && find_host(c, BUS_SERVICE, &host) &&
           ulid_equal(&host, &c->self) &&
           (t->now_us < p->offered_until_us || replication_plan_wanted(t));
}
