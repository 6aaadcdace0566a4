#include "core/gossip/detector/failure_quorum.h"

/* Observers repeat a failure report every 3 s, so this survives one lost repeat. */
#define REPORT_TTL (7 * KITH_SEC)
/* Observers relay each other's reports, so a lost packet delays only one of two paths. Only fresh reports are
 * relayed, so a retracted report does not linger. A relayed report counts only for as long as the direct report may
 * be in flight. */
#define RELAYED_MAX_AGE (2 * KITH_SEC)
#define RELAYED_TTL     (1500 * KITH_MS)
/* An observer of this peer probes it every second. It counts as silent after one period plus the time that a frame
 * may take. */
#define SILENT_AFTER_LAN (2500 * KITH_MS)
#define SILENT_AFTER_WAN (8 * KITH_SEC)
/* A new observer is excluded for this long, because it must connect first and has a longer first timeout
 * (probe_state_timeout()). At most NEW_OBSERVERS_MAX are excluded, since nearly all are new when many hosts join
 * together. */
#define NEW_OBSERVER_AGE_LAN (4 * KITH_SEC)
#define NEW_OBSERVER_AGE_WAN (16 * KITH_SEC)
#define NEW_OBSERVERS_MAX    3
/* A peer considers itself isolated after this long without any frame. The time quadruples after each withdrawal, so
 * that a peer with intermittent contact does not keep declaring all others dead and alive again. */
#define ISOLATED_AFTER        (3 * KITH_SEC)
#define ISOLATED_BACKOFFS_MAX 3
/* Delay between successive observers' attempts to write the verdict. It is short: a duplicate verdict costs only a
 * low-priority row (relay.c), and under packet loss waiting costs more. */
#define STAGGER_LAN (10 * KITH_MS)
#define STAGGER_WAN (150 * KITH_MS)

size_t failure_quorum_size(size_t observers, size_t eligible)
{
    size_t unanimous_max = observers > FAILURE_QUORUM_UNANIMOUS && eligible < observers
                               ? FAILURE_QUORUM_REDUCED
                               : FAILURE_QUORUM_UNANIMOUS;
    size_t proportional = (7 * eligible + 9) / 10;
    size_t minimum = eligible < unanimous_max ? eligible : unanimous_max;
    return proportional > minimum ? proportional : minimum;
}

static bool is_silent(const struct failure_quorum *q, const struct ulid *id, kith_time now_us)
{
    const struct probe_state *ps = probe_state_find(q->probe_states, id);
    if (!ps)
        return false;
    if (ps->is_subject)
        return ps->suspected;
    /* An overloaded host probes less often, and its probes are delayed too. */
    return now_us - ps->last_contact_us >=
           (q->core->wan ? SILENT_AFTER_WAN : SILENT_AFTER_LAN) + q->core->extra_timeout_us;
}

void failure_quorum_send(const struct failure_quorum *q, struct turn *t,
                         const struct probe_state *ps, enum wire_kind kind, struct bytes payload)
{
    if (ps->is_subject) {
        struct bytes uri = gossip_ctx_member_uri(q->core, &ps->id, ADDR_ROLE_PROBE);
        if (uri.len > 0)
            post_send(t->post, t->out, uri, kind, payload, /* correlation= */ 0);
    } else if (ps->route != 0 && !is_silent(q, &ps->id, t->now_us)) {
        post_reply(t->post, t->out, ps->route, kind, payload, /* correlation= */ 0);
    }
}

/* Opens a connection if the recipient is not a subject and has never probed this peer. */
static void send_report(struct failure_quorum *q, struct turn *t, const struct ulid *to,
                        struct bytes payload)
{
    const struct probe_state *ps = probe_state_find(q->probe_states, to);
    if (ps && (ps->is_subject || ps->route != 0)) {
        failure_quorum_send(q, t, ps, WIRE_PROBE_MISS, payload);
        return;
    }
    struct bytes uri = gossip_ctx_member_uri(q->core, to, ADDR_ROLE_PROBE);
    if (uri.len > 0)
        post_send(t->post, t->out, uri, WIRE_PROBE_MISS, payload, /* correlation= */ 0);
}

static bool reports_failure(const struct observer_slot *s, kith_time now_us)
{
    kith_time ttl_us = s->relayed ? RELAYED_TTL : REPORT_TTL;
    return s->report == OBSERVED_FAILED && now_us - s->reported_us < ttl_us;
}

void failure_quorum_report(struct failure_quorum *q, struct turn *t, struct probe_state *ps,
                           bool suspected)
{
    struct ulid others[RINGS_OBSERVERS];
    struct probe_miss m = {.target = ps->id,
                           .incarnation = ps->incarnation,
                           .missing = suspected,
                           .observers = others};
    for (size_t i = 0; suspected && i < ps->observers_n; i++) {
        const struct observer_slot *s = &ps->observers[i];
        if (reports_failure(s, t->now_us) && !s->relayed &&
            t->now_us - s->reported_us < RELAYED_MAX_AGE)
            others[m.observers_n++] = s->id;
    }
    struct buf payload = {0};
    probe_miss_encode(&payload, &m);
    for (size_t i = 0; i < ps->observers_n; i++)
        send_report(q, t, &ps->observers[i].id, buf_bytes(&payload));
    ps->report_sent_us = suspected ? t->now_us : 0;
    buf_deinit(&payload);
}

/* An observer's recent direct report overrides a relayed one. `observer` is NULL if the local ring does not list
 * that peer as an observer. */
static void record_relayed_report(struct observer_slot *observer, kith_time now_us)
{
    if (!observer ||
        (observer->report != OBSERVED_NOTHING &&
         now_us - observer->reported_us < RELAYED_MAX_AGE) ||
        reports_failure(observer, now_us))
        return;
    *observer = (struct observer_slot){.id = observer->id,
                                       .report = OBSERVED_FAILED,
                                       .reported_us = now_us,
                                       .relayed = true,
                                       .since_us = observer->since_us};
}

void failure_quorum_on_report(struct failure_quorum *q, struct turn *t, const struct incoming *in,
                              const struct probe_miss *m, struct probe_state *ps)
{
    struct observer_slot *observer = probe_state_find_observer(ps, &in->who.id);
    q->core->counts.reports_received++;
    if (!observer || m->incarnation != ps->incarnation)
        return;
    observer->report = m->missing ? OBSERVED_FAILED : OBSERVED_ALIVE;
    observer->reported_us = t->now_us;
    observer->relayed = false;
    for (uint32_t i = 0; m->missing && i < m->observers_n; i++)
        record_relayed_report(probe_state_find_observer(ps, &m->observers[i]), t->now_us);
}

/* Counts the observers that cannot vote: they are silent, or are too new to have probed long enough. */
static size_t count_excluded(const struct failure_quorum *q, const struct probe_state *ps,
                             kith_time now_us)
{
    size_t silent = 0, new_observers = 0;
    for (size_t i = 0; i < ps->observers_n; i++) {
        const struct observer_slot *s = &ps->observers[i];
        if (reports_failure(s, now_us))
            continue;
        if (is_silent(q, &s->id, now_us))
            silent++;
        else if (s->since_us != 0 && now_us - s->since_us < (q->core->wan ? NEW_OBSERVER_AGE_WAN
                                                                          : NEW_OBSERVER_AGE_LAN))
            new_observers++;
    }
    return silent + (new_observers < NEW_OBSERVERS_MAX ? new_observers : NEW_OBSERVERS_MAX);
}

size_t failure_quorum_votes(const struct probe_state *ps, kith_time now_us)
{
    size_t n = 0;
    for (size_t i = 0; i < ps->observers_n; i++)
        n += reports_failure(&ps->observers[i], now_us);
    return n;
}

static size_t count_agreeing(const struct probe_state *ps, kith_time now_us)
{
    return 1 + failure_quorum_votes(ps, now_us); /* including this peer */
}

/* Whether no frames arrive at all. This peer then decides alone, and keeps its verdicts local. */
static bool has_lost_contact(const struct failure_quorum *q, const struct turn *t)
{
    return t->now_us - q->core->last_contact_us >=
           (ISOLATED_AFTER << (2 * q->withdrawals)) + q->core->extra_timeout_us;
}

static bool has_quorum(const struct failure_quorum *q, const struct turn *t,
                       const struct probe_state *ps)
{
    size_t observers = ps->observers_n + 1;
    size_t agree = count_agreeing(ps, t->now_us);
    size_t excluded = count_excluded(q, ps, t->now_us);
    if (agree >= failure_quorum_size(observers, observers))
        return true;
    if (agree < 2)
        return q->local_verdicts_n < FAILURE_QUORUM_LOCAL_MAX && has_lost_contact(q, t);
    return agree >= failure_quorum_size(observers, observers - excluded);
}

/* One stagger interval for each agreeing observer that precedes this peer on the ring. */
static kith_time verdict_delay(const struct failure_quorum *q, const struct probe_state *ps,
                               kith_time now_us)
{
    struct ulid observers[RINGS_OBSERVERS];
    size_t n = rings_list_observers(q->rings, &ps->id, observers);
    kith_time rank = 0;
    for (size_t i = 0; i < n && !ulid_equal(&observers[i], &q->core->self); i++) {
        for (size_t k = 0; k < ps->observers_n; k++)
            rank += ulid_equal(&ps->observers[k].id, &observers[i]) &&
                    reports_failure(&ps->observers[k], now_us);
    }
    return rank * (q->core->wan ? STAGGER_WAN : STAGGER_LAN);
}

kith_time failure_quorum_evaluate(const struct failure_quorum *q, const struct turn *t,
                                  const struct probe_state *ps)
{
    if (!ps->is_subject || !ps->suspected || !gossip_ctx_is_alive(q->core, &ps->id) ||
        !has_quorum(q, t, ps))
        return -1;
    return verdict_delay(q, ps, t->now_us);
}

static int put_verdict(struct turn *t, const struct ulid *id, uint64_t incarnation,
                       const struct verdict_row *row)
{
    struct buf value = {0};
    verdict_row_encode(&value, row);
    int r = state_put(t->state, TABLE_ID_VERDICT, ulid_bytes(id), buf_bytes(&value), incarnation,
                      /* expires_ms= */ 0);
    buf_deinit(&value);
    return r;
}

void failure_quorum_declare_dead(struct failure_quorum *q, struct turn *t,
                                 const struct probe_state *ps)
{
    struct ulid agree[RINGS_OBSERVERS + 1] = {q->core->self};
    uint32_t n = 1;
    for (size_t i = 0; i < ps->observers_n; i++) {
        if (reports_failure(&ps->observers[i], t->now_us))
            agree[n++] = ps->observers[i].id;
    }
    bool alone = n == 1;
    struct verdict_row row = {
        .observers = agree,
        .observers_n = n,
        .at_ms = t->wall_us / KITH_MS,
        .reason = bytes_str(ps->disconnected ? "its connections closed and it does not answer"
                                             : "it does not answer"),
    };
    if (put_verdict(t, &ps->id, ps->incarnation, &row) != 0)
        return;
    q->core->counts.verdicts_written++;
    if (alone && !ps->disconnected && q->local_verdicts_n < FAILURE_QUORUM_LOCAL_MAX) {
        q->local_verdicts[q->local_verdicts_n].id = ps->id;
        q->local_verdicts[q->local_verdicts_n++].incarnation = ps->incarnation;
    }
}

void failure_quorum_withdraw(struct failure_quorum *q, struct turn *t)
{
    struct verdict_row row = {
        .at_ms = t->wall_us / KITH_MS,
        .reason = bytes_str("withdrawn: its author could not reach any host"),
        .withdrawn = true,
    };
    for (uint32_t i = 0; i < q->local_verdicts_n; i++) {
        const struct member *m = members_get(q->core->members, &q->local_verdicts[i].id);

        if (m && m->forgotten) /* an operator's verdict has replaced this host's */
            continue;
        if (put_verdict(t, &q->local_verdicts[i].id, q->local_verdicts[i].incarnation, &row) == 0)
            q->core->counts.verdicts_withdrawn++;
    }
    if (q->local_verdicts_n > 0 && q->withdrawals < ISOLATED_BACKOFFS_MAX)
        q->withdrawals++;
    q->local_verdicts_n = 0;
}

bool failure_quorum_is_isolated(const struct failure_quorum *q)
{
    return q->local_verdicts_n > 0;
}
