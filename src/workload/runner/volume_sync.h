#ifndef KITH_RUNNER_VOLUME_SYNC_H
#define KITH_RUNNER_VOLUME_SYNC_H
/*
 * `kith-run sync ARCHIVE VOLUME`: copies the files of a tar archive into a volume (workload/runtime/storage_layout.h)
 * that containers may be using. Each file is replaced atomically, and files that the archive lacks are kept.
 *
 * Only the files that differ from the volume's index (sync_index.h) are copied. It is a conflict if the volume's file
 * differs from the index too. A volume without an index has no conflicts, and keeps each file that a sync replaces in
 * VOLUME/replaced/TIME/. So does the volume of a single file, which is overwritten in place because it is a mount.
 * Replaced files that no container has changed go to VOLUME/previous/TIME/, which has those of the last five syncs.
 *
 * A container can put symbolic links into its volume, and this runs as root on the host. So tar unpacks into an empty
 * directory, and the files are renamed from there without following any link.
 */

/* Returns the exit status. A conflict, or a path that is a directory on one side only, is an error before anything is
 * changed. */
int volume_sync_run(char *archive, const char *volume);

/* `kith-run index VOLUME`: writes the index of a volume that was just filled. Returns the exit status. */
int volume_sync_index(const char *volume);

#endif
