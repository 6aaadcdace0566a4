#include "core/control/stacks/start_order.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/versions.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/serving.h"
#include "lib/base/plant.h"

static bool is_current(const struct instance *i, const struct instance_row *row,
                       const struct ulid *spec_id)
{
    return ulid_equal(&row->spec, spec_id) && row->restart_stamp == i->service->row.restart_stamp;
}

struct dependency_state {
    bool started, healthy, failed;
};

static struct dependency_state get_dependency_state(const struct catalog *c,
                                                    const struct service *s)
{
    struct dependency_state state = {0};
    struct arena mem = {0};
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        const struct instance_row *row = instance_decode(i, &mem);

        if (!is_current(i, row, &s->row.spec))
            continue;
        state.started |= i->done || (instance_is_running(c, i) && row->pid);
        state.healthy |= instance_is_healthy(c, i);
        state.failed |= (i->done && !i->succeeded) || i->state == INSTANCE_STATE_FAILED ||
                        i->state == INSTANCE_STATE_UNHEALTHY;
    }
    arena_deinit(&mem);
    return state;
}

bool start_order_has_completed(const struct catalog *c, const struct service *s)
{
    struct ulid applied = service_applied_version(s);

    if (!ulid_equal(&applied, &s->row.spec)) /* rolled back: the applied version did not complete */
        return false;
    return s->is_job ? service_has_succeeded(s)
                     : service_count_done(s, /* succeeded= */ true) >= service_desired_count(c, s);
}

bool start_order_is_finished_task(const struct catalog *c, const struct service *s)
{
    return service_desired_count(c, s) && start_order_has_completed(c, s);
}

static bool is_leaving_pool(const struct catalog *c, const struct volume *v)
{
    if (!volume_is_pooled(v) || v->conversion_failed)
        return false;
    struct arena mem = {0};
    struct volume_group group = volumes_group(c, v->name, &mem);
    struct copies_spec policy = serving_pool_policy(c, &group);
    bool is_leaving = !copy_policy_needs_pool(&policy);

    arena_deinit(&mem);
    return is_leaving;
}

/* Whether the copy sets of the volume's group are about to become one. */
static bool is_merging(const struct catalog *c, const struct volume *v)
{
    struct arena mem = {0};
    struct volume_group group = volumes_group(c, v->name, &mem);
    bool has_other_set = false, has_failed = false;

    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *other = volumes_find(&c->volumes, group.names[k]);

        has_other_set |= other && ulid_equal(&other->home, &v->home) && volume_is_pooled(other) &&
                         !copy_set_has(v, other);
        has_failed |= other && other->conversion_failed;
    }
    arena_deinit(&mem);
    return has_other_set && !has_failed;
}

bool start_order_awaits_conversion(const struct catalog *c, const struct service_spec *spec)
{
    VOLUME_USES_FOREACH (m, &c->volumes, spec) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (v &&
            (v->state == VOLUME_STATE_CONVERTING || v->state == VOLUME_STATE_SWITCHING ||
             volume_awaits_pool(c, spec, v) ||
             (spec->copies ? spec->copies->together && is_merging(c, v) : is_leaving_pool(c, v))))
            return true;
    }
    return false;
}

/* Whether the row of an instance shows that it has run. `version` NULL: any, since the last restart command. */
static bool has_started(const struct service *s, const struct ulid *version)
{
    struct arena mem = {0};
    const struct instance *i;
    bool started = false;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (started || (version && !ulid_equal(instance_spec(i), version)))
            continue;
        const struct instance_row *row = instance_decode(i, &mem);

        started = row->started_ms && !row->waiting_for_n &&
                  (version || row->restart_stamp == s->row.restart_stamp);
    }
    arena_deinit(&mem);
    return started;
}

/* Whether the release of the migration, or a newer one, is about to replace or remove a version it has never seen. */
static bool has_lost_to(const struct catalog *c, const struct service *s,
                        const struct service *migration, struct arena *mem)
{
    struct ulid applied = service_applied_version(s);

    if (s->has_verdict || !ulid_equal(&applied, &s->row.spec))
        return false;
    const struct release_row *r = release_read_newest(c->state, target_spec(c, s)->stack.name, mem);
    const struct release_service *e = release_find_service(r, s->row.name);

    return r && r->order >= migration->row.migrates_for && r->stage == RELEASE_STAGE_ROLLING &&
           (!e || (e->role != RELEASE_ROLE_UNTOUCHED && !ulid_equal(&e->version, &applied) &&
                   !ulid_equal(&e->previous_version, &applied)));
}

/* Whether the service's version has arrived after the revert of `failed`, from a deploy that never went live. */
static bool was_missed_by_revert(const struct catalog *c, const struct service *s,
                                 const struct release_row *failed, uint64_t awaited_release,
                                 struct arena *mem)
{
    const struct release_service *e = release_find_service(failed, s->row.name);

    if (!e || failed->stage != RELEASE_STAGE_FAILED || !failed->fallback ||
        ulid_equal(&e->previous_version, &s->row.spec))
        return false;
    struct releases all = releases_read(c->state, failed->stack, mem);

    for (const struct release_row *r = all.items; r < all.items + all.count; r++) {
        e = release_find_service(r, s->row.name);
        if (r->stage == RELEASE_STAGE_LIVE &&
            (r->order == awaited_release || (e && ulid_equal(&e->version, &s->row.spec))))
            return false;
    }
    return true;
}

/* Whether an automatic rollback has selected a version of an unfinished release, which has never run. That happens
 * after concurrent deploys, and lasts until the newest release has reverted that version too. */
static bool is_untried_fallback(const struct catalog *c, const struct service *s,
                                uint64_t awaited_release, struct arena *mem)
{
    struct ulid applied = service_applied_version(s);

    if (s->has_verdict || ulid_equal(&applied, &s->row.spec) || has_started(s, &s->row.spec))
        return false;
    struct bytes stack = target_spec(c, s)->stack.name;
    const struct release_row *newest = release_read_newest(c->state, stack, mem);
    const struct release_row *live = release_read_live(c->state, stack, mem);

    return live &&
           (release_is_open(newest) ? awaited_release > live->order
                                    : was_missed_by_revert(c, s, newest, awaited_release, mem));
}

/* Rows arrive in any order, so a version may be here before the migration that was deployed with it. After
 * concurrent deploys, that migration may never arrive. */
static bool needs_other_migration(const struct catalog *c, const struct service_spec *spec,
                                  const struct service *migration)
{
    const struct service *s = catalog_find(c, spec->name);
    struct arena mem = {0};
    struct spec_row row;
    struct wire_error err;
    bool needs =
        s && service_has_spec(s) &&
        !spec_row_decode(&row, content_value(s->contents[1]), &mem, &err) && row.awaited_release &&
        row.awaited_release != migration->row.migrates_for &&
        (row.awaited_release > migration->row.migrates_for || has_lost_to(c, s, migration, &mem) ||
         is_untried_fallback(c, s, row.awaited_release, &mem));

    arena_deinit(&mem);
    return needs;
}

/* A rollback skips the migration for its own services. That does not cover those of a release that it supersedes,
 * which may still be desired here because rows arrive in any order. */
static bool is_covered_by_skip(const struct catalog *c, const struct service_spec *spec,
                               const struct service *migration)
{
    struct arena mem = {0};
    const struct release_row *r = release_read_newest(c->state, spec->stack.name, &mem);
    const struct release_service *e = release_find_service(r, spec->name);
    bool is_superseded = r && release_is_open(r) && r->order < migration->row.migrates_for;
    bool is_removed =
        r && e && r->stage == RELEASE_STAGE_ROLLING && e->role == RELEASE_ROLE_REMOVED;

    arena_deinit(&mem);
    return !is_superseded && !is_removed &&
           !release_is_stray(c, c->state, catalog_find(c, spec->name));
}

static bool is_satisfied(const struct catalog *c, const struct service_spec *spec,
                         const struct start_dependency *d)
{
    const struct service *s = catalog_find(c, d->service);

    if (s && s->row.migrates_for && d->condition == START_CONDITION_COMPLETED && !d->optional &&
        needs_other_migration(c, spec, s))
        return false;
    if (s && s->row.skipped)
        return d->optional || is_covered_by_skip(c, spec, s);
    if (!s || !service_is_active(c, s))
        return d->optional;
    if (!s->is_job && !service_desired_count(c, s))
        return true;
    struct dependency_state state = get_dependency_state(c, s);

    if (d->optional && state.failed)
        return true;
    if (d->condition == START_CONDITION_COMPLETED)
        return start_order_has_completed(c, s) ||
               (PLANTED(PLANT_START_BEFORE_MIGRATION) && state.started);
    bool is_up = d->condition == START_CONDITION_HEALTHY ? state.healthy : state.started;

    return s->is_job || (is_up && !start_order_awaits_conversion(c, target_spec(c, s)));
}

const struct start_dependency *start_order_find_unmet(const struct catalog *c,
                                                      const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        if (!is_satisfied(c, spec, &spec->depends_on[k]))
            return &spec->depends_on[k];
    }
    return NULL;
}

const struct start_dependency *start_order_find_unmet_at_boot(const struct catalog *c,
                                                              const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        const struct start_dependency *d = &spec->depends_on[k];

        if (d->condition != START_CONDITION_COMPLETED && !is_satisfied(c, spec, d))
            return d;
    }
    return NULL;
}

struct visited_service {
    const struct service *service;
    struct visited_service *next;
};

static void visit_once(struct visited_service *list, const struct service *s, struct arena *mem)
{
    while (list->service != s && list->next)
        list = list->next;
    if (list->service == s)
        return;
    list->next = arena_alloc(mem, sizeof(*list));
    list->next->service = s;
}

bool start_order_awaits_migration(const struct catalog *c, const struct service *s)
{
    struct visited_service first = {.service = s};
    struct arena mem = {0};
    bool awaits = false;

    for (const struct visited_service *at = &first; at && !awaits; at = at->next) {
        const struct service_spec *spec = target_spec(c, at->service);

        for (uint32_t k = 0; spec && k < spec->depends_on_n && !awaits; k++) {
            const struct start_dependency *d = &spec->depends_on[k];
            const struct service *other = catalog_find(c, d->service);

            if (is_satisfied(c, spec, d))
                continue;
            awaits = d->condition == START_CONDITION_COMPLETED;
            if (other && !other->has_verdict &&
                !start_order_has_begun(c, other, &other->row.spec, /* self= */ NULL))
                visit_once(&first, other, &mem);
        }
    }
    arena_deinit(&mem);
    return awaits;
}

/* Rows of instances expire, so verdicts count too. The first version gets none. */
struct ulid start_order_find_last_run(const struct state *state, const struct service *s,
                                      struct ulid version)
{
    struct ulid previous;
    struct version_row verdict;
    struct arena mem = {0};

    while (!has_started(s, &version) &&
           !version_read_verdict(state, &s->id, &version, &verdict, &mem) &&
           version_find_previous(state, &s->id, &version, &previous))
        version = previous;
    arena_deinit(&mem);
    return version;
}

/* An automatic rollback selects the version that was written before, which may be from a deploy that never had its
 * migration. The release corrects that, once its coordinator has seen the rollback. */
static bool awaits_revert(const struct state *state, const struct service *s, struct bytes stack)
{
    struct ulid applied = service_applied_version(s);

    if (!s->migration_refs_n || ulid_equal(&applied, &s->row.spec))
        return false;
    struct arena mem = {0};
    const struct release_row *r = release_read_newest(state, stack, &mem);
    const struct release_service *e = release_find_service(r, s->row.name);
    bool awaits = e && r->stage == RELEASE_STAGE_ROLLING && ulid_equal(&e->version, &applied);

    arena_deinit(&mem);
    return awaits;
}

struct ulid start_order_choose_version(const struct catalog *c, const struct state *state,
                                       const struct service *s)
{
    const struct service_spec *spec = target_spec(c, s);
    struct ulid previous;

    if (!spec || s->is_job || s->has_verdict || !spec->depends_on_n ||
        !version_find_previous(state, &s->id, &s->row.spec, &previous) ||
        (!start_order_find_unmet(c, spec) && !awaits_revert(state, s, spec->stack.name)) ||
        name_refs_is_migration(c, s))
        return s->row.spec;
    /* A service that was stopped for the deploy stays down. The baseline is 1 + the slots that were healthy then. */
    bool was_running = s->row.healthy_baseline > 1 || has_started(s, /* version= */ NULL);

    return was_running ? start_order_find_last_run(state, s, s->row.spec) : s->row.spec;
}

int64_t start_order_takeover_ms(const struct catalog *c, const struct service *s)
{
    struct arena mem = {0};
    struct realm realm;
    bool in_realm = realm_rows_find_service(c->state, s->row.name, &realm, &mem);

    arena_deinit(&mem);
    return in_realm ? realm.row.activated_ms : 0;
}

bool start_order_has_begun(const struct catalog *c, const struct service *s,
                           const struct ulid *spec_id, const struct ulid *self)
{
    struct arena mem = {0};
    const struct instance *i;
    int64_t since_ms = start_order_takeover_ms(c, s);
    bool begun = false;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (begun || (self && ulid_equal(instance_id(i), self)))
            continue;
        const struct instance_row *row = instance_decode(i, &mem);

        begun = row->started_ms > since_ms && !row->waiting_for_n && is_current(i, row, spec_id);
    }
    arena_deinit(&mem);
    return begun;
}

const struct instance *start_order_running_migration(const struct catalog *c,
                                                     const struct service *s,
                                                     const struct slot *slot)
{
    const struct instance *i;

    if (!name_refs_is_migration(c, s))
        return NULL;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(c, i) && (!slot || instance_is_in_slot(i, slot)))
            return i;
    }
    return NULL;
}

bool start_order_is_lost_migration(const struct catalog *c, const struct instance *i)
{
    if (!i || node_is_alive(c, instance_node(i)) || !name_refs_is_migration(c, i->service) ||
        !instance_state_has_process((enum instance_state)i->state))
        return false;
    const struct member *host = members_get(c->members, instance_node(i));
    struct arena mem = {0};
    bool forced = instance_decode(i, &mem)->restart_stamp != i->service->row.restart_stamp;

    arena_deinit(&mem);
    return !forced && host && host->row && !host->forgotten && host->state != MEMBER_STATE_LEFT;
}

bool start_order_is_past_migration(const struct catalog *c, const struct service *s)
{
    if (!s || !s->row.migrates_for || !service_has_spec(s))
        return false;
    struct arena mem = {0};
    struct bytes stack = target_spec(c, s)->stack.name;
    const struct release_row *r = release_read_newest(c->state, stack, &mem);
    bool is_past = r && !release_is_open(r) && r->order >= s->row.migrates_for &&
                   (r->stage == RELEASE_STAGE_LIVE || release_is_withdrawn(r)) &&
                   release_read(c->state, stack, &s->row.command, &mem) &&
                   start_order_takeover_ms(c, s) < r->ended_ms;

    arena_deinit(&mem);
    return is_past;
}

bool start_order_is_migrating(const struct catalog *c, struct bytes stack)
{
    for (const struct name_ref *ref = name_refs_first_any_migration(c); ref && stack.len;
         ref = name_refs_next_any(ref)) {
        if (start_order_running_migration(c, catalog_find(c, ref->name), /* slot= */ NULL) &&
            bytes_equal(target_spec(c, ref->service)->stack.name, stack))
            return true;
    }
    return false;
}

const char *start_order_goal_text(enum start_condition condition)
{
    return condition == START_CONDITION_HEALTHY     ? "to become healthy"
           : condition == START_CONDITION_COMPLETED ? "to complete"
                                                    : "to start";
}
