#include "workload/storage/pool_convert.h"

#include "lib/os/file.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/local_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STAGED ".staged" /* the new copy before the exchange, and the old one after it */

static bool leaves(const struct pool_set *s)
{
    return ulid_is_zero(&s->order->set);
}

static char *in_live(struct pool_set *s, const char *prefix, const char *suffix)
{
    return arena_printf(&s->job->mem, "%s/%s%s%s", pool_set_live(s, &s->order->generation), prefix,
                        ulid_text(&s->order->volume).s, suffix);
}

/* The private directory around the copy. A data directory belongs to its service's user, who must not reach it while
 * root is writing to it. */
static char *enclosure(struct pool_set *s)
{
    return leaves(s) ? pool_set_place(s, &s->order->volume, POOL_INCOMING)
                     : in_live(s, ".", POOL_INCOMING);
}

static char *copy_path(struct pool_set *s)
{
    return arena_printf(&s->job->mem, "%s/d", enclosure(s));
}

static bool has_arrived(struct pool_set *s)
{
    const char *place = pool_set_place(s, &s->order->volume, /* suffix= */ NULL);
    const char *target = pool_layout_target(place, &s->job->mem);

    if (leaves(s))
        return !target && access(place, F_OK) == 0;
    return target && strcmp(target, pool_set_target(s, &s->order->volume)) == 0;
}

/* ---- copying ---- */

/* The first generation of a set has the set's id. Any other one starts from a snapshot. */
static bool provide_generation(struct pool_set *s)
{
    const char *live = pool_set_live(s, &s->order->generation);

    if (leaves(s) || access(live, F_OK) == 0)
        return true;
    if (!ulid_equal(&s->order->set, &s->order->generation))
        return backup_job_fail(s->job, "%s is missing", live);
    /* The task of another volume of the set may have created it meanwhile. */
    return backup_job_mkdir(s->job, s->directory) &&
           (pool_subvolume_create(&s->pool, live) || access(live, F_OK) == 0);
}

static bool make_room(void *arg, uint64_t bytes)
{
    struct pool_set *s = arg;

    return leaves(s) ? backup_job_has_room(s->job, s->pool.above, bytes, "the volume")
                     : pool_set_reserve(s, bytes);
}

/* A copy that has failed is removed: the services need the space more. */
static bool copy(struct pool_set *s, struct local_copy_pass *pass)
{
    struct backup_job *job = s->job;
    const char *source =
        arena_printf(&job->mem, "%s/.", pool_set_place(s, &s->order->volume, /* suffix= */ NULL));

    pass->job = job;
    pass->since_s = s->order->since_ms / 1000;
    pass->make_room = make_room;
    pass->arg = s;
    if (provide_generation(s) && (leaves(s) || pool_set_open_passage(s)) &&
        backup_job_mkdir(job, enclosure(s)) && local_copy_directory(pass, source, copy_path(s)))
        return true;
    const char *why = arena_str(&job->mem, buf_bytes(&job->why));

    (void)backup_job_remove(job, enclosure(s));
    return backup_job_fail(job, "%s", why);
}

bool pool_convert_prepare(struct pool_set *s)
{
    struct local_copy_pass pass = {.live = true};
    int64_t began_s = local_copy_stamp();

    if (has_arrived(s))
        return true;
    /* Sync now, while the services are still up. */
    if (!copy(s, &pass) || !backup_job_sync(s->job, copy_path(s)))
        return false;
    s->result.since_ms = pass.partial ? s->order->since_ms : began_s * 1000;
    return true;
}

/* ---- switching ---- */

/* Only renames the old data, because deleting many files would prolong the downtime. */
static void retire(struct pool_set *s, const char *staged)
{
    struct arena *mem = &s->job->mem;
    const char *target = pool_layout_target(staged, mem);
    const char *old = target ? arena_printf(mem, "%s/%s", s->pool.root, target) : staged;
    const char *former = arena_printf(mem, "%.*s/.%s" POOL_FORMER, (int)(strrchr(old, '/') - old),
                                      old, ulid_text(&s->order->volume).s);

    if (access(old, F_OK) == 0 && backup_job_remove(s->job, former))
        (void)rename(old, former);
    pool_layout_unlink(staged);
}

/* First discards anything staged by an interrupted attempt, which is outdated. */
static bool stage(struct pool_set *s, const char *staged)
{
    struct backup_job *job = s->job;
    const char *ready = leaves(s) ? staged : in_live(s, "", "");
    const char *link =
        arena_printf(&job->mem, POOL_LINK_PREFIX "%s", pool_set_target(s, &s->order->volume));

    pool_layout_unlink(staged);
    if (!backup_job_remove(job, staged) || !backup_job_remove(job, ready) ||
        !backup_job_rename(job, copy_path(s), ready) || !backup_job_remove(job, enclosure(s)) ||
        !backup_job_sync(job, ready))
        return false;
    return leaves(s) || symlink(link, staged) == 0 ||
           backup_job_fail(job, "cannot create %s: %s", staged, strerror(errno));
}

bool pool_convert_switch(struct pool_set *s)
{
    const char *place = pool_set_place(s, &s->order->volume, /* suffix= */ NULL);
    const char *staged = pool_set_place(s, &s->order->volume, STAGED);

    if (!has_arrived(s)) {
        if (!copy(s, &(struct local_copy_pass){.strict = true}) || !stage(s, staged))
            return false;
        if (renameat2(AT_FDCWD, staged, AT_FDCWD, place, RENAME_EXCHANGE) != 0)
            return backup_job_fail(s->job, "cannot replace %s: %s", place, strerror(errno));
    }
    if (file_sync_directory_of(place) == 0) /* else a power loss could undo the exchange */
        retire(s, staged);
    return true;
}
