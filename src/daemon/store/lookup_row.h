#ifndef KITH_STORE_LOOKUP_ROW_H
#define KITH_STORE_LOOKUP_ROW_H
/*
 * Reads one row of a lookup file (lookup_format.h) in place, while the writer may be overwriting it. As with a seqlock,
 * copies are valid only once lookup_is_unchanged() confirms them. Before that they may be inconsistent, so every offset
 * is checked against the row's bounds.
 *
 * These functions are inline because they are the hot path of a lookup.
 */
#include "daemon/store/lookup_format.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

struct lookup_row_ref {  /* a snapshot of a row's header; the pointers lead into the map */
    const uint64_t *end; /* end of the mapped file */
    const uint64_t *slot, *at;
    uint64_t slot_value, stamp; /* the slot's value and the row's STAMP when found */
    uint32_t words, endpoints;
    uint32_t endpoints_at; /* in words from the row's start */
    uint8_t space_len, name_len;
    bool gone; /* a tombstone, or not a service's basic row */
};

struct lookup_text_ref {
    uint32_t at; /* in words from the row's start */
    uint8_t len;
};

struct lookup_endpoint_ref {
    const uint64_t *at; /* in the file */
    uint32_t weight, distance_us;
    uint16_t port;
    uint8_t tags_n;
    uint32_t tags_at;
    struct lookup_text_ref addr, port_name, node_name;
};

/* The buffer size for a string of `len` bytes and its NUL. Rounded up, because whole words are copied. */
#define lookup_buffer_size(len) (((size_t)(len) + 8) / 8 * 8)

/* True if the row has not been replaced since it was found, so that all data read from it is consistent. */
static inline bool lookup_is_unchanged(const struct lookup_row_ref *row)
{
    __atomic_thread_fence(__ATOMIC_ACQUIRE);
    /* Read the slot first: if another row has reused the same block meanwhile, the second load sees the changed
     * stamp. */
    return lookup_get_acquire(row->slot) == row->slot_value &&
           lookup_get(&row->at[LOOKUP_ROW_STAMP]) == row->stamp;
}

static inline bool lookup_in_bounds(const struct lookup_row_ref *row, uint64_t at, uint64_t words)
{
    /* The operands come from 32-bit fields, so the sum cannot overflow. */
    return at >= LOOKUP_ROW_HEAD && at + words <= row->words;
}

/* The accessors below return false for data outside of the row, which means a concurrent write or a damaged file. */
static inline bool lookup_endpoint(const struct lookup_row_ref *row, uint32_t i,
                                   struct lookup_endpoint_ref *ret)
{
    if (i >= row->endpoints)
        return false;
    const uint64_t *e = row->at + row->endpoints_at + (uint64_t)i * LOOKUP_ENDPOINT_WORDS;
    uint64_t weight = lookup_get(&e[LOOKUP_ENDPOINT_WEIGHT]);
    uint64_t port = lookup_get(&e[LOOKUP_ENDPOINT_PORT]);
    uint64_t texts = lookup_get(&e[LOOKUP_ENDPOINT_TEXTS]);
    uint64_t more = lookup_get(&e[LOOKUP_ENDPOINT_MORE]);

    ret->at = e;
    ret->weight = (uint32_t)weight;
    ret->distance_us = (uint32_t)(weight >> 32);
    ret->port = (uint16_t)port;
    ret->addr = (struct lookup_text_ref){(uint32_t)texts, (uint8_t)(port >> 16)};
    ret->port_name = (struct lookup_text_ref){(uint32_t)(texts >> 32), (uint8_t)(port >> 24)};
    ret->node_name = (struct lookup_text_ref){(uint32_t)more, (uint8_t)(port >> 32)};
    ret->tags_n = (uint8_t)(port >> 40);
    ret->tags_at = (uint32_t)(more >> 32);
    return ret->addr.len <= LOOKUP_ADDR_MAX && ret->port_name.len <= LOOKUP_NAME_MAX &&
           ret->node_name.len <= LOOKUP_NAME_MAX && ret->tags_n <= LOOKUP_TAGS_MAX;
}

/* Copies the 16 bytes of the instance's or the node's ULID straight from the file. Through an intermediate struct,
 * the compiler would read two 8-byte stores back with one load, causing a store-forwarding stall. */
static inline void lookup_copy_id(const struct lookup_endpoint_ref *endpoint,
                                  enum lookup_endpoint_words which, uint8_t *ret)
{
    for (unsigned k = 0; k < 2; k++) {
        uint64_t word = lookup_get(&endpoint->at[which + k]);

        memcpy(ret + (size_t)k * 8, &word, 8);
    }
}

/* lookup_copy_text() copies a string and a NUL. `ret` needs lookup_buffer_size() bytes, and at least 17;
 * the bytes after the NUL are arbitrary. Most addresses and names take one or two words, so
 * two are always copied, which avoids an unpredictable branch. */
static inline bool lookup_copy_text(const struct lookup_row_ref *row, struct lookup_text_ref text,
                                    char *ret)
{
    if (text.len <= 16 && lookup_in_bounds(row, text.at, 2)) {
        for (unsigned i = 0; i < 2; i++) {
            uint64_t word = lookup_get(&row->at[text.at + i]);

            memcpy(ret + (size_t)i * 8, &word, 8);
        }
        ret[text.len] = '\0';
        return true;
    }
    uint64_t words = lookup_words_of(text.len);

    if (!lookup_in_bounds(row, text.at, words))
        return false;
    for (uint64_t i = 0; i < words; i++) {
        uint64_t word = lookup_get(&row->at[text.at + i]);

        memcpy(ret + i * 8, &word, 8);
    }
    ret[text.len] = '\0';
    return true;
}

static inline bool lookup_text_equals(const struct lookup_row_ref *row, struct lookup_text_ref text,
                                      const char *expected, size_t len)
{
    if (text.len != len || !lookup_in_bounds(row, text.at, lookup_words_of(len)))
        return false;
    const uint64_t *at = row->at + text.at;

    for (; len >= 8; len -= 8, expected += 8) {
        uint64_t word;

        memcpy(&word, expected, 8);
        if (lookup_get(at++) != word)
            return false;
    }
    return len == 0 || lookup_get(at) == lookup_last_word(expected, len);
}

static inline bool lookup_has_tag(const struct lookup_row_ref *row,
                                  const struct lookup_endpoint_ref *endpoint, const char *tag,
                                  size_t len)
{
    uint64_t at = endpoint->tags_at;

    for (uint8_t i = 0; i < endpoint->tags_n; i++) {
        if (!lookup_in_bounds(row, at, 1))
            return false;
        uint8_t tag_len = (uint8_t)lookup_get(&row->at[at]);

        if (lookup_text_equals(row, (struct lookup_text_ref){(uint32_t)at + 1, tag_len}, tag, len))
            return true;
        at += 1 + lookup_words_of(tag_len);
    }
    return false;
}

static inline struct lookup_text_ref lookup_row_space(const struct lookup_row_ref *row)
{
    return (struct lookup_text_ref){LOOKUP_ROW_HEAD, row->space_len};
}

static inline struct lookup_text_ref lookup_row_name(const struct lookup_row_ref *row)
{
    return (struct lookup_text_ref){(uint32_t)(LOOKUP_ROW_HEAD + lookup_words_of(row->space_len)),
                                    row->name_len};
}

#endif
