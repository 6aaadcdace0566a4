#include "core/gossip/detector/failure_quorum.h"

/* Observers repeat a failure report every 3 s, so this survives one lost repeat. */
#define SAID_HOLDS (7 * KITH_SEC)
/* Observers relay each other's reports, so a lost packet delays only one of two paths. Only fresh reports are
 * relayed, so a retracted report does not linger. A relayed report counts only for as long as the direct report may
 * be in flight. */
#define HEARSAY_FRESH (2 * KITH_SEC)
#define HEARSAY_HOLDS (1500 * KITH_MS)
/* An observer of this peer probes it every second. It counts as silent after one period plus the time that a frame
 * may take. */
#define SILENT_LAN (2500 * KITH_MS)
#define SILENT_WAN (8 * KITH_SEC)
/* A new observer is excluded for this long, because it must connect first and has a longer first timeout
 * (probe_state_timeout()). At most YOUNG_MAX are excluded, since nearly all are new when many hosts join together. */
#define YOUNG_LAN (4 * KITH_SEC)
#define YOUNG_WAN (16 * KITH_SEC)
#define YOUNG_MAX 3
/* A peer considers itself isolated after this long without any frame. The time quadruples after each withdrawal, so
 * that a peer with intermittent contact does not keep declaring all others dead and alive again. */
#define DEAF_AFTER (3 * KITH_SEC)
#define DEAF_MAX   3
/* Delay between successive observers' attempts to write the verdict. It is short: a duplicate verdict costs only a
 * low-priority row (relay.c), and under packet loss waiting costs more. */
#define TURN_LAN (10 * KITH_MS)
#define TURN_WAN (150 * KITH_MS)

size_t failure_quorum_quorum(size_t observers, size_t left)
{
    size_t all = observers > FAILURE_QUORUM_ALL && left < observers ? FAILURE_QUORUM_LEFT
                                                                    : FAILURE_QUORUM_ALL;
    size_t share = (7 * left + 9) / 10;
    size_t few = left < all ? left : all;
    return share > few ? share : few;
}

static bool is_silent(const struct failure_quorum *j, const struct ulid *id, kith_time now_us)
{
    const struct probe_state *w = probe_state_find(j->watches, id);
    if (!w)
        return false;
    if (w->subject)
        return w->missed;
    /* An overloaded host probes less often, and its probes are delayed too. */
    return now_us - w->heard_us >= (j->core->wan ? SILENT_WAN : SILENT_LAN) + j->core->allowance_us;
}

void failure_quorum_send(const struct failure_quorum *j, struct turn *t,
                         const struct probe_state *w, enum wire_kind kind, struct bytes payload)
{
    if (w->subject) {
        struct bytes uri = core_uri(j->core, &w->id, ADDR_ROLE_PROBE);
        if (uri.len > 0)
            post_send(t->post, t->out, uri, kind, payload, /* correlation= */ 0);
    } else if (w->route != 0 && !is_silent(j, &w->id, t->now_us)) {
        post_reply(t->post, t->out, w->route, kind, payload, /* correlation= */ 0);
    }
}

/* Opens a connection if the recipient is not a subject and has never probed this peer. */
static void send_miss(struct failure_quorum *j, struct turn *t, const struct ulid *to,
                      struct bytes payload)
{
    const struct probe_state *w = probe_state_find(j->watches, to);
    if (w && (w->subject || w->route != 0)) {
        failure_quorum_send(j, t, w, WIRE_MISS, payload);
        return;
    }
    struct bytes uri = core_uri(j->core, to, ADDR_ROLE_PROBE);
    if (uri.len > 0)
        post_send(t->post, t->out, uri, WIRE_MISS, payload, /* correlation= */ 0);
}

static bool agrees(const struct seat *s, kith_time now_us)
{
    kith_time holds_us = s->hearsay ? HEARSAY_HOLDS : SAID_HOLDS;
    return s->says == SAYS_MISSING && now_us - s->said_us < holds_us;
}

void failure_quorum_tell(struct failure_quorum *j, struct turn *t, struct probe_state *w,
                         bool missing)
{
    struct ulid others[RINGS_OBSERVERS];
    struct miss m = {
        .about = w->id, .incarnation = w->incarnation, .missing = missing, .others = others};
    for (size_t i = 0; missing && i < w->seats_n; i++) {
        const struct seat *s = &w->seats[i];
        if (agrees(s, t->now_us) && !s->hearsay && t->now_us - s->said_us < HEARSAY_FRESH)
            others[m.others_n++] = s->id;
    }
    struct buf payload = {0};
    miss_encode(&payload, &m);
    for (size_t i = 0; i < w->seats_n; i++)
        send_miss(j, t, &w->seats[i].id, buf_bytes(&payload));
    w->told_us = missing ? t->now_us : 0;
    buf_deinit(&payload);
}

/* An observer's recent direct report overrides a relayed one. `observer` is NULL if the local ring does not list
 * that peer as an observer. */
static void note_hearsay(struct seat *seat, kith_time now_us)
{
    if (!seat || (seat->says != SAYS_NOTHING && now_us - seat->said_us < HEARSAY_FRESH) ||
        agrees(seat, now_us))
        return;
    *seat = (struct seat){.id = seat->id,
                          .says = SAYS_MISSING,
                          .said_us = now_us,
                          .hearsay = true,
                          .since_us = seat->since_us};
}

void failure_quorum_note(struct failure_quorum *j, struct turn *t, const struct incoming *in,
                         const struct miss *m, struct probe_state *w)
{
    struct seat *seat = probe_state_seat_of(w, &in->who.id);
    j->core->counts.reports_received++;
    if (!seat || m->incarnation != w->incarnation)
        return;
    seat->says = m->missing ? SAYS_MISSING : SAYS_FINE;
    seat->said_us = t->now_us;
    seat->hearsay = false;
    for (uint32_t i = 0; m->missing && i < m->others_n; i++)
        note_hearsay(probe_state_seat_of(w, &m->others[i]), t->now_us);
}

/* Counts the observers that cannot vote: they are silent, or are too new to have probed long enough. */
static size_t count_out(const struct failure_quorum *j, const struct probe_state *w,
                        kith_time now_us)
{
    size_t silent = 0, young = 0;
    for (size_t i = 0; i < w->seats_n; i++) {
        const struct seat *s = &w->seats[i];
        if (agrees(s, now_us))
            continue;
        if (is_silent(j, &s->id, now_us))
            silent++;
        else if (s->since_us != 0 && now_us - s->since_us < (j->core->wan ? YOUNG_WAN : YOUNG_LAN))
            young++;
    }
    return silent + (young < YOUNG_MAX ? young : YOUNG_MAX);
}

size_t failure_quorum_doubts(const struct probe_state *w, kith_time now_us)
{
    size_t n = 0;
    for (size_t i = 0; i < w->seats_n; i++)
        n += agrees(&w->seats[i], now_us);
    return n;
}

static size_t count_agree(const struct probe_state *w, kith_time now_us)
{
    return 1 + failure_quorum_doubts(w, now_us); /* including this peer */
}

/* Whether no frames arrive at all. This peer then decides alone, and keeps its verdicts local. */
static bool deaf(const struct failure_quorum *j, const struct turn *t)
{
    return t->now_us - j->core->heard_us >=
           (DEAF_AFTER << (2 * j->mistaken)) + j->core->allowance_us;
}

static bool enough(const struct failure_quorum *j, const struct turn *t,
                   const struct probe_state *w)
{
    size_t observers = w->seats_n + 1;
    size_t agree = count_agree(w, t->now_us);
    size_t out = count_out(j, w, t->now_us);
    if (agree >= failure_quorum_quorum(observers, observers))
        return true;
    if (agree < 2)
        return j->alone_n < FAILURE_QUORUM_PRIVATE_MAX && deaf(j, t);
    return agree >= failure_quorum_quorum(observers, observers - out);
}

/* One stagger interval for each agreeing observer that precedes this peer on the ring. */
static kith_time turns_before(const struct failure_quorum *j, const struct probe_state *w,
                              kith_time now_us)
{
    struct ulid observers[RINGS_OBSERVERS];
    size_t n = rings_observers(j->rings, &w->id, observers);
    kith_time turns = 0;
    for (size_t i = 0; i < n && !ulid_equal(&observers[i], &j->core->self); i++) {
        for (size_t k = 0; k < w->seats_n; k++)
            turns += ulid_equal(&w->seats[k].id, &observers[i]) && agrees(&w->seats[k], now_us);
    }
    return turns * (j->core->wan ? TURN_WAN : TURN_LAN);
}

kith_time failure_quorum_weigh(const struct failure_quorum *j, const struct turn *t,
                               const struct probe_state *w)
{
    if (!w->subject || !w->missed || !core_alive(j->core, &w->id) || !enough(j, t, w))
        return -1;
    return turns_before(j, w, t->now_us);
}

static int put(struct turn *t, const struct ulid *id, uint64_t incarnation,
               const struct verdict_row *row)
{
    struct buf value = {0};
    verdict_row_encode(&value, row);
    int r = state_put(t->state, TABLE_ID_VERDICT, ulid_bytes(id), buf_bytes(&value), incarnation,
                      /* expires_ms= */ 0);
    buf_deinit(&value);
    return r;
}

void failure_quorum_rule(struct failure_quorum *j, struct turn *t, const struct probe_state *w)
{
    struct ulid agree[RINGS_OBSERVERS + 1] = {j->core->self};
    uint32_t n = 1;
    for (size_t i = 0; i < w->seats_n; i++) {
        if (agrees(&w->seats[i], t->now_us))
            agree[n++] = w->seats[i].id;
    }
    bool alone = n == 1;
    struct verdict_row row = {
        .observers = agree,
        .observers_n = n,
        .at_ms = t->wall_us / KITH_MS,
        .reason = bytes_str(w->down ? "its connections closed and it does not answer"
                                    : "it does not answer"),
    };
    if (put(t, &w->id, w->incarnation, &row) != 0)
        return;
    j->core->counts.verdicts_written++;
    if (alone && !w->down && j->alone_n < FAILURE_QUORUM_PRIVATE_MAX) {
        j->alone[j->alone_n].id = w->id;
        j->alone[j->alone_n++].incarnation = w->incarnation;
    }
}

void failure_quorum_hears(struct failure_quorum *j, struct turn *t)
{
    struct verdict_row row = {
        .at_ms = t->wall_us / KITH_MS,
        .reason = bytes_str("withdrawn: its author could not reach any host"),
        .withdrawn = true,
    };
    for (uint32_t i = 0; i < j->alone_n; i++) {
        const struct member *m = members_get(j->core->members, &j->alone[i].id);

        if (m && m->forgotten) /* an operator's verdict has replaced this host's */
            continue;
        if (put(t, &j->alone[i].id, j->alone[i].incarnation, &row) == 0)
            j->core->counts.verdicts_withdrawn++;
    }
    if (j->alone_n > 0 && j->mistaken < DEAF_MAX)
        j->mistaken++;
    j->alone_n = 0;
}

bool failure_quorum_is_alone(const struct failure_quorum *j)
{
    return j->alone_n > 0;
}
