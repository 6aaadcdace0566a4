#include "core/control/commands/release_revert.h"

#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/release_members.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/start_order.h"
#include "lib/base/plant.h"

#define VERDICT_PREFIX                                                                             \
    "release " /* hosts of release 0.4.0 have only this in place of version_row.reverted */
#define FEATURE_REVERTED_FLAG 6

/* ---- what rolls back ---- */

bool release_spec_awaits_migration(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        if (spec->depends_on[k].condition == START_CONDITION_COMPLETED)
            return true;
    }
    return false;
}

bool release_orphan_may_overlap(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        if (spec->network.publish[k].local)
            return false;
    }
    return (spec->network.publish_n || spec->mesh.kind != MESH_KIND_NONE) &&
           spec->network.mode == NETWORK_MODE_PRIVATE && spec->order != UPDATE_ORDER_STOP_FIRST &&
           !service_data_outlives_version(spec);
}

static bool have_same_image(const struct container_spec *a, const struct container_spec *b)
{
    return a->digest.len ? bytes_equal(a->digest, b->digest) : bytes_equal(a->image, b->image);
}

static bool is_awaited(const struct service_spec *spec, const struct service_spec *by)
{
    for (uint32_t k = 0; k < by->depends_on_n; k++) {
        if (bytes_equal(by->depends_on[k].service, spec->name))
            return true;
    }
    return false;
}

/* A worker has the image of the site. A client with the image of its database does not count. */
static bool shares_image_with_site(const struct state *state, const struct release_row *r,
                                   const struct service_spec *spec)
{
    struct arena mem = {0};
    bool shares = false;

    for (uint32_t k = 0; k < r->services_n && !shares; k++) {
        const struct release_service *e = &r->services[k];
        const struct service_spec *other = version_spec(state, &e->id, &e->version, &mem);

        shares = other && have_same_image(&other->container, &spec->container) &&
                 !service_data_outlives_version(other) && !is_awaited(spec, other) &&
                 (other->network.publish_n || other->mesh.kind != MESH_KIND_NONE);
    }
    arena_deinit(&mem);
    return shares;
}

bool release_is_downgrade(const struct state *state, const struct release_row *r,
                          const struct service_spec *current, const struct service_spec *earlier)
{
    const struct release_service *e = release_find_service(r, current->name);

    if (have_same_image(&current->container, &earlier->container))
        return false;
    if (e && e->on_rollback != ON_ROLLBACK_DEFAULT)
        return e->on_rollback == ON_ROLLBACK_KEEP;
    if (e && data_upgrade_of(state, &e->id, &e->version))
        return true;
    return service_data_outlives_version(current) && !(e && e->built) &&
           !release_spec_awaits_migration(current) && !shares_image_with_site(state, r, current);
}

/* ---- rows ---- */

void release_restore_row(struct cmd_txn *cmd, const struct release_row *r,
                         const struct release_service *e, const struct service *s)
{
    struct service_row row = s->row;
    struct ulid id = s->id;

    if (!ulid_equal(&row.spec, &e->version))
        row.healthy_baseline = new_version_health_baseline(cmd, s);
    row.name = e->name;
    row.spec = e->version;
    row.desired = DESIRED_RUNNING;
    row.restart_stamp = e->restart_stamp;
    row.migrates_for = e->role == RELEASE_ROLE_MIGRATION ? r->order : 0;
    row.forced = false;
    cmd_txn_put_service(cmd, &id, &row);
}

void release_stop_migration(struct cmd_txn *cmd, const struct service *s, uint64_t order)
{
    struct service_row row = s->row;
    struct ulid id = s->id;

    row.name = arena_bytes(&cmd->mem, s->row.name);
    row.desired = DESIRED_STOPPED;
    row.skipped = order && !PLANTED(PLANT_FAILED_MIGRATION_BLOCKS);
    row.migrates_for = order ? order : row.migrates_for;
    cmd_txn_put_service(cmd, &id, &row);
}

void release_skip_migration(struct cmd_txn *cmd, const struct service *s, uint64_t order)
{
    const struct catalog *c = &cmd->control->context.catalog;
    bool is_settled =
        s->row.skipped || (service_is_active(c, s) && start_order_has_completed(c, s));

    if (!is_settled && !service_count_running(c, s))
        release_stop_migration(cmd, s, order);
}

/* ---- versions ---- */

static bool has_live_process(struct cmd_txn *cmd, const struct release_row *r,
                             const struct service_spec *spec)
{
    struct releases all = releases_read_protected(cmd->turn->state, r->stack, &cmd->mem);
    const struct release_service *e = release_find_service(releases_find_live(&all), spec->name);
    const struct service_spec *live =
        e ? version_spec(cmd->turn->state, &e->id, &e->version, &cmd->mem) : NULL;

    return live && spec_same_process(spec, live);
}

static bool keeps_new_version(struct cmd_txn *cmd, const struct release_row *r,
                              const struct release_service *e, const struct service *s,
                              const struct ulid *previous)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *current = target_spec(c, s);
    const struct service_spec *earlier =
        version_spec(cmd->turn->state, &s->id, previous, &cmd->mem);

    if (!current || !earlier)
        return true;
    struct ulid first =
        version_oldest_equivalent(cmd->turn->state, &s->id, &s->row.spec, /* checks= */ false);

    /* What the release found may itself be from a concurrent one that never ran. */
    if (ulid_equal(&s->row.spec, &e->previous_version) &&
        (!new_version_is_unproven(cmd->turn->state, r->stack, s, &first, &cmd->mem) ||
         has_live_process(cmd, r, current) ||
         release_is_downgrade(cmd->turn->state, r, current, earlier)))
        return true;
    if (e->on_rollback == ON_ROLLBACK_REVERT)
        return false;
    /* The upgrade may be from an earlier release that has failed too. The previous version has older data. */
    if (s->row.migrates_for ||
        (s->has_verdict && data_upgrade_of(cmd->turn->state, &s->id, &s->row.spec)))
        return true;
    /* A database that fails after it has been healthy has opened its data, like one that has not failed. */
    if ((bytes_equal(r->failed_service, e->name) && !s->has_verdict) ||
        !(s->has_verdict || start_order_has_begun(c, s, &s->row.spec, /* self= */ NULL)))
        return false;
    return current->rollback_ms == UINT32_MAX || start_order_is_finished_task(c, s) ||
           release_is_downgrade(cmd->turn->state, r, current, earlier);
}

void release_revert_versions(struct cmd_txn *cmd, const struct release_row *r)
{
    struct context *c = &cmd->control->context;
    struct version_row verdict = {
        .bad = true,
        .reverted = true,
        .why =
            bytes_str(arena_printf(&cmd->mem, VERDICT_PREFIX "%u failed: " BYTES_FMT "%s" BYTES_FMT,
                                   r->number, BYTES_ARG(r->failed_service),
                                   r->failed_service.len ? " " : "", BYTES_ARG(r->failure)))};

    for (uint32_t k = 0; k < r->services_n && r->fallback; k++) {
        const struct release_service *e = &r->services[k];
        const struct service *s = catalog_find_current(&c->catalog, e->name);
        struct ulid previous;

        /* Superseded releases may have left several versions. */
        while (s && version_find_previous(cmd->turn->state, &s->id, &s->row.spec, &previous) &&
               !keeps_new_version(cmd, r, e, s, &previous) &&
               new_version_is_unproven(cmd->turn->state, r->stack, s, &s->row.spec, &cmd->mem) &&
               version_check_put_verdict(c, cmd->turn, s, verdict))
            ;
    }
}

static bool is_reverted(const struct catalog *c, const struct version_row *verdict)
{
    return verdict->reverted || (members_feature_level(c->members) < FEATURE_REVERTED_FLAG &&
                                 bytes_starts(verdict->why, bytes_str(VERDICT_PREFIX)));
}

void release_reinstate_version(struct cmd_txn *cmd, const struct ulid *service,
                               const struct ulid *version)
{
    struct ulid key[2] = {*service, *version};
    struct version_row verdict;

    if (version_read_verdict(cmd->turn->state, service, version, &verdict, &cmd->mem) &&
        verdict.bad && is_reverted(&cmd->control->context.catalog, &verdict))
        (void)context_delete(&cmd->control->context, cmd->turn, TABLE_ID_VERSION,
                             bytes_of(key, sizeof(key)), /* major= */ 0);
}

/* ---- the whole release ---- */

/* As by `kith apply`, or by a deploy through an older host. Its dependents may be as new as it is. */
static bool is_applied_without_release(struct cmd_txn *cmd, const struct release_row *r,
                                       const struct release_service *e, const struct service *s)
{
    struct ulid applied = service_applied_version(s),
                id = version_command(cmd->turn->state, &s->id, &applied);
    struct command_row command;

    return !ulid_equal(&applied, &e->version) &&
           command_read(cmd->turn->state, &id, &command, &cmd->mem) &&
           command.kind == COMMAND_KIND_APPLY &&
           !release_read(cmd->turn->state, r->stack, &id, &cmd->mem);
}

static void revert_migration(struct cmd_txn *cmd, const struct release_row *r,
                             const struct release_service *e, const struct service *s)
{
    struct ulid applied = service_applied_version(s);
    struct release_service previous = *e;

    previous.version = s->row.spec;
    if (is_applied_without_release(cmd, r, e, s))
        return;
    if (e->on_rollback == ON_ROLLBACK_REVERT && !ulid_equal(&applied, &s->row.spec))
        release_restore_row(cmd, &(struct release_row){.order = r->fallback_order}, &previous, s);
    else if (s->row.desired != DESIRED_RUNNING ||
             !start_order_has_completed(&cmd->control->context.catalog, s))
        release_stop_migration(cmd, s, r->fallback_order);
}

static void revert_service(struct cmd_txn *cmd, const struct release_service *e,
                           const struct service *s)
{
    const struct service_spec *spec = target_spec(&cmd->control->context.catalog, s);
    /* The other members of a stateful group may count on the added ones by now. */
    bool keeps_count = s->autoscaled || s->count.count != e->count ||
                       (spec->data == DATA_KIND_PERSISTENT && e->count > e->previous_count);
    struct ulid id = s->id;

    if (!keeps_count && (e->count != e->previous_count || s->count.every_host != spec->every_host))
        cmd_txn_put_count(cmd, &id, e->previous_count, spec->every_host);
    if (e->was_stopped)
        desired_state_set(cmd, &id, DESIRED_STOPPED);
}

void release_revert(struct cmd_txn *cmd, struct release_row *r)
{
    struct context *c = &cmd->control->context;
    bool is_cancelled = !r->failed_service.len;

    release_revert_versions(cmd, r);
    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct release_service *e = &r->services[k];
        const struct service *s = catalog_find_current(&c->catalog, e->name);

        if (!s || !service_exists(&c->catalog, s))
            continue;
        if (e->role != RELEASE_ROLE_UNTOUCHED && s->row.migrates_for &&
            (r->fallback || is_cancelled))
            revert_migration(cmd, r, e, s);
        else if (e->role == RELEASE_ROLE_DEPLOYED && r->fallback &&
                 !ulid_is_zero(&e->previous_version))
            revert_service(cmd, e, s);
    }
    r->stage = RELEASE_STAGE_FAILED;
    release_put(c, cmd->turn, r);
    release_members_reconcile(cmd, r);
}
