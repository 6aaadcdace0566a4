#include "core/state/state_internal.h"
#include "core/state/table_schema.h"

/* A forgotten host has been removed from the cluster by a verdict, a row that declares a member dead. This file
 * drops the rows that such a host owned. Their keys start with the host's id, and version.major is its incarnation. */
static bool has_host_lifetime(enum table_id table)
{
    return table_schema(table)->lifetime == LIFETIME_HOST;
}

bool forgotten_is_declared_by(struct state *s, const struct row *verdict)
{
    struct verdict_row v;
    struct wire_error err;

    return !row_is_tombstone(verdict) &&
           verdict_row_decode(&v, verdict->value, &s->scratch, &err) == 0 && v.forgotten;
}

bool forgotten_covers_row(struct state *s, const struct row *row)
{
    if (!has_host_lifetime(row->table))
        return false;

    struct bytes node = bytes_of(row->key.data, sizeof(struct ulid));
    struct content *found = table_find(&s->table, TABLE_ID_VERDICT, row->ns, node);
    const struct row *verdict = found ? content_row(found, &s->scratch) : NULL;
    return verdict && row->version.major <= verdict->version.major &&
           forgotten_is_declared_by(s, verdict);
}

/* Drops the forgotten node's rows of one table, starting at `c`, up to the verdict's incarnation. */
static void drop_rows(struct state *s, struct content *c, const struct row *verdict)
{
    struct content *next;
    struct row row;

    for (;
         c && bytes_equal(content_ns(c), verdict->ns) && bytes_starts(content_key(c), verdict->key);
         c = next) {
        next = table_next(&s->table, c);
        content_read(c, &row);
        if (row.version.major <= verdict->version.major)
            state_drop(s, c);
    }
}

void forgotten_drop_rows(struct state *s, const struct row *verdict)
{
    if (verdict->table != TABLE_ID_VERDICT || !forgotten_is_declared_by(s, verdict))
        return;
    for (unsigned i = 1; i < TABLE_COUNT; i++) {
        enum table_id table = (enum table_id)i;

        if (has_host_lifetime(table))
            drop_rows(s, table_seek(&s->table, table, verdict->ns, verdict->key), verdict);
    }
}
