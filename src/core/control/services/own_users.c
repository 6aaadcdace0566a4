#include "core/control/services/own_users.h"

#include "lib/base/own_user.h"

#include <inttypes.h>
#include <string.h>

struct taken_ids {
    struct buf ids; /* array of uint32_t */
    bool is_read;
};

static bool has_default_user(const struct service_spec *spec)
{
    return !spec->user.len && !spec->container.image.len;
}

static bool may_have_own(const struct service_spec *spec)
{
    return has_default_user(spec) || own_users_is_auto(spec);
}

/* Only a request that needs a new id pays for decoding every specification. */
static void read_taken(struct taken_ids *taken, const struct catalog *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_spec(c, s);

        if (spec && spec->own_user)
            buf_append(&taken->ids, &spec->own_user, sizeof(spec->own_user));
    }
    taken->is_read = true;
}

static bool is_free(const struct taken_ids *taken, uint32_t id)
{
    for (size_t at = 0; at < taken->ids.len; at += sizeof(id)) {
        if (memcmp(taken->ids.data + at, &id, sizeof(id)) == 0)
            return false;
    }
    return id - OWN_USER_FIRST < OWN_USER_COUNT;
}

static uint32_t take(struct taken_ids *taken, const struct catalog *c, struct rng *rng, uint32_t id)
{
    if (!taken->is_read)
        read_taken(taken, c);
    while (!is_free(taken, id))
        id = OWN_USER_FIRST + (uint32_t)rng_below(rng, OWN_USER_COUNT);
    buf_append(&taken->ids, &id, sizeof(id));
    return id;
}

/* A one-off container mounts the volumes of the service that it copies, and must not change their owner. */
static bool is_one_off_of_its_stack(const struct catalog *c, const struct service_spec *spec)
{
    const struct service *s;

    if (!spec->own_user || !spec->container.attached || !spec->stack.name.len ||
        !own_users_is_auto(spec))
        return false;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *other = service_spec(c, s);

        if (other && other->own_user == spec->own_user &&
            bytes_equal(other->stack.name, spec->stack.name))
            return true;
    }
    return false;
}

void own_users_assign(const struct catalog *c, struct rng *rng, struct service_spec *specs,
                      uint32_t n, bool limited)
{
    struct taken_ids taken = {0};

    for (uint32_t k = 0; k < n; k++) {
        struct service_spec *spec = &specs[k];
        const struct service *s = catalog_named(c, spec->name);
        const struct service_spec *is = s ? service_spec(c, s) : NULL;
        /* A batch step passes through here a second time, without its caller and with the id from the first pass. */
        uint32_t given = limited ? 0 : spec->own_user;

        if (!is && is_one_off_of_its_stack(c, spec))
            continue;
        spec->own_user = 0;
        if (is)
            spec->own_user = own_users_kept(is, spec);
        if (!spec->own_user && may_have_own(spec) && (limited || given || own_users_is_auto(spec)))
            spec->own_user = take(&taken, c, rng, given);
    }
    buf_deinit(&taken.ids);
}

uint32_t own_users_kept(const struct service_spec *is, const struct service_spec *next)
{
    return is->own_user && may_have_own(next) ? is->own_user : next->own_user;
}

bool own_users_is_shared(const struct service_spec *spec)
{
    return has_default_user(spec) && !spec->own_user && !own_user_builtin(spec->name);
}

struct bytes own_users_text(const struct service_spec *spec, struct arena *mem)
{
    uint32_t id = spec->own_user;

    /* Derived from the name, so that it also applies to specifications stored by an earlier release. */
    if (!id && has_default_user(spec))
        id = own_user_builtin(spec->name);
    return id ? bytes_str(arena_printf(mem, "%" PRIu32 ":%" PRIu32, id, id))
              : arena_bytes(mem, spec->user);
}
