#ifndef KITH_CMD_KITH_RUN_VOLUME_H
#define KITH_CMD_KITH_RUN_VOLUME_H
/*
 * Creates a container's volumes, with the files that the image below `root` has at the mount point `at`. A running
 * container may change anything in them meanwhile, so all operations use descriptors (workload/runtime/beneath.h).
 */
#include "lib/base/arena.h"
#include "workload/runtime/container.h"

/* Opens or creates a `data` volume. Its path below the slot's directory is its path in the container. Returns -1
 * with errno. */
int volume_open_data(int slot, const char *root, const char *at, const struct container_user *who,
                     struct arena *mem);

/* Fills a volume (workload/runtime/storage_layout.h) if its directory `files` is empty. 0, or 1 with errno. */
int volume_fill(int volume, int files, const char *root, const char *at);

/* Whether the directory is readable and has no entries. */
bool volume_is_empty(int dir);

#endif
