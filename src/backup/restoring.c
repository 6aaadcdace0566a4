#include "backup/restoring.h"

#include "backup/restic.h"
#include "backup/secrets_file.h"
#include "os/file.h"
#include "view/rfc3339.h"
#include "wire/text.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SHORT_ID 8

static bool list_repository(struct restic *r, struct restic_snapshots *ret, struct backup_job *job)
{
    if (!restic_open(r, job))
        return false;
    if (restic_list(r, ret))
        return true;
    return ret->absent && backup_job_fail(job, "there is no repository at %s (%s)", r->repository,
                                          buf_cstr(&job->why));
}

static bool is_of_data(const struct restic_snapshot *s)
{
    return bytes_starts(bytes_str(s->host), bytes_str(RESTIC_SLOT_PREFIX));
}

/* ---- fetch ---- */

static const struct restic_snapshot *find_by_id(struct backup_job *job,
                                                const struct restic_snapshots *all)
{
    const struct restic_snapshot *found = NULL;
    size_t matches = 0;

    for (size_t i = 0; i < all->count; i++) {
        if (is_of_data(&all->items[i]) &&
            bytes_starts(bytes_str(all->items[i].id), job->order.snapshot)) {
            found = &all->items[i];
            matches++;
        }
    }
    if (matches == 1)
        return found;
    backup_job_fail(job, "%s snapshot starts with " BYTES_FMT ": `kith backups ls` lists them",
                    matches ? "more than one" : "no", BYTES_ARG(job->order.snapshot));
    return NULL;
}

static const struct restic_snapshot *choose(struct backup_job *job,
                                            const struct restic_snapshots *all)
{
    if (job->order.snapshot.len)
        return find_by_id(job, all);
    const struct restic_snapshot *found = restic_newest(all, restic_host(job), job->order.at_ms);

    if (!found)
        backup_job_fail(job, "there is no backup of this slot%s%s: `kith backups ls` lists them",
                        job->order.at_ms ? " before " : "",
                        job->order.at_ms ? rfc3339_text(job->order.at_ms).s : "");
    return found;
}

static const char *names_of(const struct backup_part *parts, uint32_t n, struct arena *mem)
{
    const char *text = "";

    for (uint32_t i = 0; i < n; i++)
        text = arena_printf(mem, "%s%s" BYTES_FMT, text, i ? ", " : "", BYTES_ARG(parts[i].name));
    return text;
}

static bool fits(struct backup_job *job, const struct restic_snapshot *s)
{
    bool same = s->parts_n == job->order.parts_n;

    for (uint32_t i = 0; i < job->order.parts_n; i++)
        same = same && restic_part(s, job->order.parts[i].name);
    return same || backup_job_fail(job,
                                   "the snapshot %.*s has %s, but the service has %s: give it the "
                                   "volumes of that time, or use restic itself",
                                   SHORT_ID, s->id, names_of(s->parts, s->parts_n, &job->mem),
                                   names_of(job->order.parts, job->order.parts_n, &job->mem));
}

static bool has_room_for(struct restic *r, const struct restic_snapshot *s)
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
    return bytes >= 0 ? backup_job_has_room(r->job, (uint64_t)bytes, "the snapshot")
                      : backup_job_fail(r->job, "restic has not reported the snapshot's size");
}

static char *replaced_path(struct backup_job *job)
{
    return arena_printf(&job->mem, "%s/" BACKUP_REPLACED "/%s." BYTES_FMT, job->root,
                        ulid_text(&job->order.request).s, BYTES_ARG(job->order.slot));
}

static char *part_path(struct backup_job *job, const char *directory, uint32_t part)
{
    return arena_printf(&job->mem, "%s/" BYTES_FMT, directory,
                        BYTES_ARG(job->order.parts[part].name));
}

static bool sync_disk(struct backup_job *job)
{
    int fd = open(job->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = (fd >= 0 && syncfs(fd) == 0) ||
              backup_job_fail(job, "cannot sync %s: %s", job->root, strerror(errno));

    if (fd >= 0)
        close(fd);
    return ok;
}

static bool download(struct restic *r, const struct restic_snapshot *s, const char *target)
{
    struct backup_job *job = r->job;
    const char *argv[] = {"restore",  "--no-lock", "--quiet", "--verify",
                          "--target", target,      s->id,     NULL};
    struct stat st;

    if (!restic_run(r, &(struct subprocess){.argv = argv}))
        return false;
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        if (lstat(part_path(job, target, i), &st) != 0 || !S_ISDIR(st.st_mode))
            return backup_job_fail(job, "the snapshot has no directory " BYTES_FMT,
                                   BYTES_ARG(job->order.parts[i].name));
    }
    /* The directory for the former data also says that the download is complete. */
    int made = sync_disk(job) ? file_make_folder(replaced_path(job), 0700) : 1;

    if (made < 0)
        backup_job_fail(job, "cannot create %s: %s", replaced_path(job), strerror(-made));
    return made == 0 && sync_disk(job);
}

/* The local copy is of data that are about to go, and the snapshot may need its space. */
bool restoring_fetch(struct backup_job *job)
{
    const char *target = backup_job_path(job, BACKUP_RESTORE);
    const struct restic_snapshot *s;
    struct restic_snapshots all;
    struct restic r;

    if (!list_repository(&r, &all, job) || !(s = choose(job, &all)) || !fits(job, s) ||
        !backup_job_remove(job, backup_job_path(job, BACKUP_STAMP)) ||
        !backup_job_remove(job, backup_job_path(job, BACKUP_COPY)) ||
        !backup_job_remove(job, target) || !has_room_for(&r, s))
        return false;
    job->result.snapshot = bytes_of(s->id, strnlen(s->id, SHORT_ID));
    job->result.time_ms = s->time_ms;
    if (download(&r, s, target))
        return true;
    (void)backup_job_remove(job, target);
    return false;
}

/* ---- replace ---- */

static bool exists(const char *path)
{
    return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool move(struct backup_job *job, const char *from, const char *to)
{
    return rename(from, to) == 0 ||
           backup_job_fail(job, "cannot move %s to %s: %s", from, to, strerror(errno));
}

/* A part whose download is gone has been replaced by an earlier attempt. */
static bool replace_part(struct backup_job *job, uint32_t part)
{
    const char *fetched = part_path(job, backup_job_path(job, BACKUP_RESTORE), part);
    const char *live = backup_job_source(job, &job->order.parts[part]);
    const char *aside = part_path(job, replaced_path(job), part);

    if (!exists(fetched))
        return exists(aside) || backup_job_fail(job, "the download of %s is gone", fetched);
    if (!exists(aside) && !exists(live) && mkdir(aside, 0700) != 0)
        return backup_job_fail(job, "cannot create %s: %s", aside, strerror(errno));
    return (exists(aside) || move(job, live, aside)) && move(job, fetched, live);
}

static bool put_back(struct backup_job *job, uint32_t part)
{
    const char *fetched = part_path(job, backup_job_path(job, BACKUP_RESTORE), part);
    const char *live = backup_job_source(job, &job->order.parts[part]);
    const char *aside = part_path(job, replaced_path(job), part);

    return !exists(aside) ||
           ((exists(fetched) || rename(live, fetched) == 0) && rename(aside, live) == 0);
}

bool restoring_replace(struct backup_job *job)
{
    const char *aside = replaced_path(job);
    bool ok = exists(aside) || backup_job_fail(job, "the download is gone"), undone = true;

    for (uint32_t i = 0; ok && i < job->order.parts_n; i++)
        ok = replace_part(job, i);
    ok = ok && sync_disk(job);
    for (uint32_t i = 0; !ok && i < job->order.parts_n; i++)
        undone = put_back(job, i) && undone;
    job->result.text = wire_text_make(&job->mem, bytes_str(aside), BACKUP_RESULT_TEXT_MAX);
    return ok || backup_job_fail(job, "%s; the former data are %s%s", buf_cstr(&job->why),
                                 undone ? "in place" : "partly in ", undone ? "" : aside);
}

/* ---- list and secrets ---- */

static struct snapshot_info describe(const struct restic_snapshot *s, struct arena *mem)
{
    struct bytes *parts = arena_array(mem, s->parts_n, sizeof(*parts));

    for (uint32_t i = 0; i < s->parts_n; i++)
        parts[i] = wire_text_make(mem, s->parts[i].name, SNAPSHOT_INFO_PARTS_MAX);
    return (struct snapshot_info){
        .id = bytes_of(s->id, strnlen(s->id, SHORT_ID)),
        .time_ms = s->time_ms,
        .slot = wire_text_make(mem, bytes_str(s->host + strlen(RESTIC_SLOT_PREFIX)),
                               SNAPSHOT_INFO_SLOT_MAX),
        .parts = parts,
        .parts_n = s->parts_n};
}

bool restoring_list(struct backup_job *job, struct buf *out)
{
    struct restic_snapshots all;
    struct restic r;

    if (!list_repository(&r, &all, job))
        return false;
    if (all.count > SNAPSHOT_LIST_SNAPSHOTS_MAX_ITEMS)
        return backup_job_fail(job, "the repository has too many snapshots: use restic itself");
    struct snapshot_info *infos = arena_array(&job->mem, all.count, sizeof(*infos));
    struct snapshot_list list = {.snapshots = infos};

    for (size_t i = 0; i < all.count; i++) {
        if (is_of_data(&all.items[i]))
            infos[list.snapshots_n++] = describe(&all.items[i], &job->mem);
    }
    snapshot_list_encode(out, &list);
    return true;
}

bool restoring_secrets(struct backup_job *job)
{
    struct restic_snapshots all;
    struct restic r;

    if (!list_repository(&r, &all, job))
        return false;
    const struct restic_snapshot *s = restic_newest(&all, RESTIC_SECRETS, /* until_ms= */ 0);

    if (!s)
        return true;
    struct subprocess call = {
        .argv = (const char *[]){"dump", "--no-lock", "--quiet", s->id, RESTIC_SECRETS_FILE, NULL},
        .timeout_us = RESTIC_QUICK_US};

    return restic_run(&r, &call) &&
           (secrets_file_read(&job->result, call.output, &job->mem) ||
            backup_job_fail(job, "cannot read " RESTIC_SECRETS_FILE " of the snapshot %.*s",
                            SHORT_ID, s->id));
}
