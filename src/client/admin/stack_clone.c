#include "client/admin/stack_clone.h"

#include "client/admin/volume_changes.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/spec_items.h"

#include <string.h>

struct clone {
    const struct volume_info *source;
    struct change_volume request;
    bool owns_snapshot, created;
};

struct cloning {
    struct connection *conn;
    const char *stack, *from;
    struct volume_list all;
    struct clone *items;
    uint32_t count;
    struct arena mem; /* conn->mem is reset between requests */
};

static const struct volume_info *find_volume(const struct cloning *c, struct bytes name)
{
    for (uint32_t i = 0; i < c->all.volumes_n; i++) {
        if (c->all.volumes[i].state != VOLUME_STATE_REMOVING &&
            bytes_equal(c->all.volumes[i].name, name))
            return &c->all.volumes[i];
    }
    return NULL;
}

static int add_clone(struct cloning *c, struct bytes name, bool pooled)
{
    struct bytes prefix = bytes_str(arena_printf(&c->mem, "%s_", c->stack));

    if (!bytes_starts(name, prefix))
        return kith_failed("the volume " BYTES_FMT
                           " is external or has a fixed name, so both stacks "
                           "could write to it: nothing was deployed",
                           BYTES_ARG(name));
    if (find_volume(c, name))
        return kith_failed(
            "the volume " BYTES_FMT " exists, and a clone never overwrites one: "
            "choose another stack with -p. If %s is disposable, `kith down %s --volumes` deletes its data",
            BYTES_ARG(name), c->stack, c->stack);
    struct bytes short_name = bytes_of(name.data + prefix.len, name.len - prefix.len);
    const struct volume_info *source = find_volume(
        c, bytes_str(arena_printf(&c->mem, "%s_" BYTES_FMT, c->from, BYTES_ARG(short_name))));
    struct clone *clone = c->items;

    if (!source || !bytes_equal_str(source->stack, c->from)) {
        kith_progress("note: %s has no volume " BYTES_FMT " to clone", c->from,
                      BYTES_ARG(short_name));
        return KITH_DONE;
    }
    if (ulid_is_zero(&source->set))
        return kith_failed(BYTES_FMT
                           " has no snapshots to clone: give its service `data: {snapshots: N}`",
                           BYTES_ARG(source->name));
    while (clone < c->items + c->count && clone->source != source)
        clone++;
    c->count += clone == c->items + c->count;
    *clone = (struct clone){.source = source,
                            .request = {.name = name,
                                        .stack = bytes_str(c->stack),
                                        .from = source->name,
                                        .pooled = pooled || clone->request.pooled}};
    return KITH_DONE;
}

static int plan_clones(struct cloning *c, const struct service_spec *specs, uint32_t count)
{
    int status = KITH_DONE;
    const struct volume_list *all = connection_request(
        c->conn, WIRE_GET_VOLUMES, &(struct get_volumes){0}, WIRE_VOLUME_LIST, &status);

    if (!all)
        return status;
    wire_copy(&c->mem, &volume_list_struct, &c->all, all);
    c->items = arena_array(&c->mem, all->volumes_n + 1, sizeof(*c->items));
    for (uint32_t i = 0; i < count; i++) {
        struct spec_items list = spec_items_list(&specs[i], &c->mem);

        for (uint32_t j = 0; status == KITH_DONE && j < list.count; j++) {
            const struct spec_item *item = &list.items[j];

            if (item->kind == SPEC_ITEM_VOLUME && (!item->external || !item->mount->read_only))
                status = add_clone(c, item->id, specs[i].copies != NULL);
        }
    }
    return status != KITH_DONE || c->count
               ? status
               : kith_failed("%s has none of this project's volumes: nothing was deployed",
                             c->from);
}

/* Volumes of the same copy set share one snapshot. */
static int take_snapshot(struct cloning *c, struct clone *clone)
{
    const struct volume_snapshot_list *taken;

    for (const struct clone *other = c->items; other < clone; other++) {
        if (ulid_equal(&other->source->set, &clone->source->set)) {
            clone->request.snapshot = other->request.snapshot;
            return KITH_DONE;
        }
    }
    int status = volume_snapshot_change(
        c->conn, (struct change_volume_snapshot){.volume = clone->source->name}, &taken);

    clone->owns_snapshot = status == KITH_DONE && taken->snapshots_n;
    if (clone->owns_snapshot)
        clone->request.snapshot = taken->snapshots->id;
    return status;
}

static void clean_up(struct cloning *c, bool failed)
{
    const struct volume_snapshot_list *none;

    for (const struct clone *clone = c->items; clone < c->items + c->count; clone++) {
        if (failed && clone->created)
            (void)volume_remove(c->conn, clone->request.name);
        if (clone->owns_snapshot)
            (void)volume_snapshot_change(
                c->conn,
                (struct change_volume_snapshot){.action = SNAPSHOT_ACTION_REMOVE,
                                                .volume = clone->source->name,
                                                .snapshot = clone->request.snapshot},
                &none);
    }
}

int stack_clone(struct connection *conn, const char *stack, const char *from, bool dry_run,
                const struct service_spec *specs, uint32_t count)
{
    struct cloning c = {.conn = conn, .stack = stack, .from = from};

    if (strcmp(c.from, stack) == 0)
        return kith_usage_error(
            "%s cannot be a clone of itself: name the new stack with -p, such as -p staging",
            stack);
    int status = plan_clones(&c, specs, count);

    for (uint32_t i = 0; status == KITH_DONE && i < count; i++) {
        SERVICE_DATA_FOREACH (item, &specs[i],
                              service_data_kinds(DATA_OPERATION_CLONE, DATA_OMITTED))
            kith_progress("warning: " BYTES_FMT ": %s", BYTES_ARG(specs[i].stack.service),
                          service_data_explain(&item, DATA_OPERATION_CLONE, &c.mem));
    }
    for (uint32_t i = 0; status == KITH_DONE && i < c.count; i++) {
        kith_progress(BYTES_FMT " starts as a copy of " BYTES_FMT,
                      BYTES_ARG(c.items[i].request.name), BYTES_ARG(c.items[i].source->name));
        if (!dry_run)
            status = take_snapshot(&c, &c.items[i]);
    }
    for (uint32_t i = 0; status == KITH_DONE && !dry_run && i < c.count; i++) {
        status = volume_create(conn, c.items[i].request);
        c.items[i].created = status == KITH_DONE;
    }
    clean_up(&c, status != KITH_DONE);
    arena_deinit(&c.mem);
    return status;
}
