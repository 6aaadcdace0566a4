#include "workload/runner/inspect.h"

#include "core/wire/mount_traits.h"
#include "lib/base/fnv.h"
#include "lib/os/procfs.h"
#include "workload/runner/probe.h"
#include "workload/runner/volume.h"
#include "workload/runtime/program_fd.h"
#include "workload/runtime/writable_files.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

static bool is_on_network(int fd)
{
    static const uint32_t types[] = {NFS_SUPER_MAGIC,  CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC,
                                     CEPH_SUPER_MAGIC, V9FS_MAGIC,       OCFS2_SUPER_MAGIC};
    struct statfs fs;

    if (fstatfs(fd, &fs) != 0)
        return false;
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        if ((uint32_t)fs.f_type == types[i])
            return true;
    }
    return false;
}

/* The boot id tells apart the disks of hosts that were cloned from one image. */
static uint64_t identify_file(int fd, const struct stat *st)
{
    char boot_id[PROCFS_BOOT_ID_LEN + 1];
    uint64_t numbers[] = {st->st_dev, st->st_ino};

    if (is_on_network(fd))
        return st->st_ino;
    procfs_boot_id(boot_id);
    return fnv_add(fnv_add(FNV_INITIAL, bytes_str(boot_id)), bytes_of(numbers, sizeof(numbers)));
}

static void inspect_paths(const struct container_spec *spec, struct mount_report *report,
                          struct arena *mem)
{
    struct host_path_info *paths = arena_array(mem, spec->mounts_n, sizeof(*paths));

    report->paths = paths;
    for (uint32_t i = 0; i < spec->mounts_n; i++) {
        const struct mount_spec *m = &spec->mounts[i];
        int fd = mount_is_host_data(m) ? open(arena_str(mem, m->host), O_PATH | O_CLOEXEC) : -1;
        struct stat st;

        if (fd < 0)
            continue;
        if (fstat(fd, &st) == 0)
            paths[report->paths_n++] = (struct host_path_info){
                .mount = i,
                .empty = S_ISDIR(st.st_mode) ? volume_is_empty(fd) : st.st_size == 0,
                .identity = identify_file(fd, &st)};
        close(fd);
    }
}

int inspect_run(const char *dir, const char *data)
{
    struct modified_file files[MOUNT_REPORT_FILES_MAX_ITEMS];
    struct mount_report report = {.files = files};
    struct run_intent intent;
    struct arena mem = {0};
    struct buf out = {0};
    bool done = probe_read_intent(&intent, &mem);

    if (done) {
        inspect_paths(&intent.container, &report, &mem);
        report.files_n =
            writable_files_list_service(dir, data, files, MOUNT_REPORT_FILES_MAX_ITEMS, &mem);
        mount_report_encode(&out, &report);
        done = ftruncate(PROGRAM_FD, 0) == 0 &&
               pwrite(PROGRAM_FD, out.data, out.len, 0) == (ssize_t)out.len;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
    return done ? 0 : 1;
}
