#include "core/control/secrets/secret_versions.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_status.h"
#include "core/state/state.h"

/* Iterates over the secrets that a process is given. Zero *at first. */
static bool next_secret(const struct service_spec *spec, uint32_t *at, struct bytes *ret)
{
    while (*at < spec->secrets_n + spec->container.mounts_n) {
        uint32_t k = (*at)++;

        *ret = k < spec->secrets_n ? spec->secrets[k].name
                                   : spec->container.mounts[k - spec->secrets_n].secret;
        if (ret->len)
            return true;
    }
    return false;
}

uint64_t secret_versions_newest(const struct state *state, const struct service_spec *spec)
{
    uint64_t newest = 0;
    struct bytes name;

    for (uint32_t at = 0; next_secret(spec, &at, &name);) {
        uint64_t version = state_major(state, TABLE_ID_SECRET, name);

        newest = version > newest ? version : newest;
    }
    return newest;
}

static bool is_given(const struct service_spec *spec, struct bytes secret)
{
    struct bytes name;

    for (uint32_t at = 0; spec && next_secret(spec, &at, &name);) {
        if (bytes_equal(name, secret))
            return true;
    }
    return false;
}

/* An earlier release reports no version. A version is a time, so the start is the best substitute. */
static bool predates_version(const struct instance *i, uint64_t version)
{
    struct arena mem = {0};
    const struct instance_row *row = instance_decode(i, &mem);
    uint64_t given = row->secrets_version ? row->secrets_version : (uint64_t)row->started_ms;

    arena_deinit(&mem);
    return given < version;
}

/* A restart would interrupt a task, or repeat one that has completed. */
static bool may_restart(const struct catalog *c, const struct service *s)
{
    const struct instance *i;

    if (!service_is_active(c, s) || s->is_job || service_is_one_shot(c, s) ||
        name_refs_is_migration(c, s) || startable_spec(c, s)->container.attached)
        return false;
    INSTANCES_FOREACH (i, &s->instances) {
        if (!i->done)
            return true;
    }
    return false;
}

static struct bytes format_instance(const struct catalog *c, const struct instance *i,
                                    struct arena *mem)
{
    struct slot slot = instance_slot(i);
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT "/", BYTES_ARG(i->service->row.name));
    slot_print(&text, &slot);
    if (!node_is_alive(c, instance_node(i)))
        buf_str(&text, " (host down)");
    struct bytes name = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return name;
}

void secret_versions_describe(struct secret_info *info, const struct catalog *c,
                              const struct state *state, struct arena *mem)
{
    uint64_t version = state_major(state, TABLE_ID_SECRET, info->name);
    struct bytes *outdated = arena_array(mem, SECRET_INFO_OUTDATED_MAX_ITEMS, sizeof(*outdated));
    /* info->services is complete unless it is full. */
    size_t users_max = info->services_n < SECRET_INFO_SERVICES_MAX_ITEMS
                           ? info->services_n
                           : SECRET_INFO_TO_RESTART_MAX_ITEMS;
    struct bytes *to_restart = arena_array(mem, users_max, sizeof(*to_restart));
    const struct instance *i;
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (!s->has_row || !is_given(startable_spec(c, s), info->name))
            continue;
        if (info->to_restart_n < users_max && may_restart(c, s))
            to_restart[info->to_restart_n++] = s->row.name;
        INSTANCES_FOREACH (i, &s->instances) {
            /* A host that is cut off keeps running its instances. */
            if (info->outdated_n < SECRET_INFO_OUTDATED_MAX_ITEMS &&
                instance_state_has_process((enum instance_state)i->state) &&
                predates_version(i, version))
                outdated[info->outdated_n++] = format_instance(c, i, mem);
        }
    }
    info->outdated = outdated;
    info->to_restart = to_restart;
}
