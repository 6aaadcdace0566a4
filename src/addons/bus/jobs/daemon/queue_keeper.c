#include "addons/bus/jobs/daemon/queue_keeper.h"

#include "addons/bus/jobs/daemon/queue_audit.h"
#include "addons/bus/jobs/daemon/queue_meter.h"
#include "lib/os/spawn.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define STEP_MS        1000
#define AUDIT_INTERVAL (10 * KITH_SEC)

struct keeper {
    struct bus_link link;
    FILE *out;
    struct buf versions; /* the ids of the versions that `declared` is from */
    json_t *declared;
    struct queue_audit audit;
    kith_time audit_due_us;
    bool has_daemon;
};

/* Keeps the last declarations unless all can be read. */
static void read_declarations(struct keeper *k, struct connection *conn)
{
    const struct gateway_plan *plan =
        connection_query(conn, WIRE_GET_GATEWAY_PLAN, &(struct get_gateway_plan){0},
                         WIRE_GATEWAY_PLAN, CONN_TIMEOUT_MS);
    struct buf versions = {0};

    for (uint32_t i = 0; plan && i < plan->services_n; i++)
        buf_append(&versions, &plan->services[i].version, sizeof(plan->services[i].version));
    bool changed =
        plan && (!k->declared || !bytes_equal(buf_bytes(&versions), buf_bytes(&k->versions)));
    json_t *declared = changed ? queue_audit_new_declarations() : NULL;

    for (uint32_t i = 0; declared && i < plan->services_n; i++) {
        const struct gateway_version *v =
            connection_query(conn, WIRE_GET_GATEWAY_VERSION,
                             &(struct get_gateway_version){plan->services[i].version},
                             WIRE_GATEWAY_VERSION, CONN_TIMEOUT_MS);

        if (v) {
            queue_audit_declare(declared, v);
        } else {
            json_decref(declared);
            declared = NULL;
        }
    }
    if (declared) {
        json_decref(k->declared);
        k->declared = declared;
        buf_reset(&k->versions);
        buf_append(&k->versions, versions.data, versions.len);
    }
    k->has_daemon = plan != NULL;
    if (!plan)
        connection_close(conn);
    buf_deinit(&versions);
}

/* While the bus grows, its streams are missing although their jobs are safe. */
static bool may_be_growing(struct keeper *k)
{
    return !k->has_daemon || bus_read_grow_marker(&k->link).len;
}

static void audit_and_report(struct keeper *k)
{
    kith_time began_us = clock_now_us();
    bool was_growing = may_be_growing(k);
    struct queue_audit next;

    if (!queue_audit_run(&next, &k->link, k->declared, &k->audit))
        return;
    queue_audit_deinit(&k->audit);
    k->audit = next;
    k->audit_due_us = next.complete ? clock_now_us() + AUDIT_INTERVAL : 0;
    json_t *report = queue_report_new();

    for (size_t i = 0; i < next.queues_n; i++)
        queue_report_add(report, &next.queues[i].found);
    if (next.is_exhaustive && !was_growing && !may_be_growing(k))
        queue_report_set_exhaustive(report, began_us, clock_now_us());
    json_dumpf(report, k->out, JSON_COMPACT);
    fputc('\n', k->out);
    fflush(k->out);
    json_decref(report);
}

[[noreturn]] static void keep_queues(struct connection *conn, int fd)
{
    struct keeper k = {.out = fdopen(fd, "w")};
    struct queue_meter meter = {0};

    do {
        read_declarations(&k, conn);
        if (!k.link.nats)
            (void)bus_open_roaming(&k.link, conn, k.link.attempt + 1);
        if (k.out && k.link.nats && k.declared &&
            (!json_equal(k.declared, k.audit.declared) || clock_now_us() >= k.audit_due_us))
            audit_and_report(&k);
        queue_meter_report(&meter, &k.link);
        arena_reset(conn->mem);
    } while (poll(&(struct pollfd){.fd = fd}, 1, STEP_MS) <= 0);
    _exit(0);
}

int queue_keeper_start(struct connection *conn)
{
    int fds[2];

    if (pipe2(fds, O_CLOEXEC))
        return -1;
    pid_t pid = spawn_fork(/* death_signal= */ 0);

    close(fds[pid == 0 ? 0 : 1]);
    if (pid == 0)
        keep_queues(conn, fds[1]);
    if (pid > 0 && fcntl(fds[0], F_SETFL, O_NONBLOCK) == 0)
        return fds[0];
    close(fds[0]);
    return -1;
}
