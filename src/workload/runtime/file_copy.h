#ifndef KITH_RUNTIME_FILE_COPY_H
#define KITH_RUNTIME_FILE_COPY_H
/* Copies a regular file by descriptors. Both functions close `from`, which may be -1 with errno, and return 0 or an
 * errno. */

/* Atomically creates `name` in `dir`, with the owner, mode and times of `from`. */
int file_copy_create(int from, int dir, const char *name);

/* Overwrites the existing file `name` in place, so that bind mounts of it see the new contents. */
int file_copy_overwrite(int from, int dir, const char *name);

#endif
