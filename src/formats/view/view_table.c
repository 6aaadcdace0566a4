#include "formats/view/view_table.h"

#include "formats/view/term_escape.h"
#include "lib/base/mem.h"

#include <string.h>

#define GREEN  "\033[32m"
#define YELLOW "\033[33m"
#define RED    "\033[31m"

static const struct {
    const char *word, *colour;
} state_colours[] = {
    {"alive", GREEN},       {"running", GREEN},   {"healthy", GREEN},   {"passing", GREEN},
    {"good", GREEN},        {"suspect", YELLOW},  {"leaving", YELLOW},  {"pending", YELLOW},
    {"restarting", YELLOW}, {"starting", YELLOW}, {"stopping", YELLOW}, {"warning", YELLOW},
    {"waits", YELLOW},      {"dead", RED},        {"failed", RED},      {"unhealthy", RED},
    {"refused", RED},       {"bad", RED},         {"critical", RED},    {"firing", RED},
    {"degraded", YELLOW},   {"down", RED},
};

const char *view_table_colour(const char *title, struct bytes cell)
{
    if (strcmp(title, "STATE") != 0 && strcmp(title, "HEALTH") != 0)
        return NULL;
    for (size_t i = 0; i < sizeof(state_colours) / sizeof(state_colours[0]); i++) {
        if (bytes_equal_str(cell, state_colours[i].word))
            return state_colours[i].colour;
    }
    return NULL;
}

struct table {
    const struct column **columns; /* only the visible columns */
    size_t columns_n;
    size_t *widths;
    struct buf *cells; /* in row-major order */
    size_t rows_n;
    bool colours;
};

static bool has_values(const struct column *column, const struct columns *c, struct wire_list items)
{
    bool any = false;

    for (size_t row = 0; !any && row < items.n; row++) {
        json_t *value = column_value(column, c->type, items.items + row * c->type->size);
        struct buf cell = {0};

        column_print_cell(&cell, value);
        any = !bytes_equal_str(buf_bytes(&cell), "-");
        buf_deinit(&cell);
        json_decref(value);
    }
    return any;
}

static void select_columns(struct table *t, const struct columns *c, struct wire_list items,
                           struct view_table_style style)
{
    t->columns = mem_alloc(c->n * sizeof(*t->columns));
    t->widths = mem_alloc(c->n * sizeof(*t->widths));
    for (size_t i = 0; i < c->n; i++) {
        const struct column *column = &c->items[i];
        if (column->title == NULL || (column->wide && !style.wide) ||
            (column->optional && !has_values(column, c, items)))
            continue;
        size_t title = style.titles ? strlen(column->title) : 0;
        t->columns[t->columns_n] = column;
        t->widths[t->columns_n++] = column->width > title ? column->width : title;
    }
}

static void fill_cell(struct table *t, const struct columns *c, const void *item, size_t row,
                      size_t column)
{
    struct buf *cell = &t->cells[row * t->columns_n + column];
    json_t *value = column_value(t->columns[column], c->type, item);

    column_print_cell(cell, value);
    json_decref(value);
    size_t width = term_escape_width(buf_bytes(cell));
    if (width > t->widths[column])
        t->widths[column] = width;
}

static void print_cell(struct buf *out, const struct table *t, size_t column, struct bytes text)
{
    size_t width = term_escape_width(text);
    const char *colour = t->colours ? view_table_colour(t->columns[column]->title, text) : NULL;

    if (colour != NULL)
        buf_str(out, colour);
    buf_append(out, text.data, text.len);
    if (colour != NULL)
        buf_str(out, VIEW_COLOUR_END);
    if (column + 1 == t->columns_n) {
        buf_byte(out, '\n');
        return;
    }
    for (size_t i = width; i < t->widths[column] + 2; i++)
        buf_byte(out, ' ');
}

static void print_rows(struct buf *out, const struct table *t)
{
    for (size_t row = 0; row < t->rows_n; row++) {
        for (size_t i = 0; i < t->columns_n; i++)
            print_cell(out, t, i, buf_bytes(&t->cells[row * t->columns_n + i]));
    }
}

static void free_table(struct table *t)
{
    for (size_t i = 0; i < t->rows_n * t->columns_n; i++)
        buf_deinit(&t->cells[i]);
    mem_free(t->cells);
    mem_free(t->widths);
    mem_free(t->columns);
}

void view_table_print(struct buf *out, const struct columns *c, struct wire_list items,
                      struct view_table_style style)
{
    struct table t = {.rows_n = items.n, .colours = style.colours};

    select_columns(&t, c, items, style);
    t.cells = mem_alloc(t.rows_n * t.columns_n * sizeof(*t.cells));
    for (size_t row = 0; row < t.rows_n; row++) {
        for (size_t i = 0; i < t.columns_n; i++)
            fill_cell(&t, c, items.items + row * c->type->size, row, i);
    }
    for (size_t i = 0; style.titles && i < t.columns_n; i++)
        print_cell(out, &t, i, bytes_str(t.columns[i]->title));
    print_rows(out, &t);
    free_table(&t);
}
