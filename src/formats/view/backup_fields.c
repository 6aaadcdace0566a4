#include "formats/view/backup_fields.h"

#include "core/wire/gen/backup.h"
#include "formats/view/rfc3339.h"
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

/* In the form that --at takes. */
static json_t *print_windows(const struct backup_info *info, uint32_t first, uint32_t end)
{
    struct buf text = {0};

    for (uint32_t i = first; i < end; i++) {
        buf_printf(&text, "%s%.19sZ to ", i > first ? ", " : "",
                   rfc3339_text(info->windows[i].from_ms).s);
        if (info->window_is_open && i + 1 == info->windows_n)
            buf_str(&text, "now");
        else
            buf_printf(&text, "%.19sZ", rfc3339_text(info->windows[i].until_ms).s);
    }
    json_t *value = text.len ? json_string(buf_cstr(&text)) : json_null();

    buf_deinit(&text);
    return value;
}

static json_t *make_window(const void *item)
{
    const struct backup_info *info = item;

    json_t *last = print_windows(info, info->windows_n ? info->windows_n - 1 : 0, info->windows_n);

    if (info->windows_n < 2)
        return last;
    json_t *value = json_sprintf("%s (+%u earlier)", json_string_value(last), info->windows_n - 1);

    json_decref(last);
    return value;
}

static json_t *make_earlier_windows(const void *item)
{
    const struct backup_info *info = item;

    return print_windows(info, 0, info->windows_n ? info->windows_n - 1 : 0);
}

static const struct column window_items[] = {
    {.name = "from", .field = "from_ms", .as = COLUMN_TIME},
    {.name = "until", .field = "until_ms", .as = COLUMN_TIME},
};
static COLUMNS(window, restore_window);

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
    {.title = "WINDOW", .as = COLUMN_COMPUTED, .make = make_window, .optional = true},
    {.title = "EARLIER WINDOWS",
     .as = COLUMN_COMPUTED,
     .make = make_earlier_windows,
     .wide = true,
     .optional = true},
    {.name = "windows", .field = "windows", .as = COLUMN_ROWS, .rows = &window_columns},
    {.name = "window_is_open", .field = "window_is_open"},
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
    {.name = "replays_until",
     .title = "REPLAYS UNTIL",
     .field = "replays_until_ms",
     .as = COLUMN_TIME,
     .optional = true},
    {.name = "warning", .title = "WARNING", .as = COLUMN_COMPUTED, .make = make_warning},
};
COLUMNS(snapshot, snapshot_info);

static const struct column backup_file_items[] = {
    {.name = "type", .title = "TYPE", .field = "type"},
    {.name = "mode", .title = "MODE", .field = "mode"},
    {.name = "uid", .title = "UID", .field = "uid"},
    {.name = "gid", .title = "GID", .field = "gid"},
    {.name = "bytes", .title = "BYTES", .field = "bytes"},
    {.name = "modified", .title = "MODIFIED", .field = "modified_ms", .as = COLUMN_TIME},
    {.name = "name", .title = "NAME", .field = "name"},
};
COLUMNS(backup_file, backup_file);
