#include "core/state/state_internal.h"

static struct content *find_content(const struct state *s, enum table_id table, struct bytes key)
{
    return table_find(&s->table, table, bytes_str(STATE_NAMESPACE), key);
}

const struct row *state_get(const struct state *s, enum table_id table, struct bytes key)
{
    struct content *c = find_content(s, table, key);

    return c && !c->tombstone ? state_view(s, c) : NULL;
}

bool state_get_into(const struct state *s, enum table_id table, struct bytes key, struct row *ret)
{
    struct content *c = find_content(s, table, key);

    if (!c || c->tombstone)
        return false;
    content_read(c, ret);
    return true;
}

const struct row *state_get_any(const struct state *s, enum table_id table, struct bytes key)
{
    struct content *c = find_content(s, table, key);

    return c ? state_view(s, c) : NULL;
}

bool state_is_deleted(const struct state *s, enum table_id table, struct bytes key)
{
    const struct content *c = find_content(s, table, key);

    return c && c->tombstone;
}

uint64_t state_major(const struct state *s, enum table_id table, struct bytes key)
{
    struct content *c = find_content(s, table, key);
    struct row row;

    if (!c)
        return 0;
    content_read(c, &row);
    return row.version.major;
}

/* Returns the first content at or after `c` that has the prefix, or NULL. Skips deleted rows unless `tombstones` is
 * set. */
static struct content *first_match_from(const struct state *s, struct content *c,
                                        struct bytes prefix, bool tombstones)
{
    for (; c; c = table_next(&s->table, c)) {
        if (!bytes_equal_str(content_ns(c), STATE_NAMESPACE) ||
            !bytes_starts(content_key(c), prefix))
            return NULL;
        if (!c->tombstone || tombstones)
            return c;
    }
    return NULL;
}

static const struct row *first_row(const struct state *s, enum table_id table, struct bytes prefix,
                                   bool tombstones)
{
    struct content *c = table_seek(&s->table, table, bytes_str(STATE_NAMESPACE), prefix);

    c = first_match_from(s, c, prefix, tombstones);
    return c ? state_view(s, c) : NULL;
}

static const struct row *next_row(const struct state *s, const struct row *row, struct bytes prefix,
                                  bool tombstones)
{
    struct content *c =
        first_match_from(s, table_next(&s->table, content_of(row)), prefix, tombstones);

    return c ? state_view(s, c) : NULL;
}

const struct row *state_first(const struct state *s, enum table_id table, struct bytes prefix)
{
    return first_row(s, table, prefix, /* tombstones= */ false);
}

const struct row *state_next(const struct state *s, const struct row *row, struct bytes prefix)
{
    return next_row(s, row, prefix, /* tombstones= */ false);
}

const struct row *state_first_any(const struct state *s, enum table_id table, struct bytes prefix)
{
    return first_row(s, table, prefix, /* tombstones= */ true);
}

const struct row *state_next_any(const struct state *s, const struct row *row, struct bytes prefix)
{
    return next_row(s, row, prefix, /* tombstones= */ true);
}

bool state_walk(const struct state *s, enum table_id table, struct row *row)
{
    struct bytes all = {0};
    struct content *c = row->content
                            ? table_next(&s->table, row->content)
                            : table_seek(&s->table, table, bytes_str(STATE_NAMESPACE), all);

    c = first_match_from(s, c, all, /* tombstones= */ false);
    if (c)
        content_read(c, row);
    return c != NULL;
}

void state_digests(const struct state *s, enum table_id table, uint64_t ret[STATE_DIGESTS])
{
    struct table_walk walk;

    for (const struct content *c = table_walk(&walk, &s->table, table); c;
         c = table_walk_next(&walk))
        ret[c->digest.key_hash >> 56] ^= c->digest.hash;
}

size_t state_count(const struct state *s)
{
    return s->table.digest.rows.count;
}

uint64_t state_digest(const struct state *s)
{
    return s->table.digest.digest;
}
