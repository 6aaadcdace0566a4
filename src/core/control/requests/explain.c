#include "core/control/requests/explain.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/common/image_rows.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/healing/heal_requests.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/descheduler.h"
#include "core/control/placement/drain_obstacle.h"
#include "core/control/placement/host_fit.h"
#include "core/control/placement/preempt.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/service_health.h"
#include "core/control/placement/slot_data.h"
#include "core/control/requests/find_instance.h"
#include "core/control/requests/https_requests.h"
#include "core/control/requests/ingress_requests.h"
#include "core/control/requests/jobs.h"
#include "core/control/requests/mesh_report.h"
#include "core/control/requests/rollout.h"
#include "core/control/requests/text_reply.h"
#include "core/control/requests/why_conflicts.h"
#include "core/control/requests/why_memory.h"
#include "core/control/scaling/autoscaler.h"
#include "core/control/services/affinity.h"
#include "core/control/services/bus.h"
#include "core/control/services/edges.h"
#include "core/control/services/gateway_status.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/container_rules.h"
#include "core/wire/image_reference.h"
#include "core/wire/text.h"

#define REMEDIATION_LINES_MAX 24

/* ---- images ---- */

/* Warns of each VOLUME of the image that no mount covers, once a host has pulled the image. Compose services get
 * such volumes automatically. */
static void add_image_warnings(struct text_reply *l, const struct context *c, const struct turn *t,
                               const struct service *s)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);
    struct image_row image;

    if (!spec || !spec->container.image.len ||
        !image_rows_find(&c->catalog, t, image_reference_of(&spec->container, &l->mem), &image,
                         &l->mem))
        return;
    for (uint32_t k = 0; k < image.volumes_n; k++) {
        if (!container_rules_is_mounted(&spec->container, image.volumes[k]))
            text_reply_add(
                l,
                "warning: its image declares the VOLUME " BYTES_FMT
                ", which no mount covers, so data there is lost with the container: add `volumes: [{data: " BYTES_FMT
                "}]`",
                BYTES_ARG(image.volumes[k]), BYTES_ARG(image.volumes[k]));
    }
}

/* ---- explanations ---- */

static const struct placement *find_unhealthy_slot(const struct context *c, const struct service *s,
                                                   const struct instance **ret)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (!service_wants_slot(&c->catalog, s, &p->slot) || ulid_is_zero(&p->row.node))
            continue;
        *ret = catalog_placed_instance(&c->catalog, p);
        if (!*ret || !instance_is_healthy(&c->catalog, *ret))
            return p;
    }
    return NULL;
}

const char *explain_lost_data(const struct catalog *c, const struct service *s,
                              const struct slot *slot, struct arena *mem)
{
    const struct service_spec *spec = s->has_backup ? serving_spec(c, s) : NULL;

    if (!spec || !spec->backup || !backup_status_of(c->state, &s->id, slot, mem).saved_ms)
        return "";
    /* The services of a stack may have tied volumes, which are restored only together. */
    return arena_printf(mem,
                        "If the host is lost, `kith restore %s" BYTES_FMT
                        " --lost` starts it elsewhere from its backup. ",
                        spec->stack.name.len ? "-p " : "",
                        BYTES_ARG(spec->stack.name.len ? spec->stack.name : s->row.name));
}

/* Any of the services that share a volume may back it up. */
static const char *advise_volume_restore(const struct catalog *c, const struct service *s,
                                         const struct volume *v, struct arena *mem)
{
    struct volume_group group = volumes_group(c, v->name, mem);
    struct slot first = slot_ordinal(0);
    const char *advice = explain_lost_data(c, s, &first, mem);

    for (uint32_t k = 0; !*advice && k < group.services_n; k++) {
        if (spec_mounts_volume(serving_spec(c, group.services[k]), v->name))
            advice = explain_lost_data(c, group.services[k], &first, mem);
    }
    return advice;
}

static void explain_volume(struct buf *text, const struct catalog *c, const struct service *s,
                           const struct volume *v, struct arena *mem)
{
    const char *name = arena_str(mem, v->name), *restore = advise_volume_restore(c, s, v, mem);
    bool has_standby = false, has_live_standby = false;

    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        has_standby |= members_get(c->members, &v->pool.standbys[k]) != NULL;
        has_live_standby |= node_is_alive(c, &v->pool.standbys[k]);
    }
    buf_printf(text, "the volume %s is on " BYTES_FMT ", which is down", name,
               BYTES_ARG(node_display_name(c, &v->home)));
    if (has_live_standby) {
        buf_printf(text,
                   ": `kith volumes` shows whether a standby takes over, and what its copy lacks. "
                   "If none does, `kith volume promote %s` continues with the newest copy",
                   name);
        return;
    }
    if (has_standby)
        buf_printf(text, ", and so are its standbys. %sIt waits until one of them returns",
                   restore);
    else if (v->pool.realm.len)
        buf_printf(
            text,
            ". In the standby cluster, `kith realm takeover " BYTES_FMT
            " --force` continues with its copy. %s`kith volume move %s --empty` starts here without data",
            BYTES_ARG(v->pool.realm), restore, name);
    else
        buf_printf(
            text,
            ": it waits for that host. %s`kith volume move %s --empty` starts it elsewhere with an empty volume",
            restore, name);
}

/* Explains a slot that is bound to a host that is down. Returns false for any other slot. */
static bool explain_data(struct buf *text, const struct scheduler *scheduler,
                         const struct context *c, const struct service *s,
                         const struct placement *p, struct arena *mem)
{
    struct turn now = {0};
    struct ulid data_host;
    kith_time at_us = KITH_NEVER;

    if (!slot_data_find_bound_host(&c->catalog, &scheduler->lost_hosts, &now, s, p, &data_host,
                                   &at_us) ||
        node_is_alive(&c->catalog, &data_host))
        return false;
    const struct volume *volume = slot_data_find_pinning_volume(&c->catalog, s);
    struct buf slot = {0};

    if (volume && ulid_equal(&volume->home, &data_host)) {
        explain_volume(text, &c->catalog, s, volume, mem);
        return true;
    }
    if (!slot_data_is_persistent(&c->catalog, s, p)) {
        buf_printf(
            text,
            "that host is unreachable, and may still run it: `partition: owner` waits for that host. `kith host rm " BYTES_FMT
            "` starts it elsewhere",
            BYTES_ARG(node_name(&c->catalog, &data_host)));
        return true;
    }
    slot_print(&slot, &p->slot);
    buf_printf(text,
               "its data is on " BYTES_FMT
               ", which is down: it waits for that host. %s`kith instance move " BYTES_FMT
               "/%s --empty` starts it elsewhere without the data",
               BYTES_ARG(node_display_name(&c->catalog, &data_host)),
               explain_lost_data(&c->catalog, s, &p->slot, mem), BYTES_ARG(s->row.name),
               buf_cstr(&slot));
    buf_deinit(&slot);
    return true;
}

/* Explains a slot whose host is not alive, and which has not been reassigned yet. */
static void explain_host(struct buf *text, const struct context *c, const struct placement *p)
{
    const struct member *host = members_get(c->catalog.members, &p->row.node);

    if (host && host->restarting) {
        int day_s = (int)(members_restart_deadline(c->catalog.members, host) / KITH_SEC % 86400);

        buf_printf(
            text,
            "the host's daemon announced a restart, and has until %02d:%02d:%02d UTC to return",
            day_s / 3600, day_s / 60 % 60, day_s % 60);
    } else if (host && host->state == MEMBER_STATE_DEAD) {
        buf_printf(
            text,
            "the host does not respond: another host takes the slot once this one is confirmed dead, or in %d s at the latest",
            (int)(SLOT_HOST_RETURN_WAIT / KITH_SEC));
    } else {
        buf_str(text, "the host is gone: another host is about to take the slot");
    }
}

static void explain_no_other_host(struct buf *text, const struct catalog *c,
                                  const struct service *s, struct ranking *ranking)
{
    buf_str(text, "the host does not respond, and ");
    host_fit_explain(text, c, s, ranking);
}

/* Explains why no host can run a job; empty if one can. A job wants no slot between runs, so nothing else would
 * reveal this. */
static struct bytes explain_job(const struct catalog *c, const struct service *s,
                                struct ranking *ranking)
{
    struct slot slot = slot_ordinal(0);
    const struct placement *p = catalog_placement(s, &slot);
    struct buf text = {0};

    if (!service_is_active(c, s) || (p && !ulid_is_zero(&p->row.node)) ||
        (startable_spec(c, s)->job.kind == JOB_KIND_ONCE && p && !p->row.pending_run_ms) ||
        host_fit_exists(c, s, ranking))
        return (struct bytes){0};
    buf_str(&text, "no run can start: ");
    host_fit_explain(&text, c, s, ranking);
    struct bytes ret =
        arena_bytes(ranking->mem, wire_text_clip(buf_bytes(&text), SERVICE_INFO_PROBLEM_MAX));

    buf_deinit(&text);
    return ret;
}

struct bytes explain_problem(const struct scheduler *scheduler, const struct context *c,
                             const struct service *s, struct ranking *ranking)
{
    struct arena *mem = ranking->mem;
    const struct instance *i = NULL;
    const struct placement *p;
    struct buf text = {0}, slot = {0};

    if (s->row.desired == DESIRED_REMOVED)
        return bytes_str("is being removed");
    if (!service_count_missing(&c->catalog, s))
        return s->is_job ? explain_job(&c->catalog, s, ranking) : (struct bytes){0};
    p = find_unhealthy_slot(c, s, &i);
    if (!p) {
        host_fit_explain(&text, &c->catalog, s, ranking);
    } else {
        slot_print(&slot, &p->slot);
        buf_printf(&text, "slot %s on " BYTES_FMT ": ", buf_cstr(&slot),
                   BYTES_ARG(node_display_name(&c->catalog, &p->row.node)));
        if (start_order_is_lost_migration(&c->catalog, catalog_placed_instance(&c->catalog, p)) ||
            (s->row.migrates_for && !node_is_alive(&c->catalog, &p->row.node) &&
             !spec_is_stateful(startable_spec(&c->catalog, s))))
            buf_printf(
                &text,
                "the host is unreachable, so the result is unknown; if it is really down, `kith restart " BYTES_FMT
                "` runs the migration again",
                BYTES_ARG(s->row.name));
        else if (placement_is_responding(&c->catalog, p))
            buf_str(&text, "responds, but its host's daemon is down");
        else if (explain_data(&text, scheduler, c, s, p, mem))
            ;
        else if (!node_is_alive(&c->catalog, &p->row.node) &&
                 !host_fit_exists(&c->catalog, s, ranking))
            explain_no_other_host(&text, &c->catalog, s, ranking);
        else if (!node_is_alive(&c->catalog, &p->row.node))
            explain_host(&text, c, p);
        else if (!i)
            buf_str(&text, "placed, the host has not responded yet");
        else
            buf_printf(&text, "%s, " BYTES_FMT, instance_state_name((enum instance_state)i->state),
                       BYTES_ARG(instance_decode(i, mem)->reason));
    }
    struct bytes ret = wire_text_sanitize(mem, buf_bytes(&text), SERVICE_INFO_PROBLEM_MAX);

    buf_deinit(&text);
    buf_deinit(&slot);
    return ret;
}

static struct ulid find_next_data_host(const struct catalog *c, const struct instance *i)
{
    const struct volume *volume = volumes_find_pinning(c, target_spec(c, i->service));
    struct slot slot = instance_slot(i);
    struct data_location data = {.node = volume ? volume->home : *instance_node(i)};

    (void)slot_data_find_left_behind(c, catalog_placement(i->service, &slot), &data);
    return data.node;
}

void explain_next_data_host(struct buf *out, const struct catalog *c, const struct instance *i)
{
    struct ulid node = find_next_data_host(c, i);

    if (!ulid_equal(&node, instance_node(i)))
        buf_printf(out, "; its data is on " BYTES_FMT ", which has to be up and have capacity",
                   BYTES_ARG(node_display_name(c, &node)));
}

struct bytes explain_blocked_update(const struct catalog *c, const struct service *s,
                                    struct ranking *ranking)
{
    const struct instance *i;

    if (s->is_job || !service_is_active(c, s))
        return (struct bytes){0};
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->state != INSTANCE_STATE_RUNNING || ulid_equal(instance_spec(i), &s->row.spec) ||
            !node_is_alive(c, instance_node(i)))
            continue;
        struct ulid node = find_next_data_host(c, i);

        if (!ulid_equal(&node, instance_node(i)) && !service_is_placed_on(s, &node) &&
            !preempt_can_fit(c, ranking, s, &node))
            return bytes_str(arena_printf(
                ranking->mem, "the desired version waits for its data on " BYTES_FMT ", which %s",
                BYTES_ARG(node_display_name(c, &node)),
                node_is_alive(c, &node) ? "has no room for it" : "is down"));
    }
    return (struct bytes){0};
}

struct bytes explain_broken_rule(const struct catalog *c, const struct service *s,
                                 struct ranking *ranking)
{
    struct placement *p;
    struct buf text = {0};

    if (!affinity_concerns(c, s) || !service_is_active(c, s))
        return (struct bytes){0};
    ranking_select_service(ranking, c, s);
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct ranked_host *h = ranking_find_host(ranking, &p->row.node);

        if (text.len || !h || !h->conflict.other.len || !service_wants_slot(c, s, &p->slot))
            continue;
        buf_printf(&text, "violates a placement rule: " BYTES_FMT " ",
                   BYTES_ARG(node_name(c, &h->node)));
        colocation_print(&text, &h->conflict);
    }
    struct bytes ret = arena_bytes(ranking->mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

static void add_placement(struct text_reply *l, const struct context *c, const struct placement *p)
{
    struct buf slot = {0};

    slot_print(&slot, &p->slot);
    if (ulid_is_zero(&p->row.node))
        text_reply_add(l, "slot %s is withdrawn, epoch %llu", buf_cstr(&slot),
                       (unsigned long long)p->epoch);
    else
        text_reply_add(l, "slot %s is placed on " BYTES_FMT " by " BYTES_FMT ", epoch %llu",
                       buf_cstr(&slot), BYTES_ARG(node_display_name(&c->catalog, &p->row.node)),
                       BYTES_ARG(node_display_name(&c->catalog, &p->row.coordinator)),
                       (unsigned long long)p->epoch);
    for (uint32_t k = 0; k < p->row.reasons_n; k++)
        text_reply_add(l, "  because: " BYTES_FMT, BYTES_ARG(p->row.reasons[k]));
    if (!ulid_is_zero(&p->row.cause))
        text_reply_add(l, "  caused by command %s", ulid_text(&p->row.cause).s);
    buf_deinit(&slot);
}

/* Whether the row shows the instance as running while its host, the only writer of that row, is unreachable. */
static bool is_unconfirmed(const struct catalog *c, const struct instance *i)
{
    return instance_state_has_process((enum instance_state)i->state) &&
           !node_is_alive(c, instance_node(i)) && !instance_is_healthy(c, i);
}

static const char *state_text(const struct catalog *c, const struct instance *i)
{
    return is_unconfirmed(c, i) ? "unreachable"
                                : instance_state_name((enum instance_state)i->state);
}

static const char *reason_text(struct text_reply *l, const struct catalog *c,
                               const struct instance *i)
{
    struct bytes reason = instance_decode(i, &l->mem)->reason;

    if (!is_unconfirmed(c, i))
        return arena_str(&l->mem, reason);
    return arena_printf(&l->mem,
                        BYTES_FMT " does not respond; its last report was \"%s: " BYTES_FMT "\"",
                        BYTES_ARG(node_display_name(c, instance_node(i))),
                        instance_state_name((enum instance_state)i->state), BYTES_ARG(reason));
}

static void add_instance(struct text_reply *l, const struct context *c, const struct instance *i)
{
    const struct instance_row *reported = instance_decode(i, &l->mem);
    const struct service *s = i->service;
    struct slot slot = instance_slot(i);
    const struct placement *p = catalog_placement(s, &slot);

    text_reply_add(
        l, "instance %s of " BYTES_FMT " on " BYTES_FMT " is %s", ulid_text(instance_id(i)).s,
        BYTES_ARG(s && s->has_row ? s->row.name : bytes_str("?")),
        BYTES_ARG(node_display_name(&c->catalog, instance_node(i))), state_text(&c->catalog, i));
    if (is_unconfirmed(&c->catalog, i))
        text_reply_add(l, "%s", reason_text(l, &c->catalog, i));
    else if (!node_is_alive(&c->catalog, instance_node(i)))
        text_reply_add(l, instance_is_healthy(&c->catalog, i)
                              ? "its host's daemon is down, but the instance responds"
                              : "its host does not respond, so it does not count as healthy");
    if (!is_unconfirmed(&c->catalog, i))
        text_reply_add(l, "its host reports: " BYTES_FMT, BYTES_ARG(reported->reason));
    else if (s && s->has_row)
        text_reply_add(
            l, "it does not count as healthy: `kith why " BYTES_FMT "` shows what happens next",
            BYTES_ARG(s->row.name));
    for (uint32_t k = 0; k < reported->waiting_for_n; k++)
        text_reply_add(l, "it waits for " BYTES_FMT, BYTES_ARG(reported->waiting_for[k]));
    if (reported->restarts)
        text_reply_add(l, "it was restarted %u times", reported->restarts);
    if (p && !instance_is_placed(&c->catalog, i))
        text_reply_add(l, "its slot was reassigned:");
    if (p)
        add_placement(l, c, p);
    else
        text_reply_add(l, "it no longer has a placement");
}

static void add_ignored_need(struct text_reply *l, const struct catalog *c, const struct service *s,
                             const struct service *need)
{
    struct buf why = {0};

    edges_explain_ignored(&why, c, s, need);
    text_reply_add(l, "needs " BYTES_FMT ": ignored, %s", BYTES_ARG(need->row.name),
                   buf_cstr(&why));
    buf_deinit(&why);
}

static void add_needs(struct text_reply *l, const struct context *c, const struct service *s)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);

    for (uint32_t k = 0; spec && k < spec->needs_n; k++) {
        const struct service *need = catalog_find(&c->catalog, spec->needs[k]);

        if (!need)
            text_reply_add(l, "needs " BYTES_FMT ", which does not exist",
                           BYTES_ARG(spec->needs[k]));
        else if (graph_edge_state(c->catalog.graph, &s->id, &need->id) == GRAPH_HELD)
            add_ignored_need(l, &c->catalog, s, need);
        else if (need->is_job)
            text_reply_add(
                l, "needs a successful run of " BYTES_FMT ": %s", BYTES_ARG(need->row.name),
                service_has_succeeded(need) ? "one has succeeded" : "none has succeeded yet");
        else
            text_reply_add(l, "needs " BYTES_FMT ": %u of %u healthy", BYTES_ARG(need->row.name),
                           service_count_healthy(&c->catalog, need),
                           service_desired_count(&c->catalog, need));
    }
}

/* Warns of unknown names in mesh.allow. Apply accepts them, since the service may be created later, but a typo would
 * lock out the intended caller. */
static void add_allow_warnings(struct text_reply *l, const struct context *c,
                               const struct service *s)
{
    const struct service_spec *spec = serving_spec(&c->catalog, s);

    for (uint32_t k = 0; spec && k < spec->mesh.allow_n; k++) {
        if (!catalog_find(&c->catalog, spec->mesh.allow[k]))
            text_reply_add(l, "allow: names " BYTES_FMT ", which does not exist",
                           BYTES_ARG(spec->mesh.allow[k]));
    }
}

static void add_summary(struct text_reply *l, struct context *c, struct turn *t,
                        const struct service *s)
{
    struct arena mem = {0};
    struct realm realm;

    if (realm_is_standby_service(t->state, s->row.name, &realm, &mem))
        text_reply_add(l,
                       "it belongs to the realm " BYTES_FMT ", which runs in " BYTES_FMT
                       " (`kith realm ls`)",
                       BYTES_ARG(realm.name), BYTES_ARG(realm.row.bridge));
    arena_deinit(&mem);
    if (s->is_job) {
        text_reply_add(l, "job " BYTES_FMT " should be %s", BYTES_ARG(s->row.name),
                       desired_name(s->row.desired));
        jobs_explain(l, c, t, s);
    } else {
        text_reply_add(l, "service " BYTES_FMT " should be %s: %u of %u healthy",
                       BYTES_ARG(s->row.name), desired_name(s->row.desired),
                       service_count_healthy(&c->catalog, s),
                       service_desired_count(&c->catalog, s));
    }
}

/* Adds a line if the placement violates an affinity rule. */
static void add_rule_violation(struct text_reply *l, const struct catalog *c,
                               const struct service *s, const struct placement *p,
                               struct ranking *ranking)
{
    if (!affinity_concerns(c, s) || !service_wants_slot(c, s, &p->slot) || placement_is_moving(p))
        return;
    ranking_select_service(ranking, c, s);
    const struct ranked_host *h = ranking_find_host(ranking, &p->row.node);
    struct buf why = {0};

    if (!h || !h->conflict.other.len)
        return;
    colocation_print(&why, &h->conflict);
    text_reply_add(l, "  violates a placement rule: that host %s; %s", buf_cstr(&why),
                   descheduler_can_move(startable_spec(c, s))
                       ? "it moves as soon as another host can run it"
                       : "it stays until `kith instance move` moves it");
    buf_deinit(&why);
}

static void add_drain(struct text_reply *l, const struct context *c, const struct service *s,
                      const struct placement *p, struct ranking *ranking)
{
    if (!drains_has(&c->drains, &p->row.node) || p->slot.len == SLOT_NODE_LEN || s->is_job ||
        !service_wants_slot(&c->catalog, s, &p->slot))
        return;
    struct bytes path = service_data_find_pinning_path(startable_spec(&c->catalog, s));
    const char *why = path.len ? arena_printf(&l->mem, "it writes to " BYTES_FMT, BYTES_ARG(path))
                      : p->row.moved_back ? "it could not run on the other host"
                                          : drain_obstacle_find(c, s, p, ranking);

    if (why)
        text_reply_add(l, "  its host is drained, but it stays: %s; the drain %s for it", why,
                       drain_obstacle_is_harmless(c, s, &p->row.node) ? "does not wait" : "waits");
    else
        text_reply_add(l, "  its host is drained");
}

/* Warns if a host of the service has more memory reserved than it can allocate. An update can cause this, since it
 * keeps an instance on its host without checking the capacity. */
static void add_overcommit_warning(struct text_reply *l, const struct catalog *c,
                                   const struct service *s, struct ranking *ranking)
{
    const struct service_spec *spec = startable_spec(c, s);
    struct placement *p;

    if (!spec || !spec->resources.memory_bytes || !service_is_active(c, s))
        return;
    ranking_select_service(ranking, c, s);
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct ranked_host *h = ranking_find_host(ranking, &p->row.node);

        if (!h || !h->allocatable.memory_bytes ||
            h->used.memory_bytes <= h->allocatable.memory_bytes)
            continue;
        text_reply_add(
            l,
            "warning: " BYTES_FMT " has %llu MiB of memory, and %llu MiB are reserved there; "
            "an instance that stops may not start again: lower a reservation, or move a service",
            BYTES_ARG(node_display_name(c, &h->node)),
            (unsigned long long)(h->allocatable.memory_bytes >> 20),
            (unsigned long long)(h->used.memory_bytes >> 20));
        return;
    }
}

static void add_waiting_update(struct text_reply *l, const struct catalog *c,
                               const struct instance *i)
{
    struct buf clause = {0};

    if (i && instance_is_running(c, i) && !ulid_equal(instance_spec(i), &i->service->row.spec))
        explain_next_data_host(&clause, c, i);
    if (clause.len)
        text_reply_add(l, "  its next version waits%s", buf_cstr(&clause));
    buf_deinit(&clause);
}

static void add_awaited_dependency(struct text_reply *l, const struct scheduler *scheduler,
                                   const struct context *c, const struct turn *t,
                                   const struct service *s, const struct assessment *a)
{
    struct buf reason = {0};

    rollout_print_wait_reason(&reason, scheduler, c, t, s, a);
    text_reply_add(l, "%s (%s): %s", progress_phase_name(a->phase), blocker_name(a->blocker),
                   buf_cstr(&reason));
    buf_deinit(&reason);
}

static void add_service(struct text_reply *l, const struct scheduler *scheduler, struct context *c,
                        struct turn *t, const struct service *s)
{
    struct arena mem = {0};
    struct ranking ranking = {.mem = &mem};
    struct bytes problem = explain_problem(scheduler, c, s, &ranking);
    struct bytes rollback = assessment_rollback_reason(t->state, s, &mem);
    struct assessment progress = assessment_of_target(&c->catalog, t, s, &ranking);
    struct placement *p;
    struct ulid coordinator;
    uint32_t withdrawn = 0;

    add_summary(l, c, t, s);
    if (rollback.len)
        text_reply_add(
            l, "the last applied version was rolled back: " BYTES_FMT " (`kith service rollout`)",
            BYTES_ARG(rollback));
    if (*progress.problem)
        text_reply_add(l, "%s (%s): %s", progress_phase_name(progress.phase),
                       blocker_name(progress.blocker), progress.cause);
    else if (progress.blocker == BLOCKER_DEPENDENCY && !problem.len)
        add_awaited_dependency(l, scheduler, c, t, s, &progress);
    if (problem.len)
        text_reply_add(l, "%s" BYTES_FMT,
                       s->is_job ? "" : "not at its desired count: ", BYTES_ARG(problem));
    else if (gateway_service_problem(&c->catalog, s))
        text_reply_add(l, "%s", gateway_service_problem(&c->catalog, s));
    if (coordinator_find(&c->catalog, &s->id, &coordinator))
        text_reply_add(l, BYTES_FMT " decides its placement",
                       BYTES_ARG(node_display_name(&c->catalog, &coordinator)));
    if (!ulid_is_zero(&s->row.command))
        text_reply_add(l, "last changed by command %s", ulid_text(&s->row.command).s);
    add_overcommit_warning(l, &c->catalog, s, &ranking);
    add_needs(l, c, s);
    add_allow_warnings(l, c, s);
    add_image_warnings(l, c, t, s);
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct instance *i = catalog_placed_instance(&c->catalog, p);

        /* A job's slot is empty between runs. */
        if (ulid_is_zero(&p->row.node) && (s->is_job || withdrawn++))
            continue;
        add_placement(l, c, p);
        add_rule_violation(l, &c->catalog, s, p, &ranking);
        add_drain(l, c, s, p, &ranking);
        add_waiting_update(l, &c->catalog, i);
        if (i)
            text_reply_add(l, "  %s is %s: %s", ulid_text(instance_id(i)).s,
                           state_text(&c->catalog, i), reason_text(l, &c->catalog, i));
    }
    if (withdrawn > 1)
        text_reply_add(l, "%u more slots are withdrawn", withdrawn - 1);
    arena_deinit(&mem);
}

/* Reads the verdict on the command that last set the service's count. */
static bool read_count_verdict(const struct state *state, const struct service *s,
                               struct arena *mem, struct command_event_row *ret)
{
    const struct row *row = state_get(state, TABLE_ID_COUNT, ulid_bytes(&s->id));
    struct count_row count;
    struct wire_error err;

    return row && !count_row_decode(&count, row->value, mem, &err) &&
           cmd_txn_find_verdict(state, &count.command, mem, ret);
}

/* Shows the autoscaling policy, the last decision with its inputs, and the last change of the count, manual or
 * automatic. */
static void add_autoscaling(struct text_reply *l, const struct autoscaler *scaling,
                            const struct context *c, const struct turn *t, const struct service *s)
{
    const struct scale_spec *spec = demand_scale_spec(&c->catalog, s);
    const struct scaled_service *scaled = spec ? autoscaler_find(scaling, &s->id) : NULL;
    struct command_event_row verdict;
    struct buf text = {0};
    struct ulid coordinator;

    if (!spec)
        return;
    text_reply_add(l, "it autoscales from %u to %u instances, by %s", spec->min, spec->max,
                   scale_by_name(spec->metric));
    if (spec->metric == SCALE_BY_QUEUE && coordinator_is_self(&c->catalog, &s->id) &&
        !demand_total(&scaling->demand, &s->id, t->now_us, &(uint64_t){0}, &(bool){false})) {
        text_reply_add(
            l, "  its queues are not measured, so its count stays: see `kith why kith-gateway`");
    } else if (scaled) {
        autoscaler_print(&text, scaled, spec);
        text_reply_add(l, "  " BYTES_FMT, BYTES_ARG(buf_bytes(&text)));
    } else if (coordinator_is_self(&c->catalog, &s->id)) {
        text_reply_add(l, "  its load is not known yet");
    } else if (coordinator_find(&c->catalog, &s->id, &coordinator)) {
        text_reply_add(
            l, "  " BYTES_FMT " makes the scaling decisions: run `kith why` there for details",
            BYTES_ARG(node_display_name(&c->catalog, &coordinator)));
    }
    if (vertical_scale_is_enabled(spec)) {
        buf_reset(&text);
        autoscaler_print_size(&text, scaled, startable_spec(&c->catalog, s));
        text_reply_add(l, "  " BYTES_FMT, BYTES_ARG(buf_bytes(&text)));
    }
    if (read_count_verdict(t->state, s, &l->mem, &verdict))
        text_reply_add(l, "  last: " BYTES_FMT, BYTES_ARG(verdict.why));
    buf_deinit(&text);
}

/* Shows the actions of auto-remediation. */
static void add_remediation(struct text_reply *l, const struct turn *t, const struct service *s)
{
    struct bytes lines[REMEDIATION_LINES_MAX];
    uint32_t n = heal_explain(t, &s->id, lines, REMEDIATION_LINES_MAX, &l->mem);

    for (uint32_t i = 0; i < n; i++)
        text_reply_add(l, BYTES_FMT, BYTES_ARG(lines[i]));
}

static void add_bus_exclusion(struct text_reply *l, const struct catalog *c,
                              const struct service *s)
{
    struct buf why = {0};

    if (bus_is_excluded(c, s, &why))
        text_reply_add(l, "it has no access to the message bus: %s", buf_cstr(&why));
    buf_deinit(&why);
}

void explain_why(struct control *control, struct turn *t, const struct incoming *in)
{
    struct context *c = &control->context;
    struct text_reply l = {0};
    struct get_why request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_why_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    const struct service *s = catalog_find(&c->catalog, request.target);
    const struct instance *i = s ? NULL : find_instance(c, request.target);

    if (s) {
        add_service(&l, &control->scheduler, c, t, s);
        why_memory_explain(&l, &c->catalog, in->permissions, s, /* only= */ NULL);
        why_conflicts_explain(&l, &c->catalog, in->permissions, s);
        add_autoscaling(&l, &control->autoscaler, c, t, s);
        add_remediation(&l, t, s);
        add_bus_exclusion(&l, &c->catalog, s);
        mesh_report_explain(&l, &control->mesh_report, c, t->state, serving_spec(&c->catalog, s));
        ingress_explain(&l, c, t->state, serving_spec(&c->catalog, s));
        https_explain(&l, c, t, s);
    } else if (i) {
        add_instance(&l, c, i);
        why_memory_explain(&l, &c->catalog, in->permissions, i->service, i);
    }
    if (!s && !i) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "%s",
                  find_instance_error_text(c, request.target, &mem));
    } else {
        why_output_respond(control, t, in, &l, s, i);
    }
    text_reply_deinit(&l);
    arena_deinit(&mem);
}
