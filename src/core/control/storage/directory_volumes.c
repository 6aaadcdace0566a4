#include "core/control/storage/directory_volumes.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/preflight.h"
#include "core/control/placement/slot_data.h"
#include "core/control/storage/pool_ops.h"

static const struct placement *first_placement(const struct service *s)
{
    struct slot first_slot = slot_ordinal(0);

    return s ? catalog_placement(s, &first_slot) : NULL;
}

/* ---- registering ---- */

/* Data that is moving with its slot, or must follow named volumes, is registered only after it has arrived. */
static bool is_data_staying_here(const struct volume_ctx *w, const struct service_spec *spec,
                                 const struct placement *p)
{
    const struct context *c = w->context;
    const struct volume *named_volume = volumes_find_pinning(&c->catalog, spec);

    if (named_volume ? !ulid_equal(&named_volume->home, &c->self) || volume_is_moving(named_volume)
                     : spec_has_volumes(spec))
        return false;
    return ulid_is_zero(&p->row.previous_node) &&
           (ulid_is_zero(&p->row.move_to) || ulid_equal(&p->row.move_to, &c->self));
}

static void register_directory(struct volume_ctx *w, const struct service *s)
{
    const struct context *c = w->context;
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    const struct placement *p = first_placement(s);

    if (!p || !replicas_pools_directory(&c->catalog, s) ||
        volumes_directory_of(w->draft.base, spec) || replicas_awaits_data(&c->catalog, s) ||
        preflight_is_pending(w->instances, s))
        return;
    struct data_location data = slot_data_locate(&c->catalog, p);
    struct volume v = {.id = data.lineage,
                       .name = volume_directory_name(spec_data_dir(spec), &w->draft.mem),
                       .stack = spec->stack.name,
                       .service = spec->stack.name.len ? bytes_str("") : spec->name,
                       .state = VOLUME_STATE_READY,
                       .home = c->self};

    if (!ulid_equal(ulid_is_zero(&data.node) ? &p->row.node : &data.node, &c->self) ||
        !is_data_staying_here(w, spec, p))
        return;
    if (ulid_is_zero(&v.id)) {
        v.state = VOLUME_STATE_CREATING;
        v.empty = ulid_is_zero(&data.node) && !ulid_is_zero(&p->row.lineage);
        if (v.empty || !data_dirs_find(c, w->turn, spec_data_dir(spec), &p->slot, &v.id))
            v.id = turn_ulid(w->turn);
    }
    /* Else an old volume with this id is still being deleted. */
    if (!volumes_get(w->draft.base, &v.id))
        (void)volume_draft_add(&w->draft, &v);
}

static void create_directory(struct volume_ctx *w, const struct volume *v)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_CREATE, &v->id, &v->id);

    if (task->state == TASK_DONE) {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_READY;
        next->empty = false;
        next->note = (struct bytes){0};
        return;
    }
    if (task->state == TASK_FAILED)
        volume_ctx_set_note(w, v, "%s", buf_cstr(&task->error));
    if (pool_ops_is_task_due(w, task))
        pool_ops_start_task(
            w, task,
            &(struct pool_order){.task = POOL_TASK_CLAIM, .volume = v->id, .empty = v->empty},
            /* from= */ NULL);
}

/* ---- releasing ---- */

/* Whether the directory can leave the volume table. The placement then tracks the data, so it must have the correct
 * location. No host may still have a copy to delete: it would delete the live data if the slot moved there. No
 * previous home may still have a data row: it would mistake its outdated data for the slot's. */
static bool may_release(struct volume_ctx *w, const struct volume *v)
{
    if (v->state != VOLUME_STATE_READY || volume_is_pooled(v) || v->leftovers_n ||
        data_dirs_has_remote_copy(w->context, w->turn, &v->id))
        return false;
    const struct catalog *c = &w->context->catalog;
    const struct service *s = volume_ctx_find_service(w, v);
    const struct placement *p = first_placement(s);
    struct data_location placed = slot_data_locate_placed(c, p);

    if (s && replicas_pools_directory(c, s))
        return false;
    return !p || !slot_data_is_tracked(startable_spec(c, s)) ||
           (ulid_equal(&placed.node, &v->home) && ulid_equal(&placed.lineage, &v->id));
}

/* ---- reconciling ---- */

/* Whether the local view of the placement has the data on this host. */
static bool is_placed_here(struct volume_ctx *w, const struct volume *v)
{
    const struct placement *p = first_placement(volume_ctx_find_service(w, v));
    struct data_location placed = slot_data_locate_placed(&w->context->catalog, p);

    return v->state != VOLUME_STATE_REMOVING && ulid_equal(&placed.node, &w->context->self) &&
           ulid_equal(&placed.lineage, &v->id);
}

static void reconcile_data_row(struct volume_ctx *w, const struct volume *v, bool is_home)
{
    struct slot first_slot = slot_ordinal(0);
    struct data_row row;
    bool has_row = data_dirs_read(w->context, w->turn, &v->id, &row, &w->draft.mem);

    if (has_row && !is_home && !is_placed_here(w, v))
        data_dirs_delete_row(w->context, w->turn, &v->id);
    else if (!has_row && is_home && volume_directory_is_current(v->name))
        data_dirs_finish_transfer(w->context, w->turn, volume_directory_service(v->name),
                                  &first_slot, &v->id);
}

static void reconcile_volume(struct volume_ctx *w, const struct volume *v)
{
    bool is_home = ulid_equal(&v->home, &w->context->self) && v->state != VOLUME_STATE_REMOVING;

    reconcile_data_row(w, v, is_home);
    if (v->state != VOLUME_STATE_REMOVING && slot_data_is_dropped(w->turn->state, &v->id) &&
        !volume_ctx_find_service(w, v))
        volume_ctx_remove(w, v);
    else if (is_home && v->state == VOLUME_STATE_CREATING)
        create_directory(w, v);
    else if (is_home && may_release(w, v))
        volume_draft_release(&w->draft, v);
}

void directory_volumes_reconcile(struct volume_ctx *w)
{
    const struct catalog *c = &w->context->catalog;
    const struct service *s;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (volume_is_directory(v->name))
            reconcile_volume(w, v);
    }
    if (!c->with_copies_n || w->context->leaving)
        return;
    SERVICES_FOREACH(s, c)
    {
        if (s->has_copies && service_exists(c, s))
            register_directory(w, s);
    }
}
