#include "core/control/commands/altered.h"

#include "core/control/commands/rename.h"
#include "core/control/placement/hold.h"
#include "lib/base/mem.h"

void altered_deinit(struct altered *a)
{
    mem_free(a->items);
    arena_deinit(&a->mem);
}

static struct alteration *find(const struct altered *a, const struct alteration *like)
{
    for (uint32_t k = 0; k < a->count; k++) {
        if (a->items[k].aspect == like->aspect && ulid_equal(&a->items[k].of, &like->of))
            return &a->items[k];
    }
    return NULL;
}

void altered_add(struct altered *a, const struct alteration *one)
{
    struct alteration *held = find(a, one);

    if ((!held && a->count == COMMAND_ROW_ALTERED_MAX_ITEMS) ||
        a->bytes + one->removed.len > ALTERED_BYTES_MAX) {
        a->lasting = "it made more changes than the command history records";
        return;
    }
    if (!held) {
        a->items = mem_grow(a->items, a->count + 1, sizeof(*a->items));
        held = &a->items[a->count++];
        *held = *one;
        held->from.text = arena_bytes(&a->mem, one->from.text);
    }
    held->to = one->to;
    held->to.text = arena_bytes(&a->mem, one->to.text);
    held->removed = arena_bytes(&a->mem, one->removed);
    a->bytes += one->removed.len;
}

uint32_t altered_count_of(const struct service *s)
{
    struct service_count is = s->counted ? s->count : s->stated;

    return is.every_host ? ALTERED_EVERY_HOST : is.count;
}

void altered_count(struct altered *a, const struct service *s, uint32_t count, bool every_host)
{
    uint32_t to = every_host ? ALTERED_EVERY_HOST : count;

    if (s && s->known && altered_count_of(s) != to)
        altered_add(a, &(struct alteration){.of = s->id,
                                            .aspect = ASPECT_COUNT,
                                            .from = {.number = altered_count_of(s)},
                                            .to = {.number = to}});
}

static void note_desired(struct altered *a, const struct catalog *c, const struct service *s,
                         enum desired desired)
{
    const struct service_spec *spec = service_spec(c, s);
    struct alteration one = {.of = s->id,
                             .aspect = ASPECT_DESIRED,
                             .from = {.number = s->row.desired},
                             .to = {.number = desired}};
    struct buf whole = {0};

    if (desired == DESIRED_REMOVED)
        one.from.text = s->row.name;
    if (desired == DESIRED_REMOVED && !spec) {
        a->lasting = "it removed a service whose specification was unknown";
    } else if (desired == DESIRED_REMOVED && spec->data == DATA_KIND_STATE) {
        a->lasting = "it removed a service with data, and its slots might not get that data back";
    } else if (desired == DESIRED_REMOVED) {
        /* Replace references to previous names: such a name is deleted with its service, which the same command may
         * remove. */
        struct service_spec kept = rename_reworded(c, spec, &a->mem);
        struct wire_error err;

        if (wire_check(&service_spec_struct, &kept, &err))
            kept = *spec;
        kept.name = s->row.name;
        kept.count = s->counted ? s->count.count : spec->count;
        service_spec_encode(&whole, &kept);
        one.removed = buf_bytes(&whole);
    }
    altered_add(a, &one);
    buf_deinit(&whole);
}

void altered_service(struct altered *a, const struct catalog *c, const struct ulid *id,
                     const struct service_row *row)
{
    const struct service *s = catalog_get(c, id);

    if (!s || !s->known) {
        altered_add(
            a, &(struct alteration){.of = *id, .aspect = ASPECT_CREATED, .to = {.id = row->spec}});
        return;
    }
    struct ulid applied = service_applied(s);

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
        note_desired(a, c, s, row->desired);
}
