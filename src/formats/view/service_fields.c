#include "formats/view/service_fields.h"

#include "core/wire/gen/client.h"
#include "core/wire/shown.h"
#include "formats/view/rfc3339.h"
#include "formats/view/traffic_fields.h"

static json_t *service_coordinator(const void *item)
{
    const struct service_info *s = item;

    return column_text_or_id(s->coordinator_name, &s->coordinator);
}

static json_t *service_count(const void *item)
{
    const struct service_info *s = item;

    return s->every_host ? json_string("every") : json_integer(s->count);
}

static json_t *service_desired(const void *item)
{
    const struct service_info *s = item;

    return s->active_cluster.len ? json_sprintf("runs in " BYTES_FMT, BYTES_ARG(s->active_cluster))
                                 : json_string(desired_name(s->desired));
}

static json_t *instance_node(const void *item)
{
    const struct instance_info *i = item;

    return column_text_or_id(i->node_name, &i->node);
}

/* The last state that the host reported. It may be stale if the host is gone, so the host's state is then appended. */
static json_t *instance_state(const void *item)
{
    const struct instance_info *i = item;
    const char *name = instance_state_name(i->state);

    if (i->node_state == MEMBER_STATE_DEAD || i->node_state == MEMBER_STATE_LEFT ||
        i->node_state == MEMBER_STATE_SUSPECT)
        return json_sprintf("%s (host %s)", name,
                            member_state_label(i->node_state, i->node_restarting));
    return json_string(name);
}

static json_t *instance_health(const void *item)
{
    const struct instance_info *i = item;

    if (i->healthy)
        return json_string("healthy");
    return json_string(i->state == INSTANCE_STATE_UNHEALTHY ? "unhealthy" : "unknown");
}

static json_t *edge_state(const void *item)
{
    const struct edge_info *e = item;

    if (e->cyclic)
        return json_string("held out: would close a cycle");
    return json_string(e->missing ? "missing" : "ok");
}

static json_t *edge_kind(const void *item)
{
    const struct edge_info *e = item;

    return json_string(e->start_only ? "depends_on" : e->optional ? "wants" : "needs");
}

static json_t *endpoint_load_age(const void *item)
{
    const struct endpoint_info *e = item;

    return e->latency_us ? json_integer((json_int_t)e->load_age_ms) : json_null();
}

/* Null for instances that Kith started itself. */
static json_t *endpoint_registration(const void *item)
{
    struct bytes name = ((const struct endpoint_info *)item)->registration;

    return name.len ? json_stringn((const char *)name.data, name.len) : json_null();
}

/* ---- services ---- */

static const struct column service_items[] = {
    {.name = "id", .title = "ID", .wide = true, .field = "id"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "count", .field = "count"},
    {.title = "COUNT", .as = COLUMN_COMPUTED, .make = service_count},
    {.name = "every_host", .field = "every_host"},
    {.name = "running", .title = "RUNNING", .field = "running"},
    {.name = "healthy", .title = "HEALTHY", .field = "healthy"},
    {.name = "desired", .field = "desired"},
    {.name = "runs_in", .field = "runs_in"},
    {.title = "DESIRED", .as = COLUMN_COMPUTED, .make = service_desired},
    {.name = "coordinator", .field = "coordinator"},
    {.name = "coordinator_name", .field = "coordinator_name"},
    {.title = "COORDINATOR", .as = COLUMN_COMPUTED, .make = service_coordinator},
    {.name = "spec_id", .title = "SPEC", .wide = true, .field = "spec_id"},
    {.name = "version", .field = "version"},
    {.name = "image", .title = "IMAGE", .wide = true, .field = "image"},
    {.name = "digest", .title = "DIGEST", .wide = true, .field = "digest"},
    {.name = "aliases", .title = "ALIASES", .wide = true, .field = "aliases"},
    {.name = "held", .title = "HELD", .wide = true, .field = "held"},
    {.name = "registered", .title = "REGISTERED", .wide = true, .field = "registered"},
    {.name = "condition", .field = "condition"},
    {.name = "problem", .title = "PROBLEM", .field = "problem"},
    {.name = "mesh", .field = "mesh"},
    {.name = "spec", .field = "spec"},
};
COLUMNS(service, service_info);

static const struct column instance_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "node", .field = "node"},
    {.name = "node_name", .field = "node_name"},
    {.title = "NODE", .as = COLUMN_COMPUTED, .make = instance_node},
    {.name = "node_state", .field = "node_state"},
    {.name = "state", .field = "state"},
    {.title = "STATE", .as = COLUMN_COMPUTED, .make = instance_state},
    {.name = "health", .title = "HEALTH", .as = COLUMN_COMPUTED, .make = instance_health},
    {.name = "addr", .title = "ADDR", .field = "addr"},
    {.name = "ports", .title = "PORTS", .field = "ports", .as = COLUMN_MAP},
    {.name = "pid", .title = "PID", .wide = true, .field = "pid"},
    {.name = "restarts", .title = "RESTARTS", .field = "restarts"},
    {.name = "slot", .title = "SLOT", .wide = true, .field = "slot"},
    {.name = "started", .title = "STARTED", .wide = true, .field = "started_ms", .as = COLUMN_TIME},
    {.name = "epoch", .title = "EPOCH", .wide = true, .field = "epoch"},
    {.name = "fence", .title = "FENCE", .wide = true, .field = "fence"},
    {.name = "waits", .title = "WAITS", .wide = true, .field = "waits"},
    {.name = "reason", .title = "REASON", .field = "reason"},
};
COLUMNS(instance, instance_info);

/* The check's result, or null if the check could not be run (see `problem`). */
static json_t *check_ok(const void *item)
{
    const struct check_result *r = item;

    return r->problem.len ? json_null() : json_boolean(r->ok);
}

static json_t *check_verdict(const void *item)
{
    const struct check_result *r = item;

    return json_string(r->problem.len ? "not run" : r->ok ? "passing" : "failing");
}

static json_t *check_node(const void *item)
{
    const struct check_result *r = item;

    return column_text_or_id(r->node_name, &r->node);
}

static json_t *check_text(const void *item)
{
    const struct check_result *r = item;
    struct bytes text = r->problem.len ? r->problem : r->output;

    return text.len ? json_stringn((const char *)text.data, text.len) : json_string("");
}

static const struct column check_result_items[] = {
    {.name = "instance", .title = "INSTANCE", .field = "instance"},
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "node", .field = "node"},
    {.name = "node_name", .field = "node_name"},
    {.title = "NODE", .as = COLUMN_COMPUTED, .make = check_node},
    {.name = "ok", .as = COLUMN_COMPUTED, .make = check_ok},
    {.title = "CHECK", .as = COLUMN_COMPUTED, .make = check_verdict},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "took_ms", .title = "TOOK_MS", .field = "took_us", .as = COLUMN_US_AS_MS},
    {.name = "shared", .field = "shared"},
    {.name = "output", .field = "output"},
    {.name = "problem", .field = "problem"},
    {.title = "OUTPUT", .as = COLUMN_COMPUTED, .make = check_text},
};
COLUMNS(check_result, check_result);

static const struct column endpoint_items[] = {
    {.name = "addr", .title = "ADDR", .field = "addr"},
    {.name = "port", .title = "PORT", .field = "port"},
    {.name = "port_name", .title = "NAME", .field = "port_name"},
    {.name = "instance", .title = "INSTANCE", .field = "instance"},
    {.name = "node", .title = "NODE", .wide = true, .field = "node"},
    {.name = "latency_ms", .title = "LATENCY_MS", .field = "latency_us", .as = COLUMN_US_AS_MS},
    {.name = "load_age_ms",
     .title = "AGE_MS",
     .wide = true,
     .as = COLUMN_COMPUTED,
     .make = endpoint_load_age},
    {.name = "registration",
     .title = "REGISTRATION",
     .wide = true,
     .as = COLUMN_COMPUTED,
     .make = endpoint_registration},
    {.name = "tags", .title = "TAGS", .field = "tags"},
};
COLUMNS(endpoint, endpoint_info);

/* ---- the graph ---- */

static const struct column node_items[] = {
    {.name = "name", .title = "SERVICE", .field = "name"},
    {.name = "layer", .title = "LAYER", .field = "layer"},
    {.name = "healthy", .title = "HEALTHY", .field = "healthy"},
    {.name = "count", .title = "COUNT", .field = "count"},
};
static COLUMNS(node, node_info);

static const struct column edge_items[] = {
    {.name = "from", .title = "FROM", .field = "from"},
    {.name = "kind", .title = "KIND", .as = COLUMN_COMPUTED, .make = edge_kind},
    {.name = "to", .title = "TO", .field = "to"},
    {.name = "on_loss", .title = "ON_LOSS", .wide = true, .field = "on_loss"},
    {.name = "held", .field = "held"},
    {.name = "missing", .field = "missing"},
    {.title = "STATE", .as = COLUMN_COMPUTED, .make = edge_state},
    {.name = "why", .title = "WHY", .wide = true, .field = "why"},
};
static COLUMNS(edge, edge_info);

static const struct column graph_items[] = {
    {.name = "nodes", .field = "nodes", .as = COLUMN_ROWS, .rows = &node_columns},
    {.name = "edges", .field = "edges", .as = COLUMN_ROWS, .rows = &edge_columns},
    {.name = "traffic", .field = "traffic", .as = COLUMN_ROWS, .rows = &traffic_columns},
};
COLUMNS(graph, service_graph);

static json_t *version_digest(const void *item)
{
    return column_short_digest(((const struct version_info *)item)->digest);
}

static const struct column version_items[] = {
    {.name = "id", .title = "VERSION", .field = "id"},
    {.name = "at", .title = "APPLIED", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "runs", .title = "TARGET", .field = "runs"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "image", .title = "IMAGE", .field = "image"},
    {.name = "digest", .field = "digest"},
    {.title = "DIGEST", .as = COLUMN_COMPUTED, .make = version_digest},
    {.name = "why", .title = "WHY", .field = "why"},
};
static COLUMNS(version, version_info);

static const struct column rollout_items[] = {
    {.name = "service", .field = "service"},
    {.name = "settled", .field = "settled"},
    {.name = "phase", .field = "phase"},
    {.name = "blocker", .field = "blocker"},
    {.name = "wanted", .field = "wanted"},
    {.name = "well", .field = "well"},
    {.name = "changed", .field = "changed"},
    {.name = "waits", .field = "waits"},
    {.name = "back", .field = "back"},
    {.name = "versions", .field = "versions", .as = COLUMN_ROWS, .rows = &version_columns},
};
COLUMNS(rollout, rollout);

/* ---- data of slots ---- */

/* A lineage identifies one history of a slot's data directory. It is a ULID, which starts with its creation time. */
static json_t *data_created_at(const void *item)
{
    return json_string(rfc3339_text(ulid_ms(&((const struct data_info *)item)->lineage)).s);
}

static const struct column data_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "slot", .title = "SLOT", .field = "slot"},
    {.name = "node_name", .title = "HOST", .field = "node_name"},
    {.name = "node", .title = "NODE", .wide = true, .field = "node"},
    {.name = "node_state", .title = "IS", .field = "node_state"},
    {.name = "current", .title = "CURRENT", .field = "current"},
    {.name = "began", .title = "BEGAN", .as = COLUMN_COMPUTED, .make = data_created_at},
    {.name = "aside_since", .title = "ASIDE", .field = "ended_ms", .as = COLUMN_TIME},
    {.name = "lineage", .title = "LINEAGE", .field = "lineage"},
    {.name = "note", .title = "NOTE", .field = "note"},
};
COLUMNS(data, data_info);
