#include "core/control/storage/replaced_instances.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/control/placement/scheduler.h"

struct scan {
    struct volume_ctx *w;
    struct buf hosts, replaced, stranded; /* arrays of ids */
    bool has_news;                        /* about the host that is being scanned */
};

#define HOST_INSTANCES_FOREACH(i, c, node)                                                         \
    for (const struct row *row = state_first((c)->state, TABLE_ID_INSTANCE, ulid_bytes(node));     \
         row; row = state_next((c)->state, row, ulid_bytes(node)))                                 \
        if (((i) = catalog_instance_of(c, row)) != NULL)

static const struct service_spec *find_spec(struct volume_ctx *w, const struct instance *i)
{
    return version_spec(w->turn->state, &i->service->id, instance_spec(i), &w->draft.mem);
}

static bool has_lost_volume(const struct catalog *c, const struct instance *i,
                            const struct service_spec *spec)
{
    VOLUME_USES_FOREACH (m, &c->volumes, spec) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (v && volume_is_pooled(v) && !ulid_equal(&v->home, instance_node(i)))
            return true;
    }
    return false;
}

static bool has_name(const struct bytes *names, uint32_t n, struct bytes name)
{
    while (n > 0 && !bytes_equal(names[n - 1], name))
        n--;
    return n > 0;
}

static bool may_call(const struct service_spec *from, const struct service_spec *to,
                     struct arena *mem)
{
    if (has_name(from->needs, from->needs_n, to->name) ||
        has_name(from->wants, from->wants_n, to->name))
        return true;
    if (!spec_is_private(from) || !spec_is_private(to))
        return false;
    struct network_attachment a = attachment_of(from, mem), b = attachment_of(to, mem);

    return attachments_share_network(&a, &b);
}

/* Returns whether the previous step's list, `before`, lacks the instance. */
static bool add_instance(struct scan *s, struct buf *list, const struct buf *before,
                         const struct instance *i)
{
    if (lost_hosts_list_has(list, instance_id(i)))
        return false;
    bool is_new = !lost_hosts_list_has(before, instance_id(i));

    buf_append(list, instance_id(i), sizeof(struct ulid));
    s->has_news |= is_new;
    return is_new;
}

static void add_replaced(struct scan *s, const struct instance *i, const struct service_spec *spec)
{
    if (add_instance(s, &s->replaced, &s->w->scheduler->lost_hosts.replaced, i) &&
        spec->mesh.kind != MESH_KIND_NONE)
        effects_add(s->w->turn->out,
                    &(struct effect){
                        .kind = EFFECT_SILENT_HOST,
                        .silent_host = {.node = *instance_node(i), .instance = *instance_id(i)}});
}

static void add_callers(struct scan *s, const struct ulid *node, const struct service_spec *target)
{
    struct volume_ctx *w = s->w;
    const struct catalog *c = &w->context->catalog;
    const struct instance *i;

    HOST_INSTANCES_FOREACH(i, c, node)
    {
        const struct service_spec *spec =
            instance_state_has_process((enum instance_state)i->state) ? find_spec(w, i) : NULL;

        if (!spec || !may_call(spec, target, &w->draft.mem))
            continue;
        if (instance_is_placed(c, i))
            (void)add_instance(s, &s->stranded, &w->scheduler->lost_hosts.stranded, i);
        else
            add_replaced(s, i, spec);
    }
}

static void scan_host(struct scan *s, const struct ulid *node)
{
    struct volume_ctx *w = s->w;
    struct context *c = w->context;
    struct instance *i;

    if (lost_hosts_list_has(&s->hosts, node))
        return;
    buf_append(&s->hosts, node, sizeof(*node));
    s->has_news = false;
    HOST_INSTANCES_FOREACH(i, &c->catalog, node)
    {
        const struct service_spec *spec = find_spec(w, i);

        if (!spec || !has_lost_volume(&c->catalog, i, spec))
            continue;
        s->has_news |= !i->unconfirmed;
        i->unconfirmed = true;
        if (!instance_state_has_process((enum instance_state)i->state))
            continue;
        add_replaced(s, i, spec);
        if (!node_is_alive(&c->catalog, node))
            add_callers(s, node, spec);
    }
    if (!s->has_news)
        return;
    catalog_on_member_changed(&c->catalog, w->turn->state, node, w->turn->now_us);
    network_mark_dirty(c->network, c);
    c->dirty = true;
}

void replaced_instances_reconcile(struct volume_ctx *w)
{
    const struct catalog *c = &w->context->catalog;
    struct lost_hosts *lost = &w->scheduler->lost_hosts;
    struct scan s = {.w = w};
    const struct volume *v;

    for (uint32_t k = 0; c->volumes.pooled_n && k < c->stalled_nodes.n; k++)
        scan_host(&s, &c->stalled_nodes.nodes[k]);
    /* All connections to a silent host are reset anyway. */
    for (size_t k = 0; c->volumes.pooled_n && k < lost->hosts_n; k++) {
        if (!lost->hosts[k].silent && !lost->hosts[k].address_reused)
            scan_host(&s, &lost->hosts[k].id);
    }
    VOLUMES_FOREACH (v, w) {
        for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
            if (copy_status_find_disk_fault(c, v, &v->pool.standbys[k], &w->draft.mem))
                scan_host(&s, &v->pool.standbys[k]);
        }
    }
    buf_deinit(&s.hosts);
    buf_deinit(&lost->replaced);
    buf_deinit(&lost->stranded);
    lost->replaced = s.replaced;
    lost->stranded = s.stranded;
}
