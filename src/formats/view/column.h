#ifndef KITH_VIEW_COLUMN_H
#define KITH_VIEW_COLUMN_H
/*
 * A column describes one output field of a daemon's response, for both JSON and tables. Responses are wire structs:
 * generated message types whose fields can be looked up by name at run time. A value is built once, as JSON, and a
 * table cell is that JSON formatted for people.
 */
#include "core/wire/value.h"
#include "lib/base/buf.h"

#include <jansson.h>

enum column_format {
    COLUMN_PLAIN,    /* by the field's type; a struct or a list of structs field by field */
    COLUMN_TIME,     /* ms since 1970 -> RFC 3339; null for 0 */
    COLUMN_US_AS_MS, /* microseconds -> fractional milliseconds; null for 0 */
    COLUMN_HEX,      /* a 64-bit hash, as 16 hex digits */
    COLUMN_TRACE,    /* a trace id in W3C format; omitted if there is none */
    COLUMN_MAP,      /* a list of key-value structs -> object */
    COLUMN_ROWS,     /* a list of structs, described by .rows; not a table column */
    COLUMN_COMPUTED, /* computed by .make */
};

struct columns;

struct column {
    const char *name;  /* JSON key; NULL: in tables only */
    const char *title; /* table heading; NULL: in JSON only */
    size_t width;      /* minimum width, which keeps streamed rows aligned */
    const char *field; /* name of the struct's field; unused for COLUMN_COMPUTED */
    enum column_format as;
    bool wide;     /* in wide tables only */
    bool optional; /* omitted from a table in which no row has a value for it */
    const struct columns *rows;
    json_t *(*make)(const void *item); /* returns a new reference */
};

struct columns { /* all columns of one wire struct */
    const struct wire_struct *type;
    const struct column *items;
    size_t n;
};

/* Defines `name`_columns for the struct `wire`, from the array `name`_items. */
#define COLUMNS(name, wire)                                                                        \
    const struct columns name##_columns = {&wire##_struct, name##_items,                           \
                                           sizeof(name##_items) / sizeof(name##_items[0])}

/* Table cells: a size such as 1.5 MiB (null for 0), and the first 12 digits of a digest (null if there is none). */
json_t *column_size(uint64_t bytes);
json_t *column_short_digest(struct bytes digest);

/* For computed columns: returns the text if it is not empty, otherwise the id, or null if that is zero too. */
json_t *column_text_or_id(struct bytes text, const struct ulid *id);

/* Returns a new reference to the column's value, or NULL if the value is omitted (such as an absent optional
 * struct). */
json_t *column_value(const struct column *c, const struct wire_struct *type, const void *item);

/* Returns a new reference to the whole item as an object, in column order. */
json_t *columns_to_json(const struct columns *c, const void *item);

/* Finds a struct's field by name. Asserts that it exists. */
const struct wire_field *column_find_field(const struct wire_struct *type, const char *name);

/* Formats a table cell: strings escaped for a terminal, "-" for an empty value, lists as a,b and objects as k=v,k=v. */
void column_print_cell(struct buf *out, const json_t *value);

#endif
