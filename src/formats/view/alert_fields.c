#include "formats/view/alert_fields.h"

#include "core/wire/gen/alert.h"
#include "core/wire/gen/heal.h"
#include "lib/base/duration.h"
#include <string.h>

static json_t *alert_state(const void *item)
{
    const struct alert_info *a = item;

    if (a->resolved_ms)
        return json_string("over");
    return json_string(a->silenced_until_ms ? "silenced"
                       : a->acked_by.len    ? "acknowledged"
                                            : "open");
}

static const struct column alert_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "severity", .title = "SEVERITY", .field = "severity"},
    {.name = "state", .title = "STATE", .as = COLUMN_COMPUTED, .make = alert_state},
    {.name = "acknowledged_by", .title = "BY", .field = "acked_by"},
    {.name = "rule", .title = "RULE", .field = "rule"},
    {.name = "subject", .title = "SUBJECT", .field = "subject"},
    {.name = "since", .title = "SINCE", .field = "since_ms", .as = COLUMN_TIME},
    {.name = "until", .title = "UNTIL", .wide = true, .field = "over_ms", .as = COLUMN_TIME},
    {.name = "text", .title = "TEXT", .field = "text"},
    {.name = "advice", .title = "WHAT TO DO", .wide = true, .field = "advice"},
    {.name = "silenced_until", .field = "silenced_ms", .as = COLUMN_TIME},
    {.name = "series", .field = "series"},
};
COLUMNS(alert, alert_info);

static const struct column silence_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "what", .title = "WHAT", .field = "what"},
    {.name = "until", .title = "UNTIL", .field = "until_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "by"},
    {.name = "why", .title = "WHY", .field = "why"},
};
COLUMNS(silence, silence_info);

static const struct column rule_items[] = {
    {.name = "name", .title = "RULE", .field = "name"},
    {.name = "severity", .title = "SEVERITY", .field = "severity"},
    {.name = "off", .title = "OFF", .field = "off"},
    {.name = "when", .title = "WHEN", .field = "when"},
    {.name = "says", .title = "SAYS", .wide = true, .field = "says"},
    {.name = "advice", .title = "WHAT TO DO", .wide = true, .field = "advice"},
};
COLUMNS(rule, alert_rule);

/* Names on the wire have an underscore where files have a hyphen. */
static void print_hyphenated(struct buf *out, const char *name)
{
    for (; *name; name++)
        buf_byte(out, *name == '_' ? '-' : (uint8_t)*name);
}

static json_t *buf_into_json(struct buf *text)
{
    json_t *ret = json_stringn((const char *)text->data, text->len);

    buf_deinit(text);
    return ret;
}

static json_t *format_flow_condition(const void *item)
{
    const struct heal_flow *f = item;
    struct buf text = {0};

    if (f->disabled)
        return json_null();
    if (f->trigger == HEAL_TRIGGER_ALERT)
        buf_printf(&text, "alert " BYTES_FMT, BYTES_ARG(f->rule));
    else
        print_hyphenated(&text, heal_trigger_name(f->trigger));
    return buf_into_json(&text);
}

/* "restart 60s, move 60s" */
static json_t *format_flow_steps(const void *item)
{
    const struct heal_flow *f = item;
    struct buf text = {0};

    for (uint32_t i = 0; i < f->steps_n; i++) {
        buf_str(&text, i ? ", " : "");
        print_hyphenated(&text, heal_action_name(f->steps[i].action));
        if (!f->steps[i].timeout_ms)
            continue;
        buf_byte(&text, ' ');
        duration_print_ms(&text, f->steps[i].timeout_ms);
    }
    return buf_into_json(&text);
}

static json_t *format_flow_budget(const void *item)
{
    const struct heal_flow *f = item;
    struct buf text = {0};

    if (f->disabled)
        return json_null();
    buf_printf(&text, "%u in ", f->budget);
    duration_print_ms(&text, f->window_ms);
    return buf_into_json(&text);
}

static const struct column heal_items[] = {
    {.name = "id", .title = "ID", .wide = true, .field = "id"},
    {.name = "subject", .title = "SUBJECT", .field = "subject"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "flow", .title = "FLOW", .field = "flow"},
    {.name = "since", .title = "SINCE", .field = "since_ms", .as = COLUMN_TIME},
    {.name = "until", .title = "UNTIL", .field = "over_ms", .as = COLUMN_TIME},
    {.name = "text", .title = "WHAT WAS WRONG", .field = "text"},
    {.name = "tried", .title = "TRIED", .field = "tried"},
};
COLUMNS(heal, heal_info);

static const struct column heal_flow_items[] = {
    {.name = "name", .title = "FLOW", .field = "name"},
    {.name = "off", .title = "OFF", .field = "off"},
    {.name = "when", .title = "WHEN", .as = COLUMN_COMPUTED, .make = format_flow_condition},
    {.name = "steps", .title = "STEPS", .as = COLUMN_COMPUTED, .make = format_flow_steps},
    {.name = "budget", .title = "BUDGET", .as = COLUMN_COMPUTED, .make = format_flow_budget},
};
COLUMNS(heal_flow, heal_flow);
