#include "formats/view/operation_fields.h"

#include "core/wire/gen/operation.h"

static json_t *make_message(const void *item)
{
    const struct operation_info *info = item;
    struct bytes text = info->waiting_for.len ? info->waiting_for
                        : info->error.len     ? info->error
                                              : info->problem;

    return json_sprintf(BYTES_FMT, BYTES_ARG(text));
}

static json_t *name_state(const void *item)
{
    const struct operation_info *info = item;
    bool is_cancelled = info->cancelled && info->state == OPERATION_STATE_FAILED;

    return json_string(is_cancelled ? "cancelled" : operation_state_name(info->state));
}

static const struct column operation_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "kind", .title = "KIND", .field = "kind"},
    {.name = "stack", .title = "STACK", .field = "stack"},
    {.name = "service", .title = "SERVICE", .field = "service", .optional = true},
    {.name = "state", .field = "state"},
    {.title = "STATE", .as = COLUMN_COMPUTED, .make = name_state},
    {.name = "cancelled", .field = "cancelled"},
    {.name = "started", .title = "STARTED", .field = "started_ms", .as = COLUMN_TIME},
    {.name = "updated", .title = "UPDATED", .field = "updated_ms", .as = COLUMN_TIME, .wide = true},
    {.name = "author", .title = "AUTHOR", .field = "author", .wide = true},
    {.name = "host", .title = "HOST", .field = "host", .wide = true},
    {.title = "MESSAGE", .as = COLUMN_COMPUTED, .make = make_message},
    {.name = "waiting_for", .field = "waiting_for"},
    {.name = "error", .field = "error"},
    {.name = "problem", .field = "problem"},
    {.name = "remedy", .field = "remedy"},
    {.name = "log", .field = "log"},
    {.name = "log_dropped", .field = "log_dropped"},
    {.name = "services", .field = "services"},
};
COLUMNS(operation, operation_info);
