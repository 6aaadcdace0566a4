#ifndef KITH_DEPLOY_UPLOAD_H
#define KITH_DEPLOY_UPLOAD_H
/*
 * Sends local files to the cluster as blobs (core/control/storage/blobs.h).
 *
 * Files are packed twice and never stored: once for their digest, and again if the cluster lacks it. The host checks
 * the digest, so files that change in between are an error.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/connection/connection.h"
#include "formats/spec/service_file.h"

#define UPLOAD_CONTENT_MAX (UINT64_C(2) << 30) /* of the files that are shipped with a version */

struct upload;

/* The files that a command is going to send. A zeroed set is empty. */
struct upload_set {
    struct upload *first;
    const char *hidden_prefix; /* messages omit it from paths; may be NULL */
    const char *
        clone_source; /* the stack whose volumes fill the new ones, instead of seeds; may be NULL */
    bool can_sync;    /* the command has --sync, so warnings may suggest it */
    bool has_old_hosts; /* some hosts sync without an index */
};

void upload_set_deinit(struct upload_set *set);

/* ---- adding files: nothing is sent yet, and digests live as long as the set ---- */

/* Sets `content` and `subpath` of a mount of kind content, or `seed` of a mount of kind volume, for the file or
 * directory at `path`. `owner` is the service that has the mount. */
int upload_mount(struct upload_set *set, struct mount_spec *mount, const char *path,
                 const struct service_spec *owner);

/* Calls upload_mount() for each mount whose local path relative_paths_resolve() has made absolute. Allocates new
 * lists in `mem`. */
int upload_service_file(struct upload_set *set, struct service_file *file, struct arena *mem);

/* For a new volume: a directory with owners, modes and times, a tar archive, or "-" for one on standard input. With
 * `is_content`, it is a regular file that becomes the volume's only one. */
int upload_import(struct upload_set *set, const char *source, bool is_content, struct bytes stack,
                  struct bytes *ret_digest);

/* Marks a seed from upload_mount() to be copied into its volume, if the volume exists. A seed is a volume's initial
 * content. The path may also be a writable file that is shipped. Call before upload_keep_seeds(). */
int upload_mark_sync(struct upload_set *set, const char *path);

/* Returns the local path of a writable file, or NULL if it is marked or `mount` is no such file. */
const char *upload_unsynced_file(const struct upload_set *set, const struct mount_spec *mount);

/* ---- sending them ---- */

/* Gives each mount of an existing volume the seed that the volume was created with, so that later local changes make
 * no new version, and warns of such changes. The mounts must still be valid. */
int upload_keep_seeds(struct upload_set *set, struct connection *conn);

/* Calls upload_keep_seeds(), sends what the cluster lacks, and waits until shipped files have their copies. */
int upload_finish(struct upload_set *set, struct connection *conn);

/* After upload_finish(): calls `sync` for each marked directory whose volume exists, until one call fails. Prints
 * each success, because a later failure does not undo it. */
int upload_sync(struct upload_set *set,
                int (*sync)(void *user, struct bytes volume, struct bytes digest), void *user);

/* After a deploy has failed: says that the synced files stay, and where the replaced ones are. They are not restored,
 * because a migration or a running service may already depend on the new ones. */
void upload_report_synced(const struct upload_set *set);

#endif
