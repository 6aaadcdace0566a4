/* The service kith-bridge: feeds the replicator with the clock and the daemon's messages. */
#include "addons/bus/replicator/daemon/replicator_driver.h"
#include "addons/bus/replicator/replicator.h"
#include "core/control/services/bus.h"

#define RECEIVE_MAX 64 /* Messages handled before the lanes run again. */

static kith_time read_clock(void *context)
{
    (void)context;
    return clock_now_us();
}

static void pause_briefly(void *context)
{
    (void)context;
    connection_pause();
}

static struct ulid fresh_id(void *context)
{
    (void)context;
    return connection_new_id();
}

static void log_line(void *context, const char *line)
{
    (void)context;
    kith_progress("%s", line);
}

static void request_plan(void *context, const struct get_replication_plan *request)
{
    const struct replicator_driver *d = context;

    connection_send(d->conn, WIRE_GET_REPLICATION_PLAN, request);
}

static void send_batch(void *context, const struct local_bridge_batch *batch)
{
    const struct replicator_driver *d = context;

    connection_send(d->conn, WIRE_LOCAL_BRIDGE_BATCH, batch);
}

/* Waits for one message from the daemon, and also handles those already queued. */
static int receive_messages(struct connection *conn, struct replicator *r, kith_time until_us)
{
    for (int i = 0; i < RECEIVE_MAX; i++) {
        struct conn_result res = connection_receive(conn, i ? 0 : until_us);

        if (res.result == KITH_CLIENT_TIMEOUT)
            break;
        if (res.result != KITH_CLIENT_OK)
            return kith_failed("%s", kith_client_why(conn->client));
        if (res.kind == WIRE_FAILED)
            return kith_failed("the daemon of this host reports: " BYTES_FMT,
                               BYTES_ARG(((const struct failed *)res.response)->text));
        if (res.kind == WIRE_REPLICATION_PLAN)
            replicator_on_plan(r, res.response);
        else if (res.kind == WIRE_LOCAL_BRIDGE_BATCH)
            replicator_on_batch(r, res.response);
        arena_reset(conn->mem);
    }
    return KITH_DONE;
}

static void remove_service(struct connection *conn)
{
    kith_progress(
        "no stream or queue is replicated over a bridge any more: this service removes itself");
    (void)connection_try(conn, WIRE_CHANGE,
                         &(struct change){.id = connection_new_id(),
                                          .kind = COMMAND_KIND_RM,
                                          .service = bytes_str(BUS_BRIDGE)},
                         CONN_TIMEOUT_MS);
}

int bus_replicator_serve(struct connection *conn)
{
    struct replicator_driver driver = {.conn = conn};
    struct replicator_io io = {.now_us = read_clock,
                               .pause = pause_briefly,
                               .fresh_id = fresh_id,
                               .log = log_line,
                               .request_plan = request_plan,
                               .send_batch = send_batch};

    replicator_driver_attach(&driver, &io);
    /* No run sends a batch every microsecond, so these numbers exceed those of earlier runs. */
    struct replicator *r = replicator_new(&io, (uint64_t)(clock_wall_us() / KITH_MS) * 1000);
    int status = bus_connect_local_daemon(conn);

    if (status == KITH_DONE)
        status = bus_drop_root(BUS_BRIDGE);
    while (status == KITH_DONE) {
        status = receive_messages(conn, r, replicator_run(r));
        if (replicator_poll_idle(r))
            remove_service(conn);
        if (status == KITH_DONE && replicator_is_orphaned(r))
            status = kith_failed("the daemon of this host does not answer");
    }
    replicator_free(r);
    replicator_driver_deinit(&driver);
    return status;
}
