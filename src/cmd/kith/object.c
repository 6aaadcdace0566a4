#include "cmd/kith/object.h"

#include "core/wire/text.h"
#include "formats/view/column.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"

#include <ctype.h>

bool object_is_requested(const struct kith *k)
{
    return k->args.format == VIEW_JSON || k->args.format == VIEW_YAML;
}

void object_show(struct kith *k, json_t *object)
{
    if (k->args.format == VIEW_YAML) {
        view_yaml_write(&k->out, object, 0);
    } else {
        view_json_write(&k->out, object, JSON_INDENT(2));
        buf_byte(&k->out, '\n');
    }
    json_decref(object);
}

/* ---- tables ---- */

#define COLUMNS_MAX 12

static void pad_to_width(struct buf *out, size_t width, size_t to)
{
    for (size_t i = width; i < to; i++)
        buf_byte(out, ' ');
}

static void print_title(struct buf *out, const char *name)
{
    for (const char *c = name; *c; c++)
        buf_byte(out, (uint8_t)toupper((unsigned char)*c));
}

static size_t cell_width(const json_t *value)
{
    struct buf cell = {0};

    column_print_cell(&cell, value);
    size_t ret = term_escape_width(buf_bytes(&cell));

    buf_deinit(&cell);
    return ret;
}

static void print_table(struct buf *out, const json_t *rows, const char *const *columns)
{
    size_t widths[COLUMNS_MAX] = {0}, n = 0, at;
    const json_t *row;

    for (; columns[n]; n++) {
        widths[n] = bytes_str(columns[n]).len;
        json_array_foreach(rows, at, row)
        {
            size_t width = cell_width(json_object_get(row, columns[n]));

            widths[n] = width > widths[n] ? width : widths[n];
        }
    }
    for (size_t i = 0; i < n; i++) {
        print_title(out, columns[i]);
        pad_to_width(out, i + 1 < n ? bytes_str(columns[i]).len : 0, i + 1 < n ? widths[i] + 2 : 0);
    }
    buf_byte(out, '\n');
    json_array_foreach(rows, at, row)
    {
        for (size_t i = 0; i < n; i++) {
            const json_t *value = json_object_get(row, columns[i]);

            column_print_cell(out, value);
            pad_to_width(out, cell_width(value), i + 1 < n ? widths[i] + 2 : 0);
        }
        buf_byte(out, '\n');
    }
}

int object_show_rows(struct kith *k, json_t *rows, const char *const *columns)
{
    if (object_is_requested(k)) {
        object_show(k, rows);
        return kith_print(k);
    }
    print_table(&k->out, rows, columns);
    json_decref(rows);
    return kith_print(k);
}

int object_show_fields(struct kith *k, json_t *object)
{
    const char *name;
    json_t *value;

    if (object_is_requested(k)) {
        object_show(k, object);
        return kith_print(k);
    }
    json_object_foreach(object, name, value)
    {
        buf_printf(&k->out, "%-12s", name);
        column_print_cell(&k->out, value);
        buf_byte(&k->out, '\n');
    }
    json_decref(object);
    return kith_print(k);
}
