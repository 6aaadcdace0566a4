#include "core/control/stacks/spec_changes.h"

#include "core/wire/ingress_names.h"
#include "core/wire/text.h"

#include <string.h>

#define SHOWN_NAME_MAX   128 /* leaves room for other words in an item of plan_step.changes */
#define INITIAL_CAPACITY 16u

void spec_changes_add(struct spec_changes *changes, const char *what)
{
    if (changes->count == changes->capacity) {
        const struct bytes *old = changes->items;

        changes->capacity = old ? 2 * changes->capacity : INITIAL_CAPACITY;
        changes->items = arena_array(changes->mem, changes->capacity, sizeof(*old));
        if (old)
            memcpy(changes->items, old, changes->count * sizeof(*old));
    }
    changes->items[changes->count++] = bytes_str(what);
}

/* A file has two keys for this field. */
static void compare_copies(struct spec_changes *changes, const struct service_spec *current,
                           const struct service_spec *next)
{
    struct copies_spec a = current->copies ? *current->copies : (struct copies_spec){0};
    struct copies_spec b = next->copies ? *next->copies : (struct copies_spec){0};
    bool snapshots_differ = a.snapshots != b.snapshots;

    a.snapshots = b.snapshots;
    if (!snapshots_differ || ((a.count || b.count) && !wire_equal(&copies_spec_struct, &a, &b)))
        spec_changes_add(changes, "copies");
    if (snapshots_differ)
        spec_changes_add(changes, "snapshots");
}

/* The file has routes under `ingress`. A single plain route is reported as in release 0.3.0. */
static void compare_mesh(struct spec_changes *changes, const struct service_spec *current,
                         const struct service_spec *next)
{
    struct mesh_spec a = current->mesh, b = next->mesh;
    bool has_routes = a.routes_n || b.routes_n;

    ingress_routes_clear(&a);
    ingress_routes_clear(&b);
    spec_changes_add(changes,
                     has_routes && wire_equal(&mesh_spec_struct, &a, &b) ? "ingress" : "mesh");
}

static void compare_fields(struct spec_changes *changes, const struct wire_struct *type,
                           const void *current, const void *next)
{
    for (uint32_t k = 0; k < type->fields_n; k++) {
        const struct wire_field *f = &type->fields[k];

        if (f->sub == &sealed_bundle_struct || wire_field_equal(f, current, next))
            continue;
        if (f->sub == &container_spec_struct || f->sub == &network_spec_struct)
            compare_fields(changes, f->sub, wire_field_at(f, current), wire_field_at(f, next));
        else if (f->sub == &mesh_spec_struct)
            compare_mesh(changes, current, next);
        else if (f->sub == &copies_spec_struct)
            compare_copies(changes, current, next);
        else if (type != &bundle_struct || strcmp(f->name, "env") != 0)
            spec_changes_add(changes, f->name);
    }
}

static void compare_variables(struct spec_changes *changes, const struct bundle *current,
                              const struct bundle *next)
{
    for (uint32_t a = 0, b = 0; a < current->env_n || b < next->env_n;) {
        int order = a == current->env_n ? 1
                    : b == next->env_n  ? -1
                                        : bytes_compare(current->env[a].name, next->env[b].name);
        struct bytes name = order < 0 ? current->env[a].name : next->env[b].name;

        if (order || !bytes_equal(current->env[a].value, next->env[b].value))
            spec_changes_add(changes, arena_printf(changes->mem, "%s$" BYTES_FMT,
                                                   order < 0 ? "-"
                                                   : order   ? "+"
                                                             : "",
                                                   BYTES_ARG(name)));
        a += order <= 0;
        b += order >= 0;
    }
}

/* A seed is the initial content of a volume. A new seed changes the volume's files, not the mount. Reports that
 * change, and resets the seed in `next` so that compare_fields() ignores it. */
static void compare_seeds(struct spec_changes *changes, const struct container_spec *current,
                          struct container_spec *next)
{
    if (!next->mounts_n || next->mounts_n != current->mounts_n)
        return;
    struct mount_spec *mounts = arena_array(changes->mem, next->mounts_n, sizeof(*mounts));
    struct bytes last_reported = {0};

    for (uint32_t k = 0; k < next->mounts_n; k++) {
        struct mount_spec *m = &mounts[k];

        *m = next->mounts[k];
        if (!m->seed.len || !bytes_equal(m->volume, current->mounts[k].volume) ||
            bytes_equal(m->seed, current->mounts[k].seed))
            continue;
        m->seed = current->mounts[k].seed;
        if (!bytes_equal(last_reported, m->volume))
            spec_changes_add(changes,
                             arena_printf(changes->mem, "files in " BYTES_FMT,
                                          BYTES_ARG(wire_text_clip(m->volume, SHOWN_NAME_MAX))));
        last_reported = m->volume;
    }
    next->mounts = mounts;
}

void spec_changes_compare(struct spec_changes *changes, const struct service_spec *current,
                          const struct service_spec *next)
{
    struct service_spec rest = *next;

    compare_seeds(changes, &current->container, &rest.container);
    compare_fields(changes, &service_spec_struct, current, &rest);
}

void spec_changes_compare_bundles(struct spec_changes *changes, const struct bundle *current,
                                  const struct bundle *next)
{
    compare_fields(changes, &bundle_struct, current, next);
    compare_variables(changes, current, next);
}
