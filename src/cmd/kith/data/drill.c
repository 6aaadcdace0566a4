#include "cmd/kith/data/drill.h"

#include "cmd/kith/ask.h"
#include "control/catalog/backup_rows.h"
#include "control/catalog/restore_drill.h"

#include <signal.h>
#include <string.h>

#define STEP_MS   300000 /* unless --timeout says otherwise */
#define VOLUME_MS 12000  /* longer than the peer waits for a majority */
#define WAITING   (-1)

struct drill {
    struct kith *k;
    struct service_spec scratch; /* in mem */
    struct bytes origin;
    struct restore_backup restore;
    kith_time asked_us;   /* for the restore */
    const char *restored; /* which snapshot */
    const char *waits;    /* for what, in k->mem */
    struct arena mem;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    (void)number;
    interrupted = 1;
}

static void handle_signals(void (*handler)(int))
{
    signal(SIGINT, handler);
    signal(SIGTERM, handler);
    signal(SIGHUP, handler);
}

static int change(struct drill *d, struct bytes service, enum command_kind kind)
{
    bool removes = kind == COMMAND_KIND_RM;
    struct change request = {
        .id = ask_fresh_id(), .kind = kind, .service = service, .force = removes, .purge = removes};
    int status;

    (void)ask(d->k, WIRE_CHANGE, &request, WIRE_CHANGED, &status);
    return status;
}

/* ---- removal ---- */

/* This drill's, and those that killed ones have left. */
static int remove_services(struct drill *d)
{
    int status;
    const struct services *all =
        ask(d->k, WIRE_GET_SERVICES, &(struct get_services){0}, WIRE_SERVICES, &status);

    for (uint32_t i = 0; all && status == KITH_DONE && i < all->services_n; i++) {
        struct bytes name = all->services[i].name;

        if (!restore_drill_may_be(name, &d->mem))
            continue;
        const struct services *one =
            ask(d->k, WIRE_GET_SERVICES, &(struct get_services){.service = name}, WIRE_SERVICES,
                &status);

        if (one && one->services_n &&
            bytes_equal(restore_drill_origin(one->services[0].spec), d->origin))
            status = change(d, name, COMMAND_KIND_RM);
    }
    return status;
}

static int remove_scratch(struct drill *d)
{
    struct bytes prefix = restore_drill_prefix(&d->scratch, &d->mem);
    int status = remove_services(d);
    const struct volume_list *all =
        status ? NULL
               : ask(d->k, WIRE_GET_VOLUMES, &(struct get_volumes){0}, WIRE_VOLUME_LIST, &status);

    for (uint32_t i = 0; all && status == KITH_DONE && i < all->volumes_n; i++) {
        struct change_volume request = {
            .id = ask_fresh_id(), .action = VOLUME_ACTION_REMOVE, .name = all->volumes[i].name};

        if (bytes_starts(request.name, prefix) && all->volumes[i].state != VOLUME_STATE_REMOVING)
            (void)ask_long(d->k, WIRE_CHANGE_VOLUME, &request, WIRE_DONE, VOLUME_MS, &status);
    }
    return status;
}

/* ---- conditions: each returns an exit status, or WAITING ---- */

static int is_settled(struct drill *d, uint32_t instances)
{
    int status;
    const struct rollout *r =
        ask(d->k, WIRE_GET_ROLLOUT, &(struct get_rollout){d->scratch.name}, WIRE_ROLLOUT, &status);

    if (!r)
        return status;
    d->waits = arena_str(&d->k->mem, r->waits);
    return r->settled && r->wanted == instances && r->well == instances ? KITH_DONE : WAITING;
}

static int is_stopped(struct drill *d)
{
    return is_settled(d, 0);
}

static int is_healthy(struct drill *d)
{
    return is_settled(d, 1);
}

static const struct backup_list *get_backups(struct drill *d, int *ret_status)
{
    return ask(d->k, WIRE_GET_BACKUPS, &(struct get_backups){d->scratch.name}, WIRE_BACKUP_LIST,
               ret_status);
}

static int has_storage(struct drill *d)
{
    int status;
    const struct backup_list *all = get_backups(d, &status);

    if (!all || all->backups_n)
        return status;
    return is_healthy(d) > 0 ? KITH_FAILED : WAITING;
}

static int is_restored(struct drill *d)
{
    int status;
    const struct backup_list *all = get_backups(d, &status);

    if (!all)
        return status;
    const struct backup_info *info = all->backups;

    if (!all->backups_n || info->state == BACKUP_STATE_UNAVAILABLE)
        return kith_failed("the drill failed: the host of the scratch instance is down");
    if (!ulid_equal(&info->request, &d->restore.id))
        return ask_now() < d->asked_us + BACKUP_ACCEPT_MS * KITH_MS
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

/* `failure`: what it means if the time is over; NULL: there is no limit. */
static int await(struct drill *d, int (*condition)(struct drill *), const char *failure)
{
    kith_time until_us = ask_now() + ask_timeout_ms(d->k, STEP_MS) * KITH_MS;

    for (; !interrupted; ask_pause()) {
        arena_reset(&d->k->mem);
        d->waits = "";
        int status = condition(d);

        if (status != WAITING)
            return status;
        if (failure && ask_now() >= until_us)
            return kith_failed("the drill failed: %s%s%s", failure, *d->waits ? ": " : "",
                               d->waits);
    }
    return kith_failed("the drill was interrupted");
}

/* ---- the drill ---- */

/* Storage exists only once an instance has started. That one is stopped, so that its health cannot be mistaken for
 * that of the restored data. */
static int rehearse(struct drill *d)
{
    struct apply request = {.id = ask_fresh_id(), .specs = &d->scratch, .specs_n = 1};
    int status;

    if (!ask(d->k, WIRE_APPLY, &request, WIRE_CHANGED, &status))
        return status;
    kith_tell("created the scratch service " BYTES_FMT, BYTES_ARG(d->scratch.name));
    if ((status = await(d, has_storage, "the scratch instance has not started")) ||
        (status = change(d, d->scratch.name, COMMAND_KIND_STOP)) ||
        (status = await(d, is_stopped, "the scratch instance has not stopped")))
        return status;
    d->asked_us = ask_now();
    if (!ask(d->k, WIRE_RESTORE_BACKUP, &d->restore, WIRE_DONE, &status) ||
        (status = await(d, is_restored, /* failure= */ NULL)))
        return status;
    kith_tell("%s; starting the scratch instance", d->restored);
    status = change(d, d->scratch.name, COMMAND_KIND_START);
    return status ? status : await(d, is_healthy, "it has not become healthy on the restored data");
}

static int report(struct drill *d)
{
    const struct service_spec *spec = &d->scratch;

    if (spec->check.kind == CHECK_KIND_NONE && !spec->startup && !spec->liveness)
        return kith_failed(BYTES_FMT
                           " starts on the restored data, but it has no health check, so the "
                           "drill cannot tell whether they are usable: add one",
                           BYTES_ARG(d->origin));
    const char *text =
        arena_printf(&d->mem, "the drill passed: %s, and " BYTES_FMT " became healthy on it",
                     d->restored, BYTES_ARG(d->origin));

    (void)view_answer(&d->k->out, WIRE_DONE, &(struct done){.text = bytes_str(text)},
                      kith_style(d->k, VIEW_LIST));
    return kith_print(d->k);
}

/* The scratch volumes cannot be created without it. */
static int require_majority(struct drill *d)
{
    int status;
    const struct member_list *all =
        ask(d->k, WIRE_GET_MEMBERS, &(struct get_members){.all = true}, WIRE_MEMBER_LIST, &status);
    uint32_t voters = 0, alive = 0;

    for (uint32_t i = 0; all && i < all->members_n; i++) {
        voters += all->members[i].votes;
        alive += all->members[i].votes && all->members[i].state == MEMBER_STATE_ALIVE;
    }
    if (voters && 2 * alive <= voters)
        return kith_failed_with("no_majority",
                                "a drill needs a majority of the voters, and %u of %u are alive",
                                alive, voters);
    return status;
}

static int prepare(struct drill *d)
{
    int status;
    const struct services *found =
        ask(d->k, WIRE_GET_SERVICES, &(struct get_services){.service = d->restore.service},
            WIRE_SERVICES, &status);
    struct service_spec *of = arena_alloc(&d->mem, sizeof(*of));

    if (!found)
        return status;
    if (!found->services_n || !found->services[0].spec)
        return kith_failed(BYTES_FMT " is not a service that you may read",
                           BYTES_ARG(d->restore.service));
    wire_copy(&d->mem, &service_spec_struct, of, found->services[0].spec);
    of->name = d->origin = arena_bytes(&d->mem, found->services[0].name);
    const char *why = !of->backup && !d->restore.from.len
                          ? "it has no backups"
                          : restore_drill_spec(&d->scratch, of, &d->restore.id, &d->mem);

    if (why)
        return kith_failed("cannot drill " BYTES_FMT ": %s", BYTES_ARG(d->origin), why);
    d->restore.from = d->restore.from.len ? d->restore.from : d->origin;
    d->restore.service = d->scratch.name;
    status = spec_has_volumes(&d->scratch) ? require_majority(d) : KITH_DONE;
    return status ? status : remove_scratch(d);
}

int drill_run(struct kith *k, struct restore_backup request)
{
    struct drill d = {.k = k, .restore = request};
    int status = prepare(&d);

    if (status == KITH_DONE) {
        k->conn.has_changed = true;
        handle_signals(on_signal);
        signal(SIGPIPE, SIG_IGN);
        status = rehearse(&d);
        handle_signals(SIG_IGN);
        if (status == KITH_DONE)
            status = report(&d);
        if (remove_scratch(&d) != KITH_DONE)
            status = kith_failed("the scratch service " BYTES_FMT
                                 " or its volumes are left: the next drill removes them",
                                 BYTES_ARG(d.scratch.name));
    }
    arena_deinit(&d.mem);
    return status;
}
