#include "metrics/store/columns.h"

#include "lib/base/mem.h"

#include <string.h>

static struct bytes name_of(const struct layout_entry *e)
{
    return bytes_of(e->name, e->name_len);
}

/* Returns the name's position or insertion point in by_name. */
static uint32_t position_of(const struct columns *c, struct bytes name)
{
    uint32_t low = 0, high = c->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (bytes_compare(name_of(&c->entries[c->by_name[middle]]), name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool has_name_at(const struct columns *c, uint32_t pos, struct bytes name)
{
    return pos < c->count && bytes_equal(name_of(&c->entries[c->by_name[pos]]), name);
}

static void index_column(struct columns *c, uint32_t column)
{
    uint32_t pos = position_of(c, name_of(&c->entries[column]));

    memmove(&c->by_name[pos + 1], &c->by_name[pos], (c->count - pos) * sizeof(*c->by_name));
    c->by_name[pos] = (uint16_t)column;
    c->count++;
}

static void release_column(struct columns *c, uint32_t column)
{
    uint32_t pos = position_of(c, name_of(&c->entries[column]));

    c->count--;
    memmove(&c->by_name[pos], &c->by_name[pos + 1], (c->count - pos) * sizeof(*c->by_name));
    c->entries[column].name_len = 0;
}

void columns_init(struct columns *c, const struct layout *l)
{
    *c = (struct columns){.entries = l->entries, .max = l->shape.columns};
    c->by_name = mem_alloc(c->max * sizeof(*c->by_name));
    c->last_row = mem_alloc(c->max * sizeof(*c->last_row));
    for (uint32_t i = 0; i < c->max; i++) {
        if (layout_entry_is_valid(&c->entries[i]) &&
            columns_find(c, name_of(&c->entries[i])) == COLUMNS_NONE)
            index_column(c, i);
        else if (c->entries[i].name_len)
            c->entries[i].name_len = 0;
    }
}

void columns_deinit(struct columns *c)
{
    mem_free(c->by_name);
    mem_free(c->last_row);
}

uint32_t columns_find(const struct columns *c, struct bytes name)
{
    uint32_t pos = position_of(c, name);

    return has_name_at(c, pos, name) ? c->by_name[pos] : COLUMNS_NONE;
}

static bool is_in_use(const struct columns *c, uint32_t column, uint32_t row)
{
    return c->last_row[column] && c->last_row[column] + 1 >= row;
}

/* Returns a free column, or else the least recently written one that is not in use. */
static uint32_t choose_column(const struct columns *c, uint32_t row)
{
    uint32_t best = COLUMNS_NONE;

    for (uint32_t i = 0; i < c->max; i++) {
        if (!c->entries[i].name_len)
            return i;
        if (!is_in_use(c, i, row) && (best == COLUMNS_NONE || c->entries[i].last_write_step <
                                                                  c->entries[best].last_write_step))
            best = i;
    }
    return best;
}

uint32_t columns_assign(struct columns *c, const struct history_point *p, uint32_t row,
                        const uint32_t since[LAYOUT_RINGS])
{
    uint32_t column = choose_column(c, row);

    if (column == COLUMNS_NONE)
        return column;
    struct layout_entry *e = &c->entries[column];

    if (e->name_len)
        release_column(c, column);
    memset(e, 0, sizeof(*e));
    memcpy(e->since, since, sizeof(e->since));
    memcpy(e->name, p->series.data, p->series.len);
    e->unit = p->unit;
    e->adds_up = p->adds_up;
    e->name_len = (uint8_t)p->series.len;
    layout_entry_commit(e);
    index_column(c, column);
    return column;
}
