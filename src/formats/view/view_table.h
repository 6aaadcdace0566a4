#ifndef KITH_VIEW_TABLE_H
#define KITH_VIEW_TABLE_H
/* A table with column titles. Each column is as wide as its widest cell, with two spaces between columns. */
#include "formats/view/column.h"

/* Whether the first line is the titles, and whether the wide columns are shown. */
struct view_table_style {
    bool titles;
    bool wide;
    bool colours; /* colour the state columns */
};

/* Prints a row for each item. The items must be structs of type c->type. */
void view_table_print(struct buf *out, const struct columns *c, struct wire_list items,
                      struct view_table_style style);

/*
 * The escape sequence that colours a cell, or NULL: green is healthy, yellow is in progress or uncertain, and red is
 * unhealthy. Only state columns are coloured, so a user's name or message is never coloured because of a word in it.
 */
const char *view_table_colour(const char *title, struct bytes cell);
#define VIEW_COLOUR_END "\033[0m"

#endif
