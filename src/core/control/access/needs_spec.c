/*
 * Computes the permissions required to apply a service specification (see required_permissions.h). A service must
 * not get access that the caller who applies it lacks. proto/service.toml declares which kind of permission each
 * field needs (WIRE_NEEDS_*), and require_for_value() implements each kind.
 *
 * Here `needs` means required permissions, not the dependencies of a service. A stack is a group of services that are
 * deployed together.
 */
#include "core/control/access/required_permissions.h"

#include "core/control/catalog/spec_fields.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/control_internal.h"
#include "core/control/requests/find_instance.h"
#include "core/control/services/dedicated_uid.h"
#include "core/control/stacks/approvals.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/container_rules.h"
#include "core/wire/image_reference.h"
#include "lib/base/capabilities.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define KIND(name) (1u << WIRE_NEEDS_##name)
#define BUS_KINDS  (KIND(PUBLISH) | KIND(SUBSCRIBE) | KIND(STREAM) | KIND(FUNCTION))
/* These kinds depend on more than the field's value, and do their own comparison with the current version. */
#define NETWORKING_KINDS (KIND(NETWORK) | KIND(INGRESS) | KIND(PORT))
/* What a release may keep without the permission (stacks/approvals.h). */
#define APPROVED_KINDS (~(KIND(INGRESS) | KIND(PORT)))

struct spec_check {
    struct needs *needs;
    const struct apply *request;
    const struct service_spec *spec;
    const struct service *service; /* NULL if the service is new */
    /* Mask of the kinds that need no permission if the service already has the value. */
    unsigned exempt_kinds;
    bool ingress_checked, ports_checked;
};

/* ---- names that stacks own ---- */

void needs_add_prefix_stacks(struct needs *n, struct bytes stack, struct bytes name, char separator)
{
    for (size_t len = stack.len + 1; len < name.len; len++) {
        struct stack_row row;

        if (name.data[len] == (uint8_t)separator &&
            stack_row_get(n->turn->state, STACK_ITSELF, bytes_of(name.data, len), &row, &n->mem))
            needs_add_owner(n, OBJECT_KIND_STACK, row.name);
    }
}

/* A caller may use a volume if it has the `run` permission on the stack or service that owns it. A stack creates only
 * volumes with its own prefix, so that it cannot squat on the name of another stack's volume. */
void needs_add_volume(struct needs *n, struct bytes name, struct bytes own_stack)
{
    const struct volume *v = volumes_find(&n->control->context.catalog.volumes, name);
    struct bytes owner =
        stack_volume_owner(&n->control->context.catalog, n->turn->state, name, &n->mem);
    struct bytes prefix = bytes_str(arena_printf(&n->mem, BYTES_FMT "_", BYTES_ARG(own_stack)));

    if (owner.len) {
        needs_add_owner(n, OBJECT_KIND_STACK, owner);
    } else if (v && v->service.len) {
        needs_add_owner(n, OBJECT_KIND_SERVICE, v->service);
    } else if (!v && own_stack.len && bytes_starts(name, prefix)) {
        NEED(RUN, STACK, own_stack);
        needs_add_prefix_stacks(n, own_stack, name, '_');
    } else {
        NEED_ALL(RUN, SERVICE);
    }
}

void needs_add_pushed_image(struct needs *n, struct bytes reference)
{
    struct image_owner owner = image_reference_owner(reference);

    if (owner.kind == IMAGE_OWNER_STACK)
        NEED(RUN, STACK, owner.name);
    else if (owner.kind == IMAGE_OWNER_SERVICE)
        NEED(RUN, SERVICE, owner.name);
}

/* Adds the permissions for the service itself, regardless of its fields. */
static void require_for_service(struct needs *n, const struct service_spec *spec)
{
    struct access_object service = authority_object(OBJECT_KIND_SERVICE, spec->name);
    struct authority_verdict verdict = {0};

    if (spec->stack.name.len) {
        NEED(RUN, STACK, spec->stack.name);
        (void)authority_allows(n->caller, ACCESS_PERMISSION_RUN, service, &verdict);
    }
    /* A stack rule does not cover the name of a service that does not exist yet, but a `deny` on the name still
     * applies. */
    bool denied = verdict.role.len && verdict.rule.permission == ACCESS_PERMISSION_DENY &&
                  verdict.rule.object.kind == OBJECT_KIND_SERVICE && verdict.rule.object.name.len;

    if (!spec->stack.name.len || denied || catalog_find(&n->control->context.catalog, spec->name))
        needs_add(n, ACCESS_PERMISSION_RUN, service);
    if (bytes_starts(spec->name, bytes_str(SYSTEM_SERVICE_PREFIX)))
        NEED_ALL(RUN, ANY);
}

/* ---- one value ---- */

static bool gives_host_access(const struct service_spec *spec, const struct spec_value *value,
                              struct bytes text)
{
    switch (value->field->rule.needs) {
    case WIRE_NEEDS_HOST_USER:
        return !spec->container.image.len && !dedicated_uid_is_auto(spec);
    case WIRE_NEEDS_HOST_IMAGE:
        return image_reference_is_layout(text);
    case WIRE_NEEDS_HOST_CAPABILITY:
        return (capabilities_parse(text) &
                ~capabilities_safe_set(spec->network.mode != NETWORK_MODE_HOST)) != 0;
    case WIRE_NEEDS_HOST_SCORE: /* A negative OOM score makes the kernel kill others first. */
        return spec->container.oom_score_adj < 0;
    case WIRE_NEEDS_HOST_WEIGHT:
        return spec->limits.cpu_shares > CPU_SHARES_DEFAULT;
    case WIRE_NEEDS_HOST_LIMIT:
        return (bytes_equal_str(text, "rtprio") || bytes_equal_str(text, "nice")) &&
               ((const struct ulimit_spec *)value->owner)->hard != 0;
    default:
        return true;
    }
}

/* Adds the permission only if the caller lacks it: the audit log lists the objects that a request changes, not those
 * that it refers to. */
static void require_for_reference(const struct spec_check *check, enum access_permission permission,
                                  struct bytes name)
{
    struct needs *n = check->needs;
    const struct service *s = catalog_find(&n->control->context.catalog, name);
    struct bytes current = s ? s->row.name : name, stack = check->spec->stack.name;

    if (validate_has_permission(n->caller, permission, current) ||
        spec_ownership_find_spec(check->request, name))
        return;
    /* No rule covers a service of the same stack that is not deployed yet. */
    if (permission == ACCESS_PERMISSION_SEE && !s && stack.len &&
        bytes_starts(name, bytes_of(check->spec->name.data, stack.len < check->spec->name.len
                                                                ? stack.len + 1
                                                                : check->spec->name.len)))
        return;
    n->cause.is_owner = !bytes_equal(current, name);
    needs_add(n, permission, authority_object(OBJECT_KIND_SERVICE, current));
}

/* The owner of an authentication service shares it with other teams by listing their services under `allow`. */
static bool is_allowed_to_authenticate(const struct spec_check *check,
                                       const struct spec_value *value)
{
    const struct catalog *c = &check->needs->control->context.catalog;
    const struct service *s =
        spec_value_is(value, "route_forward_auth.service") ? catalog_find(c, *value->text) : NULL;
    const struct service_spec *target = s ? target_spec(c, s) : NULL;

    for (uint32_t k = 0; target && k < target->mesh.allow_n; k++) {
        if (bytes_equal(target->mesh.allow[k], check->spec->name))
            return true;
    }
    return false;
}

static void require_for_networking(struct spec_check *check, const struct spec_value *value)
{
    struct needs *n = check->needs;

    if (value->field->rule.needs == WIRE_NEEDS_INGRESS) {
        if (!check->ingress_checked)
            needs_add_ingress(n, check->service, check->spec);
        check->ingress_checked = true;
    } else if (value->field->rule.needs == WIRE_NEEDS_PORT) {
        if (!check->ports_checked)
            needs_add_ports(n, check->service, check->spec);
        check->ports_checked = true;
    } else if (value->text) {
        needs_add_network_name(n, check->spec->stack.name, value->owner);
    } else {
        needs_add_networks(n, check->spec);
    }
}

static void require_for_value(struct spec_check *check, const struct spec_value *value,
                              struct bytes text)
{
    struct needs *n = check->needs;

    switch (value->field->rule.needs) {
    case WIRE_NEEDS_NONE:
        break;
    case WIRE_NEEDS_HOST:
    case WIRE_NEEDS_HOST_USER:
    case WIRE_NEEDS_HOST_CAPABILITY:
    case WIRE_NEEDS_HOST_SCORE:
    case WIRE_NEEDS_HOST_WEIGHT:
    case WIRE_NEEDS_HOST_LIMIT:
        if (gives_host_access(check->spec, value, text))
            NEED_ALL(RUN, NODE);
        break;
    case WIRE_NEEDS_HOST_IMAGE:
        if (gives_host_access(check->spec, value, text))
            NEED_ALL(RUN, NODE);
        needs_add_pushed_image(n, text);
        break;
    case WIRE_NEEDS_HOST_URL:
        needs_add_url(n, text);
        break;
    case WIRE_NEEDS_HOST_ADDRESS:
        needs_add_address(n, text);
        break;
    case WIRE_NEEDS_SECRET:
        if (!bytes_starts(text, bytes_str(SEALED_FILE_PREFIX)))
            NEED(READ, SECRET, text);
        break;
    case WIRE_NEEDS_PUBLISH:
    case WIRE_NEEDS_FUNCTION:
        needs_add(n, ACCESS_PERMISSION_WRITE, authority_topic_object(text));
        break;
    case WIRE_NEEDS_SUBSCRIBE:
        needs_add(n, ACCESS_PERMISSION_READ, authority_topic_object(text));
        break;
    case WIRE_NEEDS_STREAM:
        NEED(READ, STREAM, text);
        break;
    case WIRE_NEEDS_VOLUME:
        if (spec_mounts_volume(check->spec, text))
            needs_add_volume(n, text, check->spec->stack.name);
        break;
    case WIRE_NEEDS_STACK: /* require_for_service() has added the stack itself */
        if (!check->service)
            needs_add_prefix_stacks(n, text, check->spec->name, '-');
        break;
    /* What another cluster exports is open to this whole cluster, by a link as by ${mesh.SERVICE@CLUSTER}. */
    case WIRE_NEEDS_SEE:
        if (!text.len || !memchr(text.data, '@', text.len))
            require_for_reference(check, ACCESS_PERMISSION_SEE, text);
        break;
    /* A name that matches no service is a plain tag and needs no permission (commands/spec_ownership.h). */
    case WIRE_NEEDS_SHARE:
        if (catalog_find(&n->control->context.catalog, text))
            require_for_reference(check, ACCESS_PERMISSION_RUN, text);
        break;
    case WIRE_NEEDS_SERVICE:
        if (!is_allowed_to_authenticate(check, value))
            require_for_reference(check, ACCESS_PERMISSION_RUN, text);
        break;
    case WIRE_NEEDS_ALL_SERVICES:
        NEED_ALL(RUN, SERVICE);
        break;
    case WIRE_NEEDS_NETWORK:
    case WIRE_NEEDS_INGRESS:
    case WIRE_NEEDS_PORT:
        require_for_networking(check, value);
        break;
    }
}

/* ---- a specification ---- */

/* Returns the type of the value's struct if its other fields decide what it gives, as `read_only` does for a path. */
static const struct wire_struct *find_granted_struct(const struct spec_value *value)
{
    return spec_value_is(value, "mount_spec.host") || spec_value_is(value, "mount_spec.volume")
               ? &mount_spec_struct
           : spec_value_is(value, "volume_spec.host") ? &volume_spec_struct
           : spec_value_is(value, "ulimit_spec.name") ? &ulimit_spec_struct
           : spec_value_is(value, "network_use.name") ? &network_use_struct
                                                      : NULL;
}

static bool is_different_value(void *arg, const struct spec_value *other)
{
    const struct spec_value *value = arg;

    return other->field != value->field ||
           !(value->text ? bytes_equal(*value->text, *other->text)
                         : wire_field_equal(value->field, value->owner, other->owner));
}

static bool is_different_struct(void *arg, const struct spec_value *other)
{
    const struct spec_value *value = arg;

    return other->field != value->field ||
           !wire_equal(find_granted_struct(value), value->owner, other->owner);
}

/* Returns whether the current version has this value too, and needs the same permission for it. */
static bool is_already_granted(const struct spec_check *check, struct spec_value value,
                               struct bytes text)
{
    const struct catalog *c = &check->needs->control->context.catalog;
    const struct service_spec *current = check->service ? target_spec(c, check->service) : NULL;
    bool is_exact = check->exempt_kinds == APPROVED_KINDS && find_granted_struct(&value);

    /* needs_add_networks() has compared the networks itself. */
    if (value.field->rule.needs == WIRE_NEEDS_NETWORK && !value.text)
        return false;
    return current && (check->exempt_kinds >> value.field->rule.needs & 1) &&
           gives_host_access(current, &value, text) &&
           !spec_walk(current, is_exact ? is_different_struct : is_different_value, &value);
}

/* Names the cause in the terms of a service file, which differ from some field names. */
static const char *describe_cause(const struct spec_value *value, struct bytes text,
                                  struct arena *mem)
{
    switch (value->field->rule.needs) {
    case WIRE_NEEDS_HOST_USER:
        return "user: remove that key, or write `user: auto`";
    case WIRE_NEEDS_HOST_IMAGE:
        return "its image";
    case WIRE_NEEDS_SECRET:
        return "its secrets";
    case WIRE_NEEDS_NETWORK:
        return "its networks";
    case WIRE_NEEDS_INGRESS:
        return "ingress";
    case WIRE_NEEDS_VOLUME:
        return arena_printf(mem, "the volume " BYTES_FMT, BYTES_ARG(text));
    default:
        break;
    }
    if (spec_value_is(value, "route_forward_auth.service"))
        return "ingress.forward_auth";
    if (strcmp(value->top->name, "backup") == 0)
        return "backup";
    if (strcmp(value->top->name, "copies") == 0)
        return "data.copies";
    if (value->field->rule.needs == WIRE_NEEDS_HOST && text.len)
        return arena_printf(mem, "mounting " BYTES_FMT " of the host", BYTES_ARG(text));
    if (strcmp(value->top->name, "affinity") == 0)
        return "place";
    return value->field == value->top
               ? value->top->name
               : arena_printf(mem, "%s.%s", value->top->name, value->field->name);
}

static bool visit_value(void *arg, const struct spec_value *value)
{
    struct spec_check *check = arg;
    struct needs *n = check->needs;
    struct bytes text = value->text ? *value->text : (struct bytes){0};
    uint32_t before = n->count;

    if (value->field->rule.needs == WIRE_NEEDS_NONE)
        return true;
    n->cause = (struct need_cause){.service = check->spec->name,
                                   .reason = describe_cause(value, text, &n->mem)};
    require_for_value(check, value, text);
    if (n->count > before && is_already_granted(check, *value, text))
        n->count = before;
    n->cause = (struct need_cause){0};
    return true;
}

static void require_for_spec(struct needs *n, const struct apply *request,
                             const struct service_spec *spec, unsigned exempt)
{
    const struct service *s = catalog_find_current(&n->control->context.catalog, spec->name);

    spec_walk(
        spec, visit_value,
        &(struct spec_check){
            .needs = n, .request = request, .spec = spec, .service = s, .exempt_kinds = exempt});
}

/* A reference that the service already has reveals nothing new, so it needs no `see` permission. */
static void require_for_specs(struct needs *n, const struct apply *request)
{
    for (uint32_t i = 0; i < request->specs_n; i++) {
        const struct service_spec *spec = &request->specs[i];
        bool is_approved =
            n->caller->is_releasing && approvals_find(&n->control->context.catalog, spec);

        require_for_service(n, spec);
        require_for_spec(n, request, spec, is_approved ? APPROVED_KINDS : KIND(SEE));
    }
}

void needs_add_apply(struct needs *n, const struct apply *request)
{
    needs_add_protection(n, request);
    require_for_specs(n, request);
}

static bool is_unconfined(const struct service_spec *spec)
{
    return spec->network.mode == NETWORK_MODE_HOST && !spec->network.confined;
}

/* Returns whether a rollback to `previous` would remove the service's isolation. The rollback keeps the user id and
 * the confinement of `kept`, which may be NULL. A container may have neither. */
static bool removes_isolation(const struct service_spec *current, const struct service_spec *kept,
                              const struct service_spec *previous)
{
    return (dedicated_uid_uses_shared(previous) && !dedicated_uid_uses_shared(current) &&
            !(kept && kept->dedicated_uid)) ||
           (is_unconfined(previous) && !is_unconfined(current) &&
            !(kept && kept->network.confined));
}

/* A rollback must not restore a field that an administrator has removed. In a batch, the version that it replaces is
 * not known in advance. */
void needs_add_rollback(struct needs *n, struct bytes service, const struct ulid *version)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = catalog_find_current(c, service);
    const struct service_spec *current = s ? target_spec(c, s) : NULL;

    if (!current || (!n->in_batch && new_version_is_rolled_back(s, version)))
        return;
    struct cmd_txn draft = {.control = n->control, .turn = n->turn};
    const struct service_spec *previous = new_version_rollback_spec(&draft, s, version);

    if (previous) {
        struct service_spec *spec = arena_alloc(&n->mem, sizeof(*spec));

        wire_copy(&n->mem, &service_spec_struct, spec, previous);
        spec->name = service;
        require_for_spec(n, &(struct apply){0}, spec, ~NETWORKING_KINDS);
        n->cause = (struct need_cause){
            .service = service,
            .reason = "a version that was not isolated from other teams: apply its file instead"};
        if (removes_isolation(current, n->in_batch ? NULL : current, spec))
            NEED_ALL(RUN, NODE);
        n->cause = (struct need_cause){0};
    }
    cmd_txn_deinit(&draft);
}

/* Another user needs the permissions for applying the instance's version with that user. So does another directory
 * in a container, because runc enters it as root. */
void needs_add_exec_command(struct needs *n, struct bytes instance,
                            const struct exec_command *command)
{
    const struct instance *i = find_instance_for_exec(&n->control->context, instance);

    if (!i || (!command->user.len && !command->workdir.len))
        return;
    const struct service_spec *running =
        version_spec(n->turn->state, &i->service->id, instance_spec(i), &n->mem);

    if (running && !running->container.image.len && !command->user.len)
        return;
    if (!running || !running->container.image.len || is_unconfined(running)) {
        n->cause = (struct need_cause){.service = instance,
                                       .reason = command->user.len ? "--user" : "--workdir"};
        NEED_ALL(RUN, NODE);
        return;
    }
    struct service_spec spec = *running;

    spec.name = i->service->row.name;
    require_for_specs(n, &(struct apply){.specs = &spec, .specs_n = 1});
}

static bool visit_bus(void *arg, const struct spec_value *value)
{
    return !(BUS_KINDS >> value->field->rule.needs & 1) || visit_value(arg, value);
}

void needs_add_bus_key(struct needs *n, const struct service_spec *spec)
{
    require_for_service(n, spec);
    spec_walk(spec, visit_bus, &(struct spec_check){.needs = n, .spec = spec});
}
