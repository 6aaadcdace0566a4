#ifndef KITH_STORE_STORE_H
#define KITH_STORE_STORE_H
/*
 * The registry on disk: a write-ahead log (redo.h) in front of an LMDB file (Howard Chu, Lightning Memory-Mapped
 * Database) in the data directory, private to one kithd. It knows nothing of rows: the state machine defines the keys
 * and values.
 *
 * store_write() appends any number of batches to the log with one write and one sync (group commit). They reach the
 * disk together or not at all. store_checkpoint() checkpoints the log into the file in one transaction, in key order
 * and with each key once. Two log files alternate, so that writing continues meanwhile. After a crash the state is the
 * file plus the later entries of the log. store_load() reads both, so that opening writes nothing.
 *
 * The store has no thread of its own. One thread, the writer, calls everything except store_checkpoint(), store_copy()
 * and store_stats(). Those may run in one other thread at a time, between store_checkpoint_begin() and
 * store_checkpoint_end().
 *
 * The map is enlarged before a transaction could fill it, and freed pages are counted (store_stats()). When the disk is
 * full, the log keeps working as long as its files have space. STORE_REDO_MAX limits the data that waits for a
 * checkpoint, and so the time that opening takes.
 *
 *     DIR/registry.mdb          the file: tables `about`, `record`, `local`
 *     DIR/registry.mdb-lock     LMDB's own
 *     DIR/registry.redo-0, -1   the log
 *     DIR/registry.pid          locked by the kithd that has the directory open; holds its pid
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include "lib/base/buf.h"

/* The initial size of the memory map, which doubles as the data grows. It does not affect the size of the files. */
#define STORE_MAP_BYTES ((size_t)64 << 20)

/* The log file size that triggers a checkpoint. Large enough that frequently written or adjacent rows share one page
 * write. */
#define STORE_CHECKPOINT_BYTES ((uint64_t)16 << 20)
/* A log file of this size accepts no more entries. This also bounds a checkpoint's dirty pages and memory. */
#define STORE_REDO_MAX ((uint64_t)64 << 20)

/* Incremented when the layout changes. Format 2 has the write-ahead log. Older formats can still be read. */
#define STORE_FORMAT 2u

struct store;

enum store_problem {
    STORE_FOREIGN = 1, /* not a Kith registry: another program's file, or overwritten */
    STORE_TORN,       /* The file is truncated or older than its log, as after a partial restore. */
    STORE_LOCKED,     /* another kithd has the directory open */
    STORE_VERSION,    /* written by a newer version */
    STORE_PERMISSION, /* this user cannot read or write the directory or a file in it */
    STORE_FULL,       /* the disk, the quota or the file size limit is exhausted */
    STORE_BROKEN,     /* any other disk or LMDB failure */
};

/* Opens the store in `dir`, creating the directory and the files if needed. Returns 0, or an enum store_problem with
 * the reason and advice appended to *why and *ret set to NULL. */
int store_open(struct store **ret, const char *dir, struct buf *why);
void store_close(struct store *s);

/* store_load() returns the contents of the file merged with the log, for the state machine's start. The store owns
 * the arrays, whose values point into the mapped file or the loaded log. They are valid until store_load_end(), and
 * nothing may be written before that call. Returns 0 or STORE_BROKEN. */
struct store_content {
    const struct bytes *records; /* in order of their keys */
    size_t records_n;
    const struct local_row *locals;
    size_t locals_n;
};

int store_load(struct store *s, struct store_content *ret);
void store_load_end(struct store *s);

/* Writes the batches in order, and syncs. Returns 0 once all are durable. After STORE_FULL, STORE_PERMISSION or
 * STORE_BROKEN none is acknowledged, the store stays usable, and the caller may retry the same batches.
 * store_last_error() has the reason. */
int store_write(struct store *s, const struct effect_store *const *batches, size_t batches_n);

/* Returns the message for the writer's last failure. Valid until the next call on the store. */
const char *store_last_error(struct store *s);

/* ---- checkpoints ---- */

/* Overrides STORE_CHECKPOINT_BYTES. */
void store_set_checkpoint_size(struct store *s, uint64_t bytes);
/* True if a log file is sealed, the active one has reached the checkpoint size, or only a checkpoint can free space. */
bool store_needs_checkpoint(const struct store *s);
/* True if a log file is sealed: its checkpoint is pending or running. */
bool store_has_sealed(const struct store *s);
/* True if the active log file is full. Do not write until the pending checkpoint has finished. */
bool store_is_log_full(const struct store *s);

/* Seals the active log file and switches to the other one. Does nothing if a failed checkpoint has left a sealed
 * file. */
void store_checkpoint_begin(struct store *s);
/* Applies the sealed log file to the LMDB file. Returns 0, or STORE_FULL, STORE_PERMISSION or STORE_BROKEN with the
 * reason in *why. A failure loses nothing; retry later. */
int store_checkpoint(struct store *s, struct buf *why);
/* Takes the result of store_checkpoint(). On success, the sealed log file becomes free for reuse. */
void store_checkpoint_end(struct store *s, int problem);

/* Writes a compacted copy of all checkpointed data to `path`. Call it instead of store_checkpoint(), or after it.
 * store_open() accepts the copy as registry.mdb. Returns 0, or an enum store_problem with the reason in *why. */
int store_copy(struct store *s, const char *path, struct buf *why);

/* Statistics for `kith host info`. Any thread may read them. */
struct store_stats {
    uint64_t syncs;       /* log syncs since the store was opened; measures group commit */
    uint64_t checkpoints; /* successful checkpoints */
    uint64_t redo_bytes;  /* in the log, not checkpointed yet */
    uint64_t file_bytes;  /* up to the last page in use */
    uint64_t map_bytes;   /* size of the memory map */
    uint64_t free_pages;  /* pages on LMDB's free list */
};

void store_stats(const struct store *s, struct store_stats *ret);

#endif
