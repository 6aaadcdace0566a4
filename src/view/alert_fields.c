#include "view/alert_fields.h"

#include "wire/gen/alert.h"

static json_t *alert_state(const void *item)
{
    const struct alert_info *a = item;

    if (a->over_ms)
        return json_string("over");
    return json_string(a->silenced_ms ? "silenced" : a->acked_by.len ? "acknowledged" : "open");
}

static const struct column alert_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "severity", .title = "SEVERITY", .field = "severity"},
    {.name = "state", .title = "STATE", .as = COLUMN_MADE, .make = alert_state},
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
