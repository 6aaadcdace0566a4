/* `devices`, `gpus` and deploy.resources.reservations.devices. A request for GPUs becomes the Container Device
 * Interface (CDI) names that Docker uses for it. */
#include "formats/compose/translation.h"

#include <inttypes.h>
#include <string.h>

struct device_list {
    struct translation *t;
    struct device_spec items[CONTAINER_SPEC_DEVICES_MAX_ITEMS];
    uint32_t count;
    bool overflowed;
};

static void add_unique(struct device_list *l, struct device_spec device)
{
    for (uint32_t i = 0; i < l->count; i++) {
        if (wire_equal(&device_spec_struct, &l->items[i], &device))
            return;
    }
    if (l->count < CONTAINER_SPEC_DEVICES_MAX_ITEMS)
        l->items[l->count++] = device;
    else
        l->overflowed = true;
}

static void add_name(struct device_list *l, const char *name)
{
    add_unique(l, (struct device_spec){.host = bytes_str(name)});
}

static void add_device(struct device_list *l, const struct tree *item)
{
    const char *source = tree_text(item, "source"), *target = tree_text(item, "target");
    const char *access = tree_text(item, "permissions");

    if (*source == '/')
        add_unique(l,
                   (struct device_spec){bytes_str(source), bytes_str(target), bytes_str(access)});
    else if ((*target && strcmp(target, source) != 0) || (*access && strcmp(access, "rwm") != 0))
        translation_refuse(l->t, item, "devices",
                           "a CDI device has no target or permissions: its CDI file sets them");
    else
        add_name(l, source);
}

static bool has_capability(const struct tree *request, const char *name)
{
    const struct tree *item;

    TREE_EACH (item, tree_get(request, "capabilities")) {
        if (strcmp(item->text, name) == 0)
            return true;
    }
    return false;
}

/* Returns the CDI kind, VENDOR/CLASS, or NULL if the request does not determine one. */
static const char *cdi_kind_of(const struct tree *request, bool of_gpus)
{
    const char *driver = tree_text(request, "driver");
    bool nvidia = of_gpus || has_capability(request, "gpu") || has_capability(request, "compute") ||
                  has_capability(request, "utility");

    if (strcmp(driver, "amd") == 0)
        return "amd.com/gpu";
    return strcmp(driver, "nvidia") == 0 || (!*driver && nvidia) ? "nvidia.com/gpu" : NULL;
}

static void add_request(struct device_list *l, const struct tree *request, const char *key)
{
    const struct tree *ids = tree_get(request, "device_ids"), *id;
    const char *kind = cdi_kind_of(request, /* of_gpus= */ strcmp(key, "gpus") == 0);
    int64_t count = tree_int(request, "count", ids ? 0 : -1);
    struct arena *mem = l->t->mem;

    if (tree_count(tree_get(request, "options"))) {
        translation_refuse(l->t, request, key, "CDI devices take no driver options");
    } else if (count && tree_count(ids)) {
        translation_refuse(l->t, request, key, "give either count or device_ids");
    } else if (tree_is(request, "driver", "cdi") && tree_count(ids)) {
        TREE_EACH (id, ids)
            add_name(l, id->text);
    } else if (!kind) {
        translation_refuse(l->t, request, key,
                           "use the driver nvidia or amd, or cdi with CDI names as device_ids");
    } else if (count < 0) {
        add_name(l, arena_printf(mem, "%s=all", kind));
    } else {
        TREE_EACH (id, ids)
            add_name(l, arena_printf(mem, "%s=%s", kind, id->text));
        for (int64_t i = 0; i < count && !l->overflowed; i++)
            add_name(l, arena_printf(mem, "%s=%" PRId64, kind, i));
    }
}

void translate_devices(struct translation *t)
{
    static const char *const requests[] = {"gpus", "deploy.resources.reservations.devices"};
    struct device_list *l = arena_alloc(t->mem, sizeof(*l));
    const struct tree *item;

    l->t = t;
    TREE_EACH (item, tree_get(t->service, "devices"))
        add_device(l, item);
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++) {
        TREE_EACH (item, tree_find(t->service, requests[i]))
            add_request(l, item, requests[i]);
    }
    if (l->overflowed)
        compose_error(t->c, t->service->key_at, "%s: a service has at most %u devices",
                      t->service->key, (unsigned)CONTAINER_SPEC_DEVICES_MAX_ITEMS);
    t->spec->container.devices = l->items;
    t->spec->container.devices_n = l->count;
}
