#include "formats/view/storage_fields.h"

#include "core/wire/gen/image.h"
#include "core/wire/gen/inventory.h"
#include "core/wire/gen/snapshot.h"
#include "core/wire/gen/volume.h"
#include "lib/base/duration.h"

static json_t *make_volume_size(const void *item)
{
    return column_size(((const struct volume_info *)item)->bytes);
}

static json_t *make_volume_limit(const void *item)
{
    return column_size(((const struct volume_info *)item)->limit_bytes);
}

/* A volume whose host is down is shown as unavailable, unless it is being removed. */
static json_t *make_volume_state(const void *item)
{
    const struct volume_info *v = item;
    bool down = v->host_state != MEMBER_STATE_ALIVE && v->host_state != MEMBER_STATE_SUSPECT;

    return json_string(down && v->state != VOLUME_STATE_REMOVING ? "unavailable"
                                                                 : volume_state_name(v->state));
}

static json_t *copy_age_ms(const void *item)
{
    const struct copy_info *copy = item;

    return copy->time_ms ? json_integer((json_int_t)copy->age_ms) : json_null();
}

static const struct column copy_items[] = {
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "up", .title = "UP", .field = "up"},
    {.name = "time", .title = "TIME", .field = "time_ms", .as = COLUMN_TIME},
    {.name = "age_ms", .as = COLUMN_COMPUTED, .make = copy_age_ms},
    {.name = "error", .title = "ERROR", .field = "error"},
    {.name = "verified", .field = "verified_ms", .as = COLUMN_TIME},
    {.name = "verifying", .field = "verifying"},
};
static COLUMNS(copy, copy_info);

static const struct column incident_items[] = {
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "from", .title = "FROM", .field = "from_ms", .as = COLUMN_TIME},
    {.name = "until", .title = "UNTIL", .field = "until_ms", .as = COLUMN_TIME},
    {.name = "retained", .title = "RETAINED", .field = "retained"},
    {.name = "text", .field = "text"},
};
static COLUMNS(incident, incident_info);

static json_t *make_realm_copy(const void *item)
{
    const struct volume_info *v = item;

    return v->realm_copy ? columns_to_json(&copy_columns, v->realm_copy) : NULL;
}

/* "h2 (4s), h3 (12m, down)" */
static json_t *format_copies(const void *item)
{
    const struct volume_info *v = item;
    struct buf text = {0};

    for (uint32_t i = 0; i < v->copies_n; i++) {
        buf_printf(&text, "%s" BYTES_FMT " (", i ? ", " : "", BYTES_ARG(v->copies[i].host));
        if (v->copies[i].time_ms)
            duration_print_ms(&text, v->copies[i].age_ms);
        else
            buf_str(&text, "none");
        buf_str(&text, v->copies[i].up ? ")" : ", down)");
    }
    json_t *value = json_string(!v->copies_n && v->copies_wanted ? "none" : buf_cstr(&text));

    buf_deinit(&text);
    return value;
}

static const struct column sync_items[] = {
    {.name = "protected", .field = "protected"},
    {.name = "standby", .field = "standby"},
    {.name = "reason", .field = "reason"},
};
static COLUMNS(sync, sync_info);

static json_t *make_sync(const void *item)
{
    const struct volume_info *v = item;

    return v->sync ? columns_to_json(&sync_columns, v->sync) : NULL;
}

static json_t *format_sync(const void *item)
{
    const struct sync_info *sync = ((const struct volume_info *)item)->sync;

    if (!sync || !sync->is_protected)
        return json_string(sync ? "no" : "");
    return json_sprintf("by " BYTES_FMT, BYTES_ARG(sync->standby));
}

static const struct column volume_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "id", .title = "ID", .wide = true, .field = "id"},
    {.name = "stack", .title = "STACK", .field = "stack"},
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "state", .title = "STATE", .as = COLUMN_COMPUTED, .make = make_volume_state},
    {.name = "target", .title = "MOVES TO", .field = "target"},
    {.name = "bytes", .field = "bytes"},
    {.name = "limit_bytes", .field = "limit_bytes"},
    {.title = "SIZE", .as = COLUMN_COMPUTED, .make = make_volume_size},
    {.title = "LIMIT", .optional = true, .as = COLUMN_COMPUTED, .make = make_volume_limit},
    {.name = "backup", .title = "LAST BACKUP", .field = "backup_ms", .as = COLUMN_TIME},
    {.name = "copies", .field = "copies", .as = COLUMN_ROWS, .rows = &copy_columns},
    {.title = "COPIES", .optional = true, .as = COLUMN_COMPUTED, .make = format_copies},
    {.name = "realm_copy", .as = COLUMN_COMPUTED, .make = make_realm_copy},
    {.name = "copies_wanted", .field = "copies_wanted"},
    {.name = "failover", .title = "FAILOVER", .optional = true, .field = "failover"},
    {.name = "sync", .as = COLUMN_COMPUTED, .make = make_sync},
    {.title = "PROTECTED", .optional = true, .as = COLUMN_COMPUTED, .make = format_sync},
    {.name = "aside", .title = "ASIDE", .optional = true, .field = "aside"},
    {.name = "lost_writes", .field = "lost_writes", .as = COLUMN_ROWS, .rows = &incident_columns},
    {.name = "fallback", .title = "FALLBACK", .optional = true, .field = "fallback"},
    {.name = "services", .title = "SERVICES", .field = "services"},
    {.name = "problem", .title = "PROBLEM", .optional = true, .field = "problem"},
    {.name = "note", .title = "NOTE", .field = "note"},
};
COLUMNS(volume, volume_info);

static const struct column volume_snapshot_items[] = {
    {.name = "id", .title = "SNAPSHOT", .field = "id"},
    {.name = "time", .title = "TIME", .field = "time_ms", .as = COLUMN_TIME},
    {.name = "reason", .title = "REASON", .field = "reason"},
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "version", .title = "VERSION", .field = "version", .wide = true},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "volumes", .title = "VOLUMES", .field = "volumes", .wide = true},
    {.name = "note", .title = "NOTE", .field = "note"},
};
COLUMNS(volume_snapshot, volume_snapshot_info);

static const struct column retained_items[] = {
    {.name = "id", .title = "RETAINED", .field = "id"},
    {.name = "name", .title = "OF", .field = "name"},
    {.name = "stack", .title = "STACK", .field = "stack"},
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "reason", .title = "REASON", .field = "reason"},
    {.name = "time", .title = "TIME", .field = "time_ms", .as = COLUMN_TIME},
    {.name = "path", .title = "PATH", .field = "path", .wide = true},
};
COLUMNS(retained, retained_info);

static json_t *image_digest(const void *item)
{
    return column_short_digest(((const struct image_info *)item)->digest);
}

static json_t *image_size(const void *item)
{
    return column_size(((const struct image_info *)item)->bytes);
}

static const struct column image_items[] = {
    {.name = "image", .title = "IMAGE", .field = "image"},
    {.name = "digest", .field = "digest"},
    {.title = "DIGEST", .as = COLUMN_COMPUTED, .make = image_digest},
    {.name = "bytes", .field = "bytes"},
    {.title = "SIZE", .as = COLUMN_COMPUTED, .make = image_size},
    {.name = "kept", .title = "KEPT", .field = "kept"},
    {.name = "services", .title = "SERVICES", .field = "services"},
    {.name = "copies", .title = "COPIES", .wide = true, .field = "copies"},
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
};
COLUMNS(image, image_info);
