#include "workload/storage/sparse_files.h"

#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK_BYTES          (64 << 10)
#define OPEN_DIRECTORIES_MAX 32
/* A write can clear these bits, and the capabilities of a program. */
#define PROGRAM_BITS (S_ISUID | S_ISGID | S_IXUSR)

static void punch_zeros(int fd, off_t size)
{
    static const char zeros[CHUNK_BYTES];
    char chunk[CHUNK_BYTES];
    off_t hole = 0;

    for (off_t at = 0; at <= size; at += CHUNK_BYTES) {
        if (pread(fd, chunk, sizeof(chunk), at) == CHUNK_BYTES &&
            memcmp(chunk, zeros, sizeof(chunk)) == 0)
            continue;
        if (at > hole &&
            fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, hole, at - hole) != 0)
            return;
        hole = at + CHUNK_BYTES;
    }
}

static int dig_file(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)position;
    if (type != FTW_F || !S_ISREG(st->st_mode) || st->st_size < CHUNK_BYTES ||
        (st->st_mode & PROGRAM_BITS))
        return 0;
    int fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);

    if (fd >= 0) {
        punch_zeros(fd, st->st_size);
        (void)futimens(fd, (struct timespec[]){st->st_atim, st->st_mtim});
        close(fd);
    }
    return 0;
}

void sparse_files_dig_holes(const char *directory)
{
    (void)nftw(directory, dig_file, OPEN_DIRECTORIES_MAX, FTW_PHYS | FTW_MOUNT);
}
