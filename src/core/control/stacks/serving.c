#include "core/control/stacks/serving.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/ingress_claims.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/services/references.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/ingress_names.h"
#include "lib/base/plant.h"

/* A release row lists all services of its stack, so one pass decodes it once for all of them. */
struct stack_releases {
    struct bytes stack;
    const struct release_row *newest, *live; /* may be NULL */
    struct stack_releases *next;
};

struct pass {
    struct catalog *catalog;
    struct stack_releases *stacks;
    struct arena mem, service_mem;
};

static const struct stack_releases *read_stack(struct pass *p, struct bytes stack)
{
    const struct state *state = p->catalog->state;
    struct stack_releases *all = p->stacks;

    while (all && !bytes_equal(all->stack, stack))
        all = all->next;
    if (all)
        return all;
    all = arena_alloc(&p->mem, sizeof(*all));
    *all = (struct stack_releases){.stack = arena_bytes(&p->mem, stack),
                                   .newest = release_read_newest(state, stack, &p->mem),
                                   .next = p->stacks};
    all->live = all->newest && all->newest->stage != RELEASE_STAGE_LIVE
                    ? release_read_live(state, stack, &p->mem)
                    : all->newest;
    p->stacks = all;
    return all;
}

struct decision {
    struct pass *pass;
    const struct catalog *catalog;
    const struct service *service;
    const struct service_spec *target;
    const struct release_row *live; /* may be NULL */
    bool is_pending;                /* the target is from a later release than that */
    bool may_wait;                  /* the target has depends_on, and has not started */
    struct arena *mem;
};

static const struct release_row *newest_release(const struct decision *d)
{
    return read_stack(d->pass, d->target->stack.name)->newest;
}

/* Like release_read(). */
static const struct release_row *find_release(const struct decision *d, const struct ulid *command)
{
    const struct stack_releases *all = read_stack(d->pass, d->target->stack.name);

    if (all->newest && ulid_equal(&all->newest->id, command))
        return all->newest;
    if (all->live && ulid_equal(&all->live->id, command))
        return all->live;
    return release_read(d->catalog->state, all->stack, command, d->mem);
}

static bool has_target(const struct release_row *r, const struct service *s)
{
    const struct release_service *e = release_find_service(r, s->row.name);

    return e && e->role == RELEASE_ROLE_DEPLOYED && ulid_equal(&e->version, &s->row.spec);
}

/* This does not need the row of the version's own release, which may arrive later. */
static bool awaits_release(const struct decision *d, const struct ulid *version)
{
    const struct spec_row *row = version_read(d->catalog->state, &d->service->id, version, d->mem);

    return row && row->awaited_release > d->live->order;
}

/* The service's entry in the newest release, if that has the version, or is open and older than the version. */
static const struct release_service *find_entry_of(const struct decision *d,
                                                   const struct ulid *version)
{
    const struct state *state = d->catalog->state;
    const struct release_row *r = newest_release(d);
    const struct release_service *e = release_find_service(r, d->service->row.name);
    struct ulid key[2] = {d->service->id, *version};
    struct row row;

    if (!e || ulid_equal(&e->version, version))
        return e;
    return release_is_open(r) &&
                   state_get_into(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &row) &&
                   row.version.minor > r->hlc
               ? e
               : NULL;
}

/* A version that another command writes on top of a pending one is pending too. */
static bool is_pending(const struct decision *d, const struct ulid *version)
{
    if (!d->live)
        return false;
    if (awaits_release(d, version))
        return true;
    const struct release_service *e = find_entry_of(d, version);

    return e && !ulid_equal(&e->version, version) && awaits_release(d, &e->version);
}

static bool follows_releases(const struct decision *d)
{
    return d->target->stack.name.len &&
           members_feature_level(d->catalog->members) >= FEATURE_SERVING;
}

static struct decision begin_decision(struct pass *p, const struct service *s)
{
    const struct catalog *c = p->catalog;
    struct decision d = {p, c, s, target_spec(c, s), .mem = &p->service_mem};

    if (s->has_verdict)
        return d;
    if (follows_releases(&d))
        d.live = read_stack(p, d.target->stack.name)->live;
    d.is_pending = is_pending(&d, &s->row.spec);
    d.may_wait =
        d.target->depends_on_n && !start_order_has_begun(c, s, &s->row.spec, /* self= */ NULL);
    return d;
}

/* What the newest release has recorded about the service before its target; NULL if that is unknown. */
static const struct release_service *find_release_entry(const struct decision *d)
{
    const struct release_service *e = find_entry_of(d, &d->service->row.spec);

    return e && !ulid_is_zero(&e->previous_version) ? e : NULL;
}

/* ---- the startable version ---- */

static bool is_recurring_job(const struct service_spec *spec)
{
    return spec->job.kind != JOB_KIND_NONE && spec->job.kind != JOB_KIND_ONCE;
}

/* A job, or a service that scales to zero, may have no instance that shows which version is in use. */
static bool find_on_demand_version(const struct decision *d, struct ulid *ret)
{
    const struct state *state = d->catalog->state;
    const struct service *s = d->service;
    struct ulid version = s->row.spec, previous;

    while (is_pending(d, &version) &&
           !start_order_has_begun(d->catalog, s, &version, /* self= */ NULL)) {
        if (!version_find_previous(state, &s->id, &version, &previous))
            return false;
        version = previous;
    }
    const struct service_spec *spec = version_spec(state, &s->id, &version, d->mem);

    if (!spec || !(s->is_job ? is_recurring_job(spec) : spec->scale.max && !spec->scale.min))
        return false;
    const struct release_service *e = find_release_entry(d);

    *ret = version;
    return !e || !e->was_stopped;
}

static struct ulid choose_startable(const struct decision *d, bool awaits_migration)
{
    struct ulid version;

    if (!d->may_wait || (d->target->scale.max &&
                         has_target(read_stack(d->pass, d->target->stack.name)->live, d->service)))
        return d->service->row.spec;
    if (awaits_migration && d->is_pending && find_on_demand_version(d, &version))
        return version;
    return start_order_choose_version(d->catalog, d->catalog->state, d->service);
}

static uint32_t count_running_slots(const struct catalog *c, const struct service *s)
{
    const struct instance *i;
    uint32_t count = 0;

    INSTANCES_FOREACH (i, service_instances(s))
        count +=
            instance_is_placed(c, i) && instance_state_has_process((enum instance_state)i->state);
    return count;
}

/* A count that the pending release has set waits with it. One from `kith scale` or the autoscaler does not. */
static struct service_count choose_held_count(const struct decision *d,
                                              const struct service_spec *startable)
{
    const struct state *state = d->catalog->state;
    const struct service *s = d->service;
    struct count_row count;
    struct wire_error err;
    struct row row;

    if (!d->is_pending || !state_get_into(state, TABLE_ID_COUNT, ulid_bytes(&s->id), &row) ||
        count_row_decode(&count, row.value, d->mem, &err))
        return s->count;
    const struct release_row *author = find_release(d, &count.command);
    struct ulid deploy = version_command(state, &s->id, &s->row.spec);

    if (author ? !release_is_open(author) : !ulid_equal(&count.command, &deploy))
        return s->count;
    const struct release_service *e = find_release_entry(d);
    uint32_t held = e ? e->previous_count : startable->count;

    /* Hosts of release 0.4.0 have started the additional replicas, and their upgrade must not stop those. */
    if (s->count.count > held && !s->count.every_host &&
        count_running_slots(d->catalog, s) == s->count.count)
        held = s->count.count;
    return (struct service_count){held, startable->every_host};
}

/* ---- routes and ports that move to another service ---- */

static bool has_route(const struct service_spec *spec, struct ingress_route route,
                      struct arena *mem)
{
    for (uint32_t k = 0; k < ingress_names_count(&spec->mesh); k++) {
        if (ingress_route_equal(ingress_route_of(spec, k, mem), route))
            return true;
    }
    return false;
}

static bool has_port(const struct service_spec *spec, const struct published_port *port)
{
    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        const struct published_port *own = &spec->network.publish[k];

        if (own->port == port->port && own->protocol == port->protocol)
            return true;
    }
    return false;
}

/* Whether the target drops a route or a port of `previous` that `receiver` has. NULL stands for any receiver. */
static bool hands_over(const struct decision *d, const struct service_spec *previous,
                       const struct service_spec *receiver)
{
    for (uint32_t k = 0; k < ingress_names_count(&previous->mesh); k++) {
        struct ingress_route route = ingress_route_of(previous, k, d->mem);

        if (!has_route(d->target, route, d->mem) &&
            (!receiver || has_route(receiver, route, d->mem)))
            return true;
    }
    for (uint32_t k = 0; k < previous->network.publish_n; k++) {
        const struct published_port *port = &previous->network.publish[k];

        if (port->port && !has_port(d->target, port) && (!receiver || has_port(receiver, port)))
            return true;
    }
    return false;
}

static bool has_receiver(const struct decision *d, const struct release_row *r,
                         const struct service_spec *previous)
{
    for (const struct release_service *e = r->services; e < r->services + r->services_n; e++) {
        if (e->role == RELEASE_ROLE_DEPLOYED && release_service_is_changed(e) &&
            hands_over(d, previous, version_spec(d->catalog->state, &e->id, &e->version, d->mem)))
            return true;
    }
    return false;
}

/* A target that needs no restart would drop a route or a port before the service that takes it over can answer. The
 * requests would fail, or reach the same process through a wider route without a password. So the previous version
 * serves until the release is live. The instances do adopt the target, because the receiver may depend on them. */
static struct ulid choose_during_handover(const struct decision *d)
{
    const struct state *state = d->catalog->state;
    const struct service *s = d->service;
    const struct release_row *r = follows_releases(d) ? newest_release(d) : NULL;
    const struct spec_row *row = r ? version_read(state, &s->id, &s->row.spec, d->mem) : NULL;

    if (!row)
        return s->row.spec;
    const struct release_service *e = release_find_service(r, s->row.name);
    bool awaits_release_row = row->awaited_release > r->order;
    struct ulid version = {0};

    if (awaits_release_row)
        (void)version_find_previous(state, &s->id, &s->row.spec, &version);
    else if (e && ulid_equal(&e->version, &s->row.spec) &&
             (r->stage == RELEASE_STAGE_ROLLING || release_is_withdrawn(r)))
        version = e->previous_version;
    const struct service_spec *previous = version_spec(state, &s->id, &version, d->mem);

    return previous && spec_same_process(previous, d->target) &&
                   hands_over(d, previous, /* receiver= */ NULL) &&
                   (awaits_release_row || has_receiver(d, r, previous))
               ? version
               : s->row.spec;
}

static bool gives_up_any(const struct decision *d, const struct release_service *e)
{
    const struct state *state = d->catalog->state;
    const struct service_spec *previous = version_spec(state, &e->id, &e->previous_version, d->mem);
    struct decision other = {.target = version_spec(state, &e->id, &e->version, d->mem),
                             .mem = d->mem};

    return previous && other.target && hands_over(&other, previous, /* receiver= */ NULL);
}

/* Whether the service, or one that it refers to at any depth, gives up a route or a port itself. Waiting for it could
 * then close a cycle. `seen` has an item for each service of the release. */
static bool may_await_handover(const struct decision *d, const struct release_row *r,
                               const struct release_service *e, bool *seen)
{
    if (!e || seen[e - r->services])
        return false;
    seen[e - r->services] = true;
    if (release_service_is_changed(e) && gives_up_any(d, e))
        return true;
    const struct service_spec *spec = version_spec(d->catalog->state, &e->id, &e->version, d->mem);
    struct reference ref;

    for (uint32_t at = 0; spec && references_next(spec, &at, &ref);) {
        if (may_await_handover(d, r, release_find_service(r, ref.name), seen))
            return true;
    }
    return false;
}

static bool may_run_together(const struct service_spec *a, const struct service_spec *b)
{
    for (uint32_t k = 0; k < b->network.publish_n; k++) {
        if (b->network.publish[k].local && has_port(a, &b->network.publish[k]))
            return false;
    }
    return (a->network.mode != NETWORK_MODE_HOST || b->network.mode != NETWORK_MODE_HOST) &&
           !containers_write_same_data(&a->container, &b->container);
}

/* Whether the release is still bringing up this service. Its rows may be on their way. */
static bool is_starting(const struct decision *d, const struct release_service *e)
{
    const struct catalog *c = d->catalog;
    const struct service *s = catalog_find_current(c, e->name);

    if (!s || !service_has_spec(s))
        return true;
    struct ulid applied = service_applied_version(s);

    if (!ulid_equal(&s->row.spec, &e->version))
        return ulid_equal(&applied, &e->version) || ulid_equal(&s->row.spec, &e->previous_version);
    if (!service_is_active(c, s) || !e->count)
        return false;
    return transition_list_versions(c, s, &s->row.spec, target_spec(c, s), d->mem).items->health !=
               VERSION_HEALTHY ||
           (!start_order_has_begun(c, s, &s->row.spec, /* self= */ NULL) &&
            start_order_awaits_migration(c, s));
}

static bool awaits_receiver(const struct decision *d, const struct release_row *r,
                            const struct service_spec *previous)
{
    for (const struct release_service *e = r->services; e < r->services + r->services_n; e++) {
        if (e->role != RELEASE_ROLE_DEPLOYED || !release_service_is_changed(e))
            continue;
        const struct service_spec *next =
            version_spec(d->catalog->state, &e->id, &e->version, d->mem);

        if (hands_over(d, previous, next) && (!next || may_run_together(previous, next)) &&
            (release_is_withdrawn(r) || is_starting(d, e)) &&
            !may_await_handover(d, r, e, arena_array(d->mem, r->services_n, sizeof(bool))))
            return true;
    }
    return false;
}

/* A new process cannot serve a route or a port that its version has given up. So the service keeps the version that
 * runs, until the receiver is healthy. Returns false if it need not wait. */
static bool find_version_before_handover(const struct decision *d, struct ulid *ret)
{
    const struct state *state = d->catalog->state;
    const struct service *s = d->service;

    if (!d->is_pending || s->is_job)
        return false;
    *ret = start_order_find_last_run(state, s, s->row.spec);
    const struct service_spec *previous =
        ulid_equal(ret, &s->row.spec) ? NULL : version_spec(state, &s->id, ret, d->mem);

    if (!previous || spec_same_process(previous, d->target) ||
        !hands_over(d, previous, /* receiver= */ NULL))
        return false;
    const struct release_row *r = newest_release(d);
    const struct release_service *e = release_find_service(r, s->row.name);
    const struct spec_row *row = version_read(state, &s->id, &s->row.spec, d->mem);

    if (!r || !row || row->awaited_release > r->order) /* the release's row is on its way */
        return true;
    return e && ulid_equal(&e->version, &s->row.spec) && !e->was_stopped &&
           (r->stage == RELEASE_STAGE_ROLLING || (release_is_withdrawn(r) && r->fallback)) &&
           awaits_receiver(d, r, previous);
}

/* ---- the serving version ---- */

/* Among equally healthy versions the startable one wins, and then the newest. */
static const struct running_version *choose_serving(struct running_versions all)
{
    const struct running_version *best = all.items;

    for (const struct running_version *v = all.items + 1; v < all.items + all.count; v++) {
        if (v->health > best->health ||
            (v->health == best->health && best != all.items && ulid_compare(&v->id, &best->id) > 0))
            best = v;
    }
    return best;
}

/* Falls back to the target if the version's row is unavailable. */
static struct version_ref resolve_version(const struct decision *d, struct ulid version)
{
    const struct service *s = d->service;
    struct ulid key[2] = {s->id, version};
    struct row row;

    if (!ulid_equal(&version, &s->row.spec) &&
        state_get_into(d->catalog->state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &row) &&
        spec_cache_decode(content_of(&row), d->mem))
        return (struct version_ref){version, content_of(&row)};
    return (struct version_ref){s->row.spec, s->contents[1]};
}

static bool is_in_live_release(const struct decision *d)
{
    const struct release_service *e = release_find_service(d->live, d->service->row.name);

    return e && e->role != RELEASE_ROLE_REMOVED;
}

/* A failed release stops the services that it has added. They remain as orphans, even beyond its row. */
static bool was_withdrawn(const struct decision *d)
{
    const struct state *state = d->catalog->state;
    const struct service *s = d->service;

    if (s->row.desired != DESIRED_STOPPED || !d->target->stack.name.len || s->replicated ||
        s->row.migrates_for)
        return false;
    const struct release_row *r = find_release(d, &s->row.command);
    const struct release_service *e = release_find_service(r, s->row.name);
    struct ulid author = version_command(state, &s->id, &s->row.spec);

    if (!r)
        return ulid_equal(&author, &s->row.command);
    return !e || (release_is_withdrawn(r) && ulid_is_zero(&e->previous_version));
}

/* Returns false if the target serves. */
static bool decide_transition(const struct decision *d, struct transition *ret)
{
    const struct service *s = d->service;
    bool awaits_migration = d->may_wait && !name_refs_is_migration(d->catalog, s) &&
                            start_order_awaits_migration(d->catalog, s);
    struct ulid kept;
    bool awaits_handover = find_version_before_handover(d, &kept);

    *ret =
        (struct transition){.startable = resolve_version(
                                d, awaits_handover ? kept : choose_startable(d, awaits_migration))};
    bool waits = !ulid_equal(&ret->startable.id, &s->row.spec);
    const struct service_spec *startable =
        waits ? spec_cache_decode(ret->startable.content, d->mem) : d->target;
    const struct running_version *serving = choose_serving(
        transition_list_versions(d->catalog, s, &ret->startable.id, startable, d->mem));
    struct ulid version =
        ulid_equal(&serving->id, &s->row.spec) ? choose_during_handover(d) : serving->id;

    ret->serving = resolve_version(d, PLANTED(PLANT_TARGET_SERVES) ? s->row.spec : version);
    ret->is_new = serving->health == VERSION_DOWN &&
                  ((d->is_pending && !waits && !is_in_live_release(d)) || was_withdrawn(d));
    ret->held = (awaits_migration || awaits_handover) &&
                (waits ? d->is_pending || !spec_same_process(startable, d->target) : ret->is_new);
    if (ret->held)
        ret->count = waits ? choose_held_count(d, startable) : s->count;
    return waits || ret->is_new || !ulid_equal(&ret->serving.id, &s->row.spec);
}

static bool has_other_version(const struct service *s)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!i->done && !ulid_equal(instance_spec(i), &s->row.spec))
            return true;
    }
    return false;
}

static bool advance_service(struct pass *p, struct service *s)
{
    struct catalog *c = p->catalog;
    bool changed = false, keeps_polling = false;

    if (service_has_spec(s)) {
        struct decision d = begin_decision(p, s);
        struct transition next;

        changed = catalog_set_transition(c, s, decide_transition(&d, &next) ? &next : NULL);
        /* No row of this service shows when its dependencies are met, or when a receiver is healthy. */
        keeps_polling = (d.may_wait || service_is_held(s)) && service_is_active(c, s) &&
                        (s->transition || d.is_pending || service_desired_count(c, s));
    }
    s->unsettled = keeps_polling || s->transition || has_other_version(s);
    s->advance_due = false;
    if (!keeps_polling)
        catalog_dequeue_advance(c, s);
    return changed;
}

bool serving_advance(struct catalog *c, bool poll)
{
    struct pass p = {.catalog = c};
    bool changed = false;

    for (struct service *s = catalog_next_to_advance(c, &(struct ulid){0}); s;
         s = catalog_next_to_advance(c, &s->id)) {
        if (poll || s->advance_due)
            changed |= advance_service(&p, s);
        arena_reset(&p.service_mem);
    }
    arena_deinit(&p.service_mem);
    arena_deinit(&p.mem);
    return changed;
}

bool serving_is_released(const struct catalog *c, const struct service *s)
{
    if (!service_has_spec(s))
        return false;
    struct arena mem = {0};
    bool is_released =
        has_target(release_read_live(c->state, target_spec(c, s)->stack.name, &mem), s);

    arena_deinit(&mem);
    return is_released;
}

/* ---- retention ---- */

/* Whether a live release from `order` on has deployed the service. A partial deploy only lists the others. */
static bool was_deployed_since(const struct state *state, const struct service *s,
                               const struct release_row *live, uint64_t order, struct arena *mem)
{
    struct releases all =
        order <= live->order ? releases_read(state, live->stack, mem) : (struct releases){0};

    for (uint32_t k = 0; k < all.count && all.items[k].order >= order; k++) {
        const struct release_service *e = release_find_service(&all.items[k], s->row.name);

        if (e && e->role != RELEASE_ROLE_UNTOUCHED && all.items[k].stage == RELEASE_STAGE_LIVE)
            return true;
    }
    return false;
}

/* Finds the last version up to *version that a release has written. Returns whether no live release has settled it. */
static bool find_unproven_version(const struct state *state, const struct service *s,
                                  const struct release_row *live, struct ulid *version,
                                  struct arena *mem)
{
    const struct spec_row *row;

    while ((row = version_read(state, &s->id, version, mem))) {
        const struct release_row *author = release_read(state, live->stack, &row->command, mem);

        if (author)
            return author->stage != RELEASE_STAGE_LIVE &&
                   !was_deployed_since(state, s, live, author->order, mem);
        if (row->awaited_release > live->order)
            return true;
        if (!version_find_previous(state, &s->id, version, version))
            break;
    }
    return false;
}

/* The specifications from a release that is not live, and from before it. Either both or none are NULL. */
struct unproven_change {
    const struct service_spec *from, *to;
};

/* A command outside a release, such as a resize, takes over the retention that it finds, and must not confirm it. So
 * this looks through the versions of such commands. */
static struct unproven_change find_unproven_change(const struct catalog *c, const struct service *s,
                                                   struct ulid version, struct arena *mem)
{
    const struct release_row *live =
        release_read_live(c->state, target_spec(c, s)->stack.name, mem);
    const struct release_service *e = release_find_service(live, s->row.name);
    struct unproven_change ret = {0};

    if (!live || !e || (e->role != RELEASE_ROLE_UNTOUCHED && ulid_equal(&e->version, &version)) ||
        !find_unproven_version(c->state, s, live, &version, mem))
        return ret;
    const struct service_spec *to = version_spec(c->state, &s->id, &version, mem);

    while (version_find_previous(c->state, &s->id, &version, &version)) {
        struct ulid previous = version;

        if (!find_unproven_version(c->state, s, live, &version, mem)) {
            ret.from = version_spec(c->state, &s->id, &previous, mem);
            break;
        }
    }
    if (!ret.from) /* the service was created again, or the version is gone */
        ret.from = version_spec(c->state, &e->id, &e->version, mem);
    ret.to = ret.from ? to : NULL;
    return ret;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static struct backup_retention keep_both(struct backup_retention a, struct backup_retention b)
{
    const struct backup_retention all = {0};

    if (wire_equal(&backup_retention_struct, &a, &all) ||
        wire_equal(&backup_retention_struct, &b, &all))
        return all;
    return (struct backup_retention){.last = larger(a.last, b.last),
                                     .hourly = larger(a.hourly, b.hourly),
                                     .daily = larger(a.daily, b.daily),
                                     .weekly = larger(a.weekly, b.weekly),
                                     .monthly = larger(a.monthly, b.monthly),
                                     .yearly = larger(a.yearly, b.yearly)};
}

/* `spec` has backups. If its retention is not that of the release, a user has stated it since. */
static struct backup_retention hold_backups(const struct service_spec *spec,
                                            struct unproven_change change)
{
    struct backup_retention keep = spec->backup->keep;

    return change.to && change.to->backup && change.from->backup &&
                   wire_equal(&backup_retention_struct, &keep, &change.to->backup->keep)
               ? keep_both(keep, change.from->backup->keep)
               : keep;
}

static uint32_t snapshots_of(const struct service_spec *spec)
{
    return spec->copies ? spec->copies->snapshots : 0;
}

static uint32_t held_snapshots(const struct service_spec *spec, struct unproven_change change)
{
    return change.to && snapshots_of(spec) == snapshots_of(change.to) ? snapshots_of(change.from)
                                                                      : 0;
}

const struct service_spec *serving_find_held_retention(const struct catalog *c,
                                                       const struct service *s, struct arena *mem)
{
    const struct service_spec *spec = target_spec(c, s);

    if (!spec)
        return NULL;
    struct unproven_change change = find_unproven_change(c, s, s->row.spec, mem);

    if (spec->backup) {
        struct backup_retention keep = hold_backups(spec, change);

        if (!wire_equal(&backup_retention_struct, &keep, &spec->backup->keep))
            return change.from;
    }
    return held_snapshots(spec, change) > snapshots_of(spec) ? change.from : NULL;
}

struct backup_retention serving_backup_retention(const struct catalog *c, const struct service *s)
{
    struct arena mem = {0};
    struct backup_retention keep =
        hold_backups(serving_spec(c, s), find_unproven_change(c, s, *serving_version(s), &mem));

    arena_deinit(&mem);
    return keep;
}

uint32_t serving_snapshot_retention(const struct catalog *c, const struct volume_group *group)
{
    uint32_t keep = copy_policy_of(c, group).snapshots;
    struct arena mem = {0};

    for (uint32_t k = 0; k < group->services_n; k++) {
        const struct service *s = group->services[k];

        keep = larger(
            keep, held_snapshots(target_spec(c, s), find_unproven_change(c, s, s->row.spec, &mem)));
    }
    arena_deinit(&mem);
    return keep;
}

bool serving_takes_snapshots(const struct catalog *c, const struct volume *v,
                             const struct volume_group *group)
{
    return copy_policy_of(c, group).snapshots ||
           (volume_is_pooled(v) && serving_snapshot_retention(c, group));
}

struct copies_spec serving_pool_policy(const struct catalog *c, const struct volume_group *group)
{
    struct copies_spec policy = copy_policy_of(c, group);

    for (uint32_t k = 0; k < group->names_n && !copy_policy_needs_pool(&policy); k++) {
        const struct volume *v = volumes_find(&c->volumes, group->names[k]);

        if (v && volume_is_pooled(v)) {
            policy.snapshots = serving_snapshot_retention(c, group);
            break;
        }
    }
    return policy;
}
