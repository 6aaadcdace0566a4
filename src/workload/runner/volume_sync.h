#ifndef KITH_RUNNER_VOLUME_SYNC_H
#define KITH_RUNNER_VOLUME_SYNC_H
/*
 * `kith-run sync ARCHIVE VOLUME`: copies the files of a tar archive into a volume (workload/runtime/storage_layout.h)
 * that containers may be using. Each file is replaced atomically, and files that the archive lacks are kept.
 *
 * A container can put symbolic links into its volume, and this runs as root on the host. So tar unpacks into an empty
 * directory, and the files are renamed from there without following any link.
 */

/* Returns the exit status. A path that is a directory on one side only is an error, before anything is changed. */
int volume_sync_run(char *archive, const char *volume);

#endif
