#include "workload/storage/pool_probe.h"

#include "core/wire/fault_text.h"
#include "core/wire/text.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/host_paths.h"
#include "workload/runtime/storage_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* A database needs more than the probe's block: a segment of PostgreSQL's log has 16 MiB. */
#define FREE_MIN   (UINT64_C(16) << 20)
#define GROWTH_MIN (UINT64_C(64) << 20)

int pool_probe_write(const char *directory)
{
    static const char block[4096] = "probe";
    int fd = open(directory, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
    int error = fd < 0 || write(fd, block, sizeof(block)) < 0 || fdatasync(fd) != 0 ? errno : 0;

    if (fd >= 0)
        close(fd);
    return error;
}

static bool is_fault_of_disk(int error)
{
    return error == EIO || error == EROFS || error == EUCLEAN || error == EDQUOT;
}

/* A newer snapshot may have replaced that of the order by now. */
static bool has_copy(struct pool_set *s)
{
    const struct ulid *id = &s->order->snapshot.id;
    struct backup_entries all = backup_job_list(s->job, pool_set_path(s, "snap"));

    return ulid_is_zero(id) ||
           (all.count && strcmp(all.items[all.count - 1].name, ulid_text(id).s) >= 0);
}

/* What all sets of a batch share. */
struct findings {
    const char *data;
    const char *mount_fault; /* NULL: none */
    bool has_opened, has_written;
    int write_error;
    bool is_full;
};

static int write_once(struct findings *p, const char *directory)
{
    if (p->has_written)
        return p->write_error;
    p->write_error = pool_probe_write(directory);
    p->has_written = p->write_error != ENOENT;
    struct disk_space pool = disk_measure(directory);

    p->is_full = (p->write_error == ENOSPC || (!pool.error && pool.free < FREE_MIN)) &&
                 disk_measure(p->data).usable < GROWTH_MIN;
    return p->write_error;
}

static const char *find_fault(struct pool_set *s, struct findings *p)
{
    if (!p->has_opened && access(s->directory, F_OK) != 0 && pool_exists(s->job)) {
        (void)pool_open(&s->pool, s->job, /* create= */ false);
        p->has_opened = true;
    }
    int error = access(s->directory, F_OK) == 0 ? write_once(p, s->directory) : errno;

    if (error == ENOENT && s->directory != p->data)
        return FAULT_TEXT_SET_MISSING;
    if (is_fault_of_disk(error))
        return arena_printf(&s->job->mem, "its disk fails: %s", strerror(error));
    if (!has_copy(s))
        return "its latest copy is missing from its disk";
    return p->is_full ? FAULT_TEXT_DISK_FULL : "";
}

static void probe_set(struct pool_set *s, void *arg)
{
    struct findings *p = arg;
    const char *fault = p->mount_fault ? p->mount_fault : find_fault(s, p);

    s->result.fault = wire_text_sanitize(&s->job->mem, bytes_str(fault), POOL_RESULT_FAULT_MAX);
}

static void probe_host_paths(struct pool_set *s)
{
    struct arena *mem = &s->job->mem;
    struct buf path = {0};

    if (host_paths_find_hidden(s->job->data, &path))
        s->result.fault = wire_text_sanitize(
            mem, bytes_str(arena_printf(mem, FAULT_TEXT_PATH_HIDDEN "%s", buf_cstr(&path))),
            POOL_RESULT_FAULT_MAX);
    buf_deinit(&path);
}

bool pool_probe_run(struct pool_set *s)
{
    struct arena *mem = &s->job->mem;
    struct findings p = {.data = arena_printf(mem, "%s/data", s->job->data)};
    bool has_set = !ulid_is_zero(&s->order->set);

    if (data_disk_hides_data(p.data, /* why= */ NULL))
        p.mount_fault = FAULT_TEXT_HIDDEN;
    else if (!has_set && !s->order->batch_n)
        data_disk_record(p.data); /* an operator may have accepted a new disk */
    if (!p.mount_fault && !data_disk_check(p.data, /* why= */ NULL))
        p.mount_fault = "its data disk is not mounted";
    if (s->order->batch_n)
        return pool_set_run_batch(s, probe_set, &p);
    s->directory =
        has_set ? arena_printf(mem, "%s/" POOL_DIRECTORY "/%s", p.data, ulid_text(&s->order->set).s)
                : p.data;
    probe_set(s, &p);
    if (!has_set && !s->result.fault.len)
        probe_host_paths(s);
    return true;
}
