#ifndef KITH_BACKUP_WRITE_LIMIT_H
#define KITH_BACKUP_WRITE_LIMIT_H
/*
 * Keeps a process and its children from writing outside of one directory.
 *
 * One that may mount gets a mount namespace in which all else is read-only, and no symbolic link in the directory is
 * followed (Linux 5.14). Any process is restricted by Landlock (Linux 5.19), which does not cover modes, owners and
 * times. What the kernel lacks is left out.
 */
#include <stdbool.h>

/* For a child between fork() and exec(). False with errno. */
bool write_limit_apply(const char *directory);

#endif
