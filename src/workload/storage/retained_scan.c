#include "workload/storage/retained_scan.h"

#include "core/state/hash.h"
#include "lib/base/volume_names.h"
#include "lib/os/file.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/pool_older.h"
#include "workload/storage/pool_set.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#define LABEL_MAX 1024

struct scan {
    struct backup_job *job;
    const struct inventory_order *order;
    const char *root; /* DATA/data */
    struct retained_data *items;
    uint32_t count;
};

const char *retained_locate(struct backup_job *job, const struct data_ref *ref)
{
    const char *path = storage_volume_path(&job->mem, job->data, &ref->id, ref->directory);

    if (!path)
        backup_job_fail(job, "invalid name " BYTES_FMT, BYTES_ARG(ref->directory));
    return path;
}

/* ---- labels ---- */

const char *retained_label_path(struct backup_job *job, const char *name, const char *part)
{
    return arena_printf(&job->mem, "%s/data/" RETAINED_DIRECTORY "/%s.%s", job->data, name, part);
}

void retained_write_label(struct backup_job *job, const char *name, const char *part,
                          const struct data_ref *origin)
{
    struct buf encoded = {0};

    data_ref_encode(&encoded, origin);
    (void)mkdir(arena_printf(&job->mem, "%s/data/" RETAINED_DIRECTORY, job->data), 0700);
    (void)file_write(retained_label_path(job, name, part), buf_bytes(&encoded), 0600);
    buf_deinit(&encoded);
}

static struct data_ref read_label(struct backup_job *job, const char *name, const char *part)
{
    struct buf encoded = {0};
    struct data_ref origin;
    struct wire_error err;

    if (file_read(&encoded, retained_label_path(job, name, part), LABEL_MAX) != 0 ||
        data_ref_decode(&origin, arena_bytes(&job->mem, buf_bytes(&encoded)), &job->mem, &err) != 0)
        origin = (struct data_ref){0};
    buf_deinit(&encoded);
    return origin;
}

/* ---- entries ---- */

/* Hidden entries are working files. */
static struct backup_entries list_visible(struct scan *s, const char *directory)
{
    struct backup_entries all = backup_job_list(s->job, directory);
    struct backup_entry *items = arena_array(&s->job->mem, all.count + 1, sizeof(*items));
    struct backup_entries ret = {.items = items};

    for (size_t i = 0; i < all.count; i++) {
        if (all.items[i].name[0] != '.')
            items[ret.count++] = all.items[i];
        else if (fnmatch("*" LINEAGE_DELETED, all.items[i].name, 0) == 0)
            (void)backup_job_remove(s->job, all.items[i].path);
    }
    return ret;
}

/* The id includes the lineage, because other data may later be retained at the same path. */
static void add_entry(struct scan *s, enum retained_reason reason, const char *path,
                      struct data_ref origin)
{
    struct retained_data entry = {
        .reason = reason, .origin = origin, .path = bytes_str(path + strlen(s->root) + 1)};
    const uint64_t hashes[] = {hash64_pair(ulid_bytes(&s->order->node), entry.path),
                               hash64_pair(ulid_bytes(&origin.id), entry.path)};
    struct wire_error err;
    struct stat st;

    memcpy(entry.id.b, hashes, sizeof(entry.id.b));
    for (uint32_t k = 0; k < s->count; k++) {
        if (bytes_equal(s->items[k].path, entry.path))
            return;
    }
    if (s->count == INVENTORY_RETAINED_MAX_ITEMS || stat(path, &st) != 0 || !S_ISDIR(st.st_mode) ||
        wire_check(&retained_data_struct, &entry, &err) != 0)
        return;
    entry.time_ms = (int64_t)st.st_ctim.tv_sec * 1000;
    s->items[s->count++] = entry;
}

static void scan_superseded(struct scan *s)
{
    for (uint32_t k = 0; k < s->order->superseded_n; k++) {
        const struct data_ref *ref = &s->order->superseded[k];
        const char *path = retained_locate(s->job, ref);
        /* A directory with a fault is what `--empty` has left behind on a live host. */
        if (path && (lineage_check(path, &ref->id) != DATA_FAULT_FOREIGN || !ref->directory.len))
            add_entry(s, RETAINED_REASON_SUPERSEDED, path, *ref);
    }
}

static void scan_service(struct scan *s, const struct backup_entry *service)
{
    bool has_volumes = strcmp(service->name, VOLUMES_SERVICE) == 0;
    struct backup_entries all = list_visible(s, service->path);

    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i].name, *suffix = strstr(name, LINEAGE_RETAINED);
        struct data_ref origin = {0};

        if (!suffix || pool_layout_target(all.items[i].path, &s->job->mem))
            continue;
        struct bytes slot = bytes_of(name, (size_t)(suffix - name));

        if (!has_volumes)
            origin.directory = bytes_str(
                arena_printf(&s->job->mem, "%s/" BYTES_FMT, service->name, BYTES_ARG(slot)));
        if (ulid_parse(&origin.id,
                       has_volumes ? slot : bytes_str(suffix + strlen(LINEAGE_RETAINED))) == 0)
            add_entry(s, RETAINED_REASON_SUPERSEDED, all.items[i].path, origin);
    }
}

static void scan_replaced(struct scan *s, const char *parent)
{
    struct backup_entries all =
        list_visible(s, arena_printf(&s->job->mem, "%s/%s/" BACKUP_REPLACED, s->root, parent));

    for (size_t i = 0; i < all.count; i++) {
        if (fnmatch("*" POOL_INCOMING, all.items[i].name, 0) == 0)
            continue;
        struct backup_entries parts = list_visible(s, all.items[i].path);

        for (size_t k = 0; k < parts.count; k++)
            add_entry(s, RETAINED_REASON_RESTORE, parts.items[k].path,
                      read_label(s->job, all.items[i].name, parts.items[k].name));
    }
}

/* ---- the pool ---- */

static bool parse_subvolume(struct ulid *ret, const char *name, const char *prefix)
{
    return bytes_starts(bytes_str(name), bytes_str(prefix)) &&
           ulid_parse(ret, bytes_str(name + strlen(prefix))) == 0;
}

static void scan_subvolume(struct scan *s, enum retained_reason reason, const char *path)
{
    struct backup_entries all = list_visible(s, path);

    for (size_t i = 0; i < all.count; i++) {
        struct data_ref origin = {0};

        if (ulid_parse(&origin.id, bytes_str(all.items[i].name)) == 0)
            add_entry(s, reason, all.items[i].path, origin);
    }
}

/* A clone inherits the times of its directories, so only the subvolume knows its last write. */
static void scan_generation(struct scan *s, const char *path)
{
    struct btrfs_ioctl_get_subvol_info_args info;
    uint32_t first = s->count;

    scan_subvolume(s, RETAINED_REASON_FAILOVER, path);
    if (!pool_subvolume_info(path, &info))
        return;
    for (uint32_t k = first; k < s->count; k++)
        s->items[k].time_ms = (int64_t)info.ctime.sec * 1000;
}

static void scan_generations(struct scan *s, const struct retaining_set *set)
{
    struct backup_entries all =
        backup_job_list(s->job, arena_printf(&s->job->mem, "%s/" POOL_DIRECTORY "/%s", s->root,
                                             ulid_text(&set->set).s));

    for (size_t i = 0; i < all.count; i++) {
        uint32_t first = s->count;
        struct ulid id;

        if (!parse_subvolume(&id, all.items[i].name, POOL_LIVE) ||
            ulid_equal(&id, &set->generation) || ulid_equal(&id, &set->superseded))
            continue;
        scan_generation(s, all.items[i].path);
        for (uint32_t k = first; k < s->count; k++)
            s->items[k].is_newer =
                !ulid_is_zero(&set->generation) && ulid_compare(&id, &set->generation) > 0;
    }
}

static void scan_older_snapshots(struct scan *s, const char *set)
{
    struct backup_entries all = backup_job_list(s->job, set);

    for (size_t i = 0; i < all.count; i++) {
        uint32_t first = s->count;
        struct ulid id;

        if (!parse_subvolume(&id, all.items[i].name, POOL_OLDER))
            continue;
        scan_subvolume(s, RETAINED_REASON_STANDBY, all.items[i].path);
        for (uint32_t k = first; k < s->count; k++)
            s->items[k].time_ms = ulid_ms(&id);
    }
}

void retained_scan(struct backup_job *job, struct inventory *ret)
{
    struct scan s = {.job = job,
                     .order = job->order.inventory,
                     .root = arena_printf(&job->mem, "%s/data", job->data),
                     .items =
                         arena_array(&job->mem, INVENTORY_RETAINED_MAX_ITEMS, sizeof(*s.items))};
    const char *pool = arena_printf(&job->mem, "%s/" POOL_DIRECTORY, s.root);
    struct backup_entries services = backup_job_list(job, s.root);

    if (s.order->needs_pool && !backup_job_list(job, pool).count && pool_exists(job))
        (void)pool_open(&(struct pool){0}, job, /* create= */ false);
    scan_superseded(&s);
    for (size_t i = 0; i < services.count; i++) {
        if (services.items[i].name[0] != '_' ||
            strcmp(services.items[i].name, VOLUMES_SERVICE) == 0)
            scan_service(&s, &services.items[i]);
    }
    for (uint32_t k = 0; k < s.order->sets_n; k++)
        scan_generations(&s, &s.order->sets[k]);
    scan_replaced(&s, BACKUPS_SERVICE);
    scan_replaced(&s, POOL_DIRECTORY);
    struct backup_entries sets = backup_job_list(job, pool);

    for (size_t i = 0; i < sets.count; i++)
        scan_older_snapshots(&s, sets.items[i].path);
    ret->retained = s.items;
    ret->retained_n = s.count;
}
