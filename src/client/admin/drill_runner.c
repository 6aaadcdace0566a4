#include "client/admin/drill_runner.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/restore_drill.h"

#include <string.h>

#define STEP_TIMEOUT_MS   300000 /* the default timeout of a step */
#define VOLUME_TIMEOUT_MS 12000  /* longer than the host waits for a majority */
#define WAITING           (-1)

static int change_service(struct drill_runner *d, struct bytes service, enum command_kind kind)
{
    bool removes = kind == COMMAND_KIND_RM;
    struct change request = {.id = connection_new_id(),
                             .kind = kind,
                             .service = service,
                             .force = removes,
                             .purge = removes};
    int status;

    (void)connection_request(d->conn, WIRE_CHANGE, &request, WIRE_CHANGED, &status);
    return status;
}

/* ---- removal ---- */

/* Removes this drill's scratch service, and those left by killed drills of the same service. */
static int remove_services(struct drill_runner *d)
{
    int status;
    const struct services *all = connection_request(
        d->conn, WIRE_GET_SERVICES, &(struct get_services){0}, WIRE_SERVICES, &status);

    for (uint32_t i = 0; all && status == KITH_DONE && i < all->services_n; i++) {
        struct bytes name = all->services[i].name;

        if (!restore_drill_name_matches(name, &d->mem))
            continue;
        const struct services *one =
            connection_request(d->conn, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                               WIRE_SERVICES, &status);

        if (one && one->services_n &&
            bytes_equal(restore_drill_origin(one->services[0].spec), d->origin))
            status = change_service(d, name, COMMAND_KIND_RM);
    }
    return status;
}

static int remove_scratch(struct drill_runner *d)
{
    struct bytes prefix = restore_drill_prefix(&d->scratch, &d->mem);
    int status = remove_services(d);
    const struct volume_list *all =
        status ? NULL
               : connection_request(d->conn, WIRE_GET_VOLUMES, &(struct get_volumes){0},
                                    WIRE_VOLUME_LIST, &status);

    for (uint32_t i = 0; all && status == KITH_DONE && i < all->volumes_n; i++) {
        struct change_volume request = {.id = connection_new_id(),
                                        .action = VOLUME_ACTION_REMOVE,
                                        .name = all->volumes[i].name};

        if (bytes_starts(request.name, prefix) && all->volumes[i].state != VOLUME_STATE_REMOVING)
            (void)connection_request_long(d->conn, WIRE_CHANGE_VOLUME, &request, WIRE_DONE,
                                          VOLUME_TIMEOUT_MS, &status);
    }
    return status;
}

/* ---- conditions: each returns an exit status, or WAITING ---- */

static int poll_rollout(struct drill_runner *d, uint32_t instances)
{
    int status;
    const struct rollout *r = connection_request(
        d->conn, WIRE_GET_ROLLOUT, &(struct get_rollout){d->scratch.name}, WIRE_ROLLOUT, &status);

    if (!r)
        return status;
    d->wait_reason = arena_str(d->conn->mem, r->waiting_for);
    return r->settled && r->desired == instances && r->healthy == instances ? KITH_DONE : WAITING;
}

static int poll_stopped(struct drill_runner *d)
{
    return poll_rollout(d, 0);
}

static int poll_healthy(struct drill_runner *d)
{
    return poll_rollout(d, 1);
}

static const struct backup_list *get_backups(struct drill_runner *d, int *ret_status)
{
    return connection_request(d->conn, WIRE_GET_BACKUPS, &(struct get_backups){d->scratch.name},
                              WIRE_BACKUP_LIST, ret_status);
}

static int poll_storage(struct drill_runner *d)
{
    int status;
    const struct backup_list *all = get_backups(d, &status);

    if (!all || all->backups_n)
        return status;
    return poll_healthy(d) > 0 ? KITH_FAILED : WAITING;
}

static int poll_restored(struct drill_runner *d)
{
    int status;
    const struct backup_list *all = get_backups(d, &status);

    if (!all)
        return status;
    const struct backup_info *info = all->backups;

    if (!all->backups_n || info->state == BACKUP_STATE_UNAVAILABLE)
        return kith_failed("the drill failed: the host of the scratch instance is down");
    if (!ulid_equal(&info->request, &d->restore.id))
        return clock_now_us() < d->requested_us + BACKUP_REQUEST_TTL_MS * KITH_MS
                   ? WAITING
                   : kith_failed("the drill failed: its host did not accept the restore");
    if (info->outcome == BACKUP_OUTCOME_FAILED)
        return kith_failed("the drill failed: " BYTES_FMT, BYTES_ARG(info->result));
    if (info->outcome == BACKUP_OUTCOME_PENDING)
        return WAITING;
    const char *result = arena_str(&d->mem, info->result);

    d->restored = arena_str(&d->mem, bytes_of(result, strcspn(result, ";")));
    return KITH_DONE;
}

/* `failure` is the message for a timeout. If it is NULL, there is no timeout. */
static int await_condition(struct drill_runner *d, int (*condition)(struct drill_runner *),
                           const char *failure)
{
    kith_time until_us = clock_now_us() + connection_timeout_ms(d->conn, STEP_TIMEOUT_MS) * KITH_MS;

    for (; !*d->interrupted; connection_pause()) {
        arena_reset(d->conn->mem);
        d->wait_reason = "";
        int status = condition(d);

        if (status != WAITING)
            return status;
        if (failure && clock_now_us() >= until_us)
            return kith_failed("the drill failed: %s%s%s", failure, *d->wait_reason ? ": " : "",
                               d->wait_reason);
    }
    return kith_failed("the drill was interrupted");
}

/* ---- the drill ---- */

/* Storage exists only once an instance has started. That first instance is stopped, so that its health is not
 * attributed to the restored data. */
static int restore_and_start(struct drill_runner *d)
{
    struct apply request = {.id = connection_new_id(), .specs = &d->scratch, .specs_n = 1};
    int status;

    if (!connection_request(d->conn, WIRE_APPLY, &request, WIRE_CHANGED, &status))
        return status;
    kith_progress("created the scratch service " BYTES_FMT, BYTES_ARG(d->scratch.name));
    if ((status = await_condition(d, poll_storage, "the scratch instance has not started")) ||
        (status = change_service(d, d->scratch.name, COMMAND_KIND_STOP)) ||
        (status = await_condition(d, poll_stopped, "the scratch instance has not stopped")))
        return status;
    d->requested_us = clock_now_us();
    if (!connection_request(d->conn, WIRE_RESTORE_BACKUP, &d->restore, WIRE_DONE, &status) ||
        (status = await_condition(d, poll_restored, /* failure= */ NULL)))
        return status;
    kith_progress("%s; starting the scratch instance", d->restored);
    status = change_service(d, d->scratch.name, COMMAND_KIND_START);
    return status
               ? status
               : await_condition(d, poll_healthy, "it has not become healthy on the restored data");
}

/* Creating the scratch volumes needs a majority of the voters. */
static int require_majority(struct drill_runner *d)
{
    int status;
    const struct member_list *all = connection_request(
        d->conn, WIRE_GET_MEMBERS, &(struct get_members){.all = true}, WIRE_MEMBER_LIST, &status);
    uint32_t voters = 0, alive = 0;

    for (uint32_t i = 0; all && i < all->members_n; i++) {
        voters += all->members[i].is_voter;
        alive += all->members[i].is_voter && all->members[i].state == MEMBER_STATE_ALIVE;
    }
    if (voters && 2 * alive <= voters)
        return kith_failed_with("no_majority",
                                "a drill needs a majority of the voters, and %u of %u are alive",
                                alive, voters);
    return status;
}

int drill_runner_prepare(struct drill_runner *d)
{
    int status;
    const struct services *found = connection_request(
        d->conn, WIRE_GET_SERVICES, &(struct get_services){.service = d->restore.service},
        WIRE_SERVICES, &status);
    struct service_spec *original = arena_alloc(&d->mem, sizeof(*original));

    if (!found)
        return status;
    if (!found->services_n || !found->services[0].spec)
        return kith_failed(BYTES_FMT " is not a service that you may read",
                           BYTES_ARG(d->restore.service));
    wire_copy(&d->mem, &service_spec_struct, original, found->services[0].spec);
    original->name = d->origin = arena_bytes(&d->mem, found->services[0].name);
    const char *why =
        !original->backup && !d->restore.from.len
            ? "it has no backups"
            : restore_drill_build_spec(&d->scratch, original, &d->restore.id, &d->mem);

    if (why)
        return kith_failed("cannot drill " BYTES_FMT ": %s", BYTES_ARG(d->origin), why);
    d->restore.from = d->restore.from.len ? d->restore.from : d->origin;
    d->restore.service = d->scratch.name;
    status = spec_has_volumes(&d->scratch) ? require_majority(d) : KITH_DONE;
    return status ? status : remove_scratch(d);
}

int drill_runner_run(struct drill_runner *d, const char **ret_summary)
{
    const struct service_spec *spec = &d->scratch;

    d->conn->change_accepted = true;
    int status = restore_and_start(d);

    if (status != KITH_DONE)
        return status;
    if (spec->check.kind == CHECK_KIND_NONE && !spec->startup && !spec->liveness)
        return kith_failed(BYTES_FMT
                           " starts on the restored data, but it has no health check, so the "
                           "drill cannot tell whether they are usable: add one",
                           BYTES_ARG(d->origin));
    *ret_summary =
        arena_printf(&d->mem, "the drill passed: %s, and " BYTES_FMT " became healthy on it",
                     d->restored, BYTES_ARG(d->origin));
    return KITH_DONE;
}

int drill_runner_clean_up(struct drill_runner *d)
{
    if (remove_scratch(d) == KITH_DONE)
        return KITH_DONE;
    return kith_failed("the scratch service " BYTES_FMT
                       " or its volumes are left: the next drill removes them",
                       BYTES_ARG(d->scratch.name));
}
