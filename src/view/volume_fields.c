#include "view/volume_fields.h"

#include "wire/gen/volume.h"

static json_t *size(const void *item)
{
    return column_size(((const struct volume_info *)item)->bytes);
}

/* A volume that nothing can reach is not shown as ready. */
static json_t *state(const void *item)
{
    const struct volume_info *v = item;
    bool down = v->host_state != MEMBER_STATE_ALIVE && v->host_state != MEMBER_STATE_SUSPECT;

    return json_string(down && v->state != VOLUME_STATE_REMOVING ? "unavailable"
                                                                 : volume_state_name(v->state));
}

static const struct column volume_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "id", .title = "ID", .wide = true, .field = "id"},
    {.name = "stack", .title = "STACK", .field = "stack"},
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "state", .title = "STATE", .as = COLUMN_MADE, .make = state},
    {.name = "target", .title = "MOVES TO", .field = "target"},
    {.name = "bytes", .field = "bytes"},
    {.title = "SIZE", .as = COLUMN_MADE, .make = size},
    {.name = "backup", .title = "LAST BACKUP", .field = "backup_ms", .as = COLUMN_TIME},
    {.name = "services", .title = "SERVICES", .field = "services"},
    {.name = "note", .title = "NOTE", .field = "note"},
};
COLUMNS(volume, volume_info);
