#include "client/admin/volume_changes.h"

#include "client/connection/wait.h"

#include <limits.h>
#include <unistd.h>

#define CHANGE_TIMEOUT_MS 12000            /* longer than the host waits for a majority */
#define FINISH_TIMEOUT_MS (11 * 60 * 1000) /* longer than the host waits for a snapshot */
#define POLL_US           100000

static int request_change(struct connection *conn, struct change_volume request)
{
    int status = KITH_DONE;

    request.id = connection_new_id();
    const struct done *done = connection_request_long(conn, WIRE_CHANGE_VOLUME, &request, WIRE_DONE,
                                                      CHANGE_TIMEOUT_MS, &status);

    if (done)
        kith_progress(BYTES_FMT, BYTES_ARG(done->text));
    return status;
}

const struct volume_info *volume_find(struct connection *conn, struct bytes name, int *ret_status)
{
    const struct volume_list *list = connection_request(
        conn, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name}, WIRE_VOLUME_LIST, ret_status);

    return list && list->volumes_n ? list->volumes : NULL;
}

static bool host_is_up(const struct volume_info *v)
{
    return v->host_state == MEMBER_STATE_ALIVE || v->host_state == MEMBER_STATE_SUSPECT;
}

static const char *activity_text(const struct volume_info *v)
{
    return v->syncing ? "being synced" : volume_state_name(v->state);
}

/* Waits until the volume is ready or has a failure note. Preserves conn->mem. */
static int await_ready(struct connection *conn, struct bytes name, struct buf *ret_note)
{
    kith_time until_us = clock_now_us() + connection_timeout_ms(conn, INT_MAX) * KITH_MS;
    enum volume_state reported = VOLUME_STATE_CREATING;
    struct arena saved_mem = *conn->mem;
    int status = KITH_DONE;

    for (*conn->mem = (struct arena){0}; status == KITH_DONE;
         arena_reset(conn->mem), usleep(POLL_US)) {
        const struct volume_info *v = volume_find(conn, name, &status);

        if (!v) {
            status =
                status ? status : kith_failed(BYTES_FMT " was removed meanwhile", BYTES_ARG(name));
        } else if ((v->state == VOLUME_STATE_READY && !v->syncing) ||
                   (v->state == VOLUME_STATE_CREATING && v->note.len)) {
            buf_append(ret_note, v->note.data, v->note.len);
            break;
        } else if (!host_is_up(v)) {
            status = kith_failed(BYTES_FMT " is %s on " BYTES_FMT
                                           ", which is down; it continues when that host is back",
                                 BYTES_ARG(name), activity_text(v), BYTES_ARG(v->host));
        } else if (clock_now_us() >= until_us) {
            status = kith_failed_with("wait_timeout",
                                      BYTES_FMT
                                      " is still %s; that continues, and `kith volumes` shows it",
                                      BYTES_ARG(name), activity_text(v));
        } else if (v->state != reported && !v->syncing) {
            reported = v->state;
            kith_progress(BYTES_FMT ": %s", BYTES_ARG(name), volume_state_name(reported));
        }
    }
    arena_deinit(conn->mem);
    *conn->mem = saved_mem;
    return status;
}

int volume_create(struct connection *conn, struct change_volume request)
{
    struct buf note = {0};
    int status = request_change(conn, request);

    if (status == KITH_DONE)
        status = await_ready(conn, request.name, &note);
    if (note.len) {
        status = kith_failed("cannot create " BYTES_FMT ": %s", BYTES_ARG(request.name),
                             buf_cstr(&note));
        (void)request_change(
            conn, (struct change_volume){.action = VOLUME_ACTION_REMOVE, .name = request.name});
    }
    buf_deinit(&note);
    return status;
}

int volume_remove(struct connection *conn, struct bytes name)
{
    return request_change(conn,
                          (struct change_volume){.action = VOLUME_ACTION_REMOVE, .name = name});
}

int volume_sync(struct connection *conn, struct bytes name, struct bytes blob)
{
    struct buf note = {0};
    int status = request_change(
        conn, (struct change_volume){.action = VOLUME_ACTION_SYNC, .name = name, .seed = blob});

    if (status == KITH_DONE)
        status = await_ready(conn, name, &note);
    if (note.len)
        status = kith_failed(BYTES_FMT ": %s", BYTES_ARG(name), buf_cstr(&note));
    buf_deinit(&note);
    return status;
}

int volume_move(struct connection *conn, struct change_volume request)
{
    struct buf note = {0};
    int status = request_change(conn, request);
    const struct volume_info *current =
        status == KITH_DONE ? volume_find(conn, request.name, &status) : NULL;
    bool stays = current && request.action == VOLUME_ACTION_MOVE &&
                 current->state != VOLUME_STATE_STARTING &&
                 bytes_equal(current->host, request.host);

    if (status == KITH_DONE && !stays)
        status = await_ready(conn, request.name, &note);
    if (note.len)
        status = kith_failed(BYTES_FMT ": %s", BYTES_ARG(request.name), buf_cstr(&note));
    buf_deinit(&note);
    return status;
}

static int change_by_force(struct connection *conn, struct change_volume request)
{
    int status = KITH_DONE;

    request.id = connection_new_id();
    struct conn_result res = connection_try(conn, WIRE_CHANGE_VOLUME, &request,
                                            connection_timeout_ms(conn, CHANGE_TIMEOUT_MS));

    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_DONE) {
        kith_progress(BYTES_FMT, BYTES_ARG(((const struct done *)res.response)->text));
        return KITH_DONE;
    }
    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED &&
        ((const struct failed *)res.response)->code == FAIL_CODE_NO_MAJORITY) {
        const struct done *done = connection_request(
            conn, WIRE_RESET_VOTERS, &(struct reset_voters){.force = true}, WIRE_DONE, &status);

        if (!done)
            return status;
        kith_progress(BYTES_FMT, BYTES_ARG(done->text));
    }
    return request_change(conn, request);
}

/* A live host with a fault hands the volume over. The problem of the volume then begins with its name. */
static bool host_keeps_volume(const struct volume_info *v, struct arena *mem)
{
    return host_is_up(v) && !bytes_starts(v->problem, bytes_str(arena_printf(mem, BYTES_FMT ": ",
                                                                             BYTES_ARG(v->host))));
}

/* With automatic failover the standby first waits for the lease of the previous host to expire. */
static int await_promotion(struct connection *conn, struct bytes name, struct ulid previous)
{
    kith_time until_us =
        clock_now_us() + connection_timeout_ms(conn, WAIT_MOVE_TIMEOUT_MS) * KITH_MS;
    int status = KITH_DONE;

    for (;; connection_pause()) {
        arena_reset(conn->mem);
        const struct volume_info *v = volume_find(conn, name, &status);

        if (!v)
            return status ? status
                          : kith_failed(BYTES_FMT " was removed meanwhile", BYTES_ARG(name));
        if (!ulid_equal(&v->home, &previous)) {
            kith_progress(BYTES_FMT " is on " BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(name),
                          BYTES_ARG(v->host), v->note.len ? ": " : "", BYTES_ARG(v->note));
            return KITH_DONE;
        }
        if (host_keeps_volume(v, conn->mem))
            return kith_failed(BYTES_FMT " is up again and keeps " BYTES_FMT
                                         ": no copy was promoted",
                               BYTES_ARG(v->host), BYTES_ARG(name));
        if (clock_now_us() >= until_us)
            return kith_failed_with(
                "wait_timeout",
                "no standby has taken " BYTES_FMT
                " over yet; the request stands, and `kith volumes` shows its result",
                BYTES_ARG(name));
    }
}

int volume_promote(struct connection *conn, struct change_volume request, bool force)
{
    int status;
    const struct volume_info *before = volume_find(conn, request.name, &status);
    struct ulid previous = before ? before->home : (struct ulid){0};
    bool stays = before && request.host.len &&
                 (bytes_equal(request.host, before->host) ||
                  bytes_equal_str(request.host, ulid_text(&previous).s));

    request.force = force;
    if (status == KITH_DONE)
        status = force ? change_by_force(conn, request) : request_change(conn, request);
    return status == KITH_DONE && !stays ? await_promotion(conn, request.name, previous) : status;
}

/* The copies on standby hosts, then that of a standby cluster, then NULL. */
static const struct copy_info *get_copy(const struct volume_info *v, uint32_t index)
{
    return index < v->copies_n ? &v->copies[index] : index == v->copies_n ? v->realm_copy : NULL;
}

static bool is_being_verified(const struct volume_info *v)
{
    for (uint32_t k = 0; get_copy(v, k); k++) {
        const struct copy_info *copy = get_copy(v, k);

        if (copy->up && copy->verifying && copy->time_ms)
            return true;
    }
    return false;
}

static int report_copies(const struct volume_info *v)
{
    for (uint32_t k = 0; get_copy(v, k); k++) {
        const struct copy_info *copy = get_copy(v, k);
        struct bytes why = copy->error.len ? copy->error : bytes_str("it has no copy yet");

        if (!copy->up)
            why = bytes_str("it is down, and verifies its copy when it is back");
        if (copy->verifying || !copy->verified_ms)
            return kith_failed(BYTES_FMT ": " BYTES_FMT, BYTES_ARG(copy->host), BYTES_ARG(why));
        kith_progress("the copy on " BYTES_FMT " is sound", BYTES_ARG(copy->host));
    }
    return KITH_DONE;
}

int volume_verify(struct connection *conn, struct bytes name)
{
    kith_time until_us = clock_now_us() + connection_timeout_ms(conn, INT_MAX) * KITH_MS;
    int status =
        request_change(conn, (struct change_volume){.action = VOLUME_ACTION_VERIFY, .name = name});

    for (; status == KITH_DONE; connection_pause()) {
        arena_reset(conn->mem);
        const struct volume_list *list = connection_request(
            conn, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name, .replica = true},
            WIRE_VOLUME_LIST, &status);
        const struct volume_info *v = list && list->volumes_n ? list->volumes : NULL;

        if (!v || !get_copy(v, 0))
            return status ? status
                          : kith_failed(BYTES_FMT " has no copies any more", BYTES_ARG(name));
        if (!is_being_verified(v))
            return report_copies(v);
        if (clock_now_us() >= until_us)
            return kith_failed_with(
                "wait_timeout", "the verification continues, and `kith volumes` shows any damage");
    }
    return status;
}

int volume_await_services(struct connection *conn, struct bytes name)
{
    int status = KITH_DONE;
    const struct volume_info *v = volume_find(conn, name, &status);

    if (!v)
        return status;
    struct arena saved_mem = *conn->mem; /* waiting resets conn->mem */

    *conn->mem = (struct arena){0};
    status = wait_for_services(
        conn, &(struct wait){.names = v->services, .names_n = v->services_n, .any_version = true},
        clock_now_us() + connection_timeout_ms(conn, WAIT_MOVE_TIMEOUT_MS) * KITH_MS);
    arena_deinit(conn->mem);
    *conn->mem = saved_mem;
    return status;
}

int volume_snapshot_change(struct connection *conn, struct change_volume_snapshot request,
                           const struct volume_snapshot_list **ret)
{
    bool removes = request.action == SNAPSHOT_ACTION_REMOVE;
    int status = KITH_DONE;

    request.id = connection_new_id();
    const void *response = connection_request_long(conn, WIRE_CHANGE_VOLUME_SNAPSHOT, &request,
                                                   removes ? WIRE_DONE : WIRE_VOLUME_SNAPSHOT_LIST,
                                                   FINISH_TIMEOUT_MS, &status);

    *ret = removes ? NULL : response;
    return status;
}

static bool has_service(const struct volume_info *v, struct bytes service)
{
    for (uint32_t i = 0; i < v->services_n; i++) {
        if (bytes_equal(v->services[i], service))
            return true;
    }
    return false;
}

struct ulid volume_find_replaced_data(struct connection *conn, struct bytes service)
{
    const struct volume_list *all = connection_query(
        conn, WIRE_GET_VOLUMES, &(struct get_volumes){0}, WIRE_VOLUME_LIST, CONN_TIMEOUT_MS);
    const struct volume_snapshot_list *list = NULL;

    for (uint32_t i = 0; all && !list && i < all->volumes_n; i++) {
        if (has_service(&all->volumes[i], service))
            list = connection_query(conn, WIRE_GET_VOLUME_SNAPSHOTS,
                                    &(struct get_volume_snapshots){all->volumes[i].name},
                                    WIRE_VOLUME_SNAPSHOT_LIST, CONN_TIMEOUT_MS);
    }
    for (uint32_t i = list ? list->snapshots_n : 0; i-- > 0;) {
        const struct volume_snapshot_info *s = &list->snapshots[i];

        if (s->reason == SNAPSHOT_REASON_RESTORE && bytes_equal(s->service, service) &&
            bytes_equal_str(s->state, "ready"))
            return s->id;
    }
    return (struct ulid){0};
}
