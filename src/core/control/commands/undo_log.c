#include "core/control/commands/undo_log.h"

#include "core/control/commands/rename.h"
#include "core/control/placement/slot_data.h"
#include "lib/base/mem.h"

void undo_log_deinit(struct undo_log *a)
{
    mem_free(a->items);
    arena_deinit(&a->mem);
}

static struct property_change *find_entry(const struct undo_log *a,
                                          const struct property_change *key)
{
    for (uint32_t k = 0; k < a->count; k++) {
        if (a->items[k].property == key->property &&
            ulid_equal(&a->items[k].subject, &key->subject))
            return &a->items[k];
    }
    return NULL;
}

void undo_log_add(struct undo_log *a, const struct property_change *change)
{
    struct property_change *entry = find_entry(a, change);

    if ((!entry && a->count == COMMAND_ROW_CHANGES_MAX_ITEMS) ||
        a->spec_bytes + change->removed.len > UNDO_LOG_BYTES_MAX) {
        a->why_irreversible = "it made more changes than the command history records";
        return;
    }
    if (!entry) {
        a->items = mem_grow(a->items, a->count + 1, sizeof(*a->items));
        entry = &a->items[a->count++];
        *entry = *change;
        entry->from.text = arena_bytes(&a->mem, change->from.text);
    }
    entry->to = change->to;
    entry->to.text = arena_bytes(&a->mem, change->to.text);
    entry->removed = arena_bytes(&a->mem, change->removed);
    a->spec_bytes += change->removed.len;
}

uint32_t undo_log_count_of(const struct service *s)
{
    struct service_count current = s->has_count ? s->count : s->spec_count;

    return current.every_host ? UNDO_LOG_EVERY_HOST : current.count;
}

void undo_log_record_count(struct undo_log *a, const struct service *s, uint32_t count,
                           bool every_host)
{
    uint32_t to = every_host ? UNDO_LOG_EVERY_HOST : count;

    if (s && s->has_row && undo_log_count_of(s) != to)
        undo_log_add(a, &(struct property_change){.subject = s->id,
                                                  .property = PROPERTY_KIND_COUNT,
                                                  .from = {.number = undo_log_count_of(s)},
                                                  .to = {.number = to}});
}

static void record_desired_state(struct undo_log *a, const struct catalog *c,
                                 const struct service *s, enum desired desired)
{
    const struct service_spec *spec = target_spec(c, s);
    struct property_change change = {.subject = s->id,
                                     .property = PROPERTY_KIND_DESIRED,
                                     .from = {.number = s->row.desired},
                                     .to = {.number = desired}};
    struct buf encoded = {0};

    if (desired == DESIRED_REMOVED)
        change.from.text = s->row.name;
    if (desired == DESIRED_REMOVED && !spec) {
        a->why_irreversible = "it removed a service whose specification was unknown";
    } else if (desired == DESIRED_REMOVED && spec->data == DATA_KIND_PERSISTENT) {
        a->why_irreversible =
            "it removed a service with data, and its slots might not get that data back";
    } else if (desired == DESIRED_REMOVED) {
        /* Replace references to previous names: such a name is deleted with its service, which the same command may
         * remove. */
        struct service_spec saved = rename_update_references(c, spec, &a->mem);
        struct wire_error err;

        if (wire_check(&service_spec_struct, &saved, &err))
            saved = *spec;
        saved.name = s->row.name;
        saved.count = s->has_count ? s->count.count : spec->count;
        service_spec_encode(&encoded, &saved);
        change.removed = buf_bytes(&encoded);
    }
    undo_log_add(a, &change);
    buf_deinit(&encoded);
}

void undo_log_record_service(struct undo_log *a, const struct catalog *c, const struct ulid *id,
                             const struct service_row *row)
{
    const struct service *s = catalog_get(c, id);

    if (!s || !s->has_row) {
        undo_log_add(a, &(struct property_change){.subject = *id,
                                                  .property = PROPERTY_KIND_CREATED,
                                                  .to = {.id = row->spec}});
        return;
    }
    struct ulid applied = service_applied_version(s);

    if (!ulid_equal(&applied, &row->spec) && !ulid_equal(&s->row.spec, &row->spec))
        undo_log_add(a, &(struct property_change){.subject = *id,
                                                  .property = PROPERTY_KIND_VERSION,
                                                  .from = {.id = s->row.spec},
                                                  .to = {.id = row->spec}});
    if (!bytes_equal(s->row.name, row->name))
        undo_log_add(a, &(struct property_change){.subject = *id,
                                                  .property = PROPERTY_KIND_NAME,
                                                  .from = {.text = s->row.name},
                                                  .to = {.text = row->name}});
    if (s->row.desired != row->desired)
        record_desired_state(a, c, s, row->desired);
}
