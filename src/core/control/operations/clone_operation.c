#include "core/control/operations/clone_operation.h"

#include "core/control/catalog/service_data.h"
#include "core/control/operations/cloned_volumes.h"
#include "core/wire/gen/stack.h"
#include "core/wire/gen/volume.h"
#include "lib/base/name_syntax.h"

/* ---- the plan ---- */

/* Returns the name without the prefix of the stack, or nothing. */
static struct bytes strip_stack(struct bytes volume, struct bytes stack)
{
    if (volume.len <= stack.len || !bytes_starts(volume, stack) || volume.data[stack.len] != '_')
        return (struct bytes){0};
    return bytes_of(volume.data + stack.len + 1, volume.len - stack.len - 1);
}

static bool is_cloned(const struct data_item *item)
{
    return (service_data_kinds(DATA_OPERATION_CLONE, DATA_INCLUDED) & 1u << item->kind) &&
           !(item->kind == DATA_ITEM_READ_ONLY_VOLUME && item->mount->must_exist);
}

static bool is_mounted(const struct start_clone *request, struct bytes name, bool with_copies)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        SERVICE_DATA_FOREACH (item, &request->specs[k], DATA_VOLUMES) {
            if (is_cloned(&item) && bytes_equal(item.source, name) &&
                (!with_copies || request->specs[k].copies))
                return true;
        }
    }
    return false;
}

struct bytes clone_operation_name_clone(const struct start_clone *request, struct bytes volume,
                                        struct arena *mem)
{
    struct bytes short_name = strip_stack(volume, request->from);
    struct bytes name = bytes_str(arena_printf(mem, BYTES_FMT "_" BYTES_FMT,
                                               BYTES_ARG(request->stack), BYTES_ARG(short_name)));

    if (!short_name.len ||
        (request->specs_n && !is_mounted(request, name, /* with_copies= */ false)))
        return (struct bytes){0};
    return name;
}

static const struct volume_list *list_volumes(struct operation *op, struct bytes stack)
{
    return operation_call(op, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = stack});
}

static void select_volumes(struct operation *op, const struct start_clone *request)
{
    const struct volume_list *all = list_volumes(op, request->from);

    if (!all)
        return;
    struct cloned_volume *volumes = arena_array(op->mem, all->volumes_n + 1, sizeof(*volumes));

    op->row.clone = (struct clone_plan){.stack = request->stack, .volumes = volumes};
    for (uint32_t k = 0; k < all->volumes_n; k++) {
        const struct volume_info *v = &all->volumes[k];
        struct bytes name = clone_operation_name_clone(request, v->name, op->mem);

        if (v->state == VOLUME_STATE_REMOVING || !bytes_equal(v->stack, request->from))
            continue;
        if (!name.len && !request->specs_n)
            operation_log(op, OPERATION_LEVEL_PROGRESS, "warning: " BYTES_FMT " is not cloned",
                          BYTES_ARG(v->name));
        if (!name.len)
            continue;
        if (ulid_is_zero(&v->set))
            operation_fail(
                op, BYTES_FMT " has no snapshots to clone: give its service `data: {snapshots: N}`",
                BYTES_ARG(v->name));
        volumes[op->row.clone.volumes_n++] =
            (struct cloned_volume){.name = name,
                                   .source = v->name,
                                   .set = v->set,
                                   .pooled = is_mounted(request, name, /* with_copies= */ true)};
        operation_log(op, OPERATION_LEVEL_PROGRESS, BYTES_FMT " starts as a copy of " BYTES_FMT,
                      BYTES_ARG(name), BYTES_ARG(v->name));
    }
}

static void check_name_unused(struct operation *op, struct bytes name)
{
    const struct volume_list *found =
        operation_call(op, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name});
    const char *stack = arena_str(op->mem, op->row.stack);

    if (found && found->volumes_n)
        operation_fail(
            op,
            "the volume " BYTES_FMT " exists, and a clone never overwrites one: "
            "choose another stack with -p. If %s is disposable, `kith down %s --volumes` deletes its data",
            BYTES_ARG(name), stack, stack);
}

void clone_operation_check_names(struct operation *op)
{
    for (uint32_t k = 0; k < op->row.clone.volumes_n; k++)
        check_name_unused(op, op->row.clone.volumes[k].name);
}

static void note_if_unplanned(struct operation *op, struct bytes name)
{
    for (uint32_t k = 0; k < op->row.clone.volumes_n; k++) {
        if (bytes_equal(op->row.clone.volumes[k].name, name))
            return;
    }
    check_name_unused(op, name);
    operation_log(op, OPERATION_LEVEL_PROGRESS,
                  "note: " BYTES_FMT " has no volume " BYTES_FMT " to clone",
                  BYTES_ARG(op->row.from), BYTES_ARG(strip_stack(name, op->row.stack)));
}

static void warn_of_omitted(struct operation *op, const struct service_spec *spec)
{
    SERVICE_DATA_FOREACH (item, spec, service_data_kinds(DATA_OPERATION_CLONE, DATA_OMITTED))
        operation_log(op, OPERATION_LEVEL_PROGRESS, "warning: " BYTES_FMT ": %s",
                      BYTES_ARG(spec->stack.service),
                      service_data_explain(&item, DATA_OPERATION_CLONE, op->mem));
}

struct originals {
    const struct service_spec **specs;
    uint32_t count;
};

static struct originals list_originals(struct operation *op)
{
    const struct stack_list *found =
        operation_call(op, WIRE_GET_STACKS, &(struct get_stacks){op->row.from});
    uint32_t count = found && found->stacks_n ? found->stacks->services_n : 0;
    struct originals ret = {.specs = arena_array(op->mem, count + 1, sizeof(void *))};

    for (uint32_t k = 0; k < count; k++) {
        struct get_services request = {.service = found->stacks->services[k].service};
        const struct services *one = operation_call(op, WIRE_GET_SERVICES, &request);

        if (one && one->services_n && one->services->spec)
            ret.specs[ret.count++] = one->services->spec;
    }
    return ret;
}

static void check_service(struct operation *op, const struct service_spec *spec,
                          struct originals originals)
{
    const char *why = service_data_refuse_clone(spec, originals.specs, originals.count, op->mem);

    if (why)
        operation_fail(op, BYTES_FMT ": %s%s", BYTES_ARG(spec->stack.service), why,
                       service_data_refuse_clone(spec, NULL, 0, op->mem) ? ""
                                                                         : ". --force shares it");
    SERVICE_DATA_FOREACH (item, spec, DATA_VOLUMES) {
        if (is_cloned(&item) && strip_stack(item.source, op->row.stack).len)
            note_if_unplanned(op, item.source);
    }
    warn_of_omitted(op, spec);
}

void clone_operation_plan(struct operation *op, const struct start_clone *request)
{
    op->row.kind = OPERATION_KIND_CLONE;
    op->row.stack = request->stack;
    op->row.from = request->from;
    if (!stack_name_is_valid(request->stack) || !stack_name_is_valid(request->from)) {
        operation_fail(op, "a clone needs a stack and its source: " STACK_NAME_RULE);
        return;
    }
    if (bytes_equal(request->stack, request->from))
        operation_fail(op, BYTES_FMT " cannot be a clone of itself", BYTES_ARG(request->stack));
    select_volumes(op, request);
    struct originals originals = list_originals(op);
    struct originals guarded = {originals.specs, request->force ? 0 : originals.count};

    for (uint32_t k = 0; k < request->specs_n; k++)
        check_service(op, &request->specs[k], guarded);
    for (uint32_t k = 0; !request->specs_n && k < originals.count; k++)
        warn_of_omitted(op, originals.specs[k]);
    if (!op->row.clone.volumes_n)
        operation_fail(op, BYTES_FMT " has none of this project's volumes: nothing was deployed",
                       BYTES_ARG(request->from));
}

/* ---- the procedure ---- */

static void advance_clone(struct operation *op)
{
    if (cloned_volumes_create(op))
        operation_succeed(op);
}

/* If the stack was deployed meanwhile, its volumes may have new data, and stay. */
static bool remove_unless_deployed(struct operation *op)
{
    const struct volume_list *all = list_volumes(op, op->row.stack);

    for (uint32_t k = 0; all && k < all->volumes_n; k++) {
        if (all->volumes[k].services_n)
            op->row.remedy =
                bytes_str(arena_printf(op->mem,
                                       "Some of its volumes may be empty: run `kith down " BYTES_FMT
                                       " --volumes`, and clone it again.",
                                       BYTES_ARG(op->row.stack)));
    }
    return all && (op->row.remedy.len || cloned_volumes_remove(op));
}

static bool clean_up_clone(struct operation *op)
{
    return (!op->row.error.len || remove_unless_deployed(op)) &&
           cloned_volumes_remove_snapshots(op);
}

const struct operation_procedure clone_procedure = {advance_clone, clean_up_clone};
