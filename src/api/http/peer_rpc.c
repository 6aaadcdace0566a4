#include "api/http/peer_rpc.h"

#include "daemon/net/sockets.h"
#include "daemon/net/transport.h"
#include "daemon/store/identity.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <assert.h>
#include <errno.h>

struct peer_rpc {
    void *socket;
    struct envelope envelope; /* template for all frames */
    struct buf frame;         /* scratch */
    bool sent;                /* since the last peer_rpc_take_sent_flag() */
    zmq_msg_t reply;          /* the last message received */
};

struct peer_rpc *peer_rpc_new(void *context)
{
    struct peer_rpc *rpc = mem_alloc(sizeof(*rpc));
    struct ulid id = identity_new_id(clock_wall_us() / KITH_MS);

    rpc->envelope = (struct envelope){.format = FRAME_FORMAT,
                                      .sender = id,
                                      .boot = id,
                                      .proto_min = FRAME_PROTO_MIN,
                                      .proto_max = FRAME_PROTO_MAX,
                                      .lane = WIRE_LANE_CLIENT};
    rpc->socket = zmq_socket(context, ZMQ_DEALER);
    assert(rpc->socket);
    sockets_set(rpc->socket, ZMQ_LINGER, 0);
    zmq_msg_init(&rpc->reply);
    int r = zmq_connect(rpc->socket, TRANSPORT_INPROC);

    assert(r == 0);
    return rpc;
}

void peer_rpc_free(struct peer_rpc *rpc)
{
    if (!rpc)
        return;
    zmq_msg_close(&rpc->reply);
    sockets_close(&rpc->socket);
    buf_deinit(&rpc->frame);
    mem_free(rpc);
}

void *peer_rpc_socket(const struct peer_rpc *rpc)
{
    return rpc->socket;
}

uint64_t peer_rpc_send(struct peer_rpc *rpc, enum wire_kind kind, struct bytes payload,
                       kith_time timeout_us)
{
    return peer_rpc_send_traced(rpc, kind, payload, timeout_us, &(struct ulid){{0}});
}

uint64_t peer_rpc_send_traced(struct peer_rpc *rpc, enum wire_kind kind, struct bytes payload,
                              kith_time timeout_us, const struct ulid *trace)
{
    struct envelope e = rpc->envelope;

    e.trace = *trace;
    e.kind = (uint16_t)kind;
    e.flags = FRAME_READS_LOOKUPS;
    e.seq = e.correlation = rpc->envelope.seq + 1;
    e.deadline_ms = (uint64_t)(timeout_us / KITH_MS);
    buf_reset(&rpc->frame);
    frame_pack(&rpc->frame, &e, payload);
    rpc->sent = true;
    if (zmq_send(rpc->socket, rpc->frame.data, rpc->frame.len, ZMQ_DONTWAIT) < 0)
        return 0;
    rpc->envelope.seq = e.seq;
    return e.correlation;
}

bool peer_rpc_take_sent_flag(struct peer_rpc *rpc)
{
    bool sent = rpc->sent;

    rpc->sent = false;
    return sent;
}

/* The peer sends only single-part messages, so parts with the MORE flag are skipped. */
static bool receive_message(struct peer_rpc *rpc)
{
    while (zmq_msg_recv(&rpc->reply, rpc->socket, ZMQ_DONTWAIT) >= 0) {
        if (!zmq_msg_more(&rpc->reply))
            return true;
    }
    return false;
}

bool peer_rpc_receive(struct peer_rpc *rpc, struct peer_rpc_reply *ret)
{
    struct ulid any = {0};
    struct wire_error err;
    struct frame frame;

    while (receive_message(rpc)) {
        struct bytes in = bytes_of(zmq_msg_data(&rpc->reply), zmq_msg_size(&rpc->reply));

        if (frame_unpack(&frame, in, &any, &err) != 0)
            continue;
        *ret = (struct peer_rpc_reply){frame.envelope.correlation,
                                       (enum wire_kind)frame.envelope.kind, frame.payload};
        return true;
    }
    return false;
}
