#include "client/admin/restore_homes.h"

#include "lib/base/volume_names.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_set.h"

#include <string.h>

#define SURVEY_KEY "home"

struct later_home {
    struct ulid set, generation, host;
};

/* Consumes `prefix` and an id. */
static bool take_id(struct ulid *ret, const char **text, const char *prefix)
{
    size_t skip = strlen(prefix), len = skip + ULID_TEXT_LEN;

    if (strnlen(*text, len) < len || strncmp(*text, prefix, skip) != 0 ||
        ulid_parse(ret, bytes_of(*text + skip, ULID_TEXT_LEN)) != 0)
        return false;
    *text += len;
    return true;
}

static bool read_link(const struct restore_homes *h, const struct volume *v, struct later_home *ret)
{
    struct bytes directory = volume_is_directory(v->name) ? v->name : (struct bytes){0};
    const char *path = storage_volume_path(h->mem, h->dir, &v->id, directory);
    const char *target = path ? pool_layout_target(path, h->mem) : NULL;

    return target && take_id(&ret->set, &target, "") &&
           take_id(&ret->generation, &target, "/" POOL_LIVE);
}

bool restore_homes_read_link(const struct restore_homes *h, const struct volume *v,
                             struct ulid *ret)
{
    struct later_home link = {0};
    bool found = read_link(h, v, &link);

    *ret = link.generation;
    return found;
}

/* An earlier home with a fast clock may have made a larger id, but has advanced the hybrid clock too. */
static bool is_later(const struct restore_homes *h, const struct volume *v,
                     const struct later_home *home)
{
    return v->state != VOLUME_STATE_REMOVING && !ulid_is_zero(&home->set) &&
           ulid_equal(&home->set, &v->pool.set) && ulid_ms(&home->generation) > h->table_ms &&
           ulid_compare(&home->generation, &v->pool.generation) > 0;
}

void restore_homes_survey(struct buf *out, const struct restore_homes *h, struct ulid *host)
{
    for (uint32_t k = 0; k < h->table.volumes_n; k++) {
        const struct volume *v = &h->table.volumes[k];
        struct later_home link;

        if (!read_link(h, v, &link) || !is_later(h, v, &link))
            continue;
        if (ulid_is_zero(host))
            *host = link.generation;
        buf_printf(out, "\n" SURVEY_KEY " %s %s %s\n", ulid_text(&link.set).s,
                   ulid_text(&link.generation).s, ulid_text(host).s);
    }
}

static void change_home(struct volume *v, const struct later_home *home, struct arena *mem)
{
    struct volume_pool *pool = &v->pool;
    struct ulid *standbys = arena_array(mem, VOLUME_POOL_STANDBYS_MAX_ITEMS, sizeof(*standbys));
    uint32_t n = 0;

    if (!ulid_equal(&v->home, &home->host))
        standbys[n++] = v->home;
    for (uint32_t k = 0; k < pool->standbys_n && n < VOLUME_POOL_STANDBYS_MAX_ITEMS; k++) {
        if (!ulid_equal(&pool->standbys[k], &home->host))
            standbys[n++] = pool->standbys[k];
    }
    pool->standbys = standbys;
    pool->standbys_n = n;
    v->home = home->host;
    v->note =
        bytes_str("it came to this disk after the backup from which the cluster was restored");
    v->move = pool->generation = home->generation;
    /* How the generation began is unknown, so no older copy may pass for its ancestor. */
    pool->base = pool->superseded = pool->promote = (struct ulid){0};
    pool->term = 0; /* the home raises it with its first lease */
}

void restore_homes_apply(struct restore_homes *h, struct bytes surveys)
{
    struct volume *all = arena_array(h->mem, h->table.volumes_n + 1, sizeof(*all));
    char *rest = arena_str(h->mem, surveys);

    for (uint32_t k = 0; k < h->table.volumes_n; k++)
        all[k] = h->table.volumes[k];
    h->table.volumes = all;
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
        struct later_home home;

        if (!take_id(&home.set, &line, SURVEY_KEY " ") || !take_id(&home.generation, &line, " ") ||
            !take_id(&home.host, &line, " "))
            continue;
        for (uint32_t k = 0; k < h->table.volumes_n; k++) {
            if (is_later(h, &all[k], &home))
                change_home(&all[k], &home, h->mem);
        }
    }
}
