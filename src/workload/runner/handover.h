#ifndef KITH_RUNNER_HANDOVER_H
#define KITH_RUNNER_HANDOVER_H
/*
 * Changes the owner of a directory tree when its service gets a dedicated user id (lib/base/own_user.h), or loses it.
 *
 * The top directory gets the new group first and the new owner last. The next start therefore notices an interrupted
 * handover and completes it, under whichever user that start has.
 *
 * Device nodes and other file systems in the tree keep their owners. So do root's files, unless the tree is root's. A
 * file with a hard link outside the tree may belong to another user: then nothing is changed, and the start fails.
 */
#include <stddef.h>
#include <sys/types.h>

/* `dir` is an open directory, and `name` is for messages. Does nothing if no dedicated user id is involved, or the
 * owner is already correct. Returns as child_start(). */
int handover_run(int dir, const char *name, uid_t uid, gid_t gid, char *why, size_t why_size);

#endif
