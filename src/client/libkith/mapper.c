#include "client/libkith/mapper.h"

#include "daemon/store/lookup_clock.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define NONE UINT32_MAX

struct counter { /* one shard of a mapping's reference count */
    _Alignas(64) uint32_t readers;
};

struct shared { /* wiped by fork() */
    struct counter counters[MAPPER_SLOTS][MAPPER_SHARDS];
    uint32_t replacing; /* a try-lock for replace_mapping() */
};

struct mapper {
    char *path;
    struct shared *shared;
    uint32_t current;            /* slot of the current mapping, or NONE */
    int problem;                 /* why there is no mapping */
    int64_t next_check_us[2];    /* indexed by whether the mapping is retired */
    bool occupied[MAPPER_SLOTS]; /* this and `maps` are written only under `replacing` */
    struct lookup_map maps[MAPPER_SLOTS];
};

struct mapper *mapper_new(const char *path)
{
    struct mapper *m = calloc(1, sizeof(*m));
    void *shared =
        /* cppcheck-suppress invalidFunctionArg ; it is -1 when there is no file */
        mmap(NULL, sizeof(*m->shared), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (shared != MAP_FAILED)
        madvise(shared, sizeof(*m->shared), MADV_WIPEONFORK);
    if (!m || shared == MAP_FAILED || !(m->path = strdup(path))) {
        if (shared != MAP_FAILED)
            munmap(shared, sizeof(*m->shared));
        free(m);
        return NULL;
    }
    m->shared = shared;
    m->current = NONE;
    m->problem = LOOKUP_ABSENT;
    return m;
}

void mapper_free(struct mapper *m)
{
    if (!m)
        return;
    for (unsigned i = 0; i < MAPPER_SLOTS; i++) {
        if (m->occupied[i])
            lookup_map_close(&m->maps[i]);
    }
    munmap(m->shared, sizeof(*m->shared));
    free(m->path);
    free(m);
}

/* ---- replacing ---- */

static bool is_in_use(const struct mapper *m, unsigned slot)
{
    for (unsigned i = 0; i < MAPPER_SHARDS; i++) {
        if (__atomic_load_n(&m->shared->counters[slot][i].readers, __ATOMIC_SEQ_CST))
            return true;
    }
    return false;
}

/* Unmaps old mappings without readers. A reader that increments a count after this check finds that the slot is not
 * current, and retries without reading. */
static void unmap_unused(struct mapper *m)
{
    for (unsigned i = 0; i < MAPPER_SLOTS; i++) {
        if (!m->occupied[i] || i == __atomic_load_n(&m->current, __ATOMIC_SEQ_CST) ||
            is_in_use(m, i))
            continue;
        /* Cleared first, so that a fork() in between leaks the mapping instead of unmapping it twice. */
        m->occupied[i] = false;
        lookup_map_close(&m->maps[i]);
    }
}

static unsigned find_free_slot(const struct mapper *m)
{
    for (unsigned i = 0; i < MAPPER_SLOTS; i++) {
        if (!m->occupied[i])
            return i;
    }
    return NONE;
}

/* Returns false if no slot is free or the file cannot be mapped. */
static bool map_new_file(struct mapper *m)
{
    struct lookup_map map;
    unsigned slot = find_free_slot(m);

    if (slot == NONE)
        return false;
    int problem = lookup_map_open(&map, m->path);

    if (problem) {
        __atomic_store_n(&m->problem, problem, __ATOMIC_RELAXED);
        return false;
    }
    m->maps[slot] = map;
    m->occupied[slot] = true;
    __atomic_store_n(&m->current, slot, __ATOMIC_SEQ_CST);
    return true;
}

/* Switches to the file at the path if it is a new one. Returns immediately if another thread is doing so. */
static void replace_mapping(struct mapper *m, bool retired, int64_t now_us)
{
    if (__atomic_exchange_n(&m->shared->replacing, 1, __ATOMIC_ACQUIRE))
        return;
    uint32_t current = m->current;
    bool found = false;

    unmap_unused(m);
    if (current == NONE || lookup_map_is_replaced(&m->maps[current], m->path))
        found = map_new_file(m);
    unmap_unused(m);
    if (!found)
        __atomic_store_n(&m->next_check_us[retired],
                         now_us + (retired ? MAPPER_RETIRED_US : MAPPER_RECHECK_US),
                         __ATOMIC_RELAXED);
    __atomic_store_n(&m->shared->replacing, 0, __ATOMIC_RELEASE);
}

/* ---- calls ---- */

/* Hashes a stack address, which differs between threads. */
static unsigned shard_of(const void *on_stack)
{
    return (unsigned)((((uintptr_t)on_stack >> 14) * UINT64_C(0x9e3779b97f4a7c15)) >> 60);
}

/* Takes a reference to the current mapping. Returns false if there is none. */
static bool acquire_current(struct mapper *m, struct mapper_ref *ret)
{
    ret->shard = shard_of(ret) % MAPPER_SHARDS;
    for (;;) {
        ret->slot = __atomic_load_n(&m->current, __ATOMIC_SEQ_CST);
        if (ret->slot == NONE)
            return false;
        __atomic_fetch_add(&m->shared->counters[ret->slot][ret->shard].readers, 1,
                           __ATOMIC_SEQ_CST);
        if (__atomic_load_n(&m->current, __ATOMIC_SEQ_CST) == ret->slot)
            break;
        mapper_leave(m, ret);
    }
    ret->map = &m->maps[ret->slot];
    return true;
}

void mapper_leave(struct mapper *m, const struct mapper_ref *ref)
{
    __atomic_fetch_sub(&m->shared->counters[ref->slot][ref->shard].readers, 1, __ATOMIC_RELEASE);
}

void mapper_force_check(struct mapper *m)
{
    __atomic_store_n(&m->next_check_us[0], 0, __ATOMIC_RELAXED);
    __atomic_store_n(&m->next_check_us[1], 0, __ATOMIC_RELAXED);
}

int mapper_enter(struct mapper *m, uint64_t hash, struct mapper_ref *ret)
{
    bool acquired = acquire_current(m, ret), retired = false;

    if (acquired) {
        lookup_prefetch(ret->map, hash);
        ret->age_us = lookup_map_age_us(ret->map);
        retired = lookup_map_is_retired(ret->map);
        if (ret->age_us < MAPPER_STALE_US && !retired)
            return 0;
    }
    int64_t now_us = lookup_boot_us();

    if (now_us >= __atomic_load_n(&m->next_check_us[retired], __ATOMIC_RELAXED)) {
        if (acquired)
            mapper_leave(m, ret);
        replace_mapping(m, retired, now_us);
        acquired = acquire_current(m, ret);
    }
    if (!acquired)
        return __atomic_load_n(&m->problem, __ATOMIC_RELAXED);
    ret->age_us = lookup_map_age_us(ret->map);
    return 0;
}
