#include "wire/wire_metric.h"

#include "wire/wire_table.h"

#include <string.h>

static const struct wire_field metric_value_fields[] = {
    TABLE_FIELD(metric_value, 1, series, STR),
    TABLE_FIELD(metric_value, 2, value, U64),
    TABLE_FIELD(metric_value, 3, unit, ENUM, .names = &figure_unit_enum),
    TABLE_FIELD(metric_value, 4, adds_up, BOOL),
    TABLE_FIELD(metric_value, 5, why, STR),
    TABLE_FIELD(metric_value, 6, starting, BOOL),
};
const struct wire_struct metric_value_table = {
    .name = "metric_value",
    .size = sizeof(struct metric_value),
    .fields = metric_value_fields,
    .fields_n = sizeof(metric_value_fields) / sizeof(metric_value_fields[0]),
};

/* The part in front of the next slash; *rest is what follows it, with data NULL when there was none. */
static struct bytes next_part(struct bytes *rest)
{
    const uint8_t *slash = rest->len ? memchr(rest->data, '/', rest->len) : NULL;
    struct bytes part = *rest;

    if (slash) {
        part.len = (size_t)(slash - rest->data);
        *rest = bytes_of(slash + 1, rest->len - part.len - 1);
    } else {
        *rest = (struct bytes){0};
    }
    return part;
}

bool metric_matches(struct bytes pattern, struct bytes series)
{
    while (pattern.data && series.data) {
        struct bytes wanted = next_part(&pattern), part = next_part(&series);

        if (!bytes_equal_str(wanted, "*") && !bytes_equal(wanted, part))
            return false;
    }
    return !pattern.data && !series.data;
}
