/*
 * On the requester's side, a session is a stack of tasks and a few requests in flight. A response replaces its task
 * with tasks deeper in the tree. The traversal is depth-first, so the stack stays small. The session ends when no tasks
 * or requests are left.
 */
#include "core/state/sync.h"

#include "core/state/owners.h"
#include "core/state/sync_internal.h"
#include "lib/base/mem.h"

#include <string.h>

struct sync *sync_new(const struct members *members)
{
    struct sync *s = mem_alloc(sizeof(*s));

    s->members = members;
    return s;
}

const struct sync_counts *sync_counts(const struct sync *s)
{
    return &s->counts;
}

bool sync_has_caught_up(const struct sync *s)
{
    return s->caught_up;
}

/* ---- one session ---- */

static void task_free(struct sync_task *task)
{
    mem_free(task->keys);
    *task = (struct sync_task){0};
}

static void clear_request(struct sync_request *req)
{
    task_free(&req->task);
    buf_deinit(&req->payload);
    *req = (struct sync_request){0};
}

void sync_add_task(struct sync_session *session, const struct sync_task *task)
{
    MEM_RESERVE_ONE(session->tasks, session->tasks_n, session->tasks_cap);
    session->tasks[session->tasks_n++] = *task;
}

static void session_end(struct sync *s, struct sync_session *session)
{
    for (size_t i = 0; i < session->tasks_n; i++)
        task_free(&session->tasks[i]);
    for (size_t i = 0; i < SYNC_IN_FLIGHT_MAX; i++)
        clear_request(&session->requests[i]);
    mem_free(session->tasks);
    s->open_n -= session->open;
    *session = (struct sync_session){0};
}

void sync_free(struct sync *s)
{
    if (!s)
        return;
    for (size_t i = 0; i < SYNC_SESSIONS; i++)
        session_end(s, &s->sessions[i]);
    mem_free(s);
}

static void send_request(const struct sync *s, struct turn *t, const struct sync_session *session,
                         struct sync_request *req)
{
    uint64_t before = effects_wait(t->out, req->wait);

    post_send(t->post, t->out, bytes_of(session->uri, session->uri_len), req->kind,
              buf_bytes(&req->payload), req->correlation);
    effects_wait(t->out, before);
    req->retry_us = t->now_us + SYNC_TIMEOUT + SYNC_LAG_FACTOR * s->overload_us;
    req->attempts++;
}

static void start_request(struct sync *s, struct turn *t, struct sync_session *session,
                          struct sync_request *req)
{
    req->task = session->tasks[--session->tasks_n];
    if (!sync_build_request(s, t, req)) {
        clear_request(req);
        return;
    }
    do {
        req->correlation = rng_u64(t->rng);
    } while (req->correlation == 0);
    s->counts.requested++;
    send_request(s, t, session, req);
}

/* Sends requests until SYNC_IN_FLIGHT_MAX are in flight. Ends the session when no work is left. */
static void advance_session(struct sync *s, struct turn *t, struct sync_session *session)
{
    size_t in_flight = 0;

    for (size_t i = 0; i < SYNC_IN_FLIGHT_MAX; i++) {
        struct sync_request *req = &session->requests[i];

        while (req->correlation == 0 && session->tasks_n > 0)
            start_request(s, t, session, req);
        in_flight += req->correlation != 0;
    }
    if (in_flight == 0) {
        s->counts.finished++;
        s->caught_up = s->caught_up || !session->declined;
        session_end(s, session);
    }
}

static bool is_session_with(const struct sync_session *session, struct bytes uri)
{
    return session->open && bytes_equal(bytes_of(session->uri, session->uri_len), uri);
}

bool sync_has_session(const struct sync *s, struct bytes bulk_uri)
{
    for (size_t i = 0; i < SYNC_SESSIONS; i++) {
        if (is_session_with(&s->sessions[i], bulk_uri))
            return true;
    }
    return false;
}

void sync_with(struct sync *s, struct turn *t, struct bytes bulk_uri)
{
    struct sync_session *session = NULL;

    if (bulk_uri.len == 0 || bulk_uri.len > SYNC_URI_MAX)
        return;
    for (size_t i = 0; i < SYNC_SESSIONS; i++) {
        if (is_session_with(&s->sessions[i], bulk_uri))
            return;
        if (!s->sessions[i].open && !session)
            session = &s->sessions[i];
    }
    if (!session || (s->infrequent && s->open_n >= SYNC_SESSIONS_INFREQUENT))
        return;
    session->open = true;
    s->open_n++;
    memcpy(session->uri, bulk_uri.data, bulk_uri.len);
    session->uri_len = bulk_uri.len;
    s->counts.started++;
    sync_add_task(session, &(struct sync_task){.step = STEP_COMPARE, .subtrees_n = 1});
    advance_session(s, t, session);
}

/* ---- frames ---- */

static bool is_response(uint16_t kind)
{
    return kind == WIRE_SYNC_DIFF || kind == WIRE_SYNC_ROWS || kind == WIRE_SYNC_PAGE ||
           kind == WIRE_SYNC_PUSH_ACK;
}

static struct sync_request *find_request(struct sync_session *session, uint64_t correlation)
{
    for (size_t i = 0; i < SYNC_IN_FLIGHT_MAX; i++) {
        if (session->requests[i].correlation == correlation)
            return &session->requests[i];
    }
    return NULL;
}

/* A response that matches no request is a duplicate or is late, and is ignored. */
static void dispatch_response(struct sync *s, struct turn *t, const struct incoming *in)
{
    uint64_t correlation = in->envelope->correlation;

    for (size_t i = 0; i < SYNC_SESSIONS && correlation != 0; i++) {
        struct sync_session *session = &s->sessions[i];
        struct sync_request *req = find_request(session, correlation);

        if (!req)
            continue;
        if (sync_handle_response(s, t, session, req, in)) {
            clear_request(req);
            advance_session(s, t, session);
        } else {
            s->counts.refused++;
            s->counts.given_up++;
            session_end(s, session);
        }
        return;
    }
}

bool sync_receive(struct sync *s, struct turn *t, const struct incoming *in)
{
    if (in->envelope->kind < WIRE_SYNC_COMPARE || in->envelope->kind > WIRE_SYNC_PUSH_ACK)
        return false;
    owners_sign(t->state); /* any row may be sent now */
    const struct member *sender = members_get(s->members, &in->envelope->sender);
    if (in->who.kind != PRINCIPAL_KIND_NODE || (sender && sender->forgotten))
        /* A forgotten peer may hold deleted rows whose tombstones were already collected. */
        s->counts.refused++;
    else if (is_response(in->envelope->kind))
        dispatch_response(s, t, in);
    else if (sync_serve_request(s, t, in))
        s->counts.served++;
    else
        s->counts.refused++;
    return true;
}

/* ---- timers ---- */

static void retry_requests(struct sync *s, struct turn *t, struct sync_session *session)
{
    for (size_t i = 0; i < SYNC_IN_FLIGHT_MAX && session->open; i++) {
        struct sync_request *req = &session->requests[i];

        if (req->correlation == 0 || req->retry_us > t->now_us)
            continue;
        if (req->attempts == SYNC_TRIES) {
            s->counts.given_up++;
            session_end(s, session);
            return;
        }
        s->counts.retried++;
        send_request(s, t, session, req);
    }
}

static void sync_with_random_member(struct sync *s, struct turn *t)
{
    const struct member *m = members_pick_random(s->members, t->rng, &t->post->self);

    if (m)
        sync_with(s, t, member_uri(m, ADDR_ROLE_BULK));
}

void sync_set_infrequent(struct sync *s, bool infrequent)
{
    s->infrequent = infrequent;
}

void sync_set_overload(struct sync *s, kith_time lag_us)
{
    s->overload_us = lag_us;
}

/* Postpones the comparison if rows have changed since the last check, because missing rows may be in flight. */
static bool should_postpone(struct sync *s, struct turn *t)
{
    uint64_t digest = state_digest(t->state);
    bool changed = digest != s->digest;

    s->digest = digest;
    return changed && s->postponed++ < 6;
}

void sync_on_equal_digest(struct sync *s)
{
    s->saw_equal = true;
}

static void run_periodic_sync(struct sync *s, struct turn *t)
{
    kith_time every_us = s->infrequent ? SYNC_EVERY_INFREQUENT : SYNC_EVERY;

    if (s->infrequent && s->next_us != 0 && should_postpone(s, t)) {
        s->next_us = t->now_us + SYNC_QUIET;
        return;
    }
    bool skip = s->infrequent && s->caught_up && s->saw_equal && s->skipped < SYNC_SKIPS_MAX;

    if (s->next_us != 0 && !skip)
        sync_with_random_member(s, t);
    s->skipped = skip ? s->skipped + 1 : 0;
    s->saw_equal = false;
    s->postponed = 0;
    s->next_us = t->now_us + rng_between(t->rng, every_us / 2, every_us * 3 / 2);
}

void sync_on_timer(struct sync *s, struct turn *t)
{
    for (size_t i = 0; s->open_n > 0 && i < SYNC_SESSIONS; i++) {
        if (s->sessions[i].open)
            retry_requests(s, t, &s->sessions[i]);
    }
    if (t->now_us >= s->next_us)
        run_periodic_sync(s, t);
}

kith_time sync_deadline(const struct sync *s)
{
    kith_time next = s->next_us;

    for (size_t i = 0; s->open_n > 0 && i < SYNC_SESSIONS; i++) {
        for (size_t j = 0; s->sessions[i].open && j < SYNC_IN_FLIGHT_MAX; j++) {
            const struct sync_request *req = &s->sessions[i].requests[j];

            if (req->correlation != 0)
                next = kith_time_min(next, req->retry_us);
        }
    }
    return next;
}
