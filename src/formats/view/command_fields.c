#include "formats/view/command_fields.h"

#include "core/wire/gen/batch.h"

static json_t *step_node(const void *item)
{
    const struct command_step *s = item;

    return column_text_or_id(s->node_name, &s->node);
}

static const struct column step_items[] = {
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "at", .title = "AT", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "node", .field = "node"},
    {.name = "node_name", .field = "node_name"},
    {.title = "NODE", .as = COLUMN_COMPUTED, .make = step_node},
    {.name = "why", .title = "WHY", .field = "why"},
};
static COLUMNS(step, command_step);

static const struct column part_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "why", .title = "WHAT", .field = "why"},
};
static COLUMNS(part, command_part);

static json_t *all_args(const void *item)
{
    return column_value(&(struct column){.field = "args", .as = COLUMN_MAP}, &command_info_struct,
                        item);
}

/* The digests of a stack's images would fill several lines of a terminal. */
static json_t *args_without_images(const void *item)
{
    json_t *args = all_args(item);

    json_object_del(args, "image");
    return args;
}

static json_t *command_images(const void *item)
{
    json_t *args = all_args(item), *images = json_incref(json_object_get(args, "image"));

    json_decref(args);
    return images ? images : json_null();
}

static const struct column command_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "kind", .title = "KIND", .field = "kind"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "author", .title = "AUTHOR", .field = "author"},
    {.name = "at", .title = "AT", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "cause", .title = "CAUSE", .wide = true, .field = "cause"},
    {.name = "depends", .field = "depends"},
    {.name = "trace", .field = "trace", .as = COLUMN_TRACE},
    {.name = "args", .field = "args", .as = COLUMN_MAP},
    {.title = "ARGS", .as = COLUMN_COMPUTED, .make = args_without_images},
    {.title = "IMAGES", .wide = true, .as = COLUMN_COMPUTED, .make = command_images},
    {.name = "steps", .field = "steps", .as = COLUMN_ROWS, .rows = &part_columns},
    {.name = "history", .field = "history", .as = COLUMN_ROWS, .rows = &step_columns},
};
COLUMNS(command, command_info);

/* Formats the chain of causes: "apply by ana < batch by ana". */
static json_t *format_cause_chain(const void *item)
{
    const struct blame_entry *e = item;
    struct buf text = {0};

    for (uint32_t i = 0; i < e->chain_n; i++)
        buf_printf(&text, "%s" BYTES_FMT, i ? " < " : "", BYTES_ARG(e->chain[i]));
    json_t *ret = text.len ? json_stringn((const char *)text.data, text.len) : json_null();

    buf_deinit(&text);
    return ret;
}

static const struct column blame_items[] = {
    {.name = "at", .title = "AT", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "command", .title = "COMMAND", .field = "command"},
    {.name = "by", .title = "BY", .field = "by"},
    {.name = "kind", .title = "KIND", .wide = true, .field = "kind"},
    {.name = "cause", .title = "CAUSE", .wide = true, .field = "cause"},
    {.name = "chain", .field = "chain"},
    {.title = "BECAUSE OF", .as = COLUMN_COMPUTED, .make = format_cause_chain},
    {.name = "what", .title = "WHAT", .field = "what"},
};
COLUMNS(blame, blame_entry);

static const struct column ref_items[] = {
    {.name = "from", .title = "FROM", .field = "from"},
    {.name = "key", .title = "KEY", .field = "key"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "to", .title = "TO", .field = "to"},
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "nearest", .title = "NEAREST", .field = "nearest"},
};
COLUMNS(ref, ref_info);

static const struct column table_items[] = {
    {.name = "table", .title = "TABLE", .field = "table"},
    {.name = "rows", .title = "ROWS", .field = "rows"},
    {.name = "bytes", .title = "BYTES", .field = "bytes"},
    {.name = "stale", .title = "STALE", .field = "stale"},
};
COLUMNS(table, table_info);

static const struct column stale_items[] = {
    {.name = "table", .title = "TABLE", .field = "table"},
    {.name = "subject", .title = "OF", .field = "subject"},
    {.name = "rows", .title = "ROWS", .field = "rows"},
    {.name = "why", .title = "WHY", .field = "why"},
    {.name = "remedy", .title = "REMOVED BY", .field = "remedy"},
};
COLUMNS(stale, stale_info);
