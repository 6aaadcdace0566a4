/*
 * The limits of a release (see required_permissions.h). The protection of a stack's data is approved as a whole
 * (stacks/approvals.h), so changing or removing it needs the permission that adding it does. The role deploy:STACK has
 * further limits, because it may not operate the stack.
 */
#include "core/control/access/required_permissions.h"

#include "core/control/catalog/service_data.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/approvals.h"

bool needs_is_release_request(uint16_t kind)
{
    switch (kind) {
    case WIRE_APPLY:
    case WIRE_CANCEL_RELEASE:
    case WIRE_GET_PLAN:
    case WIRE_GET_PUSHED:
    case WIRE_GET_SOURCE:
    case WIRE_GET_VARIABLES:
    case WIRE_INSPECT_MOUNTS:
    case WIRE_PLACE_BY_PATHS:
    case WIRE_PUSH_IMAGE:
    case WIRE_PUT_BLOB:
    case WIRE_PUT_LAYER:
    case WIRE_RESOLVE_IMAGES:
    case WIRE_ROLL_BACK_RELEASE:
    case WIRE_START_REHEARSAL:
        return true;
    default:
        return false;
    }
}

void needs_add_beyond_release(struct needs *n, struct bytes stack, struct bytes service,
                              const char *what)
{
    if (!authority_only_releases(n->caller, stack))
        return;
    n->cause = (struct need_cause){
        .service = service,
        .reason = arena_printf(&n->mem, "%s, which a deploy token may not do", what)};
    NEED_ALL(RUN, STACK);
    n->cause = (struct need_cause){0};
}

static bool is_same_setting(const struct wire_struct *type, const void *a, const void *b)
{
    return a && b ? wire_equal(type, a, b) : a == b;
}

static bool has_same_constraints(const struct service_spec *a, const struct service_spec *b)
{
    bool same = a->require_n == b->require_n;

    for (uint32_t k = 0; same && k < a->require_n; k++)
        same = wire_equal(&pair_struct, &a->require[k], &b->require[k]);
    return same;
}

static struct bytes subpath_of(const struct data_item *item)
{
    return item->mount ? item->mount->subpath : (struct bytes){0};
}

static bool is_writable_volume(const struct data_item *item)
{
    return !item->mount || (!item->mount->read_only && item->mount->kind != MOUNT_KIND_CONTENT);
}

/* Whether `next` writes to each volume of these kinds, named or anonymous, where `current` does. */
static bool keeps_mounts(const struct service_spec *current, const struct service_spec *next,
                         unsigned kinds)
{
    SERVICE_DATA_FOREACH (item, current, kinds) {
        bool is_kept = !is_writable_volume(&item);

        SERVICE_DATA_FOREACH (other, next, kinds)
            is_kept |= is_writable_volume(&other) && bytes_equal(other.source, item.source) &&
                       bytes_equal(other.target, item.target) &&
                       bytes_equal(subpath_of(&other), subpath_of(&item));
        if (!is_kept)
            return false;
    }
    return true;
}

/* Returns what `next` does to the protection of the service's data, or NULL. */
static const char *find_weakening(const struct service_spec *current,
                                  const struct service_spec *next)
{
    if (!is_same_setting(&backup_spec_struct, current->backup, next->backup))
        return "changing its backups";
    if (!is_same_setting(&copies_spec_struct, current->copies, next->copies))
        return "changing its copies or snapshots";
    if (current->copies && !has_same_constraints(current, next))
        return "changing the hosts that can be its standby";
    if (!current->backup && !current->copies)
        return NULL;
    if (current->data == DATA_KIND_PERSISTENT &&
        (next->data != current->data || next->data_wait_ms != current->data_wait_ms))
        return "giving up its data directory";
    if (!keeps_mounts(current, next, DATA_WRITABLE_VOLUMES) ||
        !keeps_mounts(current, next, DATA_DIRECTORIES))
        return "changing the mount of a protected volume";
    return NULL;
}

static const struct service_spec *find_live_spec(const struct needs *n, struct bytes name)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = catalog_find_current(c, name);

    return s ? target_spec(c, s) : NULL;
}

static void require_for_weakening(struct needs *n, struct bytes stack,
                                  const struct service_spec *next, const char *what)
{
    needs_add_beyond_release(n, stack, next->name, what);
    if (!approvals_find(&n->control->context.catalog, next))
        return;
    n->cause = (struct need_cause){
        .service = next->name,
        .reason = arena_printf(&n->mem, "%s, which an administrator must deploy", what)};
    NEED_ALL(RUN, NODE);
    n->cause = (struct need_cause){0};
}

static void protect_rehearsals(struct needs *n, const struct deployment *d)
{
    if (d && (d->skip_rehearsal || (!d->requires_rehearsal && ulid_is_zero(&d->repeats))) &&
        rehearsal_gate_is_on(n->turn->state, d->stack, &n->mem))
        needs_add_beyond_release(n, d->stack, d->stack, "giving up its required rehearsal");
}

void needs_add_protection(struct needs *n, const struct apply *request)
{
    protect_rehearsals(n, request->deployment);
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *next = &request->specs[k],
                                  *current = find_live_spec(n, next->name);
        const char *what = current ? find_weakening(current, next) : NULL;

        if (what)
            require_for_weakening(n, current->stack.name, next, what);
    }
    if (!request->deployment || !request->deployment->remove_orphans)
        return;
    struct bytes stack = request->deployment->stack;
    struct stack_names orphans =
        deploy_list_services(&n->control->context, n->turn, stack, request, &n->mem);

    for (uint32_t k = 0; k < orphans.count; k++) {
        const struct service_spec *spec = find_live_spec(n, orphans.items[k]);

        if (spec && (spec->backup || spec->copies))
            needs_add_beyond_release(n, stack, orphans.items[k],
                                     "removing a service with backups or copies");
    }
}

void needs_add_outside_release(struct needs *n, const struct apply *request)
{
    for (uint32_t k = 0; !request->deployment && k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k],
                                  *current = find_live_spec(n, spec->name);

        needs_add_beyond_release(n, (current ? current : spec)->stack.name, spec->name,
                                 "a change outside a release");
    }
}
