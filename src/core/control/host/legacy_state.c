#include "core/control/host/legacy_state.h"

#include "core/control/placement/slot_data.h"
#include "core/state/journal.h"

#include <string.h>

static bool may_be_legacy(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec = s && s->has_row ? target_spec(c, s) : NULL;

    return spec && !s->row.healthy_baseline && s->row.desired != DESIRED_REMOVED && !s->is_job &&
           !spec->container.image.len && spec->data == DATA_KIND_CACHE &&
           slot_data_is_tracked(spec);
}

void legacy_state_find(struct buf *pending, const struct context *c, const struct state *state)
{
    struct bytes self = ulid_bytes(&c->self);
    struct arena mem = {0};

    for (const struct row *row = state_first(state, TABLE_ID_INSTANCE, self); row;
         row = state_next(state, row, self)) {
        const struct instance *i = catalog_instance_of(&c->catalog, row);

        if (!i || !may_be_legacy(&c->catalog, i->service))
            continue;
        const struct instance_row *stored = instance_decode(i, &mem);
        struct slot slot = instance_slot(i);
        const struct placement *p = catalog_placement(i->service, &slot);
        bool has_run = stored->pid || (stored->started_ms && i->state == INSTANCE_STATE_STOPPED);

        if (has_run && ulid_is_zero(&stored->lineage) && p &&
            catalog_placed_instance(&c->catalog, p) == i && ulid_is_zero(&p->row.lineage))
            buf_append(pending, &i->service->id, sizeof(i->service->id));
    }
    arena_deinit(&mem);
}

/* The hosts of all replicas must arrive at the same version. */
static struct ulid derive_next_version(struct ulid id)
{
    size_t k = sizeof(id.b) - 1;

    while (++id.b[k] == 0 && k > 0)
        k--;
    return id;
}

static void convert_service(struct context *c, struct turn *t, const struct service *s)
{
    const struct ulid key[] = {s->id, derive_next_version(s->row.spec)};
    struct spec_row version = {.spec = *target_spec(&c->catalog, s), .command = s->row.command};
    struct buf spec = {0}, service = {0};
    struct service_row row;
    struct wire_error err;

    /* The catalog's copy shows the service of a standby cluster as stopped. */
    if (service_row_decode(&row, state_get(t->state, TABLE_ID_SERVICE, ulid_bytes(&s->id))->value,
                           &t->out->mem, &err) != 0)
        return;
    version.spec.data = DATA_KIND_PERSISTENT;
    row.spec = key[1];
    spec_row_encode(&spec, &version);
    service_row_encode(&service, &row);
    journal_add(t->journal, t->wall_us / KITH_MS, "data-state", row.name,
                "now has `data: state`, because it uses its data directory");
    if (context_put(c, t, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), buf_bytes(&spec),
                    /* major= */ 0) == 0)
        (void)context_put(c, t, TABLE_ID_SERVICE, ulid_bytes(&key[0]), buf_bytes(&service),
                          /* major= */ 0);
    buf_deinit(&spec);
    buf_deinit(&service);
}

void legacy_state_convert(struct buf *pending, struct context *c, struct turn *t)
{
    const struct members *members = c->catalog.members;

    /* A row that is based on an outdated one would undo a deploy. */
    if (!pending->len || members_feature_level(members) < FEATURE_VERSIONS ||
        (!c->caught_up && members_alive_count(members) + members_dead_count(members) > 1))
        return;
    for (size_t at = 0; at < pending->len; at += sizeof(struct ulid)) {
        struct ulid id;

        memcpy(&id, pending->data + at, sizeof(id));
        const struct service *s = catalog_get(&c->catalog, &id);

        if (may_be_legacy(&c->catalog, s))
            convert_service(c, t, s);
    }
    buf_reset(pending);
}
