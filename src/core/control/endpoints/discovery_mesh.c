#include "core/control/endpoints/discovery_mesh.h"

#include "core/control/catalog/catalog.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/transition.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/mesh_canaries.h"
#include "core/control/endpoints/remote_mesh.h"
#include "core/control/endpoints/route_merge.h"
#include "core/control/endpoints/route_passwords.h"
#include "core/control/services/spec_vars.h"
#include "core/state/hash.h"
#include "core/wire/config_rules.h"
#include "core/wire/ingress_names.h"

#include <string.h>

/* ---- allowed callers ---- */

/*
 * Applies `allow:` without an outage. A permitted caller is identified by its own address, which it gets when it
 * starts. So when a list of callers takes effect, all callers stay permitted until the listed ones have restarted with
 * their addresses.
 */

static bool has_outdated_instance(const struct catalog *c, const struct service *caller)
{
    const struct service_spec *spec = startable_spec(c, caller);
    struct instance *i;
    bool outdated = false;

    if (!spec || spec->on_change == ON_CHANGE_IGNORE || !spec_uses_variable(spec, "mesh"))
        return false;
    uint64_t values = spec_vars_hash(c, spec);

    INSTANCES_FOREACH (i, service_instances(caller)) {
        struct arena mem = {0};

        outdated = outdated ||
                   (instance_is_running(c, i) && instance_decode(i, &mem)->values_hash != values);
        arena_deinit(&mem);
    }
    return outdated;
}

/* Whether an allowed caller still has an instance that was started with outdated variable values, and is going to
 * restart. */
static bool is_allow_pending(const struct catalog *c, const struct service_spec *spec)
{
    bool pending = false;

    for (uint32_t i = 0; i < spec->mesh.allow_n && !pending; i++) {
        const struct service *caller = catalog_find(c, spec->mesh.allow[i]);

        pending = caller && has_outdated_instance(c, caller);
    }
    return pending;
}

/* ---- lookups ---- */

static bool has_other_claimant(const struct catalog *c, const struct service *s, struct bytes name)
{
    const struct ingress_claim *claim = ingress_claims_find_name(c, name);

    while (claim && claim->service == s)
        claim = ingress_claims_next_sharer(c, claim);
    return claim != NULL;
}

/* A service that cannot answer yet must not take requests away from another one. */
static bool is_premature(const struct catalog *c, const struct service *s, uint32_t index,
                         struct arena *mem)
{
    if (stack_holds_cover(c->state, serving_spec(c, s)))
        return true;
    if (!s->transition || !s->transition->is_new)
        return false;
    struct bytes name = ingress_route_of(serving_spec(c, s), index, mem).name;
    struct bytes wildcard =
        bytes_str(arena_printf(mem, "*." BYTES_FMT, BYTES_ARG(ingress_name_parent(name))));

    return service_is_held(s) || has_other_claimant(c, s, name) ||
           has_other_claimant(c, s, wildcard) ||
           has_other_claimant(c, s, bytes_str(INGRESS_ANY_NAME));
}

/* Removes those ingress names, and the ones for which another service has the winning claim. */
static void drop_conflicting_names(struct mesh_spec *spec, const struct catalog *c,
                                   const struct service *s, struct arena *mem)
{
    uint32_t count = ingress_names_count(spec);
    struct ingress_name *names = arena_array(mem, count, sizeof(*names));

    for (uint32_t k = 0; k < count; k++) {
        /* A service that is being removed has no claims left to compare. */
        const struct ingress_claim *winner =
            s->row.desired == DESIRED_REMOVED
                ? ingress_claims_owner(c, ingress_route_of(serving_spec(c, s), k, mem))
                : ingress_claims_winner(c, s, k);

        if (!winner && !is_premature(c, s, k, mem))
            names[k] = ingress_names_get(spec, k);
    }
    ingress_names_replace(spec, names, mem);
}

/* The id is derived, so that the log continues after a restart of the daemon. */
static void fill_access_log(struct lookup_mesh *m, const struct context *c, const struct service *s,
                            const struct service_spec *spec)
{
    uint64_t hash = hash64_pair(ulid_bytes(&c->self), ulid_bytes(&s->id));

    m->access_log = s->id;
    memcpy(m->access_log.b + sizeof(m->access_log.b) - sizeof(hash), &hash, sizeof(hash));
    m->log_source = (struct run_source){.service = s->row.name,
                                        .service_id = s->id,
                                        .stack = spec->stack.name,
                                        .slot = bytes_str(INGRESS_LOG_SLOT),
                                        .logs = spec->logs};
}

/* Lets the instances of other versions share the routes of the serving one where that is safe. Only a healthy version
 * may restrict those routes for it. */
static void add_other_versions(struct lookup_mesh *m, const struct context *c,
                               const struct state *state, const struct service *s,
                               struct arena *mem)
{
    struct running_versions all = transition_list_serving(&c->catalog, s, mem);
    struct version_port *ports = arena_array(mem, all.count, sizeof(*ports));

    m->other_ports = ports;
    for (const struct running_version *v = all.items + 1; v < all.items + all.count; v++) {
        struct lookup_mesh other = {.spec = v->spec->mesh}, merged = *m;

        route_passwords_fill(&other, c, state, v->spec, mem);
        enum route_merge_result result = route_merge(&merged, &other, mem);
        bool restricts = result == ROUTES_RESTRICTED && v->health == VERSION_HEALTHY;

        if (restricts)
            *m = merged;
        ports[m->other_ports_n++] =
            (struct version_port){.version = v->id,
                                  .port_name = other.spec.port,
                                  .excluded = result != ROUTES_UNCHANGED && !restricts};
    }
}

void discovery_mesh_fill(struct endpoint_set *ep, const struct context *c, const struct turn *t,
                         struct effect_lookup *e, struct arena *mem)
{
    struct lookup_mesh *list = arena_array(mem, e->services_n, sizeof(*list));

    e->mesh = list;
    for (uint32_t k = 0; k < e->services_n; k++) {
        struct bytes name = e->services[k].name;
        const struct service *s = catalog_find(&c->catalog, name);
        const struct service_spec *spec = s ? serving_spec(&c->catalog, s) : NULL;

        if (!spec || spec->mesh.kind == MESH_KIND_NONE) {
            e->mesh_n += remote_mesh_fill_entry(ep, c, t, &e->services[k], &list[e->mesh_n], mem);
            continue;
        }
        const struct port_spec *port = route_find_port(spec, spec->mesh.port);
        struct lookup_mesh *m = &list[e->mesh_n++];

        *m = (struct lookup_mesh){.service = name,
                                  .address = mesh_address_of(c->mesh_addrs, name, mem),
                                  .spec = spec->mesh,
                                  .version = *serving_version(s),
                                  .scales_to_zero =
                                      config_rules_scales_by_requests(spec) && !spec->scale.min};
        if (config_rules_scales_by_requests(spec))
            m->concurrency = spec->scale.concurrency ? spec->scale.concurrency : 1;
        drop_conflicting_names(&m->spec, &c->catalog, s, mem);
        route_passwords_fill(m, c, t->state, spec, mem);
        m->port_number = port ? route_port_number(port) : 0;
        add_other_versions(m, c, t->state, s, mem);
        remote_mesh_set_fallback(ep, c, t, spec, m, mem);
        m->callers = mesh_list_callers(c->mesh_addrs, spec, &m->callers_n, mem);
        if (spec->mesh.access_log)
            fill_access_log(m, c, s, spec);
        mesh_canaries_fill(m, t->state, s, spec, mem);
        if (is_allow_pending(&c->catalog, spec)) {
            m->spec.allow_n = 0;
            ep->discovery.allow_pending = true;
        }
    }
}

void discovery_mesh_recheck_allow(struct discovery *d, const struct catalog *c)
{
    const struct service *s;

    if (!d->allow_pending)
        return;
    d->allow_pending = false;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = serving_spec(c, s);

        if (spec && spec->mesh.allow_n)
            lookup_changes_add_name(&d->changes, s->row.name);
    }
}
