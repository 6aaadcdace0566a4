#include "core/control/placement/slot_data.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/references.h"
#include "core/wire/mount_traits.h"
#include "lib/base/ascii.h"

#include <string.h>

bool slot_data_is_tracked(const struct service_spec *spec)
{
    return spec && (spec->data == DATA_KIND_PERSISTENT || spec_uses_variable(spec, "data"));
}

bool slot_data_may_pin(const struct catalog *c, const struct service_spec *spec)
{
    if (!spec || !mount_has_writable_file(spec) || !spec->stack.name.len ||
        spec->disposable_files || spec->every_host || spec->job.kind != JOB_KIND_NONE ||
        slot_data_is_tracked(spec))
        return false;
    const struct volume *volume = volumes_find_pinning(c, spec);

    /* A file must not prevent the failover that standby copies are for. */
    return !(spec->copies && spec->copies->count) && !(volume && volume->pool.standbys_n) &&
           members_feature_level(c->members) >= FEATURE_MOUNTS;
}

bool slot_data_is_pinned(const struct catalog *c, const struct placement *p)
{
    const struct service *s = p ? catalog_get(c, &p->service) : NULL;

    if (!s || !s->has_row || !slot_data_may_pin(c, startable_spec(c, s)))
        return false;
    struct data_location data = slot_data_locate_placed(c, p);

    /* It stays pinned after `kith instance move --empty`, so that it never starts from an abandoned copy. */
    return !ulid_is_zero(&data.lineage) || !ulid_is_zero(&p->row.lineage);
}

bool slot_data_follows_slot(const struct catalog *c, const struct service_spec *spec,
                            const struct placement *p)
{
    return slot_data_is_tracked(spec) ||
           (mount_has_writable_file(spec) && slot_data_is_pinned(c, p));
}

bool slot_data_is_persistent(const struct catalog *c, const struct service *s,
                             const struct placement *p)
{
    const struct service_spec *spec = startable_spec(c, s);
    bool is_persistent = spec && spec->data == DATA_KIND_PERSISTENT;

    return is_persistent || slot_data_is_pinned(c, p);
}

struct data_location slot_data_locate_placed(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;
    struct data_location ret = {0};
    struct arena mem = {0};

    if (!p)
        return ret;
    const struct instance_row *reported = i ? instance_decode(i, &mem) : NULL;

    if (reported && !ulid_is_zero(&reported->lineage))
        ret = (struct data_location){.node = *instance_node(i), .lineage = reported->lineage};
    else if (!ulid_is_zero(&p->row.data_node))
        ret = (struct data_location){.node = p->row.data_node, .lineage = p->row.lineage};
    else if (!reported ||
             reported->started_ms) /* a host that has not reported may have started it */
        ret.node = p->row.node;
    arena_deinit(&mem);
    return ret;
}

const struct volume *slot_data_find_volume(const struct catalog *c, const struct placement *p)
{
    const struct service *s = p && c->volumes.directories_n ? catalog_get(c, &p->service) : NULL;
    struct slot first = slot_ordinal(0);

    if (!s || !s->has_row || slot_compare(&p->slot, &first) != 0)
        return NULL;
    return volumes_directory_of(&c->volumes, startable_spec(c, s));
}

bool slot_data_is_dropped(const struct state *state, const struct ulid *data)
{
    struct buf key = {0};

    buf_printf(&key, SLOT_DATA_DROP_PREFIX "%s", ulid_text(data).s);
    bool dropped = state_get(state, TABLE_ID_CLUSTER, buf_bytes(&key)) != NULL;

    buf_deinit(&key);
    return dropped;
}

static bool had_version_without_directory(const struct catalog *c, const struct service *s,
                                          struct arena *mem)
{
    for (const struct row *row = state_first(c->state, TABLE_ID_SPEC, ulid_bytes(&s->id)); row;
         row = state_next(c->state, row, ulid_bytes(&s->id))) {
        const struct service_spec *spec = spec_cache_decode(content_of(row), mem);

        if (spec && !slot_data_is_tracked(spec))
            return true;
    }
    return false;
}

const struct data_location *slot_data_find_newest(const struct catalog *c,
                                                  const struct service_spec *spec, uint32_t count,
                                                  struct arena *mem)
{
    struct data_location *slots = arena_array(mem, count, sizeof(*slots));
    int64_t *arrived_ms = arena_array(mem, count, sizeof(*arrived_ms));

    for (struct row row = {0}; state_walk(c->state, TABLE_ID_DATA, &row);) {
        struct data_location one;
        struct data_row data;
        struct wire_error err;
        uint64_t slot;

        if (row.key.len != 2 * sizeof(struct ulid) ||
            data_row_decode(&data, row.value, mem, &err) != 0 || data.retained || data.incoming ||
            !bytes_equal(data.service, spec_data_dir(spec)) ||
            !ascii_read_number(data.slot, UINT32_MAX, &slot) || slot >= count)
            continue;
        memcpy(one.node.b, row.key.data, sizeof(one.node.b));
        memcpy(one.lineage.b, row.key.data + sizeof(one.node.b), sizeof(one.lineage.b));
        int order = ulid_compare(&one.lineage, &slots[slot].lineage);

        if ((order > 0 || (order == 0 && data.arrived_ms > arrived_ms[slot])) &&
            !slot_data_is_dropped(c->state, &one.lineage)) {
            arrived_ms[slot] = data.arrived_ms;
            slots[slot] = one;
        }
    }
    return slots;
}

bool slot_data_find_left_behind(const struct catalog *c, const struct placement *p,
                                struct data_location *ret)
{
    const struct service *s =
        p && ulid_is_zero(&p->row.lineage) ? catalog_get(c, &p->service) : NULL;
    const struct service_spec *spec = s && s->has_row && !s->is_job ? startable_spec(c, s) : NULL;

    if (!spec || spec->data != DATA_KIND_PERSISTENT || slot_data_find_volume(c, p))
        return false;
    struct data_location placed = slot_data_locate_placed(c, p), found = {0};
    struct arena mem = {0};

    if (ulid_is_zero(&placed.lineage) && p->slot.len == SLOT_ORDINAL_LEN &&
        service_wants_slot(c, s, &p->slot) && had_version_without_directory(c, s, &mem)) {
        uint32_t number = slot_number(&p->slot);

        found = slot_data_find_newest(c, spec, number + 1, &mem)[number];
    }
    arena_deinit(&mem);
    if (ulid_is_zero(&found.node) || ulid_equal(&found.node, &placed.node))
        return false;
    *ret = found;
    return true;
}

struct data_location slot_data_locate(const struct catalog *c, const struct placement *p)
{
    const struct volume *v = slot_data_find_volume(c, p);

    if (v)
        return (struct data_location){.node = v->home, .lineage = v->id};
    struct data_location data = slot_data_locate_placed(c, p);

    if (ulid_is_zero(&data.lineage))
        (void)slot_data_find_left_behind(c, p, &data);
    return data;
}

/* Whether the host has been lost for longer than the service waits for its data. */
static bool has_data_wait_expired(const struct lost_hosts *lost_hosts, const struct turn *t,
                                  const struct service_spec *spec, const struct ulid *node,
                                  kith_time *at_us)
{
    const struct lost_host *host = lost_hosts_find(lost_hosts, node);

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
                  (!i->abandoned || instance_state_has_process((enum instance_state)i->state)));
}

static bool is_slot_bound(const struct catalog *c, const struct lost_hosts *lost_hosts,
                          const struct turn *t, const struct service_spec *spec,
                          const struct placement *previous, struct ulid *ret, kith_time *at_us)
{
    *ret = previous->row.node;
    if (spec->partition == PARTITION_OWNER && waits_for_owner(c, previous))
        return true;
    if (spec->data != DATA_KIND_PERSISTENT && !slot_data_is_pinned(c, previous))
        return false;
    *ret = slot_data_locate(c, previous).node;
    return !ulid_is_zero(ret) &&
           (node_is_alive(c, ret) || !has_data_wait_expired(lost_hosts, t, spec, ret, at_us));
}

const struct volume *slot_data_find_pinning_volume(const struct catalog *c, const struct service *s)
{
    if (!c->volumes.count)
        return NULL;
    const struct service_spec *spec = startable_spec(c, s);
    const struct volume *volume = volumes_find_pinning(c, spec);

    if (!volume && spec != target_spec(c, s)) {
        /* Starting where the waiting version has to run saves a move. */
        const struct volume *next = volumes_find_pinning(c, target_spec(c, s));

        volume = next && node_is_alive(c, &next->home) ? next : NULL;
    }
    return volume;
}

bool slot_data_find_bound_host(const struct catalog *c, const struct lost_hosts *lost_hosts,
                               const struct turn *t, const struct service *s,
                               const struct placement *previous, struct ulid *ret, kith_time *at_us)
{
    const struct service_spec *spec = previous ? startable_spec(c, s) : NULL;
    bool is_bound = spec && !slot_data_find_volume(c, previous) &&
                    is_slot_bound(c, lost_hosts, t, spec, previous, ret, at_us);

    if (is_bound)
        return true;
    const struct volume *pinning_volume = slot_data_find_pinning_volume(c, s);

    if (pinning_volume)
        *ret = pinning_volume->home;
    return pinning_volume != NULL;
}

/* Whether the row names an existing instance, which keeps its data. Copies the reported lineage to row->lineage. The
 * host reports it only after the start; until then it is zero, which requires no particular lineage. */
static bool adopt_instance_data(const struct catalog *c, struct placement_row *row)
{
    const struct instance *i = catalog_instance(c, &row->node, &row->instance);
    struct arena mem = {0};
    bool ret = false;

    if (i) {
        const struct instance_row *reported = instance_decode(i, &mem);

        row->lineage = reported->lineage;
        ret = !ulid_is_zero(&reported->lineage) || i->state != INSTANCE_STATE_PENDING;
    }
    arena_deinit(&mem);
    return ret;
}

bool slot_data_has_directory(const struct catalog *c, const struct service *s,
                             const struct placement *p)
{
    return slot_data_follows_slot(c, startable_spec(c, s), p);
}

void slot_data_fill_placement(const struct catalog *c, const struct service *s,
                              const struct placement *previous, struct placement_row *row)
{
    struct data_location current = slot_data_locate(c, previous);

    if (!previous || !slot_data_has_directory(c, s, previous))
        return;
    row->previous_lineage = previous->row.previous_lineage;
    if (!ulid_is_zero(&row->node) && adopt_instance_data(c, row)) {
        row->data_node = row->node;
        if (ulid_is_zero(&row->lineage) && ulid_equal(&row->instance, &previous->row.instance))
            row->lineage = previous->row.lineage; /* the lineage it is starting with */
        if (!ulid_is_zero(&row->lineage) && !ulid_equal(&row->lineage, &current.lineage))
            row->previous_lineage = current.lineage;
        /* `kith instance move --empty` has asked for a new lineage while a version without data still runs. */
        if (ulid_is_zero(&row->lineage) && ulid_is_zero(&previous->row.node) &&
            ulid_is_zero(&previous->row.data_node) && !ulid_is_zero(&previous->row.lineage)) {
            row->lineage = row->instance;
            row->data_node = (struct ulid){0};
        }
    } else if (ulid_is_zero(&current.node)) { /* no data yet: keep a request for a new lineage */
        row->lineage = ulid_is_zero(&previous->row.lineage) ? previous->row.lineage : row->instance;
    } else if (ulid_is_zero(&row->node) || ulid_equal(&row->node, &current.node)) {
        row->lineage = current.lineage;
        row->data_node = current.node;
    } else {
        /* The slot starts on a host without its data: a new lineage, named after the instance. */
        row->lineage = row->instance;
        row->previous_lineage =
            ulid_is_zero(&current.lineage) ? previous->row.instance : current.lineage;
    }
}

bool slot_data_has_moved(const struct placement *p, const struct instance *i)
{
    if (!p || p->epoch < SLOT_DATA_HANDOVER_EPOCHS || ulid_equal(&p->row.instance, instance_id(i)))
        return false;
    struct arena mem = {0};
    const struct instance_row *reported = instance_decode(i, &mem);
    bool moved = reported->epoch <= p->epoch - SLOT_DATA_HANDOVER_EPOCHS &&
                 ulid_equal(&reported->lineage, &p->row.lineage);

    arena_deinit(&mem);
    return moved;
}

const struct placement *slot_data_find_placement(const struct service *s, struct bytes slot)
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

bool slot_data_is_current(const struct catalog *c, const struct data_row *row,
                          const struct ulid *node, const struct ulid *lineage)
{
    const struct service *s = references_data_owner(c, row->service);
    struct data_location current =
        slot_data_locate(c, s ? slot_data_find_placement(s, row->slot) : NULL);

    return !row->retained && ulid_equal(&current.node, node) &&
           (ulid_is_zero(&current.lineage) || ulid_equal(&current.lineage, lineage));
}

bool slot_data_is_live(const struct catalog *c, const struct data_row *row, const struct ulid *node,
                       const struct ulid *lineage)
{
    const struct service *s = row->service.len ? references_data_owner(c, row->service) : NULL;
    const struct placement *p = s ? slot_data_find_placement(s, row->slot) : NULL;
    const struct instance *i = p ? catalog_placed_instance(c, p) : NULL;
    struct data_location data = slot_data_locate_placed(c, p);

    return i && (i->state == INSTANCE_STATE_RUNNING || i->state == INSTANCE_STATE_UNHEALTHY) &&
           ulid_equal(&data.node, node) && ulid_equal(&data.lineage, lineage) &&
           slot_data_is_persistent(c, s, p) && !volumes_get(&c->volumes, lineage);
}

struct bytes slot_data_find_stranded(const struct catalog *c, const struct ulid *node,
                                     struct arena *mem)
{
    struct bytes prefix = ulid_bytes(node);

    for (const struct row *row = state_first(c->state, TABLE_ID_DATA, prefix); row;
         row = state_next(c->state, row, prefix)) {
        struct data_row data;
        struct wire_error err;
        struct ulid lineage;

        memcpy(lineage.b, row->key.data + prefix.len, sizeof(lineage.b));
        if (data_row_decode(&data, row->value, mem, &err) == 0 && !data.retained &&
            !data.incoming && strchr(arena_str(mem, data.service), '_') &&
            !references_data_owner(c, data.service) && !volumes_get(&c->volumes, &lineage) &&
            !slot_data_is_dropped(c->state, &lineage))
            return arena_bytes(mem, data.service);
    }
    return (struct bytes){0};
}
