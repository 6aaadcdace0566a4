#include "core/gossip/overlay/near_search.h"

#define MIN_GAIN_US (2 * KITH_MS)

bool near_search_is_nearer(kith_time rtt_us, kith_time than_us)
{
    return rtt_us > 0 && rtt_us + MIN_GAIN_US < than_us && 5 * rtt_us < 4 * than_us;
}

static bool contains_id(const struct ulid *ids, size_t count, const struct ulid *id)
{
    for (size_t i = 0; i < count; i++) {
        if (ulid_equal(&ids[i], id))
            return true;
    }
    return false;
}

/* Adds the nearest member of a random sample, by coordinates, as a candidate. */
static void sample_members(struct nearby *n, const struct gossip_ctx *core, struct turn *t,
                           const struct ulid *except, size_t except_n, kith_time far_us)
{
    struct ulid best = {{0}};
    kith_time best_us = far_us;
    for (int i = 0; i < NEAR_SEARCH_SAMPLE_SIZE; i++) {
        const struct member *m = gossip_ctx_random_alive(core, t);
        if (!m || !m->row || contains_id(except, except_n, &m->id) || nearby_is_measured(n, &m->id))
            continue;
        kith_time rtt_us =
            (kith_time)coordinates_rtt_us(core->coordinates, t->state, &core->self, &m->id);
        if (rtt_us >= best_us || !near_search_is_nearer(rtt_us, far_us))
            continue;
        best_us = rtt_us;
        best = m->id;
    }
    if (!ulid_is_zero(&best))
        nearby_update(n, &best, /* rtt_us= */ 0);
}

const struct ulid *near_search_next_candidate(struct nearby *n, const struct gossip_ctx *core,
                                              struct turn *t, const struct ulid *except,
                                              size_t except_n, kith_time far_us)
{
    const struct nearby_entry *c;
    uint32_t sample_count =
        core->rtt_samples_n < GOSSIP_RTT_SAMPLES ? core->rtt_samples_n : GOSSIP_RTT_SAMPLES;
    for (uint32_t i = 0; i < sample_count; i++)
        nearby_update(n, &core->rtt_samples[i].id, core->rtt_samples[i].rtt_us);
    if (far_us <= MIN_GAIN_US)
        return NULL;
    sample_members(n, core, t, except, except_n, far_us);
    while ((c = nearby_pick_unmeasured(n, except, except_n)) != NULL) {
        kith_time rtt_us =
            (kith_time)coordinates_rtt_us(core->coordinates, t->state, &core->self, &c->id);
        if (gossip_ctx_is_alive(core, &c->id) &&
            (rtt_us == 0 || near_search_is_nearer(rtt_us, far_us)))
            return &c->id;
        nearby_forget(n, &c->id);
    }
    return NULL;
}
