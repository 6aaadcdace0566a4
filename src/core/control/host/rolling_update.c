#include "core/control/host/rolling_update.h"
#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/transition.h"
#include "core/control/stacks/start_order.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/host/dep_order.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/local_instance.h"
#include "core/control/host/rebind.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/progress.h"
#include "lib/base/plant.h"

/* Applies a new specification to the running process. A changed check must pass here before other instances adopt
 * it. */
static void apply_spec_in_place(struct context *c, struct turn *t, struct local_instance *i,
                                bool check_changed)
{
    uint64_t stamp = i->restart_stamp;

    (void)local_instance_load_spec(c, t, i);
    i->restart_stamp = stamp;
    /* The process is running, so a restart after a crash must not wait for depends_on. */
    i->deps_met_spec = i->spec_id;
    i->deps_met_stamp = stamp;
    health_probes_on_new_spec(i, check_changed, t->now_us);
    local_instance_publish(c, t, i);
}

/* Returns how many slots without a host are no longer waited for. After ROLLING_TIMEOUT it is assumed that no host
 * can take them. */
static uint32_t count_unplaceable(const struct turn *t, struct rollout_wait *rollout,
                                  const struct progress *p, kith_time *at_us)
{
    if (!p->lost_count) {
        rollout->unplaced_since_us = 0;
        return 0;
    }
    if (!rollout->unplaced_since_us)
        rollout->unplaced_since_us = t->now_us;
    if (t->now_us >= rollout->unplaced_since_us + ROLLING_TIMEOUT)
        return p->lost_count;
    *at_us = kith_time_min(*at_us, rollout->unplaced_since_us + ROLLING_TIMEOUT);
    return 0;
}

/* Whether as many slots are healthy as before the rollout. row.healthy_baseline is that number plus 1; 0 if unknown. */
static bool has_health_recovered(const struct turn *t, const struct service *s,
                                 struct rollout_wait *rollout, const struct progress *p,
                                 kith_time *at_us)
{
    uint32_t before = s->row.healthy_baseline ? s->row.healthy_baseline - 1 : 0;

    if (before > rollout->peak_healthy)
        rollout->peak_healthy = before;
    if (p->healthy_count > rollout->peak_healthy)
        rollout->peak_healthy = p->healthy_count;
    before = rollout->peak_healthy < p->desired_count ? rollout->peak_healthy : p->desired_count;
    return p->healthy_count + count_unplaceable(t, rollout, p, at_us) >= before;
}

/* Whether no instance is unhealthy, or the unhealthy ones have had ROLLING_TIMEOUT to recover. */
static bool is_recovery_wait_over(const struct turn *t, struct rollout_wait *rollout,
                                  const struct progress *p, kith_time *at_us)
{
    if (!p->unhealthy) {
        rollout->unhealthy_since_us = 0;
        return true;
    }
    if (!rollout->unhealthy_since_us)
        rollout->unhealthy_since_us = t->now_us;
    if (t->now_us >= rollout->unhealthy_since_us + ROLLING_TIMEOUT)
        return true;
    *at_us = kith_time_min(*at_us, rollout->unhealthy_since_us + ROLLING_TIMEOUT);
    return false;
}

static bool are_dependencies_met(const struct context *c, const struct turn *t,
                                 const struct service *s, kith_time *at_us)
{
    struct arena mem = {0};
    const struct bytes *names;
    uint32_t missing =
        dep_order_list_unmet(c, target_spec(&c->catalog, s), t->now_us, &mem, &names, at_us);

    arena_deinit(&mem);
    return missing == 0 && (!start_order_find_unmet(&c->catalog, target_spec(&c->catalog, s)) ||
                            start_order_has_begun(&c->catalog, s, &s->row.spec, /* self= */ NULL));
}

/* Whether the new version added this stateful slot. The previous version would initialise its data for a group of
 * the wrong size. */
static bool is_added_slot(const struct context *c, const struct turn *t, const struct service *s,
                          const struct local_instance *i, const struct ulid *before)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);
    uint32_t number = slot_number(&i->slot);
    struct arena mem = {0};

    if (!spec || spec->data != DATA_KIND_PERSISTENT || number >= spec->count)
        return false;
    const struct service_spec *previous = version_spec(t->state, &s->id, before, &mem);
    bool added = previous && number >= previous->count;

    arena_deinit(&mem);
    return added;
}

/* Whether the instance replaces one of the previous version that still serves. */
static bool has_predecessor(const struct catalog *c, const struct service *s,
                            const struct local_instance *i)
{
    const struct instance *first = slot_best_instance(c, s, &i->slot);

    return first && first->being_replaced;
}

bool rolling_fallback_version(const struct context *c, const struct turn *t,
                              const struct local_instance *i, struct ulid *ret)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct progress p;

    if (!s || s->has_verdict || !s->row.healthy_baseline || i->started_ms ||
        !version_find_previous(t->state, &s->id, &s->row.spec, ret) ||
        is_added_slot(c, t, s, i, ret) || has_predecessor(&c->catalog, s, i))
        return false;
    if (s->migration_refs_n) /* the previous version may never have had its migration */
        *ret = start_order_find_last_run(t->state, s, *ret);
    progress_compute(&c->catalog, s, &p);
    return p.unhealthy_new && !p.updated_count && !ulid_equal(instance_id(p.unhealthy_new), &i->id);
}

static uint32_t batch_size(const struct context *c, const struct service *s)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);

    return spec && spec->parallelism ? spec->parallelism : 1;
}

/* Whether `parallelism` lets the instance be updated now. Unhealthy slots count against that limit. The last healthy
 * instance stops only once a new instance is healthy. */
static bool is_in_batch(const struct context *c, const struct service *s,
                        const struct local_instance *i, const struct progress *p, bool starts_first)
{
    uint32_t limit = batch_size(c, s),
             down = p->desired_count > p->healthy_count ? p->desired_count - p->healthy_count : 0;
    uint32_t rank = limit > 1 ? progress_rank(&c->catalog, s, &i->id) : PROGRESS_NO_RANK;

    return rank != PROGRESS_NO_RANK && rank + down < limit &&
           (starts_first || p->updated_count || rank + 1 < p->healthy_count);
}

/* Whether this is the only healthy instance of several, and no instance has been healthy with the new version. */
static bool is_last_healthy(const struct context *c, const struct service *s,
                            const struct local_instance *i)
{
    struct progress p;

    if (i->state != INSTANCE_STATE_RUNNING || ulid_equal(&i->spec_id, &s->row.spec))
        return false;
    progress_compute(&c->catalog, s, &p);
    return progress_is_last_healthy(&p) && ulid_equal(instance_id(p.next_to_update), &i->id);
}

/* For an instance whose replacement fits on no host. The rest of its batch may be stopping for the same reason, so
 * the last healthy instance must wait. */
static bool is_last_of_batch(const struct context *c, const struct service *s,
                             const struct local_instance *i)
{
    struct progress p;

    progress_compute(&c->catalog, s, &p);
    return p.desired_count > 1 && !p.updated_count &&
           progress_rank(&c->catalog, s, &i->id) + 1 == p.healthy_count;
}

static bool is_next_to_update(const struct context *c, const struct turn *t,
                              const struct service *s, struct local_instance *i, bool starts_first,
                              kith_time *at_us)
{
    struct progress p;

    if (PLANTED(PLANT_ALL_CHANGE) || (i->state != INSTANCE_STATE_RUNNING && !i->on_fallback))
        return true;
    progress_compute(&c->catalog, s, &p);
    if (i->state != INSTANCE_STATE_RUNNING)
        return p.updated_count > 0;
    /* Also updates the peak of healthy slots. */
    bool recovered = has_health_recovered(t, s, &i->rollout_wait, &p, at_us);

    bool next = recovered && p.next_to_update &&
                ulid_equal(instance_id(p.next_to_update), &i->id) &&
                is_recovery_wait_over(t, &i->rollout_wait, &p, at_us);

    return (next || is_in_batch(c, s, i, &p, starts_first)) && are_dependencies_met(c, t, s, at_us);
}

/* How an instance differs from its desired state. */
enum difference {
    DIFF_NONE,
    DIFF_UNSETTLED, /* a change that has not settled yet */
    DIFF_VALUES,
    /* Only the check has changed. That needs no restart, but a wrong check would fail on all instances together. */
    DIFF_CHECK,
    DIFF_PROCESS,
};

/* Compares the specifications, and immediately applies a change that needs no rollout. */
static enum difference reconcile_spec(struct context *c, struct turn *t, struct local_instance *i,
                                      const struct service *s)
{
    const struct service_spec *spec;

    if (ulid_equal(&i->spec_id, &s->row.spec)) /* fast path: decoding a specification is slow */
        return DIFF_NONE;
    spec = target_spec(&c->catalog, s);
    if (!spec || service_is_held(s) || !spec_same_process(i->spec, spec))
        return DIFF_PROCESS;
    if (i->state == INSTANCE_STATE_RUNNING &&
        (spec->check.kind != CHECK_KIND_NONE || spec->liveness) && !spec_same_check(i->spec, spec))
        return DIFF_CHECK;
    apply_spec_in_place(c, t, i, /* check_changed= */ false);
    return DIFF_NONE;
}

/* Whether a restart of this specific process was requested. restart_started_ms identifies the process by its start
 * time. */
static bool is_restart_requested(const struct context *c, const struct local_instance *i)
{
    const struct placement *p = local_own_placement(c, i);

    return p && p->row.restart_started_ms && p->row.restart_started_ms == i->started_ms;
}

static enum difference find_difference(struct context *c, struct turn *t, struct local_instance *i,
                                       const struct service *s, const char **ret_why,
                                       kith_time *at_us)
{
    bool new_values, addr_changed;
    enum difference spec = reconcile_spec(c, t, i, s);

    *ret_why = "restarts with a new specification";
    if (spec != DIFF_NONE)
        return spec;
    if (i->restart_stamp != s->row.restart_stamp || is_restart_requested(c, i)) {
        *ret_why = "restarts by a command";
        return DIFF_PROCESS;
    }
    new_values = i->spec->on_change != ON_CHANGE_IGNORE &&
                 i->values_hash != spec_vars_hash(&c->catalog, i->spec);
    if (new_values && spec_vars_are_stable(&c->catalog, i->spec, t->now_us, at_us)) {
        *ret_why = "restarts with new endpoints";
        return DIFF_VALUES;
    }
    addr_changed = i->spec->on_change == ON_CHANGE_RESTART && i->rebind == REBIND_STALE;
    if (addr_changed && rebind_is_stale(c, t, i, at_us)) {
        *ret_why = "restarts at the new address of its host";
        return DIFF_PROCESS;
    }
    return new_values || addr_changed ? DIFF_UNSETTLED : DIFF_NONE;
}

/* The number of healthy slots must be recorded before the first instance restarts. */
static void record_peak_healthy(const struct context *c, const struct service *s,
                                struct rollout_wait *rollout)
{
    uint32_t healthy = progress_count_healthy(&c->catalog, s);

    if (healthy > rollout->peak_healthy)
        rollout->peak_healthy = healthy;
}

/* Whether two instances can share a host's ports. A service on the host's network that declares no port may listen
 * on a port that Kith does not know, or be a singleton. */
static bool has_no_port_conflict(const struct service_spec *spec, enum update_order order)
{
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (spec->ports[k].port)
            return false;
    }
    return spec->ports_n || spec->network.mode == NETWORK_MODE_PRIVATE ||
           order == UPDATE_ORDER_START_FIRST;
}

/* Whether dependents were started with the service's endpoints. A restart in place keeps the address, while a
 * replacement would make them all restart. */
static bool is_known_by_address(const struct catalog *c, const struct service *s)
{
    struct service *user;

    SERVICES_FOREACH(user, c)
    {
        if (user != s && service_depends_on(c, user, s) && service_is_active(c, user) &&
            spec_uses_variable(target_spec(c, user), "endpoint"))
            return true;
    }
    return false;
}

/* Whether a writable mount needs a single writer: two database servers in separate namespaces do not see each
 * other's lock. Replicas that share a named volume are designed for sharing, but each may expect exclusive use of a
 * host path. */
static bool needs_single_writer(const struct service_spec *spec, bool has_replicas)
{
    const struct container_spec *container = &spec->container;

    for (uint32_t k = 0; k < container->mounts_n; k++) {
        const struct mount_spec *m = &container->mounts[k];

        if (!m->read_only && (m->kind == MOUNT_KIND_HOST || m->kind == MOUNT_KIND_DEVICE ||
                              (m->kind == MOUNT_KIND_VOLUME && !has_replicas)))
            return true;
    }
    for (uint32_t k = 0; k < container->volumes_n; k++) {
        if (!container->volumes[k].read_only)
            return true;
    }
    return false;
}

/* Whether the replacement may start before the old instance stops. With several replicas that matters less, since
 * the others serve during a restart. An instance that uses ${slot} may treat it as a unique identity. */
static bool may_start_first(const struct context *c, const struct service *s,
                            const struct local_instance *i, const struct service_spec *next)
{
    bool has_replicas = service_desired_count(&c->catalog, s) > 1;
    bool shares_volumes = has_replicas && (i->spec->count > 1 || i->spec->scale.max > 1);

    if (next->order != UPDATE_ORDER_DEFAULT)
        return next->order == UPDATE_ORDER_START_FIRST;
    if (has_replicas && (ulid_equal(&i->spec_id, &s->row.spec) || spec_uses_variable(next, "slot")))
        return false;
    if (!needs_single_writer(i->spec, /* has_replicas= */ false) &&
        volume_mounts_are_elsewhere(c, next))
        return true; /* the old instance writes nothing that the new one could share */
    return !needs_single_writer(i->spec, shares_volumes) &&
           !needs_single_writer(next, shares_volumes);
}

bool rolling_update_mixes_versions(const struct service_spec *current,
                                   const struct service_spec *next)
{
    return next->count > 1 ||
           (has_no_port_conflict(current, next->order) && has_no_port_conflict(next, next->order) &&
            !needs_single_writer(current, /* has_replicas= */ false) &&
            !needs_single_writer(next, /* has_replicas= */ false) && !slot_data_is_tracked(next) &&
            !next->distinct_hosts && next->partition == PARTITION_AVAILABLE);
}

/* Whether two instances of the slot can briefly run side by side. */
static bool may_overlap(const struct context *c, const struct service *s,
                        const struct local_instance *i)
{
    const struct service_spec *next = target_spec(&c->catalog, s);

    return i->state == INSTANCE_STATE_RUNNING && !i->previous_addr && !service_is_per_host(s) &&
           has_no_port_conflict(i->spec, next->order) && has_no_port_conflict(next, next->order) &&
           may_start_first(c, s, i, next) && !next->distinct_hosts &&
           !slot_data_follows_slot(&c->catalog, i->spec, local_own_placement(c, i)) &&
           !slot_data_is_tracked(next) && i->spec->partition == PARTITION_AVAILABLE &&
           next->partition == PARTITION_AVAILABLE && !is_known_by_address(&c->catalog, s) &&
           !data_upgrade_of(c->catalog.state, &s->id, &s->row.spec);
}

/* Whether there is still time for a replacement to be placed. */
static bool awaits_replacement(const struct turn *t, const struct local_instance *i,
                               kith_time *at_us)
{
    kith_time until_us = i->being_replaced_us + ROLLING_PLACE_TIMEOUT;

    if (t->now_us < until_us)
        *at_us = kith_time_min(*at_us, until_us);
    return t->now_us < until_us;
}

static struct ulid choose_version(const struct context *c, const struct turn *t,
                                  const struct service *s, const struct local_instance *i)
{
    struct ulid version = *startable_version(s);

    return ulid_equal(&version, &s->row.spec) || is_added_slot(c, t, s, i, &version) ? s->row.spec
                                                                                     : version;
}

bool rolling_load_startable_version(struct context *c, struct turn *t, struct local_instance *i)
{
    if (!local_instance_load_spec(c, t, i))
        return false;
    struct ulid version = choose_version(c, t, catalog_get(&c->catalog, &i->service), i);

    if (!ulid_equal(&version, &i->spec_id))
        local_instance_load_version(t, i, &version);
    return i->spec != NULL;
}

bool rolling_has_startable_version(const struct context *c, const struct turn *t,
                                   const struct service *s, const struct local_instance *i)
{
    if (ulid_equal(&i->spec_id, &s->row.spec))
        return true;
    struct ulid version = choose_version(c, t, s, i);

    return ulid_equal(&i->spec_id, &version);
}

bool rolling_update_is_pending(const struct context *c, const struct turn *t,
                               const struct service *s, const struct local_instance *i)
{
    return !rolling_has_startable_version(c, t, s, i) || i->restart_stamp != s->row.restart_stamp ||
           is_restart_requested(c, i);
}

enum rolling_action rolling_update_decide(struct context *c, struct turn *t,
                                          struct local_instance *i, const char **ret_why,
                                          kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (!s || !service_has_spec(s))
        return ROLLING_UP_TO_DATE;
    if (rebind_is_lost(i)) {
        *ret_why = "restarts at the new address of its host, which no longer has the previous one";
        return ROLLING_RESTART;
    }
    enum difference differs = find_difference(c, t, i, s, ret_why, at_us);

    if (is_restart_requested(c, i)) /* a restart of one instance does not wait for its turn */
        return ROLLING_RESTART;

    switch (differs) {
    case DIFF_NONE:
        i->rollout_wait = (struct rollout_wait){0};
        return ROLLING_UP_TO_DATE;
    case DIFF_UNSETTLED:
        record_peak_healthy(c, s, &i->rollout_wait);
        return ROLLING_UP_TO_DATE;
    case DIFF_VALUES:
        if (i->spec->on_change == ON_CHANGE_SIGNAL)
            return ROLLING_SIGNAL;
        break;
    case DIFF_CHECK:
        if (!is_next_to_update(c, t, s, i, /* starts_first= */ false, at_us) ||
            is_last_healthy(c, s, i))
            return ROLLING_WAITS;
        apply_spec_in_place(c, t, i, /* check_changed= */ true);
        return ROLLING_UP_TO_DATE;
    case DIFF_PROCESS:
        break;
    }
    /* An interrupted migration can leave a schema half changed, so only a restart command stops one. */
    if (name_refs_is_migration(&c->catalog, s))
        return i->restart_stamp != s->row.restart_stamp ? ROLLING_RESTART : ROLLING_WAITS;
    /* Even an unhealthy instance waits if it would only restart with the same version. */
    if ((i->state != INSTANCE_STATE_RUNNING || (service_is_held(s) && !i->being_replaced)) &&
        !ulid_equal(&i->spec_id, &s->row.spec) && rolling_has_startable_version(c, t, s, i))
        return ROLLING_WAITS;
    bool starts_first = !i->being_replaced && differs == DIFF_PROCESS && may_overlap(c, s, i);

    if (i->being_replaced ? awaits_replacement(t, i, at_us)
                          : !is_next_to_update(c, t, s, i, starts_first, at_us))
        return ROLLING_WAITS;
    if (starts_first)
        return ROLLING_REPLACE;
    return is_last_healthy(c, s, i) || (i->being_replaced && is_last_of_batch(c, s, i))
               ? ROLLING_WAITS
               : ROLLING_RESTART;
}

bool rolling_is_current(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    kith_time at_us = KITH_NEVER;
    const char *why;

    return !s || !service_has_spec(s) || find_difference(c, t, i, s, &why, &at_us) == DIFF_NONE;
}

/* Whether another instance of the service became unhealthy after this one was removed from service discovery. */
static bool is_still_needed(const struct context *c, const struct turn *t, const struct service *s,
                            struct local_instance *i)
{
    struct progress p;
    kith_time at_us = KITH_NEVER;

    if (rebind_is_lost(i) || is_restart_requested(c, i))
        return false;
    progress_compute(&c->catalog, s, &p);
    if (!p.healthy_count && p.desired_count > 1 && !ulid_equal(&i->spec_id, &s->row.spec))
        return true;
    p.healthy_count++; /* count this instance */
    /* Unhealthy instances within the batch size are expected: they are being updated too. */
    return !has_health_recovered(t, s, &i->rollout_wait, &p, &at_us) &&
           p.healthy_count + batch_size(c, s) <= p.desired_count;
}

const char *rolling_cancel_reason(struct context *c, struct turn *t, struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (rolling_is_current(c, t, i))
        return "the restart is no longer needed";
    return is_still_needed(c, t, s, i) ? "another instance became unhealthy, and restarts first"
                                       : NULL;
}
