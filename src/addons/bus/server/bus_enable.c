/* `kith bus on`: starts the bus on hosts whose daemons have no setting for it. */
#include "addons/bus/nats/bus_link.h"
#include "client/connection/wait.h"
#include "core/control/services/bus.h"

/* Each host may have to download the server. */
#define START_TIMEOUT_MS (5 * 60 * 1000)

/* A host that is down counts, because a single server would stay one when it returns. */
static int count_servers(struct connection *conn, uint32_t *ret)
{
    int status;
    const struct member_list *all = connection_request(
        conn, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);
    uint32_t hosts = 0;

    for (uint32_t i = 0; all && i < all->members_n; i++)
        hosts += all->members[i].state != MEMBER_STATE_LEFT;
    *ret = hosts >= BUS_SERVERS ? BUS_SERVERS : 1;
    return status;
}

static int apply_servers(struct connection *conn)
{
    struct service_spec spec;
    uint32_t servers;
    int status = count_servers(conn, &servers);

    if (status)
        return status;
    bus_service_fill(&spec, servers, BUS_ANY_HOST);
    struct apply request = {.id = connection_new_id(), .specs = &spec, .specs_n = 1};

    if (connection_request(conn, WIRE_APPLY, &request, WIRE_CHANGED, &status))
        kith_progress(
            servers > 1
                ? "starting the message bus on three hosts"
                : "starting the message bus on one host; with three, `kith bus grow` replicates it");
    return status;
}

int bus_enable(struct connection *conn)
{
    struct bytes name = bytes_str(BUS_SERVICE);
    kith_time deadline_us =
        clock_now_us() + connection_timeout_ms(conn, START_TIMEOUT_MS) * KITH_MS;
    int status = bus_has_service(conn, BUS_SERVICE) ? KITH_DONE : apply_servers(conn);
    struct bus_link link = {0};

    if (status == KITH_DONE)
        status = wait_for_services(
            conn, &(struct wait){.names = &name, .names_n = 1, .fail_early = true}, deadline_us);
    if (status == KITH_DONE)
        status = bus_open_roaming(&link, conn, /* attempt= */ 0);
    /* Healthy servers may still lack a leader. */
    json_t *streams = status == KITH_DONE ? bus_list_streams(&link) : NULL;

    if (streams)
        kith_progress("the message bus is on");
    json_decref(streams);
    bus_close(&link);
    return status ? status : streams ? KITH_DONE : KITH_FAILED;
}
