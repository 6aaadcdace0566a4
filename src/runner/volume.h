#ifndef KITH_CMD_KITH_RUN_VOLUME_H
#define KITH_CMD_KITH_RUN_VOLUME_H
/*
 * The folders of this host that a container sees. Those that are kept with the slot lie in its data folder by the path
 * that they have in the container, and begin with what the image has there.
 */
#include "base/arena.h"
#include "runtime/container.h"

/* One for each volume of the intent. `root`: the container's files. As child_start(). */
int volume_folders(const char *const **ret, const struct run_intent *intent, const char *root,
                   const struct container_user *who, struct arena *mem, char *why, size_t why_size);

/* Fills an empty volume (runtime/storage_layout.h) with what the image below `root` has at `at`. 0, or 1 with errno. */
int volume_fill(const char *volume, const char *root, const char *at, struct arena *mem);

#endif
