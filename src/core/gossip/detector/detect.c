#include "core/gossip/detector/detect.h"

#include "core/gossip/detector/detect_internal.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

/* ---- probes and verdicts ---- */

/* Minimum probe timeout on an established connection. probe_state_timeout() adds to it. */
#define TIMEOUT_LAN (1000 * KITH_MS)
#define TIMEOUT_WAN (4000 * KITH_MS)
/* Once this many members have sent their first ack, the timeout for a first ack is capped at the minimum timeout
 * plus FIRST_ACK_FACTOR times the slowest of them. */
#define FIRST_ACK_SAMPLES 3
#define FIRST_ACK_FACTOR  4
/* Interval for rechecking the quorum while a member is suspected. */
#define QUORUM_RECHECK (200 * KITH_MS)

/* Records the round trip of a member's first ack. */
static void record_first_ack(struct detect *d, kith_time took_us)
{
    d->first_ack_count++;
    d->first_ack_max_us = took_us > d->first_ack_max_us ? took_us : d->first_ack_max_us;
}

/* A member that has never responded gets a long timeout: it may be distant, or its handshake may have lost a packet.
 * The timeout is shortened if all other first acks were much faster. Members known from a previous run are exempt,
 * because some hosts start slowly after a cluster-wide restart. */
static kith_time base_timeout(const struct detect *d, const struct probe_state *ps,
                              kith_time floor_us)
{
    kith_time timeout_us = probe_state_timeout(ps, floor_us);
    return ps->base_rtt_us == 0 && !ps->from_previous_run && d->first_ack_count >= FIRST_ACK_SAMPLES
               ? kith_time_min(timeout_us, floor_us + FIRST_ACK_FACTOR * d->first_ack_max_us)
               : timeout_us;
}

/*
 * The member's current probe timeout. If enough other observers suspect it too, the fault is not local, and the local
 * health multiplier does not apply.
 */
static kith_time current_timeout(const struct detect *d, const struct probe_state *ps,
                                 kith_time now_us)
{
    kith_time floor_us = d->core->wan ? TIMEOUT_WAN : TIMEOUT_LAN;
    kith_time timeout_us = base_timeout(d, ps, floor_us);
    kith_time lag_us = ps->lag_us > d->core->cpu_lag_us ? ps->lag_us : d->core->cpu_lag_us;

    if (failure_quorum_votes(ps, now_us) < DETECT_CONFIRM_VOTES)
        timeout_us = local_health_scale_timeout(&d->local_health, timeout_us);
    return timeout_us + local_health_extra_timeout(lag_us);
}

/* Sends a probe without updating any probe_state. Fills in the nonce, target and send time of `p`. */
static void detect_send_probe(struct detect *d, struct turn *t, const struct ulid *id,
                              enum addr_role role, struct probe *p)
{
    struct bytes uri = gossip_ctx_member_uri(d->core, id, role);
    if (uri.len == 0)
        return;
    p->nonce = ++d->nonce;
    p->target = *id;
    p->sent_us = t->now_us;
    struct buf payload = {0};
    probe_encode(&payload, p);
    post_send(t->post, t->out, uri, WIRE_PROBE, buf_bytes(&payload), /* correlation= */ 0);
    buf_deinit(&payload);
    d->core->counts.probes_sent++;
    transports_on_probe_sent(d->core->transports, t, id);
}

static void set_timer(struct detect *d, const struct probe_state *ps, int kind, kith_time at_us)
{
    timers_add(&d->timers, (struct timer){.at_us = at_us,
                                          .kind = (uint32_t)kind,
                                          .generation = ps->timer_generation,
                                          .key = ps->id});
}

void detect_arm_timer(struct detect *d, struct probe_state *ps, kith_time due_us)
{
    ps->timer_generation = ++d->timer_generation;
    set_timer(d, ps, TIMER_PROBE, due_us);
}

static void probe_via(struct detect *d, struct turn *t, struct probe_state *ps, enum addr_role role)
{
    struct probe p = {.incarnation = ps->incarnation, .suspected = ps->suspected};
    if (role == ADDR_ROLE_PROBE)
        coordinates_fill_probe(d->core->coordinates, t, &ps->id, &p);
    detect_send_probe(d, t, &ps->id, role, &p);
    ps->nonces[ps->probes++ % PROBE_STATE_NONCES] = d->nonce;
    ps->probed_us = t->now_us;
    if (ps->unanswered_since_us != 0)
        return;
    ps->unanswered_since_us = t->now_us;
    detect_arm_timer(d, ps, t->now_us + current_timeout(d, ps, t->now_us) / 2);
}

/* Sends a probe. An outstanding probe keeps its deadline. */
static void probe_member(struct detect *d, struct turn *t, struct probe_state *ps)
{
    probe_via(d, t, ps, ADDR_ROLE_PROBE);
}

/* Schedules a verdict if a quorum of observers agrees. */
static void check_quorum(struct detect *d, struct turn *t, struct probe_state *ps)
{
    if (ps->verdict_pending || local_health_in_grace(&d->local_health, t->now_us))
        return;
    kith_time wait_us = failure_quorum_evaluate(&d->failure_quorum, t, ps);
    if (wait_us < 0)
        return;
    ps->verdict_pending = true;
    set_timer(d, ps, TIMER_VERDICT, t->now_us + wait_us);
}

/* A new suspect may be an observer of other suspects, which lowers their quorum. */
static void check_all_quorums(struct detect *d, struct turn *t)
{
    for (struct probe_state *ps = probe_state_first(&d->probe_states); ps;
         ps = probe_state_next(ps)) {
        if (ps->suspected)
            check_quorum(d, t, ps);
    }
}

static void suspect_member(struct detect *d, struct turn *t, struct probe_state *ps)
{
    struct ulid_text text;
    ps->suspected = true;
    d->core->counts.suspicions++;
    journal_add(t->journal, t->wall_us / KITH_MS, "member-suspect",
                gossip_ctx_member_name(d->core, &ps->id, &text), "does not answer this host");
    failure_quorum_report(&d->failure_quorum, t, ps, true);
    probe_via(d, t, ps, ADDR_ROLE_BULK);
    check_all_quorums(d, t);
    set_timer(d, ps, TIMER_QUORUM, t->now_us + QUORUM_RECHECK);
}

/*
 * First fires at half the timeout. A lost packet may block the probe connection for seconds, so the bulk socket is
 * tried before the member is suspected.
 */
static void on_probe_timer(struct detect *d, struct turn *t, struct probe_state *ps)
{
    if (local_health_in_grace(&d->local_health, t->now_us)) {
        ps->unanswered_since_us = 0;
        probe_member(d, t, ps);
        return;
    }
    kith_time due_us = ps->unanswered_since_us + current_timeout(d, ps, t->now_us);
    if (!ps->disconnected && !ps->suspected && t->now_us < due_us) {
        probe_via(d, t, ps, ADDR_ROLE_BULK);
        detect_arm_timer(d, ps, due_us);
        return;
    }
    d->core->counts.probes_missed++;
    if (!ps->suspected)
        suspect_member(d, t, ps);
}

void detect_shorten_timeout(struct detect *d, struct turn *t, struct probe_state *ps)
{
    if (ps->unanswered_since_us == 0 || ps->suspected)
        return;
    kith_time due_us = ps->unanswered_since_us + current_timeout(d, ps, t->now_us) / 2;
    detect_arm_timer(d, ps, due_us > t->now_us ? due_us : t->now_us);
}

static void on_quorum_timer(struct detect *d, struct turn *t, struct probe_state *ps)
{
    check_quorum(d, t, ps);
    set_timer(d, ps, TIMER_QUORUM, t->now_us + QUORUM_RECHECK);
}

static void on_verdict_timer(struct detect *d, struct turn *t, struct probe_state *ps)
{
    ps->verdict_pending = false;
    if (!local_health_in_grace(&d->local_health, t->now_us) &&
        failure_quorum_evaluate(&d->failure_quorum, t, ps) >= 0)
        failure_quorum_declare_dead(&d->failure_quorum, t, ps);
}

/* ---- observed members and timers ---- */

/* Probe interval while a probe is outstanding. TCP retransmits in order, so a further probe would only queue behind
 * a lost one. An occasional probe is still needed for connections that broke silently. */
#define REPROBE_INTERVAL (3 * KITH_SEC)
/* Timeout after a connection closes. A live process reconnects and responds within this time. */
#define TIMEOUT_CLOSED_LAN (400 * KITH_MS)
#define TIMEOUT_CLOSED_WAN (2000 * KITH_MS)
/* Interval for repeating a failure report. */
#define REPORT_INTERVAL (3 * KITH_SEC)
/* A subject is a member that this peer observes. Any other member is probed for this long after another observer
 * reports it. */
#define REPORTED_PROBE_TTL (5 * KITH_SEC)
/* A new subject gets its first probe within this time instead of at the next tick, because fast detection needs an
 * open connection. The delay is random, to spread the handshakes when a cluster starts. */
#define FIRST_PROBE_JITTER (300 * KITH_MS)
/* A probe that is outstanding for this long at a tick counts against this peer's local health. */
#define ACK_LATE       (500 * KITH_MS)
#define TICK_TOLERANCE (2 * KITH_MS)
/* A peer that loses many packets has two overdue subjects more often than this. */
#define EXCUSE_ONE_AFTER (10 * KITH_SEC)

struct detect *detect_new(struct gossip_ctx *core)
{
    struct detect *d = mem_alloc(sizeof(*d));
    d->core = core;
    d->rings = rings_new();
    d->failure_quorum =
        (struct failure_quorum){.core = core, .rings = d->rings, .probe_states = &d->probe_states};
    return d;
}

void detect_free(struct detect *d)
{
    probe_state_clear(&d->probe_states);
    timers_deinit(&d->timers);
    rings_free(d->rings);
    mem_free(d);
}

void detect_on_join(struct detect *d, struct turn *t)
{
    d->started = true;
    d->nonce = rng_u64(t->rng);
    rings_set_member(d->rings, &d->core->self, true);
    d->ring_changed = true;
    kith_time phase = (kith_time)rng_below(t->rng, (uint64_t)DETECT_PERIOD);
    timers_add(&d->timers, (struct timer){.at_us = t->now_us + phase, .kind = TIMER_TICK});
}

/* Whether the condition that the timer was set for no longer holds. */
static bool is_timer_obsolete(struct detect *d, const struct timer *timer)
{
    const struct probe_state *ps = probe_state_find(&d->probe_states, &timer->key);
    if (timer->kind == TIMER_TICK || timer->kind == TIMER_FIRST_PROBE)
        return false;
    if (!ps)
        return true;
    if (timer->kind == TIMER_PROBE)
        return ps->unanswered_since_us == 0 || timer->generation != ps->timer_generation;
    return timer->kind == TIMER_VERDICT ? !ps->verdict_pending : !ps->suspected;
}

/* Avoids needless wake-ups: about ten timeouts are set per second, and nearly all become obsolete. */
static void drop_obsolete_timers(struct detect *d)
{
    struct timer discarded;
    while (timers_first(&d->timers) && is_timer_obsolete(d, timers_first(&d->timers)))
        (void)timers_pop(&d->timers, KITH_NEVER, &discarded);
}

/* Updates the list of the member's other observers. */
static void update_observers(struct detect *d, struct probe_state *ps, kith_time now_us)
{
    struct ulid observers[RINGS_OBSERVERS];
    size_t n = rings_list_observers(d->rings, &ps->id, observers);
    probe_state_set_observers(ps, observers, n, &d->core->self, now_us);
}

void detect_check_pause(struct detect *d, struct turn *t)
{
    if (!local_health_check_pause(&d->local_health, t->now_us, timers_next(&d->timers)))
        return;
    d->core->counts.pauses++;
    for (struct probe_state *ps = probe_state_first(&d->probe_states); ps;
         ps = probe_state_next(ps)) {
        bool outstanding = ps->unanswered_since_us != 0;
        if (ps->report_sent_us > 0)
            failure_quorum_report(&d->failure_quorum, t, ps, false);
        probe_state_clear_suspicion(ps);
        ps->last_contact_us = t->now_us; /* do not count the pause as the member's silence */
        if (outstanding)
            probe_member(d, t, ps);
    }
}

static void propagate_lag(struct detect *d)
{
    d->core->cpu_lag_us = local_health_lag(&d->local_health);
    d->core->counts.lag_us = (uint64_t)d->core->cpu_lag_us;
    d->core->extra_timeout_us = local_health_extra_timeout(d->core->cpu_lag_us);
    sync_set_overload(d->core->sync, local_health_overload(&d->local_health));
}

void detect_on_sample(struct detect *d, const struct event_sample *sample)
{
    local_health_on_run_queue(&d->local_health, sample->run_queue);
    propagate_lag(d);
}

static void stop_tracking(struct detect *d, struct probe_state *ps)
{
    probe_state_clear_suspicion(ps);
    probe_state_drop(&d->probe_states, ps);
}

void detect_on_member(struct detect *d, struct turn *t, const struct ulid *id)
{
    bool self = ulid_equal(id, &d->core->self);
    bool on_ring = self ? d->started && !d->core->leaving : gossip_ctx_is_alive(d->core, id);
    const struct member *member = members_get(d->core->members, id);

    if ((self || member) &&
        rings_set_member(d->rings, self ? &d->core->self : &member->id, on_ring)) {
        d->ring_changed = true;
        d->member_removed = d->member_removed || !on_ring;
    }
    struct probe_state *ps = probe_state_find(&d->probe_states, id);
    if (!ps)
        return;
    if (!on_ring || !member) {
        stop_tracking(d, ps);
        return;
    }
    if (member->incarnation == ps->incarnation)
        return;
    /* A new incarnation invalidates all suspicions and reports about the previous one. */
    ps->incarnation = member->incarnation;
    ps->from_previous_run = false;
    probe_state_clear_suspicion(ps);
    probe_state_clear_reports(ps);
    if (ps->is_subject)
        probe_member(d, t, ps);
}

static bool has_uri(const struct member *m, struct bytes uri)
{
    return bytes_equal(member_uri(m, ADDR_ROLE_PROBE), uri) ||
           bytes_equal(member_uri(m, ADDR_ROLE_BULK), uri) ||
           bytes_equal(member_uri(m, ADDR_ROLE_PUB), uri);
}

void detect_on_link(struct detect *d, struct turn *t, const struct event_link *link)
{
    kith_time timeout_us = d->core->wan ? TIMEOUT_CLOSED_WAN : TIMEOUT_CLOSED_LAN;
    for (struct probe_state *ps = probe_state_first(&d->probe_states); ps;
         ps = probe_state_next(ps)) {
        const struct member *m = members_get(d->core->members, &ps->id);
        if (!m || !m->row || !has_uri(m, link->uri))
            continue;
        if (bytes_equal(member_uri(m, ADDR_ROLE_PROBE), link->uri)) {
            ps->disconnected = !link->up;
            ps->connected_us = link->up ? t->now_us : ps->connected_us;
        }
        if (link->up || !ps->is_subject || ps->suspected || ps->from_previous_run)
            continue;
        probe_member(d, t, ps); /* a probe in flight may be lost */
        kith_time due_us = t->now_us + local_health_scale_timeout(&d->local_health, timeout_us) +
                           d->core->extra_timeout_us;
        detect_arm_timer(
            d, ps,
            kith_time_min(due_us, ps->unanswered_since_us + current_timeout(d, ps, t->now_us)));
    }
}

/* Tracks the subject's other observers, because their silence affects the quorum. */
static void track_co_observers(struct detect *d, const struct probe_state *subject,
                               kith_time now_us)
{
    for (size_t i = 0; i < subject->observers_n; i++) {
        struct probe_state *ps = probe_state_find(&d->probe_states, &subject->observers[i].id);
        if (!ps) {
            ps = probe_state_get_or_add(&d->probe_states, &subject->observers[i].id);
            ps->last_contact_us = now_us;
        }
        ps->is_co_observer = true;
    }
}

/* Immediately probes a subject inherited from a dead member. If several hosts failed together, it may be dead too,
 * with no other observer left. */
static void probe_inherited(struct detect *d, struct turn *t, const struct ulid *id)
{
    struct probe_state *ps = probe_state_find(&d->probe_states, id);
    if (ps->unanswered_since_us == 0 && ps->probes == 0 && gossip_ctx_is_alive(d->core, id))
        probe_member(d, t, ps);
}

static void schedule_first_probes(struct detect *d, struct turn *t)
{
    kith_time from_us =
        d->core->connect_after_us > t->now_us ? d->core->connect_after_us : t->now_us;
    kith_time at_us = from_us + (kith_time)rng_below(t->rng, (uint64_t)FIRST_PROBE_JITTER);
    if (!d->first_probe_armed)
        timers_add(&d->timers, (struct timer){.at_us = at_us, .kind = TIMER_FIRST_PROBE});
    d->first_probe_armed = true;
}

static void send_first_probes(struct detect *d, struct turn *t)
{
    d->first_probe_armed = false;
    if (t->now_us < d->core->connect_after_us) {
        schedule_first_probes(d, t);
        return;
    }
    for (struct probe_state *ps = probe_state_first(&d->probe_states); ps;
         ps = probe_state_next(ps)) {
        if (ps->is_subject && ps->probes == 0)
            probe_member(d, t, ps);
    }
}

/* Recomputes the subjects and their observers after the ring has changed. */
static void refresh_subjects(struct detect *d, struct turn *t)
{
    struct ulid subjects[RINGS_SUBJECTS];
    size_t n = d->started && !d->core->leaving
                   ? rings_list_subjects(d->rings, &d->core->self, subjects)
                   : 0;
    struct probe_state *ps;
    d->ring_changed = false;
    for (ps = probe_state_first(&d->probe_states); ps; ps = probe_state_next(ps))
        ps->is_subject = ps->is_co_observer = false;
    for (size_t i = 0; i < n; i++) {
        ps = probe_state_get_or_add(&d->probe_states, &subjects[i]);
        ps->is_subject = true;
        update_observers(d, ps, t->now_us);
        ps->from_previous_run =
            ps->from_previous_run || (!d->had_subjects && d->core->connect_after_us == 0);
        if (ps->probes == 0)
            schedule_first_probes(d, t);
    }
    d->had_subjects = d->had_subjects || n > 0;
    for (size_t i = 0; i < n; i++)
        track_co_observers(d, probe_state_find(&d->probe_states, &subjects[i]), t->now_us);
    for (ps = probe_state_first(&d->probe_states); ps; ps = probe_state_next(ps)) {
        const struct member *m = members_get(d->core->members, &ps->id);
        ps->incarnation = m ? m->incarnation : 0;
    }
    for (size_t i = 0; d->member_removed && i < n; i++)
        probe_inherited(d, t, &subjects[i]);
    d->member_removed = false;
}

/* Occasionally probes a random dead member, with the `dead` flag set. If it is alive, it refutes the verdict with a
 * higher incarnation. */
static void probe_dead_member(struct detect *d, struct turn *t)
{
    if (rng_below(t->rng, DETECT_DEAD_ONE_IN) != 0)
        return;
    const struct member *m = gossip_ctx_random_dead(d->core, t);
    if (!m)
        return;
    const struct row *verdict = state_get(t->state, TABLE_ID_VERDICT, ulid_bytes(&m->id));
    struct probe p = {.incarnation = m->incarnation, .dead = true};
    if (verdict && verdict->version.major > p.incarnation)
        p.incarnation = verdict->version.major;
    detect_send_probe(d, t, &m->id, ADDR_ROLE_PROBE, &p);
    d->dead_probed = m->id;
    d->dead_nonce = p.nonce;
}

static void tick_member(struct detect *d, struct turn *t, struct probe_state *ps)
{
    if (ps->suspected && t->now_us - ps->report_sent_us >= REPORT_INTERVAL)
        failure_quorum_report(&d->failure_quorum, t, ps, true);
    bool was_reported = ps->report_received_us != 0;
    kith_time since_us = t->now_us - ps->probed_us;
    if ((ps->is_subject || was_reported) &&
        (ps->unanswered_since_us == 0 || since_us >= REPROBE_INTERVAL) &&
        since_us >= local_health_probe_gap(&d->local_health))
        probe_member(d, t, ps);
}

/* A step of the wall clock can bring the next tick forward, but never delays it. */
static kith_time next_tick_us(const struct detect *d, const struct turn *t)
{
    uint32_t cluster = (uint32_t)hash64(ulid_bytes(&t->post->cluster));
    uint32_t phase_fraction = cluster + rings_arc_start(d->rings, &d->core->self);
    kith_time phase_us = (kith_time)((uint64_t)phase_fraction * DETECT_PERIOD >> 32);
    kith_time wait_us =
        DETECT_PERIOD - (kith_time)((uint64_t)(t->wall_us + phase_us) % DETECT_PERIOD);

    /* A wall clock that runs slow has not quite reached the time of this tick. */
    return t->now_us + wait_us + (wait_us < TICK_TOLERANCE ? DETECT_PERIOD : 0);
}

/* This peer counts as healthy while at most a quarter of its subjects are overdue. Among two or three, one is excused
 * if the rest keep responding. It may be down, and until this peer has refuted its own death, the others may be too
 * few to declare that. */
static bool assess_health(struct detect *d, kith_time now_us, size_t probed, size_t missed)
{
    if (missed > 1 || missed == probed)
        d->excuses_one_from_us = now_us + EXCUSE_ONE_AFTER;
    return 4 * missed <= probed || now_us >= d->excuses_one_from_us;
}

static void run_tick(struct detect *d, struct turn *t, kith_time at_us)
{
    struct probe_state *ps, *next;
    size_t probed = 0, missed = 0;
    timers_add(&d->timers, (struct timer){.at_us = next_tick_us(d, t), .kind = TIMER_TICK});
    if (t->now_us < d->core->connect_after_us)
        return;

    for (ps = probe_state_first(&d->probe_states); ps; ps = next) {
        next = probe_state_next(ps);
        if (ps->report_received_us != 0 && t->now_us - ps->report_received_us > REPORTED_PROBE_TTL)
            ps->report_received_us = 0;
        if (!ps->is_subject && !ps->is_co_observer && ps->report_received_us == 0) {
            stop_tracking(d, ps);
            continue;
        }
        probed += ps->is_subject;
        missed += ps->is_subject && ps->unanswered_since_us != 0 &&
                  t->now_us - ps->unanswered_since_us >= ACK_LATE;
        tick_member(d, t, ps);
    }
    if (probed > 0 && t->now_us - at_us > (kith_time)d->core->counts.probe_late_us)
        d->core->counts.probe_late_us = (uint64_t)(t->now_us - at_us);
    local_health_record_delay(&d->local_health, t->now_us - at_us);
    propagate_lag(d);
    local_health_on_round(&d->local_health, probed, missed);
    d->core->counts.doubt = d->local_health.score;
    if (!assess_health(d, t->now_us, probed, missed))
        d->core->healthy_since_us = 0;
    else if (d->core->healthy_since_us == 0)
        d->core->healthy_since_us = t->now_us;
    else if (t->now_us - d->core->healthy_since_us > KITH_MIN)
        d->failure_quorum.withdrawals = 0;
    probe_dead_member(d, t);
}

void detect_on_time(struct detect *d, struct turn *t)
{
    struct timer timer;
    if (d->ring_changed)
        refresh_subjects(d, t);
    while (timers_pop(&d->timers, t->now_us, &timer)) {
        struct probe_state *ps = probe_state_find(&d->probe_states, &timer.key);
        if (is_timer_obsolete(d, &timer))
            continue;
        if (timer.kind == TIMER_TICK)
            run_tick(d, t, timer.at_us);
        else if (timer.kind == TIMER_FIRST_PROBE)
            send_first_probes(d, t);
        else if (timer.kind == TIMER_VERDICT)
            on_verdict_timer(d, t, ps);
        else if (timer.kind == TIMER_QUORUM)
            on_quorum_timer(d, t, ps);
        else
            on_probe_timer(d, t, ps);
    }
}

kith_time detect_deadline(const struct detect *d)
{
    return d->ring_changed && d->started ? 0 : timers_next(&d->timers);
}

bool detect_is_suspected(const struct detect *d, const struct ulid *id)
{
    struct probe_state_tree tree = d->probe_states;
    const struct probe_state *ps = probe_state_find(&tree, id);
    return ps && ps->suspected;
}

bool detect_is_unconfirmed(const struct detect *d, const struct turn *t, const struct member *m)
{
    struct probe_state_tree tree = d->probe_states;
    const struct probe_state *ps = probe_state_find(&tree, &m->id);
    const struct row *verdict = state_get(t->state, TABLE_ID_VERDICT, ulid_bytes(&m->id));
    return ps && ps->is_subject && ps->base_rtt_us == 0 && verdict &&
           verdict->version.major >= m->incarnation;
}

uint64_t detect_rtt_us(const struct detect *d, const struct ulid *id)
{
    struct probe_state_tree tree = d->probe_states;
    const struct probe_state *ps = probe_state_find(&tree, id);
    return ps ? (uint64_t)ps->srtt_us : 0;
}

kith_time detect_overload_us(const struct detect *d)
{
    return local_health_overload(&d->local_health);
}

bool detect_is_isolated(const struct detect *d)
{
    return failure_quorum_is_isolated(&d->failure_quorum);
}

/* ---- received frames ---- */

/* An ack that takes this much longer than 1.5 times the base round trip (to allow for jitter) indicates a lost
 * packet. TCP retransmits after 200 ms. */
#define LOSS_DELAY_MIN (150 * KITH_MS)
/* A longer round trip indicates a faulty clock or peer. */
#define ROUND_TRIP_MAX KITH_MIN

/* Starts anti-entropy if the digests differ and neither has changed since the previous ack. Rows in flight also
 * cause a mismatch, but not the same one twice. */
static void compare_digests(struct detect *d, struct turn *t, struct probe_state *ps,
                            uint64_t remote)
{
    uint64_t local = state_digest(t->state);
    if (local != remote && local == ps->local_digest && remote == ps->remote_digest &&
        !gossip_ctx_is_surging(d->core, t->now_us)) {
        d->core->counts.repairs_asked++;
        sync_with(d->core->sync, t, gossip_ctx_member_uri(d->core, &ps->id, ADDR_ROLE_BULK));
    }
    ps->local_digest = local;
    ps->remote_digest = remote;
}

static void log_address_reuse(struct detect *d, struct turn *t, const struct incoming *in,
                              const struct ulid *expected)
{
    struct ulid_text actual_id = ulid_text(&in->who.id), expected_id = ulid_text(expected);
    refusal_log_record(&d->core->refusal_log, t, REFUSAL_SENDER, in->from,
                       "answers as %s at the address of %s: the address was reused", actual_id.s,
                       expected_id.s);
}

/* Logs if a different node responds at the address of a probed member, live or dead. */
static void check_address_reuse(struct detect *d, struct turn *t, const struct incoming *in,
                                uint64_t nonce)
{
    for (struct probe_state *ps = probe_state_first(&d->probe_states); ps;
         ps = probe_state_next(ps)) {
        if (probe_state_nonce_is_recent(ps, nonce))
            log_address_reuse(d, t, in, &ps->id);
    }
    /* The probe that notifies a member of its death has no nonce. */
    if (nonce != 0 && nonce == d->dead_nonce && !ulid_equal(&d->dead_probed, &in->who.id))
        log_address_reuse(d, t, in, &d->dead_probed);
}

static void handle_ack(struct detect *d, struct turn *t, const struct incoming *in)
{
    struct probe_ack ack;
    struct wire_error err;
    if (probe_ack_decode(&ack, in->payload, /* mem= */ NULL, &err) != 0) {
        refusal_log_record(&d->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
        return;
    }
    struct probe_state *ps = probe_state_find(&d->probe_states, &in->who.id);
    bool is_transport_probe = transports_on_ack(d->core->transports, t, in, &ack);
    if (!ps || (!is_transport_probe && !probe_state_nonce_is_recent(ps, ack.nonce))) {
        if (is_transport_probe)
            return;
        check_address_reuse(d, t, in, ack.nonce);
        return;
    }
    d->core->counts.probes_answered++;
    state_add_clock_sample(t->state, &in->who.id, ack.wall_ms);
    kith_time rtt_us = t->now_us - ack.sent_us;
    if (rtt_us >= 0 && rtt_us < ROUND_TRIP_MAX) {
        if (ps->base_rtt_us == 0)
            record_first_ack(d, rtt_us);
        bool established = ack.sent_us >= ps->connected_us;
        probe_state_record_rtt(ps, rtt_us > 0 ? rtt_us : 1, established);
        if (established)
            coordinates_on_ack(d->core->coordinates, t, &ps->id, &ack, rtt_us > 0 ? rtt_us : 1);
        gossip_ctx_record_rtt(d->core, &ps->id, rtt_us > 0 ? rtt_us : 1);
        gossip_ctx_record_ack(d->core,
                              rtt_us > ps->base_rtt_us + ps->base_rtt_us / 2 + LOSS_DELAY_MIN);
    }
    ps->disconnected = false;
    ps->lag_us = ack.lag_ms * KITH_MS;
    if (ps->report_sent_us > 0) {
        d->core->counts.suspicions_ended++;
        failure_quorum_report(&d->failure_quorum, t, ps, false);
    }
    probe_state_clear_suspicion(ps);
    drop_obsolete_timers(d);
    compare_digests(d, t, ps, ack.digest);
}

/* Applies another observer's failure report. This peer probes the member even if it is not one of its subjects,
 * because views of the ring can briefly differ. */
static void apply_report(struct detect *d, struct turn *t, const struct incoming *in,
                         const struct probe_miss *report)
{
    const struct member *member = members_get(d->core->members, &report->target);
    if (!d->started || !member || member->state != MEMBER_STATE_ALIVE || !member->row)
        return;
    struct probe_state *ps = probe_state_find(&d->probe_states, &report->target);
    if (!ps) {
        ps = probe_state_get_or_add(&d->probe_states, &report->target);
        ps->incarnation = member->incarnation;
        update_observers(d, ps, t->now_us);
    }
    size_t votes_before = failure_quorum_votes(ps, t->now_us);
    failure_quorum_on_report(&d->failure_quorum, t, in, report, ps);
    if (votes_before < DETECT_CONFIRM_VOTES &&
        failure_quorum_votes(ps, t->now_us) >= DETECT_CONFIRM_VOTES)
        detect_shorten_timeout(d, t, ps);
    if (report->missing && !ps->is_subject) {
        ps->report_received_us = t->now_us;
        if (ps->unanswered_since_us == 0)
            probe_member(d, t, ps);
    }
    if (ps->suspected)
        check_quorum(d, t, ps);
}

static void handle_report(struct detect *d, struct turn *t, const struct incoming *in)
{
    struct probe_miss report;
    struct arena mem = {0};
    struct wire_error err;
    if (probe_miss_decode(&report, in->payload, &mem, &err) != 0)
        refusal_log_record(&d->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "%s: %s", err.field,
                           err.why);
    else
        apply_report(d, t, in, &report);
    arena_deinit(&mem);
}

bool detect_receive(struct detect *d, struct turn *t, const struct incoming *in)
{
    switch (in->envelope->kind) {
    case WIRE_PROBE_ACK:
        handle_ack(d, t, in);
        return true;
    case WIRE_PROBE_MISS:
        handle_report(d, t, in);
        return true;
    default:
        return false;
    }
}

void detect_on_frame(struct detect *d, struct turn *t, const struct ulid *from, uint64_t route)
{
    struct probe_state *ps = probe_state_find(&d->probe_states, from);
    d->core->last_contact_us = t->now_us;
    if (ps) {
        ps->last_contact_us = t->now_us;
        ps->from_previous_run = false;
        if (route != 0)
            ps->route = route;
    }
    if (failure_quorum_is_isolated(&d->failure_quorum))
        failure_quorum_withdraw(&d->failure_quorum, t);
}

static bool has_usable_link(const struct probe_state *ps)
{
    return !ps->suspected && (ps->is_subject || ps->route != 0);
}

void detect_send_random(struct detect *d, struct turn *t, enum wire_kind kind, struct bytes payload,
                        size_t count)
{
    size_t left = 0;
    struct probe_state *ps;
    for (ps = probe_state_first(&d->probe_states); ps; ps = probe_state_next(ps))
        left += has_usable_link(ps);
    /* Selects exactly `count` peers, or all if there are fewer (Knuth's selection sampling). */
    for (ps = probe_state_first(&d->probe_states); ps && count > 0; ps = probe_state_next(ps)) {
        if (!has_usable_link(ps))
            continue;
        if (rng_below(t->rng, left--) < count) {
            failure_quorum_send(&d->failure_quorum, t, ps, kind, payload);
            count--;
        }
    }
}
