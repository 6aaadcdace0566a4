#include "core/control/commands/overcommit.h"

#include "core/control/commands/resize.h"
#include "core/control/placement/ranking.h"

struct resizing {
    const struct service *service; /* NULL if no request of an active service changes */
    struct resources before, after;
};

static struct resizing find_resizing(const struct catalog *c, const struct service_spec *spec)
{
    const struct service *s = catalog_find_current(c, spec->name);
    const struct service_spec *current = s && service_is_active(c, s) ? target_spec(c, s) : NULL;

    if (!current)
        return (struct resizing){0};
    struct resources before = current->resources, after = resize_inherit(current, spec).resources;
    bool is_same = before.cpu_millis == after.cpu_millis &&
                   before.memory_bytes == after.memory_bytes &&
                   before.disk_bytes == after.disk_bytes;

    return (struct resizing){is_same ? NULL : s, before, after};
}

/* The differences wrap around for a lowered request. */
static void reserve_difference(struct ranking *ranking, const struct catalog *c,
                               const struct resizing *r)
{
    ranking_select_service(ranking, c, r->service);
    for (size_t k = 0; k < ranking->count; k++) {
        struct ranked_host *h = &ranking->hosts[k];

        h->used.cpu_millis += h->service_count * (r->after.cpu_millis - r->before.cpu_millis);
        h->used.memory_bytes += h->service_count * (r->after.memory_bytes - r->before.memory_bytes);
        h->used.disk_bytes += h->service_count * (r->after.disk_bytes - r->before.disk_bytes);
    }
}

static bool exceeds_limit(uint64_t used, uint64_t limit)
{
    return limit && used > limit;
}

static const char *find_exceeded_resource(const struct ranked_host *h, const struct resizing *r)
{
    if (r->after.memory_bytes > r->before.memory_bytes &&
        exceeds_limit(h->used.memory_bytes, h->allocatable.memory_bytes))
        return "memory";
    if (r->after.cpu_millis > r->before.cpu_millis &&
        exceeds_limit(h->used.cpu_millis, h->allocatable.cpu_millis))
        return "CPUs";
    if (r->after.disk_bytes > r->before.disk_bytes &&
        exceeds_limit(h->used.disk_bytes, h->allocatable.disk_bytes))
        return "disk";
    return NULL;
}

static const char *describe_overcommit(struct ranking *ranking, const struct catalog *c,
                                       const struct resizing *r)
{
    ranking_select_service(ranking, c, r->service);
    for (size_t k = 0; k < ranking->count; k++) {
        const struct ranked_host *h = &ranking->hosts[k];
        const char *resource = h->service_count ? find_exceeded_resource(h, r) : NULL;

        if (resource)
            return arena_printf(ranking->mem, "overcommits the %s of " BYTES_FMT, resource,
                                BYTES_ARG(node_name(c, &h->node)));
    }
    return NULL;
}

const char **overcommit_predict(const struct catalog *c, const struct apply *request,
                                struct arena *mem)
{
    struct resizing *all = arena_array(mem, request->specs_n, sizeof(*all));
    const char **phrases = arena_array(mem, request->specs_n, sizeof(*phrases));
    struct ranking ranking = {.mem = mem};

    for (uint32_t k = 0; k < request->specs_n; k++) {
        all[k] = find_resizing(c, &request->specs[k]);
        if (all[k].service)
            reserve_difference(&ranking, c, &all[k]);
    }
    for (uint32_t k = 0; k < request->specs_n; k++)
        phrases[k] = all[k].service ? describe_overcommit(&ranking, c, &all[k]) : NULL;
    return phrases;
}
