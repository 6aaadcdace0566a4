#ifndef KITH_RUNTIME_HOST_PATHS_H
#define KITH_RUNTIME_HOST_PATHS_H
/*
 * Decides whether the host paths of a container have their data. A disk may be mounted late or not at all. A container
 * that started meanwhile would see an empty directory, and the mount would later hide its writes.
 *
 * A path is not ready in these cases:
 *
 * - The file system on which a container has last used it is not mounted.
 * - A later mount covers the files that it has on that file system. The new disk may have a copy, but a container that
 *   was running has kept writing to the covered files.
 * - It is missing or empty, and a file system that /etc/fstab lists for it is not mounted.
 * - It is missing, although this service has used it. That is expected below /tmp and /var/tmp, and on a tmpfs.
 *
 *     DATA/host-paths/HASH           the mount point of the path with this hash
 *     DATA/host-paths/HASH.SERVICE   the id of the service with this name that has used the path
 *
 * System paths have no data (mount_is_host_data()). A missing path that Kith never creates is left to the caller, which
 * refuses the instance.
 */
#include "core/wire/gen/run.h"
#include "lib/base/buf.h"

/* `data` is the daemon's directory. Returns false with "PATH: the cause and the remedy" in `why`. It accesses the
 * paths, so it blocks while a file server hangs. */
bool host_paths_check(const char *data, const struct run_intent *intent, struct buf *why);

/* Call when the container has its mounts. Returns false with errno. */
bool host_paths_record(const char *data, const struct run_intent *intent);

/* The same for a running container, which release 0.4.0 may have started. It only adds missing records, and does not
 * access the paths. */
bool host_paths_adopt(const char *data, const struct run_intent *intent);

/* Finds a path of this host's instances whose files a later mount covers, for the alert `data-hidden`. It accesses a
 * path only if that has changed its file system, and so does not follow links. */
bool host_paths_find_hidden(const char *data, struct buf *ret_path);

/* Looks for a socket, pipe or device, which a read-only mount does not protect, and describes it in `why`. It does not
 * search /usr, which is large and static. */
bool host_paths_find_special_file(const struct container_spec *container, struct buf *why);

#endif
