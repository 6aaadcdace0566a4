#include "sim/baseline/swim.h"

#include "lib/base/mem.h"

#define RELAYS    16
#define NO_MEMBER UINT32_MAX

struct member_view {
    enum swim_state state;
    uint32_t incarnation;
    kith_time since_us; /* start of the suspicion */
    uint32_t confirmed; /* confirmations after the first suspicion */
    uint32_t suspecters[SWIM_CONFIRM + 1];
};

struct queued_update {
    struct swim_update update;
    uint32_t sent;
};

/* An indirect ping on behalf of `origin`. */
struct relay {
    uint32_t seq, origin, origin_seq;
    kith_time until_us; /* 0 if the entry is free */
};

struct swim {
    uint32_t self, members, incarnation;
    bool lifeguard;
    struct rng *rng;
    struct member_view *others;
    uint32_t *order; /* the probe order */
    uint32_t next;
    struct queued_update *queue;
    size_t queue_n, queue_cap;
    uint32_t seq;                /* sequence number of the last ping */
    uint32_t target, target_seq; /* this period's probe; `target` may be NO_MEMBER */
    bool acked;
    uint32_t ping_reqs, nacks; /* ping-reqs sent, and nacks received */
    uint32_t health;           /* Lifeguard's local health multiplier; 0 is healthy */
    kith_time next_period_us, ack_deadline_us, next_gossip_us;
    struct relay relays[RELAYS];
};

void swim_out_deinit(struct swim_out *out)
{
    mem_free(out->messages);
    mem_free(out->views);
    *out = (struct swim_out){0};
}

size_t swim_frame_size(const struct swim_frame *f)
{
    return offsetof(struct swim_frame, updates) + f->updates_n * sizeof(f->updates[0]);
}

static void shuffle_order(struct swim *s)
{
    for (uint32_t i = s->members - 1; i > 0; i--) {
        uint32_t k = (uint32_t)rng_below(s->rng, i + 1), swapped = s->order[i];
        s->order[i] = s->order[k];
        s->order[k] = swapped;
    }
    s->next = 0;
}

struct swim *swim_new(uint32_t self, uint32_t members, bool lifeguard, struct rng *rng)
{
    struct swim *s = mem_alloc(sizeof(*s));
    s->self = self;
    s->members = members;
    s->lifeguard = lifeguard;
    s->rng = rng;
    s->target = NO_MEMBER;
    s->others = mem_alloc(members * sizeof(*s->others));
    s->order = mem_alloc(members * sizeof(*s->order));
    for (uint32_t i = 0; i < members; i++)
        s->order[i] = i;
    shuffle_order(s);
    s->next_period_us = (kith_time)rng_below(rng, (uint64_t)SWIM_PERIOD);
    s->next_gossip_us = (kith_time)rng_below(rng, (uint64_t)SWIM_GOSSIP);
    s->ack_deadline_us = KITH_NEVER;
    return s;
}

void swim_free(struct swim *s)
{
    mem_free(s->others);
    mem_free(s->order);
    mem_free(s->queue);
    mem_free(s);
}

/* Returns 1,000 times log10(n), for n > 0. Computes log2 bit by bit, by squaring. */
static uint64_t log10_milli(uint64_t n)
{
    uint64_t integer = 0, fraction = 0;
    while (n >> (integer + 1))
        integer++;
    uint64_t x = (n << 30) >> integer; /* 1 to 2, in units of 2^-30 */
    for (int bit = 0; bit < 16; bit++) {
        x = x * x >> 30;
        fraction = fraction << 1 | (x >> 31);
        x >>= x >> 31;
    }
    return (((integer << 16) + fraction) * 30103) / 100 >> 16;
}

static kith_time scale_by_health(const struct swim *s, kith_time time_us)
{
    return time_us * (1 + (kith_time)s->health);
}

static void adjust_health(struct swim *s, int by)
{
    if (!s->lifeguard)
        return;
    if (by > 0 && s->health < SWIM_HEALTH_MAX)
        s->health++;
    else if (by < 0 && s->health > 0)
        s->health--;
}

/* Returns the suspicion timeout, which shrinks logarithmically with confirmations (Lifeguard, section 3). */
static kith_time suspicion_timeout(const struct swim *s, const struct member_view *view)
{
    static const kith_time done_milli[SWIM_CONFIRM + 1] = {0, 631, 1000}; /* log(c + 1) / log 3 */
    uint64_t log = log10_milli(s->members);
    kith_time min_us =
        SWIM_PERIOD * SWIM_SUSPICION_MULT / 1000 * (kith_time)(log > 1000 ? log : 1000);
    if (!s->lifeguard)
        return min_us;
    kith_time extra_us = (SWIM_SUSPICION_MAX_MULT - 1) * min_us;
    return min_us + extra_us - extra_us / 1000 * done_milli[view->confirmed];
}

/* ---- dissemination ---- */

static void queue_update(struct swim *s, const struct swim_update *u)
{
    struct queued_update *entry = NULL;
    for (size_t i = 0; i < s->queue_n && !entry; i++) {
        if (s->queue[i].update.member == u->member)
            entry = &s->queue[i]; /* supersedes the older update about this member */
    }
    if (!entry) {
        MEM_RESERVE_ONE(s->queue, s->queue_n, s->queue_cap);
        entry = &s->queue[s->queue_n++];
    }
    *entry = (struct queued_update){.update = *u};
}

static void emit_view_change(struct swim_out *ret, uint32_t member, uint32_t incarnation,
                             bool alive)
{
    MEM_RESERVE_ONE(ret->views, ret->views_n, ret->views_cap);
    ret->views[ret->views_n++] =
        (struct swim_view){.member = member, .incarnation = incarnation, .alive = alive};
}

static void refute_suspicion(struct swim *s, uint32_t incarnation)
{
    if (incarnation < s->incarnation)
        return;
    s->incarnation = incarnation + 1;
    adjust_health(s, +1);
    struct swim_update u = {
        .member = s->self, .incarnation = s->incarnation, .state = SWIM_ALIVE, .by = s->self};
    queue_update(s, &u);
}

static void confirm_suspicion(struct swim *s, struct member_view *view, const struct swim_update *u)
{
    for (uint32_t i = 0; i <= view->confirmed; i++) {
        if (view->suspecters[i] == u->by)
            return;
    }
    if (!s->lifeguard || view->confirmed == SWIM_CONFIRM)
        return;
    view->suspecters[++view->confirmed] = u->by;
    queue_update(s, u);
}

static void apply_suspect(struct swim *s, struct member_view *view, const struct swim_update *u,
                          kith_time now_us)
{
    if (u->incarnation < view->incarnation || view->state == SWIM_DEAD)
        return;
    if (view->state == SWIM_SUSPECT && u->incarnation == view->incarnation) {
        confirm_suspicion(s, view, u);
        return;
    }
    *view = (struct member_view){.state = SWIM_SUSPECT,
                                 .incarnation = u->incarnation,
                                 .since_us = now_us,
                                 .suspecters = {u->by}};
    queue_update(s, u);
}

static void apply_update(struct swim *s, const struct swim_update *u, kith_time now_us,
                         struct swim_out *ret)
{
    struct member_view *view = &s->others[u->member];
    if (u->member == s->self) {
        if (u->state != SWIM_ALIVE)
            refute_suspicion(s, u->incarnation);
        return;
    }
    if (u->state == SWIM_SUSPECT) {
        apply_suspect(s, view, u, now_us);
        return;
    }
    bool dies = u->state == SWIM_DEAD;
    if (dies ? u->incarnation < view->incarnation || view->state == SWIM_DEAD
             : u->incarnation <= view->incarnation)
        return;
    if (dies || view->state == SWIM_DEAD)
        emit_view_change(ret, u->member, u->incarnation, !dies);
    *view = (struct member_view){.state = (enum swim_state)u->state, .incarnation = u->incarnation};
    queue_update(s, u);
}

static void expire_suspicions(struct swim *s, kith_time now_us, struct swim_out *ret)
{
    for (uint32_t i = 0; i < s->members; i++) {
        const struct member_view *view = &s->others[i];
        if (view->state != SWIM_SUSPECT || now_us - view->since_us < suspicion_timeout(s, view))
            continue;
        struct swim_update dead = {
            .member = i, .incarnation = view->incarnation, .by = s->self, .state = SWIM_DEAD};
        apply_update(s, &dead, now_us, ret);
    }
}

/* ---- frames ---- */

/* Piggybacks the least often sent updates on the frame. */
static void piggyback_updates(struct swim *s, struct swim_frame *f)
{
    uint64_t limit = (SWIM_RETRANSMIT_MULT * log10_milli(s->members + 1) + 999) / 1000;
    for (uint32_t sent = 0; sent < limit && f->updates_n < SWIM_UPDATES; sent++) {
        for (size_t i = 0; i < s->queue_n && f->updates_n < SWIM_UPDATES; i++) {
            if (s->queue[i].sent == sent)
                f->updates[f->updates_n++] = s->queue[i].update;
        }
    }
    for (uint32_t k = 0; k < f->updates_n; k++) {
        for (size_t i = 0; i < s->queue_n; i++)
            s->queue[i].sent += s->queue[i].update.member == f->updates[k].member;
    }
    for (size_t i = 0; i < s->queue_n;) {
        if (s->queue[i].sent >= limit)
            s->queue[i] = s->queue[--s->queue_n];
        else
            i++;
    }
}

static void send_frame(struct swim *s, struct swim_out *ret, uint32_t to, struct swim_frame f)
{
    f.from = s->self;
    piggyback_updates(s, &f);
    MEM_RESERVE_ONE(ret->messages, ret->messages_n, ret->messages_cap);
    ret->messages[ret->messages_n++] = (struct swim_message){.to = to, .frame = f};
}

static void send_ping(struct swim *s, struct swim_out *ret, uint32_t to, uint32_t seq)
{
    const struct member_view *view = &s->others[to];
    struct swim_frame f = {.kind = SWIM_PING, .seq = seq};
    if (s->lifeguard && view->state == SWIM_SUSPECT)
        f.updates[f.updates_n++] = (struct swim_update){.member = to,
                                                        .incarnation = view->incarnation,
                                                        .by = view->suspecters[0],
                                                        .state = SWIM_SUSPECT};
    send_frame(s, ret, to, f);
}

/* Picks a random member that is not dead, other than this one and `except`. Returns NO_MEMBER after 20 failed picks. */
static uint32_t pick_member(struct swim *s, uint32_t except)
{
    for (int i = 0; i < 20; i++) {
        uint32_t m = (uint32_t)rng_below(s->rng, s->members);
        if (m != s->self && m != except && s->others[m].state != SWIM_DEAD)
            return m;
    }
    return NO_MEMBER;
}

static void handle_ping_req(struct swim *s, const struct swim_frame *f, kith_time now_us,
                            struct swim_out *ret)
{
    for (int i = 0; i < RELAYS; i++) {
        struct relay *r = &s->relays[i];
        if (r->until_us != 0)
            continue;
        *r = (struct relay){.seq = ++s->seq, .origin = f->from, .origin_seq = f->seq};
        r->until_us = now_us + SWIM_TIMEOUT / 5 * 4;
        send_ping(s, ret, f->target, r->seq);
        return;
    }
}

static void handle_ack(struct swim *s, const struct swim_frame *f, struct swim_out *ret)
{
    if (s->target != NO_MEMBER && f->seq == s->target_seq)
        s->acked = true;
    for (int i = 0; i < RELAYS; i++) {
        struct relay *r = &s->relays[i];
        if (r->until_us == 0 || r->seq != f->seq)
            continue;
        send_frame(s, ret, r->origin, (struct swim_frame){.kind = SWIM_ACK, .seq = r->origin_seq});
        r->until_us = 0;
    }
}

void swim_receive(struct swim *s, const struct swim_frame *f, kith_time now_us,
                  struct swim_out *ret)
{
    for (uint32_t i = 0; i < f->updates_n; i++)
        apply_update(s, &f->updates[i], now_us, ret);
    switch ((enum swim_kind)f->kind) {
    case SWIM_PING:
        send_frame(s, ret, f->from, (struct swim_frame){.kind = SWIM_ACK, .seq = f->seq});
        break;
    case SWIM_PING_REQ:
        handle_ping_req(s, f, now_us, ret);
        break;
    case SWIM_ACK:
        handle_ack(s, f, ret);
        break;
    case SWIM_NACK:
        s->nacks += s->target != NO_MEMBER && f->seq == s->target_seq;
        break;
    case SWIM_UPDATES_ONLY:
        break;
    }
}

/* ---- time ---- */

static void end_period(struct swim *s, kith_time now_us, struct swim_out *ret)
{
    if (s->target == NO_MEMBER)
        return;
    if (s->acked) {
        adjust_health(s, -1);
        return;
    }
    if (s->ping_reqs == 0 || s->nacks < s->ping_reqs)
        adjust_health(s, +1); /* missing nacks suggest a local problem */
    struct swim_update u = {.member = s->target,
                            .incarnation = s->others[s->target].incarnation,
                            .by = s->self,
                            .state = SWIM_SUSPECT};
    apply_update(s, &u, now_us, ret);
}

static void begin_period(struct swim *s, kith_time now_us, struct swim_out *ret)
{
    s->target = NO_MEMBER;
    for (uint32_t i = 0; i < s->members && s->target == NO_MEMBER; i++) {
        if (s->next == s->members)
            shuffle_order(s);
        uint32_t m = s->order[s->next++];
        if (m != s->self && s->others[m].state != SWIM_DEAD)
            s->target = m;
    }
    s->next_period_us = now_us + scale_by_health(s, SWIM_PERIOD);
    s->ack_deadline_us = KITH_NEVER;
    if (s->target == NO_MEMBER)
        return;
    s->acked = false;
    s->ping_reqs = s->nacks = 0;
    s->ack_deadline_us = now_us + scale_by_health(s, SWIM_TIMEOUT);
    s->target_seq = ++s->seq;
    send_ping(s, ret, s->target, s->target_seq);
}

static void send_ping_reqs(struct swim *s, struct swim_out *ret)
{
    s->ack_deadline_us = KITH_NEVER;
    for (int i = 0; i < SWIM_INDIRECT && !s->acked; i++) {
        uint32_t m = pick_member(s, s->target);
        if (m == NO_MEMBER)
            return;
        s->ping_reqs++;
        send_frame(
            s, ret, m,
            (struct swim_frame){.kind = SWIM_PING_REQ, .target = s->target, .seq = s->target_seq});
    }
}

static void gossip_tick(struct swim *s, kith_time now_us, struct swim_out *ret)
{
    s->next_gossip_us = now_us + SWIM_GOSSIP;
    expire_suspicions(s, now_us, ret);
    for (int i = 0; i < RELAYS; i++) {
        struct relay *r = &s->relays[i];
        if (r->until_us == 0 || now_us < r->until_us)
            continue;
        if (s->lifeguard)
            send_frame(s, ret, r->origin,
                       (struct swim_frame){.kind = SWIM_NACK, .seq = r->origin_seq});
        r->until_us = 0;
    }
    for (int i = 0; i < SWIM_GOSSIP_FANOUT && s->queue_n > 0; i++) {
        uint32_t m = pick_member(s, s->self);
        if (m != NO_MEMBER)
            send_frame(s, ret, m, (struct swim_frame){.kind = SWIM_UPDATES_ONLY});
    }
}

void swim_on_timer(struct swim *s, kith_time now_us, struct swim_out *ret)
{
    if (now_us >= s->next_period_us) {
        end_period(s, now_us, ret);
        begin_period(s, now_us, ret);
    }
    if (now_us >= s->ack_deadline_us)
        send_ping_reqs(s, ret);
    if (now_us >= s->next_gossip_us)
        gossip_tick(s, now_us, ret);
}

kith_time swim_deadline(const struct swim *s)
{
    return kith_time_min(kith_time_min(s->next_period_us, s->ack_deadline_us), s->next_gossip_us);
}
