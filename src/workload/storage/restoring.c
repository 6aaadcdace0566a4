#include "workload/storage/restoring.h"

#include "core/wire/text.h"
#include "formats/view/rfc3339.h"
#include "lib/os/file.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/backup_history.h"
#include "workload/storage/backup_snapshot.h"
#include "workload/storage/local_copy.h"
#include "workload/storage/pool_set.h"
#include "workload/storage/restic.h"
#include "workload/storage/restore_probe.h"
#include "workload/storage/secrets_file.h"
#include "workload/storage/sparse_files.h"
#include "workload/storage/wal_chain.h"
#include "workload/storage/wal_replay.h"
#include "workload/storage/wal_saving.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MISSING_MODE (S_ISVTX | 0700) /* of the empty directory that stands for missing data */

static bool list_repository(struct restic *r, struct restic_snapshots *ret, struct backup_job *job)
{
    if (!restic_open(r, job))
        return false;
    if (restic_list(r, ret))
        return true;
    return ret->absent && backup_job_fail(job, "there is no repository at %s (%s)", r->repository,
                                          buf_cstr(&job->why));
}

static bool is_data_snapshot(const struct restic_snapshot *s)
{
    return bytes_starts(bytes_str(s->host), bytes_str(RESTIC_SLOT_PREFIX));
}

/* ---- paths ---- */

/* Directories are swapped by rename, so `download` and `previous` are on the data's file system. In the pool that
 * means the same subvolume. */
struct restore_paths {
    const char *download;
    const char *previous; /* receives the replaced data; exists once the download is complete */
    const char *live;     /* the subvolume; NULL: the data are not in the pool */
    /* In the pool: final path of the replaced data, outside the subvolume so that standby copies omit it. */
    const char *kept;
};

static bool find_paths(struct restore_paths *ret, struct backup_job *job)
{
    struct arena *mem = &job->mem;
    const char *live = job->order.parts_n ? backup_job_subvolume(job, &job->order.parts[0]) : NULL;
    const char *name = arena_printf(mem, "%s." BYTES_FMT, ulid_text(&job->order.request).s,
                                    BYTES_ARG(job->order.slot));

    *ret = (struct restore_paths){
        .download = backup_job_path(job, BACKUP_RESTORE),
        .previous = arena_printf(mem, "%s/" BACKUP_REPLACED "/%s", job->root, name)};
    for (uint32_t i = 1; i < job->order.parts_n; i++) {
        const char *other = backup_job_subvolume(job, &job->order.parts[i]);

        if (strcmp(live ? live : "", other ? other : "") != 0)
            return backup_job_fail(job, "only some of its data have standby copies, so they cannot "
                                        "be replaced together: remove `copies` for the restore");
    }
    if (live)
        *ret = (struct restore_paths){
            .download = arena_printf(mem, "%s/." BYTES_FMT POOL_INCOMING, live,
                                     BYTES_ARG(job->order.workspace)),
            .previous = arena_printf(mem, "%s/.%s." BACKUP_REPLACED, live, name),
            .live = live,
            .kept = arena_printf(mem, "%s/data/" POOL_DIRECTORY "/" BACKUP_REPLACED "/%s",
                                 job->data, name)};
    return true;
}

static char *part_path(struct backup_job *job, const char *directory, uint32_t part)
{
    return arena_printf(&job->mem, "%s/" BYTES_FMT, directory,
                        BYTES_ARG(job->order.parts[part].name));
}

/* ---- fetch ---- */

static const struct restic_snapshot *find_by_id(struct backup_job *job,
                                                const struct restic_snapshots *all)
{
    const struct restic_snapshot *found = NULL;
    size_t matches = 0;

    for (size_t i = 0; i < all->count; i++) {
        if (is_data_snapshot(&all->items[i]) &&
            bytes_starts(bytes_str(all->items[i].id), job->order.snapshot)) {
            found = &all->items[i];
            matches++;
        }
    }
    if (matches == 1)
        return found;
    if (!matches && !restic_check_complete(job, all))
        return NULL;
    backup_job_fail(job, "%s snapshot starts with " BYTES_FMT ": `kith backups ls` lists them",
                    matches ? "more than one" : "no", BYTES_ARG(job->order.snapshot));
    return NULL;
}

static const struct restic_snapshot *choose_snapshot(struct backup_job *job,
                                                     const struct restic_snapshots *all)
{
    if (job->order.snapshot.len)
        return find_by_id(job, all);
    if (!restic_check_complete(job, all))
        return NULL;
    const struct restic_snapshot *found =
        restic_find_newest(all, restic_host(job), job->order.at_ms);

    if (!found)
        backup_job_fail(job, "there is no backup of this slot%s%s: `kith backups ls` lists them",
                        job->order.at_ms ? " before " : "",
                        job->order.at_ms ? rfc3339_text(job->order.at_ms).s : "");
    struct bytes intact = found ? restic_find_label(found, "emptied") : (struct bytes){0};

    if (!intact.len || job->order.at_ms)
        return found;
    backup_job_fail(job,
                    "the newest backup, %.*s, is of data that have emptied since " BYTES_FMT
                    ": choose one with --snapshot or --at",
                    RESTIC_SHORT_ID, found->id, BYTES_ARG(intact));
    return NULL;
}

static const char *join_part_names(const struct backup_part *parts, uint32_t n, struct arena *mem)
{
    const char *text = "";

    for (uint32_t i = 0; i < n; i++)
        text = arena_printf(mem, "%s%s" BYTES_FMT, text, i ? ", " : "", BYTES_ARG(parts[i].name));
    return text;
}

static bool check_parts_match(struct backup_job *job, const struct restic_snapshot *s)
{
    bool same = s->parts_n == job->order.parts_n;

    for (uint32_t i = 0; i < job->order.parts_n; i++)
        same = same && restic_find_part(s, job->order.parts[i].name);
    return same ||
           backup_job_fail(job,
                           "the snapshot %.*s has %s, but the service has %s: give it the "
                           "volumes of that time, or use restic itself",
                           RESTIC_SHORT_ID, s->id, join_part_names(s->parts, s->parts_n, &job->mem),
                           join_part_names(job->order.parts, job->order.parts_n, &job->mem));
}

static bool reserve_space(struct backup_job *job, const struct restore_paths *paths, uint64_t bytes)
{
    const char *warning;
    struct pool pool;

    if (!paths->live)
        return backup_job_check_space(job, job->root, bytes, "the snapshot");
    return pool_open(&pool, job, /* create= */ false) && pool_reserve(&pool, bytes, &warning);
}

static bool measure_snapshot(struct restic *r, const struct restic_snapshot *s, uint64_t *ret_bytes)
{
    struct subprocess call = {.argv = (const char *[]){"stats", "--no-lock", "--json",
                                                       "--mode=restore-size", s->id, NULL}};

    if (!restic_run(r, &call))
        return false;
    json_t *stats = call.output.len
                        ? json_loadb((const char *)call.output.data, call.output.len, 0, NULL)
                        : NULL;
    json_int_t bytes = json_is_integer(json_object_get(stats, "total_size"))
                           ? json_integer_value(json_object_get(stats, "total_size"))
                           : -1;

    json_decref(stats);
    *ret_bytes = (uint64_t)bytes;
    return bytes >= 0 || backup_job_fail(r->job, "restic has not reported the snapshot's size");
}

static bool can_restore_holes(struct restic *r)
{
    struct subprocess help = {.argv = (const char *[]){"restore", "--help", NULL}};

    return restic_run(r, &help) && strstr(arena_str(&r->job->mem, help.output), "--sparse");
}

bool restoring_plan_holes(struct holes_plan *ret, struct restic *r, const struct restic_snapshot *s)
{
    uint64_t length, allocated = backup_history_allocated_bytes(s);

    if (!measure_snapshot(r, s, &length))
        return false;
    bool may_have_holes = allocated < length, keeps_holes = may_have_holes && can_restore_holes(r);

    *ret = (struct holes_plan){.flag = keeps_holes ? "--sparse" : NULL,
                               .must_dig = may_have_holes && !keeps_holes,
                               .needed_bytes = keeps_holes && allocated ? allocated : length};
    return true;
}

static bool restore_files(struct restic *r, const struct restic_snapshot *s,
                          const struct restore_paths *paths)
{
    struct holes_plan holes;

    if (!restoring_plan_holes(&holes, r, s))
        return false;
    const char *argv[] = {"restore",       "--no-lock", "--quiet",  "--verify", "--target",
                          paths->download, s->id,       holes.flag, NULL};

    if (!reserve_space(r->job, paths, holes.needed_bytes))
        return holes.must_dig && backup_history_allocated_bytes(s) &&
               backup_job_fail(r->job, "%s. Its sparse files need less with restic 0.15 or later",
                               buf_cstr(&r->job->why));
    if (!restic_run(r, &(struct subprocess){.argv = argv}))
        return false;
    if (holes.must_dig)
        sparse_files_dig_holes(paths->download);
    return true;
}

static bool download_snapshot(struct restic *r, const struct restic_snapshot *s,
                              const struct restore_paths *paths)
{
    struct backup_job *job = r->job;
    const char *target = paths->download;
    struct stat st;

    if (!backup_job_mkdir(job, target) || !restore_files(r, s, paths))
        return false;
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        if (lstat(part_path(job, target, i), &st) != 0 || !S_ISDIR(st.st_mode))
            return backup_job_fail(job, "the snapshot has no directory " BYTES_FMT,
                                   BYTES_ARG(job->order.parts[i].name));
    }
    return true;
}

static bool complete_download(struct backup_job *job, const struct restore_paths *paths)
{
    const char *target = paths->download;
    int made = backup_job_sync(job, target) ? file_make_directory(paths->previous, 0700) : 1;

    if (made < 0)
        backup_job_fail(job, "cannot create %s: %s", paths->previous, strerror(-made));
    return made == 0 && backup_job_sync(job, target);
}

/* Removes the local copy, whose data is about to be replaced, because the snapshot may need the space. */
static bool fetch_snapshot(struct restic *r, const struct restic_snapshots *all,
                           const struct restic_snapshot *s, const struct restore_paths *paths)
{
    struct backup_job *job = r->job;

    job->result.snapshot = bytes_of(s->id, strnlen(s->id, RESTIC_SHORT_ID));
    job->result.time_ms = s->time_ms;
    return check_parts_match(job, s) && wal_replay_check_version(job, all, s) &&
           local_copy_remove(job) && backup_snapshot_delete(job, job->order.workspace) &&
           backup_job_remove(job, paths->download) && download_snapshot(r, s, paths) &&
           restore_probe_check(job, paths->download);
}

static bool fetch_and_replay(struct restic *r, const struct restic_snapshots *all,
                             const struct restore_paths *paths)
{
    struct backup_job *job = r->job;
    struct wal_replay replay;
    bool ok = wal_replay_prepare(&replay, r, all) && fetch_snapshot(r, all, replay.base, paths) &&
              reserve_space(job, paths, wal_replay_estimate_bytes(&replay)) &&
              wal_replay_run(&replay, job, paths->download);

    return backup_job_remove(job, backup_job_path(job, BACKUP_WAL)) && ok;
}

bool restoring_fetch(struct backup_job *job)
{
    struct restore_paths paths;
    const struct restic_snapshot *s;
    struct restic_snapshots all;
    struct restic r;

    if (!find_paths(&paths, job) || !list_repository(&r, &all, job))
        return false;
    bool ok = wal_replay_is_ordered(job)
                  ? fetch_and_replay(&r, &all, &paths)
                  : (s = choose_snapshot(job, &all)) && fetch_snapshot(&r, &all, s, &paths);

    if (ok && complete_download(job, &paths)) {
        wal_saving_save_tail(&r, &all);
        return true;
    }
    (void)backup_job_remove(job, paths.download);
    return false;
}

/* ---- replace ---- */

static bool path_exists(const char *path)
{
    return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

/* A part whose download is gone has been replaced by an earlier attempt. */
static bool replace_part(struct backup_job *job, const struct restore_paths *paths, uint32_t part)
{
    const char *fetched = part_path(job, paths->download, part);
    const char *live = backup_job_source(job, &job->order.parts[part]);
    const char *previous = part_path(job, paths->previous, part);

    if (!path_exists(fetched))
        return path_exists(previous) || backup_job_fail(job, "the download of %s is gone", fetched);
    if (!path_exists(previous) && !path_exists(live) && mkdir(previous, MISSING_MODE) != 0)
        return backup_job_fail(job, "cannot create %s: %s", previous, strerror(errno));
    return (path_exists(previous) || backup_job_rename(job, live, previous)) &&
           backup_job_rename(job, fetched, live);
}

static bool roll_back_part(struct backup_job *job, const struct restore_paths *paths, uint32_t part)
{
    const char *fetched = part_path(job, paths->download, part);
    const char *live = backup_job_source(job, &job->order.parts[part]);
    const char *previous = part_path(job, paths->previous, part);
    struct stat st;

    if (lstat(previous, &st) != 0)
        return true;
    if (!path_exists(fetched) && rename(live, fetched) != 0)
        return false;
    /* Data that were missing must not come back as an empty directory. */
    return ((st.st_mode & 07777) == MISSING_MODE && rmdir(previous) == 0) ||
           rename(previous, live) == 0;
}

/* Moves the replaced data out of the subvolume, by a reflink copy on btrfs. Returns the data's final path. */
static const char *move_out_of_live(struct backup_job *job, const struct restore_paths *paths)
{
    const char *draft = arena_printf(&job->mem, "%s" POOL_INCOMING, paths->kept);
    struct subprocess cp = {
        .argv = (const char *[]){"cp", "-aT", "--reflink=always", paths->previous, draft, NULL}};

    /* The rename only works in a plain pool. */
    if (!path_exists(paths->kept) && file_make_directory(draft, 0700) == 0 && rmdir(draft) == 0)
        (void)rename(paths->previous, paths->kept);
    if (!path_exists(paths->kept) &&
        !(backup_job_remove(job, draft) && file_make_directory(draft, 0700) == 0 &&
          subprocess_run(&cp, &job->mem) == 0 && backup_job_sync(job, draft) &&
          backup_job_rename(job, draft, paths->kept) && backup_job_sync(job, paths->kept))) {
        (void)backup_job_remove(job, draft);
        return paths->previous;
    }
    (void)rename(paths->previous, arena_printf(&job->mem, "%s" POOL_RETIRED, paths->previous));
    (void)rmdir(paths->download);
    return paths->kept;
}

static bool replace_all(struct backup_job *job, const struct restore_paths *paths)
{
    bool ok = path_exists(paths->previous) || backup_job_fail(job, "the download is gone"),
         undone = true;

    for (uint32_t i = 0; ok && i < job->order.parts_n; i++)
        ok = replace_part(job, paths, i);
    ok = ok && backup_job_sync(job, paths->previous);
    for (uint32_t i = 0; !ok && i < job->order.parts_n; i++)
        undone = roll_back_part(job, paths, i) && undone;
    return ok || backup_job_fail(job, "%s; the former data are %s%s", buf_cstr(&job->why),
                                 undone ? "in place" : "partly in ", undone ? "" : paths->previous);
}

bool restoring_replace(struct backup_job *job)
{
    struct restore_paths paths;

    if (!find_paths(&paths, job) ||
        !((paths.kept && path_exists(paths.kept)) || replace_all(job, &paths)))
        return false;
    if (job->order.discard && !paths.live)
        return backup_job_remove(job, paths.previous);
    job->result.text = wire_text_sanitize(
        &job->mem, bytes_str(paths.kept ? move_out_of_live(job, &paths) : paths.previous),
        BACKUP_RESULT_TEXT_MAX);
    return true;
}

/* ---- list and secrets ---- */

static struct snapshot_info describe_snapshot(const struct restic_snapshot *s,
                                              const struct wal_chain *chain, struct arena *mem)
{
    const struct wal_link *link = wal_chain_find_link(chain, s);
    struct bytes *parts = arena_array(mem, s->parts_n, sizeof(*parts));

    for (uint32_t i = 0; i < s->parts_n; i++)
        parts[i] = wire_text_sanitize(mem, s->parts[i].name, SNAPSHOT_INFO_PARTS_MAX);
    return (struct snapshot_info){
        .id = bytes_of(s->id, strnlen(s->id, RESTIC_SHORT_ID)),
        .time_ms = s->time_ms,
        .slot = wire_text_sanitize(mem, bytes_str(s->host + strlen(RESTIC_SLOT_PREFIX)),
                                   SNAPSHOT_INFO_SLOT_MAX),
        .parts = parts,
        .parts_n = s->parts_n,
        .suspension = backup_history_read_suspension(s, mem),
        .replays_until_ms = link ? wal_chain_find_reach(chain, link) : 0};
}

const struct restic_snapshot *restoring_choose(struct restic *ret, struct backup_job *job)
{
    struct restic_snapshots all;

    return list_repository(ret, &all, job) ? choose_snapshot(job, &all) : NULL;
}

bool restoring_list(struct backup_job *job, struct buf *out)
{
    struct restic_snapshots all;
    struct restic r;

    if (!list_repository(&r, &all, job))
        return false;
    if (all.count + all.unreadable_n > SNAPSHOT_LIST_SNAPSHOTS_MAX_ITEMS)
        return backup_job_fail(job, "the repository has too many snapshots: use restic itself");
    struct snapshot_info *infos =
        arena_array(&job->mem, all.count + all.unreadable_n, sizeof(*infos));
    struct snapshot_list list = {.snapshots = infos};
    struct wal_chain chain =
        wal_chain_read(&all, /* slot= */ bytes_str("0"), &job->mem); /* it has the volumes */

    for (size_t i = 0; i < all.unreadable_n; i++) /* these have no slot and no time */
        infos[list.snapshots_n++].id =
            wire_text_sanitize(&job->mem, bytes_str(all.unreadable[i]), RESTIC_SHORT_ID);
    for (size_t i = 0; i < all.count; i++) {
        if (is_data_snapshot(&all.items[i]))
            infos[list.snapshots_n++] = describe_snapshot(&all.items[i], &chain, &job->mem);
    }
    snapshot_list_encode(out, &list);
    return true;
}

bool restoring_read_secrets(struct backup_job *job)
{
    struct restic_snapshots all;
    struct restic r;

    if (!list_repository(&r, &all, job) || !restic_check_complete(job, &all))
        return false;
    const struct restic_snapshot *s = restic_find_newest(&all, RESTIC_SECRETS, /* until_ms= */ 0);

    if (!s)
        return true;
    struct subprocess call = {
        .argv = (const char *[]){"dump", "--no-lock", "--quiet", s->id, RESTIC_SECRETS_FILE, NULL},
        .timeout_us = RESTIC_QUICK_US};

    return restic_run(&r, &call) &&
           (secrets_file_read(&job->result, call.output, &job->mem) ||
            backup_job_fail(job, "cannot read " RESTIC_SECRETS_FILE " of the snapshot %.*s",
                            RESTIC_SHORT_ID, s->id));
}
