#include "formats/view/stack_fields.h"

#include "core/wire/gen/stack.h"

#define UNREADY_SHOWN 3

static json_t *format_ready_replicas(const void *item)
{
    const struct stack_service *s = item;

    return json_sprintf("%u/%u", s->ready, s->desired);
}

static json_t *short_digest(const void *item)
{
    return column_short_digest(((const struct stack_service *)item)->digest);
}

static const struct column stack_service_items[] = {
    {.name = "name", .title = "SERVICE", .field = "name"},
    {.name = "service", .title = "FULL NAME", .field = "service", .wide = true},
    {.name = "image", .title = "IMAGE", .field = "image"},
    {.name = "digest", .field = "digest"},
    {.title = "DIGEST", .as = COLUMN_COMPUTED, .make = short_digest},
    {.name = "state", .title = "STATE", .field = "state"},
    {.title = "READY", .as = COLUMN_COMPUTED, .make = format_ready_replicas},
    {.name = "ready", .field = "ready"},
    {.name = "wanted", .field = "wanted"},
    {.name = "settled", .field = "settled"},
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
    {.name = "ports", .title = "PORTS", .field = "ports"},
    {.name = "volumes", .title = "VOLUMES", .field = "volumes", .wide = true},
    {.name = "waits", .title = "WAITS FOR", .field = "waits", .wide = true},
    {.name = "failure", .title = "FAILURE", .field = "failure", .wide = true},
    {.name = "blocked", .field = "blocked"},
};
COLUMNS(stack_service, stack_service);

/* A service that is updating counts as ready while all its replicas are ready. */
static bool is_ready(const struct stack_service *s)
{
    if (bytes_equal_str(s->state, "updating"))
        return s->ready >= s->desired;
    return s->settled && !bytes_equal_str(s->state, "stopped") &&
           !bytes_equal_str(s->state, "removing");
}

static json_t *format_ready_services(const void *item)
{
    const struct stack_info *stack = item;
    uint32_t ready = 0;

    for (uint32_t i = 0; i < stack->services_n; i++)
        ready += is_ready(&stack->services[i]);
    return json_sprintf("%u/%u", ready, stack->services_n);
}

static json_t *list_unready_services(const void *item)
{
    const struct stack_info *stack = item;
    struct buf text = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < stack->services_n; i++) {
        const struct stack_service *s = &stack->services[i];

        if (!is_ready(s) && ++count <= UNREADY_SHOWN)
            buf_printf(&text, "%s" BYTES_FMT " (" BYTES_FMT ")", text.len ? ", " : "",
                       BYTES_ARG(s->name), BYTES_ARG(s->state));
    }
    if (count > UNREADY_SHOWN)
        buf_printf(&text, " and %u more", count - UNREADY_SHOWN);
    json_t *ret = count ? json_string(buf_cstr(&text)) : json_null();

    buf_deinit(&text);
    return ret;
}

static json_t *volume_count(const void *item)
{
    return json_integer(((const struct stack_info *)item)->volumes_n);
}

static const struct column stack_items[] = {
    {.name = "name", .title = "STACK", .field = "name"},
    {.name = "id", .title = "ID", .field = "id", .wide = true},
    {.title = "SERVICES READY", .as = COLUMN_COMPUTED, .make = format_ready_services},
    {.title = "NOT READY", .as = COLUMN_COMPUTED, .make = list_unready_services},
    {.title = "VOLUMES", .as = COLUMN_COMPUTED, .make = volume_count},
    {.name = "deployed", .title = "DEPLOYED", .field = "deployed_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "deployed_by"},
    {.name = "origin", .title = "ORIGIN", .field = "origin"},
    {.name = "services", .field = "services", .as = COLUMN_ROWS, .rows = &stack_service_columns},
    {.name = "volumes", .field = "volumes"},
};
COLUMNS(stack, stack_info);

static const struct column plan_step_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "action", .title = "ACTION", .field = "action"},
    {.name = "changes", .title = "CHANGES", .field = "changes"},
};
COLUMNS(plan_step, plan_step);
