#include "core/control/endpoints/mesh_canaries.h"

#include "core/control/catalog/service_status.h"
#include "core/state/journal.h"

#include <string.h>

/* FNV-1a over the tags and their shares. A verdict (canary_row) stores this hash in `traffic_hash`. */
static uint64_t hash_traffic(const struct mesh_spec *m)
{
    uint64_t hash = 0xcbf29ce484222325u;

    for (uint32_t i = 0; i < m->traffic_n; i++) {
        const struct mesh_split *share = &m->traffic[i];

        for (size_t k = 0; k < share->tag.len; k++)
            hash = (hash ^ share->tag.data[k]) * 0x100000001b3u;
        hash = (hash ^ share->ppm) * 0x100000001b3u;
    }
    return hash;
}

bool mesh_canaries_get_verdict(const struct state *state, const struct service *s,
                               const struct service_spec *spec, struct canary_row *ret,
                               struct arena *mem)
{
    struct wire_error err;
    struct row row;

    return spec->mesh.traffic_n &&
           state_get_into(state, TABLE_ID_CANARY, ulid_bytes(&s->id), &row) &&
           canary_row_decode(ret, arena_bytes(mem, row.value), mem, &err) == 0 &&
           ret->traffic_hash == hash_traffic(&spec->mesh);
}

void mesh_canaries_fill(struct lookup_mesh *ret, const struct state *state, const struct service *s,
                        const struct service_spec *spec, struct arena *mem)
{
    struct canary_row row;

    if (!mesh_canaries_get_verdict(state, s, spec, &row, mem))
        return;
    ret->withdrawn = row.withdrawn;
    ret->why = row.why;
    if (!row.ppm || !spec->mesh.promote_ms)
        return;
    struct mesh_split *share = arena_alloc(mem, sizeof(*share));

    *share = spec->mesh.traffic[0];
    share->ppm = row.ppm;
    ret->spec.traffic = share;
    ret->spec.traffic_n = 1;
}

/* Doubles the traffic of a healthy canary after each period. Returns true if the row changed. */
static bool promote_canary(const struct mesh_spec *m, int64_t now_ms, struct canary_row *row)
{
    if (!row->ppm) { /* The first period starts now. */
        row->ppm = m->traffic[0].ppm;
        row->since_ms = now_ms;
        return true;
    }
    if (row->ppm >= MESH_CANARIES_ALL_PPM || now_ms < row->since_ms + (int64_t)m->promote_ms)
        return false;
    row->ppm = row->ppm < MESH_CANARIES_ALL_PPM / 2 ? 2 * row->ppm : MESH_CANARIES_ALL_PPM;
    row->since_ms = now_ms;
    return true;
}

static void update_verdict(struct context *c, struct turn *t, const struct mesh_info *info)
{
    const struct service *s = catalog_find(&c->catalog, info->service);
    const struct service_spec *spec = s ? serving_spec(&c->catalog, s) : NULL;
    struct arena mem = {0};
    struct buf value = {0};
    struct canary_row row;

    if (!spec || !spec->mesh.traffic_n)
        return;
    if (!mesh_canaries_get_verdict(t->state, s, spec, &row, &mem))
        row = (struct canary_row){.traffic_hash = hash_traffic(&spec->mesh)};
    bool changed = (info->withdrawn_canaries & ~row.withdrawn) != 0;

    if (changed) {
        row.withdrawn |= info->withdrawn_canaries;
        row.why = info->withdrawn;
    } else if (info->canary_healthy && !row.withdrawn && spec->mesh.promote_ms &&
               spec->mesh.traffic[0].ppm) {
        changed = promote_canary(&spec->mesh, t->wall_us / KITH_MS, &row);
    }
    row.node = c->self;
    if (changed) {
        canary_row_encode(&value, &row);
        (void)context_put(c, t, TABLE_ID_CANARY, ulid_bytes(&s->id), buf_bytes(&value),
                          /* major= */ 0);
    }
    buf_deinit(&value);
    arena_deinit(&mem);
}

void mesh_canaries_tick(struct context *c, struct turn *t, const struct mesh_status *status)
{
    if (members_feature_level(c->catalog.members) < FEATURE_MESH)
        return;
    for (uint32_t i = 0; i < status->services_n; i++) {
        if (status->services[i].withdrawn_canaries || status->services[i].canary_healthy)
            update_verdict(c, t, &status->services[i]);
    }
}

void mesh_canaries_on_row(struct lookup_changes *l, const struct context *c, struct turn *t,
                          const struct row *row)
{
    struct arena mem = {0};
    struct canary_row verdict;
    struct ulid id;

    memcpy(id.b, row->key.data, sizeof(id.b));
    const struct service *s = catalog_get(&c->catalog, &id);
    const struct service_spec *spec = s && s->has_row ? serving_spec(&c->catalog, s) : NULL;

    if (!spec)
        return;
    lookup_changes_add_name(l, s->row.name);
    if (mesh_canaries_get_verdict(t->state, s, spec, &verdict, &mem)) {
        struct bytes node = node_name(&c->catalog, &verdict.node);

        if (verdict.withdrawn)
            journal_add_once(t->journal, t->wall_us / KITH_MS, "trial-withdrawn", s->row.name,
                             BYTES_FMT " (seen by " BYTES_FMT ")", BYTES_ARG(verdict.why),
                             BYTES_ARG(node));
        else if (verdict.ppm > spec->mesh.traffic[0].ppm)
            journal_add_once(t->journal, t->wall_us / KITH_MS, "trial-promoted", s->row.name,
                             BYTES_FMT " now gets %u %% of the requests",
                             BYTES_ARG(spec->mesh.traffic[0].tag), (unsigned)(verdict.ppm / 10000));
    }
    arena_deinit(&mem);
}
