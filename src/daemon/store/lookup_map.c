#include "daemon/store/lookup_map.h"

#include "daemon/store/lookup_clock.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* A row that changes during a read is read again. Each retry means that the writer made progress, so only a corrupt
 * file reaches this limit. */
#define TRIES_MAX 100000
/* The most units of a row to prefetch. A unit is one cache line on most CPUs. */
#define PREFETCH_UNITS 32

/* ---- opening ---- */

static int problem_from_errno(int error)
{
    switch (error) {
    case ENOENT:
    case ENOTDIR:
        return LOOKUP_ABSENT;
    case EACCES:
    case EPERM:
        return LOOKUP_DENIED;
    default:
        return LOOKUP_SYSTEM;
    }
}

static uint64_t swap_bytes(uint64_t word)
{
    return __builtin_bswap64(word);
}

/* True if the header, the index and the heap are within the file, in that order. */
static bool is_layout_valid(const struct lookup_map *m)
{
    return m->slots != 0 && m->slots <= LOOKUP_SLOTS_MAX && (m->slots & (m->slots - 1)) == 0 &&
           m->slots_at >= LOOKUP_HEADER_WORDS && m->slots_at <= m->file_words &&
           m->slots * 2 <= m->file_words - m->slots_at &&
           m->heap_at >= m->slots_at + m->slots * 2 && m->heap_at <= m->file_words;
}

/* Fills *m from the header. Returns 0, LOOKUP_WRONG_FORMAT, LOOKUP_WRONG_VERSION or LOOKUP_TORN. */
static int read_header(struct lookup_map *m)
{
    uint64_t w[LOOKUP_FIXED_WORDS], checksum = 0;

    for (unsigned i = 0; i < LOOKUP_FIXED_WORDS; i++) {
        w[i] = lookup_get(&m->words[i]);
        if (i != LOOKUP_AT_CHECKSUM)
            checksum = lookup_checksum(checksum, w[i]);
    }
    if (w[LOOKUP_AT_MAGIC] != LOOKUP_MAGIC)
        return swap_bytes(w[LOOKUP_AT_MAGIC]) == LOOKUP_MAGIC ? LOOKUP_WRONG_VERSION
                                                              : LOOKUP_WRONG_FORMAT;
    if (w[LOOKUP_AT_VERSION] != LOOKUP_VERSION)
        return LOOKUP_WRONG_VERSION;
    m->slots_at = w[LOOKUP_AT_SLOTS_AT];
    m->slots = w[LOOKUP_AT_SLOTS];
    m->heap_at = w[LOOKUP_AT_HEAP_AT];
    m->generation = w[LOOKUP_AT_GENERATION];
    return checksum == w[LOOKUP_AT_CHECKSUM] && w[LOOKUP_AT_FILE_WORDS] == m->file_words &&
                   is_layout_valid(m)
               ? 0
               : LOOKUP_TORN;
}

/* Chooses the clock for the file's age, and verifies a file from an earlier boot, which is intact only after a clean
 * shutdown. */
static int check_file_boot(struct lookup_map *m)
{
    struct lookup_boot boot = lookup_read_boot_id();
    const uint64_t *written = &m->words[LOOKUP_AT_BOOT];
    bool other_boot = boot.id[0] != written[0] || boot.id[1] != written[1];

    m->uses_wall_clock = other_boot || (!boot.id[0] && !boot.id[1]) || lookup_boot_is_offset();
    return other_boot ? lookup_map_verify(m) : 0;
}

static int map_file(struct lookup_map *m, int fd)
{
    struct stat st;

    if (fstat(fd, &st))
        return LOOKUP_SYSTEM;
    if (!S_ISREG(st.st_mode) || st.st_size < LOOKUP_HEADER_WORDS * 8 || st.st_size % 8)
        return LOOKUP_WRONG_FORMAT;
    void *p = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fd, 0);

    if (p == MAP_FAILED)
        return LOOKUP_SYSTEM;
    m->words = p;
    m->file_words = (uint64_t)st.st_size / 8;
    m->dev = st.st_dev;
    m->ino = st.st_ino;
    int problem = read_header(m);

    return problem ? problem : check_file_boot(m);
}

int lookup_map_open(struct lookup_map *ret, const char *path)
{
    *ret = (struct lookup_map){0};
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0)
        return problem_from_errno(errno);
    int problem = map_file(ret, fd);

    close(fd);
    if (problem)
        lookup_map_close(ret);
    return problem;
}

void lookup_map_close(struct lookup_map *m)
{
    if (m->words)
        munmap((void *)(uintptr_t)m->words, m->file_words * 8);
    *m = (struct lookup_map){0};
}

bool lookup_map_is_replaced(const struct lookup_map *m, const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && (st.st_dev != m->dev || st.st_ino != m->ino);
}

bool lookup_map_is_retired(const struct lookup_map *m)
{
    return lookup_get(&m->words[LOOKUP_AT_RETIRED]) != 0;
}

static int64_t time_since_heartbeat(const struct lookup_map *m, enum lookup_header beat,
                                    int64_t now_us)
{
    int64_t beat_us = (int64_t)lookup_get(&m->words[beat]);

    return now_us > beat_us ? now_us - beat_us : 0;
}

int64_t lookup_map_age_us(const struct lookup_map *m)
{
    int64_t mono_us = (int64_t)lookup_get(&m->words[LOOKUP_AT_BEAT_MONO_US]);
    int64_t now_us = lookup_coarse_us();

    if (m->uses_wall_clock || mono_us == 0) /* 0: the daemon's boot clock is offset */
        return time_since_heartbeat(m, LOOKUP_AT_BEAT_WALL_US, lookup_wall_us());
    if (now_us - mono_us < LOOKUP_FRESH_US)
        return now_us > mono_us ? now_us - mono_us : 0;
    /* The host may have been suspended meanwhile. */
    return time_since_heartbeat(m, LOOKUP_AT_BEAT_BOOT_US, lookup_boot_us());
}

/* ---- rows ---- */

/* Parses the row's header. Returns false if the header is invalid. */
static bool read_row_header(struct lookup_row_ref *row)
{
    uint64_t size = lookup_get(&row->at[LOOKUP_ROW_SIZE]);
    uint64_t names = lookup_get(&row->at[LOOKUP_ROW_NAMES]);

    row->words = (uint32_t)size;
    row->endpoints = (uint32_t)(size >> 32);
    row->space_len = (uint8_t)names;
    row->name_len = (uint8_t)(names >> 8);
    row->gone = names & LOOKUP_ROW_NO_SERVICE;
    row->endpoints_at = (uint32_t)(LOOKUP_ROW_HEAD + lookup_words_of(row->space_len) +
                                   lookup_words_of(row->name_len));
    return row->stamp && row->words <= LOOKUP_ROW_MAX &&
           row->words <= (uint64_t)(row->end - row->at) && row->endpoints_at <= row->words &&
           row->endpoints <= (row->words - row->endpoints_at) / LOOKUP_ENDPOINT_WORDS;
}

/* Prefetches the row's cache lines, so that they load in parallel with the first. */
static inline void prefetch_row(const uint64_t *at, uint64_t units)
{
    const uint64_t *end = at + (units < PREFETCH_UNITS ? units : PREFETCH_UNITS) * LOOKUP_ROW_ALIGN;

    for (; at < end; at += LOOKUP_ROW_ALIGN)
        __builtin_prefetch(at);
}

/* Loads the row that the slot points to. Validates only enough to keep reads within the file. */
static int load_row(const struct lookup_map *m, const uint64_t *slot, struct lookup_row_ref *ret)
{
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        uint64_t pointer = lookup_get_acquire(slot), at = lookup_slot_row(pointer);

        if (at < m->heap_at || at > m->file_words || m->file_words - at < LOOKUP_ROW_HEAD)
            return LOOKUP_TORN;
        ret->end = m->words + m->file_words;
        ret->slot = slot;
        ret->slot_value = pointer;
        ret->at = m->words + at;
        prefetch_row(ret->at, lookup_slot_units(pointer));
        ret->stamp = lookup_get_acquire(&ret->at[LOOKUP_ROW_STAMP]);
        if (read_row_header(ret))
            return 0;
        if (lookup_is_unchanged(ret))
            return LOOKUP_TORN;
    }
    return LOOKUP_TORN;
}

static bool has_name(const struct lookup_row_ref *row, const struct lookup_name *name)
{
    return row->space_len == name->space_len && row->name_len == name->name_len &&
           lookup_text_equals(row, lookup_row_name(row), name->name, name->name_len) &&
           lookup_text_equals(row, lookup_row_space(row), name->space, name->space_len);
}

static const uint64_t *slot_of(const struct lookup_map *m, uint64_t i)
{
    return m->words + m->slots_at + (i & (m->slots - 1));
}

static int find_row(const struct lookup_map *m, const struct lookup_name *name,
                    struct lookup_row_ref *ret)
{
    int tries = 0;

    for (uint64_t i = 0; i < m->slots && tries < TRIES_MAX;) {
        const uint64_t *slot = slot_of(m, name->hash + i);
        uint64_t entry = lookup_get_acquire(slot);

        if (!entry)
            return LOOKUP_NO_ROW;
        if (((entry ^ name->hash) & LOOKUP_SLOT_TAG) == 0) {
            int problem = load_row(m, slot, ret);

            if (problem)
                return problem;
            if (has_name(ret, name))
                return 0;
            if (!lookup_is_unchanged(ret)) {
                tries++;
                continue;
            }
        }
        i++;
    }
    return tries ? LOOKUP_TORN : LOOKUP_NO_ROW;
}

int lookup_find(const struct lookup_map *m, const struct lookup_name *name,
                struct lookup_row_ref *ret)
{
    if (name->space_len > LOOKUP_NAME_MAX || name->name_len > LOOKUP_NAME_MAX)
        return LOOKUP_NO_ROW;
    return find_row(m, name, ret);
}

int lookup_row_at(const struct lookup_map *m, uint64_t i, struct lookup_row_ref *ret)
{
    const uint64_t *slot = slot_of(m, i);

    if (!lookup_get_acquire(slot))
        return LOOKUP_NO_ROW;
    return load_row(m, slot, ret);
}

const uint64_t *lookup_watch_word(const struct lookup_map *m, const struct lookup_name *name)
{
    struct lookup_row_ref row;

    if (find_row(m, name, &row) == 0)
        return row.slot + m->slots;
    return &m->words[LOOKUP_AT_NAMES + name->hash % LOOKUP_NAMES];
}

/* ---- the whole file ---- */

static bool is_row_intact(const struct lookup_row_ref *row)
{
    uint64_t checksum = 0;
    struct lookup_endpoint_ref e;

    for (uint32_t i = 0; i < row->words; i++) {
        if (i != LOOKUP_ROW_CHECKSUM)
            checksum = lookup_checksum(checksum, lookup_get(&row->at[i]));
    }
    for (uint32_t i = 0; i < row->endpoints; i++) {
        if (!lookup_endpoint(row, i, &e))
            return false;
    }
    return checksum == lookup_get(&row->at[LOOKUP_ROW_CHECKSUM]) &&
           row->space_len <= LOOKUP_NAME_MAX && row->name_len <= LOOKUP_NAME_MAX;
}

int lookup_map_verify(const struct lookup_map *m)
{
    for (uint64_t i = 0; i < m->slots; i++) {
        struct lookup_row_ref row;
        int problem = lookup_row_at(m, i, &row);

        if (problem == LOOKUP_NO_ROW)
            continue;
        if (problem || !is_row_intact(&row))
            return LOOKUP_TORN;
    }
    return 0;
}
