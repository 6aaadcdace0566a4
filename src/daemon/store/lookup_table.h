#ifndef KITH_STORE_LOOKUP_TABLE_H
#define KITH_STORE_LOOKUP_TABLE_H
/*
 * The writer's side of one generation of the lookup file (lookup_format.h): the index, the heap, and the heap's free
 * blocks. It decides the order in which words are written, which is all that keeps readers safe.
 *
 * The heap is divided into blocks by size class, with four classes per doubling. A replaced row's block is free
 * immediately, and the next row of its class overwrites it, so the file does not grow as rows change. Blocks are never
 * split or merged. If there is no block for a row, the table is full and the caller creates the next one
 * (lookup_table_copy()).
 *
 * All of the file's disk space is allocated when it is created, so that a full disk is an error then and never a SIGBUS
 * later. Nothing is synced: lookup_map_verify() detects what a power failure leaves.
 */
#include "daemon/store/lookup_map.h"
#include "daemon/store/lookup_pack.h"

#define LOOKUP_CLASSES 80 /* block size classes, from 8 words to LOOKUP_ROW_MAX */

enum { LOOKUP_TABLE_FULL = 1 };

/* A test hook that is called after each written word, so that tests can stop the writer between any two words. */
typedef void lookup_trace(void *arg, uint64_t at, uint64_t word);

/* A stack of one size class's free blocks, as offsets in units of LOOKUP_ROW_ALIGN. */
struct lookup_blocks {
    uint32_t *at;
    size_t count, cap;
};

struct lookup_table {
    struct lookup_map map; /* a reader's view of `words`, for lookup_find() */
    uint64_t *words;       /* the writable mapping; NULL: not open */
    uint64_t used_slots;
    uint64_t rows;       /* rows of all kinds, without tombstones */
    uint64_t heap_next;  /* start of the never-allocated part of the heap */
    uint64_t live_words; /* total size of the blocks in use */
    uint64_t woken;      /* watchers woken by row changes, not counting retirement */
    struct lookup_blocks free[LOOKUP_CLASSES];
    lookup_trace *trace;
    void *trace_arg;
};

struct lookup_shape {
    uint64_t slots, heap_words;
};

/* Sizes a table for `rows` rows whose blocks total `live_words`, with at least twice as many slots and heap words. */
struct lookup_shape lookup_shape_for(uint64_t rows, uint64_t live_words);

/* Creates an empty table for this boot, replacing any file at `path`. Returns 0 or -errno (-ENOSPC: the disk is
 * full). */
int lookup_table_create(struct lookup_table *ret, const char *path, struct lookup_shape shape,
                        uint64_t generation);
/* Unmaps the table. The file stays. */
void lookup_table_deinit(struct lookup_table *t);

/* Returns the size of the heap block for a row of `row_words` words. */
uint64_t lookup_block_words(uint64_t row_words);

/* Returns the row with this name, or NULL. Valid until the next put. */
const uint64_t *lookup_table_get(const struct lookup_table *t, const struct lookup_name *name);

/* Writes a complete, stamped row, replacing any row of the same name. Wakes its watchers if it is a service's basic
 * row. Returns 0, or LOOKUP_TABLE_FULL without changing anything. */
int lookup_table_put(struct lookup_table *t, const uint64_t *row);

/* Copies all rows except tombstones, the highest stamp and the heartbeat. Returns 0 or LOOKUP_TABLE_FULL. */
int lookup_table_copy(struct lookup_table *to, const struct lookup_table *from);

/* A heartbeat's time on three clocks. boot_us and mono_us are 0 if this process's boot clock is offset from the
 * host's. */
struct lookup_heartbeat {
    int64_t boot_us, wall_us, mono_us;
};

void lookup_table_heartbeat(struct lookup_table *t, const struct lookup_heartbeat *beat);

/* Sets or clears RETIRED in the writable mapping `words`. Set it before replacing the file: if the writer is killed
 * in between, readers merely check for a new file, whereas in the opposite order they would never notice it. */
void lookup_retire(uint64_t *words, bool retired);
/* Wakes all watchers of a retired file. Call it after the file has been replaced. */
void lookup_wake_all(const uint64_t *words, const struct lookup_map *map);

#endif
