#include "core/control/common/context.h"

#include "core/control/common/service_events.h"
#include "lib/base/mem.h"

/* Smaller differences arise from normal drift within minutes. */
#define CLOCK_MOVED (100 * KITH_MS)

#define HALT_KEY "halt"

void context_deinit(struct context *c)
{
    buf_deinit(&c->pool.open);
    keys_wipe(&c->own_key, sizeof(c->own_key));
    rolebook_deinit(&c->rolebook);
    drains_deinit(&c->drains);
    rests_deinit(&c->resting);
    zones_deinit(&c->zones);
    mesh_addresses_free(c->mesh);
    confirms_deinit(&c->confirms);
    volumes_deinit(&c->catalog.volumes);
    catalog_deinit(&c->catalog);
    hostaddr_deinit(&c->host);
    mem_free((void *)(uintptr_t)c->cluster_name.data);
}

static void take_halt(struct context *c, struct turn *t, const struct row *row)
{
    struct halt_row halt;
    struct arena mem = {0};
    struct wire_error err;

    if (bytes_equal_str(row->key, HALT_KEY) && !(row->flags & ROW_TOMBSTONE) &&
        !halt_row_decode(&halt, row->value, &mem, &err) && halt.at_ms > c->started_ms &&
        !c->halting) {
        c->halting = true;
        effect_log(t->out, LOG_INFO_, "the cluster is stopping, by command %s",
                   ulid_text(&halt.command).s);
    }
    arena_deinit(&mem);
}

static void note_end(struct ends *e, const struct catalog *c)
{
    const struct instance *i = c->taken;

    if (!i || e->count == ENDS_MAX || i->service->job ||
        (i->state != INSTANCE_STATE_PENDING && i->state != INSTANCE_STATE_FAILED) ||
        c->taken_before == CATALOG_UNKNOWN || c->taken_before == INSTANCE_STATE_STOPPING ||
        !instance_state_runs((enum instance_state)c->taken_before))
        return;
    e->node[e->count] = *instance_node(i);
    e->instance[e->count++] = *instance_id(i);
}

/* A realm row can change which services are on standby (catalog/realm_rows.h), so all services are reloaded. */
static void take_realm(struct context *c, struct turn *t)
{
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        struct ulid id = s->id;

        if (s->known)
            catalog_row(&c->catalog, t->state,
                        &(struct row){.table = TABLE_ID_SERVICE, .key = ulid_bytes(&id)},
                        t->now_us);
    }
    c->dirty = c->dirty_elsewhere = true;
}

void context_row(struct context *c, struct turn *t, const struct row *row)
{
    bool elsewhere;

    if (row->table == TABLE_ID_REALM) {
        take_realm(c, t);
        return;
    }

    if (row->table == TABLE_ID_CLUSTER) {
        c->dirty = true;
        take_halt(c, t, row);
        return;
    }
    service_events_row(c, t, row);
    catalog_row(&c->catalog, t->state, row, t->now_us);
    service_events_taken(c, t);
    if (c->ends.on && row->table == TABLE_ID_INSTANCE)
        note_end(&c->ends, &c->catalog);
    if (c->catalog.is_nothing)
        return;
    elsewhere = c->rests && !c->catalog.is_here &&
                (row->table == TABLE_ID_PLACEMENT || row->table == TABLE_ID_INSTANCE);
    c->dirty = c->dirty || !elsewhere;
    c->dirty_elsewhere = true;
}

void context_place(struct context *c, const struct turn *t)
{
    struct curve_pair ring;

    c->place.cluster = t->post->cluster;
    if (t->ring && !key32_is_zero(&t->ring->latest)) {
        c->place.ring_public = t->ring->latest;
        return;
    }
    if (!t->ring || key32_compare(&c->place_ring, &t->ring->secret) == 0)
        return;
    c->place_ring = t->ring->secret;
    keys_curve_pair_from_secret(&ring, &c->place_ring);
    c->place.ring_public = ring.public_key;
    keys_wipe(&ring, sizeof(ring));
}

int context_put(struct context *c, struct turn *t, enum table_id table, struct bytes key,
                struct bytes value, uint64_t major)
{
    const struct row *held = state_get(t->state, table, key);

    if (held && bytes_equal(held->value, value) && (!major || held->version.major == major))
        return 0;
    int result = state_put(t->state, table, key, value, major, /* expires_ms= */ 0);

    if (!result)
        context_row(c, t, state_get(t->state, table, key));
    return result;
}

int context_replace(struct context *c, struct turn *t, enum table_id table, struct bytes key,
                    struct bytes value)
{
    struct row gone = {.table = table, .key = key, .flags = ROW_TOMBSTONE};
    int result = state_replace(t->state, table, key, value);

    if (!result)
        context_row(c, t, value.len ? state_get(t->state, table, key) : &gone);
    return result;
}

int context_delete(struct context *c, struct turn *t, enum table_id table, struct bytes key,
                   uint64_t major)
{
    struct row gone = {.table = table, .key = key, .flags = ROW_TOMBSTONE};

    if (!state_get(t->state, table, key))
        return 0;
    int result = state_delete(t->state, table, key, major);

    if (!result)
        context_row(c, t, &gone);
    return result;
}

bool context_clocks_moved(struct context *c, const struct turn *t)
{
    kith_time wall_us = t->wall_us - t->now_us, boot_us = t->boot_us - t->now_us;
    bool moved = wall_us > c->wall_ahead_us + CLOCK_MOVED ||
                 wall_us < c->wall_ahead_us - CLOCK_MOVED ||
                 boot_us > c->boot_ahead_us + CLOCK_MOVED;

    if (moved) {
        c->wall_ahead_us = wall_us;
        c->boot_ahead_us = boot_us;
    }
    return moved;
}
