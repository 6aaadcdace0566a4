#include "view/session_fields.h"

#include "wire/gen/key.h"

static json_t *session_node(const void *item)
{
    const struct session_info *s = item;

    return column_text_or_id(s->node_name, &s->node);
}

static const struct column session_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "node", .field = "node"},
    {.name = "node_name", .field = "node_name"},
    {.title = "NODE", .as = COLUMN_MADE, .make = session_node},
    {.name = "ttl_ms", .title = "TTL_MS", .field = "ttl_ms"},
    {.name = "delay_ms", .title = "DELAY_MS", .wide = true, .field = "delay_ms"},
    {.name = "deletes", .title = "DELETES", .wide = true, .field = "deletes"},
    {.name = "unwatched", .title = "UNWATCHED", .wide = true, .field = "unwatched"},
    {.name = "opened", .title = "OPENED", .field = "opened_ms", .as = COLUMN_TIME},
    {.name = "locks", .title = "LOCKS", .field = "locks"},
    {.name = "keys", .title = "KEYS", .field = "keys"},
};
COLUMNS(session, session_info);
