#include "workload/storage/pool_probe.h"

#include "core/wire/fault_text.h"
#include "core/wire/text.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/storage_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* A database needs more than the probe's block: a segment of PostgreSQL's log has 16 MiB. */
#define FREE_MIN   (UINT64_C(16) << 20)
#define GROWTH_MIN (UINT64_C(64) << 20)

/* Returns 0 or errno. */
static int write_block(const char *directory)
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

bool pool_probe_run(struct pool_set *s)
{
    struct arena *mem = &s->job->mem;
    const char *data = arena_printf(mem, "%s/data", s->job->data), *fault = "";

    if (data_disk_hides_data(data, /* why= */ NULL)) {
        s->result.fault = bytes_str(FAULT_TEXT_HIDDEN);
        return true;
    }
    if (ulid_is_zero(&s->order->set))
        data_disk_record(data); /* an operator may have accepted a new disk */
    s->directory = ulid_is_zero(&s->order->set) ? data
                                                : arena_printf(mem, "%s/" POOL_DIRECTORY "/%s",
                                                               data, ulid_text(&s->order->set).s);
    if (access(s->directory, F_OK) != 0 && pool_exists(s->job))
        (void)pool_open(&s->pool, s->job, /* create= */ false);
    int error = write_block(s->directory);
    struct disk_space pool = disk_measure(s->directory), disk = disk_measure(data);
    bool is_full = error == ENOSPC || (!pool.error && pool.free < FREE_MIN);

    if (!data_disk_check(data, /* why= */ NULL))
        fault = "its data disk is not mounted";
    else if (error == ENOENT && s->directory != data)
        fault = FAULT_TEXT_SET_MISSING;
    else if (is_fault_of_disk(error))
        fault = arena_printf(mem, "its disk fails: %s", strerror(error));
    else if (!has_copy(s))
        fault = "its latest copy is missing from its disk";
    else if (is_full && disk.usable < GROWTH_MIN)
        fault = FAULT_TEXT_DISK_FULL;
    s->result.fault = wire_text_sanitize(mem, bytes_str(fault), POOL_RESULT_FAULT_MAX);
    return true;
}
