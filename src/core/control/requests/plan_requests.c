/* The plan of `kith deploy`. */
#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/overcommit.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/commands/release_revert.h"
#include "core/control/commands/resize.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/common/reply.h"
#include "core/control/host/rolling_update.h"
#include "core/control/network/attachment.h"
#include "core/control/placement/slot_data.h"
#include "core/control/requests/stack_requests.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/serving.h"
#include "core/control/stacks/spec_changes.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/image_reference.h"
#include "core/wire/ingress_names.h"
#include "core/wire/mount_traits.h"
#include "core/wire/route_lookup.h"
#include "core/wire/text.h"

#include <string.h>

#define PLAN_VOLUME_NAME_MAX 128 /* leaves room for other words in an item of plan_step.changes */

struct changes {
    struct bytes items[PLAN_STEP_CHANGES_MAX_ITEMS];
    uint32_t count;
};

static void add_change(struct changes *changes, const char *what)
{
    if (changes->count < PLAN_STEP_CHANGES_MAX_ITEMS)
        changes->items[changes->count++] = bytes_str(what);
    else
        changes->items[changes->count - 1] = bytes_str("and more");
}

/* Returns the index of the first such name, or the number of names. */
static uint32_t find_ingress_name(const struct mesh_spec *mesh, struct bytes host)
{
    uint32_t k = 0, count = ingress_names_count(mesh);

    while (k < count && !ingress_name_equal(ingress_names_get(mesh, k).host, host))
        k++;
    return k;
}

/* Dropping an ingress name takes a site offline, which the generic change "mesh" would not reveal. */
static void add_dropped_names(struct changes *changes, const struct mesh_spec *current,
                              const struct mesh_spec *next, struct arena *mem)
{
    for (uint32_t k = 0; k < ingress_names_count(current); k++) {
        struct bytes host = ingress_names_get(current, k).host;

        if (find_ingress_name(current, host) == k &&
            find_ingress_name(next, host) == ingress_names_count(next))
            add_change(changes,
                       arena_printf(mem, "stops serving " BYTES_FMT,
                                    BYTES_ARG(wire_text_clip(host, PLAN_VOLUME_NAME_MAX))));
    }
}

/* Whether `spec` still has the data of the item, at any target, and even if it only reads them. */
static bool keeps_data(const struct service_spec *spec, const struct data_item *item)
{
    const struct mount_spec *m = item->mount;

    /* The client reports a replaced file, because only its hosts know whether it was modified. */
    if (m && mount_is_writable_file(m))
        return mount_find(spec, m->target) != NULL;
    for (uint32_t k = 0; m && k < spec->container.mounts_n; k++) {
        const struct mount_spec *other = &spec->container.mounts[k];

        if (other->kind == m->kind && (m->host.len ? mount_path_is_within(other->host, m->host)
                                                   : bytes_equal(other->volume, m->volume)))
            return true;
    }
    SERVICE_DATA_FOREACH (other, m ? NULL : spec, DATA_ALL) {
        if (bytes_equal(other.source, item->source))
            return true;
    }
    return false;
}

static void add_abandoned_item(struct changes *changes, const struct data_item *item,
                               struct arena *mem)
{
    const char *noun = service_data_is_among(item, DATA_VOLUMES) ? "volume"
                       : item->kind == DATA_ITEM_HOST_PATH       ? "host path"
                       : item->kind == DATA_ITEM_FILE_SYSTEM     ? "file system"
                                                                 : NULL;
    struct bytes name = wire_text_clip(noun ? item->source : item->target, PLAN_VOLUME_NAME_MAX);

    if (noun)
        add_change(changes,
                   arena_printf(mem, "stops using the %s " BYTES_FMT, noun, BYTES_ARG(name)));
    else if (item->kind != DATA_ITEM_SYSTEM_PATH)
        add_change(changes,
                   arena_printf(mem, "leaves its " BYTES_FMT " on its host", BYTES_ARG(name)));
}

static bool has_mount_over(const struct service_spec *spec, struct bytes path)
{
    for (uint32_t k = 0; k < spec->container.mounts_n; k++) {
        if (mount_path_is_within(spec->container.mounts[k].target, path))
            return true;
    }
    return false;
}

/* A mount with another source starts empty, which the generic change "mounts" would not reveal. */
static void add_abandoned_data(struct changes *changes, const struct service_spec *current,
                               const struct service_spec *next, struct arena *mem)
{
    SERVICE_DATA_FOREACH (item, current, DATA_ALL) {
        if (!keeps_data(next, &item))
            add_abandoned_item(changes, &item, mem);
        else if (service_data_is_among(&item, DATA_WRITABLE_VOLUMES) &&
                 !has_mount_over(next, item.target))
            add_change(changes,
                       arena_printf(mem, BYTES_FMT " is no longer on a volume",
                                    BYTES_ARG(wire_text_clip(item.target, PLAN_VOLUME_NAME_MAX))));
    }
}

static void merge_copies(struct copies_spec *all, const struct service_spec *spec)
{
    if (spec->copies && spec->copies->count > all->count)
        all->count = spec->copies->count;
    if (spec->copies && spec->copies->snapshots > all->snapshots)
        all->snapshots = spec->copies->snapshots;
}

/* The generic changes do not tell an edit from a removal, which a misspelt `x-kith` is enough for. Copies and snapshots
 * remain while any user of the volumes has them. */
static void add_lost_protection(struct changes *changes, const struct catalog *c,
                                const struct apply *request, const struct service_spec *current,
                                const struct service_spec *next, struct arena *mem)
{
    if (current->backup && !next->backup)
        add_change(changes, "stops its backups");
    if (!current->copies)
        return;
    const struct volume *v = snapshot_volume_of(c, current);
    struct volume_group group = v ? volumes_group(c, v->name, mem) : (struct volume_group){0};
    const struct snapshot_location *snapshots;
    struct copies_spec left = {0};
    struct realm realm;

    merge_copies(&left, next);
    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct service_spec *requested =
            spec_ownership_find_spec(request, group.services[k]->row.name);

        merge_copies(&left, requested ? requested : target_spec(c, group.services[k]));
    }
    if (current->copies->count && !left.count)
        add_change(changes, "removes its standby copies");
    if (current->copies->snapshots && !left.snapshots)
        add_change(changes, "stops taking snapshots");
    if (v && !left.count && !left.snapshots && !replicas_find_group_realm(c, &group, &realm, mem) &&
        snapshots_of_volume(&snapshots, c->state, &v->id, mem))
        add_change(changes, "its snapshots can no longer be restored");
}

/* Returns the first pooled volume of the table that `next` is tied to. The others join its copy set. */
static const struct volume *find_join_target(const struct catalog *c, const struct apply *request,
                                             const struct service_spec *next)
{
    const struct volume *target = NULL;

    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *other = &request->specs[k];

        if (other != next && !specs_keep_data_together(next, other))
            continue;
        VOLUME_USES_FOREACH (m, &c->volumes, other) {
            const struct volume *v = volumes_find(&c->volumes, m->volume);

            v = v && volume_is_pooled(v) ? copy_set_first(&c->volumes, &v->pool.set) : NULL;
            if (v && (!target || v < target))
                target = v;
        }
    }
    return target;
}

static void add_joining_volumes(struct changes *changes, const struct catalog *c,
                                const struct apply *request, const struct service_spec *next,
                                struct arena *mem)
{
    const struct volume *target = next->copies ? find_join_target(c, request, next) : NULL;
    const struct snapshot_location *snapshots;

    if (!target)
        return;
    VOLUME_USES_FOREACH (m, &c->volumes, next) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (!v || !volume_is_pooled(v) || copy_set_has(target, v))
            continue;
        struct bytes name = wire_text_clip(v->name, PLAN_VOLUME_NAME_MAX / 2);

        add_change(changes,
                   arena_printf(mem, "restarts to tie " BYTES_FMT " to " BYTES_FMT, BYTES_ARG(name),
                                BYTES_ARG(wire_text_clip(target->name, PLAN_VOLUME_NAME_MAX / 2))));
        if (snapshots_of_volume(&snapshots, c->state, &v->id, mem))
            add_change(changes,
                       arena_printf(mem, "the snapshots of " BYTES_FMT " can no longer be restored",
                                    BYTES_ARG(name)));
    }
}

/* A copy set is never split. */
static bool stays_tied(const struct catalog *c, const struct service_spec *current,
                       const struct service_spec *next)
{
    if (!current->copies || !current->copies->together || !next->copies || next->copies->together)
        return false;
    const struct volume *v = snapshot_volume_of(c, current);

    for (uint32_t k = 0; v && k < c->volumes.count; k++) {
        if (copy_set_has(v, &c->volumes.items[k]) &&
            !spec_mounts_volume(current, c->volumes.items[k].name))
            return true;
    }
    return false;
}

static bool is_used_outside(const struct catalog *c, struct bytes stack, struct bytes network,
                            struct arena *mem)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (!s->uses_network || !service_exists(c, s) || !spec_is_private(target_spec(c, s)))
            continue;
        struct network_attachment other = attachment_of(target_spec(c, s), mem);

        if (!bytes_equal(other.stack, stack) &&
            attachment_is_on(&other, stack,
                             &(struct network_use){.name = network, .external = true}))
            return true;
    }
    return false;
}

/* Docker refuses an unknown external network. Here its first user creates it, which would hide a misspelt name. */
static void add_unused_networks(struct changes *changes, const struct catalog *c,
                                const struct service_spec *spec, struct arena *mem)
{
    for (uint32_t k = 0; k < spec->network.networks_n; k++) {
        const struct network_use *use = &spec->network.networks[k];

        if (use->external && !is_used_outside(c, spec->stack.name, use->name, mem))
            add_change(changes, arena_printf(mem, "no other stack is on the network " BYTES_FMT,
                                             BYTES_ARG(use->name)));
    }
}

static void add_differences(struct changes *changes, const struct context *c,
                            const struct service *s, const struct service_spec *spec,
                            const struct bundle *bundle, struct arena *mem)
{
    const struct service_spec *current = target_spec(&c->catalog, s);
    struct service_spec next = resize_inherit(current, spec);
    struct spec_changes found = {.mem = mem};
    struct bundle previous;

    spec_changes_compare(&found, current, &next);
    if (current->count == next.count && s->has_count && s->count.count != next.count &&
        !next.scale.max)
        spec_changes_add(&found, "count");
    if (bundles_open(&previous, c, c->catalog.state, current, mem)) {
        spec_changes_add(&found, "environment");
    } else {
        spec_changes_compare_bundles(&found, &previous, bundle);
        bundles_wipe(&previous);
    }
    for (uint32_t k = 0; k < found.count; k++)
        add_change(changes, arena_str(mem, found.items[k]));
}

/* Docker Compose stops the old container first, and third-party programs such as Keycloak rely on that when they
 * upgrade their database. A service that awaits a migration, or whose image is the project's own, expects an
 * overlap. */
static bool may_overlap_unasked(const struct catalog *c, const struct service *s,
                                const struct apply *request, uint32_t index)
{
    const struct service_spec *current = target_spec(c, s), *next = &request->specs[index];
    bool is_built =
        index < request->deployment->policies_n && request->deployment->policies[index].built;

    return next->order == UPDATE_ORDER_DEFAULT && !is_built && !s->is_job && !s->row.migrates_for &&
           !image_reference_is_pushed(next->container.image) &&
           !release_spec_awaits_migration(next) &&
           !bytes_equal(current->container.digest, next->container.digest) &&
           service_count_running(c, s) && rolling_update_mixes_versions(current, next);
}

static bool has_standby_copies(const struct service_spec *spec)
{
    return spec->copies && spec->copies->count;
}

/* An image's name says less: many have "postgres" in it, and many that are derived from the official one do not. */
static bool lacks_sync(const struct service_spec *spec)
{
    if (!has_standby_copies(spec) || spec->copies->sync || spec->copies->together ||
        spec->copies->manual)
        return false;
    VOLUME_MOUNTS_FOREACH (m, spec) {
        if (!m->read_only && mount_path_is_within(bytes_str("/var/lib/postgresql"), m->target))
            return true;
    }
    return false;
}

static bool outruns_volumes(const struct apply *request, const struct service_spec *spec)
{
    struct bytes first = {0};

    if (!has_standby_copies(spec) || !spec->copies->sync)
        return false;
    for (const struct service_spec *s = request->specs; s < request->specs + request->specs_n;
         s++) {
        VOLUME_MOUNTS_FOREACH (m, has_standby_copies(s) && (s == spec || !s->copies->sync) ? s
                                                                                           : NULL) {
            if (first.len && !bytes_equal(first, m->volume))
                return true;
            first = m->volume;
        }
    }
    return false;
}

static struct plan_step plan_service(const struct context *c, const struct apply *request,
                                     uint32_t index, const char *overcommit, struct arena *mem)
{
    const struct service_spec *spec = &request->specs[index];
    const struct service *s = catalog_find_current(&c->catalog, spec->name);
    struct plan_step step = {.service = spec->stack.service,
                             .action = PLAN_ACTION_CREATE,
                             .lacks_sync =
                                 lacks_sync(spec) &&
                                 members_feature_level(c->catalog.members) >= FEATURE_RESILIENCE,
                             .outruns_volumes = outruns_volumes(request, spec)};
    struct changes *changes = arena_alloc(mem, sizeof(*changes));

    if (!s) {
        add_joining_volumes(changes, &c->catalog, request, spec, mem);
        add_unused_networks(changes, &c->catalog, spec, mem);
        step.changes = changes->items;
        step.changes_n = changes->count;
        return step;
    }
    const struct service_spec *current = target_spec(&c->catalog, s);

    add_differences(changes, c, s, spec, &request->deployment->bundles[index], mem);
    step.overlaps = may_overlap_unasked(&c->catalog, s, request, index);
    step.overcommits = overcommit != NULL;
    if (changes->count)
        add_unused_networks(changes, &c->catalog, spec, mem);
    if (overcommit)
        add_change(changes, overcommit);
    const char *exposed = route_lookup_exposed(&current->mesh, &spec->mesh, mem);

    if (exposed)
        add_change(changes, arena_printf(mem, "drops protection of %s", exposed));
    add_lost_protection(changes, &c->catalog, request, current, spec, mem);
    add_joining_volumes(changes, &c->catalog, request, spec, mem);
    if (stays_tied(&c->catalog, current, spec))
        add_change(changes,
                   "its volumes stay tied until a deploy without `copies` and `snapshots`");
    add_dropped_names(changes, &current->mesh, &spec->mesh, mem);
    add_abandoned_data(changes, current, spec, mem);
    if (changes->count && members_feature_level(c->catalog.members) < FEATURE_SERVING)
        add_change(
            changes,
            "until all hosts are upgraded, its settings may apply before the new version serves");
    step.changes = changes->items;
    step.changes_n = changes->count;
    step.action = changes->count                          ? PLAN_ACTION_UPDATE
                  : deploy_should_restart(&c->catalog, s) ? PLAN_ACTION_START
                                                          : PLAN_ACTION_UNCHANGED;
    return step;
}

static bool is_taken_over(const struct apply *request, const struct data_item *item)
{
    if (!service_data_is_among(item, DATA_VOLUMES | DATA_UNMANAGED))
        return false;
    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (keeps_data(&request->specs[k], item))
            return true;
    }
    return false;
}

/* Names the data that no service of the file takes over, as after a rename. */
static struct plan_step plan_orphan(const struct apply *request, const struct service_spec *spec,
                                    struct arena *mem)
{
    struct changes *changes = arena_alloc(mem, sizeof(*changes));

    if (!request->deployment->remove_orphans)
        return (struct plan_step){.service = spec->stack.service, .action = PLAN_ACTION_ORPHAN};
    SERVICE_DATA_FOREACH (item, spec, DATA_ALL) {
        if (!is_taken_over(request, &item))
            add_abandoned_item(changes, &item, mem);
    }
    return (struct plan_step){.service = spec->stack.service,
                              .action = PLAN_ACTION_REMOVE,
                              .changes = changes->items,
                              .changes_n = changes->count};
}

static void send_plan(const struct context *c, struct turn *t, const struct incoming *in,
                      const struct apply *asked, const struct deploy *d, struct arena *mem)
{
    struct plan_step *steps =
        arena_array(mem, d->request.specs_n + d->orphans.count, sizeof(*steps));
    const char **overcommits = overcommit_predict(&c->catalog, &d->request, mem);
    struct deploy_plan plan = {.steps = steps,
                               .can_rehearse =
                                   members_feature_level(c->catalog.members) >= FEATURE_REHEARSALS,
                               .needs_rehearsal = rehearsal_gate_blocks(c, t, asked, mem)};
    struct buf out = {0};

    for (uint32_t k = 0; k < d->request.specs_n; k++) {
        steps[plan.steps_n++] = plan_service(c, &d->request, k, overcommits[k], mem);
        steps[k].lacks_routes = ingress_names_count(&d->request.specs[k].mesh) <
                                ingress_names_count(&asked->specs[k].mesh);
    }
    for (uint32_t k = 0; k < d->orphans.count && plan.steps_n < DEPLOY_PLAN_STEPS_MAX_ITEMS; k++)
        steps[plan.steps_n++] = plan_orphan(
            &d->request,
            target_spec(&c->catalog, catalog_find_current(&c->catalog, d->orphans.items[k])), mem);
    deploy_plan_encode(&out, &plan);
    reply_send(t, in, WIRE_DEPLOY_PLAN, &out);
    buf_deinit(&out);
}

void stack_requests_plan(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct validate_error why = {0};
    struct arena mem = {0};
    struct get_plan request;
    struct wire_error err;
    struct deploy d;

    if (get_plan_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    struct apply apply = {
        .specs = request.specs, .specs_n = request.specs_n, .deployment = &request.deployment};

    if (deploy_preview(&d, c, t, in, &apply, &mem, &why))
        send_plan(c, t, in, &apply, &d, &mem);
    else
        turn_fail(t, in, FAIL_CODE_REJECTED, BYTES_FMT "%s%s", BYTES_ARG(why.service),
                  why.service.len ? ": " : "", buf_cstr(&why.text));
    deploy_deinit(&d);
    buf_deinit(&why.text);
    arena_deinit(&mem);
}
