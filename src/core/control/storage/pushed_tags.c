#include "core/control/storage/pushed_tags.h"

#include "core/control/stacks/stack_rows.h"
#include "core/wire/text.h"

#include <string.h>

static const uint8_t kind[] = {STACK_PUSHED_TAG};

#define TAGS_FOREACH(row, state, prefix)                                                           \
    for (const struct row *row = state_first(state, TABLE_ID_STACK, prefix); row;                  \
         row = state_next(state, row, prefix))

static bool read_tag(const struct state *state, struct bytes reference, struct image_metadata *ret,
                     struct arena *mem)
{
    struct stack_row row;

    if (!reference.len || !stack_row_get(state, STACK_PUSHED_TAG, reference, &row, mem) ||
        !row.images_n)
        return false;
    *ret = row.images[0];
    return true;
}

bool pushed_tags_find(const struct state *state, struct image_owner owner, struct bytes name,
                      struct image_metadata *ret, struct arena *mem)
{
    struct image_owner cluster = {.kind = IMAGE_OWNER_CLUSTER};
    bool found = read_tag(state, image_reference_for_push(owner, name, mem), ret, mem) ||
                 read_tag(state, image_reference_for_push(cluster, name, mem), ret, mem);

    if (!found)
        *ret = (struct image_metadata){0};
    ret->reference = name;
    return found;
}

void pushed_tags_pin(const struct state *state, struct service_spec *spec, struct arena *mem)
{
    struct container_spec *container = &spec->container;
    struct image_metadata image;

    if (!container->image.len || container->digest.len ||
        !pushed_tags_find(state, image_reference_owner_for(spec->stack.name, spec->name),
                          container->image, &image, mem))
        return;
    container->image = image.pushed;
    container->digest = image.digest;
    image_reference_set_platforms(container, image.platforms, image.platforms_n, mem);
}

struct bytes pushed_tags_pinned_ref(const struct image_metadata *image, struct arena *mem)
{
    return image_reference_of(
        &(struct container_spec){.image = image->pushed, .digest = image->digest}, mem);
}

/* Returns an empty reference if the row is malformed. */
static struct bytes read_pinned_ref(const struct row *row, struct arena *mem)
{
    struct stack_row tag;
    struct wire_error err;

    return stack_row_decode(&tag, row->value, mem, &err) == 0 && tag.images_n
               ? pushed_tags_pinned_ref(tag.images, mem)
               : (struct bytes){0};
}

static struct bytes key_prefix(struct bytes reference, size_t len, struct arena *mem)
{
    return bytes_str(
        arena_printf(mem, "%c%.*s", STACK_PUSHED_TAG, (int)len, (const char *)reference.data));
}

/* Returns pushed:OWNER/NAME: for a reference without a digest. */
static struct bytes strip_tag(struct bytes reference)
{
    while (reference.len && reference.data[reference.len - 1] != ':')
        reference.len--;
    return reference;
}

struct bytes pushed_tags_find_previous(const struct state *state, struct bytes reference,
                                       struct arena *mem)
{
    struct image_metadata image;
    struct bytes ret = {0};
    uint64_t newest = 0;

    if (read_tag(state, reference, &image, mem))
        return pushed_tags_pinned_ref(&image, mem);
    struct bytes prefix = key_prefix(reference, strip_tag(reference).len, mem);

    TAGS_FOREACH(row, state, prefix)
    {
        if (row->version.minor < newest)
            continue;
        newest = row->version.minor;
        ret = read_pinned_ref(row, mem);
    }
    return ret;
}

bool pushed_tags_can_put(const struct state *state, struct bytes reference)
{
    struct arena mem = {0};
    struct image_metadata image;
    struct bytes name = image_reference_owner(reference).name;
    const uint8_t *slash =
        name.len ? name.data + name.len : memchr(reference.data, '/', reference.len);
    struct bytes prefix =
        key_prefix(reference, slash ? (size_t)(slash + 1 - reference.data) : 0, &mem);
    uint32_t count = 0;

    TAGS_FOREACH(row, state, prefix)
    {
        count++;
    }
    bool ret = count < PUSHED_TAGS_MAX || read_tag(state, reference, &image, &mem);

    arena_deinit(&mem);
    return ret;
}

bool pushed_tags_exist(const struct state *state)
{
    return state_first(state, TABLE_ID_STACK, bytes_of(kind, sizeof(kind))) != NULL;
}

bool pushed_tags_is_row(const struct row *row)
{
    return row->table == TABLE_ID_STACK && bytes_starts(row->key, bytes_of(kind, sizeof(kind)));
}

void pushed_tags_put(struct context *c, struct turn *t, const struct image_metadata *image)
{
    struct stack_row row = {
        .name = wire_text_clip(image_reference_owner(image->pushed).name, STACK_ROW_NAME_MAX),
        .deployed_ms = t->wall_us / KITH_MS,
        .images = image,
        .images_n = 1};

    stack_row_put(c, t, STACK_PUSHED_TAG, image->pushed, &row);
}

bool pushed_tags_delete(struct context *c, struct turn *t, struct bytes reference)
{
    struct arena mem = {0};
    struct image_metadata image;
    bool found = read_tag(t->state, reference, &image, &mem);

    stack_row_delete(c, t, STACK_PUSHED_TAG, reference);
    arena_deinit(&mem);
    return found;
}

/* The list is in key order, so the tags of one name are adjacent. */
static void mark_newest(struct pushed_tag_list list)
{
    struct pushed_tag *newest = NULL;

    for (struct pushed_tag *tag = list.items; tag < list.items + list.count; tag++) {
        if (newest && bytes_equal(strip_tag(image_reference_name(newest->image)),
                                  strip_tag(image_reference_name(tag->image)))) {
            if (tag->pushed_hlc < newest->pushed_hlc)
                continue;
            newest->is_newest = false;
        }
        newest = tag;
        tag->is_newest = true;
    }
}

struct pushed_tag_list pushed_tags_list(const struct state *state, struct arena *mem)
{
    struct bytes prefix = bytes_of(kind, sizeof(kind));
    size_t capacity = 1;

    TAGS_FOREACH(row, state, prefix)
    {
        capacity++;
    }
    struct pushed_tag_list list = {.items = arena_array(mem, capacity, sizeof(*list.items))};

    TAGS_FOREACH(row, state, prefix)
    {
        struct pushed_tag tag = {.image = read_pinned_ref(row, mem),
                                 .pushed_hlc = row->version.minor};

        if (tag.image.len)
            list.items[list.count++] = tag;
    }
    mark_newest(list);
    return list;
}
