#include "core/control/host/data_dirs.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/common/context.h"
#include "core/control/placement/slot_data.h"
#include "core/state/journal.h"
#include "core/wire/mount_traits.h"
#include "core/wire/text.h"

#include <string.h>

#define DATA_TABLE_LEVEL 2 /* the first members_feature_level() level that has table data */
#define PUBLISH_RETRY    (1 * KITH_MIN) /* while some members lack that table */

/* The host's id followed by the lineage, 16 bytes each. */
struct data_row_key {
    uint8_t b[32];
};

static struct data_row_key make_row_key(const struct context *c, const struct ulid *data)
{
    struct data_row_key key;

    memcpy(key.b, c->self.b, 16);
    memcpy(key.b + 16, data->b, 16);
    return key;
}

bool data_dirs_read(const struct context *c, const struct turn *t, const struct ulid *data,
                    struct data_row *ret, struct arena *mem)
{
    struct data_row_key key = make_row_key(c, data);
    const struct row *row = state_get(t->state, TABLE_ID_DATA, bytes_of(key.b, sizeof(key.b)));
    struct wire_error err;

    return row && data_row_decode(ret, arena_bytes(mem, row->value), mem, &err) == 0;
}

bool data_dirs_has_remote_copy(const struct context *c, const struct turn *t,
                               const struct ulid *data)
{
    const struct members *all = c->catalog.members;
    struct data_row_key key = make_row_key(c, data);

    for (const struct member *m = members_first(all); m; m = members_next(all, m)) {
        memcpy(key.b, m->id.b, sizeof(m->id.b));
        if (!m->forgotten && !ulid_equal(&m->id, &c->self) &&
            state_get(t->state, TABLE_ID_DATA, bytes_of(key.b, sizeof(key.b))))
            return true;
    }
    return false;
}

static void write_row(struct context *c, struct turn *t, const struct ulid *data,
                      const struct data_row *row)
{
    struct data_row_key key = make_row_key(c, data);
    struct buf value = {0};

    data_row_encode(&value, row);
    (void)context_put(c, t, TABLE_ID_DATA, bytes_of(key.b, sizeof(key.b)), buf_bytes(&value),
                      /* major= */ 0);
    buf_deinit(&value);
}

/* The fields of *run: `has_lineage`, the data has a lineage; `require_lineage`, no other data is acceptable;
 * `lineage_created`, the data must already be here; `start_empty`, start empty, with `lineage` as the new one. */
void data_dirs_prepare_start(const struct context *c, const struct local_instance *i,
                             struct effect_start *run)
{
    const struct placement *p = local_own_placement(c, i);

    run->require_lineage =
        i->spec->data == DATA_KIND_PERSISTENT || slot_data_is_pinned(&c->catalog, p);
    run->has_lineage = run->require_lineage || slot_data_is_tracked(i->spec);
    const struct volume *volume = slot_data_find_volume(&c->catalog, p);

    if (volume) {
        run->has_lineage = run->require_lineage = run->lineage_created = true;
        run->lineage = volume->id;
    }
    if (!p || !run->has_lineage || volume)
        return;
    /* After a long partition an older placement can win, for an instance whose data was created here. If other data
     * has replaced it meanwhile, a cache continues with that newer data. */
    run->lineage_created =
        ulid_equal(&p->row.lineage, &i->id) && ulid_equal(&p->row.data_node, &c->self);
    if (!run->lineage_created || run->require_lineage)
        run->lineage = p->row.lineage;
    /* A placement names only the lineage that existed when it was written. */
    if (run->require_lineage && !ulid_is_zero(&i->data_lineage) &&
        (ulid_is_zero(&run->lineage) || ulid_equal(&run->lineage, &i->data_lineage))) {
        run->lineage = i->data_lineage;
        run->lineage_created = true;
    }
    run->start_empty = p->row.restart_started_ms && ulid_is_zero(&p->row.data_node) &&
                       !run->require_lineage && !ulid_is_zero(&run->lineage) &&
                       !ulid_equal(&run->lineage, &i->id);
}

static struct bytes slot_text(const struct slot *slot, struct arena *mem)
{
    struct buf text = {0};

    slot_print(&text, slot);
    struct bytes ret = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

bool data_dirs_find(const struct context *c, const struct turn *t, struct bytes service,
                    const struct slot *slot, struct ulid *ret)
{
    struct bytes self = ulid_bytes(&c->self);
    struct arena mem = {0};
    struct bytes name = slot_text(slot, &mem);
    bool found = false;

    for (const struct row *row = state_first(t->state, TABLE_ID_DATA, self); row && !found;
         row = state_next(t->state, row, self)) {
        struct data_row data;
        struct wire_error err;

        found = row->key.len == sizeof(struct data_row_key) &&
                data_row_decode(&data, row->value, &mem, &err) == 0 && !data.retained &&
                !data.incoming && bytes_equal(data.service, service) &&
                bytes_equal(data.slot, name);
        if (found)
            memcpy(ret->b, row->key.data + self.len, sizeof(ret->b));
    }
    arena_deinit(&mem);
    return found;
}

bool data_dirs_are_checked(const struct context *c)
{
    return members_feature_level(c->catalog.members) >= FEATURE_DURABILITY;
}

static void remove_data_dir(struct turn *t, const struct ulid *data, const struct data_row *row,
                            bool checked)
{
    effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                         .move_data = {.pass = DATA_PASS_REMOVE,
                                                       .service = row->service,
                                                       .slot = row->slot,
                                                       .checked = checked,
                                                       .lineage = *data}});
}

void data_dirs_delete_row(struct context *c, struct turn *t, const struct ulid *data)
{
    struct data_row_key key = make_row_key(c, data);

    (void)context_delete(c, t, TABLE_ID_DATA, bytes_of(key.b, sizeof(key.b)), /* major= */ 0);
}

/* ---- retained data ---- */

/* Only the last directory of a cache is useful, and older ones would fill the disk. */
static void drop_older_caches(struct context *c, struct turn *t, const struct data_row *last)
{
    struct bytes self = ulid_bytes(&c->self);
    struct ulid older[16];
    uint32_t count = 0;

    for (const struct row *row = state_first(t->state, TABLE_ID_DATA, self); row && count < 16;
         row = state_next(t->state, row, self)) {
        struct data_row other;
        struct arena mem = {0};
        struct wire_error err;

        if (row->key.len == 32 && data_row_decode(&other, row->value, &mem, &err) == 0 &&
            other.retained && other.superseded_ms < last->superseded_ms &&
            bytes_equal(other.service, last->service) && bytes_equal(other.slot, last->slot))
            memcpy(older[count++].b, row->key.data + 16, 16);
        arena_deinit(&mem);
    }
    for (uint32_t k = 0; k < count; k++) {
        remove_data_dir(t, &older[k], last, /* checked= */ false);
        data_dirs_delete_row(c, t, &older[k]);
    }
}

void data_dirs_retain(struct local_instances *locals, struct context *c, struct turn *t,
                      const struct service_spec *spec, const struct slot *slot,
                      const struct ulid *data)
{
    struct arena mem = {0};
    struct data_row row = {0};

    if (data_dirs_read(c, t, data, &row, &mem) && row.retained) {
        arena_deinit(&mem);
        return;
    }
    row = (struct data_row){.service = spec_data_dir(spec),
                            .slot = slot_text(slot, &mem),
                            .retained = true,
                            .superseded_ms = t->wall_us / KITH_MS};
    journal_add(t->journal, t->wall_us / KITH_MS, "data-aside", row.service,
                "slot " BYTES_FMT " continues without %s, which " BYTES_FMT " retains",
                BYTES_ARG(row.slot), ulid_text(data).s,
                BYTES_ARG(node_name(&c->catalog, &c->self)));
    effect_log(t->out, LOG_INFO_,
               BYTES_FMT "/" BYTES_FMT " continues without the data %s, which is retained",
               BYTES_ARG(row.service), BYTES_ARG(row.slot), ulid_text(data).s);
    if (members_feature_level(c->catalog.members) >= DATA_TABLE_LEVEL) {
        write_row(c, t, data, &row);
        if (spec->data == DATA_KIND_CACHE &&
            (spec->disposable_files || !mount_has_writable_file(spec)))
            drop_older_caches(c, t, &row);
        if (slot_data_is_dropped(t->state,
                                 data)) /* dropped while this host still considered it in use */
            data_dirs_drop(locals, c, t, data);
    }
    arena_deinit(&mem);
}

void data_dirs_on_started(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i, const struct event_started *e)
{
    if (!e->pid && ulid_is_zero(&e->lineage))
        return; /* it has failed before its data were examined */
    if (!ulid_equal(&i->data_lineage, &e->lineage))
        i->publish_data_us = 0;
    i->data_lineage = e->lineage;
    if (!ulid_is_zero(&e->retained_lineage))
        data_dirs_retain(locals, c, t, i->spec, &i->slot, &e->retained_lineage);
}

/* ---- publishing ---- */

/* Whether the slot's placement moved on to other data while this host was down or partitioned. */
static bool is_data_superseded(const struct context *c, const struct local_instance *i)
{
    const struct placement *p = local_slot_placement(c, i);
    struct data_location location = slot_data_locate(&c->catalog, p);
    /* A slot that continues with unmodified shipped files has no lineage. */
    bool is_known = !ulid_is_zero(&location.lineage) ||
                    (!slot_data_is_tracked(i->spec) && mount_has_writable_file(i->spec));

    /* After a fault, `kith instance move --empty` may start the new data on the same host. */
    bool has_left = !ulid_equal(&location.node, &c->self) ||
                    (p && ulid_equal(&p->row.previous_lineage, &i->data_lineage));

    return i->phase == PHASE_IDLE && !local_own_placement(c, i) && !ulid_is_zero(&location.node) &&
           has_left && is_known && !ulid_equal(&location.lineage, &i->data_lineage);
}

/* Whether the slot has moved to another host with a copy of this data, and is healthy there. */
static bool is_data_migrated(const struct context *c, const struct local_instance *i)
{
    const struct placement *p = local_slot_placement(c, i);
    const struct instance *successor = p ? catalog_placed_instance(&c->catalog, p) : NULL;
    struct data_location location = slot_data_locate(&c->catalog, p);

    return i->phase == PHASE_IDLE && !local_own_placement(c, i) && successor &&
           !ulid_equal(&location.node, &c->self) &&
           ulid_equal(&location.lineage, &i->data_lineage) &&
           instance_is_healthy(&c->catalog, successor);
}

static void drop_migrated_data(struct context *c, struct turn *t, struct local_instance *i)
{
    struct arena mem = {0};
    struct data_row row = {.service = spec_data_dir(i->spec), .slot = slot_text(&i->slot, &mem)};
    struct data_row stored;

    /* If the slot is moving back, its directory may have the latest data already (slot_migration.h). */
    if (!data_dirs_read(c, t, &i->data_lineage, &stored, &mem) || !stored.incoming) {
        remove_data_dir(t, &i->data_lineage, &row, data_dirs_are_checked(c));
        data_dirs_delete_row(c, t, &i->data_lineage);
    }
    i->data_lineage = (struct ulid){0};
    i->publish_data_us = KITH_NEVER;
    arena_deinit(&mem);
}

void data_dirs_tick(struct local_instances *locals, struct context *c, struct turn *t,
                    struct local_instance *i, kith_time *at_us)
{
    struct arena mem = {0};

    if (ulid_is_zero(&i->data_lineage) || !i->spec)
        return;
    const struct volume *volume = volumes_get(&c->catalog.volumes, &i->data_lineage);

    /* For a volume, storage/directory_volumes.h writes the row and deletes leftover data. */
    if (volume) {
        if (i->phase == PHASE_IDLE && !ulid_equal(&volume->home, &c->self))
            i->data_lineage = (struct ulid){0};
        return;
    }
    if (is_data_migrated(c, i) && !data_dirs_are_used(locals, &i->service, &i->slot)) {
        drop_migrated_data(c, t, i);
    } else if (is_data_superseded(c, i)) {
        data_dirs_retain(locals, c, t, i->spec, &i->slot, &i->data_lineage);
        i->data_lineage = (struct ulid){0};
        i->publish_data_us = KITH_NEVER;
    } else if (t->now_us >= i->publish_data_us &&
               members_feature_level(c->catalog.members) >= DATA_TABLE_LEVEL) {
        struct data_row last = {0};

        (void)data_dirs_read(c, t, &i->data_lineage, &last, &mem);
        write_row(c, t, &i->data_lineage,
                  &(struct data_row){.service = spec_data_dir(i->spec),
                                     .slot = slot_text(&i->slot, &mem),
                                     .arrived_ms =
                                         last.incoming ? t->wall_us / KITH_MS : last.arrived_ms});
        i->publish_data_us = KITH_NEVER;
    } else if (t->now_us >= i->publish_data_us) {
        i->publish_data_us = t->now_us + PUBLISH_RETRY;
    }
    *at_us = kith_time_min(*at_us, i->publish_data_us);
    arena_deinit(&mem);
}

void data_dirs_report_transfer(struct context *c, struct turn *t, struct bytes service,
                               const struct slot *slot, const struct ulid *data, struct bytes note)
{
    struct arena mem = {0};
    struct data_row row = {.service = service, .incoming = true};

    row.slot = slot_text(slot, &mem);
    row.note = wire_text_sanitize(&mem, note, DATA_ROW_NOTE_MAX);
    write_row(c, t, data, &row);
    arena_deinit(&mem);
}

void data_dirs_finish_transfer(struct context *c, struct turn *t, struct bytes service,
                               const struct slot *slot, const struct ulid *data)
{
    struct arena mem = {0};

    write_row(c, t, data,
              &(struct data_row){.service = service,
                                 .slot = slot_text(slot, &mem),
                                 .arrived_ms = t->wall_us / KITH_MS});
    arena_deinit(&mem);
}

void data_dirs_cancel_transfer(struct context *c, struct turn *t, const struct ulid *data)
{
    struct arena mem = {0};
    struct data_row row;

    if (data_dirs_read(c, t, data, &row, &mem) && row.incoming) {
        effects_add(t->out, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                             .move_data = {.pass = DATA_PASS_GIVE_UP,
                                                           .service = row.service,
                                                           .slot = row.slot,
                                                           .lineage = *data}});
        remove_data_dir(t, data, &row, data_dirs_are_checked(c));
        data_dirs_delete_row(c, t, data);
    }
    arena_deinit(&mem);
}

uint32_t data_dirs_list_incoming(const struct context *c, const struct turn *t, struct ulid **ret,
                                 struct arena *mem)
{
    struct bytes self = ulid_bytes(&c->self);
    uint32_t count = 0, capacity = 0;

    for (const struct row *row = state_first(t->state, TABLE_ID_DATA, self); row;
         row = state_next(t->state, row, self))
        capacity++;
    *ret = arena_array(mem, capacity, sizeof(**ret));
    for (const struct row *row = state_first(t->state, TABLE_ID_DATA, self); row;
         row = state_next(t->state, row, self)) {
        struct data_row data;
        struct wire_error err;

        if (row->key.len == 32 && data_row_decode(&data, row->value, mem, &err) == 0 &&
            data.incoming)
            memcpy((*ret)[count++].b, row->key.data + 16, 16);
    }
    return count;
}

/* ---- dropped data ---- */

static bool is_data_in_use(const struct local_instances *locals, const struct context *c,
                           const struct ulid *data)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (ulid_equal(&i->data_lineage, data) &&
            (i->phase != PHASE_IDLE || local_own_placement(c, i)))
            return true;
    }
    return false;
}

void data_dirs_drop(struct local_instances *locals, struct context *c, struct turn *t,
                    const struct ulid *data)
{
    struct arena mem = {0};
    struct data_row row;

    if (data_dirs_read(c, t, data, &row, &mem) && !is_data_in_use(locals, c, data) &&
        !volumes_get(&c->catalog.volumes, data) &&
        inventory_find_fault(t->state, &c->self, &c->self) == DATA_FAULT_NONE) {
        remove_data_dir(t, data, &row, /* checked= */ false);
        data_dirs_delete_row(c, t, data);
        effect_log(t->out, LOG_INFO_, "the data %s of " BYTES_FMT "/" BYTES_FMT " is removed",
                   ulid_text(data).s, BYTES_ARG(row.service), BYTES_ARG(row.slot));
    }
    arena_deinit(&mem);
}

void data_dirs_on_disk_returned(struct local_instances *locals, struct context *c, struct turn *t)
{
    struct bytes self = ulid_bytes(&c->self);
    struct buf all = {0};
    struct ulid data;

    for (const struct row *row = state_first(t->state, TABLE_ID_DATA, self); row;
         row = state_next(t->state, row, self))
        buf_append(&all, row->key.data + self.len, sizeof(data.b));
    for (size_t at = 0; at < all.len; at += sizeof(data.b)) {
        memcpy(data.b, all.data + at, sizeof(data.b));
        if (slot_data_is_dropped(t->state, &data))
            data_dirs_drop(locals, c, t, &data);
    }
    buf_deinit(&all);
}

void data_dirs_retire(struct local_instances *locals, struct context *c, struct turn *t,
                      const struct local_instance *i)
{
    if (!ulid_is_zero(&i->data_lineage) && slot_data_is_dropped(t->state, &i->data_lineage))
        data_dirs_drop(locals, c, t, &i->data_lineage);
}

bool data_dirs_are_used(const struct local_instances *locals, const struct ulid *service,
                        const struct slot *slot)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase != PHASE_IDLE && ulid_equal(&i->service, service) &&
            slot_compare(&i->slot, slot) == 0)
            return true;
    }
    return false;
}

bool data_dirs_are_shared(const struct local_instance *other, const struct local_instance *i)
{
    return ulid_equal(&other->service, &i->service) ||
           (other->phase == PHASE_ENDING && other->spec && i->spec &&
            slot_data_is_tracked(i->spec) &&
            bytes_equal(spec_data_dir(other->spec), spec_data_dir(i->spec)));
}
