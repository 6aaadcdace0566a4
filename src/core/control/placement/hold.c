#include "core/control/placement/hold.h"

#include "core/control/services/references.h"

bool hold_tracks_data(const struct service_spec *spec)
{
    return spec && (spec->data == DATA_KIND_STATE || spec_uses_variable(spec, "data"));
}

bool hold_is_stateful(const struct service_spec *spec)
{
    return hold_tracks_data(spec) || spec_has_volumes(spec);
}

const struct mount_spec *hold_find_host_path(const struct service_spec *spec)
{
    for (uint32_t k = 0; spec && spec->data == DATA_KIND_STATE && k < spec->container.mounts_n;
         k++) {
        if (spec->container.mounts[k].kind == MOUNT_KIND_HOST &&
            !spec->container.mounts[k].read_only)
            return &spec->container.mounts[k];
    }
    return NULL;
}

struct data_location hold_locate_placed(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;
    struct data_location ret = {0};
    struct arena mem = {0};

    if (!p)
        return ret;
    const struct instance_row *reported = i ? instance_decode(i, &mem) : NULL;

    if (reported && !ulid_is_zero(&reported->data))
        ret = (struct data_location){.node = *instance_node(i), .lineage = reported->data};
    else if (!ulid_is_zero(&p->row.data_node))
        ret = (struct data_location){.node = p->row.data_node, .lineage = p->row.data};
    else if (!reported ||
             reported->started_ms) /* a host that has not reported may have started it */
        ret.node = p->row.node;
    arena_deinit(&mem);
    return ret;
}

const struct volume *hold_find_volume(const struct catalog *c, const struct placement *p)
{
    const struct service *s = p && c->volumes.directories_n ? catalog_get(c, &p->service) : NULL;
    struct slot first = slot_ordinal(0);

    if (!s || !s->known || slot_compare(&p->slot, &first) != 0)
        return NULL;
    return volumes_directory_of(&c->volumes, service_spec(c, s));
}

struct data_location hold_locate(const struct catalog *c, const struct placement *p)
{
    const struct volume *v = hold_find_volume(c, p);

    return v ? (struct data_location){.node = v->home, .lineage = v->id} : hold_locate_placed(c, p);
}

/* Whether the host has been lost for longer than the service waits for its data. */
static bool has_data_wait_expired(const struct lost *lost, const struct turn *t,
                                  const struct service_spec *spec, const struct ulid *node,
                                  kith_time *at_us)
{
    const struct lost_host *host = lost_find(lost, node);

    if (!spec->data_wait_ms || !host)
        return false;
    kith_time until_us = host->lost_us + (kith_time)spec->data_wait_ms * KITH_MS;

    if (t->now_us < until_us)
        *at_us = kith_time_min(*at_us, until_us);
    return t->now_us >= until_us;
}

/* The instance may still run on its dead host, and a partition must not create a second one. */
static bool waits_for_owner(const struct catalog *c, const struct placement *previous)
{
    const struct member *host = members_get(c->members, &previous->row.node);
    const struct instance *i = catalog_placed_instance(c, previous);

    if (!host || host->state != MEMBER_STATE_DEAD || host->forgotten)
        return false;
    return !i || (i->state != INSTANCE_STATE_REFUSED && i->state != INSTANCE_STATE_FAILED &&
                  (!i->given_up || instance_state_has_process((enum instance_state)i->state)));
}

static bool is_slot_bound(const struct catalog *c, const struct lost *lost, const struct turn *t,
                          const struct service_spec *spec, const struct placement *previous,
                          struct ulid *ret, kith_time *at_us)
{
    *ret = previous->row.node;
    if (spec->partition == PARTITION_OWNER && waits_for_owner(c, previous))
        return true;
    if (spec->data != DATA_KIND_STATE)
        return false;
    *ret = hold_locate(c, previous).node;
    return !ulid_is_zero(ret) &&
           (node_is_alive(c, ret) || !has_data_wait_expired(lost, t, spec, ret, at_us));
}

bool hold_find_bound_host(const struct catalog *c, const struct lost *lost, const struct turn *t,
                          const struct service *s, const struct placement *previous,
                          struct ulid *ret, kith_time *at_us)
{
    const struct service_spec *spec = service_spec(c, s);

    if (spec && previous && !hold_find_volume(c, previous) &&
        is_slot_bound(c, lost, t, spec, previous, ret, at_us))
        return true;
    const struct volume *anchor = volumes_find_anchor(c, spec);

    if (anchor)
        *ret = anchor->home;
    return anchor != NULL;
}

/* Whether the row names an existing instance, which keeps its data. Copies the reported lineage to row->data. The
 * host reports it only after the start; until then it is zero, which requires no particular lineage. */
static bool adopt_instance_data(const struct catalog *c, struct placement_row *row)
{
    const struct instance *i = catalog_instance(c, &row->node, &row->instance);
    struct arena mem = {0};
    bool ret = false;

    if (i) {
        const struct instance_row *reported = instance_decode(i, &mem);

        row->data = reported->data;
        ret = !ulid_is_zero(&reported->data) || i->state != INSTANCE_STATE_PENDING;
    }
    arena_deinit(&mem);
    return ret;
}

void hold_fill_placement(const struct catalog *c, const struct service *s,
                         const struct placement *previous, struct placement_row *row)
{
    struct data_location current = hold_locate(c, previous);

    if (!previous || !hold_tracks_data(service_spec(c, s)))
        return;
    row->data_from = previous->row.data_from;
    if (!ulid_is_zero(&row->node) && adopt_instance_data(c, row)) {
        row->data_node = row->node;
        if (ulid_is_zero(&row->data) && ulid_equal(&row->instance, &previous->row.instance))
            row->data = previous->row.data; /* the lineage it is starting with */
        if (!ulid_is_zero(&row->data) && !ulid_equal(&row->data, &current.lineage))
            row->data_from = current.lineage;
    } else if (ulid_is_zero(&current.node)) { /* no data yet: keep a request for a new lineage */
        row->data = ulid_is_zero(&previous->row.data) ? previous->row.data : row->instance;
    } else if (ulid_is_zero(&row->node) || ulid_equal(&row->node, &current.node)) {
        row->data = current.lineage;
        row->data_node = current.node;
    } else {
        /* The slot starts on a host without its data: a new lineage, named after the instance. */
        row->data = row->instance;
        row->data_from = ulid_is_zero(&current.lineage) ? previous->row.instance : current.lineage;
    }
}

bool hold_has_data_moved(const struct placement *p, const struct instance *i)
{
    if (!p || p->epoch < HOLD_HANDOVER_EPOCHS || ulid_equal(&p->row.instance, instance_id(i)))
        return false;
    struct arena mem = {0};
    const struct instance_row *reported = instance_decode(i, &mem);
    bool moved = reported->epoch <= p->epoch - HOLD_HANDOVER_EPOCHS &&
                 ulid_equal(&reported->data, &p->row.data);

    arena_deinit(&mem);
    return moved;
}

static const struct placement *find_placement_by_name(const struct service *s, struct bytes slot)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct buf text = {0};

        slot_print(&text, &p->slot);
        bool same = bytes_equal(buf_bytes(&text), slot);

        buf_deinit(&text);
        if (same)
            return p;
    }
    return NULL;
}

bool hold_is_current(const struct catalog *c, const struct data_row *row, const struct ulid *node,
                     const struct ulid *lineage)
{
    const struct service *s = references_data_owner(c, row->service);
    struct data_location current = hold_locate(c, s ? find_placement_by_name(s, row->slot) : NULL);

    return !row->aside && ulid_equal(&current.node, node) &&
           (ulid_is_zero(&current.lineage) || ulid_equal(&current.lineage, lineage));
}
