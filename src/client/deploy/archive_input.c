#include "client/deploy/archive_input.h"

#include "formats/compose/tar_scan.h"
#include "formats/view/diagnostics.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define IDLE_MS    300000
#define PART_BYTES 65536

ssize_t archive_input_read(const struct archive_input *in, void *ret, size_t size)
{
    errno = ETIMEDOUT;
    return poll(&(struct pollfd){.fd = in->fd, .events = POLLIN}, 1, IDLE_MS) > 0
               ? read(in->fd, ret, size)
               : -1;
}

static int check_size(const struct archive_input *in, uint64_t more_bytes)
{
    if (more_bytes <= in->max_bytes - in->used_bytes)
        return KITH_DONE;
    return kith_failed("the project's files exceed %" PRIu64
                       " MiB: leave some out, or raise the limit with --size",
                       in->max_bytes >> 20);
}

/* Fails unless the copy ends with two zero blocks: tar accepts an archive that is cut off between two members. */
static int copy_to_tar(struct archive_input *in, uint64_t length, int tar)
{
    enum { END_BYTES = 1024 };
    uint8_t part[PART_BYTES];
    uint64_t left = length, zeros = 0;
    struct tar_scan scan = {0};

    while (left) {
        ssize_t n = archive_input_read(in, part, left < sizeof(part) ? left : sizeof(part));

        if (n < 0)
            return kith_failed("cannot read the archive: %s", strerror(errno));
        if (n == 0)
            break;
        tar_scan_feed(&scan, bytes_of(part, (size_t)n));
        if (check_size(in, (size_t)n + scan.skip_bytes))
            return KITH_FAILED;
        in->used_bytes += (size_t)n;
        left -= (size_t)n;
        for (ssize_t i = 0; i < n; i++)
            zeros = part[i] ? 0 : zeros + 1;
        (void)file_write_all(tar, bytes_of(part, (size_t)n)); /* a failure shows in tar's status */
    }
    if (zeros < END_BYTES || (left && length != ARCHIVE_UNTIL_END))
        return kith_failed("the input is not a complete, uncompressed tar archive");
    return KITH_DONE;
}

static int run_tar(struct archive_input *in, uint64_t length, const char *directory)
{
    static const char *const argv[] = {"tar",
                                       "--extract",
                                       "--file=-",
                                       "--numeric-owner",
                                       "--ignore-zeros",
                                       "--warning=no-unknown-keyword",
                                       "--warning=no-timestamp",
                                       NULL};
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) != 0)
        return kith_failed("cannot run tar: %s", strerror(errno));
    int error = spawn_start(
        &pid, &(struct spawn_plan){.argv = argv, .cwd = directory, .fds = {ends[0]}, .fds_n = 1});

    close(ends[0]);
    int status = error ? kith_failed("cannot run tar: %s", strerror(error))
                       : copy_to_tar(in, length, ends[1]);

    if (!error && status != KITH_DONE)
        kill(pid, SIGKILL);
    close(ends[1]);
    if (!error && spawn_wait(pid) != 0 && status == KITH_DONE)
        return kith_failed("the archive is refused: tar has printed the reason");
    return status;
}

static int check_entry(const char *directory, const FTSENT *entry)
{
    const char *name = entry->fts_path + strlen(directory);

    if (entry->fts_info == FTS_F || entry->fts_info == FTS_D || entry->fts_info == FTS_DP)
        return KITH_DONE;
    if (entry->fts_info != FTS_SL)
        return kith_failed("the archive is refused: .%s is not a file, a directory or a link",
                           name);
    int fd = beneath_open_in(directory, name, O_PATH, BENEATH_INSIDE);

    if (fd >= 0)
        close(fd);
    else if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP)
        return kith_failed(
            "the archive is refused: the link .%s leaves it. Replace the link with a copy, or leave it out",
            name);
    return KITH_DONE;
}

static int check_tree(char *directory)
{
    FTS *walk =
        fts_open((char *[]){directory, NULL}, FTS_PHYSICAL | FTS_NOCHDIR | FTS_COMFOLLOW, NULL);
    int status = KITH_DONE;

    if (!walk)
        return kith_failed("cannot read %s: %s", directory, strerror(errno));
    for (const FTSENT *entry; status == KITH_DONE && (entry = fts_read(walk)) != NULL;)
        status = check_entry(directory, entry);
    fts_close(walk);
    return status;
}

int archive_input_unpack(struct archive_input *in, uint64_t length, const char *directory,
                         struct arena *mem)
{
    int error = -file_make_directory(directory, 0755);

    if (error)
        return kith_failed("cannot create %s: %s", directory, strerror(error));
    if ((length != ARCHIVE_UNTIL_END && check_size(in, length)) || run_tar(in, length, directory) ||
        check_tree(arena_str(mem, bytes_str(directory))))
        return KITH_FAILED;
    /* Sparse files are larger than their archive. */
    return check_size(&(struct archive_input){.max_bytes = in->max_bytes},
                      disk_measure_tree(directory).apparent);
}
