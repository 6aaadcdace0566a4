#ifndef KITH_STORE_FILE_H
#define KITH_STORE_FILE_H
/*
 * Small files that must be complete or absent: keys, identities, tokens. Each is written under a temporary name, synced
 * and renamed, so that a crash at any instant leaves the old content or the new.
 */
#include "lib/base/buf.h"

#include <sys/types.h>

enum { FILE_ABSENT = 1, FILE_TOO_LONG = 2, FILE_EXISTS = 3 };

/* Appends the file's content. Returns 0, FILE_ABSENT, FILE_TOO_LONG (over `max` bytes) or -errno. */
int file_read(struct buf *ret, const char *path, size_t max);

/* Appends data from `fd` until EOF. Returns 0, FILE_TOO_LONG or -errno. Data already read is kept on error. */
int file_read_all(int fd, struct buf *ret, size_t max);

/* Writes all of `content` to a blocking descriptor. Returns 0, or -errno with errno set. */
int file_write_all(int fd, struct bytes content);

/* Atomically creates or replaces the file, and syncs it and its directory. Returns 0 or -errno. An error before the
 * rename leaves the old file untouched. */
int file_write(const char *path, struct bytes content, mode_t mode);

/* Like file_write(), but returns FILE_EXISTS instead of replacing a file. */
int file_create(const char *path, struct bytes content, mode_t mode);

/* Appends to a file, creating it if needed, and syncs it. Returns 0 or -errno. After a failed write, the file is
 * truncated to its previous length. */
int file_append(const char *path, struct bytes content, mode_t mode);

/* Renames an already synced file over `path`, and syncs the directory. Returns 0 or -errno. */
int file_replace(const char *temporary, const char *path);

/* Syncs the directory that contains `path`, so that a new name in it survives a crash. Returns 0 or -errno. */
int file_sync_directory_of(const char *path);

/* Like mkdir -p. Returns 0 or -errno. */
int file_make_directory(const char *path, mode_t mode);

#endif
