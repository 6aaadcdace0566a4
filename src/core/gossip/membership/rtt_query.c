#include "core/gossip/membership/rtt_query.h"

#include "core/state/state.h"

#include <stdlib.h>

static struct bytes name_of(const struct member *m)
{
    return m->row ? m->row->name : (struct bytes){0};
}

static void fill_rtt_info(const struct gossip_request *r, const struct turn *t,
                          const struct member *from, const struct member *to, struct rtt_info *ret)
{
    const struct coordinates *coordinates = r->core->coordinates;
    struct coord a = coordinates_get(coordinates, t->state, &from->id);
    struct coord b = coordinates_get(coordinates, t->state, &to->id);
    *ret = (struct rtt_info){
        .from = from->id,
        .from_name = name_of(from),
        .to = to->id,
        .to_name = name_of(to),
        .estimate_us = coordinates_rtt_us(coordinates, t->state, &from->id, &to->id),
        .error = a.error > b.error ? a.error : b.error,
    };
    if (ulid_equal(&from->id, &r->core->self))
        ret->measured_us = detect_rtt_us(r->detect, &to->id);
    else if (ulid_equal(&to->id, &r->core->self))
        ret->measured_us = detect_rtt_us(r->detect, &from->id);
}

/* The measured round-trip time, or else the estimate. Unknown ones sort last. */
static uint64_t rtt_sort_key(const struct rtt_info *i)
{
    uint64_t us = i->measured_us > 0 ? i->measured_us : i->estimate_us;
    return us > 0 ? us : UINT64_MAX;
}

static int compare_rtt(const void *a, const void *b)
{
    const struct rtt_info *x = a, *y = b;
    uint64_t m = rtt_sort_key(x), n = rtt_sort_key(y);
    return m != n ? (m < n ? -1 : 1) : ulid_compare(&x->to, &y->to);
}

/* Sends an error response and returns NULL if there is no such member. */
static const struct member *find_member_or_fail(const struct gossip_request *r, struct turn *t,
                                                const struct incoming *in, struct bytes name)
{
    const struct member *m = members_find(r->core->members, name);
    if (!m)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no host \"" BYTES_FMT "\", or several have that name: use its id",
                  BYTES_ARG(name));
    return m;
}

static void reply_rtts(struct turn *t, const struct incoming *in, const struct rtts *rtts)
{
    struct buf payload = {0};
    rtts_encode(&payload, rtts);
    turn_reply(t, in, WIRE_RTTS, buf_bytes(&payload), /* wait= */ 0);
    buf_deinit(&payload);
}

static void reply_pair_rtt(const struct gossip_request *r, struct turn *t,
                           const struct incoming *in, const struct member *from,
                           const struct member *to)
{
    struct rtt_info info;
    fill_rtt_info(r, t, from, to, &info);
    if (from == to)
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "these are the same host");
    else if (info.estimate_us == 0 && info.measured_us == 0)
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  "not known yet: both hosts must be up and probed for a few seconds");
    else
        reply_rtts(t, in, &(struct rtts){.rtts = &info, .rtts_n = 1});
}

static void reply_all_rtts(const struct gossip_request *r, struct turn *t,
                           const struct incoming *in, const struct member *from)
{
    struct arena mem = {0};
    size_t capacity = members_count(r->core->members);
    if (capacity > RTTS_RTTS_MAX_ITEMS)
        capacity = RTTS_RTTS_MAX_ITEMS;
    struct rtt_info *infos = arena_array(&mem, capacity, sizeof(*infos));
    uint32_t n = 0;
    const struct member *m = members_first(r->core->members);
    for (; m && n < capacity; m = members_next(r->core->members, m)) {
        if (m != from && m->row && m->state == MEMBER_STATE_ALIVE)
            fill_rtt_info(r, t, from, m, &infos[n++]);
    }
    if (n > 0)
        qsort(infos, n, sizeof(*infos), compare_rtt);
    reply_rtts(t, in, &(struct rtts){.rtts = infos, .rtts_n = n});
    arena_deinit(&mem);
}

void rtt_query_handle(const struct gossip_request *r, struct turn *t, const struct incoming *in)
{
    struct get_rtt get;
    struct wire_error err;
    if (get_rtt_decode(&get, in->payload, /* mem= */ NULL, &err) != 0) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        return;
    }
    const struct member *from = find_member_or_fail(r, t, in, get.from);
    const struct member *to = from && get.to.len > 0 ? find_member_or_fail(r, t, in, get.to) : NULL;
    if (!from || (get.to.len > 0 && !to))
        return;
    if (to)
        reply_pair_rtt(r, t, in, from, to);
    else
        reply_all_rtts(r, t, in, from);
}
