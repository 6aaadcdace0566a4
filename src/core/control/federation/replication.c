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
    struct bridge_batch decoded;
};

/* Returns false if the batch is malformed, or if the bridge no longer leads to that cluster. */
static bool decode_batch(struct transit_batch *ret, const struct turn *t, struct bytes bridge,
                         const struct ulid *cluster, struct bytes encoded)
{
    struct wire_error err;

    ret->encoded = encoded;
    return encoded.len <= RELAY_BRIDGE_BATCH_BATCH_MAX &&
           bridge_rows_find(t, bridge, &ret->bridge, &ret->mem) &&
           ulid_equal(&ret->bridge.row.cluster, cluster) &&
           !bridge_batch_decode(&ret->decoded, encoded, &ret->mem, &err);
}

/* Encodes an "ended" response on behalf of the stream's home cluster. */
static void encode_end_response(struct buf *out, const struct bridge_batch *request)
{
    bridge_batch_encode(
        out, &(struct bridge_batch){
                 .lane = request->lane, .name = request->name, .home = true, .not_found = true});
}

static void forward_to_member(const struct context *c, struct turn *t, const struct ulid *to,
                              const struct transit_batch *batch, bool inward)
{
    const struct member *m = members_get(c->catalog.members, to);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct buf out = {0};

    relay_bridge_batch_encode(&out,
                              &(struct relay_bridge_batch){.bridge = batch->bridge.name,
                                                           .cluster = batch->bridge.row.cluster,
                                                           .batch = batch->encoded,
                                                           .inbound = inward});
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_RELAY_BRIDGE_BATCH, buf_bytes(&out),
                  /* correlation= */ 0);
    buf_deinit(&out);
}

/* ---- to the service ---- */

/* Finds the host of the service's first healthy instance. Returns false if there is none. */
static bool find_service_host(const struct context *c, const char *service, struct ulid *ret)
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

    local_bridge_batch_encode(&out, &(struct local_bridge_batch){.bridge = bridge->name,
                                                                 .cluster = bridge->row.cluster,
                                                                 .batch = encoded});
    post_reply(t->post, t->out, route, WIRE_LOCAL_BRIDGE_BATCH, buf_bytes(&out),
               /* correlation= */ 0);
    buf_deinit(&out);
}

/* Delivers or forwards a received batch to the service. If the service does not run, the batch goes to the member
 * that would deploy it. */
static void route_inbound(struct replication *repl, const struct context *c, struct turn *t,
                          const struct transit_batch *batch, bool forwarded)
{
    struct ulid host;

    if (!forwarded &&
        (find_service_host(c, BUS_BRIDGE, &host) || find_service_host(c, BUS_SERVICE, &host)) &&
        !ulid_equal(&host, &c->self)) {
        forward_to_member(c, t, &host, batch, /* inward= */ true);
        return;
    }
    if (t->now_us < repl->route_expiry_us)
        deliver_to_service(t, repl->service_route, &batch->bridge, batch->encoded);
    else if (batch->decoded.home && !batch->decoded.not_found)
        repl->offered_until_us = t->now_us + REPLICATION_LEASE;
}

void replication_on_batch(struct bridges *b, const struct context *c, struct turn *t,
                          const struct bridge_link *from, struct bytes payload)
{
    struct transit_batch batch = {0};
    struct buf end = {0};

    if (decode_batch(&batch, t, bytes_str(from->name), &from->cluster, payload)) {
        enum replication_verdict verdict = replication_plan_evaluate(
            c, t, &batch.bridge, batch.decoded.lane, batch.decoded.name, !batch.decoded.home);

        if (verdict == REPLICATION_ALLOW) {
            route_inbound(&b->replication, c, t, &batch, /* forwarded= */ false);
        } else if (verdict == REPLICATION_DENY && !batch.decoded.home) {
            encode_end_response(&end, &batch.decoded);
            bridge_link_send(t, from, WIRE_BRIDGE_BATCH, &end);
        }
    }
    buf_deinit(&end);
    arena_deinit(&batch.mem);
}

/* ---- to the other cluster ---- */

static void audit_batch(const struct context *c, const struct turn *t,
                        const struct transit_batch *batch)
{
    bool is_realm_queue = batch->decoded.lane == REPLICATION_LANE_STANDBY ||
                          batch->decoded.lane == REPLICATION_LANE_HANDOVER;

    if (batch->decoded.messages_n)
        egress_audit_record(
            c, t, &batch->bridge,
            (struct transfer_log_item){
                .kind = batch->decoded.lane == REPLICATION_LANE_STREAM ? "stream" : "queue",
                .name = batch->decoded.name,
                .rule = bytes_str(is_realm_queue        ? "realm"
                                  : batch->decoded.home ? "export"
                                                        : "sent there"),
                .count = batch->decoded.messages_n,
                .bytes = batch->encoded.len});
}

static enum replication_verdict route_outbound(const struct bridges *b, const struct context *c,
                                               struct turn *t, const struct transit_batch *batch,
                                               bool forwarded)
{
    enum replication_verdict verdict = replication_plan_evaluate(
        c, t, &batch->bridge, batch->decoded.lane, batch->decoded.name, batch->decoded.home);
    const struct bridge_link *live_link = remote_request_find_link(b, batch->bridge.name);
    struct buf out = {0};
    struct ulid gateway;

    if (verdict != REPLICATION_ALLOW)
        return verdict;
    if (live_link) {
        buf_append(&out, batch->encoded.data, batch->encoded.len);
        bridge_link_send(t, live_link, WIRE_BRIDGE_BATCH, &out);
        audit_batch(c, t, batch);
    } else if (!forwarded && bridge_state_find_connected(t, c->catalog.members, batch->bridge.name,
                                                         &c->self, &gateway)) {
        forward_to_member(c, t, &gateway, batch, /* inward= */ false);
    }
    buf_deinit(&out);
    return verdict;
}

void replication_send_batch(struct bridges *b, const struct context *c, struct turn *t,
                            const struct incoming *in)
{
    struct transit_batch batch = {0};
    struct local_bridge_batch request;
    struct wire_error err;
    struct buf end = {0};

    if (local_bridge_batch_decode(&request, in->payload, &batch.mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (decode_batch(&batch, t, request.bridge, &request.cluster, request.batch) &&
               route_outbound(b, c, t, &batch, /* forwarded= */ false) == REPLICATION_DENY &&
               !batch.decoded.home) {
        encode_end_response(&end, &batch.decoded);
        deliver_to_service(t, in->route, &batch.bridge, buf_bytes(&end));
    }
    buf_deinit(&end);
    arena_deinit(&batch.mem);
}

void replication_on_relayed(struct bridges *b, const struct context *c, struct turn *t,
                            struct bytes payload)
{
    struct transit_batch batch = {0};
    struct relay_bridge_batch msg;
    struct wire_error err;

    if (!relay_bridge_batch_decode(&msg, payload, &batch.mem, &err) &&
        decode_batch(&batch, t, msg.bridge, &msg.cluster, msg.batch)) {
        if (!msg.inbound)
            (void)route_outbound(b, c, t, &batch, /* forwarded= */ true);
        else if (replication_plan_evaluate(c, t, &batch.bridge, batch.decoded.lane,
                                           batch.decoded.name,
                                           !batch.decoded.home) == REPLICATION_ALLOW)
            route_inbound(&b->replication, c, t, &batch, /* forwarded= */ true);
    }
    arena_deinit(&batch.mem);
}

bool replication_needs_service(const struct replication *repl, const struct context *c,
                               const struct turn *t)
{
    const struct service *s = catalog_find(&c->catalog, bytes_str(BUS_BRIDGE));
    struct ulid host;

    return (!s || s->row.desired == DESIRED_REMOVED) && find_service_host(c, BUS_SERVICE, &host) &&
           ulid_equal(&host, &c->self) &&
           (t->now_us < repl->offered_until_us || replication_plan_has_work(t));
}
