#include "core/control/storage/replica_roles.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/host/data_dirs.h"
#include "core/control/placement/coordinator.h"
#include "core/control/storage/copy_handover.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/stored_rows.h"

/* ---- demotion ---- */

static void mark_as_replica(struct volume_ctx *w, const struct volume *first)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, &first->pool.set);
    struct replica replica = {.realm = first->pool.realm,
                              .epoch = first->pool.realm_epoch,
                              .generation = first->pool.generation};

    replica.volumes_n =
        replicas_list_volumes(&replica.volumes, w->draft.base, first, &w->draft.mem);
    row.replica = &replica;
    row.restored = (struct ulid){0};
    pool_ops_write_row(w, &first->pool.set, &row);
}

/* A home that is down finds that it has no role in the set when it returns, and retains its data. */
static void demote_set(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    bool is_home = ulid_equal(&first->home, &c->self);
    const struct volume *v;

    if (is_home ? pool_ops_is_mounted(w, first)
                : node_is_alive(c, &first->home) || !coordinator_is_self(c, &first->pool.set))
        return;
    if (is_home)
        mark_as_replica(w, first);
    COPY_SET_FOREACH(v, w, first)
    volume_draft_release(&w->draft, v);
}

/* These rows would report the demoted volumes as live data. */
static void delete_home_rows(struct volume_ctx *w, const struct replica *replica)
{
    for (uint32_t k = 0; k < replica->volumes_n; k++) {
        stored_rows_write(w->context, w->turn, ulid_bytes(&replica->volumes[k].id),
                          /* row= */ NULL);
        data_dirs_delete_row(w->context, w->turn, &replica->volumes[k].id);
    }
}

/* ---- promotion ---- */

static const struct lost_writes *make_loss(struct volume_ctx *w, const struct copy_snapshot *copy)
{
    struct lost_writes *loss = arena_alloc(&w->draft.mem, sizeof(*loss));

    *loss = copy_status_loss_since(w->turn, copy);
    return loss;
}

/* A previous home that has received nothing continues with its own generation, which is newer than its snapshot. */
static void add_volumes(struct volume_ctx *w, const struct replica_copy *copy,
                        const struct realm *realm)
{
    const struct replica *replica = copy->row.replica;
    struct volume v = {.state = VOLUME_STATE_READY,
                       .home = copy->node,
                       .move = turn_ulid(w->turn),
                       .attempts_left = COPY_HANDOVER_ATTEMPTS,
                       .pool = {.set = copy->set,
                                .base = copy->row.snapshot.id,
                                .realm = realm->name,
                                .realm_epoch = realm->row.epoch}};

    v.pool.generation = ulid_is_zero(&replica->generation) ? v.move : replica->generation;
    bool is_behind =
        ulid_is_zero(&copy->row.snapshot.handover) && ulid_is_zero(&replica->generation);

    if (is_behind && realm->name.len)
        v.loss = make_loss(w, &copy->row.snapshot);
    if (is_behind)
        v.note = bytes_str(arena_printf(
            &w->draft.mem, "%s from another cluster with a copy that was %llu s old",
            realm->name.len ? "taken over" : "detached",
            (unsigned long long)copy_age_ms(&copy->row.snapshot, w->turn->wall_us / KITH_MS) /
                1000));
    for (uint32_t k = 0; k < replica->volumes_n; k++) {
        v.id = replica->volumes[k].id;
        v.name = replica->volumes[k].name;
        v.stack = replica->volumes[k].stack;
        v.service = replica->volumes[k].service;
        v.seed = replica->volumes[k].seed;
        if (!volume_draft_add(&w->draft, &v)) { /* a part of a set is of no use */
            w->draft.new_items = NULL;
            return;
        }
    }
    volume_draft_close(&w->draft);
}

static void promote_if_due(struct volume_ctx *w, const struct replica_copy *own)
{
    const struct catalog *c = &w->context->catalog;
    struct arena *mem = &w->draft.mem;
    struct bytes name = own->row.replica->realm;
    struct realm realm = {0};
    struct replica_copy newest;

    if (realm_rows_find(c->state, name, &realm, mem)
            ? !realm.row.awaits_volumes
            : !state_is_deleted(c->state, TABLE_ID_REALM, name))
        return;
    struct replica_manifest manifest = replicas_read_data(c->state, name, mem).manifest;

    if (!w->draft.new_items && replicas_may_promote(c, own, &manifest) &&
        replicas_find_newest(c, &own->set, /* live_only= */ realm.row.forced, &newest, mem) &&
        ulid_equal(&newest.node, &c->self))
        add_volumes(w, own, &realm);
}

/* A lost volume gets no further pass, but a new name once it is replaced. Under its previous name, the replica would
 * compete with its replacement in a takeover or a drill. */
static void follow_renames(struct volume_ctx *w, struct replica_copy *own)
{
    struct arena *mem = &w->draft.mem;
    const struct replica *before = own->row.replica;
    struct replica_manifest manifest =
        replicas_read_data(w->turn->state, before->realm, mem).manifest;
    const struct replica_source *source = replicas_find_source(&manifest, &own->set);

    if (!source || manifest.epoch < before->epoch)
        return;
    struct replica_volume *volumes = arena_array(mem, before->volumes_n, sizeof(*volumes));
    struct replica *after = arena_alloc(mem, sizeof(*after));

    for (uint32_t k = 0; k < before->volumes_n; k++) {
        volumes[k] = before->volumes[k];
        for (uint32_t j = 0; j < source->volumes_n; j++) {
            if (ulid_equal(&volumes[k].id, &source->volumes[j].id))
                volumes[k].name = source->volumes[j].name;
        }
    }
    *after = *before;
    after->volumes = volumes;
    own->row.replica = after;
    pool_ops_write_row(w, &own->set, &own->row);
}

static void reconcile_replica(struct volume_ctx *w, struct replica_copy *own)
{
    const struct volume *first = copy_set_first(w->draft.base, &own->set);

    if (!first) {
        delete_home_rows(w, own->row.replica);
        follow_renames(w, own);
        promote_if_due(w, own);
    } else if (!replicas_is_superseded(w->turn->state, first)) {
        own->row.replica = NULL;
        pool_ops_write_row(w, &own->set, &own->row);
    }
}

void replica_roles_reconcile(struct volume_ctx *w)
{
    struct replica_copy copy;
    const struct volume *v;

    if (!state_first_any(w->turn->state, TABLE_ID_REALM, (struct bytes){0}))
        return;
    for (struct row row = {0}; replicas_next(w->turn->state, &row, &copy, &w->draft.mem);) {
        if (ulid_equal(&copy.node, &w->context->self))
            reconcile_replica(w, &copy);
    }
    VOLUMES_FOREACH (v, w) {
        if (replicas_is_superseded(w->turn->state, v) && pool_ops_first_volume(w, v) == v)
            demote_set(w, v);
    }
    volume_draft_close(&w->draft);
}
