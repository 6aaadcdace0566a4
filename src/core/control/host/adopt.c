#include "core/control/host/adopt.h"

#include "core/control/host/exit_policy.h"

#include "core/control/catalog/versions.h"
#include "core/control/host/app_token.h"
#include "core/control/host/crash_streak.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/launch.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"
#include "core/control/host/net_attach.h"
#include "core/control/host/rebind.h"

#define SIGNAL_KILL 9

static bool has_start_intent(const struct event_start *start, const struct ulid *id)
{
    struct ulid other;

    for (size_t k = 0; k < start->local_rows_n; k++) {
        if (start_intent_parse(start->local_rows[k].name, &other) && ulid_equal(&other, id))
            return true;
    }
    return false;
}

static const struct found_instance *find_on_disk(const struct event_start *start,
                                                 const struct ulid *id)
{
    for (uint32_t k = 0; k < start->found_n; k++) {
        if (ulid_equal(&start->found[k].instance, id))
            return &start->found[k];
    }
    return NULL;
}

/* The health recorded by the previous daemon holds until the first checks complete. */
static void adopt_running(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i, const struct found_instance *found,
                          const struct instance_row *row)
{
    i->phase = PHASE_UP;
    i->lease.freezes = found->lease_freezes;
    i->pid = found->pid;
    i->started_ms = found->started_ms;
    local_instance_set_ports(i, found->ports, found->ports_n);
    for (uint32_t k = 0; k < i->ports_n && !net_attach_has_namespace(i->spec); k++)
        (void)ports_reserve(&locals->ports, i->ports[k].port, &i->id, t->now_us);
    local_instance_set_waits(i, row->waiting_for, row->waiting_for_n);
    if (i->state != INSTANCE_STATE_RUNNING)
        route_wait_begin(t, i);
    crash_streak_on_started(i, t->now_us);
    health_probes_resume(i, t->now_us);
    if (!i->started_ok)
        listen_wait_resume(i);
    rebind_adopt(c, t, i, row);
    launch_resolve(c, i);
    if (found->stop_requested) {
        lifecycle_await_exit(c, t, i);
        return;
    }
    local_instance_set_reason(i, "adopted by a restarted daemon");
    local_instance_publish(c, t, i);
}

static void adopt_exited(struct local_instances *locals, struct context *c, struct turn *t,
                         struct local_instance *i, const struct found_instance *found)
{
    i->phase = i->state == INSTANCE_STATE_STOPPING ? PHASE_ENDING : PHASE_UP;
    lifecycle_on_exited(locals, c, t, i,
                        &(struct event_exited){.exit_status = found->exit_status,
                                               .oom_killed = found->oom_killed,
                                               .host_oom = found->host_oom,
                                               .lease_expired = found->lease_expired});
}

static void adopt_missing(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i)
{
    start_intent_delete(t, i);
    i->exit_status = INT64_MIN;
    if (i->spec && i->spec->on_exit == ON_EXIT_NEVER) {
        exit_policy_apply(locals, c, t, i, "was gone when the daemon started");
        return;
    }
    if (i->state == INSTANCE_STATE_STOPPING) {
        local_instance_set_reason(i, "was gone when the daemon started");
        lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
        return;
    }
    i->state = INSTANCE_STATE_PENDING;
    i->pid = 0;
    local_instance_set_reason(i, "was gone when the daemon started; will be restarted");
    local_instance_publish(c, t, i);
}

static void adopt_instance(struct local_instances *locals, struct context *c, struct turn *t,
                           const struct event_start *start, const struct instance *row)
{
    const struct ulid *id = instance_id(row);
    const struct found_instance *found =
        has_start_intent(start, id) ? find_on_disk(start, id) : NULL;
    struct local_instance *i = local_instance_new(locals, id);
    bool given_up = row->abandoned;

    local_instance_load(i, row, t->state);
    app_token_restore(c, i);
    /* For a job run that has not started: a request for permission to run, sent before the restart, may still be
     * granted. Keep the record, since only it can report the unused grant. */
    if (i->scheduled_run_ms && !i->started_ms)
        i->ended_us = t->now_us;
    if (found && found->running && i->spec)
        adopt_running(locals, c, t, i, found, instance_decode(row, &t->out->mem));
    else if (found && !found->running && i->spec)
        adopt_exited(locals, c, t, i, found);
    else if (instance_state_has_process(i->state))
        adopt_missing(locals, c, t, i);
    else if (given_up)
        local_instance_publish(c, t, i);
}

static void drop_orphan(struct turn *t, const struct found_instance *found)
{
    effect_log(t->out, LOG_WARN_, "instance %s is orphaned: %s", ulid_text(&found->instance).s,
               found->running ? "it is killed" : "its files are cleaned up");
    if (found->running)
        lifecycle_signal(t, &found->instance, SIGNAL_KILL); /* EVENT_EXITED cleans up after it */
    else
        lifecycle_clean(t, &found->instance);
}

void adopt_delete_stale_row(const struct local_instances *locals, struct context *c, struct turn *t,
                            const struct row *row)
{
    const struct instance *i =
        (row->flags & ROW_TOMBSTONE) || !bytes_starts(row->key, ulid_bytes(&c->self))
            ? NULL
            : catalog_instance_of(&c->catalog, row);

    if (i && !i->done && !local_instance_find(locals, instance_id(i)))
        (void)context_delete(c, t, TABLE_ID_INSTANCE, row->key, /* major= */ 0);
}

void adopt_correct_rows(const struct local_instances *locals, struct context *c, struct turn *t,
                        const struct row *row)
{
    bool is_of_lost_run =
        row->table == TABLE_ID_INSTANCE && row->version.major < state_incarnation(t->state);
    struct local_instance *i;

    if ((!is_of_lost_run && row->table != TABLE_ID_MEMBER) ||
        !bytes_starts(row->key, ulid_bytes(&c->self)))
        return;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (catalog_instance(&c->catalog, &c->self, &i->id))
            local_instance_publish(c, t, i);
    }
}

void adopt_instances(struct local_instances *locals, struct context *c, struct turn *t,
                     const struct event_start *start)
{
    struct bytes self = ulid_bytes(&c->self);
    const struct row *row;

    for (uint32_t k = 0; k < start->found_n; k++) {
        const struct found_instance *found = &start->found[k];
        const struct instance *stored = catalog_instance(&c->catalog, &c->self, &found->instance);

        if (!stored || !has_start_intent(start, &found->instance) ||
            !version_spec(t->state, &stored->service->id, instance_spec(stored), &t->out->mem))
            drop_orphan(t, found);
    }
    row = state_first(t->state, TABLE_ID_INSTANCE, self);
    for (; row; row = state_next(t->state, row, self)) {
        const struct instance *i = catalog_instance_of(&c->catalog, row);

        if (i)
            adopt_instance(locals, c, t, start, i);
    }
}
