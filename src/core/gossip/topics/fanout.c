#include "core/gossip/topics/fanout.h"

struct ring_range { /* a range of the sorted list, which may wrap around */
    const struct ulid *peers;
    size_t n, from, count;
};

static const struct ulid *peer_at(const struct ring_range *r, size_t i)
{
    return &r->peers[(r->from + i) % r->n];
}

static size_t count_below(const struct ulid *peers, size_t n, const struct ulid *id, bool or_equal)
{
    size_t low = 0;
    while (low < n) {
        size_t middle = low + (n - low) / 2;
        if (ulid_compare(&peers[middle], id) < (or_equal ? 1 : 0))
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

static struct ring_range range_between(const struct ulid *peers, size_t n, const struct ulid *self,
                                       const struct ulid *range_end)
{
    size_t from = count_below(peers, n, self, /* or_equal= */ true);
    size_t end = count_below(peers, n, range_end, /* or_equal= */ false);
    size_t count = ulid_compare(self, range_end) < 0 ? end - from : n - from + end;
    return (struct ring_range){peers, n, from, count};
}

/* Writes the recipients for positions [from, to) of the range. `range_end` is the id at which the next part begins. */
static size_t assign_part(const struct ring_range *r, size_t from, size_t to,
                          const struct ulid *range_end, const struct fanout_options *options,
                          struct fanout_target *ret)
{
    size_t n = 0;
    while (n < FANOUT_UNRELIABLE_MAX && from + 1 < to && options->is_unreliable &&
           options->is_unreliable(options->arg, peer_at(r, from)))
        ret[n++] = (struct fanout_target){.to = *peer_at(r, from++)};
    ret[n] = (struct fanout_target){.to = *peer_at(r, from)};
    if (from + 1 < to)
        ret[n].range_end = *range_end;
    return n + 1;
}

size_t fanout_direct_max(bool narrow)
{
    return narrow ? FANOUT_NARROW : FANOUT_DIRECT;
}

size_t fanout_pick_targets(const struct ulid *peers, size_t n, const struct ulid *self,
                           const struct ulid *range_end, const struct fanout_options *options,
                           struct fanout_target ret[FANOUT_MAX], size_t *ret_served)
{
    struct ring_range r = range_between(peers, n, self, range_end);
    size_t parts = options->narrow ? FANOUT_NARROW : FANOUT_PARTS, out = 0;
    *ret_served = r.count;
    if (r.count <= fanout_direct_max(options->narrow)) {
        for (; out < r.count; out++)
            ret[out] = (struct fanout_target){.to = *peer_at(&r, out)};
        return out;
    }
    for (size_t i = 0; i < parts; i++) {
        size_t from = r.count * i / parts, to = r.count * (i + 1) / parts;
        const struct ulid *next = i + 1 < parts ? peer_at(&r, to) : range_end;
        out += assign_part(&r, from, to, next, options, ret + out);
    }
    return out;
}
