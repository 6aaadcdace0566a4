#include "core/control/services/dedicated_uid.h"

#include "lib/base/own_user.h"

#include <inttypes.h>
#include <string.h>

struct used_ids {
    struct buf ids; /* array of uint32_t */
    bool loaded;
};

static bool has_default_user(const struct service_spec *spec)
{
    return !spec->user.len && !spec->container.image.len;
}

static bool may_have_dedicated_uid(const struct service_spec *spec)
{
    return has_default_user(spec) || dedicated_uid_is_auto(spec);
}

/* Only a request that needs a new id pays for decoding every specification. */
static void load_used_ids(struct used_ids *used, const struct catalog *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = target_spec(c, s);

        if (spec && spec->dedicated_uid)
            buf_append(&used->ids, &spec->dedicated_uid, sizeof(spec->dedicated_uid));
    }
    used->loaded = true;
}

static bool is_free(const struct used_ids *used, uint32_t id)
{
    for (size_t at = 0; at < used->ids.len; at += sizeof(id)) {
        if (memcmp(used->ids.data + at, &id, sizeof(id)) == 0)
            return false;
    }
    return id - OWN_USER_FIRST < OWN_USER_COUNT;
}

/* Reserves `id` if it is free and in range, otherwise a random free id. */
static uint32_t allocate_id(struct used_ids *used, const struct catalog *c, struct rng *rng,
                            uint32_t id)
{
    if (!used->loaded)
        load_used_ids(used, c);
    while (!is_free(used, id))
        id = OWN_USER_FIRST + (uint32_t)rng_below(rng, OWN_USER_COUNT);
    buf_append(&used->ids, &id, sizeof(id));
    return id;
}

/* A one-off container mounts the volumes of the service that it copies, and must not change their owner. */
static bool is_one_off_of_its_stack(const struct catalog *c, const struct service_spec *spec)
{
    const struct service *s;

    if (!spec->dedicated_uid || !spec->container.attached || !spec->stack.name.len ||
        !dedicated_uid_is_auto(spec))
        return false;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *other = target_spec(c, s);

        if (other && other->dedicated_uid == spec->dedicated_uid &&
            bytes_equal(other->stack.name, spec->stack.name))
            return true;
    }
    return false;
}

void dedicated_uid_assign(const struct catalog *c, struct rng *rng, struct service_spec *specs,
                          uint32_t n, bool limited)
{
    struct used_ids used = {0};

    for (uint32_t k = 0; k < n; k++) {
        struct service_spec *spec = &specs[k];
        const struct service *s = catalog_find_current(c, spec->name);
        const struct service_spec *current = s ? target_spec(c, s) : NULL;
        /* A batch step passes through here a second time, without its caller and with the id from the first pass. */
        uint32_t requested_id = limited ? 0 : spec->dedicated_uid;

        if (!current && is_one_off_of_its_stack(c, spec))
            continue;
        spec->dedicated_uid = 0;
        if (current)
            spec->dedicated_uid = dedicated_uid_inherit(current, spec);
        if (!spec->dedicated_uid && may_have_dedicated_uid(spec) &&
            (limited || requested_id || dedicated_uid_is_auto(spec)))
            spec->dedicated_uid = allocate_id(&used, c, rng, requested_id);
    }
    buf_deinit(&used.ids);
}

uint32_t dedicated_uid_inherit(const struct service_spec *current, const struct service_spec *next)
{
    return current->dedicated_uid && may_have_dedicated_uid(next) ? current->dedicated_uid
                                                                  : next->dedicated_uid;
}

bool dedicated_uid_uses_shared(const struct service_spec *spec)
{
    return has_default_user(spec) && !spec->dedicated_uid && !own_user_builtin_id(spec->name);
}

struct bytes dedicated_uid_format_user(const struct service_spec *spec, struct arena *mem)
{
    uint32_t id = spec->dedicated_uid;

    /* Derived from the name, so that it also applies to specifications stored by an earlier release. */
    if (!id && has_default_user(spec))
        id = own_user_builtin_id(spec->name);
    return id ? bytes_str(arena_printf(mem, "%" PRIu32 ":%" PRIu32, id, id))
              : arena_bytes(mem, spec->user);
}
