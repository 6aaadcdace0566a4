#include "core/control/commands/watch.h"

#include "core/control/commands/command_history.h"
#include "core/control/commands/draft.h"
#include "core/control/commands/moving.h"
#include "core/control/common/context.h"
#include "core/control/placement/coordinator.h"
#include "core/control/placement/hold.h"
#include "core/control/services/progress.h"
#include "lib/base/mem.h"

#include <string.h>

#define TAKE_OVER_MS (INT64_C(24) * 3600 * 1000) /* Older commands are not taken over. */

void watch_deinit(struct watch *w)
{
    for (uint32_t k = 0; k < w->count; k++)
        mem_free(w->items[k].services);
}

void watch_add(struct watch *w, const struct watched_command *command)
{
    if (w->count == WATCH_MAX) {
        mem_free(w->items[0].services);
        memmove(w->items, w->items + 1, (WATCH_MAX - 1) * sizeof(*w->items));
        w->count--;
    }
    w->items[w->count] = *command;
    w->items[w->count++].services =
        mem_copy(command->services, command->services_n * sizeof(*command->services));
}

/* Whether the service is in its desired state, regardless of which command set that last. */
static bool is_in_desired_state(const struct context *c, const struct ulid *id)
{
    const struct service *s = catalog_get(&c->catalog, id);

    if (!s || !s->known)
        return true;
    if (s->row.desired == DESIRED_REMOVED)
        return false;
    struct progress p;

    /* Fast path while instances are still starting. */
    if (s->proven < service_wanted_count(&c->catalog, s))
        return false;
    progress_compute(&c->catalog, s, &p);
    return progress_is_settled(&c->catalog, s, &p);
}

/* A moved volume still counts for its previous host, to which it may return until its services are healthy on the
 * new one. */
static bool has_volumes(const struct volumes *all, const struct ulid *node)
{
    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];

        if (v->state != VOLUME_STATE_REMOVING &&
            (ulid_equal(&v->home, node) || ulid_equal(&v->previous, node) ||
             ulid_equal(&v->target, node)))
            return true;
    }
    return false;
}

/* Whether a drain is complete. Checks all instances, because runs of jobs do not move and the command's row lists a
 * limited number of services. */
static bool is_drain_done(const struct context *c, const struct state *state,
                          const struct watched_command *w)
{
    struct arena mem = {0};
    struct command_row command;
    const struct member *host = NULL;
    struct service *s;
    struct instance *i;

    if (!command_read(state, &w->id, &command, &mem))
        command.args_n = 0;
    for (uint32_t k = 0; k < command.args_n; k++) {
        if (bytes_equal_str(command.args[k].key, "node"))
            host = members_find(c->catalog.members, command.args[k].value);
    }
    arena_deinit(&mem);
    if (!host || !drains_has(&c->drains, &host->id))
        return true;
    if (has_volumes(&c->catalog.volumes, &host->id))
        return false;
    SERVICES_FOREACH(s, &c->catalog)
    {
        struct data_location data = s->job ? hold_locate(&c->catalog, service_first_placement(s))
                                           : (struct data_location){.node = {{0}}};

        if (ulid_equal(&data.node, &host->id) && service_is_active(&c->catalog, s) &&
            service_spec(&c->catalog, s)->data == DATA_KIND_STATE)
            return false;
        INSTANCES_FOREACH (i, service_instances(s)) {
            if (!service_is_per_host(s) && ulid_equal(instance_node(i), &host->id) &&
                instance_is_running(&c->catalog, i))
                return false;
        }
    }
    return true;
}

static bool is_done(const struct context *c, const struct state *state,
                    const struct watched_command *w)
{
    struct service *s;

    for (uint32_t k = 0; k < w->services_n; k++) {
        if (!is_in_desired_state(c, &w->services[k]) ||
            ((w->kind == COMMAND_KIND_MOVE || w->kind == COMMAND_KIND_DRAIN) &&
             !moving_is_done(c, &w->services[k])))
            return false;
    }
    if (w->kind == COMMAND_KIND_DRAIN)
        return is_drain_done(c, state, w);
    if (w->kind != COMMAND_KIND_STOP_ALL)
        return true;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (service_count_running(&c->catalog, s))
            return false;
    }
    return true;
}

/* Whether a version that the command applied was rolled back automatically. */
static bool was_rolled_back(const struct context *c, const struct watched_command *w)
{
    for (uint32_t k = 0; k < w->services_n; k++) {
        const struct service *s = catalog_get(&c->catalog, &w->services[k]);

        if (!s || !s->known || !ulid_equal(&s->row.command, &w->id))
            continue;
        struct ulid applied = service_applied_version(s);

        if (!ulid_equal(&applied, &s->row.spec))
            return true;
    }
    return false;
}

/* Whether a later command reverted this apply. Reaching the desired state is then no success of this command. */
static bool was_reverted(const struct context *c, const struct state *state,
                         const struct watched_command *w)
{
    struct arena mem = {0};
    /* A command row lists all its services, so avoid decoding it again for each service. */
    struct ulid seen = w->id;
    struct command_row own = {0}, last;
    bool reverted = false, has_own = false;

    for (uint32_t k = 0; w->kind == COMMAND_KIND_APPLY && k < w->services_n && !reverted; k++) {
        const struct service *s = catalog_get(&c->catalog, &w->services[k]);

        if (!s || !s->known) {
            reverted = state_is_deleted(state, TABLE_ID_SERVICE, ulid_bytes(&w->services[k]));
        } else if (!ulid_equal(&s->row.command, &w->id) && !ulid_equal(&s->row.command, &seen)) {
            seen = s->row.command;
            has_own = has_own || command_read(state, &w->id, &own, &mem);
            reverted = has_own && command_read(state, &seen, &last, &mem) &&
                       last.at_ms > own.at_ms &&
                       (last.kind == COMMAND_KIND_ROLLBACK || last.kind == COMMAND_KIND_UNDO ||
                        last.kind == COMMAND_KIND_STOP || last.kind == COMMAND_KIND_RM);
        }
    }
    arena_deinit(&mem);
    return reverted;
}

static enum command_state compute_outcome(const struct context *c, const struct state *state,
                                          const struct watched_command *w, struct bytes *ret_why)
{
    if (was_rolled_back(c, w)) {
        *ret_why =
            bytes_str("the new version did not become healthy: the previous version is running");
        return COMMAND_STATE_FAILED;
    }
    *ret_why = bytes_str("in effect, as seen from this host");
    if (!is_done(c, state, w))
        return COMMAND_STATE_RUNNING;
    if (!was_reverted(c, state, w))
        return COMMAND_STATE_DONE;
    *ret_why = bytes_str("another command reverted it before it took effect");
    return COMMAND_STATE_FAILED;
}

static struct watched_command watched_of(const struct ulid *id, const struct command_row *command)
{
    return (struct watched_command){.id = *id,
                                    .kind = command->kind,
                                    .services = (struct ulid *)(uintptr_t)command->services,
                                    .services_n = command->services_n,
                                    .next_event = 2};
}

enum command_state watch_outcome(const struct context *c, const struct state *state,
                                 const struct ulid *id, struct bytes *ret_why)
{
    enum command_state ret = COMMAND_STATE_RUNNING;
    struct arena mem = {0};
    struct command_row command;

    if (command_read(state, id, &command, &mem)) {
        struct watched_command w = watched_of(id, &command);

        ret = compute_outcome(c, state, &w, ret_why);
    }
    arena_deinit(&mem);
    return ret;
}

/* Returns the instance's problem, or an empty string. Between two crashes an instance reports only that it is
 * starting, or nothing, so this reports its number of exits (`ends`). */
static struct bytes describe_problem(const struct instance_row *status, struct arena *mem)
{
    bool is_up = status->state == INSTANCE_STATE_RUNNING;

    if (status->ends && !status->fails &&
        (status->state == INSTANCE_STATE_STARTING || (is_up && status->young)))
        return bytes_str(arena_printf(mem,
                                      "it has exited %u time%s, and `kith logs` shows its output",
                                      (unsigned)status->ends, status->ends == 1 ? "" : "s"));
    return is_up ? (struct bytes){0} : status->reason;
}

static struct bytes find_service_obstacle(const struct service *s, bool *ret_permanent,
                                          struct arena *mem)
{
    const struct instance *i;
    struct bytes reason = {0};
    bool possible = false;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->state == INSTANCE_STATE_STOPPED)
            continue;
        const struct instance_row *status = instance_decode(i, mem);
        bool current = ulid_equal(&status->spec, &s->row.spec);

        possible = possible || !current || !status->impossible;
        if (current && (!reason.len || status->impossible))
            reason = describe_problem(status, mem);
    }
    *ret_permanent = reason.len && !possible;
    return reason.len ? bytes_str(arena_printf(mem, BYTES_FMT ": " BYTES_FMT,
                                               BYTES_ARG(s->row.name), BYTES_ARG(reason)))
                      : reason;
}

struct bytes watch_find_obstacle(const struct context *c, const struct state *state,
                                 const struct ulid *id, bool *ret_permanent, struct arena *mem)
{
    struct command_row command;
    struct bytes ret = {0};

    *ret_permanent = false;
    if (!command_read(state, id, &command, mem))
        return ret;
    for (uint32_t k = 0; k < command.services_n && !*ret_permanent; k++) {
        const struct service *s = catalog_get(&c->catalog, &command.services[k]);
        bool runs = s && s->known && !s->job && service_is_active(&c->catalog, s);
        struct bytes obstacle =
            runs ? find_service_obstacle(s, ret_permanent, mem) : (struct bytes){0};

        ret = *ret_permanent || !ret.len ? obstacle : ret;
    }
    return ret;
}

void watch_reconcile(struct watch *watch, struct context *c, struct turn *t)
{
    uint32_t kept = 0;

    for (uint32_t k = 0; k < watch->count; k++) {
        struct watched_command *w = &watch->items[k];
        struct bytes why;
        enum command_state state = compute_outcome(c, t->state, w, &why);

        if (state == COMMAND_STATE_RUNNING) {
            watch->items[kept++] = *w;
            continue;
        }
        draft_write_event(c, t, &w->id, w->next_event, state, why);
        mem_free(w->services);
    }
    watch->count = kept;
}

static void take_over_command(struct watch *watch, const struct context *c, const struct turn *t,
                              const struct ulid *id)
{
    struct arena mem = {0};
    struct command_row command;
    struct command_info info;

    for (uint32_t k = 0; k < watch->count; k++) {
        if (ulid_equal(&watch->items[k].id, id))
            return;
    }
    /* The executor tracks batches and their steps. */
    if (command_read(t->state, id, &command, &mem) && command.kind != COMMAND_KIND_BATCH &&
        command.at_ms + TAKE_OVER_MS > t->wall_us / KITH_MS &&
        !state_get(t->state, TABLE_ID_BATCH, ulid_bytes(&command.cause)) &&
        command_read_info(c, t->state, id, &info, &mem) && info.state == COMMAND_STATE_ACCEPTED) {
        struct watched_command w = watched_of(id, &command);

        watch_add(watch, &w);
    }
    arena_deinit(&mem);
}

void watch_take_over(struct watch *watch, const struct context *c, const struct turn *t,
                     const struct ulid *node)
{
    bool own = ulid_equal(node, &c->self);
    struct bytes all = ulid_bytes(node);
    const struct row *row = state_first(t->state, TABLE_ID_COMMAND_EVENT, all);

    while (row) {
        const struct row *next = state_next(t->state, row, all);
        struct ulid id;

        /* A command can be unfinished only if the host's last event for it is number 1: accepted or rejected. */
        memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
        if (row->key.data[row->key.len - 1] == 1 &&
            (!next || memcmp(next->key.data + sizeof(id.b), id.b, sizeof(id.b)) != 0) &&
            (own || coordinator_is_self(&c->catalog, &id)))
            take_over_command(watch, c, t, &id);
        row = next;
    }
}

void watch_on_event_row(struct watch *watch, struct context *c, const struct turn *t,
                        const struct row *row)
{
    struct ulid id;

    if (row->flags & ROW_TOMBSTONE || node_is_alive(&c->catalog, &row->origin))
        return;
    memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
    if (!coordinator_is_self(&c->catalog, &id))
        return;
    take_over_command(watch, c, t, &id);
    c->dirty = true;
}
