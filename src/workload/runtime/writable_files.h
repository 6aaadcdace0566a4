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
 * slot's directory, `dir` is its path, and `data` is the daemon's directory.
 *
 * A copy is modified if it differs from its blob. Above 1 MiB, or without the blob, its modification time decides.
 */
#include "core/wire/wire.h"

/* Opens the slot's copy. If there is none, it is created from the directory `unpacked`. Returns -1 with errno. */
int writable_files_open(int slot, const struct mount_spec *mount, const char *unpacked,
                        struct arena *mem);

enum writable_files_scope {
    WRITABLE_FILES_OBSOLETE, /* those whose blobs are gone: no version uses them */
    WRITABLE_FILES_ALL,      /* requires that no container of the slot is running or starting */
};

/* Deletes unmodified copies. */
void writable_files_prune(const char *dir, const char *data, enum writable_files_scope scope,
                          struct arena *mem);

/* Stores the slot's modified files, at most `max`. Returns their number. */
uint32_t writable_files_list_slot(const char *dir, const char *data, struct modified_file *ret,
                                  uint32_t max, struct arena *mem);
/* The same for all slots in the directory of a service. */
uint32_t writable_files_list_service(const char *service, const char *data,
                                     struct modified_file *ret, uint32_t max, struct arena *mem);

/* Links the files of a container that version 0.3.0 started, which are in its writable layer, into its slot. Returns 1
 * if that fails, as it does across file systems. */
int writable_files_adopt(const char *data, const struct run_intent *intent);

#endif
