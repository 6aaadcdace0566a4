#ifndef KITH_STORE_INTERNAL_H
#define KITH_STORE_INTERNAL_H
/* Declarations shared by store.c and store_checkpoint.c. */
#include "daemon/store/redo.h"
#include "daemon/store/store.h"

#include <lmdb.h>
#include <stdatomic.h>

#define STORE_FORMAT_KEY "kith-format"
#define CHECKPOINT_KEY   "kith-folded" /* holds the number of the last checkpointed log entry */

struct store {
    struct buf path; /* of the LMDB file */
    int lock_fd;
    uint64_t id; /* random, chosen when the file is created; every log entry carries it */

    /* Owned by the writer thread. */
    struct redo redo[2];
    unsigned active; /* index of the log file being written; the other is empty or sealed */
    bool sealed;     /* the other log file's checkpoint is pending or running */
    uint64_t checkpoint_bytes; /* log file size that triggers a checkpoint */
    bool disk_full;            /* the last append failed with STORE_FULL */
    uint64_t last_entry;       /* number of the newest log entry */
    uint64_t sealed_last;      /* number of the sealed file's newest entry */
    struct buf last_error;

    /* Valid between store_load() and store_load_end(). */
    MDB_txn *read_txn;
    struct redo_content loaded[2]; /* the log, the older file first */
    struct bytes *records;
    struct local_row *locals;

    /* Owned by the checkpointer between store_checkpoint_begin() and store_checkpoint_end(), otherwise by the
     * writer. */
    MDB_env *env;
    MDB_dbi metadata, record, local;
    uint64_t checkpointed; /* number of the newest log entry in the LMDB file */
    bool needs_reopen;     /* a failure may have left LMDB's environment unusable */

    _Atomic uint64_t syncs, checkpoints, file_bytes, map_bytes, free_pages, redo_bytes[2];
};

/* Maps an LMDB error code or an errno to an enum store_problem. */
int store_problem_of(int rc);
/* Replaces *why with "PATH: what; advice". Returns `problem`. */
int store_format_error(const struct store *s, struct buf *why, int problem, const char *what);
/* Counts pages for store_stats(). */
void store_update_stats(struct store *s);
/* Opens the LMDB file and its tables. Returns 0, or an enum store_problem with the reason in *why. */
int store_open_env(struct store *s, struct buf *why);

#endif
