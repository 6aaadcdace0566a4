#include "core/gossip/common/gossip_ctx.h"

#include "core/state/merge.h"

/* The fraction of late acks that indicates packet loss, in 1/65536. */
#define LOSS_THRESHOLD 20000

struct bytes gossip_ctx_member_uri(const struct gossip_ctx *c, const struct ulid *id,
                                   enum addr_role role)
{
    const struct member *m = members_get(c->members, id);
    return m && m->row ? member_uri(m, role) : (struct bytes){0};
}

struct bytes gossip_ctx_member_name(const struct gossip_ctx *c, const struct ulid *id,
                                    struct ulid_text *mem)
{
    const struct member *m = members_get(c->members, id);
    if (m && m->row && m->row->name.len > 0)
        return m->row->name;
    *mem = ulid_text(id);
    return bytes_str(mem->s);
}

bool gossip_ctx_is_alive(const struct gossip_ctx *c, const struct ulid *id)
{
    const struct member *m = members_get(c->members, id);
    return m && m->row && m->state == MEMBER_STATE_ALIVE;
}

void gossip_ctx_record_ack(struct gossip_ctx *c, bool late)
{
    /* EWMA with a weight of 1/32. The scale of 65536 keeps small steps from rounding to zero. */
    c->late_ack_ratio += ((late ? 65536 : 0) - c->late_ack_ratio) / 32;
}

bool gossip_ctx_has_packet_loss(const struct gossip_ctx *c)
{
    return c->late_ack_ratio >= LOSS_THRESHOLD;
}

size_t gossip_ctx_count_others(const struct gossip_ctx *c)
{
    return members_alive_count(c->members) - gossip_ctx_is_alive(c, &c->self);
}

void gossip_ctx_record_rtt(struct gossip_ctx *c, const struct ulid *id, kith_time rtt_us)
{
    c->rtt_samples[c->rtt_samples_n++ % GOSSIP_RTT_SAMPLES] =
        (struct gossip_rtt_sample){.id = *id, .rtt_us = rtt_us};
}

const struct member *gossip_ctx_random_alive(const struct gossip_ctx *c, struct turn *t)
{
    return members_pick_random(c->members, t->rng, &c->self);
}

static bool is_dead(const struct gossip_ctx *c, const struct member *m)
{
    return m->state == MEMBER_STATE_DEAD && m->row && !m->forgotten &&
           !ulid_equal(&m->id, &c->self);
}

/* Uniform choice in two passes: count the dead members, then walk to a random index. */
const struct member *gossip_ctx_random_dead(const struct gossip_ctx *c, struct turn *t)
{
    const struct member *m;
    uint64_t n = 0;
    if (members_dead_count(c->members) == 0)
        return NULL;
    for (m = members_first(c->members); m; m = members_next(c->members, m))
        n += is_dead(c, m);
    if (n == 0)
        return NULL;
    uint64_t pick = rng_below(t->rng, n);
    for (m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (is_dead(c, m) && pick-- == 0)
            return m;
    }
    return NULL;
}

/* From this feature level on, a forgotten host restarts with an incarnation above the verdict's. */
#define FEATURE_RESTART_ABOVE 4

int gossip_ctx_forget_member(const struct gossip_ctx *c, struct turn *t, const struct member *m,
                             bool permanent, const char *why)
{
    struct verdict_row verdict = {
        .observers = &c->self,
        .observers_n = 1,
        .at_ms = t->wall_us / KITH_MS,
        .reason = bytes_str(why),
        .forgotten = true,
    };
    const struct row *existing = state_get(t->state, TABLE_ID_VERDICT, ulid_bytes(&m->id));
    /* A later verdict or withdrawal at the member's current incarnation must not replace this verdict. */
    bool restarts_above = m->row && m->row->feature_level >= FEATURE_RESTART_ABOVE;
    uint64_t major = permanent ? STATE_MAJOR_MAX : m->incarnation + restarts_above;
    if (existing && existing->version.major > major)
        major = existing->version.major;
    struct buf value = {0};
    verdict_row_encode(&value, &verdict);
    int result =
        state_put(t->state, TABLE_ID_VERDICT, ulid_bytes(&m->id), buf_bytes(&value), major, 0);
    buf_deinit(&value);
    return result;
}
