#ifndef KITH_DEPLOY_ARCHIVE_INPUT_H
#define KITH_DEPLOY_ARCHIVE_INPUT_H
/*
 * Reads what the client of `kith deploy --archive` sends, and unpacks its archives with GNU tar.
 *
 * tar itself refuses `..`, makes absolute names relative, and creates links that could leave the directory only at its
 * end. The result is checked afterwards, so nothing is ever written or read through such a link.
 */
#include "lib/base/arena.h"

#include <sys/types.h>

#define ARCHIVE_DEFAULT_MAX_BYTES (UINT64_C(2) << 30)
#define ARCHIVE_UNTIL_END         UINT64_MAX

struct archive_input {
    int fd;
    uint64_t max_bytes, used_bytes; /* of all archives together */
};

/* As read(). Fails with ETIMEDOUT after five minutes, because sshd may take hours to notice that a client is gone. */
ssize_t archive_input_read(const struct archive_input *in, void *ret, size_t size);

/* Unpacks the next `length` bytes into `directory`, which it creates. Owners and modes are kept. Refuses special files,
 * links that leave the directory, and more than max_bytes. Returns an exit status, and has reported any error. */
int archive_input_unpack(struct archive_input *in, uint64_t length, const char *directory,
                         struct arena *mem);

#endif
