/*
 * libkith's lookups: the calls of include/kith/kith.h on the mapped file. As with a seqlock, a row is copied again if
 * it changed during the copy.
 */
#include "kith/kith.h"

#include "client/libkith/reader.h"

#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SLEEP_MAX_MS 1000 /* Bounds the delay that a lost wake-up can cause. */
#define RETRY_MS     50   /* while there is no file */
#define MS_PER_S     1000
#define NS_PER_MS    1000000

/* ---- one service ---- */

/* Returns the number of matching endpoints, which may exceed `max`, or KITH_TORN if the row is inconsistent. */
static int copy_endpoints(const struct lookup_row_ref *row, const struct kith_filter *filter,
                          struct kith_endpoint *out, size_t max)
{
    int count = 0;

    for (uint32_t i = 0; i < row->endpoints && count < INT_MAX; i++) {
        struct lookup_endpoint_ref e;

        if (!lookup_endpoint(row, i, &e))
            return KITH_TORN;
        if (!reader_matches(row, &e, filter))
            continue;
        if ((size_t)count < max && !reader_copy_endpoint(row, &e, &out[count]))
            return KITH_TORN;
        count++;
    }
    return count;
}

static int read_service(const struct lookup_map *map, const struct lookup_name *name,
                        const struct kith_filter *filter, struct kith_endpoint *out, size_t max)
{
    struct lookup_row_ref row;
    int count;

    do {
        int problem = lookup_find(map, name, &row);

        if (problem)
            return reader_error(problem);
        count = row.gone ? KITH_UNKNOWN : copy_endpoints(&row, filter, out, max);
    } while (!lookup_is_unchanged(&row));
    return count;
}

int kith_lookup(struct kith_reader *k, const char *service, const struct kith_filter *filter,
                struct kith_endpoint *out, size_t max, int64_t *age_us)
{
    struct lookup_name name = reader_name(filter ? filter->space : NULL, service);
    struct mapper_ref ref;
    int problem = mapper_enter(k->mapper, name.hash, &ref);

    if (problem)
        return reader_error(problem);
    int count = read_service(ref.map, &name, filter, out, max);

    if (age_us)
        *age_us = ref.age_us;
    mapper_leave(k->mapper, &ref);
    return count;
}

/* ---- all services ---- */

/* Reads the service in a hash table slot. Returns 0, LOOKUP_NO_ROW if it has none, or LOOKUP_TORN. */
static int read_slot(const struct lookup_map *map, uint64_t i, struct kith_service *ret)
{
    struct lookup_row_ref row;
    bool good;

    do {
        int problem = lookup_row_at(map, i, &row);

        if (problem)
            return problem;
        good = row.space_len <= LOOKUP_NAME_MAX && row.name_len <= LOOKUP_NAME_MAX &&
               lookup_copy_text(&row, lookup_row_space(&row), ret->space) &&
               lookup_copy_text(&row, lookup_row_name(&row), ret->name);
        ret->endpoints = row.endpoints;
        ret->index = row.stamp;
    } while (!lookup_is_unchanged(&row));
    if (!good)
        return LOOKUP_TORN;
    return row.gone ? LOOKUP_NO_ROW : 0;
}

int kith_next(struct kith_reader *k, struct kith_cursor *cursor, struct kith_service *ret)
{
    struct mapper_ref ref;
    int problem = mapper_enter(k->mapper, 0, &ref);

    if (problem)
        return reader_error(problem);
    if (cursor->generation != ref.map->generation)
        *cursor = (struct kith_cursor){.generation = ref.map->generation};
    problem = LOOKUP_NO_ROW;
    while (problem == LOOKUP_NO_ROW && cursor->at < ref.map->slots)
        problem = read_slot(ref.map, cursor->at++, ret);
    mapper_leave(k->mapper, &ref);
    return problem == LOOKUP_NO_ROW ? KITH_END : problem ? reader_error(problem) : 0;
}

/* ---- watching ---- */

static int64_t now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * MS_PER_S + now.tv_nsec / NS_PER_MS;
}

/* *ret is 0 for an absent service. */
static int read_change_index(const struct lookup_map *map, const struct lookup_name *name,
                             uint64_t *ret)
{
    struct lookup_row_ref row;
    int problem;

    do {
        problem = lookup_find(map, name, &row);
        *ret = problem || row.gone ? 0 : row.stamp;
    } while (!problem && !lookup_is_unchanged(&row));
    return problem == LOOKUP_TORN ? KITH_TORN : 0;
}

static struct timespec ms_to_timespec(int64_t ms)
{
    return (struct timespec){.tv_sec = ms / MS_PER_S, .tv_nsec = ms % MS_PER_S * NS_PER_MS};
}

/* FUTEX_WAIT only reads, so it works on a read-only shared mapping. The futex is keyed by the file, so wake-ups
 * cross processes and namespaces. */
static void sleep_on(const uint64_t *word, uint64_t value, int64_t ms)
{
    const uint32_t *half = (const uint32_t *)word + (__BYTE_ORDER == __BIG_ENDIAN);
    struct timespec time = ms_to_timespec(ms);

    if (syscall(SYS_futex, half, FUTEX_WAIT, (uint32_t)value, &time, NULL, 0) < 0 &&
        errno != EAGAIN && errno != EINTR && errno != ETIMEDOUT)
        nanosleep(&time, NULL); /* no futex support: fall back to polling */
}

/* Checks once, and sleeps up to `ms` if nothing has changed. Returns 0, KITH_TIMED_OUT, or another kith_error. */
static int watch_once(struct kith_reader *k, const struct lookup_name *name, uint64_t *index,
                      int64_t ms)
{
    struct mapper_ref ref;
    int problem = mapper_enter(k->mapper, 0, &ref);
    uint64_t current;

    if (problem)
        return reader_error(problem);
    /* Read the futex word first, so that any later change ends the sleep. */
    const uint64_t *word = lookup_watch_word(ref.map, name);
    uint64_t value = lookup_get_acquire(word);
    int error = read_change_index(ref.map, name, &current);

    if (!error && current == *index) {
        error = KITH_TIMED_OUT;
        /* A retired file gets no more wake-ups, so poll for its replacement. */
        sleep_on(word, value, ms > RETRY_MS && lookup_map_is_retired(ref.map) ? RETRY_MS : ms);
    } else if (!error) {
        *index = current;
    }
    mapper_leave(k->mapper, &ref);
    return error;
}

int kith_watch(struct kith_reader *k, const char *space, const char *service, uint64_t *index,
               int timeout_ms)
{
    struct lookup_name name = reader_name(space, service);
    int64_t end_ms = now_ms() + timeout_ms;

    for (;;) {
        int64_t left_ms = timeout_ms < 0 ? SLEEP_MAX_MS : end_ms - now_ms();
        int64_t ms = left_ms < 0 ? 0 : left_ms < SLEEP_MAX_MS ? left_ms : SLEEP_MAX_MS;
        int error = watch_once(k, &name, index, ms);

        if (error == KITH_NO_FILE && left_ms > 0) {
            struct timespec time = ms_to_timespec(ms < RETRY_MS ? ms : RETRY_MS);

            nanosleep(&time, NULL);
        } else if (error != KITH_TIMED_OUT && error != KITH_NO_FILE) {
            return error;
        } else if (left_ms <= 0) {
            return error;
        }
    }
}
