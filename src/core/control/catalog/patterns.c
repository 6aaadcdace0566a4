#include "core/control/catalog/patterns.h"

static bool matches_pattern(struct bytes pattern, struct bytes name)
{
    if (pattern.len && pattern.data[pattern.len - 1] == '*')
        return bytes_starts(name, bytes_of(pattern.data, pattern.len - 1));
    return bytes_equal(pattern, name);
}

bool patterns_match(const struct bytes *patterns, uint32_t n, struct bytes name)
{
    uint32_t i = 0;

    while (i < n && !matches_pattern(patterns[i], name))
        i++;
    return i < n;
}

bool prefixes_match(const struct bytes *prefixes, uint32_t n, struct bytes key)
{
    uint32_t i = 0;

    while (i < n && !bytes_starts(key, prefixes[i]))
        i++;
    return i < n;
}
