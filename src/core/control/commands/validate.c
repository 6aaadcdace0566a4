#include "core/control/commands/validate.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/spec_fields.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/commands/validate_affinity.h"
#include "core/control/commands/validate_mesh.h"
#include "core/control/commands/validate_network.h"
#include "core/control/services/bus.h"
#include "core/control/services/schedule.h"
#include "core/wire/config_rules.h"
#include "core/wire/container_rules.h"
#include "core/wire/handlers.h"
#include "core/wire/ingress_names.h"
#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"
#include "lib/base/variables.h"
#include "lib/graph/cycles.h"
#include "lib/graph/graph_query.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define SIGNAL_MAX    64
#define FILE_TEXT_MAX 32768u

static bool set_error(struct validate_error *err, struct bytes service, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static bool set_error(struct validate_error *err, struct bytes service, const char *format, ...)
{
    va_list args;

    err->service = service;
    va_start(args, format);
    buf_vprintf(&err->text, format, args);
    va_end(args);
    return false;
}

static bool has_name(const struct bytes *names, uint32_t n, struct bytes name)
{
    for (uint32_t k = 0; k < n; k++) {
        if (bytes_equal(names[k], name))
            return true;
    }
    return false;
}

static bool has_port(const struct service_spec *spec, struct bytes name)
{
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        if (bytes_equal(spec->ports[k].name, name))
            return true;
    }
    return false;
}

static bool is_known_variable(const struct service_spec *spec, const struct variable *v)
{
    static const char *const plain[] = {"addr",    "instance", "slot", "data",
                                        "devices", "token",    "$"};
    uint32_t number;
    struct bytes port;

    if (!v->closed)
        return false;
    for (size_t k = 0; k < sizeof(plain) / sizeof(plain[0]); k++) {
        if (bytes_equal_str(v->name, plain[k]) && !v->arg.len)
            return true;
    }
    if (bytes_equal_str(v->name, "artifact"))
        return !v->arg.len && spec->artifact.url.len;
    if (bytes_equal_str(v->name, "port"))
        return has_port(spec, v->arg);
    if (bytes_equal_str(v->name, "slot"))
        return variable_parse_slot(v->arg, &number, &port) && has_port(spec, port);
    if (bytes_equal_str(v->name, "mesh") && v->arg.len && memchr(v->arg.data, '@', v->arg.len))
        return true; /* A service of another cluster. */
    if (bytes_equal_str(v->name, "messages"))
        return bus_value_is_allowed(spec, v->arg);
    return (bytes_equal_str(v->name, "endpoint") || bytes_equal_str(v->name, "mesh")) &&
           (has_name(spec->needs, spec->needs_n, v->arg) ||
            has_name(spec->wants, spec->wants_n, v->arg));
}

static bool validate_variables(const struct service_spec *spec, struct bytes text,
                               struct validate_error *err)
{
    struct variable v = {0};

    while (variable_next(text, v.end, &v)) {
        if (!is_known_variable(spec, &v))
            return set_error(
                err, spec->name,
                "unknown variable " BYTES_FMT
                ": use addr, instance, slot, data, port.NAME for its ports, or endpoint.NAME and mesh.NAME for a service in needs or wants",
                (int)(v.end - v.start), (const char *)text.data + v.start);
    }
    return true;
}

struct value_check {
    const struct service_spec *spec;
    struct validate_error *err;
};

static bool validate_value(void *arg, const struct spec_value *value)
{
    const struct value_check *v = arg;

    return validate_variables(v->spec, *value->text, v->err);
}

static bool validate_all_variables(const struct service_spec *spec, struct validate_error *err)
{
    return spec_walk_names(spec, SPEC_NAMES(VARIABLES), validate_value,
                           &(struct value_check){spec, err});
}

static bool validate_files(const struct service_spec *spec, struct validate_error *err)
{
    bool in_container = spec->container.image.len != 0;

    for (uint32_t k = 0; k < spec->files_n; k++) {
        const struct file_spec *f = &spec->files[k];
        bool absolute = f->path.len && f->path.data[0] == '/';

        if (absolute != in_container || f->mode > 0777 || f->signal > SIGNAL_MAX ||
            !relpath_is_valid(bytes_of(f->path.data + absolute, f->path.len - absolute)))
            return set_error(err, spec->name,
                             "its file " BYTES_FMT " has an invalid path, mode or signal",
                             BYTES_ARG(f->path));
        if (f->text.len > FILE_TEXT_MAX)
            return set_error(err, spec->name, "its file " BYTES_FMT " is over %u KiB",
                             BYTES_ARG(f->path), FILE_TEXT_MAX / 1024);
    }
    return true;
}

static bool validate_artifact(const struct service_spec *spec, struct validate_error *err)
{
    const struct artifact_spec *a = &spec->artifact;
    bool good = a->sha256.len == 64 && !spec->container.image.len;

    for (size_t k = 0; k < a->sha256.len; k++) {
        uint8_t ch = a->sha256.data[k];

        good = good && ascii_lower_hex_value(ch) >= 0;
    }
    if (a->url.len && !good)
        return set_error(
            err, spec->name,
            "its artifact needs a checksum of 64 hexadecimal digits, and cannot be used with a container");
    return true;
}

static bool validate_check(const struct service_spec *spec, const struct check_spec *check,
                           struct validate_error *err)
{
    if (!check)
        return true;
    if (check->kind == CHECK_KIND_NONE && check != &spec->check)
        return set_error(err, spec->name, "its startup or liveness check has no type");
    if (check->grpc && check->kind != CHECK_KIND_TCP)
        return set_error(err, spec->name, "its gRPC check must have the type tcp");
    if (check->kind == CHECK_KIND_EXEC && !check->argv_n)
        return set_error(err, spec->name, "its check has no command");
    if ((check->kind == CHECK_KIND_HTTP || check->kind == CHECK_KIND_TCP) &&
        !(check->port.len ? has_port(spec, check->port) : spec->ports_n))
        return set_error(err, spec->name,
                         "its check uses port " BYTES_FMT ", which it does not declare",
                         BYTES_ARG(check->port));
    return true;
}

static bool validate_ports(const struct service_spec *spec, struct validate_error *err)
{
    for (uint32_t k = 0; k < spec->ports_n; k++) {
        for (uint32_t j = 0; j < k; j++) {
            if (bytes_equal(spec->ports[j].name, spec->ports[k].name))
                return set_error(err, spec->name, "port " BYTES_FMT " is declared twice",
                                 BYTES_ARG(spec->ports[k].name));
        }
    }
    return true;
}

static bool validate_scale(const struct service_spec *spec, struct validate_error *err)
{
    const struct scale_spec *s = &spec->scale;

    if (!s->max && !s->min)
        return true;
    if (s->min > s->max)
        return set_error(err, spec->name, "scale.min %u is greater than scale.max %u", s->min,
                         s->max);
    if (s->max > VALIDATE_COUNT_MAX)
        return set_error(err, spec->name, "scale.max %u exceeds the limit of %u", s->max,
                         VALIDATE_COUNT_MAX);
    if (spec->every_host || spec->job.kind != JOB_KIND_NONE)
        return set_error(
            err, spec->name,
            "scale needs a service with a count: it does not apply to jobs or to `count: every`");
    if (s->cpu_min > s->cpu_max || s->memory_min > s->memory_max)
        return set_error(err, spec->name, "scale.cpu and scale.memory: min is greater than max");
    if (s->cpu_max && s->metric == SCALE_BY_CPU && s->min < s->max)
        return set_error(
            err, spec->name,
            "scale.cpu: the instance count already scales by CPU: use by: requests, or set min equal to max");
    if (s->metric == SCALE_BY_QUEUE && !handlers_have_kind(spec, HANDLER_KIND_QUEUE))
        return set_error(err, spec->name,
                         "scale.by queue requires a queue: declare one in `queues`");
    if (!s->min && !config_rules_can_wake(spec))
        return set_error(
            err, spec->name,
            "scale.min 0 requires by: queue, or by: requests and `mesh:` or a port that all hosts publish, so that "
            "a request can start the service");
    if (!s->min && (handlers_have_kind(spec, HANDLER_KIND_FUNCTION) ||
                    (s->metric == SCALE_BY_QUEUE && spec->functions_n)))
        return set_error(
            err, spec->name,
            "scale.min 0 cannot be used with functions, because a call does not start the service: set min to 1, "
            "or move the functions to another service");
    if (!s->min && s->metric != SCALE_BY_QUEUE && handlers_have_kind(spec, HANDLER_KIND_QUEUE))
        return set_error(
            err, spec->name,
            "scale.min 0 with queues requires by: queue, so that a job can start the service");
    if (s->metric == SCALE_BY_LATENCY && !spec->sla.latency_p95_ms)
        return set_error(err, spec->name,
                         "scaling by latency requires an objective: sla: {latency_p95: 200ms}");
    return true;
}

static bool validate_spec(const struct service_spec *spec, struct validate_error *err)
{
    if (!label_is_valid(spec->name))
        return set_error(err, spec->name, VALIDATE_NAME_RULE);
    if (!spec->container.image.len && (!spec->argv_n || !spec->argv[0].len))
        return set_error(err, spec->name, "it has nothing to run");
    if (!spec->every_host && spec->count > VALIDATE_COUNT_MAX)
        return set_error(err, spec->name, "count %u exceeds the limit of %u", spec->count,
                         VALIDATE_COUNT_MAX);
    if (!validate_scale(spec, err))
        return false;
    if (spec->job.kind != JOB_KIND_NONE && schedule_validate(&spec->job))
        return set_error(err, spec->name, "its job: %s", schedule_validate(&spec->job));
    if (spec->job.kind != JOB_KIND_NONE &&
        (spec->count || spec->every_host || spec->on_exit == ON_EXIT_RESTART))
        return set_error(err, spec->name, "a job has no count, and must exit");
    if (spec->job.kind != JOB_KIND_NONE && spec->partition == PARTITION_OWNER)
        return set_error(
            err, spec->name,
            "a job has no owner: a majority of the hosts decides where each run starts");
    if (has_name(spec->needs, spec->needs_n, spec->name))
        return set_error(err, spec->name, "it needs itself");
    if (spec->stop.signal > SIGNAL_MAX)
        return set_error(err, spec->name, "there is no signal %u", spec->stop.signal);
    if (!container_rules_check(spec, &err->text) || !config_rules_check(spec, &err->text)) {
        err->service = spec->name;
        return false;
    }
    return validate_ports(spec, err) && validate_check(spec, &spec->check, err) &&
           validate_check(spec, spec->startup, err) && validate_check(spec, spec->liveness, err) &&
           validate_files(spec, err) && validate_artifact(spec, err) &&
           validate_all_variables(spec, err);
}

static const struct ulid *find_id(const struct catalog *c, const struct apply *request,
                                  const struct ulid *ids, struct bytes name)
{
    const struct service *s;

    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (bytes_equal(request->specs[k].name, name))
            return &ids[k];
    }
    s = catalog_find(c, name);
    return s && s->row.desired != DESIRED_REMOVED ? &s->id : NULL;
}

static bool in_request(const struct apply *request, const struct ulid *ids, const struct ulid *id)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (ulid_equal(&ids[k], id))
            return true;
    }
    return false;
}

/* Copies the dependency graph, without the edges that the request redefines. */
static struct graph *copy_other_edges(const struct catalog *c, const struct apply *request,
                                      const struct ulid *ids)
{
    struct graph *g = graph_new();
    struct arena mem = {0};
    struct graph_edges edges = graph_edges(c->graph, &mem);

    for (size_t k = 0; k < edges.count; k++) {
        const struct graph_edge *e = &edges.edges[k];

        if (!e->held && !in_request(request, ids, &e->from))
            (void)graph_set_edge(g, &e->from, &e->to, e->rank);
    }
    arena_deinit(&mem);
    return g;
}

static struct bytes name_of(const struct catalog *c, const struct apply *request,
                            const struct ulid *ids, const struct ulid *id)
{
    const struct service *s;

    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (ulid_equal(&ids[k], id))
            return request->specs[k].name;
    }
    s = catalog_get(c, id);
    return s && s->has_row ? s->row.name : bytes_str("?");
}

static bool report_cycle(const struct catalog *c, const struct apply *request,
                         const struct ulid *ids, const struct graph *g, const struct ulid *from,
                         const struct ulid *to, struct validate_error *err)
{
    struct arena mem = {0};
    struct graph_ids path = graph_cycle_path(g, from, to, &mem);

    set_error(err, name_of(c, request, ids, from), "its dependencies form a cycle: ");
    for (size_t k = 0; k < path.count; k++)
        buf_printf(&err->text, "%s" BYTES_FMT, k ? " needs " : "",
                   BYTES_ARG(name_of(c, request, ids, &path.ids[k])));
    arena_deinit(&mem);
    return false;
}

/* Adds edges to the request's new services from existing services that already need their names. */
static void add_waiting_edges(struct graph *g, const struct catalog *c, const struct apply *request,
                              const struct ulid *ids)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        struct bytes name = request->specs[k].name;
        const struct name_ref *m = catalog_find(c, name) ? NULL : name_refs_first(c, name);

        for (; m; m = name_refs_next(m)) {
            if (!in_request(request, ids, &m->service->id) &&
                !bytes_equal(m->service->row.name, name))
                (void)graph_set_edge(g, &m->service->id, &ids[k],
                                     (struct graph_rank){.id = ids[k]});
        }
    }
}

bool validate_cycles(const struct catalog *c, const struct apply *request, const struct ulid *ids,
                     struct validate_error *err)
{
    if (!validate_affinity(c, request, err))
        return false;
    struct graph *g = copy_other_edges(c, request, ids);
    bool ok = true;

    add_waiting_edges(g, c, request, ids);
    for (uint32_t k = 0; ok && k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];

        for (uint32_t j = 0; ok && j < spec->needs_n; j++) {
            const struct ulid *to = find_id(c, request, ids, spec->needs[j]);
            /* The graph excludes an edge that would close a cycle. Ranking the new edge last makes it the excluded
             * one. */
            struct graph_rank last = {.major = UINT64_MAX, .minor = UINT64_MAX, .id = ids[k]};

            if (to && ulid_equal(to, &ids[k]))
                ok = set_error(err, spec->name, "it needs itself, by its previous name " BYTES_FMT,
                               BYTES_ARG(spec->needs[j]));
            else if (to && graph_edge_state(c->graph, &ids[k], to) != GRAPH_HELD &&
                     graph_set_edge(g, &ids[k], to, last) == GRAPH_HELD)
                ok = report_cycle(c, request, ids, g, &ids[k], to, err);
        }
    }
    graph_free(g);
    return ok;
}

struct level_check {
    uint32_t level;
    struct buf *what;
};

static bool is_field_supported(void *arg, const struct spec_value *value)
{
    const struct level_check *check = arg;

    if (value->field->rule.level <= check->level)
        return true;
    buf_printf(check->what, "do not support %s", value->top->name);
    if (value->field != value->top)
        buf_printf(check->what, ".%s", value->field->name);
    return false;
}

bool validate_is_unsupported(const struct service_spec *spec, uint32_t feature, struct buf *what)
{
    /* Values that are newer than their fields, and one case that deserves a more specific message. */
    const struct {
        bool used;
        uint32_t feature;
        const char *what;
    } values[] = {
        {spec_uses_variable(spec, "$"), FEATURE_DOLLAR, "do not support ${$}"},
        {spec_uses_variable(spec, "messages"), FEATURE_BUS, "do not support messages"},
        {spec_uses_variable(spec, "token"), FEATURE_ROLES, "do not support ${token}"},
        {spec_uses_variable(spec, "mesh"), FEATURE_MESH, "do not support mesh"},
        {spec->before_stop.argv_n && bytes_equal_str(spec->before_stop.argv[0], SEALED_PRE_STOP),
         FEATURE_DOCKER, "do not support pre_stop"},
        {config_rules_is_new_route(&spec->mesh), FEATURE_INGRESS,
         "do not route this ingress path or wildcard"},
        {ingress_names_have_any(&spec->mesh), FEATURE_MOVING_IN, "have no route for all names"},
        {spec->mesh.kind == MESH_KIND_NONE && config_rules_wakes_by_port(spec), FEATURE_PORT_LOADS,
         "do not start a service for a client of its published port"},
        {spec->strategy > STRATEGY_PACK, FEATURE_STRATEGY,
         "do not support the strategies cheap and adaptive"},
        {spec->partition != PARTITION_AVAILABLE, FEATURE_LEASES,
         "would run it on each side of a network partition"},
    };

    for (size_t k = 0; k < sizeof(values) / sizeof(values[0]); k++) {
        if (values[k].used && feature < values[k].feature) {
            buf_str(what, values[k].what);
            return true;
        }
    }
    return !spec_walk(spec, is_field_supported, &(struct level_check){feature ? feature : 1, what});
}

static bool validate_feature_level(const struct catalog *c, const struct service_spec *spec,
                                   struct validate_error *err)
{
    struct buf what = {0};
    bool unsupported = validate_is_unsupported(spec, members_feature_level(c->members), &what);

    if (unsupported)
        set_error(err, spec->name, "hosts with an earlier version of Kith %s: upgrade them first",
                  buf_cstr(&what));
    buf_deinit(&what);
    return !unsupported;
}

bool validate_becomes_job(const struct service *s, const struct service_spec *spec)
{
    return s && !s->is_job && spec->job.kind != JOB_KIND_NONE && service_first_placement(s);
}

static int compare_names(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static bool validate_unique_names(const struct apply *request, struct validate_error *err)
{
    struct arena mem = {0};
    struct bytes *names = arena_array(&mem, request->specs_n, sizeof(*names));
    bool ok = true;

    for (uint32_t k = 0; k < request->specs_n; k++)
        names[k] = request->specs[k].name;
    qsort(names, request->specs_n, sizeof(*names), compare_names);
    for (uint32_t k = 1; ok && k < request->specs_n; k++)
        ok =
            !bytes_equal(names[k - 1], names[k]) || set_error(err, names[k], "it is defined twice");
    arena_deinit(&mem);
    return ok;
}

bool validate_is_superseded(const struct catalog *c, const struct apply *request,
                            const struct service *s)
{
    const struct deployment *d = request->deployment;

    if (spec_ownership_find_spec(request, s->row.name))
        return true;
    const struct service_spec *spec = d && d->remove_orphans ? target_spec(c, s) : NULL;

    if (!spec || !d->stack.len || !bytes_equal(spec->stack.name, d->stack))
        return false;
    for (uint32_t k = 0; k < d->inactive_n; k++) {
        if (bytes_equal(d->inactive[k], spec->stack.service))
            return false;
    }
    return true;
}

bool validate_apply(const struct catalog *c, const struct apply *request, const struct ulid *ids,
                    struct validate_error *err)
{
    if (!request->specs_n)
        return set_error(err, (struct bytes){0}, "the request has no services");
    if (!validate_unique_names(request, err))
        return false;
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];
        const struct service *s = catalog_find_current(c, spec->name);

        if (s && s->row.desired == DESIRED_REMOVED)
            return set_error(err, spec->name, "it is being removed: apply again when it is gone");
        if (validate_becomes_job(s, spec))
            return set_error(err, spec->name, VALIDATE_BECOMES_JOB_TEXT);
        if (!validate_feature_level(c, spec, err) || !validate_spec(spec, err))
            return false;
        if (!validate_mesh(c, request, spec, &err->text) ||
            !validate_network(c, request, spec, &err->text)) {
            err->service = spec->name;
            return false;
        }
    }
    return validate_cycles(c, request, ids, err);
}

bool validate_rename_has_cycle(const struct catalog *c, const struct service *s, struct bytes name)
{
    struct arena mem = {0};
    struct graph_ids needed = graph_all_dependencies(c->graph, &s->id, &mem);
    bool closes = false;

    for (const struct name_ref *m = name_refs_first(c, name); m; m = name_refs_next(m)) {
        for (size_t k = 0; k < needed.count; k++)
            closes = closes || ulid_equal(&needed.ids[k], &m->service->id);
    }
    arena_deinit(&mem);
    return closes;
}

struct graph_ids validate_list_dependents(const struct catalog *c, const struct service *s,
                                          bool remove, struct arena *mem)
{
    struct graph_ids all = graph_all_dependants(c->graph, &s->id, mem);
    struct ulid *kept = arena_array(mem, all.count, sizeof(*kept));
    size_t count = 0;

    for (size_t k = all.count; k-- > 0;) {
        const struct service *dependent = catalog_get(c, &all.ids[k]);

        if (dependent && dependent->has_row &&
            (remove ? dependent->row.desired != DESIRED_REMOVED : service_is_active(c, dependent)))
            kept[count++] = all.ids[k];
    }
    return (struct graph_ids){.ids = kept, .count = count};
}

bool validate_has_permission(const struct authority_subject *who, enum access_permission permission,
                             struct bytes service)
{
    return !who || authority_allows(who, permission, authority_object(OBJECT_KIND_SERVICE, service),
                                    /* why= */ NULL);
}

bool validate_dependent_blocks(const struct catalog *c, const struct authority_subject *who,
                               const struct service *dependent, const struct service *s)
{
    const struct service_spec *spec = target_spec(c, dependent);

    if (who)
        return validate_has_permission(who, ACCESS_PERMISSION_RUN, dependent->row.name);
    /* A batch runs without its author's roles, so the permissions of the dependent's author decide. */
    return !spec || service_blocks_stop(c, dependent, s);
}
