#ifndef KITH_STORE_REDO_H
#define KITH_STORE_REDO_H
/*
 * The write-ahead log of the registry's file. It holds what store_write() has acknowledged, in order, until
 * store_checkpoint() has checkpointed that into the file. One write and one sync make an entry durable, however many
 * rows it has and wherever they belong. In the indexed file each row costs a page or two.
 *
 * One struct is one log file; the store alternates between two. An entry is
 *
 *     word 0  the store's id: entries of another registry are not read
 *     word 1  its number: one more than the previous entry, across all files
 *     word 2  the size of the rows in bytes
 *     word 3  checksum of words 0 to 2 and the rows (SipHash)
 *     rows    for each: flags (1 byte: 1 local), length of key and value (4 bytes each), key, value
 *
 * padded with zeros to a multiple of eight bytes. Words are in the host's byte order, as LMDB's are. Reading stops at
 * the first entry that is incomplete or does not have the next number. So neither a partial entry from a crash, a power
 * failure or a full disk, nor the file's contents from before its reuse, is mistaken for an entry. Such partial entries
 * were never acknowledged.
 *
 * The file grows by REDO_STEP, filled with zeros, and is overwritten when it is reused. So a sync has no metadata to
 * write.
 */
#include "core/wire/effect.h"
#include "lib/base/buf.h"

#include <stddef.h>

#define REDO_STEP 262144u

struct redo {
    int fd;
    uint64_t end; /* offset of the next entry */
    uint64_t file_size;
    struct buf entry; /* scratch */
};

/* Opens the file, creating it if needed. Returns 0 or -errno. Call redo_close() in either case. */
int redo_open(struct redo *ret, const char *path);
void redo_close(struct redo *r);

/* Allocates disk space for the first `bytes` of the file, without changing its size. Best effort. */
void redo_reserve(struct redo *r, uint64_t bytes);

/* Makes the next entry overwrite the start of the file. Call it when no entry is needed any more. */
void redo_rewind(struct redo *r);

/* Writes the batches as one entry, and syncs. Returns 0 once the entry is durable. After -errno the entry is not
 * acknowledged, though it may be replayed after a crash, and its number may be used again. */
int redo_append(struct redo *r, uint64_t store_id, uint64_t number,
                const struct effect_store *const *batches, size_t batches_n);

struct redo_content {
    struct buf bytes; /* the file's contents */
    /* From the entries above `after`, in order; they point into `bytes`. */
    struct store_write *writes;
    size_t writes_n;
    uint64_t first, last; /* numbers of those entries; 0: there are none */
    uint64_t end;         /* offset past the last valid entry, whatever its number */
};

/* Reads the valid entries with numbers above `after`. Returns 0 or -errno. */
int redo_read(const struct redo *r, uint64_t store_id, uint64_t after, struct redo_content *ret);
void redo_content_deinit(struct redo_content *c);

/* Merges the writes of `contents`, which are given oldest first, and keeps only the last write of each key. The
 * result is sorted by key, with replicated records before local ones. Returns its length; the caller frees *ret. */
size_t redo_merge_writes(const struct redo_content *contents, size_t contents_n,
                         struct store_write **ret);
int redo_compare(const struct store_write *a, const struct store_write *b);

#endif
