#include "core/control/host/volume_limit.h"

#include "core/control/alerts/alert_text.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/volume_sizes.h"
#include "lib/base/volume_names.h"

#define FULL_PERMILLE 1000

struct volume_usage { /* zeroed: there is no limit */
    const struct volume *volume;
    uint64_t bytes, limit, permille; /* the last is rounded up */
};

uint64_t volume_limit_lower(uint64_t limit, const struct service_spec *spec, struct bytes volume)
{
    for (uint32_t k = 0; spec && k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if (m->size_bytes && (!limit || m->size_bytes < limit) && bytes_equal(m->volume, volume))
            limit = m->size_bytes;
    }
    return limit;
}

uint64_t volume_limit_find(const struct local_instances *locals, struct bytes volume)
{
    struct local_instance *i;
    uint64_t limit = 0;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        limit = volume_limit_lower(limit, i->spec, volume);
    }
    return limit;
}

static struct volume_usage find_fullest(const struct context *c, const struct service_spec *spec)
{
    struct volume_usage fullest = {0};

    for (uint32_t k = 0; spec && k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];
        const struct volume *v =
            m->size_bytes && !m->read_only ? volumes_find(&c->catalog.volumes, m->volume) : NULL;
        uint64_t bytes = v ? volume_sizes_read(c->catalog.state, v).bytes : 0;
        uint64_t permille = bytes ? (bytes * FULL_PERMILLE - 1) / m->size_bytes + 1 : 0;

        if (permille > fullest.permille)
            fullest = (struct volume_usage){v, bytes, m->size_bytes, permille};
    }
    return fullest;
}

static void print_usage(struct buf *out, const struct volume *v, uint64_t bytes, uint64_t limit)
{
    buf_printf(out, "the volume " BYTES_FMT " has ", BYTES_ARG(v->name));
    alert_text_print_value(out, bytes, METRIC_UNIT_BYTES);
    buf_str(out, ", and its limit is ");
    alert_text_print_value(out, limit, METRIC_UNIT_BYTES);
}

/* It gives the path, because `kith exec` cannot enter a service that waits. */
void volume_limit_print_excess(struct buf *out, const struct catalog *c, const struct volume *v,
                               uint64_t bytes, uint64_t limit)
{
    print_usage(out, v, bytes, limit);
    buf_printf(out,
               ": raise its `size`, or delete files on " BYTES_FMT ", in data/" VOLUMES_SERVICE
               "/%s/data under kithd's directory (default: /var/lib/kith)",
               BYTES_ARG(node_name(c, &v->home)), ulid_text(&v->id).s);
}

bool volume_limit_is_exceeded(const struct context *c, const struct local_instance *i)
{
    return find_fullest(c, i->spec).permille > FULL_PERMILLE;
}

bool volume_limit_must_wait(struct context *c, struct turn *t, struct local_instance *i)
{
    struct volume_usage u = find_fullest(c, i->spec);
    struct buf text = {0};

    if (u.permille <= FULL_PERMILLE)
        return false;
    volume_limit_print_excess(&text, &c->catalog, u.volume, u.bytes, u.limit);
    local_instance_set_reason(i, "waits because %s", buf_cstr(&text));
    local_instance_publish(c, t, i);
    buf_deinit(&text);
    return true;
}

uint64_t volume_limit_print_fullest(struct buf *out, const struct local_instances *locals,
                                    const struct context *c)
{
    struct volume_usage fullest = {0};
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        bool is_active = i->phase != PHASE_IDLE || i->state == INSTANCE_STATE_PENDING;
        struct volume_usage u = find_fullest(c, is_active ? i->spec : NULL);

        if (u.permille > fullest.permille)
            fullest = u;
    }
    if (fullest.volume)
        print_usage(out, fullest.volume, fullest.bytes, fullest.limit);
    return fullest.permille;
}
