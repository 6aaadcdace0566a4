#include "core/control/commands/release_watch.h"

#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/release_members.h"
#include "core/control/commands/release_revert.h"
#include "core/control/commands/release_stalls.h"
#include "core/control/control_internal.h"
#include "core/control/placement/coordinator.h"
#include "core/control/services/check_timing.h"
#include "core/control/services/progress.h"
#include "core/control/stacks/migration_copies.h"
#include "core/control/stacks/migration_lock.h"
#include "core/control/stacks/migration_snapshots.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/stacks/start_order.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

#define PASS_INTERVAL (20 * KITH_MS)
#define STANDBY_POLL  (250 * KITH_MS)
/* A row that differs from the release this long after it, and after the last join, is no longer on its way. */
#define REPLICATION_TIME (5 * KITH_SEC)
/* The least time between two passes that only look for crashes in live releases. */
#define MONITOR_INTERVAL (1 * KITH_SEC)

struct pass {
    struct cmd_txn cmd;
    const struct catalog *catalog;
    struct release_row *release;
    kith_time created_us; /* on this host's monotonic clock */
    kith_time deadline_us;
    bool monitors; /* a crash loop could still fail the release, or roll a service back */
};

static struct pass begin_pass(struct control *c, struct turn *t, struct release_row *r)
{
    return (struct pass){
        {.control = c, .turn = t, .id = r->id},         &c->context.catalog, r,
        t->now_us - (t->wall_us - hlc_wall_us(r->hlc)), KITH_NEVER,          /* monitors= */ false};
}

static bool is_due(struct pass *p, kith_time at_us)
{
    if (p->cmd.turn->now_us < at_us)
        p->deadline_us = kith_time_min(p->deadline_us, at_us);
    return p->cmd.turn->now_us >= at_us;
}

/* Since when this host has been able to see the whole release. */
static kith_time watched_since_us(const struct pass *p)
{
    const struct control *c = p->cmd.control;

    return kith_time_max(p->created_us,
                         kith_time_max(c->context.started_us, c->scheduler.last_join_us));
}

static bool is_in_minority(const struct pass *p)
{
    return lost_hosts_count_since(&p->cmd.control->scheduler.lost_hosts, p->created_us) >
           members_alive_count(p->catalog->members);
}

static bool decides_outcome(const struct release_service *e)
{
    return e->role == RELEASE_ROLE_MIGRATION ||
           (e->role == RELEASE_ROLE_DEPLOYED && release_service_is_changed(e));
}

/* ---- rows that differ from the release ---- */

enum row_status {
    ROW_AS_RELEASED,
    ROW_IN_TRANSIT,
    ROW_OVERRIDDEN, /* by a user's command */
    ROW_OUTDATED,   /* it is from another release */
};

static bool is_release(struct pass *p, const struct ulid *command)
{
    return release_read(p->cmd.turn->state, p->release->stack, command, &p->cmd.mem) != NULL;
}

static enum row_status service_row_status(struct pass *p, const struct release_service *e)
{
    const struct state *state = p->cmd.turn->state;
    const struct service *s = catalog_find_current(p->catalog, e->name);

    if (!s)
        return state_is_deleted(state, TABLE_ID_SERVICE, ulid_bytes(&e->id)) ? ROW_OVERRIDDEN
                                                                             : ROW_IN_TRANSIT;
    struct ulid applied = service_applied_version(s);

    if (ulid_equal(&applied, &e->version) && service_is_active(p->catalog, s) &&
        (e->role != RELEASE_ROLE_MIGRATION || s->row.migrates_for == p->release->order))
        return ROW_AS_RELEASED;
    if (is_release(p, &s->row.command))
        return ROW_OUTDATED;
    return state_get(state, TABLE_ID_SERVICE, ulid_bytes(&s->id))->version.minor > p->release->hlc
               ? ROW_OVERRIDDEN
               : ROW_IN_TRANSIT;
}

static bool is_count_outdated(struct pass *p, const struct release_service *e,
                              const struct service *s)
{
    struct count_row count;
    struct wire_error err;
    struct row row;

    return !s->autoscaled && s->count.count != e->count &&
           state_get_into(p->cmd.turn->state, TABLE_ID_COUNT, ulid_bytes(&s->id), &row) &&
           !count_row_decode(&count, row.value, &p->cmd.mem, &err) && is_release(p, &count.command);
}

static void repair_service(struct pass *p, const struct release_service *e, const struct service *s)
{
    const struct state *state = p->cmd.turn->state;
    enum row_status status = service_row_status(p, e);
    struct ulid id = s->id;

    if ((status != ROW_OUTDATED && !is_count_outdated(p, e, s)) || PLANTED(PLANT_DEPLOYS_MIX))
        return;
    const struct service_spec *spec = version_spec(state, &e->id, &e->version, &p->cmd.mem);
    /* Only the user's newest deploy may take a database to another image. */
    bool is_requested = decides_outcome(e) && ulid_equal(&p->cmd.id, &p->release->id);

    if (!spec || !service_exists(p->catalog, s) ||
        (!is_requested &&
         release_is_downgrade(state, p->release, target_spec(p->catalog, s), spec)))
        return;
    if (e->role == RELEASE_ROLE_MIGRATION && service_count_running(p->catalog, s))
        return;
    if (e->role == RELEASE_ROLE_MIGRATION && p->release->stage == RELEASE_STAGE_LIVE) {
        /* It has completed, which the rows no longer show. */
        release_stop_migration(&p->cmd, s, p->release->order);
        return;
    }
    /* Both sides of a partition may have created the service. */
    if (!version_spec(state, &id, &e->version, &p->cmd.mem)) {
        struct service_spec inherited = new_version_inherit(&p->cmd, s, spec);

        p->cmd.awaited_release =
            version_read(state, &e->id, &e->version, &p->cmd.mem)->awaited_release;
        cmd_txn_put_spec(&p->cmd, &id, &e->version, &inherited);
    }
    if (is_count_outdated(p, e, s))
        cmd_txn_put_count(&p->cmd, &id, e->count, spec->every_host);
    if (status == ROW_OUTDATED)
        release_restore_row(&p->cmd, p->release, e, s);
}

/* A revert follows the order in which versions were written, so it may end at one of a concurrent release that
 * had lost to this one. */
static bool has_version_of_earlier_release(struct pass *p, const struct release_service *e,
                                           const struct service *s)
{
    const struct state *state = p->cmd.turn->state;

    if (ulid_equal(&s->row.spec, &e->version))
        return false;
    struct ulid command = version_command(state, &s->id, &s->row.spec);
    const struct release_row *author =
        release_read(state, p->release->stack, &command, &p->cmd.mem);

    return e->role == RELEASE_ROLE_DEPLOYED && author && author->order < p->release->order;
}

/* After a failure the rows are right, unless a concurrent release has succeeded, or a service was removed and created
 * again, and so has no version to go back to. */
static void repair_services(const struct pass *of_newest)
{
    struct pass p = begin_pass(of_newest->cmd.control, of_newest->cmd.turn, of_newest->release);
    struct release_row *target =
        release_read_target(p.cmd.turn->state, p.release->stack, &p.cmd.mem);
    bool repairs = target && target->stage < RELEASE_STAGE_FAILING;
    bool is_fallback = repairs && target->order == p.release->fallback_order;

    p.release = target;
    for (uint32_t k = 0; repairs && k < target->services_n; k++) {
        const struct release_service *e = &target->services[k];
        const struct service *s = catalog_find_current(p.catalog, e->name);

        if (s && target->stage == RELEASE_STAGE_LIVE)
            release_reinstate_version(&p.cmd, &s->id, &e->version);
        if (s && (e->role == RELEASE_ROLE_DEPLOYED || e->role == RELEASE_ROLE_MIGRATION) &&
            (!is_fallback || !version_applied_us(p.cmd.turn->state, &s->id, &e->version) ||
             has_version_of_earlier_release(&p, e, s) ||
             release_was_stopped_as_stray(p.cmd.turn->state, target->stack, s, &p.cmd.mem)))
            repair_service(&p, e, s);
    }
    cmd_txn_deinit(&p.cmd);
}

/* ---- the outcome ---- */

static void end_release(struct pass *p, enum release_stage stage)
{
    struct turn *t = p->cmd.turn;
    struct release_row *r = p->release;

    if (stage == RELEASE_STAGE_LIVE) /* the next pass begins to monitor it */
        (void)is_due(p, t->now_us + MONITOR_INTERVAL);
    r->stage = stage;
    r->ended_ms = t->wall_us / KITH_MS;
    release_put(&p->cmd.control->context, t, r);
    journal_add(t->journal, r->ended_ms,
                stage == RELEASE_STAGE_LIVE ? "release-live" : "release-failed", r->stack,
                "release %u", r->number);
}

static void fail_release(struct pass *p, const struct release_service *e, const char *why,
                         const struct ulid *instance)
{
    const struct service_spec *spec =
        version_spec(p->cmd.turn->state, &e->id, &e->version, &p->cmd.mem);
    struct release_row *r = p->release;

    r->failed_service = e->name;
    r->failed_instance = instance ? *instance : (struct ulid){0};
    r->failure = wire_text_clip(bytes_str(why), RELEASE_ROW_FAILURE_MAX);
    /* Compose turns the rollback of every migration off, so there it is no choice of the user. */
    if (spec && spec->rollback_ms == UINT32_MAX && e->role == RELEASE_ROLE_DEPLOYED)
        r->fallback_order = r->fallback = 0;
    end_release(p, RELEASE_STAGE_FAILING);
}

static struct assessment assess_service(struct pass *p, const struct service *s)
{
    return assessment_make(p->catalog, p->cmd.turn, s, &(struct ranking){.mem = &p->cmd.mem});
}

static void fail_for_blocker(struct pass *p, const struct release_service *e,
                             const struct assessment *a)
{
    p->release->blocker = a->blocker;
    fail_release(p, e, a->problem, &a->instance);
}

/* A change of a site that keeps its process and its checks neither causes nor repairs these blockers. It may be the
 * maintenance page or the fallback for that very outage, which a failure of the release would take away. */
static bool is_unrelated_outage(struct pass *p, const struct release_service *e,
                                const struct assessment *a)
{
    const struct state *state = p->cmd.turn->state;
    bool is_outage = a->blocker == BLOCKER_UNHEALTHY || a->blocker == BLOCKER_RESTARTING ||
                     a->blocker == BLOCKER_CRASH_LOOP || a->blocker == BLOCKER_EXITED ||
                     a->blocker == BLOCKER_DATA_HOST_DOWN ||
                     (a->blocker == BLOCKER_DEPENDENCY && a->phase == PROGRESS_PHASE_BLOCKED);

    if (!is_outage || e->role != RELEASE_ROLE_DEPLOYED || e->was_stopped ||
        e->count > e->previous_count)
        return false;
    const struct service_spec *spec = version_spec(state, &e->id, &e->version, &p->cmd.mem);
    const struct service_spec *previous =
        version_spec(state, &e->id, &e->previous_version, &p->cmd.mem);

    return spec && previous && spec->mesh.kind != MESH_KIND_NONE &&
           spec_same_process(previous, spec) && spec_same_check(previous, spec);
}

static bool is_done(struct pass *p, const struct release_service *e, const struct service *s)
{
    struct assessment a =
        assessment_of_target(p->catalog, p->cmd.turn, s, &(struct ranking){.mem = &p->cmd.mem});

    return assessment_is_rolled_out(&a) || is_unrelated_outage(p, e, &a);
}

/* Whether the service's `rollback` time since then is still running. */
static bool is_monitored(struct pass *p, const struct service_spec *spec, kith_time since_wall_us)
{
    const struct turn *t = p->cmd.turn;

    if (!spec ||
        is_due(p, t->now_us + (since_wall_us - t->wall_us) + version_check_timeout_us(spec)))
        return false;
    p->monitors = true;
    return true;
}

/* A program may pass its checks before each crash. The live release `r` is to blame if it has changed the process, the
 * crashes come within the service's `rollback`, and nothing else explains them. */
static bool has_caused_crashes(struct pass *p, const struct release_row *r,
                               const struct release_service *e, const struct service *s)
{
    const struct turn *t = p->cmd.turn;
    const struct service_spec *spec = target_spec(p->catalog, s);
    kith_time live_us = r->ended_ms * KITH_MS;

    if (!is_monitored(p, spec, live_us) ||
        !assessment_find_crashing(p->catalog, s, BLOCKER_CRASH_LOOP) || is_in_minority(p))
        return false;
    const struct service_spec *previous =
        version_spec(t->state, &e->id, &e->previous_version, &p->cmd.mem);

    return !(previous && spec_same_process(previous, spec)) &&
           !version_check_had_outage(&p->cmd.control->scheduler, p->catalog, t, spec, live_us);
}

static void monitor_live_service(struct pass *p, const struct release_service *e,
                                 const struct service *s)
{
    if (!has_caused_crashes(p, p->release, e, s))
        return;
    struct assessment a = assess_service(p, s);

    if (a.phase == PROGRESS_PHASE_FAILED)
        fail_for_blocker(p, e, &a);
}

/* The crashes may come from an earlier release, which cannot be reverted without the later ones. So only this service
 * is rolled back, as by any other automatic rollback. */
static void monitor_unchanged_service(struct pass *p, const struct service *s)
{
    struct turn *t = p->cmd.turn;
    const struct service_spec *spec = target_spec(p->catalog, s);
    const struct instance *crashing =
        is_monitored(p, spec, hlc_wall_us(p->release->hlc)) && spec->rollback_ms != UINT32_MAX
            ? assessment_find_crashing(p->catalog, s, BLOCKER_CRASH_LOOP)
            : NULL;
    struct releases all =
        crashing ? releases_read(t->state, p->release->stack, &p->cmd.mem) : (struct releases){0};

    for (uint32_t k = 0; k < all.count; k++) {
        const struct release_row *r = &all.items[k];
        const struct release_service *e = release_find_service(r, s->row.name);

        if (r->stage != RELEASE_STAGE_LIVE || !e || !decides_outcome(e) ||
            !ulid_equal(&e->version, &s->row.spec))
            continue;
        const struct service_spec *previous =
            version_spec(t->state, &e->id, &e->previous_version, &p->cmd.mem);

        if (previous && !release_is_downgrade(t->state, r, spec, previous) &&
            has_caused_crashes(p, r, e, s))
            version_check_roll_back(&p->cmd.control->context, t, s, crashing);
        return;
    }
}

static void monitor_unchanged_services(struct pass *p)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);

        if (s && !s->is_job && (!decides_outcome(e) || p->release->stage == RELEASE_STAGE_FAILED))
            monitor_unchanged_service(p, s);
    }
}

/* An update that has no verdict yet is left to its automatic rollback, or else to fail_if_stalled(). */
static void fail_if_service_failed(struct pass *p, const struct release_service *e,
                                   const struct service *s)
{
    struct assessment a = assess_service(p, s);

    if (a.phase != PROGRESS_PHASE_FAILED || is_unrelated_outage(p, e, &a))
        return;
    if (a.blocker == BLOCKER_ROLLED_BACK ||
        (p->release->stage == RELEASE_STAGE_ROLLING && !is_in_minority(p) &&
         (s->is_job || ulid_is_zero(&e->previous_version) ||
          !assessment_awaits_verdict(p->cmd.turn->state, s) ||
          target_spec(p->catalog, s)->rollback_ms == UINT32_MAX)))
        fail_for_blocker(p, e, &a);
}

/* Whether the release still waits for this service. */
static bool is_pending(struct pass *p, const struct release_service *e)
{
    const struct service *s = catalog_find_current(p->catalog, e->name);

    if (e->role == RELEASE_ROLE_REMOVED)
        return s && s->row.desired != DESIRED_REMOVED &&
               (ulid_equal(&s->id, &e->id) || is_release(p, &s->row.command));
    if (e->role == RELEASE_ROLE_SKIPPED)
        return s && service_exists(p->catalog, s) && !is_done(p, e, s);
    if (!decides_outcome(e))
        return false;
    enum row_status status = service_row_status(p, e);

    return s && status == ROW_AS_RELEASED ? !is_done(p, e, s) : status != ROW_OVERRIDDEN;
}

/* Whether a user has stopped or replaced the version before it was healthy. */
static bool was_abandoned(struct pass *p, const struct release_service *e, const struct service *s)
{
    const struct state *state = p->cmd.turn->state;
    const struct service_spec *spec = version_spec(state, &e->id, &e->version, &p->cmd.mem);
    struct version_row verdict;

    if (version_read_verdict(state, &s->id, &e->version, &verdict, &p->cmd.mem))
        return verdict.bad;
    return spec && service_has_spec(s) &&
           (s->row.desired == DESIRED_STOPPED ||
            !spec_same_process(spec, target_spec(p->catalog, s)));
}

static void check_service(struct pass *p, const struct release_service *e)
{
    const struct service *s = catalog_find_current(p->catalog, e->name);
    bool is_migration = e->role == RELEASE_ROLE_MIGRATION;
    bool is_rolling = p->release->stage == RELEASE_STAGE_ROLLING;
    bool is_removed = !s || s->row.desired == DESIRED_REMOVED;
    enum row_status status = service_row_status(p, e);

    if (status == ROW_OVERRIDDEN && is_rolling &&
        (is_migration || is_removed || was_abandoned(p, e, s)))
        fail_release(
            p, e, is_removed ? "was removed by another command" : "was changed by another command",
            /* instance= */ NULL);
    if (status != ROW_AS_RELEASED || !s)
        return;
    struct awaited_snapshot snapshot =
        migration_snapshots_find_awaited(p->catalog, p->cmd.turn->state, s, &p->cmd.mem);

    if (snapshot.error.len)
        fail_release(p, e,
                     arena_printf(&p->cmd.mem,
                                  "has no snapshot of " BYTES_FMT " to return to: " BYTES_FMT
                                  ". Deploy again, or turn the snapshots off",
                                  BYTES_ARG(snapshot.volume->name), BYTES_ARG(snapshot.error)),
                     /* instance= */ NULL);
    else if (!ulid_equal(&s->row.spec, &e->version))
        fail_if_service_failed(p, e, s);
    else if (is_migration &&
             migration_copies_check(p->catalog, p->cmd.turn, s) == MIGRATION_COPY_LOST)
        fail_release(p, e, "had completed, but a failover has lost its changes: deploy again",
                     /* instance= */ NULL);
    else if (is_rolling)
        fail_if_service_failed(p, e, s);
    else
        monitor_live_service(p, e, s);
}

/* Whether a migration other than the failed one runs, or with `or_lost`, may be running on a lost host. */
static bool is_migrating(const struct pass *p, bool or_lost)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct service *s = catalog_find_current(p->catalog, p->release->services[k].name);

        if (s && s->row.migrates_for && !bytes_equal(s->row.name, p->release->failed_service) &&
            (service_count_running(p->catalog, s) ||
             (or_lost && migration_lock_is_lost(p->catalog, p->cmd.turn->state, s))))
            return true;
    }
    return false;
}

static kith_time find_last_hold_us(const struct turn *t, struct bytes stack)
{
    return kith_time_max(restore_holds_last_held_us(t, stack),
                         stack_holds_last_stopped_us(t, stack));
}

static kith_time progress_deadline_us(const struct pass *p)
{
    kith_time since_us = watched_since_us(p), extra_us = 0;

    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);
        const struct service_spec *spec =
            s && decides_outcome(e) ? target_spec(p->catalog, s) : NULL;

        if (!spec)
            continue;
        kith_time monitor_us = spec->rollback_ms == UINT32_MAX ? 0 : spec->rollback_ms * KITH_MS;

        since_us = kith_time_max(since_us, s->healthy_changed_us);
        since_us = kith_time_max(since_us, data_upgrade_last_active_us(p->catalog, p->cmd.turn, s));
        extra_us =
            kith_time_max(extra_us, monitor_us + check_timing_delay_us(spec, /* uptime_us= */ 0));
    }
    since_us = kith_time_max(since_us, find_last_hold_us(p->cmd.turn, p->release->stack));
    return since_us + extra_us + RELEASE_PROGRESS_DEADLINE;
}

/* Prefers a service that does not merely wait for another one. */
static const struct release_service *find_pending(struct pass *p)
{
    const struct release_service *found = NULL;

    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);

        if (!is_pending(p, e))
            continue;
        found = e;
        if (decides_outcome(e) && s && service_has_spec(s) &&
            !start_order_find_unmet(p->catalog, target_spec(p->catalog, s)))
            break;
    }
    return found;
}

static bool awaits_standby(const struct pass *p)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);

        if (s && e->role == RELEASE_ROLE_MIGRATION &&
            migration_copies_check(p->catalog, p->cmd.turn, s) == MIGRATION_COPY_DUE)
            return true;
    }
    return false;
}

static void decide_outcome(struct pass *p)
{
    const struct release_row *r = p->release;

    for (uint32_t k = 0; k < r->services_n && r->stage < RELEASE_STAGE_FAILING; k++) {
        if (decides_outcome(&r->services[k]))
            check_service(p, &r->services[k]);
    }
    if (r->stage != RELEASE_STAGE_ROLLING)
        return;
    const struct release_service *pending = find_pending(p);

    if (!pending && awaits_standby(p))
        (void)is_due(p, p->cmd.turn->now_us + STANDBY_POLL);
    else if (!pending)
        end_release(p, RELEASE_STAGE_LIVE);
    else if (!is_migrating(p, /* or_lost= */ true) && !is_in_minority(p) &&
             !PLANTED(PLANT_NO_RELEASE_DEADLINE) && is_due(p, progress_deadline_us(p)))
        fail_release(p, pending, "has made no progress until the deadline", /* instance= */ NULL);
}

void release_watch_decide(struct control *c, struct turn *t, struct release_row *r)
{
    struct pass p = begin_pass(c, t, r);

    decide_outcome(&p);
    r->failure = (struct bytes){0}; /* it was in the memory of the pass */
    cmd_txn_deinit(&p.cmd);
}

/* ---- blocked services ---- */

static bool has_running_orphan(const struct pass *p)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_get(p->catalog, &e->id);

        if (s && e->role == RELEASE_ROLE_REMOVED && service_count_running(p->catalog, s))
            return true;
    }
    return false;
}

static kith_time choose_timeout_us(const struct pass *p, const struct assessment *a)
{
    if (a->root_blocker == BLOCKER_UNSCHEDULABLE && has_running_orphan(p))
        return KITH_NEVER; /* its capacity is about to be free */
    /* A first deploy reverts nothing, so an early verdict does a slow service no harm. */
    kith_time timeout_us = a->phase == PROGRESS_PHASE_BLOCKED && !p->release->fallback_order
                               ? ASSESSMENT_TIMEOUT
                               : a->timeout_us;

    /* If the dependency is in the release too, the failure should be its own. */
    if (a->blocker == BLOCKER_DEPENDENCY && timeout_us != KITH_NEVER)
        timeout_us += 2 * RELEASE_STALLS_POLL;
    return timeout_us;
}

/* A running migration may lock tables or take capacity, and a restore keeps services from starting. */
static void fail_if_stalled(struct pass *p)
{
    const struct release_row *r = p->release;
    const struct turn *t = p->cmd.turn;

    if (is_migrating(p, /* or_lost= */ true) || is_in_minority(p) ||
        PLANTED(PLANT_NO_RELEASE_DEADLINE) || find_last_hold_us(t, r->stack) >= t->now_us)
        return;
    for (uint32_t k = 0; k < r->services_n && r->stage == RELEASE_STAGE_ROLLING; k++) {
        const struct release_service *e = &r->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);

        if (!s || !decides_outcome(e) || service_row_status(p, e) != ROW_AS_RELEASED)
            continue;
        struct assessment a = assess_service(p, s);

        a.timeout_us = is_unrelated_outage(p, e, &a) ? KITH_NEVER : choose_timeout_us(p, &a);
        if (release_stalls_measure(&p->cmd.control->release_watch, &r->id, &s->id, &a, t->now_us) >=
            a.timeout_us)
            fail_for_blocker(p, e, &a);
        else if (a.timeout_us != KITH_NEVER)
            (void)is_due(p, t->now_us + RELEASE_STALLS_POLL);
    }
}

/* ---- the pass ---- */

static bool have_migrations_completed(struct pass *p)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];

        if (e->role == RELEASE_ROLE_MIGRATION && is_pending(p, e))
            return false;
    }
    return !is_migrating(p, /* or_lost= */ false);
}

/* A new service without a host may need the capacity of an orphan, so that one does not count. */
static bool is_successor_starting(struct pass *p)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);
        struct progress progress = {0};

        if (e->role != RELEASE_ROLE_DEPLOYED || !ulid_is_zero(&e->previous_version) ||
            !is_pending(p, e))
            continue;
        if (s)
            progress_compute(p->catalog, s, &progress);
        if (!progress.lost_count || !is_due(p, watched_since_us(p) + REPLICATION_TIME))
            return true;
    }
    return false;
}

/* Whether a service waits only for the data of this orphan, as a renamed database does before its migration. */
static bool is_in_the_way(const struct pass *p, const struct service_spec *orphan)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct release_service *e = &p->release->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);
        const struct service_spec *spec =
            s && ulid_equal(&s->row.spec, &e->version) ? target_spec(p->catalog, s) : NULL;

        if (spec && e->role == RELEASE_ROLE_DEPLOYED && release_service_is_changed(e) &&
            containers_write_same_data(&spec->container, &orphan->container) &&
            !start_order_find_unmet(p->catalog, spec))
            return true;
    }
    return false;
}

static bool is_orphan_due(struct pass *p, const struct service *s)
{
    const struct service_spec *spec = target_spec(p->catalog, s);

    if (spec && !s->row.migrates_for && is_in_the_way(p, spec))
        return true;
    return have_migrations_completed(p) &&
           !(spec && release_orphan_may_overlap(spec) && is_successor_starting(p));
}

static void advance_services(struct pass *p)
{
    const struct release_row *r = p->release;

    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct release_service *e = &r->services[k];
        const struct service *s = catalog_find_current(p->catalog, e->name);

        if (s && e->role == RELEASE_ROLE_SKIPPED && is_pending(p, e))
            release_skip_migration(&p->cmd, s, r->fallback_order);
        else if (s && e->role == RELEASE_ROLE_REMOVED && is_pending(p, e) && is_orphan_due(p, s))
            desired_state_remove(&p->cmd, s->id);
    }
}

/* Once the row of a migration's result is gone, the scheduler places it again, and its dependents would wait. */
static void skip_past_migrations(struct pass *p)
{
    for (uint32_t k = 0; k < p->release->services_n; k++) {
        const struct service *s = catalog_find_current(p->catalog, p->release->services[k].name);

        if (s && service_is_active(p->catalog, s) && start_order_is_past_migration(p->catalog, s))
            release_skip_migration(&p->cmd, s, s->row.migrates_for);
    }
}

static kith_time advance_release(struct control *c, struct turn *t, struct release_row *r)
{
    struct pass p = begin_pass(c, t, r);

    decide_outcome(&p);
    if (r->stage != RELEASE_STAGE_FAILING)
        monitor_unchanged_services(&p);
    if (p.monitors)
        c->release_watch.monitor_at_us = t->now_us + MONITOR_INTERVAL;
    if (r->stage == RELEASE_STAGE_ROLLING)
        fail_if_stalled(&p);
    if (r->stage == RELEASE_STAGE_ROLLING)
        advance_services(&p);
    else if (r->stage == RELEASE_STAGE_FAILED)
        release_revert_versions(&p.cmd, r);
    else if (r->stage == RELEASE_STAGE_FAILING && !is_migrating(&p, /* or_lost= */ false))
        release_revert(&p.cmd, r);
    if (r->stage != RELEASE_STAGE_FAILING && is_due(&p, watched_since_us(&p) + REPLICATION_TIME)) {
        release_members_reconcile(&p.cmd, r);
        repair_services(&p);
        skip_past_migrations(&p);
    }
    cmd_txn_deinit(&p.cmd);
    return p.deadline_us;
}

static bool is_standby(const struct state *state, const struct release_row *r, struct realm *ret,
                       struct arena *mem)
{
    for (uint32_t k = 0; k < r->services_n; k++) {
        if (realm_is_standby_service(state, r->services[k].name, ret, mem))
            return true;
    }
    return false;
}

static bool has_crash_loop(const struct catalog *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (assessment_find_crashing(c, s, BLOCKER_CRASH_LOOP))
            return true;
    }
    return false;
}

/* It needs no timer, because a crash loop keeps changing rows. */
static bool is_monitoring_due(struct release_watch *w, const struct catalog *c, kith_time now_us)
{
    if (!w->monitor_at_us || now_us < w->monitor_at_us)
        return false;
    w->monitor_at_us = now_us + MONITOR_INTERVAL;
    return has_crash_loop(c);
}

void release_watch_deinit(struct release_watch *w)
{
    mem_free(w->stalls);
}

kith_time release_watch_reconcile(struct control *c, struct turn *t)
{
    struct release_watch *w = &c->release_watch;
    const struct catalog *catalog = &c->context.catalog;

    /* Instances matter only to a release that is open or newly live. */
    if (!w->has_open && w->placement_version == catalog->placement_version &&
        t->now_us < w->deadline_us && !is_monitoring_due(w, catalog, t->now_us))
        return w->deadline_us;
    if (t->now_us < w->not_before_us)
        return w->not_before_us;
    *w = (struct release_watch){catalog->placement_version, .deadline_us = KITH_NEVER,
                                .stalls = w->stalls, .stalls_n = w->stalls_n};
    if (c->context.halting || !state_first(t->state, TABLE_ID_RELEASE, (struct bytes){0}))
        return KITH_NEVER;
    struct arena mem = {0};
    struct stack_names stacks = stack_list_owned(t->state, STACK_ITSELF, (struct bytes){0}, &mem);

    for (uint32_t k = 0; k < stacks.count; k++) {
        struct release_row *r = release_read_newest(t->state, stacks.items[k], &mem);
        struct realm realm;

        if (!r || !coordinator_is_self(catalog, &r->id))
            continue;
        if (is_standby(t->state, r, &realm, &mem)) {
            /* Another cluster changes the stack now. Releases that do not follow it would undo that. */
            if (!realm.row.interval_ms || !realm_has_stack(&realm.row, r->stack))
                releases_delete_all(&c->context, t, r->stack);
            continue;
        }
        w->deadline_us = kith_time_min(w->deadline_us, advance_release(c, t, r));
        w->has_open |= release_is_open(r);
    }
    release_stalls_prune(w, t->now_us);
    w->not_before_us = t->now_us + PASS_INTERVAL;
    arena_deinit(&mem);
    return w->deadline_us;
}
