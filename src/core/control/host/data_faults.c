#include "core/control/host/data_faults.h"

#include "core/control/common/context.h"
#include "core/control/placement/slot_data.h"

void data_faults_publish(struct context *c, struct turn *t, const struct inventory *inventory)
{
    const struct ulid ids[2] = {c->self};
    struct bytes key = bytes_of(ids, sizeof(ids));
    const struct row *old = state_get(t->state, TABLE_ID_STORED, key);
    bool is_empty = !inventory->faults_n && !inventory->retained_n;
    struct buf encoded = {0}, value = {0};

    inventory_encode(&encoded, inventory);
    if (encoded.len <= STORED_ROW_INVENTORY_MAX)
        stored_row_encode(&value, &(struct stored_row){.inventory = buf_bytes(&encoded)});
    if (is_empty && old)
        c->dirty |= context_delete(c, t, TABLE_ID_STORED, key, /* major= */ 0) == 0;
    else if (!is_empty && value.len && !(old && bytes_equal(old->value, buf_bytes(&value))))
        c->dirty |= context_put(c, t, TABLE_ID_STORED, key, buf_bytes(&value), /* major= */ 0) == 0;
    buf_deinit(&encoded);
    buf_deinit(&value);
}

static struct bytes format_slot_name(struct bytes service, const struct slot *slot,
                                     struct arena *mem)
{
    struct buf text = {0};

    slot_print(&text, slot);
    struct bytes name = inventory_directory_name(service, buf_bytes(&text), mem);

    buf_deinit(&text);
    return name;
}

void data_faults_record(struct context *c, struct turn *t, struct local_instance *i,
                        const struct event_started *e)
{
    struct arena mem = {0};
    struct inventory all = inventory_of(t->state, &c->self, &mem);
    struct data_ref *faults = arena_array(&mem, all.faults_n + 1, sizeof(*faults));
    uint32_t n = 1;

    faults[0] = (struct data_ref){.id = e->lineage, .fault = (enum data_fault)e->data_fault};
    if (ulid_equal(&e->lineage, &i->launch.lineage)) {
        faults[0].directory = format_slot_name(spec_data_dir(i->spec), &i->slot, &mem);
        i->data_lineage = e->lineage;
    }
    for (uint32_t k = 0; k < all.faults_n && n < INVENTORY_FAULTS_MAX_ITEMS; k++) {
        if (!ulid_equal(&all.faults[k].id, &e->lineage))
            faults[n++] = all.faults[k];
    }
    all.faults = faults;
    all.faults_n = n;
    data_faults_publish(c, t, &all);
    arena_deinit(&mem);
}

/* Returns NULL if the instance does not use these data. */
static const char *explain_wait(const struct context *c, const struct local_instance *i,
                                const struct data_ref *ref, struct arena *mem)
{
    const struct volume *v = volumes_get(&c->catalog.volumes, &ref->id);
    const struct placement *p = local_own_placement(c, i);
    struct data_location data = slot_data_locate(&c->catalog, p);

    if (v && v->state != VOLUME_STATE_REMOVING && spec_mounts_volume(i->spec, v->name))
        return arena_printf(mem, "the volume " BYTES_FMT " %s", BYTES_ARG(v->name),
                            inventory_explain_fault(&c->catalog, &c->self, &ref->id, v->name, mem));
    if (!ulid_equal(&data.lineage, &ref->id) ||
        (i->spec->data != DATA_KIND_PERSISTENT && !slot_data_is_pinned(&c->catalog, p)))
        return NULL;
    return arena_printf(mem, "its data directory %s",
                        inventory_explain_fault(&c->catalog, &c->self, &ref->id,
                                                format_slot_name(i->spec->name, &i->slot, mem),
                                                mem));
}

bool data_faults_must_wait(struct context *c, struct turn *t, struct local_instance *i)
{
    struct arena mem = {0};
    struct inventory all = inventory_of(t->state, &c->self, &mem);
    bool waits = false;

    for (uint32_t k = 0; k < all.faults_n && !waits; k++) {
        const char *why = explain_wait(c, i, &all.faults[k], &mem);

        if (!why)
            continue;
        local_instance_set_reason(i, "%s", why);
        local_instance_publish(c, t, i);
        waits = true;
    }
    arena_deinit(&mem);
    return waits;
}
