#include "core/wire/wire_metric.h"

static bool is_wildcard(struct bytes pattern, size_t at)
{
    return pattern.data[at] == '*' && (at == 0 || pattern.data[at - 1] == '/') &&
           (at + 1 == pattern.len || pattern.data[at + 1] == '/');
}

/* Every alert rule is tried on every series, and most pairs differ in their first bytes. */
bool metric_matches(struct bytes pattern, struct bytes series)
{
    size_t used = 0;

    if (!pattern.data || !series.data)
        return !pattern.data && !series.data;
    for (size_t at = 0; at < pattern.len; at++) {
        if (is_wildcard(pattern, at)) {
            while (used < series.len && series.data[used] != '/')
                used++;
        } else if (used == series.len || pattern.data[at] != series.data[used++]) {
            return false;
        }
    }
    return used == series.len;
}
