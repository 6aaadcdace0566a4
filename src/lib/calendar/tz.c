#include "lib/calendar/tz.h"

#include "lib/base/ascii.h"
#include "lib/base/mem.h"
#include "lib/calendar/civil.h"
#include "lib/calendar/tz_rule.h"

#include <string.h>

#define HEADER_LEN 44u
#define TYPE_LEN   6u /* a local time type record: offset, DST flag, name index */

struct transition {
    int64_t at_s;
    int32_t offset_s; /* applies from at_s on */
};

struct tz {
    int32_t initial_offset_s; /* offset before the first transition */
    /* `rule` applies after the last transition; otherwise that transition's offset does. */
    bool has_rule;
    struct tz_rule rule;
    uint32_t changes_n;
    struct transition changes[];
};

bool tz_is_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool letter = ascii_is_alnum(c) || c == '_' || c == '-' || c == '+';

        if (!letter && !(c == '/' && i > 0 && i + 1 < name.len && name.data[i - 1] != '/'))
            return false;
    }
    return name.len > 0;
}

/* ---- parsing ---- */

struct header {
    uint8_t version;
    uint32_t utc, standard, leaps, changes, types, chars;
};

static uint64_t read_big_endian(const uint8_t *at, size_t len)
{
    uint64_t n = 0;

    for (size_t i = 0; i < len; i++)
        n = n << 8 | at[i];
    return n;
}

/* Returns false if the header is malformed or has an implausible count. */
static bool read_header(struct header *ret, struct bytes file)
{
    uint32_t *const counts[] = {&ret->utc,     &ret->standard, &ret->leaps,
                                &ret->changes, &ret->types,    &ret->chars};

    if (file.len < HEADER_LEN || memcmp(file.data, "TZif", 4) != 0)
        return false;
    ret->version = file.data[4];
    for (size_t i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
        *counts[i] = (uint32_t)read_big_endian(file.data + 20 + 4 * i, 4);
        if (*counts[i] > TZ_FILE_MAX)
            return false;
    }
    return true;
}

/* Returns the size of the data block after the header, for timestamps of `time_len` bytes. */
static size_t block_len(const struct header *h, size_t time_len)
{
    return h->changes * (time_len + 1) + h->types * TYPE_LEN + h->chars +
           h->leaps * (time_len + 4) + h->standard + h->utc;
}

static struct bytes skip_bytes(struct bytes b, size_t len)
{
    if (len > b.len)
        len = b.len;
    return bytes_of(b.data + len, b.len - len);
}

static int32_t offset_of(const uint8_t *types, uint32_t type)
{
    return (int32_t)(uint32_t)read_big_endian(types + type * TYPE_LEN, 4);
}

static bool read_changes(struct tz *z, const struct header *h, const uint8_t *at)
{
    const uint8_t *kinds = at + 8 * h->changes, *types = kinds + h->changes;

    z->initial_offset_s = offset_of(types, 0);
    for (uint32_t i = 0; i < h->changes; i++) {
        struct transition *c = &z->changes[i];

        if (kinds[i] >= h->types)
            return false;
        *c = (struct transition){(int64_t)read_big_endian(at + 8 * i, 8),
                                 offset_of(types, kinds[i])};
        if (i > 0 && c->at_s <= c[-1].at_s)
            return false;
    }
    z->changes_n = h->changes;
    return true;
}

/* Reads the footer: a rule between two line feeds, which may be empty. */
static bool read_rule(struct tz *z, struct bytes footer)
{
    const uint8_t *end = footer.len > 1 && footer.data[0] == '\n'
                             ? memchr(footer.data + 1, '\n', footer.len - 1)
                             : NULL;

    if (!end)
        return false;
    struct bytes text = bytes_of(footer.data + 1, (size_t)(end - footer.data) - 1);

    z->has_rule = text.len > 0;
    return !z->has_rule || tz_rule_parse(&z->rule, text);
}

struct tz *tz_new(struct bytes file)
{
    struct header h;

    if (file.len > TZ_FILE_MAX || !read_header(&h, file) || h.version < '2')
        return NULL;
    file = skip_bytes(file, HEADER_LEN + block_len(&h, 4)); /* skip the 32-bit data of version 1 */
    if (!read_header(&h, file) || !h.types)
        return NULL;
    struct bytes block = skip_bytes(file, HEADER_LEN), footer = skip_bytes(block, block_len(&h, 8));

    if (!footer.len)
        return NULL;
    struct tz *z = mem_alloc(sizeof(*z) + h.changes * sizeof(z->changes[0]));

    if (!read_changes(z, &h, block.data) || !read_rule(z, footer)) {
        mem_free(z);
        return NULL;
    }
    return z;
}

void tz_free(struct tz *z)
{
    mem_free(z);
}

/* ---- queries ---- */

/* Counts the transitions at or before `at_s`. */
static uint32_t count_changes_until(const struct tz *z, int64_t at_s)
{
    uint32_t low = 0, high = z->changes_n;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (z->changes[middle].at_s <= at_s)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct tz_span tz_span(const struct tz *z, int64_t at_s)
{
    struct tz_span span = {.from_s = INT64_MIN, .until_s = INT64_MAX};

    if (!z)
        return span;
    uint32_t n = count_changes_until(z, at_s);

    if (n == z->changes_n && z->has_rule)
        span = tz_rule_span(&z->rule, at_s);
    else
        span.offset_s = n ? z->changes[n - 1].offset_s : z->initial_offset_s;
    if (n && span.from_s < z->changes[n - 1].at_s)
        span.from_s = z->changes[n - 1].at_s;
    if (n < z->changes_n)
        span.until_s = z->changes[n].at_s;
    return span;
}

int64_t tz_local_to_utc(const struct tz *z, int64_t local_s)
{
    /* No zone is more than a day from UTC, and no transition has moved clocks by more than a day. */
    struct tz_span span = tz_span(z, local_s - 2 * CIVIL_DAY);

    while (span.until_s != INT64_MAX && local_s - span.offset_s >= span.until_s)
        span = tz_span(z, span.until_s);
    int64_t at_s = local_s - span.offset_s;

    return at_s < span.from_s ? span.from_s : at_s;
}
