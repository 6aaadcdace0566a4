#ifndef KITH_RUNTIME_STORAGE_H
#define KITH_RUNTIME_STORAGE_H
/*
 * Where a host stores named volumes and blobs. kithd writes them and kith-run mounts them.
 *
 *     DATA/data/_volumes/ID/data/   the files of a named volume. ID/ has mode 0700 and is the unit that moves
 *     DATA/blobs/SHA256             a blob, complete and verified
 *
 * No service can be called _volumes, so volumes move through the code that moves the data directories of slots.
 */
#define STORAGE_VOLUME_FILES "data"
#define STORAGE_BLOBS        "blobs"

#endif
