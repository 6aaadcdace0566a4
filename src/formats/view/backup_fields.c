#include "formats/view/backup_fields.h"

#include "core/wire/gen/backup.h"
#include "lib/base/duration.h"

static json_t *make_age(const void *item)
{
    const struct backup_info *info = item;
    struct buf text = {0};

    if (!info->saved_ms)
        return json_null();
    duration_print_ms(&text, info->age_ms);
    json_t *value = json_string(buf_cstr(&text));

    buf_deinit(&text);
    return value;
}

static json_t *make_age_ms(const void *item)
{
    const struct backup_info *info = item;

    return info->saved_ms ? json_integer((json_int_t)info->age_ms) : json_null();
}

/* Without a request there is no outcome. */
static json_t *make_outcome(const void *item)
{
    const struct backup_info *info = item;

    return ulid_is_zero(&info->request) ? json_null()
                                        : json_string(backup_outcome_name(info->outcome));
}

static const struct column backup_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "slot", .title = "SLOT", .field = "slot"},
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.title = "AGE", .as = COLUMN_COMPUTED, .make = make_age},
    {.name = "age_ms", .as = COLUMN_COMPUTED, .make = make_age_ms},
    {.name = "saved", .title = "SAVED", .field = "saved_ms", .as = COLUMN_TIME, .wide = true},
    {.name = "next", .title = "NEXT", .field = "next_ms", .as = COLUMN_TIME, .wide = true},
    {.name = "snapshot", .title = "SNAPSHOT", .field = "snapshot"},
    {.name = "paused_ms", .title = "PAUSED MS", .field = "paused_ms", .wide = true},
    {.name = "parts", .title = "PARTS", .field = "parts", .wide = true},
    {.name = "repository", .title = "REPOSITORY", .field = "repository"},
    {.name = "message", .title = "MESSAGE", .field = "message"},
    {.name = "verified",
     .title = "VERIFIED",
     .field = "verified_ms",
     .as = COLUMN_TIME,
     .wide = true},
    {.name = "verify_error", .field = "verify_error"},
    {.name = "expiry_suspended", .field = "expiry_suspended"},
    {.name = "held", .field = "held"},
    {.name = "request", .field = "request"},
    {.name = "outcome", .as = COLUMN_COMPUTED, .make = make_outcome},
    {.name = "result", .title = "LAST REQUEST", .field = "result", .wide = true},
};
COLUMNS(backup, backup_info);

static json_t *make_warning(const void *item)
{
    const struct snapshot_info *info = item;
    const struct backup_suspension *s = &info->suspension;

    if (!info->slot.len)
        return json_string("unreadable");
    if (!s->snapshot.len)
        return json_string("");
    return json_sprintf("%s since " BYTES_FMT, s->reverted ? "gone back in time" : "emptied",
                        BYTES_ARG(s->snapshot));
}

static const struct column snapshot_items[] = {
    {.name = "id", .title = "SNAPSHOT", .field = "id"},
    {.name = "time", .title = "TIME", .field = "time_ms", .as = COLUMN_TIME},
    {.name = "slot", .title = "SLOT", .field = "slot"},
    {.name = "parts", .title = "PARTS", .field = "parts"},
    {.name = "warning", .title = "WARNING", .as = COLUMN_COMPUTED, .make = make_warning},
};
COLUMNS(snapshot, snapshot_info);
