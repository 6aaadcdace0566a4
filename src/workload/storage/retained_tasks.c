#include "workload/storage/retained_tasks.h"

#include "lib/base/volume_names.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/pool_set.h"
#include "workload/storage/pool_wal.h"
#include "workload/storage/retained_scan.h"
#include "workload/storage/saving.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ARCHIVE_PREFIX "export-"
#define ARCHIVE_TTL_S  600 /* since it was last used */
#define DRAFT          ".restore" POOL_INCOMING
#define PART           "data"

static const char *make_path(struct backup_job *job, struct bytes relative)
{
    return arena_printf(&job->mem, "%s/data/" BYTES_FMT, job->data, BYTES_ARG(relative));
}

static const char *join_path(struct backup_job *job, const char *directory, const char *name)
{
    return arena_printf(&job->mem, "%s/%s", directory, name);
}

static const char *parent_of(struct backup_job *job, const char *path)
{
    return arena_printf(&job->mem, "%.*s", (int)(strrchr(path, '/') - path), path);
}

static bool check_disk(struct backup_job *job, struct buf *why)
{
    return data_disk_check(join_path(job, job->data, "data"), why);
}

static bool run_tool(struct backup_job *job, const char *const *argv)
{
    struct subprocess tool = {.argv = argv};

    return subprocess_run(&tool, &job->mem) == 0 ||
           backup_job_fail(job, "%s", subprocess_reason(&tool, &job->mem));
}

static bool is_in_pool(const struct retained_data *entry)
{
    return bytes_starts(entry->path, bytes_str(POOL_DIRECTORY "/"));
}

/* Sets the reason if it returns NULL. */
static const struct retained_data *find_entry(struct backup_job *job, const struct inventory *all,
                                              const struct ulid *id)
{
    for (uint32_t k = 0; k < all->retained_n; k++) {
        if (ulid_equal(&all->retained[k].id, id))
            return &all->retained[k];
    }
    backup_job_fail(job, "these data are no longer there: see `kith volume retained`");
    return NULL;
}

/* Returns the directory that a service would see, or NULL if the WAL of a database cannot return to it. */
static const char *locate_files(struct backup_job *job, const struct retained_data *entry,
                                bool is_volume)
{
    const char *path = pool_layout_follow(make_path(job, entry->path), &job->mem);

    if (entry->reason == RETAINED_REASON_STANDBY)
        (void)pool_subvolume_pin(parent_of(job, path));
    if (!is_volume || entry->reason == RETAINED_REASON_RESTORE)
        return path;
    return pool_wal_salvage(job, path) ? join_path(job, path, STORAGE_VOLUME_FILES) : NULL;
}

/* ---- discarding ---- */

static bool discard_entry(struct backup_job *job, const struct retained_data *entry)
{
    const char *path = make_path(job, entry->path), *parent = parent_of(job, path);
    const char *hidden =
        arena_printf(&job->mem, "%s/.%s" LINEAGE_DELETED, parent, ulid_text(&entry->id).s);
    struct pool pool;

    if (!backup_job_rename(job, path, hidden))
        return false;
    lineage_forget(path);
    if (!backup_job_remove(job, hidden))
        return false;
    if (entry->reason != RETAINED_REASON_RESTORE)
        return true;
    (void)unlink(retained_label_path(job, basename(parent), basename(path)));
    if (rmdir(parent) == 0 && is_in_pool(entry) && rmdir(parent_of(job, parent)) == 0 &&
        pool_open(&pool, job, /* create= */ false))
        (void)pool_remove_if_empty(&pool);
    return true;
}

/* ---- restoring ---- */

bool retained_check_target(struct backup_job *job, const struct data_ref *target)
{
    buf_reset(&job->why);
    const char *path = retained_locate(job, target);

    return path && check_disk(job, &job->why) && !lineage_is_unlinked(path, &target->id, &job->why);
}

bool retained_prepare_target(struct backup_job *job, const struct data_ref *target)
{
    const char *path = retained_locate(job, target);

    if (!path || !retained_check_target(job, target))
        return false;
    lineage_make_parents(path);
    return target->directory.len || (pool_wal_give_up(job, path) && backup_job_mkdir(job, path));
}

/* One volume or data directory of a restore. */
struct part {
    struct data_ref target;
    const char *name; /* in a draft, and in the directory of replaced data */
    const char *source;
    const char *files; /* what it replaces */
    const char *live;  /* the subvolume with those files; NULL: they are outside the pool */
};

/* Copies into a private directory, because the copy belongs to a service's user. */
static bool copy_to_draft(struct backup_job *job, const struct part *parts, uint32_t count,
                          const char *draft)
{
    bool ok = backup_job_remove(job, draft) && backup_job_mkdir(job, draft);

    for (uint32_t k = 0; ok && k < count; k++)
        ok = run_tool(job, (const char *[]){"cp", "-aT", "--reflink=auto", "--", parts[k].source,
                                            join_path(job, draft, parts[k].name), NULL});
    if (!ok)
        (void)backup_job_remove(job, draft);
    return ok && backup_job_sync(job, draft);
}

/* Makes retained copies of the sources below `root`. Returns the directory that has them, or NULL. */
static const char *retain_copies(struct backup_job *job, const struct part *parts, uint32_t count,
                                 const char *root)
{
    const char *replaced = join_path(job, root, BACKUP_REPLACED);
    const char *draft = join_path(job, replaced, DRAFT);
    const char *kept = join_path(job, replaced, ulid_text(&job->order.inventory->request).s);

    if (!backup_job_mkdir(job, root) || !backup_job_mkdir(job, replaced) ||
        !copy_to_draft(job, parts, count, draft))
        return NULL;
    for (uint32_t k = 0; k < count; k++)
        retained_write_label(job, basename(kept), parts[k].name, &parts[k].target);
    return backup_job_rename(job, draft, kept) && backup_job_sync(job, kept) ? kept : NULL;
}

static bool exchange_files(struct backup_job *job, const char *holder, const struct part *parts,
                           uint32_t count)
{
    for (uint32_t k = 0; k < count; k++) {
        const char *copy = join_path(job, holder, parts[k].name), *files = parts[k].files;
        unsigned flags = access(files, F_OK) == 0 ? RENAME_EXCHANGE : RENAME_NOREPLACE;

        if (renameat2(AT_FDCWD, copy, AT_FDCWD, files, flags) != 0)
            return backup_job_fail(job, "cannot replace %s: %s%s", files, strerror(errno),
                                   k ? "; other volumes are already replaced, so repeat the restore"
                                     : "");
    }
    return backup_job_sync(job, parts->files);
}

/* btrfs renames only within a subvolume, so the present data are retained by a reflink copy. */
static bool restore_in_pool(struct backup_job *job, const struct part *parts, uint32_t count,
                            bool from_pool)
{
    const char *draft = join_path(job, parts->live, DRAFT), *warning;
    struct part *present = arena_array(&job->mem, count, sizeof(*present));
    uint32_t present_n = 0;
    uint64_t bytes = 0;
    struct pool pool;

    if (!pool_open(&pool, job, /* create= */ false))
        return false;
    for (const struct part *p = parts; p < parts + count; p++) {
        if (pool.no_btrfs_reason)
            bytes += disk_measure_tree(p->files).allocated;
        if (pool.no_btrfs_reason || !from_pool)
            bytes += disk_measure_tree(p->source).allocated;
        if (access(p->files, F_OK) == 0)
            present[present_n++] =
                (struct part){.target = p->target, .name = p->name, .source = p->files};
    }
    bool ok = pool_reserve(&pool, bytes, &warning) && copy_to_draft(job, parts, count, draft) &&
              (!present_n || retain_copies(job, present, present_n, pool.root)) &&
              exchange_files(job, draft, parts, count);

    (void)backup_job_remove(job, draft);
    return ok;
}

/* The copy is first retained itself, so that the exchange leaves the present data in a listed place. */
static bool restore_outside_pool(struct backup_job *job, const struct part *part)
{
    const char *path = retained_locate(job, &part->target);

    if (!backup_job_check_space(job, parent_of(job, path),
                                disk_measure_tree(part->source).allocated, "the copy"))
        return false;
    const char *kept = retain_copies(job, part, 1, job->root);

    if (!kept)
        return false;
    lineage_unbind(path, &part->target.id);
    return exchange_files(job, kept, part, 1);
}

/* Copies any files that are in the place of the link into the pool. Both originals are retained. */
static bool relink_target(struct backup_job *job, const struct data_ref *target, const char *path)
{
    struct pool_set s = {.job = job, .order = &job->order.pool};

    if (ulid_is_zero(&s.order->set) || pool_set_is_linked(&s, &target->id, path))
        return true;
    bool is_volume = !target->directory.len;
    const char *source = join_path(job, path, is_volume ? STORAGE_VOLUME_FILES "/." : ".");
    const char *real =
        join_path(job, make_path(job, bytes_str(POOL_DIRECTORY)), pool_set_target(&s, &target->id));
    const char *files = is_volume ? join_path(job, real, STORAGE_VOLUME_FILES) : real;
    struct part part = {*target, PART, source, files, parent_of(job, real)};

    if (access(source, F_OK) == 0 && ((is_volume && !backup_job_mkdir(job, real)) ||
                                      !restore_in_pool(job, &part, 1, /* from_pool= */ false)))
        return false;
    return pool_set_link(&s, &target->id, path);
}

static bool adopt_target(struct backup_job *job, const struct data_ref *target)
{
    const char *path = retained_locate(job, target);

    buf_reset(&job->why);
    if (!path || !check_disk(job, &job->why) || !relink_target(job, target, path))
        return false;
    if (lineage_check(path, &target->id) == DATA_FAULT_MISSING)
        return backup_job_fail(
            job, "there is nothing to adopt in %s: mount its disk, or see `kith status`", path);
    buf_reset(&job->why);
    return lineage_adopt(path, &target->id, &job->why) == 0 &&
           lineage_verify(path, &target->id, &job->why);
}

static bool locate_target(struct backup_job *job, struct part *part)
{
    const char *path = retained_locate(job, &part->target);

    if (!path || !retained_prepare_target(job, &part->target))
        return false;
    const char *real = pool_layout_follow(path, &job->mem);

    part->files = part->target.directory.len ? real : join_path(job, real, STORAGE_VOLUME_FILES);
    part->live = real == path ? NULL : parent_of(job, real);
    return true;
}

/* Finds the data of a tied volume next to `entry`. */
static bool find_tied_part(struct part *ret, struct backup_job *job, const struct inventory *all,
                           const struct retained_data *entry, const struct ulid *volume)
{
    const struct pool_order *order = &job->order.pool;
    const char *parent = parent_of(job, make_path(job, entry->path));

    *ret = (struct part){.target.id = *volume,
                         .name = arena_printf(&job->mem, "%s", ulid_text(volume).s)};
    for (uint32_t k = 0; k < order->directories_n; k++) {
        if (ulid_equal(&order->directories[k].volume, volume))
            ret->target.directory = order->directories[k].name;
    }
    for (uint32_t k = 0; k < all->retained_n; k++) {
        const struct retained_data *other = &all->retained[k];

        if (ulid_equal(&other->origin.id, volume) &&
            strcmp(parent_of(job, make_path(job, other->path)), parent) == 0) {
            ret->source = locate_files(job, other, /* is_volume= */ !ret->target.directory.len);
            return ret->source && locate_target(job, ret);
        }
    }
    return backup_job_fail(
        job, "the data of a tied volume are no longer there: see `kith volume retained`");
}

static bool restore_entry(struct backup_job *job, const struct inventory *all,
                          const struct retained_data *entry)
{
    const struct inventory_order *order = job->order.inventory;
    uint32_t count = 1 + job->order.pool.volumes_n;
    struct part *parts = arena_array(&job->mem, count, sizeof(*parts));

    parts[0] = (struct part){.target = order->target,
                             .name = PART,
                             .source = locate_files(job, entry, order->is_volume)};
    if (!parts->source || !locate_target(job, parts))
        return false;
    for (uint32_t k = 1; k < count; k++) {
        if (!find_tied_part(&parts[k], job, all, entry, &job->order.pool.volumes[k - 1]))
            return false;
        if (!parts->live || !parts[k].live ||
            strcmp(basename(parts->live), basename(parts[k].live)) != 0)
            return backup_job_fail(job, "a tied volume is not in the pool: see `kith status`");
    }
    bool ok = parts->live ? restore_in_pool(job, parts, count, is_in_pool(entry))
                          : restore_outside_pool(job, parts);

    for (uint32_t k = 0; ok && k < count; k++)
        ok = adopt_target(job, &parts[k].target);
    return ok;
}

/* ---- exporting ---- */

static bool create_archive(struct backup_job *job, const char *archive, const char *files)
{
    const char *directory = parent_of(job, archive),
               *draft = arena_printf(&job->mem, "%s.new", archive);
    bool ok =
        backup_job_mkdir(job, directory) &&
        backup_job_check_space(job, directory, disk_measure_tree(files).allocated, "the archive") &&
        run_tool(job, (const char *[]){"tar", "--create", "--sparse", "--numeric-owner", "--xattrs",
                                       "--acls", "--force-local", "--file", draft, "--directory",
                                       files, ".", NULL}) &&
        backup_job_sync(job, directory) && backup_job_rename(job, draft, archive);

    (void)unlink(draft);
    return ok;
}

static bool archive_retained(struct backup_job *job, const char *archive)
{
    struct inventory all = {0};

    retained_scan(job, &all);
    const struct retained_data *entry = find_entry(job, &all, &job->order.inventory->retained);
    const char *files = entry ? locate_files(job, entry, job->order.inventory->is_volume) : NULL;

    return files && create_archive(job, archive, files);
}

/* Copies data that are in use as a backup does, in a workspace of its own. */
static bool copy_target(struct backup_job *job)
{
    const struct inventory_order *order = job->order.inventory;
    const char *path = retained_locate(job, &order->target);
    struct backup_part *part = arena_alloc(&job->mem, sizeof(*part));

    *part = (struct backup_part){.name = bytes_str(PART), .id = order->target.id};
    if (order->target.directory.len) {
        part->directory = volume_directory_service(order->target.directory);
        job->order.slot = volume_directory_slot(order->target.directory);
    }
    job->order.parts = part;
    job->order.parts_n = 1;
    if (!path || !lineage_verify(path, &part->id, &job->why) || !backup_job_mkdir(job, job->root))
        return false;
    return order->step == EXPORT_STEP_COPY ? local_copy_update(job, /* strict= */ false)
                                           : saving_capture(job);
}

static bool run_export_step(struct backup_job *job, const char *archive)
{
    bool is_last = job->order.inventory->step == EXPORT_STEP_READ;

    job->workspace = arena_printf(&job->mem, "%s.copy", archive);
    bool ok = backup_job_mkdir(job, parent_of(job, archive)) &&
              backup_job_mkdir(job, job->workspace) && backup_job_lock(job, job->workspace) &&
              (is_last ? create_archive(job, archive, backup_job_path(job, BACKUP_COPY "/" PART))
                       : copy_target(job));

    (void)utimensat(AT_FDCWD, job->workspace, NULL, 0);
    if (!ok || is_last)
        (void)backup_job_remove(job, job->workspace);
    return ok;
}

static bool export_part(struct backup_job *job, struct buf *out)
{
    const struct inventory_order *order = job->order.inventory;
    bool is_retained = !ulid_is_zero(&order->retained);
    const char *archive =
        arena_printf(&job->mem, "%s/data/" RETAINED_DIRECTORY "/" ARCHIVE_PREFIX "%s-%s", job->data,
                     ulid_text(is_retained ? &order->retained : &order->target.id).s,
                     ulid_text(&order->request).s);

    if (!order->offset &&
        !(is_retained ? archive_retained(job, archive) : run_export_step(job, archive)))
        return false;
    if (order->step != EXPORT_STEP_READ)
        return true;
    int fd = open(archive, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return backup_job_fail(job, "the archive has expired: export the data again");
    uint8_t *data = arena_alloc(&job->mem, ARCHIVE_PART_DATA_MAX);
    ssize_t got = pread(fd, data, ARCHIVE_PART_DATA_MAX, (off_t)order->offset);

    if (got < 0)
        backup_job_fail(job, "cannot read %s: %s", archive, strerror(errno));
    else
        archive_part_encode(out, &(struct archive_part){bytes_of(data, (size_t)got)});
    (void)futimens(fd, NULL);
    close(fd);
    if (got <= 0)
        (void)unlink(archive);
    return got >= 0;
}

static bool is_locked(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool locked = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0;

    if (fd >= 0)
        close(fd);
    return locked;
}

/* Removes what interrupted exports and restores have left. */
static void remove_working_files(struct backup_job *job)
{
    struct backup_entries all = backup_job_list(job, make_path(job, bytes_str(RETAINED_DIRECTORY)));

    for (size_t i = 0; i < all.count; i++) {
        struct stat st;

        if (bytes_starts(bytes_str(all.items[i].name), bytes_str(ARCHIVE_PREFIX)) &&
            stat(all.items[i].path, &st) == 0 &&
            st.st_mtim.tv_sec + ARCHIVE_TTL_S < clock_wall_us() / KITH_SEC &&
            !is_locked(all.items[i].path))
            (void)backup_job_remove(job, all.items[i].path);
    }
    (void)backup_job_remove(job, join_path(job, job->root, BACKUP_REPLACED "/" DRAFT));
    (void)backup_job_remove(
        job, make_path(job, bytes_str(POOL_DIRECTORY "/" BACKUP_REPLACED "/" DRAFT)));
}

/* ---- all tasks ---- */

static void find_faults(struct backup_job *job, struct inventory *ret)
{
    const struct inventory_order *order = job->order.inventory;
    struct data_ref *faults = arena_array(&job->mem, INVENTORY_FAULTS_MAX_ITEMS, sizeof(*faults));
    bool has_disk = check_disk(job, /* why= */ NULL);

    ret->faults = faults;
    if (!has_disk)
        faults[ret->faults_n++] = (struct data_ref){.id = order->node, .fault = DATA_FAULT_MISSING};
    for (uint32_t k = 0; k < order->expected_n && ret->faults_n < INVENTORY_FAULTS_MAX_ITEMS; k++) {
        struct data_ref ref = order->expected[k];
        const char *path = retained_locate(job, &ref);

        ref.fault = !has_disk ? DATA_FAULT_MISSING
                    : path    ? lineage_check(path, &ref.id)
                              : DATA_FAULT_NONE;
        if (ref.fault != DATA_FAULT_NONE)
            faults[ret->faults_n++] = ref;
    }
}

static bool run_change(struct backup_job *job, const struct inventory *all)
{
    const struct inventory_order *order = job->order.inventory;

    if (order->action == DATA_ACTION_ADOPT)
        return adopt_target(job, &order->target);
    const struct retained_data *entry = find_entry(job, all, &order->retained);

    return entry && (order->action == DATA_ACTION_RESTORE ? restore_entry(job, all, entry)
                                                          : discard_entry(job, entry));
}

bool retained_tasks_run(struct backup_job *job, struct buf *out)
{
    const struct inventory_order *order = job->order.inventory;
    struct inventory all = {0};

    if (!order)
        return backup_job_fail(job, "the request is incomplete");
    if (order->action == DATA_ACTION_EXPORT)
        return export_part(job, out);
    bool has_change = !ulid_is_zero(&order->request);

    remove_working_files(job);
    retained_scan(job, &all);
    if (has_change && !run_change(job, &all))
        return false;
    for (uint32_t k = 0; k < order->purged_n; k++) {
        const struct retained_data *entry = find_entry(job, &all, &order->purged[k]);

        if (entry) /* after a failure it stays listed, and the next scan tries again */
            (void)discard_entry(job, entry);
    }
    if (has_change || order->purged_n)
        retained_scan(job, &all);
    find_faults(job, &all);
    inventory_encode(out, &all);
    return true;
}
