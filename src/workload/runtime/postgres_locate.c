#include "workload/runtime/postgres_locate.h"

#include "core/wire/mount_traits.h"
#include "workload/runtime/runsecrets.h"

#include <assert.h>

static struct bytes find_last(const struct pair *all, uint32_t count, const char *name,
                              struct bytes otherwise)
{
    while (count--) {
        if (bytes_equal_str(all[count].key, name))
            return all[count].value;
    }
    return otherwise;
}

struct bytes postgres_find_variable(const struct postgres_container *c, const char *name,
                                    struct arena *mem)
{
    struct bytes value = find_last(c->image->env, c->image->env_n, name, (struct bytes){0});

    value = find_last(c->intent->env, c->intent->env_n, name, value);
    for (uint32_t i = 0; c->secrets && i < c->secrets->secrets_n; i++) {
        struct pair variable = runsecrets_variable(c->secrets, i, /* in_container= */ true, mem);

        value = find_last(&variable, 1, name, value);
    }
    return value;
}

static struct bytes trim_slashes(struct bytes path)
{
    while (path.len > 1 && path.data[path.len - 1] == '/')
        path.len--;
    return path;
}

struct postgres_location postgres_locate(const struct postgres_container *c, struct arena *mem)
{
    const struct container_spec *spec = &c->intent->container;
    struct postgres_location found = {.path =
                                          trim_slashes(postgres_find_variable(c, "PGDATA", mem))};
    size_t longest = 0;

    for (uint32_t i = 0; i < spec->mounts_n; i++) {
        struct bytes target = trim_slashes(spec->mounts[i].target);

        if (target.len >= longest && mount_path_is_within(target, found.path)) {
            found.mount = &spec->mounts[i];
            longest = target.len;
        }
    }
    if (!found.mount)
        return found;
    assert(found.path.data || !longest);
    struct bytes below = bytes_str(
        arena_printf(mem, BYTES_FMT BYTES_FMT, BYTES_ARG(found.mount->subpath),
                     BYTES_ARG(bytes_of(found.path.data + longest, found.path.len - longest))));

    found.below =
        below.len && below.data[0] == '/' ? bytes_of(below.data + 1, below.len - 1) : below;
    return found;
}
