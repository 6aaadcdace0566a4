#include "addons/bus/gateway/daemon/gateway_agent.h"

#include "addons/bus/gateway/gateway_directory.h"
#include "core/pki/keys.h"
#include "core/wire/frame.h"
#include "lib/os/spawn.h"

#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define TIMEOUT_MS 2000

struct agent {
    struct connection *conn;
    FILE *out;
    struct buf plan;     /* the last one sent, encoded */
    struct buf versions; /* the gateway_version_ids in it */
};

static void send_record(struct agent *a, uint32_t kind, struct bytes payload)
{
    struct agent_header header = {kind, (uint32_t)payload.len};

    fwrite(&header, sizeof(header), 1, a->out);
    if (payload.len)
        fwrite(payload.data, payload.len, 1, a->out);
}

/* Returns false if the daemon does not respond. A refusal is not forwarded. */
static bool forward_response(struct agent *a, enum wire_kind kind, const void *request)
{
    struct conn_result res = connection_try(a->conn, kind, request, TIMEOUT_MS);
    struct buf encoded = {0};

    if (res.result == KITH_CLIENT_OK && res.kind != WIRE_FAILED) {
        wire_encode(&encoded, frame_kind(res.kind)->type, res.response);
        send_record(a, res.kind, buf_bytes(&encoded));
    }
    keys_wipe(encoded.data, encoded.len);
    buf_deinit(&encoded);
    return res.result == KITH_CLIENT_OK && !conn_result_is_busy(&res);
}

static bool is_listed(const struct buf *list, const struct gateway_version_id *id)
{
    const struct gateway_version_id *all = (const void *)list->data;

    for (size_t i = 0; i < list->len / sizeof(*all); i++) {
        if (version_id_equal(&all[i], id))
            return true;
    }
    return false;
}

static bool send_versions(struct agent *a, const struct gateway_plan *plan)
{
    struct buf listed = {0};

    for (uint32_t i = 0; i < plan->services_n + plan->instances_n; i++) {
        struct get_gateway_version request = {
            .id = i < plan->services_n ? plan->services[i].version
                                       : plan->instances[i - plan->services_n].version};

        if (ulid_is_zero(&request.id.spec) || is_listed(&listed, &request.id))
            continue;
        if (!is_listed(&a->versions, &request.id) &&
            !forward_response(a, WIRE_GET_GATEWAY_VERSION, &request)) {
            buf_deinit(&listed);
            return false;
        }
        buf_append(&listed, &request.id, sizeof(request.id));
    }
    buf_deinit(&a->versions);
    a->versions = listed;
    return true;
}

static bool send_plan(struct agent *a)
{
    const struct gateway_plan *plan =
        connection_query(a->conn, WIRE_GET_GATEWAY_PLAN, &(struct get_gateway_plan){0},
                         WIRE_GATEWAY_PLAN, TIMEOUT_MS);
    struct buf encoded = {0};

    if (!plan)
        return false;
    gateway_plan_encode(&encoded, plan);
    bool changed = !bytes_equal(buf_bytes(&encoded), buf_bytes(&a->plan));
    bool complete = !changed || send_versions(a, plan);

    if (changed && complete) {
        send_record(a, WIRE_GATEWAY_PLAN, buf_bytes(&encoded));
        buf_reset(&a->plan);
        buf_append(&a->plan, encoded.data, encoded.len);
    }
    buf_deinit(&encoded);
    return complete;
}

[[noreturn]] static void serve_commands(struct connection *conn, int fd)
{
    struct agent a = {.conn = conn, .out = fdopen(fd, "w")};
    char command;

    signal(SIGTERM, SIG_IGN); /* The gateway needs it while it drains. */
    while (a.out && read(fd, &command, 1) == 1) {
        bool responded =
            send_plan(&a) && (command != AGENT_GET_PLAN_AND_BUS ||
                              forward_response(&a, WIRE_GET_BUS, &(struct get_bus){0}));

        send_record(&a, responded ? AGENT_DONE : AGENT_NO_DAEMON, (struct bytes){0});
        if (fflush(a.out))
            break;
        if (!responded)
            connection_close(conn);
        arena_reset(conn->mem);
    }
    _exit(0);
}

int gateway_agent_start(struct connection *conn)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds))
        return -1;
    pid_t pid = spawn_fork(/* death_signal= */ 0);

    close(fds[pid == 0 ? 0 : 1]);
    if (pid == 0)
        serve_commands(conn, fds[1]);
    if (pid > 0)
        return fds[0];
    close(fds[0]);
    return -1;
}
