#ifndef KITH_BACKUP_WRITE_LIMIT_H
#define KITH_BACKUP_WRITE_LIMIT_H
/*
 * Keeps a process and its children from writing outside one directory.
 *
 * A process that may mount gets a mount namespace in which everything else is read-only, and no symbolic link in the
 * directory is followed (Linux 5.14). Every process is also restricted by Landlock (Linux 5.19), which does not cover
 * modes, owners and times. A mechanism that the kernel lacks is skipped.
 */
#include <stdbool.h>

/* For a child between fork() and exec(). False with errno. */
bool write_limit_apply(const char *directory);

#endif
