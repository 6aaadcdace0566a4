#include "client/admin/shutdown.h"

#include "client/diagnose/tcp_probe.h"
#include "core/wire/gen/backup.h"

#include <string.h>

#define QUERY_TIMEOUT_MS 2000
#define NAMES_SHOWN      8

/* ---- waiting ---- */

static bool has_exited(const struct conn_result *res)
{
    return res->result == KITH_CLIENT_UNREACHABLE;
}

static bool may_have_process(const struct instance_info *i)
{
    return i->state == INSTANCE_STATE_STARTING || i->state == INSTANCE_STATE_RUNNING ||
           i->state == INSTANCE_STATE_UNHEALTHY || i->state == INSTANCE_STATE_STOPPING;
}

static bool is_on_live_host(const struct instance_info *i)
{
    return i->node_state != MEMBER_STATE_DEAD && i->node_state != MEMBER_STATE_LEFT;
}

/* "3 instances left: api, redis"; each service is named once. */
static size_t describe_remaining(struct buf *out, const struct instances *all)
{
    struct buf names = {0};
    size_t n = 0, shown = 0;
    struct bytes last = {0};

    for (uint32_t i = 0; i < all->instances_n; i++) {
        const struct instance_info *item = &all->instances[i];

        if (!may_have_process(item) || !is_on_live_host(item))
            continue;
        n++;
        if (bytes_equal(last, item->service))
            continue;
        last = item->service;
        if (shown++ < NAMES_SHOWN)
            buf_printf(&names, "%s" BYTES_FMT, shown > 1 ? ", " : "", BYTES_ARG(last));
    }
    if (n)
        buf_printf(out, "%zu instance%s left: %s%s", n, n == 1 ? "" : "s", buf_cstr(&names),
                   shown > NAMES_SHOWN ? ", ..." : "");
    else
        buf_str(out, "every service is stopped");
    buf_deinit(&names);
    return n;
}

int shutdown_await_services(struct connection *conn, kith_time deadline_us)
{
    struct buf line = {0}, last = {0};
    int status = KITH_DONE;

    for (;;) {
        struct conn_result res =
            connection_try(conn, WIRE_GET_INSTANCES, &(struct get_instances){0}, QUERY_TIMEOUT_MS);

        if (has_exited(&res))
            break;
        buf_reset(&line);
        if (res.result == KITH_CLIENT_OK && res.kind == WIRE_INSTANCES &&
            describe_remaining(&line, res.response) == 0) {
            kith_progress("%s", buf_cstr(&line));
            break;
        }
        if (line.len && !bytes_equal(buf_bytes(&line), buf_bytes(&last))) {
            kith_progress("%s", buf_cstr(&line));
            buf_reset(&last);
            buf_append(&last, line.data, line.len);
        }
        if (clock_now_us() >= deadline_us) {
            status = kith_failed(
                "not everything stopped in time: %s; check `kith instance ls`, or keep waiting "
                "with `kith stop --all`",
                line.len ? buf_cstr(&line) : "the host does not respond");
            break;
        }
        arena_reset(conn->mem);
        connection_pause();
    }
    buf_deinit(&line);
    buf_deinit(&last);
    return status;
}

int shutdown_await_daemon(struct connection *conn, kith_time deadline_us)
{
    for (;;) {
        struct conn_result res =
            connection_try(conn, WIRE_GET_INFO, &(struct get_info){0}, QUERY_TIMEOUT_MS);

        if (has_exited(&res))
            return KITH_DONE;
        if (clock_now_us() >= deadline_us)
            return kith_failed(
                "the daemon did not exit in time; check `kith instance ls`, or wait longer with "
                "--timeout");
        arena_reset(conn->mem);
        connection_pause();
    }
}

int shutdown_list_daemons(struct shutdown_daemons *ret, struct connection *conn)
{
    int status;
    const struct member_list *all = connection_request(
        conn, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    if (!all)
        return status;
    ret->addresses = arena_array(&ret->mem, all->members_n, sizeof(*ret->addresses));
    for (uint32_t i = 0; i < all->members_n; i++) {
        const struct member_info *m = &all->members[i];

        if (m->state == MEMBER_STATE_ALIVE || m->state == MEMBER_STATE_SUSPECT)
            ret->addresses[ret->count++] = arena_bytes(&ret->mem, m->addr);
    }
    return KITH_DONE;
}

static size_t count_listening(const struct shutdown_daemons *daemons)
{
    size_t n = 0;

    for (uint32_t i = 0; i < daemons->count; i++)
        n += tcp_probe_accepts(daemons->addresses[i]);
    return n;
}

int shutdown_await_daemons(struct connection *conn, const struct shutdown_daemons *daemons,
                           kith_time deadline_us)
{
    int status = shutdown_await_daemon(conn, deadline_us);
    size_t n = 0;

    while (status == KITH_DONE && (n = count_listening(daemons)) > 0) {
        if (clock_now_us() >= deadline_us)
            return kith_failed("%zu daemons did not exit in time; check their hosts", n);
        connection_pause();
    }
    if (status == KITH_DONE)
        kith_progress("every daemon has exited");
    return status;
}

/* ---- data ---- */

/* Returns the remedy that loses the least data, followed by a separator, or "". */
static const char *advise_on_volume(const struct volume_info *v, struct arena *mem)
{
    for (uint32_t k = 0; k < v->copies_n; k++) {
        if (v->copies[k].up && v->copies[k].time_ms)
            return arena_printf(
                mem, "`kith volume promote " BYTES_FMT "` continues with a standby copy; ",
                BYTES_ARG(v->name));
    }
    if (!v->backup_ms)
        return "";
    return arena_printf(mem, "`kith restore %s" BYTES_FMT " --lost` continues from its backup; ",
                        v->stack.len ? "-p " : "",
                        BYTES_ARG(v->stack.len ? v->stack : v->services[0]));
}

static const char *advise_on_directory(struct connection *conn, const struct data_info *d)
{
    const struct backup_list *all =
        connection_query(conn, WIRE_GET_BACKUPS, &(struct get_backups){d->service},
                         WIRE_BACKUP_LIST, QUERY_TIMEOUT_MS);

    for (uint32_t k = 0; all && k < all->backups_n; k++) {
        if (all->backups[k].saved_ms && bytes_equal(all->backups[k].slot, d->slot))
            return arena_printf(conn->mem,
                                "`kith restore " BYTES_FMT "/" BYTES_FMT
                                " --lost` continues from their backup; ",
                                BYTES_ARG(d->service), BYTES_ARG(d->slot));
    }
    return "";
}

static uint32_t warn_of_volumes(struct connection *conn, const char *host)
{
    const struct volume_list *all = connection_query(
        conn, WIRE_GET_VOLUMES, &(struct get_volumes){0}, WIRE_VOLUME_LIST, QUERY_TIMEOUT_MS);
    uint32_t count = 0;

    for (uint32_t i = 0; all && i < all->volumes_n; i++) {
        const struct volume_info *v = &all->volumes[i];

        if (v->state == VOLUME_STATE_REMOVING ||
            (!bytes_equal_str(v->host, host) && strcmp(ulid_text(&v->home).s, host) != 0))
            continue;
        count++;
        if (!v->services_n) {
            kith_progress("the volume " BYTES_FMT " is on that host, and no service mounts it; "
                          "`kith volume rm " BYTES_FMT "` removes it",
                          BYTES_ARG(v->name), BYTES_ARG(v->name));
            continue;
        }
        kith_progress(
            "the volume " BYTES_FMT
            " is on that host, and services that mount it wait; %s`kith volume move " BYTES_FMT
            " --empty` continues without its data",
            BYTES_ARG(v->name), advise_on_volume(v, conn->mem), BYTES_ARG(v->name));
    }
    return count;
}

/* A slot with `data: cache` starts elsewhere without its data. */
static bool is_cache(struct connection *conn, struct bytes service)
{
    const struct services *found =
        connection_query(conn, WIRE_GET_SERVICES, &(struct get_services){.service = service},
                         WIRE_SERVICES, QUERY_TIMEOUT_MS);

    return found && found->services_n && found->services->spec &&
           found->services->spec->data == DATA_KIND_CACHE;
}

uint32_t shutdown_warn_of_data(struct connection *conn, const char *host)
{
    uint32_t waiting = warn_of_volumes(conn, host);
    const struct data_list *all = connection_query(conn, WIRE_GET_DATA, &(struct get_data){0},
                                                   WIRE_DATA_LIST, QUERY_TIMEOUT_MS);

    if (!all)
        return waiting; /* a daemon of an earlier release */
    for (uint32_t i = 0; i < all->data_n; i++) {
        const struct data_info *d = &all->data[i];
        struct ulid id;

        if (!d->current || (!bytes_equal_str(d->node_name, host) &&
                            (ulid_parse(&id, bytes_str(host)) != 0 || !ulid_equal(&id, &d->node))))
            continue;
        if (is_cache(conn, d->service))
            continue;
        waiting++;
        kith_progress(
            "the data of " BYTES_FMT "/" BYTES_FMT " are on " BYTES_FMT
            ", and the slot waits for that host; %sto start it without them, run `kith instance move " BYTES_FMT
            "/" BYTES_FMT " --empty`",
            BYTES_ARG(d->service), BYTES_ARG(d->slot), BYTES_ARG(d->node_name),
            advise_on_directory(conn, d), BYTES_ARG(d->service), BYTES_ARG(d->slot));
    }
    return waiting;
}
