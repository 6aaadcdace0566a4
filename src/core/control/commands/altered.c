#include "core/control/commands/altered.h"

#include "core/control/commands/rename.h"
#include "core/control/placement/hold.h"
#include "lib/base/mem.h"

void altered_deinit(struct altered *a)
{
    mem_free(a->items);
    arena_deinit(&a->mem);
}

static struct alteration *find_alteration(const struct altered *a, const struct alteration *like)
{
    for (uint32_t k = 0; k < a->count; k++) {
        if (a->items[k].aspect == like->aspect && ulid_equal(&a->items[k].of, &like->of))
            return &a->items[k];
    }
    return NULL;
}

void altered_add(struct altered *a, const struct alteration *change)
{
    struct alteration *entry = find_alteration(a, change);

    if ((!entry && a->count == COMMAND_ROW_ALTERED_MAX_ITEMS) ||
        a->bytes + change->removed.len > ALTERED_BYTES_MAX) {
        a->irreversible = "it made more changes than the command history records";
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
    a->bytes += change->removed.len;
}

uint32_t altered_count_of(const struct service *s)
{
    struct service_count current = s->has_count ? s->count : s->spec_count;

    return current.every_host ? ALTERED_EVERY_HOST : current.count;
}

void altered_record_count(struct altered *a, const struct service *s, uint32_t count,
                          bool every_host)
{
    uint32_t to = every_host ? ALTERED_EVERY_HOST : count;

    if (s && s->known && altered_count_of(s) != to)
        altered_add(a, &(struct alteration){.of = s->id,
                                            .aspect = ASPECT_COUNT,
                                            .from = {.number = altered_count_of(s)},
                                            .to = {.number = to}});
}

static void record_desired(struct altered *a, const struct catalog *c, const struct service *s,
                           enum desired desired)
{
    const struct service_spec *spec = service_spec(c, s);
    struct alteration change = {.of = s->id,
                                .aspect = ASPECT_DESIRED,
                                .from = {.number = s->row.desired},
                                .to = {.number = desired}};
    struct buf encoded = {0};

    if (desired == DESIRED_REMOVED)
        change.from.text = s->row.name;
    if (desired == DESIRED_REMOVED && !spec) {
        a->irreversible = "it removed a service whose specification was unknown";
    } else if (desired == DESIRED_REMOVED && spec->data == DATA_KIND_STATE) {
        a->irreversible =
            "it removed a service with data, and its slots might not get that data back";
    } else if (desired == DESIRED_REMOVED) {
        /* Replace references to previous names: such a name is deleted with its service, which the same command may
         * remove. */
        struct service_spec kept = rename_update_references(c, spec, &a->mem);
        struct wire_error err;

        if (wire_check(&service_spec_struct, &kept, &err))
            kept = *spec;
        kept.name = s->row.name;
        kept.count = s->has_count ? s->count.count : spec->count;
        service_spec_encode(&encoded, &kept);
        change.removed = buf_bytes(&encoded);
    }
    altered_add(a, &change);
    buf_deinit(&encoded);
}

void altered_record_service(struct altered *a, const struct catalog *c, const struct ulid *id,
                            const struct service_row *row)
{
    const struct service *s = catalog_get(c, id);

    if (!s || !s->known) {
        altered_add(
            a, &(struct alteration){.of = *id, .aspect = ASPECT_CREATED, .to = {.id = row->spec}});
        return;
    }
    struct ulid applied = service_applied_version(s);

    if (!ulid_equal(&applied, &row->spec) && !ulid_equal(&s->row.spec, &row->spec))
        altered_add(a, &(struct alteration){.of = *id,
                                            .aspect = ASPECT_VERSION,
                                            .from = {.id = s->row.spec},
                                            .to = {.id = row->spec}});
    if (!bytes_equal(s->row.name, row->name))
        altered_add(a, &(struct alteration){.of = *id,
                                            .aspect = ASPECT_NAME,
                                            .from = {.text = s->row.name},
                                            .to = {.text = row->name}});
    if (s->row.desired != row->desired)
        record_desired(a, c, s, row->desired);
}
