#ifndef KITH_CMD_KITH_UPLOAD_H
#define KITH_CMD_KITH_UPLOAD_H
/*
 * Sends local files to the cluster as blobs (control/storage/blobs.h).
 *
 * Files are packed twice and never stored: once for their digest, and again if the cluster lacks it. The peer checks
 * the digest, so files that change in between are an error. Each function returns a status of `kith`, and has reported
 * a failure.
 */
#include "cmd/kith/kith.h"
#include "spec/service_file.h"

#define UPLOAD_CONTENT_MAX (UINT64_C(2) << 30) /* of what is shipped with a version */

/* Sets `content` and `subpath` of a mount of kind content, or `seed` of one of kind volume, for the file or directory
 * at `path`. The texts live as long as *k. `owner` is the service that has the mount. Nothing is sent yet. */
int upload_mount(struct kith *k, struct mount_spec *mount, const char *path,
                 const struct service_spec *owner);
/* The same for every mount in a file whose local path beside_resolve() has made absolute. New lists are in mem. */
int upload_service_file(struct kith *k, struct service_file *file, struct arena *mem);

/* For a new volume: a directory with owners, modes and times, a tar archive, or "-" for one on standard input. */
int upload_import(struct kith *k, const char *source, struct bytes stack, struct bytes *ret_digest);

/* Marks a directory that upload_mount() has taken as a seed: it is to be copied into its volume, if that exists. Call
 * it before upload_keep_seeds(). */
int upload_mark_sync(struct kith *k, const char *path);
/* Copies the marked directories into their volumes, after upload_finish(). */
int upload_sync(struct kith *k);

/* Gives each mount of an existing volume the seed that this had, so that later local changes make no new version, and
 * warns of them. The mounts must still be valid. */
void upload_keep_seeds(struct kith *k);

/* Calls upload_keep_seeds(), sends what the cluster lacks, and waits until shipped files have their copies. */
int upload_finish(struct kith *k);
void upload_forget(struct kith *k);

#endif
