#include "core/gossip/detector/detect.h"

#include "core/gossip/detector/detect_internal.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

/* ---- probes and verdicts ---- */

/* Minimum probe timeout on an established connection. probe_state_timeout() adds to it. */
#define PATIENCE_LAN (1000 * KITH_MS)
#define PATIENCE_WAN (4000 * KITH_MS)
/* Once this many members have sent their first ack, the timeout for a first ack is capped at the minimum timeout
 * plus FIRST_ACK_FACTOR times the slowest of them. */
#define MET_ENOUGH 3
#define MET_TIMES  4
/* Interval for rechecking the quorum while a member is suspected. */
#define WEIGH_AGAIN (200 * KITH_MS)

/* Records the round trip of a member's first ack. */
static void detect_met(struct detect *d, kith_time took_us)
{
    d->met++;
    d->met_us = took_us > d->met_us ? took_us : d->met_us;
}

/* A member that has never responded gets a long timeout: it may be distant, or its handshake may have lost a packet.
 * The timeout is shortened if all other first acks were much faster. Members known from a previous run are exempt,
 * because some hosts start slowly after a cluster-wide restart. */
static kith_time first_patience(const struct detect *d, const struct probe_state *w,
                                kith_time floor_us)
{
    kith_time patience_us = probe_state_timeout(w, floor_us);
    return w->base_us == 0 && !w->recalled && d->met >= MET_ENOUGH
               ? kith_time_min(patience_us, floor_us + MET_TIMES * d->met_us)
               : patience_us;
}

/*
 * The member's current probe timeout. If enough other observers suspect it too, the fault is not local, and the local
 * health multiplier does not apply.
 */
static kith_time detect_timeout(const struct detect *d, const struct probe_state *w,
                                kith_time now_us)
{
    kith_time floor_us = d->core->wan ? PATIENCE_WAN : PATIENCE_LAN;
    kith_time patience_us = first_patience(d, w, floor_us);
    kith_time lag_us = w->lag_us > d->core->lag_us ? w->lag_us : d->core->lag_us;

    if (failure_quorum_doubts(w, now_us) < DETECT_CONFIRMED)
        patience_us = local_health_stretch(&d->local_health, patience_us);
    return patience_us + local_health_allowance(lag_us);
}

/* Sends a probe without updating any probe_state. Fills in the nonce, target and send time of `p`. */
static void detect_send_probe(struct detect *d, struct turn *t, const struct ulid *id,
                              enum addr_role role, struct probe *p)
{
    struct bytes uri = core_uri(d->core, id, role);
    if (uri.len == 0)
        return;
    p->nonce = ++d->nonce;
    p->about = *id;
    p->sent_us = t->now_us;
    struct buf payload = {0};
    probe_encode(&payload, p);
    post_send(t->post, t->out, uri, WIRE_PROBE, buf_bytes(&payload), /* correlation= */ 0);
    buf_deinit(&payload);
    d->core->counts.probes_sent++;
    transports_asked(d->core->ways, t, id);
}

static void set(struct detect *d, const struct probe_state *w, int kind, kith_time at_us)
{
    timers_add(&d->timers, (struct timer){.at_us = at_us,
                                          .kind = (uint32_t)kind,
                                          .generation = w->generation,
                                          .key = w->id});
}

void detect_arm(struct detect *d, struct probe_state *w, kith_time due_us)
{
    w->generation = ++d->generation;
    set(d, w, TIMER_PROBE, due_us);
}

static void probe_by(struct detect *d, struct turn *t, struct probe_state *w, enum addr_role role)
{
    struct probe p = {.incarnation = w->incarnation, .suspected = w->missed};
    if (role == ADDR_ROLE_PROBE)
        coordinates_probe(d->core->atlas, t, &w->id, &p);
    detect_send_probe(d, t, &w->id, role, &p);
    w->nonces[w->probes++ % PROBE_STATE_NONCES] = d->nonce;
    w->probed_us = t->now_us;
    if (w->owed_us != 0)
        return;
    w->owed_us = t->now_us;
    detect_arm(d, w, t->now_us + detect_timeout(d, w, t->now_us) / 2);
}

/* Sends a probe. An outstanding probe keeps its deadline. */
static void detect_probe(struct detect *d, struct turn *t, struct probe_state *w)
{
    probe_by(d, t, w, ADDR_ROLE_PROBE);
}

/* Schedules a verdict if a quorum of observers agrees. */
static void detect_consider(struct detect *d, struct turn *t, struct probe_state *w)
{
    if (w->deciding || local_health_in_grace(&d->local_health, t->now_us))
        return;
    kith_time wait_us = failure_quorum_weigh(&d->failure_quorum, t, w);
    if (wait_us < 0)
        return;
    w->deciding = true;
    set(d, w, TIMER_VERDICT, t->now_us + wait_us);
}

/* A new suspect may be an observer of other suspects, which lowers their quorum. */
static void consider_all(struct detect *d, struct turn *t)
{
    for (struct probe_state *w = probe_state_first(&d->watches); w; w = probe_state_next(w)) {
        if (w->missed)
            detect_consider(d, t, w);
    }
}

static void suspect(struct detect *d, struct turn *t, struct probe_state *w)
{
    struct ulid_text text;
    w->missed = true;
    d->core->counts.suspicions++;
    d->suspects++;
    journal_add(t->journal, t->wall_us / KITH_MS, "member-suspect",
                core_name(d->core, &w->id, &text), "does not answer this host");
    failure_quorum_tell(&d->failure_quorum, t, w, true);
    probe_by(d, t, w, ADDR_ROLE_BULK);
    consider_all(d, t);
    set(d, w, TIMER_WEIGH, t->now_us + WEIGH_AGAIN);
}

/* Clears the suspicion and the outstanding probe. */
static void detect_calm(struct detect *d, struct probe_state *w)
{
    if (w->missed && d->suspects > 0)
        d->suspects--;
    probe_state_calm(w);
}

/*
 * First fires at half the timeout. A lost packet may block the probe connection for seconds, so the bulk socket is
 * tried before the member is suspected.
 */
static void detect_timed_out(struct detect *d, struct turn *t, struct probe_state *w)
{
    if (local_health_in_grace(&d->local_health, t->now_us)) {
        w->owed_us = 0;
        detect_probe(d, t, w);
        return;
    }
    kith_time due_us = w->owed_us + detect_timeout(d, w, t->now_us);
    if (!w->down && !w->missed && t->now_us < due_us) {
        probe_by(d, t, w, ADDR_ROLE_BULK);
        detect_arm(d, w, due_us);
        return;
    }
    d->core->counts.probes_missed++;
    if (!w->missed)
        suspect(d, t, w);
}

void detect_hasten(struct detect *d, struct turn *t, struct probe_state *w)
{
    if (w->owed_us == 0 || w->missed)
        return;
    kith_time due_us = w->owed_us + detect_timeout(d, w, t->now_us) / 2;
    detect_arm(d, w, due_us > t->now_us ? due_us : t->now_us);
}

static void detect_weigh(struct detect *d, struct turn *t, struct probe_state *w)
{
    detect_consider(d, t, w);
    set(d, w, TIMER_WEIGH, t->now_us + WEIGH_AGAIN);
}

static void detect_verdict_due(struct detect *d, struct turn *t, struct probe_state *w)
{
    w->deciding = false;
    if (!local_health_in_grace(&d->local_health, t->now_us) &&
        failure_quorum_weigh(&d->failure_quorum, t, w) >= 0)
        failure_quorum_rule(&d->failure_quorum, t, w);
}

/* ---- observed members and timers ---- */

/* Probe interval while a probe is outstanding. TCP retransmits in order, so a further probe would only queue behind
 * a lost one. An occasional probe is still needed for connections that broke silently. */
#define PROBE_AGAIN (3 * KITH_SEC)
/* Timeout after a connection closes. A live process reconnects and responds within this time. */
#define PATIENCE_DOWN_LAN (400 * KITH_MS)
#define PATIENCE_DOWN_WAN (2000 * KITH_MS)
/* Interval for repeating a failure report. */
#define TELL_AGAIN (3 * KITH_SEC)
/* A member that is not a subject is probed for this long after another observer reports it. */
#define ASKED_HOLDS (5 * KITH_SEC)
/* A new subject gets its first probe within this time instead of at the next tick, because fast detection needs an
 * open connection. The delay is random, to spread the handshakes when a cluster starts. */
#define MEET_WITHIN (300 * KITH_MS)
/* A probe that is outstanding for this long at a tick counts against this peer's local health. */
#define LATE       (500 * KITH_MS)
#define TICK_EARLY (2 * KITH_MS)

struct detect *detect_new(struct core *core)
{
    struct detect *d = mem_alloc(sizeof(*d));
    d->core = core;
    d->rings = rings_new();
    d->failure_quorum =
        (struct failure_quorum){.core = core, .rings = d->rings, .watches = &d->watches};
    return d;
}

void detect_free(struct detect *d)
{
    probe_state_clear(&d->watches);
    timers_deinit(&d->timers);
    rings_free(d->rings);
    mem_free(d);
}

void detect_enter(struct detect *d, struct turn *t)
{
    d->entered = true;
    d->nonce = rng_u64(t->rng);
    rings_set(d->rings, &d->core->self, true);
    d->stale = true;
    kith_time phase = (kith_time)rng_below(t->rng, (uint64_t)DETECT_PERIOD);
    timers_add(&d->timers, (struct timer){.at_us = t->now_us + phase, .kind = TIMER_TICK});
}

/* Whether the condition that the timer was set for no longer holds. */
static bool is_settled(struct detect *d, const struct timer *timer)
{
    const struct probe_state *w = probe_state_find(&d->watches, &timer->key);
    if (timer->kind == TIMER_TICK || timer->kind == TIMER_MEET)
        return false;
    if (!w)
        return true;
    if (timer->kind == TIMER_PROBE)
        return w->owed_us == 0 || timer->generation != w->generation;
    return timer->kind == TIMER_VERDICT ? !w->deciding : !w->missed;
}

/* Avoids needless wake-ups: about ten timeouts are set per second, and nearly all become obsolete. */
static void detect_skip_settled(struct detect *d)
{
    struct timer gone;
    while (timers_first(&d->timers) && is_settled(d, timers_first(&d->timers)))
        (void)timers_pop(&d->timers, KITH_NEVER, &gone);
}

/* Updates the list of the member's other observers. */
static void detect_seat(struct detect *d, struct probe_state *w, kith_time now_us)
{
    struct ulid observers[RINGS_OBSERVERS];
    size_t n = rings_observers(d->rings, &w->id, observers);
    probe_state_seat(w, observers, n, &d->core->self, now_us);
}

void detect_wake(struct detect *d, struct turn *t)
{
    if (!local_health_wake(&d->local_health, t->now_us, timers_next(&d->timers)))
        return;
    d->core->counts.pauses++;
    for (struct probe_state *w = probe_state_first(&d->watches); w; w = probe_state_next(w)) {
        bool owed = w->owed_us != 0;
        if (w->told_us > 0)
            failure_quorum_tell(&d->failure_quorum, t, w, false);
        detect_calm(d, w);
        w->heard_us = t->now_us; /* do not count the pause as the member's silence */
        if (owed)
            detect_probe(d, t, w);
    }
}

static void share_lag(struct detect *d)
{
    d->core->lag_us = local_health_lag(&d->local_health);
    d->core->counts.lag_us = (uint64_t)d->core->lag_us;
    d->core->allowance_us = local_health_allowance(d->core->lag_us);
    sync_overload(d->core->sync, local_health_overload(&d->local_health));
}

void detect_sample(struct detect *d, const struct event_sample *sample)
{
    local_health_run_queue(&d->local_health, sample->run_queue);
    share_lag(d);
}

static void drop(struct detect *d, struct probe_state *w)
{
    detect_calm(d, w);
    probe_state_drop(&d->watches, w);
}

void detect_member(struct detect *d, struct turn *t, const struct ulid *id)
{
    bool self = ulid_equal(id, &d->core->self);
    bool in = self ? d->entered && !d->core->leaving : core_alive(d->core, id);
    const struct member *member = members_get(d->core->members, id);

    if ((self || member) && rings_set(d->rings, self ? &d->core->self : &member->id, in)) {
        d->stale = true;
        d->closed = d->closed || !in;
    }
    struct probe_state *w = probe_state_find(&d->watches, id);
    if (!w)
        return;
    if (!in || !member) {
        drop(d, w);
        return;
    }
    if (member->incarnation == w->incarnation)
        return;
    w->incarnation = member->incarnation;
    w->recalled = false;
    detect_calm(d, w);
    probe_state_hush(w);
    if (w->subject)
        detect_probe(d, t, w);
}

static bool is_of(const struct member *m, struct bytes uri)
{
    return bytes_equal(member_uri(m, ADDR_ROLE_PROBE), uri) ||
           bytes_equal(member_uri(m, ADDR_ROLE_BULK), uri) ||
           bytes_equal(member_uri(m, ADDR_ROLE_PUB), uri);
}

void detect_link(struct detect *d, struct turn *t, const struct event_link *link)
{
    kith_time patience_us = d->core->wan ? PATIENCE_DOWN_WAN : PATIENCE_DOWN_LAN;
    for (struct probe_state *w = probe_state_first(&d->watches); w; w = probe_state_next(w)) {
        const struct member *m = members_get(d->core->members, &w->id);
        if (!m || !m->row || !is_of(m, link->uri))
            continue;
        if (bytes_equal(member_uri(m, ADDR_ROLE_PROBE), link->uri)) {
            w->down = !link->up;
            w->up_us = link->up ? t->now_us : w->up_us;
        }
        if (link->up || !w->subject || w->missed || w->recalled)
            continue;
        detect_probe(d, t, w); /* a probe in flight may be lost */
        kith_time due_us =
            t->now_us + local_health_stretch(&d->local_health, patience_us) + d->core->allowance_us;
        detect_arm(d, w, kith_time_min(due_us, w->owed_us + detect_timeout(d, w, t->now_us)));
    }
}

/* Tracks the subject's other observers, because their silence affects the quorum. */
static void refresh_neighbours(struct detect *d, const struct probe_state *subject,
                               kith_time now_us)
{
    for (size_t i = 0; i < subject->seats_n; i++) {
        struct probe_state *w = probe_state_find(&d->watches, &subject->seats[i].id);
        if (!w) {
            w = probe_state_get(&d->watches, &subject->seats[i].id);
            w->heard_us = now_us;
        }
        w->neighbour = true;
    }
}

/* Immediately probes a subject inherited from a dead member. If several hosts failed together, it may be dead too,
 * with no other observer left. */
static void take_over(struct detect *d, struct turn *t, const struct ulid *id)
{
    struct probe_state *w = probe_state_find(&d->watches, id);
    if (w->owed_us == 0 && w->probes == 0 && core_alive(d->core, id))
        detect_probe(d, t, w);
}

static void meet_later(struct detect *d, struct turn *t)
{
    kith_time from_us = d->core->settles_us > t->now_us ? d->core->settles_us : t->now_us;
    kith_time at_us = from_us + (kith_time)rng_below(t->rng, (uint64_t)MEET_WITHIN);
    if (!d->meets)
        timers_add(&d->timers, (struct timer){.at_us = at_us, .kind = TIMER_MEET});
    d->meets = true;
}

static void meet(struct detect *d, struct turn *t)
{
    d->meets = false;
    if (t->now_us < d->core->settles_us) {
        meet_later(d, t);
        return;
    }
    for (struct probe_state *w = probe_state_first(&d->watches); w; w = probe_state_next(w)) {
        if (w->subject && w->probes == 0)
            detect_probe(d, t, w);
    }
}

/* Recomputes the subjects and their observers after the ring has changed. */
static void refresh(struct detect *d, struct turn *t)
{
    struct ulid subjects[RINGS_SUBJECTS];
    size_t n =
        d->entered && !d->core->leaving ? rings_subjects(d->rings, &d->core->self, subjects) : 0;
    struct probe_state *w;
    d->stale = false;
    for (w = probe_state_first(&d->watches); w; w = probe_state_next(w))
        w->subject = w->neighbour = false;
    for (size_t i = 0; i < n; i++) {
        w = probe_state_get(&d->watches, &subjects[i]);
        w->subject = true;
        detect_seat(d, w, t->now_us);
        w->recalled = w->recalled || (!d->begun && d->core->settles_us == 0);
        if (w->probes == 0)
            meet_later(d, t);
    }
    d->begun = d->begun || n > 0;
    for (size_t i = 0; i < n; i++)
        refresh_neighbours(d, probe_state_find(&d->watches, &subjects[i]), t->now_us);
    for (w = probe_state_first(&d->watches); w; w = probe_state_next(w)) {
        const struct member *m = members_get(d->core->members, &w->id);
        w->incarnation = m ? m->incarnation : 0;
    }
    for (size_t i = 0; d->closed && i < n; i++)
        take_over(d, t, &subjects[i]);
    d->closed = false;
}

/* Occasionally probes a random dead member, with the `dead` flag set. If it is alive, it refutes the verdict with a
 * higher incarnation. */
static void try_dead(struct detect *d, struct turn *t)
{
    if (rng_below(t->rng, DETECT_DEAD_ONE_IN) != 0)
        return;
    const struct member *m = core_any_dead(d->core, t);
    if (!m)
        return;
    const struct row *verdict = state_get(t->state, TABLE_ID_VERDICT, ulid_bytes(&m->id));
    struct probe p = {.incarnation = m->incarnation, .dead = true};
    if (verdict && verdict->version.major > p.incarnation)
        p.incarnation = verdict->version.major;
    detect_send_probe(d, t, &m->id, ADDR_ROLE_PROBE, &p);
    d->tried = m->id;
    d->tried_nonce = p.nonce;
}

static void look_at(struct detect *d, struct turn *t, struct probe_state *w)
{
    if (w->missed && t->now_us - w->told_us >= TELL_AGAIN)
        failure_quorum_tell(&d->failure_quorum, t, w, true);
    bool asked = w->asked_us != 0;
    kith_time since_us = t->now_us - w->probed_us;
    if ((w->subject || asked) && (w->owed_us == 0 || since_us >= PROBE_AGAIN) &&
        since_us >= local_health_probe_gap(&d->local_health))
        detect_probe(d, t, w);
}

/* A step of the wall clock can bring the next tick forward, but never delays it. */
static kith_time next_tick_us(const struct detect *d, const struct turn *t)
{
    uint32_t cluster = (uint32_t)hash64(ulid_bytes(&t->post->cluster));
    uint32_t part = cluster + rings_arc(d->rings, &d->core->self);
    kith_time phase_us = (kith_time)((uint64_t)part * DETECT_PERIOD >> 32);
    kith_time wait_us =
        DETECT_PERIOD - (kith_time)((uint64_t)(t->wall_us + phase_us) % DETECT_PERIOD);

    /* A wall clock that runs slow has not quite reached the time of this tick. */
    return t->now_us + wait_us + (wait_us < TICK_EARLY ? DETECT_PERIOD : 0);
}

static void tick(struct detect *d, struct turn *t, kith_time at_us)
{
    struct probe_state *w, *next;
    size_t probed = 0, missed = 0;
    timers_add(&d->timers, (struct timer){.at_us = next_tick_us(d, t), .kind = TIMER_TICK});
    if (t->now_us < d->core->settles_us)
        return;

    for (w = probe_state_first(&d->watches); w; w = next) {
        next = probe_state_next(w);
        if (w->asked_us != 0 && t->now_us - w->asked_us > ASKED_HOLDS)
            w->asked_us = 0;
        if (!w->subject && !w->neighbour && w->asked_us == 0) {
            drop(d, w);
            continue;
        }
        probed += w->subject;
        missed += w->subject && w->owed_us != 0 && t->now_us - w->owed_us >= LATE;
        look_at(d, t, w);
    }
    if (probed > 0 && t->now_us - at_us > (kith_time)d->core->counts.probe_late_us)
        d->core->counts.probe_late_us = (uint64_t)(t->now_us - at_us);
    local_health_late(&d->local_health, t->now_us - at_us);
    share_lag(d);
    local_health_round(&d->local_health, probed, missed);
    d->core->counts.doubt = d->local_health.doubt;
    if (4 * missed > probed)
        d->core->well_since_us = 0;
    else if (d->core->well_since_us == 0)
        d->core->well_since_us = t->now_us;
    else if (t->now_us - d->core->well_since_us > KITH_MIN)
        d->failure_quorum.mistaken = 0;
    try_dead(d, t);
}

void detect_time(struct detect *d, struct turn *t)
{
    struct timer timer;
    if (d->stale)
        refresh(d, t);
    while (timers_pop(&d->timers, t->now_us, &timer)) {
        struct probe_state *w = probe_state_find(&d->watches, &timer.key);
        if (is_settled(d, &timer))
            continue;
        if (timer.kind == TIMER_TICK)
            tick(d, t, timer.at_us);
        else if (timer.kind == TIMER_MEET)
            meet(d, t);
        else if (timer.kind == TIMER_VERDICT)
            detect_verdict_due(d, t, w);
        else if (timer.kind == TIMER_WEIGH)
            detect_weigh(d, t, w);
        else
            detect_timed_out(d, t, w);
    }
}

kith_time detect_deadline(const struct detect *d)
{
    return d->stale && d->entered ? 0 : timers_next(&d->timers);
}

bool detect_suspects(const struct detect *d, const struct ulid *id)
{
    struct probe_state_tree tree = d->watches;
    const struct probe_state *w = probe_state_find(&tree, id);
    return w && w->missed;
}

uint64_t detect_rtt_us(const struct detect *d, const struct ulid *id)
{
    struct probe_state_tree tree = d->watches;
    const struct probe_state *w = probe_state_find(&tree, id);
    return w ? (uint64_t)w->srtt_us : 0;
}

kith_time detect_overload(const struct detect *d)
{
    return local_health_overload(&d->local_health);
}

bool detect_is_alone(const struct detect *d)
{
    return failure_quorum_is_alone(&d->failure_quorum);
}

/* ---- received frames ---- */

/* An ack that takes this much longer than 1.5 times the base round trip (to allow for jitter) indicates a lost
 * packet. TCP retransmits after 200 ms. */
#define DELAY_OF_LOSS (150 * KITH_MS)
/* A longer round trip indicates a faulty clock or peer. */
#define ROUND_TRIP_MAX KITH_MIN

/* Starts anti-entropy if the digests differ and neither has changed since the previous ack. Rows in flight also
 * cause a mismatch, but not the same one twice. */
static void compare_digests(struct detect *d, struct turn *t, struct probe_state *w, uint64_t there)
{
    uint64_t here = state_digest(t->state);
    if (here != there && here == w->digest_here && there == w->digest_there &&
        !core_is_surging(d->core, t->now_us)) {
        d->core->counts.repairs_asked++;
        sync_with(d->core->sync, t, core_uri(d->core, &w->id, ADDR_ROLE_BULK));
    }
    w->digest_here = here;
    w->digest_there = there;
}

static void name_reuse(struct detect *d, struct turn *t, const struct incoming *in,
                       const struct ulid *former)
{
    struct ulid_text is = ulid_text(&in->who.id), was = ulid_text(former);
    refusal_log_refuse(&d->core->refusal_log, t, REFUSAL_SENDER, in->from,
                       "answers as %s at the address of %s: the address was reused", is.s, was.s);
}

/* Logs if a different node responds at the address of a probed member, live or dead. */
static void mistaken(struct detect *d, struct turn *t, const struct incoming *in, uint64_t nonce)
{
    for (struct probe_state *w = probe_state_first(&d->watches); w; w = probe_state_next(w)) {
        if (probe_state_nonce_is_recent(w, nonce))
            name_reuse(d, t, in, &w->id);
    }
    /* The probe that notifies a member of its death has no nonce. */
    if (nonce != 0 && nonce == d->tried_nonce && !ulid_equal(&d->tried, &in->who.id))
        name_reuse(d, t, in, &d->tried);
}

static void answered(struct detect *d, struct turn *t, const struct incoming *in)
{
    struct probe_ack ack;
    struct wire_error err;
    if (probe_ack_decode(&ack, in->payload, /* mem= */ NULL, &err) != 0) {
        refusal_log_refuse(&d->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        return;
    }
    struct probe_state *w = probe_state_find(&d->watches, &in->who.id);
    bool by_way = transports_answered(d->core->ways, t, in, &ack);
    if (!w || (!by_way && !probe_state_nonce_is_recent(w, ack.nonce))) {
        if (by_way)
            return;
        mistaken(d, t, in, ack.nonce);
        return;
    }
    d->core->counts.probes_answered++;
    state_saw_clock(t->state, &in->who.id, ack.wall_ms);
    kith_time rtt_us = t->now_us - ack.sent_us;
    if (rtt_us >= 0 && rtt_us < ROUND_TRIP_MAX) {
        if (w->base_us == 0)
            detect_met(d, rtt_us);
        bool standing = ack.sent_us >= w->up_us;
        probe_state_round_trip(w, rtt_us > 0 ? rtt_us : 1, standing);
        if (standing)
            coordinates_answered(d->core->atlas, t, &w->id, &ack, rtt_us > 0 ? rtt_us : 1);
        core_measured(d->core, &w->id, rtt_us > 0 ? rtt_us : 1);
        core_saw_delay(d->core, rtt_us > w->base_us + w->base_us / 2 + DELAY_OF_LOSS);
    }
    w->down = false;
    w->lag_us = ack.lag_ms * KITH_MS;
    if (w->told_us > 0) {
        d->core->counts.suspicions_ended++;
        failure_quorum_tell(&d->failure_quorum, t, w, false);
    }
    detect_calm(d, w);
    detect_skip_settled(d);
    compare_digests(d, t, w, ack.digest);
}

/* Applies another observer's failure report. This peer probes the member even if it is not one of its subjects,
 * because views of the ring can briefly differ. */
static void take_report(struct detect *d, struct turn *t, const struct incoming *in,
                        const struct miss *m)
{
    const struct member *about = members_get(d->core->members, &m->about);
    if (!d->entered || !about || about->state != MEMBER_STATE_ALIVE || !about->row)
        return;
    struct probe_state *w = probe_state_find(&d->watches, &m->about);
    if (!w) {
        w = probe_state_get(&d->watches, &m->about);
        w->incarnation = about->incarnation;
        detect_seat(d, w, t->now_us);
    }
    size_t before = failure_quorum_doubts(w, t->now_us);
    failure_quorum_note(&d->failure_quorum, t, in, m, w);
    if (before < DETECT_CONFIRMED && failure_quorum_doubts(w, t->now_us) >= DETECT_CONFIRMED)
        detect_hasten(d, t, w);
    if (m->missing && !w->subject) {
        w->asked_us = t->now_us;
        if (w->owed_us == 0)
            detect_probe(d, t, w);
    }
    if (w->missed)
        detect_consider(d, t, w);
}

static void reported(struct detect *d, struct turn *t, const struct incoming *in)
{
    struct miss m;
    struct arena mem = {0};
    struct wire_error err;
    if (miss_decode(&m, in->payload, &mem, &err) != 0)
        refusal_log_refuse(&d->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    else
        take_report(d, t, in, &m);
    arena_deinit(&mem);
}

bool detect_receive(struct detect *d, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_PROBE_ACK:
        answered(d, t, in);
        return true;
    case WIRE_MISS:
        reported(d, t, in);
        return true;
    default:
        return false;
    }
}

void detect_heard(struct detect *d, struct turn *t, const struct ulid *from, uint64_t route)
{
    struct probe_state *w = probe_state_find(&d->watches, from);
    d->core->heard_us = t->now_us;
    if (w) {
        w->heard_us = t->now_us;
        w->recalled = false;
        if (route != 0)
            w->route = route;
    }
    if (failure_quorum_is_alone(&d->failure_quorum))
        failure_quorum_hears(&d->failure_quorum, t);
}

static bool stands(const struct probe_state *w)
{
    return !w->missed && (w->subject || w->route != 0);
}

void detect_tell_some(struct detect *d, struct turn *t, enum wire_kind kind, struct bytes payload,
                      size_t some)
{
    size_t left = 0;
    struct probe_state *w;
    for (w = probe_state_first(&d->watches); w; w = probe_state_next(w))
        left += stands(w);
    /* Selects exactly `count` peers, or all if there are fewer (Knuth's selection sampling). */
    for (w = probe_state_first(&d->watches); w && some > 0; w = probe_state_next(w)) {
        if (!stands(w))
            continue;
        if (rng_below(t->rng, left--) < some) {
            failure_quorum_send(&d->failure_quorum, t, w, kind, payload);
            some--;
        }
    }
}
