#include "core/control/storage/replaced_instances.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/network/network.h"

static bool has_lost_volume(struct volume_ctx *w, const struct instance *i)
{
    const struct catalog *c = &w->context->catalog;
    const struct service_spec *spec =
        version_spec(c->state, &i->service->id, instance_spec(i), &w->draft.mem);

    VOLUME_USES_FOREACH (m, &c->volumes, spec) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (v && volume_is_pooled(v) && !ulid_equal(&v->home, instance_node(i)))
            return true;
    }
    return false;
}

static void discount_instances(struct volume_ctx *w, const struct ulid *node)
{
    struct context *c = w->context;
    const struct state *state = w->turn->state;

    for (const struct row *row = state_first(state, TABLE_ID_INSTANCE, ulid_bytes(node)); row;
         row = state_next(state, row, ulid_bytes(node))) {
        struct instance *i = catalog_instance_of(&c->catalog, row);

        if (!i || i->unconfirmed || !has_lost_volume(w, i))
            continue;
        i->unconfirmed = true;
        catalog_on_member_changed(&c->catalog, state, node, w->turn->now_us);
        catalog_mark_dirty(&c->catalog, i->service);
        network_mark_dirty(c->network, c);
        c->dirty = true;
    }
}

void replaced_instances_reconcile(struct volume_ctx *w)
{
    const struct catalog *c = &w->context->catalog;
    const struct volume *v;

    for (uint32_t k = 0; c->volumes.pooled_n && k < c->stalled_nodes.n; k++)
        discount_instances(w, &c->stalled_nodes.nodes[k]);
    VOLUMES_FOREACH (v, w) {
        for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
            if (copy_status_find_disk_fault(c, v, &v->pool.standbys[k], &w->draft.mem))
                discount_instances(w, &v->pool.standbys[k]);
        }
    }
}
