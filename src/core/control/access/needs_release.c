/*
 * What the role deploy:STACK may not release (see required_permissions.h). The live versions are the approval: the role
 * keeps what an administrator has deployed (needs_spec.c), and may not take away what protects the data.
 */
#include "core/control/access/required_permissions.h"

#include "core/control/commands/deploy.h"
#include "core/control/control_internal.h"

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

static bool has_data_mount(const struct container_spec *c, const struct mount_spec *wanted)
{
    for (uint32_t k = 0; k < c->mounts_n; k++) {
        const struct mount_spec *m = &c->mounts[k];

        if (m->kind == wanted->kind && !m->read_only && bytes_equal(m->volume, wanted->volume) &&
            bytes_equal(m->target, wanted->target) && bytes_equal(m->subpath, wanted->subpath))
            return true;
    }
    return false;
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
    for (uint32_t k = 0; k < current->container.mounts_n; k++) {
        const struct mount_spec *m = &current->container.mounts[k];

        if ((m->kind == MOUNT_KIND_VOLUME || m->kind == MOUNT_KIND_SLOT) && !m->read_only &&
            !has_data_mount(&next->container, m))
            return "changing the mount of a protected volume";
    }
    return NULL;
}

static const struct service_spec *find_live_spec(const struct needs *n, struct bytes name)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = catalog_find_current(c, name);

    return s ? target_spec(c, s) : NULL;
}

void needs_add_protection(struct needs *n, const struct apply *request)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *next = &request->specs[k],
                                  *current = find_live_spec(n, next->name);
        const char *what = current ? find_weakening(current, next) : NULL;

        if (what)
            needs_add_beyond_release(n, current->stack.name, next->name, what);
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
