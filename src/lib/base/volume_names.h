#ifndef KITH_BASE_VOLUME_NAMES_H
#define KITH_BASE_VOLUME_NAMES_H
/* Names of volumes, and digests of blobs (content-addressed data). Both become parts of paths. Data directories are
 * named SERVICE/SLOT, where the slot is an instance's position in its service. */
#include "lib/base/ulid.h"

/* Named volumes are stored as if they were the slots of this service: workload/runtime/storage_layout.h. */
#define VOLUMES_SERVICE "_volumes"
#define BLOBS_SERVICE   "_blobs" /* likewise, with the digest as the slot */
/* the working files of kith-backup: workload/storage/backup_job.h */
#define BACKUPS_SERVICE "_backups"

#define VOLUME_NAME_LONGEST 200
#define VOLUME_NAME_RULE                                                                           \
    "a volume's name has 1 to 200 letters, digits, _, . and -, and begins with a letter or digit"

/* Ends the name of a volume that stands in for a tmpfs which several services share. */
#define VOLUME_TMPFS_SUFFIX "..tmpfs"

#define BLOB_DIGEST_LEN 64
/* The name of a single file inside its archive, and inside a volume that holds only that file. */
#define BLOB_SINGLE_FILE "file"

bool volume_name_is_valid(struct bytes name);

/* A data directory that is a volume (core/control/storage/directory_volumes.h) is named after its path below DATA/data:
 * SERVICE/0, or SERVICE/0.old-ID once an empty one has replaced it. */
#define VOLUME_DIRECTORY_SLOT "0"

/* True for a valid name of either a named volume or a directory volume. */
bool volume_ref_is_valid(struct bytes name);
bool volume_is_directory(struct bytes name);
/* The parts before and after the slash. */
struct bytes volume_directory_service(struct bytes name);
struct bytes volume_directory_slot(struct bytes name);
/* True for SERVICE/0. */
bool volume_directory_is_current(struct bytes name);

/* SHA-256 in lower case hexadecimal digits. */
bool blob_digest_is_valid(struct bytes digest);

/* Derives a stand-in lineage (the id of a data directory's history) from a valid digest, for code that treats a blob
 * like a data directory. */
struct ulid blob_lineage(struct bytes digest);

#endif
