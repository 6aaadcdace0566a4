#ifndef KITH_RUNTIME_WRITABLE_FILES_H
#define KITH_RUNTIME_WRITABLE_FILES_H
/*
 * Keeps the shipped files that a container may write to (mount_is_writable_file()) in the data directory of its slot,
 * so that the writes outlive the container.
 *
 *     @@HASH.DIGEST           the file. HASH is of its path in the container, and DIGEST of its blob
 *     @@HASH.DIGEST.shipped   contains that path, and has the modification time that the file was shipped with
 *
 * A version with another digest gets another copy, so nothing overwrites a modified file. `slot` is a descriptor of the
 * slot's directory.
 */
#include "core/wire/wire.h"

/* Opens the slot's copy. If there is none, it is created from the directory `unpacked`. Returns -1 with errno. */
int writable_files_open(int slot, const struct mount_spec *mount, const char *unpacked,
                        struct arena *mem);

/* Deletes the unmodified copies whose blobs have left the daemon's directory `data`: no version uses them. */
void writable_files_prune(int slot, const char *data, struct arena *mem);

/* Stores the modified files of all slots in the directory of a service, at most `max`. Returns their number. */
uint32_t writable_files_list_modified(const char *service, struct modified_file *ret, uint32_t max,
                                      struct arena *mem);

/* Links the files of a container that version 0.3.0 started, which are in its writable layer, into its slot. Returns 1
 * if that fails, as it does across file systems. */
int writable_files_adopt(const char *data, const struct run_intent *intent);

#endif
