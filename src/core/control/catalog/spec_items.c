#include "core/control/catalog/spec_items.h"

#include "core/control/catalog/spec_cache.h"
#include "core/control/catalog/spec_fields.h"
#include "core/wire/image_reference.h"
#include "lib/base/name_syntax.h"

#include <assert.h>

#define ITEM_FIELDS   (SPEC_NAMES(SECRET) | SPEC_NAMES(BLOB) | SPEC_NAMES(RESOURCE))
#define DERIVED_ITEMS 2u /* the image and the slots' data, whose ids depend on several fields */

/* Returns false if the value names something inside another item: a file of the sealed bundle, or a directory of the
 * slot's data. */
static bool classify_value(struct spec_item *item, const struct spec_value *value)
{
    const struct wire_rule *rule = &value->field->rule;

    if (rule->names == WIRE_NAMES_SECRET) {
        item->kind = spec_value_is(value, "sealed_bundle.key")      ? SPEC_ITEM_KEY
                     : spec_value_is(value, "container_spec.login") ? SPEC_ITEM_LOGIN
                                                                    : SPEC_ITEM_SECRET;
        item->external = item->kind != SPEC_ITEM_KEY;
        return !bytes_starts(item->id, bytes_str(SEALED_FILE_PREFIX));
    }
    if (rule->names == WIRE_NAMES_BLOB) {
        item->kind = spec_value_is(value, "mount_spec.seed") ? SPEC_ITEM_SEED : SPEC_ITEM_FILES;
        return true;
    }
    if (item->mount) {
        item->kind = SPEC_ITEM_VOLUME;
        item->external = item->mount->must_exist;
        return item->mount->kind == MOUNT_KIND_VOLUME;
    }
    assert(value->owner && spec_value_is(value, "network_use.name"));
    item->kind = SPEC_ITEM_NETWORK;
    item->external = ((const struct network_use *)value->owner)->external;
    return true;
}

static bool count_value(void *arg, const struct spec_value *value)
{
    (void)value;
    ++*(size_t *)arg;
    return true;
}

static bool add_value(void *arg, const struct spec_value *value)
{
    struct spec_items *list = arg;
    bool in_mount = bytes_starts(bytes_str(value->field->path), bytes_str("mount_spec."));
    struct spec_item item = {.id = *value->text, .mount = in_mount ? value->owner : NULL};

    if (classify_value(&item, value))
        list->items[list->count++] = item;
    return true;
}

struct spec_items spec_items_list(const struct service_spec *spec, struct arena *mem)
{
    size_t capacity = DERIVED_ITEMS;

    (void)spec_walk_names(spec, ITEM_FIELDS, count_value, &capacity);
    struct spec_items list = {.items = arena_array(mem, capacity, sizeof(*list.items))};

    if (spec->container.image.len)
        list.items[list.count++] =
            (struct spec_item){.kind = SPEC_ITEM_IMAGE,
                               .id = image_reference_of(&spec->container, mem),
                               .external = !image_reference_is_pushed(spec->container.image)};
    if (spec->data == DATA_KIND_PERSISTENT)
        list.items[list.count++] =
            (struct spec_item){.kind = SPEC_ITEM_SLOT_DATA, .id = spec_data_dir(spec)};
    (void)spec_walk_names(spec, ITEM_FIELDS, add_value, &list);
    return list;
}

bool spec_items_contain(const struct service_spec *spec, enum spec_item_kind kind, struct bytes id)
{
    struct arena mem = {0};
    struct spec_items list = spec_items_list(spec, &mem);
    bool found = false;

    for (uint32_t k = 0; k < list.count && !found; k++)
        found = list.items[k].kind == kind && bytes_equal(list.items[k].id, id);
    arena_deinit(&mem);
    return found;
}
