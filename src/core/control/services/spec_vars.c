#include "core/control/services/spec_vars.h"

#include "core/control/services/bus.h"
#include "core/control/services/functions_json.h"
#include "core/control/services/slot_addresses.h"
#include "core/network/network_range.h"
#include "core/state/hash.h"
#include "lib/base/url.h"
#include "lib/base/variables.h"

typedef void endpoint_printer(struct buf *out, struct bytes host, uint32_t port);

/* For spec_vars_hash(): omits the brackets around IPv6 addresses, so that the hash matches that of older versions. */
static void print_without_brackets(struct buf *out, struct bytes host, uint32_t port)
{
    buf_append(out, host.data, host.len);
    if (port)
        buf_printf(out, ":%u", (unsigned)port);
}

static void print_endpoints(struct buf *out, const struct catalog *c, struct bytes service,
                            endpoint_printer *print)
{
    const struct service *s = catalog_find(c, service);
    struct arena mem = {0};
    struct instance *i;
    bool first = true;

    if (!s)
        return;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_serving(c, i))
            continue;
        if (!first)
            buf_byte(out, ',');
        first = false;
        const struct instance_row *row = instance_decode(i, &mem);
        print(out, row->addr, row->ports_n ? row->ports[0].port : 0);
    }
    arena_deinit(&mem);
}

static void print_port(struct buf *out, const struct spec_vars *v, struct bytes name)
{
    for (uint32_t i = 0; i < v->ports_n; i++) {
        if (bytes_equal(v->ports[i].name, name))
            buf_printf(out, "%u", v->ports[i].port);
    }
}

/* Prints the set bits as a list, such as "0,2". */
static void print_devices(struct buf *out, uint32_t device_mask)
{
    const char *comma = "";

    for (uint32_t k = 0; device_mask >> k; k++) {
        if (!(device_mask >> k & 1))
            continue;
        buf_printf(out, "%s%u", comma, (unsigned)k);
        comma = ",";
    }
}

static const struct service_spec *spec_of(const struct catalog *c, struct bytes name)
{
    const struct service *s = catalog_find(c, name);

    return s ? startable_spec(c, s) : NULL;
}

static void print_mesh_address(struct buf *out, const struct spec_vars *v, struct bytes service)
{
    const struct service_spec *spec = spec_of(v->catalog, service);
    uint16_t number = spec ? mesh_number_for_caller(v->mesh, spec, v->service)
                           : mesh_ensure_number(v->mesh, service);

    if (v->mesh_ipv4 && number)
        buf_printf(out, "%s:%u", ipv4_text(v->mesh_ipv4).s, number);
    else
        mesh_address_print(out, number);
}

static void print_token(struct buf *out, const struct spec_vars *v)
{
    struct bearer_secret secret = bearer_derive_secret(v->token_key, &v->instance, v->token_ms);

    bearer_print(out, v->token_origin, &secret);
}

/* Returns false if this module does not resolve the variable. */
static bool expand_variable(struct buf *out, const struct spec_vars *v,
                            const struct variable *variable)
{
    if (!variable->closed)
        return false;
    if (bytes_equal_str(variable->name, "addr"))
        buf_append(out, v->addr.data, v->addr.len);
    else if (bytes_equal_str(variable->name, "instance"))
        buf_str(out, ulid_text(&v->instance).s);
    else if (bytes_equal_str(variable->name, "slot") && variable->arg.len)
        slot_address_print(out, v->catalog, catalog_find(v->catalog, v->service), variable->arg);
    else if (bytes_equal_str(variable->name, "slot"))
        slot_print(out, &v->slot);
    else if (bytes_equal_str(variable->name, "token") && v->token_key)
        print_token(out, v);
    else if (bytes_equal_str(variable->name, "devices"))
        print_devices(out, v->devices);
    else if (bytes_equal_str(variable->name, "endpoint"))
        print_endpoints(out, v->catalog, variable->arg, hostport_print);
    else if (bytes_equal_str(variable->name, "mesh"))
        print_mesh_address(out, v, variable->arg);
    else if (bytes_equal_str(variable->name, "port"))
        print_port(out, v, variable->arg);
    else if (bytes_equal_str(variable->name, "messages"))
        bus_value_print(out, v, variable->arg);
    else
        return false;
    return true;
}

struct bytes spec_vars_expand(const struct spec_vars *v, struct bytes text, struct arena *mem)
{
    struct variable variable = {0};
    struct buf out = {0};
    size_t copied = 0;

    while (variable_next(text, variable.end, &variable)) {
        buf_append(&out, text.data + copied, variable.start - copied);
        if (!expand_variable(&out, v, &variable))
            buf_append(&out, text.data + variable.start, variable.end - variable.start);
        copied = variable.end;
    }
    if (copied < text.len)
        buf_append(&out, text.data + copied, text.len - copied);
    struct bytes ret = arena_bytes(mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static bool has_addr_variable(struct bytes text)
{
    struct variable variable = {0};

    while (variable_next(text, variable.end, &variable)) {
        if (variable.closed && bytes_equal_str(variable.name, "addr"))
            return true;
    }
    return false;
}

bool spec_vars_uses_address(const struct service_spec *spec)
{
    bool found = false;

    for (uint32_t i = 0; i < spec->argv_n && !found; i++)
        found = has_addr_variable(spec->argv[i]);
    for (uint32_t i = 0; i < spec->env_n && !found; i++)
        found = has_addr_variable(spec->env[i].value);
    for (uint32_t i = 0; i < spec->files_n && !found; i++)
        found = has_addr_variable(spec->files[i].text);
    return found;
}

/* State of a walk over the variables of a specification. */
struct variable_walk {
    const struct catalog *catalog;
    const struct service_spec *spec;
    kith_time now_us;
    kith_time *deadline_us;
    bool stable;
    struct buf *out; /* receives the values to hash; NULL to compute only `stable` */
    bool files_only; /* walk only the files and the container's hosts entries */
};

static bool is_required_dependency(const struct service_spec *spec, struct bytes service)
{
    for (uint32_t i = 0; i < spec->needs_n; i++) {
        if (bytes_equal(spec->needs[i], service))
            return true;
    }
    return false;
}

/* An optional dependency counts as absent immediately if it should not run, and otherwise after SPEC_VARS_ABSENT_AFTER
 * without a serving instance. */
static bool counts_as_absent(struct variable_walk *w, const struct service *s)
{
    if (!s || !service_desired_count(w->catalog, s))
        return true;
    if (service_count_serving(w->catalog, s))
        return false;
    kith_time at_us = s->healthy_changed_us + SPEC_VARS_ABSENT_AFTER;

    if (w->now_us < at_us)
        *w->deadline_us = kith_time_min(*w->deadline_us, at_us);
    return w->now_us >= at_us;
}

static void walk_endpoint(struct variable_walk *w, struct bytes service)
{
    const struct service *s = catalog_find(w->catalog, service);

    if (w->out) {
        buf_append(w->out, service.data, service.len);
        buf_byte(w->out, '=');
        print_endpoints(w->out, w->catalog, service, print_without_brackets);
        buf_byte(w->out, '\n');
        return;
    }
    if (s && service_is_ready(w->catalog, s, w->now_us, w->deadline_us))
        return;
    if (is_required_dependency(w->spec, service) || !counts_as_absent(w, s))
        w->stable = false;
}

/* A caller's mesh address for a service changes when the caller is put on its allow list. */
static void walk_mesh(struct variable_walk *w, struct bytes service)
{
    const struct service_spec *spec = w->out ? spec_of(w->catalog, service) : NULL;

    for (uint32_t i = 0; spec && i < spec->mesh.allow_n; i++) {
        if (bytes_equal(spec->mesh.allow[i], w->spec->name))
            buf_printf(w->out, "mesh " BYTES_FMT "\n", BYTES_ARG(service));
    }
}

/* A slot address never clears `stable`: two replicas would otherwise wait for each other. */
static void walk_slot(struct variable_walk *w, struct bytes slot_and_port)
{
    if (!w->out)
        return;
    slot_address_print(w->out, w->catalog, catalog_find(w->catalog, w->spec->name), slot_and_port);
    buf_byte(w->out, '\n');
}

/* A change of functions rewrites files, and never restarts an instance. */
static void walk_messages(struct variable_walk *w, struct bytes what)
{
    if (w->files_only && bytes_equal_str(what, "functions"))
        functions_json_print(w->out, w->catalog, w->spec, /* cache_secret= */ NULL);
    else
        bus_value_print_mutable(w->out, w->catalog, what);
}

static void walk_text(struct variable_walk *w, struct bytes text)
{
    struct variable variable = {0};

    while (variable_next(text, variable.end, &variable)) {
        if (variable.closed && bytes_equal_str(variable.name, "endpoint"))
            walk_endpoint(w, variable.arg);
        else if (variable.closed && bytes_equal_str(variable.name, "mesh"))
            walk_mesh(w, variable.arg);
        else if (variable.closed && bytes_equal_str(variable.name, "slot") && variable.arg.len)
            walk_slot(w, variable.arg);
        else if (variable.closed && bytes_equal_str(variable.name, "messages") && w->out)
            walk_messages(w, variable.arg);
    }
}

static void walk_spec(struct variable_walk *w, const struct service_spec *spec)
{
    for (uint32_t i = 0; w->files_only && i < spec->files_n; i++)
        walk_text(w, spec->files[i].text);
    for (uint32_t i = 0; w->files_only && i < spec->container.extra_hosts_n; i++)
        walk_text(w, spec->container.extra_hosts[i].value);
    if (w->files_only)
        return;
    for (uint32_t i = 0; i < spec->argv_n; i++)
        walk_text(w, spec->argv[i]);
    for (uint32_t i = 0; i < spec->env_n; i++)
        walk_text(w, spec->env[i].value);
    walk_text(w, spec->check.path);
    for (uint32_t i = 0; i < spec->check.argv_n; i++)
        walk_text(w, spec->check.argv[i]);
}

static uint64_t hash_values(const struct catalog *c, const struct service_spec *spec, bool files)
{
    struct buf text = {0};
    struct variable_walk w = {.catalog = c, .spec = spec, .out = &text, .files_only = files};

    walk_spec(&w, spec);
    /* Programs read their keys for the bus only when they start, even from a file. */
    if (spec->bus.enabled && c->bus_users.key_id)
        buf_printf(&text, "bus %llu\n", (unsigned long long)c->bus_users.key_id);
    uint64_t hash = text.len ? hash64(buf_bytes(&text)) : 0;

    buf_deinit(&text);
    return hash;
}

uint64_t spec_vars_hash(const struct catalog *c, const struct service_spec *spec)
{
    return hash_values(c, spec, /* files= */ false);
}

uint64_t spec_vars_files_hash(const struct catalog *c, const struct service_spec *spec)
{
    return hash_values(c, spec, /* files= */ true);
}

static bool are_stable(struct variable_walk w)
{
    w.stable = true;
    walk_spec(&w, w.spec);
    return w.stable;
}

bool spec_vars_are_stable(const struct catalog *c, const struct service_spec *spec,
                          kith_time now_us, kith_time *at_us)
{
    return are_stable(
        (struct variable_walk){.catalog = c, .spec = spec, .now_us = now_us, .deadline_us = at_us});
}

bool spec_vars_files_are_stable(const struct catalog *c, const struct service_spec *spec,
                                kith_time now_us, kith_time *at_us)
{
    return are_stable((struct variable_walk){
        .catalog = c, .spec = spec, .now_us = now_us, .deadline_us = at_us, .files_only = true});
}
