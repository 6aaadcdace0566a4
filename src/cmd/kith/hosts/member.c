/* The commands about members: join, leave, forget, voters reset, and stop --all. */
#include "client/admin/shutdown.h"
#include "cmd/kith/hosts/halt.h"

#define DATA_TIMEOUT_MS     2000
#define SHUTDOWN_TIMEOUT_MS 120000

int kith_join(struct kith *k)
{
    struct join request = {.addr = bytes_str(kith_word(k, 0))};

    return cli_request_show(k, WIRE_JOIN, &request, WIRE_DONE, VIEW_ONE);
}

/* Warns about data that will be unavailable after this host leaves. `kith host drain` would have moved the data. */
static void warn_of_stranded_data(struct kith *k)
{
    struct conn_result reply =
        cli_request_once(k, WIRE_GET_INFO, &(struct get_info){0}, DATA_TIMEOUT_MS);

    if (reply.result != KITH_CLIENT_OK || reply.kind != WIRE_INFO)
        return;
    struct ulid_text id = ulid_text(&((const struct info *)reply.response)->id);

    if (shutdown_warn_of_data(&k->conn, id.s))
        kith_progress("these data stay on the host, because it leaves without a `kith host drain`");
}

int kith_leave(struct kith *k)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, SHUTDOWN_TIMEOUT_MS) * KITH_MS;

    warn_of_stranded_data(k);
    int status = cli_request_show(k, WIRE_LEAVE, &(struct leave){0}, WIRE_DONE, VIEW_ONE);

    if (status == KITH_DONE)
        status = shutdown_await_daemon(&k->conn, deadline_us);
    if (status == KITH_DONE)
        kith_progress("this host has left the cluster, and its daemon has exited");
    return status;
}

int halt_all(struct kith *k)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, SHUTDOWN_TIMEOUT_MS) * KITH_MS;
    bool stop_daemons = !args_has(&k->args, FLAG_KEEP_DAEMONS);
    struct change request = {
        .id = connection_new_id(), .kind = COMMAND_KIND_STOP_ALL, .daemons = stop_daemons};
    struct shutdown_daemons others = {0};
    int status = KITH_DONE;

    if (stop_daemons)
        status = shutdown_list_daemons(&others, &k->conn);
    if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_CHANGE, &request, WIRE_CHANGED, VIEW_ONE);
    if (status == KITH_DONE)
        status = shutdown_await_services(&k->conn, deadline_us);
    if (status == KITH_DONE && stop_daemons)
        status = shutdown_await_daemons(&k->conn, &others, deadline_us);
    arena_deinit(&others.mem);
    return status;
}

int kith_forget(struct kith *k)
{
    struct forget request = {.id = connection_new_id(),
                             .node = bytes_str(kith_word(k, 0)),
                             .revoke = args_has(&k->args, FLAG_REVOKE)};
    int status = cli_parse_ack(k, &request.ack);

    if (status == KITH_DONE)
        shutdown_warn_of_data(&k->conn, kith_word(k, 0));
    return status ? status : cli_request_show(k, WIRE_FORGET, &request, WIRE_CHANGED, VIEW_ONE);
}

int kith_voters_reset(struct kith *k)
{
    struct reset_voters request = {.force = args_has(&k->args, FLAG_FORCE)};

    return cli_request_show(k, WIRE_RESET_VOTERS, &request, WIRE_DONE, VIEW_ONE);
}
