#include "core/control/requests/stack_requests.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/auto_update.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/overcommit.h"
#include "core/control/commands/resize.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/common/reply.h"
#include "core/control/endpoints/loaded_routes.h"
#include "core/control/host/preflight.h"
#include "core/control/network/attachment.h"
#include "core/control/network/spec_isolation.h"
#include "core/control/placement/host_fit.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/slot_data.h"
#include "core/control/requests/rollout.h"
#include "core/control/services/progress.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/ingress_names.h"
#include "core/wire/mount_traits.h"
#include "core/wire/route_lookup.h"
#include "core/wire/text.h"

#include <string.h>

struct stack_listing {
    const struct scheduler *scheduler;
    const struct context *c;
    const struct turn *t;
    struct arena *mem;
    bool detailed;
    struct ranking *ranking; /* shared by all services */
};

/* ---- the state of a service ---- */

/* Whether this instance will not become healthy without a change. */
static bool has_failed(const struct instance *i, const struct instance_row *reported)
{
    return reported->config_error || i->state == INSTANCE_STATE_FAILED ||
           i->state == INSTANCE_STATE_UNHEALTHY || (i->done && !i->succeeded);
}

/* Sets ret->failure and the instance concerned. */
static void find_failure(const struct stack_listing *l, const struct service *s,
                         struct stack_service *ret)
{
    struct bytes rollback = rollout_rollback_reason(l->t->state, s, l->mem);
    struct ulid applied = service_applied_version(s);
    struct version_row verdict;
    const struct instance *i;

    if (rollback.len)
        ret->failure =
            bytes_str(arena_printf(l->mem, "rolled back: " BYTES_FMT, BYTES_ARG(rollback)));
    if (rollback.len && version_read_verdict(l->t->state, &s->id, &applied, &verdict, l->mem))
        ret->instance = verdict.instance;
    /* Among the instances of the applied version and the latest restart, pick the first that has failed, or else the
     * instance with the most exits. A settled service without a rollback needs no search. */
    INSTANCES_FOREACH (i, service_instances(ret->settled && !rollback.len ? NULL : s)) {
        const struct instance_row *reported = instance_decode(i, l->mem);

        if (!ulid_equal(&reported->spec, &applied) ||
            reported->restart_stamp != s->row.restart_stamp || i->succeeded ||
            (!rollback.len && !instance_is_placed(&l->c->catalog, i)))
            continue;
        if (ulid_is_zero(&ret->instance) || reported->exits > ret->exits ||
            has_failed(i, reported)) {
            ret->instance = *instance_id(i);
            ret->exits = reported->exits;
        }
        if (!has_failed(i, reported))
            continue;
        if (!rollback.len)
            ret->failure = bytes_str(
                arena_printf(l->mem, "%s on " BYTES_FMT ": " BYTES_FMT,
                             i->state == INSTANCE_STATE_UNHEALTHY ? "unhealthy" : "failed",
                             BYTES_ARG(node_name(&l->c->catalog, instance_node(i))),
                             BYTES_ARG(reported->reason)));
        return;
    }
}

/* Returns why the instance's host refuses to start the current version; empty if it does not. */
static struct bytes find_refusal(const struct stack_listing *l, const struct service *s,
                                 const struct instance *i)
{
    struct bytes reason = instance_decode(i, l->mem)->reason;
    struct bytes prefix =
        bytes_str(arena_printf(l->mem, PREFLIGHT_FAILED_FORMAT, ulid_text(&s->row.spec).s));

    if (bytes_starts(reason, prefix))
        return bytes_of(reason.data + prefix.len, reason.len - prefix.len);
    return i->state == INSTANCE_STATE_REFUSED ? reason : (struct bytes){0};
}

/* Returns a host that has data of the service and is down, or NULL. */
static const struct ulid *find_down_data_host(const struct catalog *c, const struct service *s)
{
    bool stateful = spec_is_stateful(target_spec(c, s));
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct ulid *node = &p->row.node;

        if (service_wants_slot(c, s, &p->slot) && !ulid_is_zero(node) && !node_is_alive(c, node) &&
            !node_is_restarting(c, node) && (stateful || slot_data_is_pinned(c, p)))
            return node;
    }
    return NULL;
}

/* Prints why the service cannot progress: its data is on a host that is down and cannot fail over,
 * a host refused a slot, or no host
 * fits. The coordinator keeps trying. */
static void print_blocker(struct buf *out, const struct stack_listing *l, const struct service *s)
{
    const struct catalog *c = &l->c->catalog;
    const struct ulid *down = find_down_data_host(c, s);
    uint32_t placed = 0;
    struct placement *p;

    if (down) {
        const struct volume *v = snapshot_volume_of(c, target_spec(c, s));
        struct ulid standby;

        if (!v || copy_status_why_no_failover(c, l->t, v, &standby, l->mem))
            buf_printf(out, "its data is on " BYTES_FMT ", which is down",
                       BYTES_ARG(node_name(c, down)));
        return;
    }
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (!service_wants_slot(c, s, &p->slot) || ulid_is_zero(&p->row.node))
            continue;
        const struct instance *i = catalog_placed_instance(c, p);
        struct bytes refusal = i ? find_refusal(l, s, i) : (struct bytes){0};

        if (refusal.len) {
            buf_printf(out, "refused by " BYTES_FMT ": " BYTES_FMT,
                       BYTES_ARG(node_name(c, &p->row.node)), BYTES_ARG(refusal));
            return;
        }
        placed += !(i && i->being_replaced);
    }
    if (placed < service_desired_count(c, s) &&
        (spec_is_one_per_host(target_spec(c, s)) || !host_fit_exists(c, s, l->ranking)))
        host_fit_explain(out, c, s, l->ranking);
}

static struct bytes find_blocker(const struct stack_listing *l, const struct service *s)
{
    struct buf text = {0};

    if (!s->is_job && service_is_active(&l->c->catalog, s))
        print_blocker(&text, l, s);
    struct bytes ret = wire_text_sanitize(l->mem, buf_bytes(&text), STACK_SERVICE_BLOCKED_MAX);

    buf_deinit(&text);
    return ret;
}

static const char *describe_state(const struct catalog *c, const struct service *s,
                                  const struct service_spec *spec, const struct progress *p,
                                  const struct stack_service *info)
{
    if (s->row.skipped)
        return "skipped";
    if (s->row.desired != DESIRED_RUNNING)
        return s->row.desired == DESIRED_STOPPED ? "stopped" : "removing";
    if (!info->settled && info->failure.len)
        return p->healthy_count ? "degraded" : "failed";
    if (!info->settled && !s->is_job && find_down_data_host(c, s))
        return p->healthy_count ? "degraded" : "down";
    if (!info->settled && p->updated_count && name_refs_is_migration(c, s))
        return "running";
    if (!info->settled)
        return p->healthy_count > p->updated_count ? "updating" : "starting";
    if (s->is_job)
        return "scheduled";
    if (!p->desired_count)
        return "stopped";
    if (service_count_done(s, /* succeeded= */ true) == p->desired_count)
        return "completed";
    return spec->check.kind == CHECK_KIND_NONE ? "running" : "healthy";
}

static void list_hosts(const struct stack_listing *l, const struct service *s,
                       struct stack_service *ret)
{
    struct bytes *hosts = arena_array(l->mem, STACK_SERVICE_HOSTS_MAX_ITEMS, sizeof(*hosts));
    const struct instance *i;

    ret->hosts = hosts;
    INSTANCES_FOREACH (i, service_instances(s)) {
        struct bytes name = node_name(&l->c->catalog, instance_node(i));
        uint32_t k = 0;

        while (k < ret->hosts_n && !bytes_equal(hosts[k], name))
            k++;
        if (k == ret->hosts_n && k < STACK_SERVICE_HOSTS_MAX_ITEMS &&
            instance_is_running(&l->c->catalog, i))
            hosts[ret->hosts_n++] = name;
    }
}

static const char *format_port_range(struct arena *mem, unsigned first, unsigned more)
{
    if (!first)
        return "auto";
    return more ? arena_printf(mem, "%u-%u", first, first + more) : arena_printf(mem, "%u", first);
}

/* The port assigned to an entry that specifies none; 0 if not assigned yet. */
static uint16_t assigned_port(const struct stack_listing *l, const struct service *s,
                              const struct published_port *p)
{
    struct service_address_row address;
    struct wire_error err;
    struct row row;

    if (!state_get_into(l->t->state, TABLE_ID_SERVICE_ADDRESS, ulid_bytes(&s->id), &row) ||
        service_address_row_decode(&address, row.value, l->mem, &err))
        return 0;
    for (uint32_t k = 0; k < address.ports_n; k++) {
        if (address.ports[k].container_port == p->container_port &&
            address.ports[k].protocol == p->protocol)
            return address.ports[k].port;
    }
    return 0;
}

static void list_resources(const struct stack_listing *l, const struct service *s,
                           const struct service_spec *spec, struct stack_service *ret)
{
    struct bytes *ports = arena_array(l->mem, spec->network.publish_n, sizeof(*ports));
    struct bytes *volumes = arena_array(l->mem, spec->container.mounts_n, sizeof(*volumes));

    for (uint32_t k = 0; k < spec->network.publish_n; k++) {
        const struct published_port *p = &spec->network.publish[k];

        ports[ret->ports_n++] = bytes_str(arena_printf(
            l->mem, BYTES_FMT "%s%s->%s/%s", BYTES_ARG(p->address), p->address.len ? ":" : "",
            format_port_range(l->mem, p->port ? p->port : assigned_port(l, s, p), p->extra_ports),
            format_port_range(l->mem, p->container_port, p->extra_ports),
            port_protocol_name(p->protocol)));
    }
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        if (spec->container.mounts[k].kind == MOUNT_KIND_VOLUME)
            volumes[ret->volumes_n++] = spec->container.mounts[k].volume;
    }
    ret->ports = ports;
    ret->volumes = volumes;
    if (spec->network.networks_n) {
        ret->aliases = spec->network.networks[0].aliases;
        ret->aliases_n = spec->network.networks[0].aliases_n;
    }
}

/* Until an instance runs the current image, shows the one that still runs. */
static void find_running_image(const struct stack_listing *l, const struct service *s,
                               struct stack_service *ret)
{
    const struct instance *i, *outdated = NULL;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_running(&l->c->catalog, i))
            continue;
        if (ulid_equal(instance_spec(i), &s->row.spec))
            return;
        outdated = i;
    }
    const struct service_spec *spec =
        outdated ? version_spec(l->t->state, &s->id, instance_spec(outdated), l->mem) : NULL;

    if (spec) {
        ret->image = spec->container.image;
        ret->digest = spec->container.digest;
    }
}

static bool awaits_first_copy(const struct stack_listing *l, const struct service_spec *spec)
{
    const struct volume *v =
        spec->copies && spec->copies->count ? snapshot_volume_of(&l->c->catalog, spec) : NULL;

    return v && copy_status_awaits_first(&l->c->catalog, l->t, v, l->mem);
}

static struct stack_service describe_service(const struct stack_listing *l, const struct service *s,
                                             const struct service_spec *spec)
{
    struct buf waits = {0};
    struct progress p;

    progress_compute(&l->c->catalog, s, &p);
    struct stack_service info = {.service = s->row.name,
                                 .name = spec->stack.service,
                                 .image = spec->container.image,
                                 .digest = spec->container.digest,
                                 .desired = p.desired_count,
                                 .ready = p.healthy_count,
                                 .settled = progress_has_converged(&l->c->catalog, s, &p)};

    if (l->detailed && !info.settled) {
        rollout_print_wait_reason(&waits, l->scheduler, l->c, l->t, s, &p);
        info.blocked = find_blocker(l, s);
    }
    if (info.settled && service_count_running(&l->c->catalog, s) &&
        start_order_awaits_conversion(&l->c->catalog, spec)) {
        info.settled = false;
        p.updated_count = 0;
        buf_str(&waits, "it restarts once its volumes are converted: see `kith volumes`");
    }
    info.waiting_for = wire_text_sanitize(l->mem, buf_bytes(&waits), STACK_SERVICE_WAITING_FOR_MAX);
    buf_deinit(&waits);
    find_failure(l, s, &info);
    info.state = bytes_str(describe_state(&l->c->catalog, s, spec, &p, &info));
    if (l->detailed && info.settled && info.ready && awaits_first_copy(l, spec)) {
        info.settled = false;
        info.waiting_for = bytes_str("its first standby copy is being made: see `kith volumes`");
    }
    find_running_image(l, s, &info);
    list_hosts(l, s, &info);
    list_resources(l, s, spec, &info);
    return info;
}

/* A stack that has returned to its previous release is settled. A client that knows only services must not take that
 * for success. */
static void report_failed_release(const struct release_row *r, struct stack_service *services,
                                  uint32_t n)
{
    bool has_culprit = false;

    for (uint32_t k = 0; k < n; k++)
        has_culprit |= bytes_equal(services[k].service, r->failed_service);
    for (uint32_t k = 0; k < n; k++) {
        if (services[k].failure.len ||
            (has_culprit && !bytes_equal(services[k].service, r->failed_service)))
            continue;
        services[k].failure = r->failure;
        services[k].instance = r->failed_instance;
    }
}

/* A stack still owns the name of a volume that was deleted, such as that of a restore drill. */
static struct stack_names list_volumes(const struct stack_listing *l, struct bytes stack)
{
    const struct catalog *c = &l->c->catalog;
    struct stack_names names = stack_list_owned(l->t->state, STACK_VOLUME, stack, l->mem);
    uint32_t n = 0;

    for (uint32_t k = 0; k < names.count; k++) {
        if (volumes_find(&c->volumes, names.items[k]) ||
            volumes_group(c, names.items[k], l->mem).services_n)
            names.items[n++] = names.items[k];
    }
    names.count = n;
    return names;
}

static struct stack_info describe_stack(const struct stack_listing *l, const struct stack_row *row)
{
    struct stack_names names = stack_list_owned(l->t->state, STACK_SERVICE, row->name, l->mem);
    struct stack_names volumes = list_volumes(l, row->name);
    struct stack_service *services = arena_array(l->mem, names.count, sizeof(*services));
    struct stack_info info = {.name = row->name,
                              .id = row->id,
                              .origin = row->origin,
                              .deployed_ms = row->deployed_ms,
                              .deployed_by = row->deployed_by,
                              .services = services,
                              .volumes = volumes.items,
                              .volumes_n = volumes.count < STACK_INFO_VOLUMES_MAX_ITEMS
                                               ? volumes.count
                                               : STACK_INFO_VOLUMES_MAX_ITEMS,
                              .images = row->images,
                              .images_n = l->detailed ? row->images_n : 0,
                              .updates = auto_update_describe(l->t, row->name, l->mem)};
    bool has_routes = false;

    for (uint32_t k = 0; k < names.count && info.services_n < STACK_INFO_SERVICES_MAX_ITEMS; k++) {
        const struct service *s = catalog_find_current(&l->c->catalog, names.items[k]);
        const struct service_spec *spec = s ? target_spec(&l->c->catalog, s) : NULL;

        if (!spec || !bytes_equal(spec->stack.name, row->name))
            continue;
        services[info.services_n++] = describe_service(l, s, spec);
        has_routes |= spec->mesh.routes_n > 0;
    }
    if (l->detailed && has_routes) {
        info.stale_ingress =
            loaded_routes_find_stale_host(&l->c->catalog, l->t->state, MEMBER_STATE_ALIVE, l->mem);
        info.unreachable_ingress =
            loaded_routes_find_stale_host(&l->c->catalog, l->t->state, MEMBER_STATE_DEAD, l->mem);
    }
    const struct release_row *release = release_read_newest(l->t->state, row->name, l->mem);

    if (!release)
        return info;
    info.release = release->number;
    info.release_id = release->id;
    info.release_withdrawn = release_is_withdrawn(release);
    if (info.release_withdrawn)
        report_failed_release(release, services, info.services_n);
    return info;
}

void stack_requests_list(const struct scheduler *scheduler, const struct context *c, struct turn *t,
                         const struct incoming *in)
{
    struct get_stacks request;
    struct wire_error err;
    struct arena mem = {0};
    struct buf out = {0};

    if (get_stacks_decode(&request, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    struct ranking ranking = {.mem = &mem};
    struct stack_listing l = {scheduler,          c, t, &mem, .detailed = request.stack.len > 0,
                              .ranking = &ranking};
    struct stack_names names = l.detailed
                                   ? (struct stack_names){&request.stack, 1}
                                   : stack_list_owned(t->state, STACK_ITSELF, request.stack, &mem);
    struct stack_info *stacks = arena_array(&mem, names.count, sizeof(*stacks));
    struct stack_list response = {.stacks = stacks};
    struct stack_row row;

    for (uint32_t k = 0; k < names.count && response.stacks_n < STACK_LIST_STACKS_MAX_ITEMS; k++) {
        if (stack_row_get(t->state, STACK_ITSELF, names.items[k], &row, &mem))
            stacks[response.stacks_n++] = describe_stack(&l, &row);
    }
    stack_list_encode(&out, &response);
    reply_send(t, in, WIRE_STACK_LIST, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}
