#include "core/control/commands/deploy.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/spec_items.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/commands/bus_twins.h"
#include "core/control/commands/clone_routes.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/commands/release_drift.h"
#include "core/control/commands/relocation.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/commands/validate_network.h"
#include "core/control/commands/validate_secrets.h"
#include "core/control/commands/validate_volumes.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/route_passwords.h"
#include "core/control/network/attachment.h"
#include "core/control/network/spec_isolation.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/sources.h"
#include "core/control/stacks/stack_variables.h"
#include "core/control/storage/pushed_tags.h"
#include "core/pki/sealed.h"
#include "core/wire/image_reference.h"
#include "core/wire/image_volumes.h"
#include "core/wire/ingress_names.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"

#include <stdarg.h>
#include <string.h>

struct prepare_args {
    struct deploy *deploy;
    const struct context *c;
    struct turn *t;
    const struct authority_subject *who;
    struct arena *mem;
    struct validate_error *err;
};

static bool refuse_deploy(const struct prepare_args *p, struct bytes service, const char *format,
                          ...) __attribute__((format(printf, 3, 4)));

static bool refuse_deploy(const struct prepare_args *p, struct bytes service, const char *format,
                          ...)
{
    va_list args;

    p->err->service = service;
    va_start(args, format);
    buf_vprintf(&p->err->text, format, args);
    va_end(args);
    return false;
}

/* ---- ownership ---- */

static struct bytes imported_project_of(const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->meta_n; k++) {
        if (bytes_equal_str(spec->meta[k].key, IMPORTED_FROM))
            return spec->meta[k].value;
    }
    return (struct bytes){0};
}

/* `current` is the specification of the service that has this full name now. */
static bool may_replace(const struct prepare_args *p, const struct service_spec *spec,
                        const struct service_spec *current)
{
    struct bytes from = imported_project_of(current), to = imported_project_of(spec);

    if (current->stack.name.len && !bytes_equal(current->stack.name, spec->stack.name))
        return refuse_deploy(p, spec->name,
                             "this name belongs to the stack " BYTES_FMT ": choose another name",
                             BYTES_ARG(current->stack.name));
    if (spec->stack.name.len && !current->stack.name.len)
        return refuse_deploy(
            p, spec->name,
            "a service outside the stack has this name: rename or remove it, or choose "
            "another name for the stack");
    if (from.len && to.len && !bytes_equal(from, to))
        return refuse_deploy(p, spec->name,
                             "it was imported from the project " BYTES_FMT
                             ", and would be replaced by "
                             "that of " BYTES_FMT ": use `kith deploy`, which keeps projects apart",
                             BYTES_ARG(from), BYTES_ARG(to));
    return true;
}

/* Networks need no such check: two stacks that declare the same name get two networks. */
static bool may_use_volumes(const struct prepare_args *p, const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if (m->kind != MOUNT_KIND_VOLUME || m->must_exist)
            continue;
        struct bytes owner = stack_volume_owner(&p->c->catalog, p->t->state, m->volume, p->mem);

        if (owner.len && !bytes_equal(owner, spec->stack.name))
            return refuse_deploy(p, spec->name,
                                 "the volume " BYTES_FMT " belongs to the stack " BYTES_FMT
                                 ": give it another name, or declare it external to share it",
                                 BYTES_ARG(m->volume), BYTES_ARG(owner));
    }
    return true;
}

static struct stack_row *find_or_add_stack(const struct prepare_args *p, struct bytes name)
{
    struct deploy *d = p->deploy;

    for (uint32_t k = 0; k < d->stacks_n; k++) {
        if (bytes_equal(d->stacks[k].name, name))
            return &d->stacks[k];
    }
    struct stack_row *row = &d->stacks[d->stacks_n++];

    if (!stack_row_get(p->t->state, STACK_ITSELF, name, row, p->mem))
        *row = (struct stack_row){.name = name, .id = turn_ulid(p->t)};
    return row;
}

/* ---- one service ---- */

/* Keeps the present bundle if it has the same contents, so that an unchanged service is not restarted. */
static bool seal_part(const struct prepare_args *p, const struct service_spec *spec,
                      struct sealed_bundle *ret, const struct sealed_bundle *current,
                      const struct bundle *bundle)
{
    struct deploy *d = p->deploy;
    struct bundle previous = {0};

    *ret = (struct sealed_bundle){0};
    if (wire_is_zero(&bundle_struct, bundle))
        return true;
    bool same =
        current &&
        !bundles_open_part(&previous, p->c, p->t->state, spec->stack.name, current, p->mem) &&
        wire_equal(&bundle_struct, &previous, bundle);

    bundles_wipe(&previous);
    if (same) {
        wire_copy(p->mem, &sealed_bundle_struct, ret, current);
        return true;
    }
    if (!d->key.name.len)
        d->key = bundles_choose_key(p->c, p->t, &d->stacks[0], p->mem);
    return bundles_seal(ret, p->t, &d->key, spec->stack.name, bundle, p->mem) ||
           refuse_deploy(p, spec->name,
                         "its environment, arguments and secrets exceed %u KiB together",
                         SEALED_BUNDLE_MAX / 1024);
}

static bool seal_bundle(const struct prepare_args *p, struct service_spec *spec,
                        const struct service_spec *current, const struct bundle *bundle)
{
    struct bundle routes = {.passwords = bundle->passwords, .passwords_n = bundle->passwords_n};
    struct bundle rest = *bundle;

    rest.passwords_n = 0;
    return seal_part(p, spec, &spec->sealed, current ? &current->sealed : NULL, &rest) &&
           seal_part(p, spec, &spec->mesh.route_secrets,
                     current ? &current->mesh.route_secrets : NULL, &routes);
}

/* Reverses compose_escape(). Returns false if the text has a variable, which a sealed argument cannot expand. */
static bool unescape_argument(struct bytes *ret, struct bytes text, struct arena *mem)
{
    struct bytes dollar = bytes_str("${$}");
    uint8_t *plain = arena_alloc(mem, text.len + 1);

    *ret = bytes_of(plain, 0);
    for (size_t at = 0; at < text.len; at++) {
        struct bytes rest = bytes_of(text.data + at, text.len - at);

        plain[ret->len++] = text.data[at];
        if (bytes_starts(rest, dollar))
            at += dollar.len - 1;
        else if (bytes_starts(rest, bytes_str("${")))
            return false;
    }
    return true;
}

/* The arguments of `kith run` may hold passwords as `command` does, so they take its place in the bundle. The host
 * does this, because the client cannot open the bundle. */
static bool seal_run_arguments(const struct prepare_args *p, struct service_spec *spec)
{
    uint32_t first = spec->argv_n && bytes_equal_str(spec->argv[0], SEALED_ENTRYPOINT),
             count = spec->argv_n - first;
    struct bytes *words = arena_array(p->mem, count, sizeof(*words)),
                 *argv = arena_array(p->mem, 2, sizeof(*argv));
    struct bundle opened, bundle;
    bool is_literal = count > 0 && count <= BUNDLE_COMMAND_MAX_ITEMS;

    for (uint32_t k = 0; is_literal && k < count; k++)
        is_literal = unescape_argument(&words[k], spec->argv[first + k], p->mem) &&
                     !bytes_equal_str(words[k], SEALED_COMMAND) &&
                     words[k].len <= BUNDLE_COMMAND_MAX;
    if (!is_literal)
        return true;
    const char *why =
        bundles_open_part(&opened, p->c, p->t->state, spec->stack.name, &spec->sealed, p->mem);

    if (why)
        return refuse_deploy(p, spec->name, "cannot decrypt its environment: %s", why);
    bundle = opened;
    bundle.command = words;
    bundle.command_n = count;
    argv[0] = spec->argv[0];
    argv[first] = bytes_str(SEALED_COMMAND);
    spec->argv = argv;
    spec->argv_n = first + 1;
    bool is_sealed = seal_part(p, spec, &spec->sealed, /* current= */ NULL, &bundle);

    bundles_wipe(&opened);
    return is_sealed;
}

static bool fits_in_row(const struct wire_struct *type, const void *value)
{
    struct buf encoded = {0};

    wire_encode(&encoded, type, value);
    bool fits = encoded.len + 1024 <= STATE_VALUE_MAX;

    buf_deinit(&encoded);
    return fits;
}

/* Without IPv6, the address 0.0.0.0 means the same as none, which is how version 0.3.0 stored it. */
static void drop_ipv4_wildcards(struct network_spec *network, struct arena *mem)
{
    struct published_port *ports = arena_array(mem, network->publish_n, sizeof(*ports));

    for (uint32_t k = 0; k < network->publish_n; k++) {
        ports[k] = network->publish[k];
        if (bytes_equal_str(ports[k].address, "0.0.0.0"))
            ports[k].address = (struct bytes){0};
    }
    network->publish = ports;
}

/* A service keeps the defaults that it was created with, so that an upgrade changes nothing for it. */
static void choose_defaults(const struct catalog *c, struct service_spec *spec,
                            const struct service_spec *current, struct arena *mem)
{
    spec->stack.docker_defaults =
        current ? current->stack.docker_defaults
                : spec->container.image.len && members_feature_level(c->members) >= FEATURE_DOCKER;
    if (spec->stack.singleton && spec->stack.docker_defaults)
        spec->order = UPDATE_ORDER_STOP_FIRST;
    spec->stack.singleton = false;
    spec->stack.private_meta &= spec->stack.docker_defaults;
    spec->network.no_ipv6 &= spec->stack.docker_defaults;
    if (!spec_uses_ipv6(spec))
        drop_ipv4_wildcards(&spec->network, mem);
}

static bool join_stack(const struct prepare_args *p, struct service_spec *spec,
                       const struct service_spec *current, const struct bundle *bundle)
{
    if (!stack_name_is_valid(spec->stack.name))
        return refuse_deploy(p, spec->name, STACK_NAME_RULE);
    if (!spec->stack.service.len ||
        !bytes_equal(spec->name, stack_full_name(p->mem, spec->stack.name, spec->stack.service)))
        return refuse_deploy(p, spec->name, "the name of a stack's service must be STACK-SERVICE");
    /* Two sides of a partition may each have created the stack. A service stays with the id that it has. */
    const struct stack_row *stack = find_or_add_stack(p, spec->stack.name);

    spec->stack.id = current ? current->stack.id : stack->id;
    spec->dir_name = stack_data_name(spec->name, &spec->stack.id, p->mem);
    spec->stack.private_meta |= !bundle && current && current->stack.private_meta;
    choose_defaults(&p->c->catalog, spec, current, p->mem);
    bus_twins_separate(&p->c->catalog, spec, current, p->mem);
    if (bundle && !seal_bundle(p, spec, current, bundle))
        return false;
    if (!bundle && !current && spec->container.attached && stack == p->deploy->stacks &&
        !seal_run_arguments(p, spec))
        return false;
    if (!bundle && current && !spec->sealed.value.len) /* a service file cannot state the bundle */
        wire_copy(p->mem, &sealed_bundle_struct, &spec->sealed, &current->sealed);
    if (!bundle && current && spec->mesh.routes_n && !spec->mesh.route_secrets.value.len)
        wire_copy(p->mem, &sealed_bundle_struct, &spec->mesh.route_secrets,
                  &current->mesh.route_secrets);
    return fits_in_row(&service_spec_struct, spec) ||
           refuse_deploy(p, spec->name, "its specification exceeds %u KiB", STATE_VALUE_MAX / 1024);
}

/* An earlier client may send a file without resolving its tag. That must neither unpin nor restart the service. */
static void keep_digest(struct container_spec *next, const struct container_spec *current,
                        struct arena *mem)
{
    if (!next->digest.len && bytes_equal(next->image, current->image) &&
        !image_reference_is_layout(next->image))
        next->digest = arena_bytes(mem, current->digest);
}

/* Nor does it read the image, and the service must not lose the mounts of its VOLUMEs for that. */
static void keep_image_volumes(struct service_spec *next, const struct service_spec *current,
                               struct arena *mem)
{
    if (image_volumes_keep(&next->container, &current->container, mem) &&
        current->data == DATA_KIND_PERSISTENT)
        next->data = DATA_KIND_PERSISTENT;
}

static bool has_unhardened_service(const struct prepare_args *p, struct bytes stack)
{
    const struct catalog *c = &p->c->catalog;
    struct stack_names all = deploy_list_services(p->c, p->t, stack, /* request= */ NULL, p->mem);

    for (uint32_t k = 0; k < all.count; k++) {
        const struct container_spec *other =
            &target_spec(c, catalog_find_current(c, all.items[k]))->container;

        if (other->image.len && !other->hardened_default)
            return true;
    }
    return false;
}

/* The container of a `kith run` has the value of the service that it was copied from. */
static void choose_confinement(const struct prepare_args *p, struct service_spec *spec,
                               const struct service_spec *current)
{
    struct container_spec *next = &spec->container;

    if (current && current->container.image.len)
        next->hardened_default = current->container.hardened_default;
    else if (!next->attached || !has_unhardened_service(p, spec->stack.name))
        next->hardened_default = members_feature_level(p->c->catalog.members) >= FEATURE_DOCKER;
    next->hardened_default &= next->image.len > 0;
    next->no_apparmor &= next->hardened || next->hardened_default;
}

/* A site that was served by an earlier release may have clients that close their side after the request. */
static void choose_client_close(const struct catalog *c, struct mesh_spec *next,
                                const struct service_spec *current)
{
    next->aborts_by_default = ingress_routes_count(next) &&
                              (current && current->mesh.kind != MESH_KIND_NONE
                                   ? current->mesh.aborts_by_default
                                   : members_feature_level(c->members) >= FEATURE_MOVING_IN);
}

static bool prepare_service(const struct prepare_args *p, struct service_spec *spec,
                            const struct bundle *bundle)
{
    const struct service *s = catalog_find_current(&p->c->catalog, spec->name);
    const struct service_spec *current = s ? target_spec(&p->c->catalog, s) : NULL;

    if (s && !current && spec->stack.name.len)
        return refuse_deploy(p, spec->name,
                             "this host is still receiving its specification: try again");
    if ((current && !may_replace(p, spec, current)) || !may_use_volumes(p, spec))
        return false;
    if (!route_passwords_check(p->c, p->t->state, spec, /* must_open= */ false, &p->err->text)) {
        p->err->service = spec->name;
        return false;
    }
    choose_confinement(p, spec, current);
    choose_client_close(&p->c->catalog, &spec->mesh, current);
    pushed_tags_pin(p->t->state, spec, p->mem);
    if (current)
        keep_digest(&spec->container, &current->container, p->mem);
    if (current && spec->container.image.len && !spec->stack.name.len)
        keep_image_volumes(spec, current, p->mem);
    if (image_reference_is_pushed(spec->container.image) && !spec->container.digest.len &&
        !image_reference_digest(spec->container.image).len)
        return refuse_deploy(p, spec->name,
                             "there is no image " BYTES_FMT ": push it with `kith images push`",
                             BYTES_ARG(spec->container.image));
    if (spec->stack.name.len)
        return join_stack(p, spec, current, bundle);
    if (spec->handlers_n)
        return refuse_deploy(
            p, spec->name,
            "a function or queue with a path belongs to a stack: set `stack`, or use a Compose file");
    return (!spec->sealed.value.len && !spec->mesh.route_secrets.value.len) ||
           refuse_deploy(p, spec->name, "a sealed bundle needs a stack");
}

/* ---- the deployment ---- */

static bool is_in_deployment(const struct apply *request, struct bytes name, struct arena *mem)
{
    const struct deployment *d = request->deployment;

    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (bytes_equal(request->specs[k].name, name))
            return true;
    }
    for (uint32_t k = 0; k < d->inactive_n; k++) {
        if (bytes_equal(stack_full_name(mem, d->stack, d->inactive[k]), name))
            return true;
    }
    return false;
}

struct stack_names deploy_list_services(const struct context *c, const struct turn *t,
                                        struct bytes stack, const struct apply *request,
                                        struct arena *mem)
{
    struct stack_names all = stack_list_owned(t->state, STACK_SERVICE, stack, mem),
                       ret = {all.items, 0};

    for (uint32_t k = 0; k < all.count; k++) {
        const struct service *s = catalog_find_current(&c->catalog, all.items[k]);
        const struct service_spec *spec = s ? target_spec(&c->catalog, s) : NULL;

        if (spec && bytes_equal(spec->stack.name, stack) && s->row.desired != DESIRED_REMOVED &&
            !(request && (is_in_deployment(request, all.items[k], mem) ||
                          (spec->container.attached && service_count_running(&c->catalog, s)))))
            ret.items[ret.count++] = all.items[k];
    }
    return ret;
}

/* Returns false if a service outside this stack depends on one of `names` and blocks its removal. */
static bool may_remove(const struct catalog *c, const struct authority_subject *who,
                       struct bytes stack, struct stack_names names, struct arena *mem,
                       struct buf *why)
{
    for (uint32_t k = 0; k < names.count; k++) {
        const struct service *s = catalog_find_current(c, names.items[k]);
        struct graph_ids dependents = validate_list_dependents(c, s, /* remove= */ true, mem);

        for (size_t j = 0; j < dependents.count; j++) {
            const struct service *dependent = catalog_get(c, &dependents.ids[j]);
            const struct service_spec *spec = target_spec(c, dependent);

            if ((spec && bytes_equal(spec->stack.name, stack)) ||
                !validate_dependent_blocks(c, who, dependent, s))
                continue;
            buf_printf(why, BYTES_FMT " needs " BYTES_FMT ": remove it first, or change its needs",
                       BYTES_ARG(dependent->row.name), BYTES_ARG(names.items[k]));
            return false;
        }
    }
    return true;
}

/* Returns a mount through which both would write the same data at the same path; NULL if there is none. */
static const struct mount_spec *find_shared_data(const struct container_spec *a,
                                                 const struct container_spec *b)
{
    for (uint32_t k = 0; k < a->mounts_n; k++) {
        for (uint32_t j = 0; j < b->mounts_n; j++) {
            const struct mount_spec *m = &a->mounts[k], *other = &b->mounts[j];

            if (mounts_write_same_data(m, other) && bytes_equal(m->target, other->target) &&
                bytes_equal(m->subpath, other->subpath))
                return m;
        }
    }
    return NULL;
}

/* The image without its tag and digest. */
static struct bytes repository_of(const struct service_spec *spec)
{
    struct bytes name = image_reference_name(spec->container.image);

    for (size_t at = name.len; at > 0 && name.data[at - 1] != '/'; at--) {
        if (name.data[at - 1] == ':')
            return bytes_of(name.data, at - 1);
    }
    return name;
}

/* A new service with the image and the data of an orphan is probably a renamed database. Two servers would corrupt
 * it. */
static bool may_keep_orphan(const struct prepare_args *p, const struct apply *request,
                            struct bytes name)
{
    const struct catalog *c = &p->c->catalog;
    const struct service *s = catalog_find_current(c, name);
    const struct service_spec *orphan = target_spec(c, s);

    if (s->is_job || !service_is_active(c, s) ||
        service_count_done(s, /* succeeded= */ false) >= service_desired_count(c, s))
        return true;
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];

        if (catalog_find_current(c, spec->name) ||
            !bytes_equal(repository_of(spec), repository_of(orphan)))
            continue;
        const struct mount_spec *m = find_shared_data(&spec->container, &orphan->container);

        if (m)
            return refuse_deploy(
                p, spec->name,
                "it would write to " BYTES_FMT " together with " BYTES_FMT
                ", which is no longer in the file: replace that service with --remove-orphans, "
                "or put it back into the file to run both",
                BYTES_ARG(m->kind == MOUNT_KIND_VOLUME ? m->volume : m->host),
                BYTES_ARG(orphan->stack.service));
    }
    return true;
}

static bool prepare_deployment(const struct prepare_args *p, const struct apply *request)
{
    const struct deployment *d = request->deployment;
    struct stack_row *row = find_or_add_stack(p, d->stack);
    struct bytes none = {0};

    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (!d->stack.len || !bytes_equal(request->specs[k].stack.name, d->stack))
            return refuse_deploy(p, request->specs[k].name,
                                 "it is not in the stack that is deployed");
    }
    if (d->bundles_n != request->specs_n)
        return refuse_deploy(p, none, "a deployment needs one bundle for each service");
    if (!d->adopt && row->origin.len && !bytes_equal(row->origin, d->origin))
        return refuse_deploy(
            p, none,
            "the stack " BYTES_FMT " was deployed from " BYTES_FMT ", and this is " BYTES_FMT
            ": if it is the same project, add -p " BYTES_FMT " or --adopt. "
            "Otherwise choose another name with -p",
            BYTES_ARG(d->stack), BYTES_ARG(row->origin), BYTES_ARG(d->origin), BYTES_ARG(d->stack));
    if (d->requires_rehearsal && !d->skip_rehearsal &&
        members_feature_level(p->c->catalog.members) < FEATURE_REHEARSALS)
        return refuse_deploy(p, none,
                             "some hosts run a version without rehearsals: upgrade them first");
    row->origin = d->origin;
    if (d->clone_of.len)
        row->clone_of = d->clone_of;
    row->images = d->images;
    row->images_n = d->images_n;
    if (!fits_in_row(&stack_row_struct, row))
        return refuse_deploy(p, none, "the stack has too many images: split it");
    p->deploy->orphans = deploy_list_services(p->c, p->t, d->stack, request, p->mem);
    for (uint32_t k = 0; k < p->deploy->orphans.count && !d->remove_orphans; k++) {
        if (!may_keep_orphan(p, request, p->deploy->orphans.items[k]))
            return false;
    }
    return !d->remove_orphans ||
           may_remove(&p->c->catalog, p->who, d->stack, p->deploy->orphans, p->mem, &p->err->text);
}

/* Returns the deployment with the values of its secret variables, or NULL if it is refused. */
static const struct deployment *insert_variables(const struct prepare_args *p,
                                                 const struct apply *request)
{
    struct deployment *d = arena_alloc(p->mem, sizeof(*d));
    struct bundle *bundles = arena_array(p->mem, request->specs_n, sizeof(*bundles));
    struct stack_variables known =
        stack_variables_list(p->t->state, request->deployment->stack, p->mem);
    const char *why = NULL;

    *d = *request->deployment;
    for (uint32_t k = 0; k < d->bundles_n && !why; k++) {
        bundles[k] = d->bundles[k];
        why = stack_variables_fill(&bundles[k], p->c, p->t->state, &known, d->stack, p->mem);
        if (why)
            (void)refuse_deploy(p, request->specs[k].name, "%s", why);
    }
    d->bundles = bundles;
    return why ? NULL : d;
}

/* Keeps the present ciphertext of an unchanged source, so that its revision stays. */
static struct sealed_bundle seal_source(const struct prepare_args *p, const struct deployment *d)
{
    const struct release_row *last = release_read_newest(p->t->state, d->stack, p->mem);
    struct stack_row row;
    struct bytes previous;

    if (last && sources_get(&row, p->t->state, d->stack, &last->id, p->mem) &&
        row.source.value.len &&
        !bundles_open_bytes(&previous, p->c, p->t->state, d->stack, &row.source, p->mem) &&
        bytes_equal(previous, d->source))
        return row.source;
    p->deploy->key = bundles_choose_key(p->c, p->t, &p->deploy->stacks[0], p->mem);
    return bundles_seal_bytes(p->t, &p->deploy->key, d->stack, d->source, p->mem);
}

static bool prepare_source(const struct prepare_args *p, const struct apply *request)
{
    const struct deployment *d = request->deployment;
    struct stack_row *source = &p->deploy->source;
    struct bytes none = {0};

    if (!ulid_is_zero(&d->repeats)) {
        (void)sources_get(source, p->t->state, d->stack, &d->repeats, p->mem);
        return true;
    }
    if (d->base.len && !bytes_equal(d->base, sources_revision(p->t->state, d->stack, p->mem)))
        return refuse_deploy(p, none, "another release has come between: review it, and try again");
    if (!stack_variables_are_current(p->t->state, d, p->mem))
        return refuse_deploy(
            p, none,
            "the stack's stored variables have changed meanwhile, or this client is too old to use them: try again");
    if ((!d->source.len && !d->variables_n) ||
        members_feature_level(p->c->catalog.members) < FEATURE_RELEASES)
        return !d->variables_n ||
               refuse_deploy(
                   p, none,
                   "some hosts run a version without stored variables: upgrade them first");
    *source = (struct stack_row){
        .name = d->stack, .variables = d->variables, .variables_n = d->variables_n};
    if (d->source.len)
        source->source = seal_source(p, d);
    if (d->variables_n || d->base.len)
        d = insert_variables(p, request);
    if (d)
        p->deploy->request.deployment = d;
    return d != NULL;
}

/* Searches depth first through depends_on, among the services of the request. visited[k] is 1 while service k is on
 * the search path, then 2. */
static bool has_no_cycle(const struct prepare_args *p, const struct apply *request, uint32_t k,
                         uint8_t *visited)
{
    const struct service_spec *spec = &request->specs[k];

    if (visited[k])
        return visited[k] == 2 || refuse_deploy(p, spec->name, "its depends_on leads back to it");
    visited[k] = 1;
    for (uint32_t d = 0; d < spec->depends_on_n; d++) {
        for (uint32_t j = 0; j < request->specs_n; j++) {
            if (bytes_equal(request->specs[j].name, spec->depends_on[d].service) &&
                !has_no_cycle(p, request, j, visited))
                return false;
        }
    }
    visited[k] = 2;
    return true;
}

bool deploy_prepare(struct deploy *ret, const struct context *c, struct turn *t,
                    const struct authority_subject *who, const struct apply *request,
                    const struct ulid *ids, struct arena *mem, struct validate_error *err)
{
    struct service_spec *specs = arena_array(mem, request->specs_n, sizeof(*specs));
    uint8_t *visited = arena_array(mem, request->specs_n, sizeof(*visited));
    const struct deployment *d = request->deployment;
    const char *held = d ? stack_holds_refuse_release(t->state, d->stack, mem) : NULL;
    struct prepare_args p = {ret, c, t, who, mem, err};

    *ret = (struct deploy){.request = *request,
                           .stacks = arena_array(mem, request->specs_n + 1, sizeof(*ret->stacks))};
    ret->request.specs = specs;
    if (held)
        return refuse_deploy(&p, (struct bytes){0}, "%s", held);
    if (!validate_apply(&c->catalog, request, ids, err))
        return false;
    struct apply without_routes = *request;

    without_routes.specs = clone_routes_omit(&c->catalog, request, mem);
    request = &without_routes;
    if (!spec_ownership_validate(&c->catalog, request, err) ||
        !validate_listeners(&c->catalog, t->state, request, err) ||
        !validate_volumes(&c->catalog, request, err) || !validate_secrets(t->state, request, err) ||
        (d && !(prepare_deployment(&p, request) && prepare_source(&p, request))))
        return false;
    d = ret->request.deployment;
    for (uint32_t k = 0; k < request->specs_n; k++) {
        specs[k] = request->specs[k];
        if (d && d->base.len)
            release_drift_undo_protection(&c->catalog, &specs[k], mem);
        if (!has_no_cycle(&p, request, k, visited) ||
            !prepare_service(&p, &specs[k], d ? &d->bundles[k] : NULL))
            return false;
    }
    return true;
}

bool deploy_preview(struct deploy *ret, const struct context *c, struct turn *t,
                    const struct incoming *in, const struct apply *request, struct arena *mem,
                    struct validate_error *err)
{
    struct spec_ownership ownership = {
        .catalog = &c->catalog, .turn = t, .who = in->permissions, .mem = mem};
    struct ulid *ids = arena_array(mem, request->specs_n, sizeof(*ids));
    struct apply confined = *request;

    confined.specs =
        spec_isolation_apply(&c->catalog, t, in, request->specs, request->specs_n, mem);
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service *s = catalog_find_current(&c->catalog, request->specs[k].name);

        ids[k] = s ? s->id : turn_ulid(t);
    }
    confined.specs = spec_ownership_record(&ownership, confined.specs, confined.specs_n);
    return deploy_prepare(ret, c, t, in->permissions, &confined, ids, mem, err);
}

void deploy_deinit(struct deploy *d)
{
    keys_wipe(&d->key.key, sizeof(d->key.key));
}

/* ---- writing ---- */

static void write_ownership(struct cmd_txn *cmd, const struct service_spec *spec)
{
    struct context *c = &cmd->control->context;
    struct stack_row owner = {.name = spec->stack.name};

    if (!owner.name.len) { /* a stack's removed service may have had this name */
        stack_row_delete(c, cmd->turn, STACK_SERVICE, spec->name);
        return;
    }
    stack_row_put(c, cmd->turn, STACK_SERVICE, spec->name, &owner);
    struct spec_items list = spec_items_list(spec, &cmd->mem);

    for (const struct spec_item *item = list.items; item < list.items + list.count; item++) {
        if (item->kind == SPEC_ITEM_VOLUME && !item->external)
            stack_row_put(c, cmd->turn, STACK_VOLUME, item->id, &owner);
        if (item->kind == SPEC_ITEM_NETWORK && !item->external &&
            !stack_owner(cmd->turn->state, STACK_NETWORK, item->id, &cmd->mem).len)
            stack_row_put(c, cmd->turn, STACK_NETWORK, item->id, &owner);
    }
}

bool deploy_write_stacks(struct cmd_txn *cmd, struct deploy *d, struct validate_error *err)
{
    struct context *c = &cmd->control->context;

    if (d->key.is_new && !bundles_store_key(c, cmd->turn, &d->key, &d->stacks[0])) {
        buf_str(&err->text, "this host cannot store the stack's key: check its clock");
        return false;
    }
    for (uint32_t k = 0; k < d->stacks_n; k++) {
        struct stack_row *row = &d->stacks[k];

        if (d->request.deployment || !row->deployed_ms) {
            row->deployed_ms = cmd->turn->wall_us / KITH_MS;
            row->deployed_by = wire_text_clip(cmd->in->who.name, STACK_ROW_DEPLOYED_BY_MAX);
        }
        stack_row_put(c, cmd->turn, STACK_ITSELF, row->name, row);
    }
    for (uint32_t k = 0; k < d->request.specs_n; k++)
        write_ownership(cmd, &d->request.specs[k]);
    return true;
}

/* The deploy may have removed the cause, so earlier crashes must neither delay the next start nor fail the release. */
static bool keeps_crashing(const struct catalog *c, const struct service *s)
{
    const struct instance *i = assessment_find_crashing(c, s, BLOCKER_CRASH_LOOP);

    return i && ulid_equal(instance_spec(i), &s->row.spec);
}

bool deploy_should_restart(const struct catalog *c, const struct service *s)
{
    const struct instance *i;
    bool failed = keeps_crashing(c, s);

    INSTANCES_FOREACH (i, service_instances(s))
        failed |= i->state == INSTANCE_STATE_FAILED && ulid_equal(instance_spec(i), &s->row.spec);
    return s->row.desired == DESIRED_STOPPED ||
           (!s->is_job && (failed || service_count_done(s, /* succeeded= */ false)));
}

static void restart_service(struct cmd_txn *cmd, const struct service *s)
{
    struct service_row row = s->row;
    struct ulid id = s->id;

    row.name = arena_bytes(&cmd->mem, s->row.name);
    row.spec = service_applied_version(s);
    row.desired = DESIRED_RUNNING;
    row.restart_stamp = desired_state_restart_stamp(cmd, s);
    cmd_txn_report(cmd, "starts", row.name);
    cmd_txn_put_service(cmd, &id, &row);
}

static void remove_services(struct cmd_txn *cmd, struct stack_names names)
{
    for (uint32_t k = 0; k < names.count; k++) {
        struct ulid id = catalog_find_current(&cmd->control->context.catalog, names.items[k])->id;

        if (cmd->services_n < COMMAND_ROW_SERVICES_MAX_ITEMS)
            cmd_txn_add_service(cmd, &id);
        cmd_txn_report(cmd, "removes", names.items[k]);
        desired_state_remove(cmd, id);
    }
}

/* After its removal, the data of a service's slots are still on their hosts. Each slot begins with a placement that
 * names them, so that it waits for that host instead of starting empty on another (placement/slot_data.h). */
static void bind_slots_to_data(struct cmd_txn *cmd, const struct ulid *id,
                               const struct service_spec *spec)
{
    const struct data_location *slots =
        slot_data_find_newest(&cmd->control->context.catalog, spec, spec->count, &cmd->mem);

    for (uint32_t k = 0; k < spec->count; k++) {
        struct slot slot = slot_ordinal(k);
        struct buf key = {0}, value = {0};

        if (ulid_is_zero(&slots[k].lineage))
            continue;
        placement_key_put(&key, id, &slot);
        placement_row_encode(&value, &(struct placement_row){.cause = cmd->id,
                                                             .lineage = slots[k].lineage,
                                                             .data_node = slots[k].node});
        (void)context_put(&cmd->control->context, cmd->turn, TABLE_ID_PLACEMENT, buf_bytes(&key),
                          buf_bytes(&value), /* major= */ 1);
        buf_deinit(&key);
        buf_deinit(&value);
    }
}

static bool returns_to_data(const struct cmd_txn *cmd, const struct service_spec *spec)
{
    return (spec->data == DATA_KIND_PERSISTENT && !spec->every_host) ||
           slot_data_may_pin(&cmd->control->context.catalog, spec);
}

void deploy_rejoin_stack(struct cmd_txn *cmd, const struct ulid *id,
                         const struct service_spec *spec)
{
    struct stack_row stack;

    if (!spec->stack.name.len)
        return;
    if (!stack_row_get(cmd->turn->state, STACK_ITSELF, spec->stack.name, &stack, &cmd->mem))
        stack_row_put(&cmd->control->context, cmd->turn, STACK_ITSELF, spec->stack.name,
                      &(struct stack_row){.name = spec->stack.name, .id = spec->stack.id});
    write_ownership(cmd, spec);
    if (returns_to_data(cmd, spec))
        bind_slots_to_data(cmd, id, spec);
}

void deploy_finish(struct cmd_txn *cmd, const struct deploy *d, struct release_draft *release)
{
    for (uint32_t k = 0; k < d->request.specs_n; k++) {
        const struct service_spec *spec = &d->request.specs[k];
        const struct service *s = catalog_get(&cmd->control->context.catalog, &cmd->services[k]);

        if (returns_to_data(cmd, spec) && s && !service_first_placement(s))
            bind_slots_to_data(cmd, &cmd->services[k], spec);
    }
    if (!d->request.deployment)
        return;
    release->source = d->source.name.len ? &d->source : NULL;
    for (uint32_t k = 0; k < d->request.specs_n; k++) {
        const struct service *s = catalog_get(&cmd->control->context.catalog, &cmd->services[k]);

        if (s && s->has_row && deploy_should_restart(&cmd->control->context.catalog, s))
            restart_service(cmd, s);
    }
    for (uint32_t k = 0; d->request.deployment->remove_orphans && k < d->orphans.count; k++) {
        cmd_txn_report(cmd, "removes", d->orphans.items[k]);
        release_draft_remove_orphan(
            release, catalog_find_current(&cmd->control->context.catalog, d->orphans.items[k]));
    }
}

/* ---- down ---- */

/* Counts the data directories of the stack's slots, and drops them if `drop` is set. */
static uint32_t count_or_drop_data(struct cmd_txn *cmd, const struct ulid *stack_id, bool drop)
{
    struct buf names = {0};
    uint32_t count = 0;

    for (struct row row = {0}; state_walk(cmd->turn->state, TABLE_ID_DATA, &row);) {
        struct wire_error err;
        struct data_row data;

        if (data_row_decode(&data, row.value, &cmd->mem, &err) ||
            !stack_has_data_name(stack_id, data.service))
            continue;
        buf_append(&names, data.service.data, data.service.len);
        buf_byte(&names, 0);
        count++;
    }
    for (size_t at = 0; drop && at < names.len;) {
        struct bytes name = bytes_str((const char *)names.data + at);

        (void)relocation_drop_all_data(cmd, name);
        at += name.len + 1;
    }
    buf_deinit(&names);
    return count;
}

static void release_ownership(struct cmd_txn *cmd, enum stack_row_kind kind, struct bytes stack)
{
    struct stack_names names = stack_list_owned(cmd->turn->state, kind, stack, &cmd->mem);

    for (uint32_t k = 0; k < names.count; k++)
        stack_row_delete(&cmd->control->context, cmd->turn, kind, names.items[k]);
}

void deploy_purge_stack(struct cmd_txn *cmd, struct bytes stack)
{
    struct stack_row row;

    if (!stack_row_get(cmd->turn->state, STACK_ITSELF, stack, &row, &cmd->mem))
        return;
    (void)count_or_drop_data(cmd, &row.id, /* drop= */ true);
    release_ownership(cmd, STACK_SERVICE, stack);
    release_ownership(cmd, STACK_NETWORK, stack);
    release_ownership(cmd, STACK_VOLUME, stack);
    bundles_delete_keys(cmd->turn, stack);
    stack_row_delete(&cmd->control->context, cmd->turn, STACK_ITSELF, stack);
}

/* Named volumes are removed by a majority, in a request of their own. */
static bool has_volumes(const struct catalog *c, struct bytes stack)
{
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        const struct volume *v = &c->volumes.items[k];

        if (v->state != VOLUME_STATE_REMOVING && bytes_equal(v->stack, stack))
            return true;
    }
    return false;
}

/* They may be the only copy of the stack's passwords, so they count as its data. */
static void keep_or_drop_variables(struct cmd_txn *cmd, struct stack_variables all,
                                   struct bytes stack, bool drop)
{
    for (uint32_t k = 0; drop && k < all.count; k++) {
        (void)stack_variables_delete(cmd->turn, stack, all.items[k].name);
        cmd->undo_log.why_irreversible = "it removed variables";
    }
}

/* The stack's row stays while services are stopping or data remain. `kith down` repeats the request when the
 * services are gone. */
static void take_stack_down(struct cmd_txn *cmd, const struct stack_row *stack, bool drop_volumes)
{
    struct context *c = &cmd->control->context;
    struct stack_names services = deploy_list_services(c, cmd->turn, stack->name, NULL, &cmd->mem);
    const char *read_only = realm_why_stack_is_read_only(cmd->turn->state, stack->name, &cmd->mem);

    if (read_only)
        buf_str(&cmd->text, read_only);
    if (read_only || !may_remove(&c->catalog, cmd->in->permissions, stack->name, services,
                                 &cmd->mem, &cmd->text)) {
        cmd_txn_reject(cmd, (struct bytes){0});
        return;
    }
    releases_delete_all(c, cmd->turn, stack->name);
    remove_services(cmd, services);
    uint32_t slots = count_or_drop_data(cmd, &stack->id, drop_volumes);
    struct stack_variables variables =
        stack_variables_list(cmd->turn->state, stack->name, &cmd->mem);
    bool keeps_data =
        ((slots || variables.count) && !drop_volumes) || has_volumes(&c->catalog, stack->name);

    keep_or_drop_variables(cmd, variables, stack->name, drop_volumes);
    (void)auto_update_configure(c, cmd->turn, stack->name, &(struct update_schedule){0}, &cmd->mem);
    if (drop_volumes && (slots || !services.count))
        cmd->undo_log.why_irreversible = "it removed data";
    if (!services.count) {
        struct ulid removal = command_find_stack_removal(cmd->turn->state, stack->name);

        if (!ulid_is_zero(&removal))
            cmd_txn_add_arg(cmd, COMMAND_ARG_COMPLETES,
                            arena_bytes(&cmd->mem, bytes_str(ulid_text(&removal).s)));
        release_ownership(cmd, STACK_NETWORK, stack->name);
        cmd_txn_report(cmd, keeps_data ? "removed the services of" : "removed the stack",
                       stack->name);
    }
    if (!services.count && keeps_data)
        buf_printf(&cmd->text,
                   "; its data is kept for the next deploy, and `kith down " BYTES_FMT
                   " --volumes` deletes it",
                   BYTES_ARG(stack->name));
    if (!services.count && !keeps_data) {
        release_ownership(cmd, STACK_VOLUME, stack->name);
        bundles_delete_keys(cmd->turn, stack->name);
        stack_row_delete(&cmd->control->context, cmd->turn, STACK_DRILL_STATUS, stack->name);
        stack_row_delete(c, cmd->turn, STACK_ITSELF, stack->name);
    }
    cmd_txn_accept(cmd);
}

void deploy_remove(struct control *c, struct turn *t, const struct incoming *in)
{
    struct remove_stack request;
    struct stack_row stack;
    struct wire_error err;
    struct cmd_txn cmd;

    if (remove_stack_decode(&request, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    cmd_txn_begin(&cmd, c, t, in, &request.id, COMMAND_KIND_RM, &(struct ack){0},
                  COMMAND_ROW_SERVICES_MAX_ITEMS);
    cmd_txn_add_arg(&cmd, "stack", request.stack);
    if (request.volumes)
        cmd_txn_add_arg(&cmd, "volumes", bytes_str("true"));
    if (!cmd_txn_admit(&cmd))
        ; /* The response has been sent. */
    else if (stack_row_get(t->state, STACK_ITSELF, request.stack, &stack, &cmd.mem))
        take_stack_down(&cmd, &stack, request.volumes);
    else
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no stack " BYTES_FMT ": `kith stacks` lists them",
                  BYTES_ARG(request.stack));
    cmd_txn_deinit(&cmd);
}
