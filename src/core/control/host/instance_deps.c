#include "core/control/host/instance_deps.h"

#include "core/control/catalog/service_status.h"
#include "core/control/host/dep_order.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/host.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"
#include "core/control/services/edges.h"
#include "core/control/stacks/serving.h"
#include "core/control/stacks/start_order.h"

static void set_wait_reason(struct local_instance *i, const char *prefix)
{
    struct buf names = {0};

    for (uint32_t k = 0; k < i->waits_for_n; k++)
        buf_printf(&names, "%s" BYTES_FMT, k ? ", " : "", BYTES_ARG(i->waits_for[k]));
    local_instance_set_reason(i, "%s %s", prefix, buf_cstr(&names));
    buf_deinit(&names);
}

/* Whether the daemon of any host with a running instance of the service responds. */
static enum port_reach probe_hosts(struct lost_hosts *lost, const struct catalog *c, struct turn *t,
                                   const struct service *s, kith_time *at_us)
{
    enum port_reach best = REACH_ACCEPTED; /* without an instance there is no row to doubt */
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_running(c, i))
            continue;
        if (ulid_equal(instance_node(i), &c->self))
            return REACH_ACCEPTED;
        enum port_reach reach =
            lost_hosts_probe_port(lost, t, members_get(c->members, instance_node(i)),
                                  (struct bytes){0}, /* port= */ 0, at_us);

        if (reach == REACH_ACCEPTED)
            return reach;
        if (best != REACH_PENDING)
            best = reach;
    }
    return best;
}

/* After a power failure, the stored rows call a dependency healthy until its host is declared dead or corrects them. So
 * that host must respond, and a late one gets time to report. */
static const struct start_dependency *
find_unconfirmed_dependency(struct lost_hosts *lost, const struct catalog *c, struct turn *t,
                            struct local_instance *i, kith_time *at_us)
{
    const struct start_dependency *last = NULL;

    for (uint32_t k = 0; k < i->spec->depends_on_n; k++) {
        if (i->spec->depends_on[k].condition == START_CONDITION_COMPLETED)
            continue;
        last = &i->spec->depends_on[k];
        enum port_reach reach = probe_hosts(lost, c, t, catalog_find(c, last->service), at_us);

        if (reach == REACH_ACCEPTED)
            continue;
        if (reach != REACH_PENDING)
            i->deps_stale_until_us = t->now_us + LOST_RETURN_GRACE;
        return last;
    }
    if (t->now_us >= i->deps_stale_until_us)
        return NULL;
    *at_us = kith_time_min(*at_us, i->deps_stale_until_us);
    return last;
}

/* The dependency (depends_on) that this start has to wait for; NULL: none. */
static const struct start_dependency *find_unmet_dependency(struct lost_hosts *lost,
                                                            const struct context *c, struct turn *t,
                                                            struct local_instance *i,
                                                            kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    kith_time boot_wait_end_us = c->started_us + START_ORDER_BOOT_WAIT;

    if (!i->spec->depends_on_n || !s)
        return NULL;
    bool follows_takeover = i->started_ms < start_order_takeover_ms(&c->catalog, s);

    /* depends_on is checked once per version, manual restart and takeover, not after each crash. */
    if (!follows_takeover && ulid_equal(&i->deps_met_spec, &i->spec_id) &&
        i->deps_met_stamp == s->row.restart_stamp)
        return NULL;
    /* A version other than the desired one has run before. */
    if (follows_takeover || !ulid_equal(&i->spec_id, &i->adopted_spec)) {
        if (!ulid_equal(&i->spec_id, &s->row.spec) ||
            start_order_has_begun(&c->catalog, s, &i->spec_id, &i->id))
            return NULL;
        /* What starts on demand may never have run, but the migration of a later release is not its concern. */
        if ((s->is_job || s->autoscaled) && !follows_takeover &&
            serving_is_released(&c->catalog, s))
            return start_order_find_unmet_at_boot(&c->catalog, i->spec);
        return start_order_find_unmet(&c->catalog, i->spec);
    }
    /* This version was adopted from the previous daemon, so the wait is limited. */
    if (t->now_us >= boot_wait_end_us)
        return NULL;
    *at_us = kith_time_min(*at_us, boot_wait_end_us);
    const struct start_dependency *unmet = start_order_find_unmet_at_boot(&c->catalog, i->spec);

    return unmet ? unmet : find_unconfirmed_dependency(lost, &c->catalog, t, i, at_us);
}

static bool check_depends_on(struct lost_hosts *lost, struct context *c, struct turn *t,
                             struct local_instance *i, kith_time *at_us)
{
    const struct start_dependency *d = find_unmet_dependency(lost, c, t, i, at_us);
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (d) {
        local_instance_set_waits(i, &d->service, 1);
        local_instance_set_reason(
            i, "waits for " BYTES_FMT " %s%s", BYTES_ARG(d->service),
            start_order_goal_text(d->condition),
            i->spec->container.attached ? "; `kith run --no-deps` does not wait" : "");
        local_instance_publish(c, t, i);
    } else if (s) {
        i->deps_met_spec = i->spec_id;
        i->deps_met_stamp = s->row.restart_stamp;
    }
    return !d;
}

bool instance_deps_are_met(struct lost_hosts *lost, struct context *c, struct turn *t,
                           struct local_instance *i, kith_time *at_us)
{
    arena_reset(&i->waits_mem);
    i->waits_for_n =
        dep_order_list_unmet(c, i->spec, t->now_us, &i->waits_mem, &i->waits_for, at_us);
    if (i->waits_for_n) {
        set_wait_reason(i, "waits for");
        local_instance_publish(c, t, i);
    }
    return i->waits_for_n == 0 && check_depends_on(lost, c, t, i, at_us);
}

enum need_status { NEED_AVAILABLE, NEED_UNCERTAIN, NEED_LOST };

/* Whether a placed instance is recorded as running. An instance whose slot was given to another host counts as gone,
 * however soon its successor serves. */
static bool has_running_row(const struct catalog *c, const struct service *s)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->state == INSTANCE_STATE_RUNNING && instance_is_placed(c, i))
            return true;
    }
    return false;
}

static enum need_status get_need_status(const struct context *c, const struct edge_view *e,
                                        kith_time now_us, kith_time *at_us)
{
    /* Until then, rows of other hosts may be missing. */
    kith_time lost_at_us = c->started_us + HOST_RESTART_DELAY;

    /* An ignored edge would close a dependency cycle, and is not enforced. */
    if (e->ignored || (e->to && (!service_must_keep_serving(&c->catalog, e->to) ||
                                 service_is_ready(&c->catalog, e->to, now_us, at_us))))
        return NEED_AVAILABLE;
    if (e->to && service_count_serving(&c->catalog, e->to))
        return NEED_UNCERTAIN;
    if (e->to && has_running_row(&c->catalog, e->to) &&
        e->to->healthy_changed_us + SERVICE_STABLE_TIME > lost_at_us)
        lost_at_us = e->to->healthy_changed_us + SERVICE_STABLE_TIME;
    if (now_us >= lost_at_us)
        return NEED_LOST;
    *at_us = kith_time_min(*at_us, lost_at_us);
    return NEED_UNCERTAIN;
}

static bool is_waiting_for(const struct local_instance *i, struct bytes name)
{
    for (uint32_t k = 0; k < i->waits_for_n; k++) {
        if (bytes_equal(i->waits_for[k], name))
            return true;
    }
    return false;
}

/* Whether a restart would not have to wait for any needed service. */
static bool could_start(const struct context *c, const struct local_instance *i, kith_time now_us,
                        kith_time *at_us)
{
    struct arena mem = {0};
    const struct bytes *names;
    uint32_t count = dep_order_list_unmet(c, i->spec, now_us, &mem, &names, at_us);

    arena_deinit(&mem);
    return count == 0;
}

struct missing_needs {
    struct bytes names[SERVICE_SPEC_NEEDS_MAX_ITEMS];
    uint32_t count;
    bool has_new;            /* one of them was not missing before */
    struct bytes stop_cause; /* the dependency whose loss stops the instance; empty: none */
    /* The dependency whose return restarts the instance; empty: none. */
    struct bytes restart_cause;
};

static void check_need(const struct context *c, const struct turn *t,
                       const struct local_instance *i, const struct edge_view *e,
                       struct missing_needs *ret, kith_time *at_us)
{
    enum need_status status = get_need_status(c, e, t->now_us, at_us);
    bool was_missing = is_waiting_for(i, e->name);
    bool restart_on_return = was_missing && e->on_loss == ON_LOSS_RESTART;

    if (!restart_on_return && status != NEED_LOST && !(was_missing && status == NEED_UNCERTAIN))
        return;
    ret->names[ret->count++] = e->name;
    ret->has_new = ret->has_new || !was_missing;
    if (e->on_loss == ON_LOSS_STOP)
        ret->stop_cause = e->name;
    if (restart_on_return && status == NEED_AVAILABLE && could_start(c, i, t->now_us, at_us))
        ret->restart_cause = e->name;
}

static void stop_for_need(struct context *c, struct turn *t, struct local_instance *i,
                          const struct missing_needs *m)
{
    struct buf why = {0};

    if (m->stop_cause.len)
        buf_printf(&why, "stops until " BYTES_FMT " is back", BYTES_ARG(m->stop_cause));
    else
        buf_printf(&why, "restarts because " BYTES_FMT " is back", BYTES_ARG(m->restart_cause));
    lifecycle_stop(c, t, i, /* restart= */ true, buf_cstr(&why));
    buf_deinit(&why);
}

bool instance_deps_enforce(struct context *c, struct turn *t, struct local_instance *i,
                           kith_time *at_us)
{
    if (!i->spec->on_loss_n && !i->waits_for_n)
        return true;
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct missing_needs m = {0};

    for (uint32_t k = 0; k < i->spec->needs_n; k++) {
        struct edge_view e = edges_at(&c->catalog, s, i->spec, k);

        if (e.on_loss != ON_LOSS_IGNORE)
            check_need(c, t, i, &e, &m, at_us);
    }
    bool changed = m.has_new || m.count != i->waits_for_n;

    if (changed)
        local_instance_set_waits(i, m.names, m.count);
    if (m.stop_cause.len || m.restart_cause.len) {
        stop_for_need(c, t, i, &m);
        return false;
    }
    if (changed && m.count)
        set_wait_reason(i, "waits for the return of");
    else if (changed)
        local_instance_set_reason(i, "its dependencies are back");
    if (changed)
        health_probes_update_state(c, t, i);
    return true;
}
