#include "workload/runtime/data_disk.h"

#include "lib/base/arena.h"
#include "workload/runtime/rundir.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARKER_SUFFIX ".mounted"

static bool is_mount_point(const char *path)
{
    struct statx st;

    return statx(AT_FDCWD, path, 0, 0, &st) == 0 && (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

void data_disk_record(const char *data)
{
    struct arena mem = {0};

    if (is_mount_point(arena_printf(&mem, "%s/data", data)) &&
        access(arena_printf(&mem, "%s/data" MARKER_SUFFIX, data), F_OK) != 0)
        (void)rundir_write(data, "data" MARKER_SUFFIX, bytes_str(""), /* sync= */ true);
    arena_deinit(&mem);
}

bool data_disk_check(const char *root, struct buf *why)
{
    struct arena mem = {0};
    const char *marker = arena_printf(&mem, "%s" MARKER_SUFFIX, root);
    bool ok = access(marker, F_OK) != 0 || is_mount_point(root);

    if (!ok && why)
        buf_printf(why, "the data disk is not mounted: mount it, or delete %s to do without it",
                   marker);
    arena_deinit(&mem);
    return ok;
}
