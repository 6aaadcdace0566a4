#include "core/control/commands/cmd_tracker.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/move_command.h"
#include "core/control/common/context.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/coordinator.h"
#include "core/control/placement/drain_obstacle.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/progress.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/start_order.h"
#include "lib/base/mem.h"

#include <string.h>

#define TAKE_OVER_MAX_AGE_MS (INT64_C(24) * 3600 * 1000) /* Older commands are not taken over. */

void cmd_tracker_deinit(struct cmd_tracker *tracker)
{
    for (uint32_t k = 0; k < tracker->count; k++)
        mem_free(tracker->items[k].services);
}

void cmd_tracker_add(struct cmd_tracker *tracker, const struct tracked_command *command)
{
    if (tracker->count == CMD_TRACKER_MAX) {
        mem_free(tracker->items[0].services);
        memmove(tracker->items, tracker->items + 1,
                (CMD_TRACKER_MAX - 1) * sizeof(*tracker->items));
        tracker->count--;
    }
    tracker->items[tracker->count] = *command;
    tracker->items[tracker->count++].services =
        mem_copy(command->services, command->services_n * sizeof(*command->services));
}

/* Whether the service is in its desired state, regardless of which command set that last. */
static bool is_in_desired_state(const struct context *c, const struct ulid *id)
{
    const struct service *s = catalog_get(&c->catalog, id);

    if (!s || !s->has_row)
        return true;
    if (s->row.desired == DESIRED_REMOVED)
        return false;
    struct progress p;

    /* Fast path while instances are still starting. */
    if (s->stable_count < service_desired_count(&c->catalog, s))
        return false;
    progress_compute(&c->catalog, s, &p);
    return progress_has_converged(&c->catalog, s, &p) &&
           (s->is_job || !assessment_find_crashing(&c->catalog, s, BLOCKER_CRASH_LOOP));
}

/* A moved volume still counts for its previous host, to which it may return until its services are healthy on the
 * new one. */
static bool has_volumes(const struct catalog *c, const struct ulid *node)
{
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        const struct volume *v = &c->volumes.items[k];

        if (v->state != VOLUME_STATE_REMOVING && !inventory_is_abandoned(c, v) &&
            (ulid_equal(&v->home, node) || ulid_equal(&v->previous, node) ||
             ulid_equal(&v->target, node)))
            return true;
    }
    return false;
}

/* Whether a drain is complete. Checks all instances, because runs of jobs do not move and the command's row lists a
 * limited number of services. */
static bool is_drain_done(const struct context *c, const struct state *state,
                          const struct tracked_command *cmd)
{
    struct arena mem = {0};
    struct command_row command;
    const struct member *host = NULL;
    struct service *s;
    struct instance *i;

    if (!command_read(state, &cmd->id, &command, &mem))
        command.args_n = 0;
    for (uint32_t k = 0; k < command.args_n; k++) {
        if (bytes_equal_str(command.args[k].key, "node"))
            host = members_find(c->catalog.members, command.args[k].value);
    }
    bool has_stranded_data = host && slot_data_find_stranded(&c->catalog, &host->id, &mem).len;

    arena_deinit(&mem);
    if (!host || !drains_has(&c->drains, &host->id))
        return true;
    if (has_stranded_data || has_volumes(&c->catalog, &host->id))
        return false;
    SERVICES_FOREACH(s, &c->catalog)
    {
        struct data_location data = s->is_job
                                        ? slot_data_locate(&c->catalog, service_first_placement(s))
                                        : (struct data_location){.node = {{0}}};

        if (ulid_equal(&data.node, &host->id) && service_is_active(&c->catalog, s) &&
            target_spec(&c->catalog, s)->data == DATA_KIND_PERSISTENT)
            return false;
        INSTANCES_FOREACH (i, service_instances(s)) {
            if (!service_is_per_host(s) && ulid_equal(instance_node(i), &host->id) &&
                instance_is_running(&c->catalog, i) && !drain_obstacle_is_harmless(c, s, &host->id))
                return false;
        }
    }
    return true;
}

/* A service that has finished keeps its placement until it runs again. Unless it has data there, that does not
 * hold up a drain. */
static bool has_nothing_to_drain(const struct catalog *c, const struct ulid *id)
{
    const struct service *s = catalog_get(c, id);

    return s && service_is_active(c, s) && !slot_data_is_tracked(target_spec(c, s)) &&
           service_count_done(s, /* succeeded= */ false) >= service_desired_count(c, s);
}

/* An update that waits for its dependencies, such as a failed migration, does not hold up a move. */
static bool serves_previous_version(const struct catalog *c, const struct ulid *id)
{
    const struct service *s = catalog_get(c, id);

    return s && service_is_active(c, s) && start_order_find_unmet(c, target_spec(c, s)) &&
           progress_count_healthy(c, s) >= service_desired_count(c, s);
}

static bool is_done(const struct context *c, const struct state *state,
                    const struct tracked_command *cmd)
{
    struct service *s;

    for (uint32_t k = 0; k < cmd->services_n; k++) {
        const struct ulid *id = &cmd->services[k];
        bool moves = cmd->kind == COMMAND_KIND_MOVE || cmd->kind == COMMAND_KIND_DRAIN;

        if (cmd->kind == COMMAND_KIND_DRAIN &&
            (has_nothing_to_drain(&c->catalog, id) ||
             drain_obstacle_is_harmless(c, catalog_get(&c->catalog, id), /* node= */ NULL)))
            continue;
        if (!is_in_desired_state(c, id) && !(moves && serves_previous_version(&c->catalog, id)))
            return false;
        if (moves && !move_command_is_done(c, id))
            return false;
    }
    if (cmd->kind == COMMAND_KIND_DRAIN)
        return is_drain_done(c, state, cmd);
    if (cmd->kind != COMMAND_KIND_STOP_ALL)
        return true;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (service_count_running(&c->catalog, s))
            return false;
    }
    return true;
}

/* Whether a version that the command applied was rolled back automatically. */
static bool was_rolled_back(const struct context *c, const struct state *state,
                            const struct tracked_command *cmd)
{
    for (uint32_t k = 0; k < cmd->services_n; k++) {
        const struct service *s = catalog_get(&c->catalog, &cmd->services[k]);

        if (!s || !s->has_row || !ulid_equal(&s->row.command, &cmd->id))
            continue;
        struct ulid applied = service_applied_version(s);

        if (ulid_equal(&applied, &s->row.spec))
            continue;
        /* A later restart writes the row too. */
        struct ulid author = version_command(state, &s->id, &applied);

        if (ulid_equal(&author, &cmd->id))
            return true;
    }
    return false;
}

/* After a failed release the stack converges too, but on the previous one. */
static bool was_release_reverted(const struct context *c, const struct state *state,
                                 const struct tracked_command *cmd)
{
    const struct service_spec *spec = NULL;
    struct arena mem = {0};

    for (uint32_t k = 0; k < cmd->services_n && !spec; k++) {
        const struct service *s = catalog_get(&c->catalog, &cmd->services[k]);

        spec = s ? target_spec(&c->catalog, s) : NULL;
    }
    const struct release_row *r =
        spec ? release_read(state, spec->stack.name, &cmd->id, &mem) : NULL;
    bool reverted = r && release_is_withdrawn(r);

    arena_deinit(&mem);
    return reverted;
}

/* Whether a later command reverted this apply. Reaching the desired state is then no success of this command. */
static bool was_reverted(const struct context *c, const struct state *state,
                         const struct tracked_command *cmd)
{
    struct arena mem = {0};
    /* A command row lists all its services, so avoid decoding it again for each service. */
    struct ulid last_id = cmd->id;
    struct command_row original = {0}, last;
    bool reverted = false, has_original = false;

    for (uint32_t k = 0; cmd->kind == COMMAND_KIND_APPLY && k < cmd->services_n && !reverted; k++) {
        const struct service *s = catalog_get(&c->catalog, &cmd->services[k]);

        if (s && s->has_row && restore_drill_origin(target_spec(&c->catalog, s)).len)
            continue; /* a drill stops its scratch service on purpose, before that is ready */
        if (!s || !s->has_row) {
            reverted = state_is_deleted(state, TABLE_ID_SERVICE, ulid_bytes(&cmd->services[k]));
        } else if (!ulid_equal(&s->row.command, &cmd->id) &&
                   !ulid_equal(&s->row.command, &last_id)) {
            last_id = s->row.command;
            has_original = has_original || command_read(state, &cmd->id, &original, &mem);
            reverted = has_original && command_read(state, &last_id, &last, &mem) &&
                       last.at_ms > original.at_ms &&
                       (last.kind == COMMAND_KIND_ROLLBACK || last.kind == COMMAND_KIND_UNDO ||
                        last.kind == COMMAND_KIND_STOP || last.kind == COMMAND_KIND_RM);
        }
    }
    arena_deinit(&mem);
    return reverted;
}

static enum command_state compute_outcome(const struct context *c, const struct state *state,
                                          const struct tracked_command *cmd, struct bytes *ret_why)
{
    if (was_rolled_back(c, state, cmd)) {
        *ret_why =
            bytes_str("the new version did not become healthy: the previous version is running");
        return COMMAND_STATE_FAILED;
    }
    *ret_why = bytes_str("in effect, as seen from this host");
    if (!is_done(c, state, cmd))
        return COMMAND_STATE_RUNNING;
    if (was_release_reverted(c, state, cmd)) {
        *ret_why = bytes_str("its release has failed: see `kith releases`");
        return COMMAND_STATE_FAILED;
    }
    if (!was_reverted(c, state, cmd))
        return COMMAND_STATE_DONE;
    *ret_why = bytes_str("another command reverted it before it took effect");
    return COMMAND_STATE_FAILED;
}

static struct tracked_command make_tracked_command(const struct ulid *id,
                                                   const struct command_row *command)
{
    return (struct tracked_command){.id = *id,
                                    .kind = command->kind,
                                    .services = (struct ulid *)(uintptr_t)command->services,
                                    .services_n = command->services_n,
                                    .next_event = 2};
}

enum command_state cmd_tracker_outcome(const struct context *c, const struct state *state,
                                       const struct ulid *id, struct bytes *ret_why)
{
    enum command_state ret = COMMAND_STATE_RUNNING;
    struct arena mem = {0};
    struct command_row command;

    if (command_read(state, id, &command, &mem)) {
        struct tracked_command cmd = make_tracked_command(id, &command);

        ret = compute_outcome(c, state, &cmd, ret_why);
    }
    arena_deinit(&mem);
    return ret;
}

/* Returns the instance's problem, or an empty string. Between two crashes an instance reports only that it is starting,
 * or nothing, so this reports its number of exits. */
static struct bytes describe_problem(const struct instance_row *status, struct arena *mem)
{
    bool is_up = status->state == INSTANCE_STATE_RUNNING;

    if (status->exits && !status->failed_checks &&
        (status->state == INSTANCE_STATE_STARTING || (is_up && status->below_min_up)))
        return bytes_str(arena_printf(mem,
                                      "it has exited %u time%s, and `kith logs` shows its output",
                                      (unsigned)status->exits, status->exits == 1 ? "" : "s"));
    return is_up ? (struct bytes){0} : status->reason;
}

static struct bytes find_service_blocker(const struct catalog *c, const struct service *s,
                                         bool *ret_permanent, struct arena *mem)
{
    const struct instance *i;
    struct bytes reason = {0};
    bool can_start = false;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->state == INSTANCE_STATE_STOPPED)
            continue;
        const struct instance_row *status = instance_decode(i, mem);
        bool current = ulid_equal(&status->spec, &s->row.spec);
        bool is_unstartable = assessment_of_instance(c, i) == BLOCKER_START_ERROR;

        can_start = can_start || !current || !is_unstartable;
        if (current && (!reason.len || is_unstartable))
            reason = describe_problem(status, mem);
    }
    *ret_permanent = reason.len && !can_start;
    return reason.len ? bytes_str(arena_printf(mem, BYTES_FMT ": " BYTES_FMT,
                                               BYTES_ARG(s->row.name), BYTES_ARG(reason)))
                      : reason;
}

struct bytes cmd_tracker_find_blocker(const struct context *c, const struct state *state,
                                      const struct ulid *id, bool *ret_permanent, struct arena *mem)
{
    struct command_row command;
    struct bytes ret = {0};

    *ret_permanent = false;
    if (!command_read(state, id, &command, mem))
        return ret;
    for (uint32_t k = 0; k < command.services_n && !*ret_permanent; k++) {
        const struct service *s = catalog_get(&c->catalog, &command.services[k]);
        bool runs = s && s->has_row && !s->is_job && service_is_active(&c->catalog, s);
        struct bytes blocker =
            runs ? find_service_blocker(&c->catalog, s, ret_permanent, mem) : (struct bytes){0};

        ret = *ret_permanent || !ret.len ? blocker : ret;
    }
    return ret;
}

void cmd_tracker_reconcile(struct cmd_tracker *tracker, struct context *c, struct turn *t)
{
    uint32_t kept = 0;

    for (uint32_t k = 0; k < tracker->count; k++) {
        struct tracked_command *cmd = &tracker->items[k];
        struct bytes why;
        enum command_state state = compute_outcome(c, t->state, cmd, &why);

        if (state == COMMAND_STATE_RUNNING) {
            tracker->items[kept++] = *cmd;
            continue;
        }
        cmd_txn_write_event(c, t, &cmd->id, cmd->next_event, state, why);
        mem_free(cmd->services);
    }
    tracker->count = kept;
}

static void take_over_command(struct cmd_tracker *tracker, const struct context *c,
                              const struct turn *t, const struct ulid *id)
{
    struct arena mem = {0};
    struct command_row command;
    struct command_info info;

    for (uint32_t k = 0; k < tracker->count; k++) {
        if (ulid_equal(&tracker->items[k].id, id))
            return;
    }
    /* The executor tracks batches and their steps. */
    if (command_read(t->state, id, &command, &mem) && command.kind != COMMAND_KIND_BATCH &&
        command.at_ms + TAKE_OVER_MAX_AGE_MS > t->wall_us / KITH_MS &&
        !state_get(t->state, TABLE_ID_BATCH, ulid_bytes(&command.cause)) &&
        command_read_info(c, t->state, id, &info, &mem) && info.state == COMMAND_STATE_ACCEPTED) {
        struct tracked_command cmd = make_tracked_command(id, &command);

        cmd_tracker_add(tracker, &cmd);
    }
    arena_deinit(&mem);
}

void cmd_tracker_take_over(struct cmd_tracker *tracker, const struct context *c,
                           const struct turn *t, const struct ulid *node)
{
    bool is_self = ulid_equal(node, &c->self);
    struct bytes prefix = ulid_bytes(node);
    const struct row *row = state_first(t->state, TABLE_ID_COMMAND_EVENT, prefix);

    while (row) {
        const struct row *next = state_next(t->state, row, prefix);
        struct ulid id;

        /* A command can be unfinished only if the host's last event for it is number 1: accepted or rejected. */
        memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
        if (row->key.data[row->key.len - 1] == 1 &&
            (!next || memcmp(next->key.data + sizeof(id.b), id.b, sizeof(id.b)) != 0) &&
            (is_self || coordinator_is_self(&c->catalog, &id)))
            take_over_command(tracker, c, t, &id);
        row = next;
    }
}

void cmd_tracker_on_event_row(struct cmd_tracker *tracker, struct context *c, const struct turn *t,
                              const struct row *row)
{
    struct ulid id;

    if (row->flags & ROW_TOMBSTONE || node_is_alive(&c->catalog, &row->origin))
        return;
    memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
    if (!coordinator_is_self(&c->catalog, &id))
        return;
    take_over_command(tracker, c, t, &id);
    c->dirty = true;
}
