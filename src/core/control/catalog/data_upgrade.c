#include "core/control/catalog/data_upgrade.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"

#include <string.h>

enum data_upgrade data_upgrade_of(const struct state *state, const struct ulid *service,
                                  const struct ulid *version)
{
    struct arena mem = {0};
    const struct spec_row *row = version_read(state, service, version, &mem);
    enum data_upgrade upgrade = row ? row->upgrade : DATA_UPGRADE_NONE;

    arena_deinit(&mem);
    return upgrade;
}

static bool have_same_image(const struct container_spec *a, const struct container_spec *b)
{
    return bytes_equal(a->image, b->image) && bytes_equal(a->digest, b->digest);
}

/* Finds the newest version up to `from` that has worked with another image than `next`. The first version of a service
 * never gets a verdict. */
static const struct service_spec *find_source(const struct state *state, const struct ulid *service,
                                              struct ulid from, const struct service_spec *next,
                                              struct arena *mem)
{
    for (;;) {
        const struct service_spec *spec = version_spec(state, service, &from, mem);
        struct version_row verdict;
        struct ulid before;
        bool is_first = !version_find_previous(state, service, &from, &before);

        if (spec && spec->container.image.len &&
            !have_same_image(&spec->container, &next->container) &&
            (is_first || version_read_verdict(state, service, &from, &verdict, mem)))
            return spec;
        if (is_first)
            return NULL;
        from = before;
    }
}

/* One that has worked before may have been given older data since, as by a restore. */
static bool is_working(const struct service *s)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->state == INSTANCE_STATE_RUNNING && ulid_equal(instance_spec(i), &s->row.spec))
            return true;
    }
    return false;
}

static bool is_covered(const struct service *s, const struct spec_row *current,
                       const struct service_spec *next)
{
    if (!have_same_image(&current->spec.container, &next->container))
        return false;
    return is_working(s) ||
           (current->upgrade == DATA_UPGRADE_CONVERT && spec_same_process(&current->spec, next));
}

bool data_upgrade_is_possible(const struct state *state, const struct service *s,
                              const struct service_spec *next)
{
    struct arena mem = {0};
    const struct spec_row *current = version_read(state, &s->id, &s->row.spec, &mem);
    bool is_possible = current && !is_covered(s, current, next) &&
                       find_source(state, &s->id, s->row.spec, next, &mem);

    arena_deinit(&mem);
    return is_possible;
}

static bool has_later_upgrade(const struct state *state, const struct ulid *service,
                              const struct ulid *version, bool has_failed)
{
    struct ulid key[2] = {*service, *version}, id;
    struct bytes prefix = ulid_bytes(service);
    struct arena mem = {0};
    struct row start;
    bool found = false;

    if (!state_get_into(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &start))
        return false;
    for (const struct row *row = state_first(state, TABLE_ID_SPEC, prefix); row && !found;
         row = state_next(state, row, prefix)) {
        struct version_row verdict;

        if (row->version.minor <= start.version.minor)
            continue;
        memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
        bool is_bad = version_read_verdict(state, service, &id, &verdict, &mem) && verdict.bad;

        found = is_bad == has_failed && data_upgrade_of(state, service, &id);
    }
    arena_deinit(&mem);
    return found;
}

bool data_upgrade_has_retained(const struct state *state, const struct ulid *service,
                               const struct ulid *version)
{
    return has_later_upgrade(state, service, version, /* has_failed= */ false);
}

struct upgrade_options data_upgrade_make_options(const struct state *state,
                                                 const struct ulid *service,
                                                 const struct ulid *version,
                                                 const struct service_spec *spec, bool has_worked,
                                                 struct arena *mem)
{
    /* `kith run` and jobs are how users repair data by hand. */
    if (!spec->container.image.len || spec->container.attached || spec->job.kind != JOB_KIND_NONE ||
        !(spec->container.mounts_n || spec->container.volumes_n))
        return (struct upgrade_options){0};
    struct upgrade_options options = {
        .service = spec->stack.service.len ? spec->stack.service : spec->name,
        .action = data_upgrade_of(state, service, version),
        .follows_failure = has_later_upgrade(state, service, version, /* has_failed= */ true) &&
                           !data_upgrade_has_retained(state, service, version)};
    struct version_row verdict;

    /* Other data are from a later restore, and must not silently give way to retained ones. */
    if (options.action == DATA_UPGRADE_RESTORE &&
        (has_worked || version_read_verdict(state, service, version, &verdict, mem)))
        options.action = DATA_UPGRADE_NONE;
    const struct service_spec *source = options.action == DATA_UPGRADE_CONVERT
                                            ? find_source(state, service, *version, spec, mem)
                                            : NULL;

    if (source) {
        options.image = source->container.image;
        options.digest = source->container.digest;
        options.shares_login = bytes_equal(source->container.login, spec->container.login);
    }
    return options;
}

/* Returns the row of a live instance that has begun to start with the target version, if that may convert data. */
static const struct instance_row *find_upgrading(const struct catalog *c, const struct service *s,
                                                 struct arena *mem)
{
    const struct instance *i;

    if (data_upgrade_of(c->state, &s->id, &s->row.spec) != DATA_UPGRADE_CONVERT)
        return NULL;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (ulid_equal(instance_spec(i), &s->row.spec) && instance_state_has_process(i->state) &&
            node_is_alive(c, instance_node(i)))
            return instance_decode(i, mem);
    }
    return NULL;
}

static bool is_before_process(const struct instance_row *row)
{
    return row && row->state == INSTANCE_STATE_STARTING && !row->pid;
}

bool data_upgrade_is_running(const struct catalog *c, const struct service *s)
{
    struct arena mem = {0};
    bool is_running = is_before_process(find_upgrading(c, s, &mem));

    arena_deinit(&mem);
    return is_running;
}

kith_time data_upgrade_last_active_us(const struct catalog *c, const struct turn *t,
                                      const struct service *s)
{
    struct arena mem = {0};
    const struct instance_row *row = find_upgrading(c, s, &mem);
    kith_time at_us = is_before_process(row) ? t->now_us
                      : row                  ? t->now_us - (t->wall_us - row->started_ms * KITH_MS)
                                             : 0;

    arena_deinit(&mem);
    return kith_time_min(at_us, t->now_us);
}
