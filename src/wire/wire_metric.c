#include "wire/wire_metric.h"

#include <string.h>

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
