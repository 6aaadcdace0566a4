#include "control/access/required_permissions.h"
#include "base/capabilities.h"

#include "base/stack_names.h"
#include "control/catalog/bus.h"
#include "control/catalog/bus_series.h"
#include "control/catalog/service_status.h"
#include "control/catalog/spec_fields.h"
#include "control/catalog/versions.h"
#include "control/control_internal.h"
#include "control/requests/find_instance.h"
#include "control/stacks/stack_rows.h"
#include "wire/frame.h"
#include "wire/gen/batch.h"
#include "wire/gen/bridge.h"
#include "wire/gen/flag.h"
#include "wire/gen/health.h"
#include "wire/gen/holder.h"
#include "wire/gen/image.h"
#include "wire/gen/secret.h"

#include <string.h>

#define OWN_SERVICES                                                                               \
    "kith-" /* those that Kith runs for itself get keys to all of the message bus */

static void add(struct needs *n, enum access_right right, struct access_object object)
{
    if (n->count == n->room) {
        struct access_rule *former = n->items;

        n->room = n->room ? 4 * n->room : 4;
        n->items = arena_array(&n->mem, n->room, sizeof(*n->items));
        if (former)
            memcpy(n->items, former, n->count * sizeof(*former));
    }
    n->items[n->count++] = (struct access_rule){right, object};
}

/* A former name or an id is no way around the rules for a service's present name. Instances go on reporting, which is
 * to write, under the name that they were started with. */
void needs_add(struct needs *n, enum access_right right, struct access_object object)
{
    bool guarded = object.kind == OBJECT_KIND_SERVICE && !object.prefix &&
                   (right == ACCESS_RIGHT_READ || right == ACCESS_RIGHT_RUN);
    const struct service *s =
        guarded ? catalog_meant(&n->control->context.catalog, object.name) : NULL;

    add(n, right, object);
    if (s && !bytes_equal(s->row.name, object.name))
        add(n, right, authority_one(OBJECT_KIND_SERVICE, s->row.name));
}

void needs_here(struct needs *n, enum access_right right, enum object_kind kind)
{
    const struct context *c = &n->control->context;

    needs_add(n, right, authority_one(kind, node_name(&c->catalog, &c->self)));
}

/* ---- names as people give them ---- */

/* Up to the first slash; *rest is what is behind it. */
static struct bytes first_part(struct bytes text, struct bytes *rest)
{
    const uint8_t *slash = text.len ? memchr(text.data, '/', text.len) : NULL;
    size_t len = slash ? (size_t)(slash - text.data) : text.len;

    *rest = slash ? bytes_of(slash + 1, text.len - len - 1) : (struct bytes){0};
    return bytes_of(text.data, len);
}

/* Of a service, a slot of it, or an instance's id. */
static struct bytes service_of(const struct needs *n, struct bytes what)
{
    const struct instance *i = find_instance(&n->control->context, what);
    struct failed_instance failed;
    struct bytes slot;
    const struct service *s = i ? i->service : NULL;

    if (!s && version_find_failed(n->turn->state, what, &failed))
        s = catalog_get(&n->control->context.catalog, &failed.service);
    return s ? s->row.name : first_part(what, &slot);
}

static struct bytes node_of(const struct needs *n, struct bytes name_or_id)
{
    const struct member *m = members_find(n->control->context.catalog.members, name_or_id);

    return m && m->row ? m->row->name : name_or_id;
}

/* ---- services ---- */

/* Of the fields that declare needs = "conditional". One without a case here needs the permission. */
static bool reaches_host(const struct service_spec *spec, const struct spec_value *value)
{
    if (spec_value_is(value, "service_spec.user"))
        return !spec->container.image.len;
    if (spec_value_is(value, "container_spec.image"))
        return bytes_starts(*value->text, bytes_str("oci:"));
    if (spec_value_is(value, "container_spec.cap_add"))
        return (capabilities_parse(*value->text) &
                ~capabilities_harmless(spec->network.mode != NETWORK_MODE_HOST)) != 0;
    if (spec_value_is(value, "container_spec.oom_score_adj"))
        return spec->container.oom_score_adj < 0;
    if (spec_value_is(value, "artifact_spec.url"))
        return !bytes_starts(*value->text, bytes_str("http://")) &&
               !bytes_starts(*value->text, bytes_str("https://"));
    return true;
}

/* A caller that may run its owner may use a volume. A stack creates only those that carry its prefix, so that it cannot
 * take the name of another stack's volume beforehand. */
static void volume_needs(struct needs *n, struct bytes name, struct bytes own_stack)
{
    const struct volume *v = volumes_find(&n->control->context.catalog.volumes, name);
    struct bytes owner =
        stack_volume_owner(&n->control->context.catalog, n->turn->state, name, &n->mem);
    struct bytes prefix = bytes_str(arena_printf(&n->mem, BYTES_FMT "_", BYTES_ARG(own_stack)));

    if (owner.len)
        NEED(RUN, STACK, owner);
    else if (v && v->service.len)
        NEED(RUN, SERVICE, v->service);
    else if (!v && own_stack.len && bytes_starts(name, prefix))
        NEED(RUN, STACK, own_stack);
    else
        NEED_ALL(RUN, SERVICE);
}

struct spec_permissions {
    struct needs *needs;
    const struct service_spec *spec;
};

static bool value_needs(void *arg, const struct spec_value *value)
{
    const struct spec_permissions *of = arg;
    struct needs *n = of->needs;

    switch (value->field->rule.needs) {
    case WIRE_NEEDS_NONE:
        break;
    case WIRE_NEEDS_CONDITIONAL:
        if (reaches_host(of->spec, value))
            NEED_ALL(RUN, NODE);
        break;
    case WIRE_NEEDS_HOST:
        NEED_ALL(RUN, NODE);
        break;
    case WIRE_NEEDS_SECRET:
        if (!bytes_starts(*value->text, bytes_str(SEALED_FILE_PREFIX)))
            NEED(READ, SECRET, *value->text);
        break;
    case WIRE_NEEDS_PUBLISH:
        needs_add(n, ACCESS_RIGHT_WRITE, authority_topics(*value->text));
        break;
    case WIRE_NEEDS_SUBSCRIBE:
        needs_add(n, ACCESS_RIGHT_READ, authority_topics(*value->text));
        break;
    case WIRE_NEEDS_STREAM:
        NEED(READ, STREAM, *value->text);
        break;
    case WIRE_NEEDS_VOLUME:
        if (spec_mounts_volume(of->spec, *value->text))
            volume_needs(n, *value->text, of->spec->stack.name);
        break;
    case WIRE_NEEDS_FUNCTION:
        NEED(WRITE, TOPIC, *value->text);
        break;
    }
    return true;
}

static void stack_needs(struct needs *n, const struct service_spec *spec)
{
    struct access_object service = authority_one(OBJECT_KIND_SERVICE, spec->name);
    struct authority_verdict verdict = {0};

    if (spec->stack.name.len) {
        NEED(RUN, STACK, spec->stack.name);
        (void)may(n->who, ACCESS_RIGHT_RUN, service, &verdict);
    }
    /* No rule on its stack covers the name of a service that does not exist yet, but a deny on the name counts. */
    bool denied = verdict.role.len && verdict.rule.may == ACCESS_RIGHT_DENY &&
                  verdict.rule.on.kind == OBJECT_KIND_SERVICE && verdict.rule.on.name.len;

    if (!spec->stack.name.len || denied || catalog_find(&n->control->context.catalog, spec->name))
        needs_add(n, ACCESS_RIGHT_RUN, service);
}

/* A service gets no access that the caller who applies it lacks. */
static void spec_needs(struct needs *n, const struct service_spec *spec)
{
    stack_needs(n, spec);
    if (bytes_starts(spec->name, bytes_str(OWN_SERVICES)))
        NEED_ALL(RUN, ANY);
    needs_network(n, spec);
    spec_walk(spec, value_needs, &(struct spec_permissions){n, spec});
}

static void apply(struct needs *n, const void *request)
{
    const struct apply *r = request;

    for (uint32_t i = 0; i < r->specs_n; i++)
        spec_needs(n, &r->specs[i]);
    if (!r->specs_n) /* even its rejection would be written down */
        NEED_ALL(RUN, SERVICE);
}

static void plan(struct needs *n, const void *request)
{
    const struct get_plan *r = request;

    apply(n, &(struct apply){.specs = r->specs, .specs_n = r->specs_n});
}

static void change(struct needs *n, const void *request)
{
    const struct change *r = request;

    switch (r->kind) {
    case COMMAND_KIND_DRAIN:
    case COMMAND_KIND_UNDRAIN:
        NEED(RUN, NODE, node_of(n, r->node));
        return;
    case COMMAND_KIND_REBALANCE:
        NEED_ALL(RUN, CLUSTER);
        return;
    case COMMAND_KIND_SCALE:
    case COMMAND_KIND_STOP:
    case COMMAND_KIND_START:
    case COMMAND_KIND_RESTART:
    case COMMAND_KIND_RM:
    case COMMAND_KIND_ROLLBACK:
    case COMMAND_KIND_MOVE:
    case COMMAND_KIND_DROP_DATA:
    case COMMAND_KIND_RESIZE:
        NEED(RUN, SERVICE, r->service);
        if (r->cascade)
            NEED_ALL(RUN, SERVICE);
        return;
    case COMMAND_KIND_RENAME:
        NEED(RUN, SERVICE, r->service);
        NEED(RUN, SERVICE, r->name);
        if (bytes_starts(r->name, bytes_str(OWN_SERVICES)))
            NEED_ALL(RUN, ANY);
        return;
    default: /* stop_all; and undo, collect and migrate, which may be about any row */
        NEED_ALL(RUN, ANY);
    }
}

static void batch(struct needs *n, const void *request)
{
    const struct submit_batch *r = request;

    for (uint32_t i = 0; i < r->steps_n; i++) {
        const struct batch_step *step = &r->steps[i];

        if (step->change)
            change(n, step->change);
        else
            apply(n, &(struct apply){.specs = step->specs, .specs_n = step->specs_n});
    }
    if (!r->steps_n)
        NEED_ALL(RUN, SERVICE);
}

static void logs(struct needs *n, const void *request)
{
    NEED(READ, SERVICE, service_of(n, ((const struct get_logs *)request)->instance));
}

static void exec(struct needs *n, const void *request)
{
    const struct exec *r = request;

    if (r->daemon) /* and no right on a service that happens to be called kithd */
        NEED_ALL(RUN, AGENT);
    else
        NEED(RUN, SERVICE, service_of(n, r->instance));
}

static void check_now(struct needs *n, const void *request)
{
    NEED(WRITE, SERVICE, service_of(n, ((const struct check_now *)request)->what));
}

/* A list of all is sifted; who asks for one is told why he gets none. */
static void services(struct needs *n, const void *request)
{
    struct bytes name = ((const struct get_services *)request)->service;
    const struct service *s = catalog_meant(&n->control->context.catalog, name);

    if (name.len)
        NEED(SEE, SERVICE, s ? s->row.name : name);
}

static void why(struct needs *n, const void *request)
{
    NEED(SEE, SERVICE, service_of(n, ((const struct get_why *)request)->what));
}

/* The score of a host, or of the cluster, tells of all services. */
static void health(struct needs *n, const void *request)
{
    const struct catalog *all = &n->control->context.catalog;
    struct bytes of = ((const struct get_health *)request)->of;

    if (!of.len || (!catalog_find(all, of) && members_find(all->members, of)))
        NEED_ALL(SEE, CLUSTER);
    else
        NEED(SEE, SERVICE, service_of(n, of));
}

static void history(struct needs *n, const void *request)
{
    const struct get_history *r = request;

    for (uint32_t i = 0; i < r->series_n; i++) {
        struct bytes rest, kind = first_part(r->series[i], &rest), name = first_part(rest, &rest);
        bool bus = bus_series_is(r->series[i]), one = name.len && !memchr(name.data, '*', name.len);
        enum object_kind of = bus ? OBJECT_KIND_STREAM : OBJECT_KIND_SERVICE;

        if (bus || bytes_equal_str(kind, "service") || bytes_equal_str(kind, "instance"))
            needs_add(n, ACCESS_RIGHT_SEE, one ? authority_one(of, name) : authority_all(of));
        else
            NEED_ALL(SEE, CLUSTER);
        if (bytes_equal_str(kind, "*") &&
            catalog_find(&n->control->context.catalog, bytes_str(BUS_SERVICE)))
            NEED_ALL(SEE, STREAM);
    }
    if (!r->series_n)
        NEED_ALL(SEE, CLUSTER);
}

/* Its key is the service's own, for good; the other one may do everything there, and no token gets it. */
static void bus(struct needs *n, const void *request)
{
    const struct get_bus *r = request;
    const struct catalog *all = &n->control->context.catalog;
    const struct service *s = catalog_find(all, r->service);
    const struct service_spec *spec = s ? service_spec(all, s) : NULL;

    if (spec)
        spec_needs(n, spec);
    else if (r->service.len || !n->who->token)
        NEED_ALL(RUN, ANY);
}

static void bus_key(struct needs *n, const void *request)
{
    const struct get_bus_key *r = request;

    for (uint32_t i = 0; i < r->needs_n; i++)
        needs_add(n, r->needs[i].may, r->needs[i].on);
}

static void change_volume(struct needs *n, const void *request)
{
    const struct change_volume *r = request;

    if (r->name.len)
        volume_needs(n, r->name, r->stack);
    if (r->stack.len || !r->name.len)
        NEED(RUN, STACK, r->stack);
}

static void put_blob(struct needs *n, const void *request)
{
    const struct put_blob *r = request;

    if (r->stack.len)
        NEED(RUN, STACK, r->stack);
    else if (r->service.len)
        NEED(RUN, SERVICE, r->service);
    else
        NEED_ALL(RUN, SERVICE);
}

/* The hosts read images with their own credentials, so this needs what running them needs. */
static void resolve_images(struct needs *n, const void *request)
{
    const struct resolve_images *r = request;

    put_blob(n, &(struct put_blob){.stack = r->stack, .service = r->service});
    for (uint32_t i = 0; i < r->references_n; i++) {
        if (bytes_starts(r->references[i], bytes_str("oci:")))
            NEED_ALL(RUN, NODE);
    }
}

/* ---- the rest ---- */

static void put_flags(struct needs *n, const void *request)
{
    const struct put_flags *r = request;

    for (uint32_t i = 0; i < r->flags_n; i++)
        NEED(WRITE, FLAG, r->flags[i].name);
}

/* Where they are sent to may be a secret. */
static void alert_rules(struct needs *n, const void *request)
{
    bool put = ((const struct get_alert_rules *)request)->put;

    needs_add(n, put ? ACCESS_RIGHT_READ : ACCESS_RIGHT_SEE, authority_all(OBJECT_KIND_CLUSTER));
}

/* They show the values that have lost. */
static void conflicts(struct needs *n, const void *request)
{
    (void)request;
    NEED_ALL(READ, CLUSTER);
    NEED_ALL(READ, KEY);
    NEED_ALL(READ, SERVICE);
    NEED_ALL(READ, FLAG);
    NEED_ALL(SEE, SECRET);
}

/* About himself anybody may ask, and anybody may give up his own token. */
static void ask_may(struct needs *n, const void *request)
{
    if (((const struct ask_may *)request)->who.len)
        NEED_ALL(READ, ACCESS);
}

static void revoke_token(struct needs *n, const void *request)
{
    if (((const struct revoke_token *)request)->token.len)
        NEED_ALL(GRANT, ACCESS);
}

/* ---- all kinds ---- */

enum about { ABOUT_NOTHING, ABOUT_ALL, ABOUT_HERE, ABOUT_FIELD, ABOUT_REQUEST };

struct line {
    enum wire_kind kind;
    enum about about;
    enum access_right right;
    enum object_kind object;
    size_t name_at;
    void (*find)(struct needs *n, const void *request);
};

#define LINE(message, how, may, what)                                                              \
    .kind = WIRE_##message, .about = ABOUT_##how, .right = ACCESS_RIGHT_##may,                     \
    .object = OBJECT_KIND_##what
#define FREE(message)                                                                              \
    {                                                                                              \
        .kind = WIRE_##message                                                                     \
    }
#define ALL(message, may, what)                                                                    \
    {                                                                                              \
        LINE(message, ALL, may, what)                                                              \
    }
#define HERE(message, may, what)                                                                   \
    {                                                                                              \
        LINE(message, HERE, may, what)                                                             \
    }
#define FIELD(message, may, what, type, field)                                                     \
    {                                                                                              \
        LINE(message, FIELD, may, what), .name_at = offsetof(struct type, field)                   \
    }
#define BY(message, function)                                                                      \
    {                                                                                              \
        .kind = WIRE_##message, .about = ABOUT_REQUEST, .find = (function)                         \
    }

static const struct line lines[] = {
    BY(REGISTER_ENDPOINT, needs_register),
    BY(REGISTER_ENDPOINTS, needs_register_all),
    BY(DEREGISTER_ENDPOINT, needs_deregister),
    BY(REPORT_ENDPOINT, needs_report),
    BY(CHECK_ENDPOINT, needs_check),
    BY(MAINTAIN, needs_maintain),
    BY(PUT_QUERY, needs_put_query),
    BY(DROP_QUERY, needs_drop_query),
    FREE(GET_QUERIES),
    FIELD(GIVE_FIGURES, WRITE, SERVICE, give_figures, service),

    BY(CHANGE_KEYS, needs_keys),
    BY(READ_ABROAD, needs_keys_abroad),
    HERE(OPEN_SESSION, WRITE, SESSION),
    BY(RENEW_SESSION, needs_renew_session),
    BY(END_SESSION, needs_end_session),
    FREE(GET_SESSIONS),

    BY(PUBLISH, needs_publish),
    BY(SUBSCRIBE, needs_subscribe),
    FREE(TAKEN),
    FREE(UNSUBSCRIBE),
    BY(GET_BUS, bus),
    BY(GET_BUS_KEY, bus_key),
    ALL(BUS_CHANGE, RUN, ANY),

    FREE(GET_FLAGS),
    BY(PUT_FLAGS, put_flags),
    FIELD(DROP_FLAG, WRITE, FLAG, drop_flag, name),
    FIELD(REPORT_FLAG, WRITE, FLAG, report_flag, name),

    FREE(GET_SECRETS),
    FIELD(PUT_SECRET, WRITE, SECRET, put_secret, name),
    FIELD(DROP_SECRET, WRITE, SECRET, drop_secret, name),

    BY(APPLY, apply),
    BY(GET_PLAN, plan),
    FREE(GET_STACKS),
    FIELD(REMOVE_STACK, RUN, STACK, remove_stack, stack),
    BY(CHANGE, change),
    BY(SUBMIT_BATCH, batch),
    FIELD(GET_BLAME, SEE, SERVICE, get_blame, service),
    ALL(GET_REFS, SEE, SERVICE),
    ALL(GET_REGISTRY, SEE, CLUSTER),
    FIELD(RUN_JOB, RUN, SERVICE, run_job, service),
    BY(EXEC, exec),
    BY(CHECK_NOW, check_now),
    BY(GET_LOGS, logs),
    BY(GET_WHY, why),
    BY(GET_HEALTH, health),
    BY(GET_HISTORY, history),
    FIELD(GET_WHY_NOT, SEE, SERVICE, get_why_not, service),
    FIELD(GET_ENDPOINTS, SEE, SERVICE, get_endpoints, service),
    FIELD(GET_ROLLOUT, SEE, SERVICE, get_rollout, service),
    BY(GET_SERVICES, services),
    FREE(GET_INSTANCES),
    FREE(GET_PORTS),
    FREE(GET_JOBS),
    FREE(GET_DATA),
    FREE(GET_VOLUMES),
    FREE(GET_BLOB),
    BY(CHANGE_VOLUME, change_volume),
    BY(PUT_BLOB, put_blob),
    BY(RESOLVE_IMAGES, resolve_images),
    FREE(GET_GRAPH),

    FREE(PING),
    FREE(GET_MEMBERS),
    FREE(GET_RTT),
    HERE(GET_INFO, SEE, AGENT),
    HERE(JOIN, WRITE, AGENT),
    HERE(LEAVE, RUN, AGENT),
    ALL(FORGET, RUN, CLUSTER),
    ALL(RESET_VOTERS, RUN, CLUSTER),
    ALL(GET_ROTATION, SEE, CLUSTER),
    ALL(PUT_ROTATION, GRANT, CLUSTER),

    ALL(GET_AUDIT, READ, ACCESS),
    ALL(GET_AUDIT_HEADS, READ, ACCESS),
    ALL(GET_AUDIT_SETTINGS, READ, ACCESS),
    ALL(PUT_AUDIT_SETTINGS, GRANT, ACCESS),

    ALL(GET_WHAT_IF, SEE, CLUSTER),
    ALL(GET_IMPACT, SEE, CLUSTER),
    ALL(GET_GRAPH_VERSIONS, SEE, CLUSTER),
    ALL(GET_GRAPH_DIFF, SEE, CLUSTER),
    ALL(GET_COMMANDS, SEE, CLUSTER),
    ALL(GET_EVENTS, SEE, CLUSTER),
    BY(GET_CONFLICTS, conflicts),
    ALL(GET_ALERTS, SEE, CLUSTER),
    ALL(GET_SILENCES, SEE, CLUSTER),
    BY(GET_ALERT_RULES, alert_rules),
    ALL(MARK_ALERT, WRITE, CLUSTER),
    ALL(PUT_ALERT_RULES, RUN, ANY),
    ALL(GET_HEALS, SEE, CLUSTER),
    ALL(GET_HEAL_FLOWS, SEE, CLUSTER),
    ALL(PUT_HEAL_FLOWS, RUN, ANY),

    ALL(GET_BRIDGES, SEE, BRIDGE),
    ALL(GET_RESIDENCY, SEE, BRIDGE),
    ALL(GET_REALMS, SEE, BRIDGE),
    FIELD(PROBE_BRIDGE, WRITE, BRIDGE, probe_bridge, name),
    FIELD(INVITE_BRIDGE, GRANT, BRIDGE, invite_bridge, name),
    FIELD(EXPORT_BRIDGE, GRANT, BRIDGE, export_bridge, name),
    FIELD(END_BRIDGE, GRANT, BRIDGE, end_bridge, name),
    ALL(JOIN_BRIDGE, GRANT, BRIDGE),
    ALL(PUT_RESIDENCY, GRANT, BRIDGE),
    ALL(PUT_REALM, GRANT, ANY), /* another cluster may say what runs here */
    ALL(DROP_REALM, GRANT, BRIDGE),
    ALL(TAKE_REALM, RUN, ANY),

    FREE(GET_IDENTITY),
    BY(ASK_MAY, ask_may),
    ALL(GET_ROLES, READ, ACCESS),
    ALL(GET_TOKENS, READ, ACCESS),
    ALL(GET_LOGINS, READ, ACCESS),
    ALL(PUT_ROLES, GRANT, ACCESS),
    ALL(DROP_ROLE, GRANT, ACCESS),
    ALL(PUT_TOKEN, GRANT, ACCESS),
    BY(REVOKE_TOKEN, revoke_token),
    ALL(PUT_LOGIN, GRANT, ACCESS),
};

static enum needs_result read_request(struct needs *n, const struct line *line,
                                      const struct incoming *in, struct wire_error *err)
{
    const struct wire_struct *type = frame_kind(line->kind)->type;
    uint8_t *request = arena_alloc(&n->mem, type->size);

    if (wire_decode(request, type, in->payload, &n->mem, err) != 0)
        return NEEDS_UNREADABLE;
    if (line->find)
        line->find(n, request);
    else
        needs_add(n, line->right,
                  authority_one(line->object, wire_load_bytes(request + line->name_at)));
    return NEEDS_FOUND;
}

enum needs_result needs_find(struct needs *n, const struct incoming *in, struct wire_error *err)
{
    const struct line *line = lines, *end = lines + sizeof(lines) / sizeof(lines[0]);

    while (line < end && line->kind != in->envelope->kind)
        line++;
    if (line == end) {
        NEED_ALL(GRANT, ANY);
        return NEEDS_UNTAUGHT;
    }
    if (line->about == ABOUT_ALL)
        needs_add(n, line->right, authority_all(line->object));
    else if (line->about == ABOUT_HERE)
        needs_here(n, line->right, line->object);
    else if (line->about != ABOUT_NOTHING)
        return read_request(n, line, in, err);
    return NEEDS_FOUND;
}
