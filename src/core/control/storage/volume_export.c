#include "core/control/storage/volume_export.h"

#include "core/control/host/health_probes.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/storage/backup_orders.h"
#include "core/control/storage/inventory.h"
#include "core/wire/task_flags.h"

#define PASSES_MAX 200u /* each takes at least the start of two processes */

void volume_export_deinit(struct volume_export *e)
{
    buf_deinit(&e->order);
    *e = (struct volume_export){0};
}

static void send_step(struct volume_export *e, struct turn *t, enum export_step step,
                      struct backup_order order)
{
    struct inventory_order inventory;
    struct wire_error err;

    (void)inventory_order_decode(&inventory, buf_bytes(&e->order), &t->out->mem, &err);
    inventory.step = e->step = step;
    order.task = BACKUP_TASK_INVENTORY;
    order.inventory = &inventory;
    backup_order_send(t, &order,
                      e->query | (step == EXPORT_STEP_READ ? TASK_FLAG(INVENTORY_EXPORT)
                                                           : TASK_FLAG(EXPORT_STEP)));
}

void volume_export_begin(struct volume_export *e, struct turn *t,
                         const struct inventory_order *order, const struct data_lock *lock,
                         uint64_t query)
{
    *e = (struct volume_export){.query = query, .lock = *lock};
    e->lock.mode = DATA_LOCK_CAPTURE;
    inventory_order_encode(&e->order, order);
    send_step(e, t, EXPORT_STEP_COPY, (struct backup_order){0});
}

/* Returns false if the lock is taken, or a writer is starting or stopping. */
static bool begin_capture(struct volume_export *e, struct local_instances *locals,
                          struct context *c, struct turn *t)
{
    struct ulid *ids = arena_array(&t->out->mem, BACKUP_ORDER_INSTANCES_MAX_ITEMS, sizeof(*ids));
    struct backup_order order = {.instances = ids, .pause_ms = VOLUME_EXPORT_PAUSE_MS};
    struct local_instance *i;

    if (c->data_lock.mode != DATA_LOCK_NONE)
        return false;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase == PHASE_IDLE || !volume_mounts_are_locked(c, &e->lock, i))
            continue;
        if (i->phase != PHASE_UP || order.instances_n == BACKUP_ORDER_INSTANCES_MAX_ITEMS)
            return false;
        ids[order.instances_n++] = i->id;
    }
    for (uint32_t k = 0; k < order.instances_n; k++)
        health_probes_pause(local_instance_find(locals, &ids[k]), /* paused= */ true, t->now_us);
    c->data_lock = e->lock;
    send_step(e, t, EXPORT_STEP_CAPTURE, order);
    return true;
}

static void end_capture(struct local_instances *locals, struct context *c, const struct turn *t)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->paused)
            health_probes_pause(i, /* paused= */ false, t->now_us);
    }
    volume_mounts_unlock(locals, c, t);
}

static bool has_moved(const struct volume_export *e, const struct context *c)
{
    const struct volume *v = volumes_get(&c->catalog.volumes, &e->lock.volumes[0]);

    return e->lock.volumes_n && (!v || !ulid_equal(&v->home, &c->self));
}

struct bytes volume_export_on_result(struct volume_export *e, struct local_instances *locals,
                                     struct context *c, struct turn *t,
                                     const struct event_data_moved *result)
{
    struct bytes why = result->why;

    if (!e->query || result->number != (e->query | TASK_FLAG(EXPORT_STEP)))
        return (struct bytes){0};
    if (e->step == EXPORT_STEP_CAPTURE)
        end_capture(locals, c, t);
    if (!why.len && has_moved(e, c))
        why = bytes_str("the volume was moved or removed meanwhile");
    if (!why.len && ++e->passes > PASSES_MAX)
        why = bytes_str("its writers keep starting or stopping, or its host is busy: try again");
    if (!why.len && e->step == EXPORT_STEP_COPY) {
        /* The second pass is short, so that little has changed when the pause begins. */
        if (e->passes < 2 || !begin_capture(e, locals, c, t))
            send_step(e, t, EXPORT_STEP_COPY, (struct backup_order){0});
        return why;
    }
    if (!why.len)
        send_step(e, t, EXPORT_STEP_READ, (struct backup_order){0});
    volume_export_deinit(e);
    return why;
}
