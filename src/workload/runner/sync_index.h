#ifndef KITH_RUNNER_SYNC_INDEX_H
#define KITH_RUNNER_SYNC_INDEX_H
/*
 * The hashes of the files that were last copied into a volume from a local directory: the common ancestor of a sync
 * (volume_sync.h). The file `index` next to the volume's files has a line with two hexadecimal hashes for each file,
 * of its path and of its contents.
 */
#include "lib/base/buf.h"

#define SYNC_ABSENT 0 /* the hash of a file that does not exist */

struct sync_index { /* valid and empty when zeroed */
    struct buf entries;
    size_t loaded_n; /* the first entries, which are sorted */
};

/* Returns false if the volume has no index. */
bool sync_index_load(struct sync_index *index, const char *volume);
/* Returns 0, or 1 with errno. */
int sync_index_save(const struct sync_index *index, const char *volume);
void sync_index_deinit(struct sync_index *index);

/* Finds only the paths that were loaded. Returns SYNC_ABSENT for any other. */
uint64_t sync_index_get(const struct sync_index *index, const char *path);
void sync_index_set(struct sync_index *index, const char *path, uint64_t hash);

/* Hashes the type and the contents of a file, without following a link. Entrypoints often change owners and modes, so
 * those do not count. Returns false with errno. */
bool sync_index_hash_file(int dir, const char *name, uint64_t *ret);

#endif
