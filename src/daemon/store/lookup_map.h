#ifndef KITH_STORE_LOOKUP_MAP_H
#define KITH_STORE_LOOKUP_MAP_H
/*
 * Reads a lookup file (lookup_format.h): the memory-mapped hash table in which the daemon publishes service endpoints
 * to local applications. The reader trusts nothing that it reads: whatever the file holds, and even during concurrent
 * writes, no call reads out of bounds or loops forever. After lookup_map_open() there is no lock, no allocation, no
 * system call and no write. Any number of threads may share one map.
 *
 *     do {
 *         problem = lookup_find(map, ..., &row);
 *         ... lookup_endpoint(&row, i, &endpoint), lookup_copy_text(&row, ...): copies
 *     } while (!problem && !lookup_is_unchanged(&row));
 *
 * The copies are valid only once lookup_is_unchanged() returns true; before that they may be inconsistent.
 *
 * Needs only libc, because it is a part of libkith.
 */
#include "daemon/store/lookup_row.h"

#include <sys/types.h>

enum lookup_problem {
    LOOKUP_ABSENT = 1,    /* no such file: the daemon has not run here, or uses another path */
    LOOKUP_DENIED,        /* permission denied */
    LOOKUP_WRONG_FORMAT,  /* the file exists, but is not a lookup file */
    LOOKUP_WRONG_VERSION, /* another format version or byte order */
    LOOKUP_TORN,          /* truncated or damaged */
    LOOKUP_SYSTEM,        /* a system call failed; see errno */
    LOOKUP_NO_ROW,        /* the file has no row for this name */
};

struct lookup_map {
    const uint64_t *words; /* NULL: not open */
    uint64_t file_words, slots_at, slots, heap_at, generation;
    bool uses_wall_clock; /* measure the file's age with the wall clock */
    dev_t dev;
    ino_t ino;
};

/* Maps `path`. A file from before the last boot is verified in full, because a power failure may have damaged any
 * part of it. Otherwise only the header is checked. Returns 0, or one of LOOKUP_ABSENT to LOOKUP_SYSTEM with *ret
 * left closed. */
int lookup_map_open(struct lookup_map *ret, const char *path);
void lookup_map_close(struct lookup_map *m);

/* True if `path` now names a different file. False if it does not exist. */
bool lookup_map_is_replaced(const struct lookup_map *m, const char *path);
/* True if the daemon has marked the file as superseded. */
bool lookup_map_is_retired(const struct lookup_map *m);

/* lookup_map_age_us() returns the time since the daemon's last heartbeat, never negative. Ages below LOOKUP_FRESH_US
 * use a coarse clock that lags by a few milliseconds. */
#define LOOKUP_FRESH_US 2000000
int64_t lookup_map_age_us(const struct lookup_map *m);

/* Checks every row's structure and checksum. Returns 0 or LOOKUP_TORN. Only for a file without a concurrent writer. */
int lookup_map_verify(const struct lookup_map *m);

struct lookup_name {            /* a row's key; built by lookup_name() */
    const char *space, *name;   /* `space` is the namespace */
    size_t space_len, name_len; /* above LOOKUP_NAME_MAX, lookups return LOOKUP_NO_ROW */
    uint64_t hash;
};

static inline struct lookup_name lookup_name(const char *space, size_t space_len, const char *name,
                                             size_t name_len)
{
    return (struct lookup_name){.space = space,
                                .name = name,
                                .space_len = space_len,
                                .name_len = name_len,
                                .hash = lookup_hash(space, space_len, name, name_len)};
}

/* Prefetches the first slot for `hash`. Useful if the caller has other work to do before lookup_find(). */
static inline void lookup_prefetch(const struct lookup_map *m, uint64_t hash)
{
    __builtin_prefetch(m->words + m->slots_at + (hash & (m->slots - 1)));
}

/* Returns 0 if the row exists, even as a tombstone (see ret->gone). Otherwise LOOKUP_NO_ROW or LOOKUP_TORN. */
int lookup_find(const struct lookup_map *m, const struct lookup_name *name,
                struct lookup_row_ref *ret);
/* Gets the row in slot i < m->slots. Returns 0, LOOKUP_NO_ROW for an empty slot, or LOOKUP_TORN. */
int lookup_row_at(const struct lookup_map *m, uint64_t i, struct lookup_row_ref *ret);
/* Returns the word that a watcher waits on, which changes with the service. If the service has no row, the word is a
 * counter that changes when this name, or another in the same hash bucket, is added. */
const uint64_t *lookup_watch_word(const struct lookup_map *m, const struct lookup_name *name);

#endif
