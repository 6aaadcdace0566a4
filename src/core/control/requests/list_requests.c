#include "core/control/requests/list_requests.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/reply.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/failover.h"
#include "core/control/endpoints/maintenance.h"
#include "core/control/endpoints/registration.h"
#include "core/control/endpoints/remote_lookup.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/service_health.h"
#include "core/control/requests/explain.h"
#include "core/control/requests/mesh_report.h"
#include "core/control/requests/service_listings.h"
#include "core/control/services/gateway_status.h"
#include "core/control/services/references.h"
#include "core/state/journal.h"
#include "core/state/loads.h"
#include "core/wire/frame.h"
#include "core/wire/handlers.h"
#include "core/wire/text.h"

#include <string.h>

#define EVENTS_LIMIT           1000u
#define FAILING_REGISTERED_MAX 256u

static void fail_unknown_service(struct turn *t, const struct incoming *in, struct bytes name)
{
    turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT, BYTES_ARG(name));
}

/* -- services -- */

/* Fills info->cyclic_deps with the `needs` entries that the dependency graph ignores. */
static void list_ignored_needs(const struct context *c, const struct service *s,
                               struct service_info *info, struct arena *mem)
{
    const struct service_spec *spec = target_spec(&c->catalog, s);
    struct bytes *ignored = arena_array(mem, spec ? spec->needs_n : 0, sizeof(*ignored));

    info->cyclic_deps = ignored;
    for (uint32_t k = 0; spec && k < spec->needs_n; k++) {
        const struct service *need = catalog_find(&c->catalog, spec->needs[k]);

        if (need && graph_edge_state(c->catalog.graph, &s->id, &need->id) == GRAPH_HELD)
            ignored[info->cyclic_deps_n++] = spec->needs[k];
    }
}

/* Lists the ids of other services that have the same name as `s`. */
static void list_aliases(const struct context *c, const struct service *s,
                         struct service_info *info, struct arena *mem)
{
    struct ulid *aliases = arena_array(mem, SERVICE_INFO_ALIASES_MAX_ITEMS, sizeof(*aliases));

    info->aliases = aliases;
    for (const struct name_ref *m = name_refs_first(&c->catalog, s->row.name); m;
         m = name_refs_next(m)) {
        const struct service *other = m->service;

        if (other != s && other->has_row && bytes_equal(other->row.name, s->row.name) &&
            info->aliases_n < SERVICE_INFO_ALIASES_MAX_ITEMS)
            aliases[info->aliases_n++] = other->id;
    }
}

static uint32_t count_registered(const struct endpoint_set *ep, const struct context *c,
                                 struct bytes name)
{
    struct registrations_walk registered = registrations_of_service(ep, c, name);
    uint32_t count = 0;

    while (registrations_next(&registered))
        count++;
    return count;
}

static bool is_registration_failing(const struct endpoint_set *ep, const struct registration *r,
                                    const struct registration_row *row)
{
    const struct ulid *node = registration_node(r);

    return row->health == ENDPOINT_HEALTH_CRITICAL ||
           maintenance_find_reason(ep, node, registration_id(r)) ||
           (registrations_host_health(ep, node) == ENDPOINT_HEALTH_CRITICAL &&
            !registration_is_external(row));
}

/* Lists up to FAILING_REGISTERED_MAX services that Kith does not run and that have a failing endpoint. */
static uint32_t list_failing_registered(const struct endpoint_set *ep, const struct context *c,
                                        struct service_info *items)
{
    const struct registration *first, *r;
    struct bytes name = {0};
    struct arena mem = {0};
    uint32_t count = 0;

    INSTANCES_FOREACH (first, &ep->registrations.by_service) {
        if (bytes_equal(name, registration_service(first)))
            continue;
        name = registration_service(first);
        if (!name.len || count == FAILING_REGISTERED_MAX || catalog_find(&c->catalog, name))
            continue;
        struct registrations_walk walk = registrations_of_service(ep, c, name);
        struct service_info info = {.name = name};

        while ((r = registrations_next(&walk)) != NULL) {
            info.registered++;
            info.healthy += !is_registration_failing(ep, r, registration_read(r, &mem));
            arena_reset(&mem);
        }
        info.condition = info.healthy ? SERVICE_CONDITION_DEGRADED : SERVICE_CONDITION_DOWN;
        if (info.healthy < info.registered)
            items[count++] = info;
    }
    arena_deinit(&mem);
    return count;
}

/* Returns the cluster that runs the service while this cluster is its standby, or an empty name. */
static struct bytes find_primary_cluster(const struct turn *t, const struct service *s,
                                         struct arena *mem)
{
    struct realm realm;

    if (s->row.desired != DESIRED_STOPPED ||
        !realm_is_standby_service(t->state, s->row.name, &realm, mem))
        return (struct bytes){0};
    return realm.row.bridge;
}

static struct bytes describe_crashes(const struct catalog *c, const struct service *s,
                                     struct arena *mem)
{
    const struct instance *i = service_health_find_crashing(c, s);

    if (!i)
        return (struct bytes){0};
    const char *text =
        arena_printf(mem, "has crashed repeatedly %s", assessment_describe_instance(c, i, mem));

    return wire_text_sanitize(mem, bytes_str(text), SERVICE_INFO_PROBLEM_MAX);
}

static void list_functions(const struct service_spec *spec, struct service_info *info,
                           struct arena *mem)
{
    struct function_spec *all =
        arena_array(mem, spec->functions_n + spec->handlers_n, sizeof(*all));
    uint32_t n = 0;

    for (uint32_t i = 0; i < spec->functions_n; i++)
        all[n++] = spec->functions[i];
    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        if (spec->handlers[i].kind == HANDLER_KIND_FUNCTION)
            all[n++] = handler_as_function(spec->stack.name, &spec->handlers[i], mem);
    }
    info->functions = all;
    info->functions_n = n < SERVICE_INFO_FUNCTIONS_MAX_ITEMS ? n : SERVICE_INFO_FUNCTIONS_MAX_ITEMS;
}

static void fill_service(const struct endpoint_set *ep, const struct scheduler *scheduler,
                         const struct context *c, const struct turn *t, const struct service *s,
                         const struct get_services *request, struct service_info *info,
                         struct ranking *ranking)
{
    struct arena *mem = ranking->mem;

    *info = (struct service_info){
        .id = s->id,
        .name = s->row.name,
        .count = s->has_count ? s->count.count : 0,
        .every_host = service_is_per_host(s),
        .running = service_count_running(&c->catalog, s),
        .healthy = service_count_healthy(&c->catalog, s),
        .desired = s->row.desired,
        .spec_id = s->row.spec,
        .version = version_last_change(t->state, &s->id).command,
        .spec = request->service.len ? references_display_spec(&c->catalog, s, mem) : NULL,
        .condition = service_health_condition(&c->catalog, s),
        .problem = explain_problem(scheduler, c, s, ranking),
        .registered = count_registered(ep, c, s->row.name),
        .active_cluster = find_primary_cluster(t, s, mem),
    };
    const struct service_spec *spec = target_spec(&c->catalog, s);

    if (info->condition == SERVICE_CONDITION_SCALED_TO_ZERO && info->registered)
        info->condition = SERVICE_CONDITION_HEALTHY;
    if (!info->problem.len)
        info->problem = describe_crashes(&c->catalog, s, mem);
    if (!info->problem.len && gateway_service_problem(&c->catalog, s))
        info->problem = bytes_str(gateway_service_problem(&c->catalog, s));
    if (!info->problem.len && !s->is_job && stack_holds_cover(c->catalog.state, spec))
        info->problem = bytes_str(
            "its clients are held. If `kith import docker` or `kith export docker` has ended, repeat or cancel it");
    if (!info->problem.len) {
        info->problem = explain_broken_rule(&c->catalog, s, ranking);
        if (!info->problem.len)
            info->problem = explain_blocked_update(&c->catalog, s, ranking);
        if (info->problem.len)
            info->condition = SERVICE_CONDITION_MISPLACED;
    } else if (s->is_job && service_is_active(&c->catalog, s)) {
        info->condition = SERVICE_CONDITION_BLOCKED;
    }
    if (spec) {
        info->image = spec->container.image;
        info->digest = spec->container.digest;
    }
    info->has_slo = spec && (spec->sla.available_ppm || spec->sla.latency_p95_ms);
    if (spec && request->functions)
        list_functions(spec, info, mem);
    if (service_is_per_host(s))
        info->count = service_desired_count(&c->catalog, s);
    list_ignored_needs(c, s, info, mem);
    list_aliases(c, s, info, mem);
}

/* Walks the names in order. Each resolves to the service in effect, whose entry also lists its aliases. */
void handle_get_services(struct service_listings *listings, struct endpoint_set *ep,
                         struct scheduler *scheduler, const struct mesh_report *mesh,
                         struct context *c, struct turn *t, const struct incoming *in)
{
    uint32_t items_n = 0;
    struct service_info *items, registered = {0};
    struct get_services request;
    const struct content *n;
    struct arena mem = {0};
    struct ranking ranking = {.mem = &mem};
    struct wire_error err;
    size_t count = 0;

    if (get_services_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    NAMES_FOREACH(n, &c->catalog)
    count++;
    bool with_registered = request.failing_registered && !request.service.len &&
                           count + FAILING_REGISTERED_MAX <= SERVICES_SERVICES_MAX_ITEMS;

    items =
        arena_array(&mem, count + (with_registered ? FAILING_REGISTERED_MAX : 0), sizeof(*items));
    NAMES_FOREACH(n, &c->catalog)
    {
        const struct service *s = request.service.len
                                      ? catalog_find(&c->catalog, content_key(n))
                                      : catalog_find_current(&c->catalog, content_key(n));

        if (!s || (request.service.len && !bytes_equal(content_key(n), request.service)))
            continue;
        fill_service(ep, scheduler, c, t, s, &request, &items[items_n], &ranking);
        items_n++;
    }
    if (with_registered)
        items_n += list_failing_registered(ep, c, items + items_n);
    if (request.service.len && items_n)
        items[0].mesh = mesh_report_describe(mesh, c, items[0].spec, &mem);
    if (request.service.len && !items_n &&
        (registered.registered = count_registered(ep, c, request.service)) > 0) {
        registered.name = request.service;
        items = &registered;
        items_n = 1;
    }
    if (request.service.len && !items_n)
        fail_unknown_service(t, in, request.service);
    else
        service_listings_respond(listings, c, t, in, items, items_n);
    arena_deinit(&mem);
}

/* -- instances -- */

static void fill_instance(const struct context *c, const struct service *s,
                          const struct instance *i, struct instance_info *info, struct arena *mem)
{
    const struct member *m = members_get(c->catalog.members, instance_node(i));
    const struct instance_row *reported = instance_decode(i, mem);
    struct buf slot = {0};

    struct slot at = instance_slot(i);
    slot_print(&slot, &at);
    *info = (struct instance_info){
        .id = *instance_id(i),
        .service = s->has_row ? s->row.name : bytes_str("?"),
        .node = *instance_node(i),
        .node_name = node_name(&c->catalog, instance_node(i)),
        .state = i->state,
        .healthy = instance_is_healthy(&c->catalog, i),
        .addr = reported->addr,
        .ports = reported->ports,
        .ports_n = reported->ports_n,
        .pid = reported->pid,
        .restarts = reported->restarts,
        .slot = arena_bytes(mem, buf_bytes(&slot)),
        .started_ms = reported->started_ms,
        .epoch = reported->epoch,
        .fence = reported->fence,
        .reason = reported->reason,
        .waiting_for = reported->waiting_for,
        .waiting_for_n = reported->waiting_for_n,
        .node_state = m ? m->state : MEMBER_STATE_UNKNOWN,
        .node_restarting = node_is_restarting(&c->catalog, instance_node(i)),
    };
    buf_deinit(&slot);
}

static bool is_instance_listed(const struct context *c, const struct instance *i, bool all)
{
    if (all)
        return true;
    return (node_is_alive(&c->catalog, instance_node(i)) || instance_is_healthy(&c->catalog, i)) &&
           i->state != INSTANCE_STATE_REFUSED &&
           (i->state != INSTANCE_STATE_STOPPED || instance_is_placed(&c->catalog, i));
}

void handle_get_instances(struct context *c, struct turn *t, const struct incoming *in)
{
    struct instances response = {0};
    struct instance_info *items;
    struct get_instances request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;
    struct service *s;
    struct instance *i;

    if (get_instances_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    const struct service *only = catalog_find(&c->catalog, request.service);

    items = arena_array(&mem, c->catalog.instances.count, sizeof(*items));
    response.instances = items;
    SERVICES_FOREACH(s, &c->catalog)
    {
        INSTANCES_FOREACH (i, service_instances(s)) {
            if ((!only || s == only) && is_instance_listed(c, i, request.all))
                fill_instance(c, s, i, &items[response.instances_n++], &mem);
        }
    }
    if (request.service.len && !only) {
        fail_unknown_service(t, in, request.service);
    } else {
        instances_encode(&out, &response);
        reply_send(t, in, WIRE_INSTANCES, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* -- endpoints -- */

/* Adds the latency that the instance's host last reported, if any. */
static void add_load(const struct turn *t, const struct instance *i, struct endpoint_info *ret)
{
    struct load_value v;

    if (!loads_get_endpoint(t->loads, instance_node(i), instance_id(i), t->now_us, &v))
        return;
    ret->latency_us = 100u * v.value;
    ret->load_age_ms = (uint64_t)((t->now_us - v.measured_us) / KITH_MS);
}

static uint32_t count_ports(const struct endpoint_set *ep, const struct context *c,
                            const struct service *s, struct bytes name)
{
    struct registrations_walk registered = registrations_of_service(ep, c, name);
    const struct registration *r;
    struct instance *i;
    uint32_t count = 0;

    while ((r = registrations_next(&registered)) != NULL)
        count += r->ports_n ? r->ports_n : 1u;
    INSTANCES_FOREACH (i, service_instances(s))
        count += instance_is_healthy(&c->catalog, i) ? i->ports_n : 0;
    return count;
}

static void add_instance(const struct endpoint_set *ep, const struct context *c,
                         const struct turn *t, const struct service *s, const struct instance *i,
                         struct endpoints *ret, struct arena *mem)
{
    struct endpoint_info *items = (struct endpoint_info *)(uintptr_t)ret->endpoints;
    const struct service_spec *spec = target_spec(&c->catalog, s);
    const struct instance_row *reported = instance_decode(i, mem);

    if (!instance_is_healthy(&c->catalog, i) ||
        maintenance_find_reason(ep, instance_node(i), instance_id(i)) ||
        registrations_host_health(ep, instance_node(i)) == ENDPOINT_HEALTH_CRITICAL)
        return;
    for (uint32_t k = 0; k < reported->ports_n; k++) {
        items[ret->endpoints_n] = (struct endpoint_info){
            .instance = *instance_id(i),
            .node = *instance_node(i),
            .addr = reported->addr,
            .port_name = reported->ports[k].name,
            .port = reported->ports[k].port,
            .tags = spec ? spec->tags : NULL,
            .tags_n = spec ? spec->tags_n : 0,
        };
        add_load(t, i, &items[ret->endpoints_n++]);
    }
}

static void add_registration(const struct endpoint_set *ep, const struct registration *r,
                             struct endpoints *ret, struct arena *mem)
{
    const struct registration_row *reported = registration_read(r, mem);
    struct endpoint_info *items = (struct endpoint_info *)(uintptr_t)ret->endpoints;
    struct endpoint_info base = {
        .instance = *registration_id(r),
        .node = *registration_node(r),
        .addr = reported->addr,
        .tags = reported->tags,
        .tags_n = reported->tags_n,
        .registration = reported->name,
    };

    if (is_registration_failing(ep, r, reported))
        return;
    for (uint32_t k = 0; k < reported->ports_n; k++) {
        items[ret->endpoints_n] = base;
        items[ret->endpoints_n].port_name = reported->ports[k].name;
        items[ret->endpoints_n++].port = reported->ports[k].port;
    }
    if (reported->ports_n == 0)
        items[ret->endpoints_n++] = base;
}

/* Lists healthy instances first, then externally registered endpoints. */
static void list_endpoints(const struct endpoint_set *ep, const struct context *c,
                           const struct turn *t, struct bytes name, struct endpoints *ret,
                           struct arena *mem)
{
    const struct service *s = catalog_find(&c->catalog, name);
    struct registrations_walk registered = registrations_of_service(ep, c, name);
    const struct registration *r;
    struct instance *i;

    ret->endpoints = arena_array(mem, count_ports(ep, c, s, name), sizeof(*ret->endpoints));
    INSTANCES_FOREACH (i, service_instances(s))
        add_instance(ep, c, t, s, i, ret, mem);
    while ((r = registrations_next(&registered)) != NULL)
        add_registration(ep, r, ret, mem);
}

/* Appends the endpoints of a remote cluster that takes overflow while the service's own hosts are busy. */
static void add_overflow_endpoints(const struct endpoint_set *ep, const struct context *c,
                                   const struct turn *t, struct bytes name, struct endpoints *ret,
                                   struct arena *mem)
{
    struct bytes overflow = failover_overflow(ep, c, t, name, mem);
    struct endpoints others = {0};

    if (!overflow.len || !remote_lookup_list(t, overflow, &others, mem) || !others.endpoints_n)
        return;
    struct endpoint_info *all =
        arena_array(mem, ret->endpoints_n + others.endpoints_n, sizeof(*all));

    if (ret->endpoints_n)
        memcpy(all, ret->endpoints, ret->endpoints_n * sizeof(*all));
    memcpy(all + ret->endpoints_n, others.endpoints, others.endpoints_n * sizeof(*all));
    ret->endpoints = all;
    ret->endpoints_n += others.endpoints_n;
}

void handle_get_endpoints(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct endpoints response = {0};
    struct get_endpoints request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (get_endpoints_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (remote_lookup_list(t, request.service, &response, &mem)) {
        endpoints_encode(&out, &response);
        reply_send(t, in, WIRE_ENDPOINTS, &out);
    } else if (!catalog_find(&c->catalog, request.service) &&
               !registrations_has_any(ep, c, request.service)) {
        fail_unknown_service(t, in, request.service);
    } else {
        struct bytes failover = failover_replacement(ep, c, t, request.service, &mem);

        if (!failover.len || !remote_lookup_list(t, failover, &response, &mem)) {
            list_endpoints(ep, c, t, request.service, &response, &mem);
            add_overflow_endpoints(ep, c, t, request.service, &response, &mem);
        }
        endpoints_encode(&out, &response);
        reply_send(t, in, WIRE_ENDPOINTS, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* -- events -- */

void handle_get_events(struct turn *t, const struct incoming *in)
{
    struct get_events request;
    struct events response = {0};
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (get_events_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else {
        uint32_t limit =
            request.limit && request.limit < EVENTS_EVENTS_MAX_ITEMS ? request.limit : EVENTS_LIMIT;

        (request.newest ? journal_read_newest : journal_read)(t->journal, request.after, limit,
                                                              &response, &mem);
        events_encode(&out, &response);
        reply_send(t, in, WIRE_EVENTS, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}
