#include "sim/race.h"

#include "core/wire/frame.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REQUEST_TIMEOUT (15 * KITH_SEC) /* longer than any peer takes to respond */
#define SESSION_TTL     6000u           /* ms */
#define VALUES_MAX      65536u

enum pending_request {
    PENDING_NONE,
    PENDING_INCREMENT,
    PENDING_SESSION,
    PENDING_LOCK,
    PENDING_UNLOCK,
    PENDING_RENEW
};

struct client {
    enum pending_request pending;
    uint64_t seq;
    uint64_t value; /* the value being written */
    kith_time sent_us;
    struct ulid session; /* zero: none */
    bool holds_lock;     /* was granted the lock, and has not released it */
    bool succeeded;      /* has incremented the key since healing */
};

struct race {
    struct site_world *w;
    struct client *clients;
    struct ulid id, boot;
    uint64_t seq;
    bool healed;
    bool *counted;          /* by value: an increment to it was acknowledged */
    uint32_t *lock_holders; /* by LockIndex: the 1-based client that was granted the lock */
    uint64_t highest;
    struct race_counts counts;
    uint32_t counters; /* see race_new() */
    uint32_t *took_us; /* latency of each increment that got a result */
    size_t took_n, took_cap;
    struct ulid_source ulids;
};

struct race *race_new(struct site_world *w, uint32_t counters)
{
    struct race *r = mem_alloc(sizeof(*r));

    r->w = w;
    r->counters = counters;
    r->clients = mem_alloc(w->sites_n * sizeof(*r->clients));
    r->counted = mem_alloc(VALUES_MAX * sizeof(*r->counted));
    r->lock_holders = mem_alloc(VALUES_MAX * sizeof(*r->lock_holders));
    ulid_next(&r->ulids, &r->id, SITE_WALL_START, w->rng);
    ulid_next(&r->ulids, &r->boot, SITE_WALL_START, w->rng);
    return r;
}

void race_free(struct race *r)
{
    if (!r)
        return;
    mem_free(r->clients);
    mem_free(r->counted);
    mem_free(r->lock_holders);
    mem_free(r->took_us);
    mem_free(r);
}

static int compare_times(const void *a, const void *b)
{
    const uint32_t *x = a, *y = b;

    return (*x > *y) - (*x < *y);
}

struct race_counts race_counts(const struct race *r)
{
    struct race_counts ret = r->counts;

    if (r->took_n) {
        qsort(r->took_us, r->took_n, sizeof(*r->took_us), compare_times);
        ret.p50_us = r->took_us[r->took_n / 2];
        ret.p99_us = r->took_us[r->took_n * 99 / 100];
    }
    return ret;
}

static void record_latency(struct race *r, kith_time took_us)
{
    MEM_RESERVE_ONE(r->took_us, r->took_n, r->took_cap);
    r->took_us[r->took_n++] = (uint32_t)took_us;
}

static bool is_participant(const struct race *r, uint32_t host)
{
    return !r->counters || host < r->counters;
}

/* ---- requests ---- */

static void send_request(struct race *r, uint32_t host, enum pending_request what,
                         enum wire_kind kind, const struct buf *payload, kith_time now_us)
{
    struct client *c = &r->clients[host];
    struct envelope envelope = {.format = FRAME_FORMAT,
                                .cluster = r->w->cluster,
                                .sender = r->id,
                                .boot = r->boot,
                                .proto_min = FRAME_PROTO_MIN,
                                .proto_max = FRAME_PROTO_MAX,
                                .lane = WIRE_LANE_CLIENT,
                                .kind = (uint16_t)kind,
                                .seq = ++r->seq,
                                .correlation = r->seq};
    struct buf frame = {0};

    c->pending = what;
    c->seq = r->seq;
    c->sent_us = now_us;
    frame_pack(&frame, &envelope, buf_bytes(payload));
    site_deliver_request(r->w->sites[host], RACE_ROUTE | r->seq, buf_bytes(&frame), now_us);
    buf_deinit(&frame);
}

static void send_key_op(struct race *r, uint32_t host, enum pending_request what,
                        const struct key_op *op, kith_time now_us)
{
    struct change_keys request = {.ops = op, .ops_n = 1};
    struct buf payload = {0};

    change_keys_encode(&payload, &request);
    send_request(r, host, what, WIRE_CHANGE_KEYS, &payload, now_us);
    buf_deinit(&payload);
}

/* Returns the key's value on the host, and sets its index. Both are 0 if the key is missing. */
static uint64_t read_key(const struct race *r, uint32_t host, uint64_t *ret_index)
{
    const struct state *state = peer_state(site_peer(r->w->sites[host]));
    struct key_row value;
    struct wire_error err;
    struct row row;
    uint64_t n = 0;

    *ret_index = 0;
    if (!state_get_into(state, TABLE_ID_KEY, bytes_str("race/n"), &row) ||
        key_row_decode(&value, row.value, /* mem= */ NULL, &err))
        return 0;
    *ret_index = row.version.minor;
    return ascii_read_number(value.value, UINT64_MAX, &n) ? n : 0;
}

static void increment_counter(struct race *r, uint32_t host, kith_time now_us)
{
    char text[24];
    struct key_op op = {.kind = KEY_OP_KIND_CAS, .key = bytes_str("race/n")};
    struct client *c = &r->clients[host];

    c->value = read_key(r, host, &op.index) + 1;
    snprintf(text, sizeof(text), "%llu", (unsigned long long)c->value);
    op.value = bytes_str(text);
    send_key_op(r, host, PENDING_INCREMENT, &op, now_us);
}

static void open_session(struct race *r, uint32_t host, kith_time now_us)
{
    struct open_session request = {.session = {.ttl_ms = SESSION_TTL, .delay_ms = 500}};
    struct buf payload = {0};

    open_session_encode(&payload, &request);
    send_request(r, host, PENDING_SESSION, WIRE_OPEN_SESSION, &payload, now_us);
    buf_deinit(&payload);
}

static void send_renewal(struct race *r, uint32_t host, kith_time now_us)
{
    struct renew_session request = {.id = r->clients[host].session};
    struct buf payload = {0};

    renew_session_encode(&payload, &request);
    send_request(r, host, PENDING_RENEW, WIRE_RENEW_SESSION, &payload, now_us);
    buf_deinit(&payload);
}

static void toggle_lock(struct race *r, uint32_t host, kith_time now_us)
{
    struct client *c = &r->clients[host];
    struct key_op op = {.kind = c->holds_lock ? KEY_OP_KIND_UNLOCK : KEY_OP_KIND_LOCK,
                        .key = bytes_str("race/lock"),
                        .session = c->session};

    send_key_op(r, host, c->holds_lock ? PENDING_UNLOCK : PENDING_LOCK, &op, now_us);
}

static void abandon_request(struct race *r, struct client *c)
{
    r->counts.unknown += c->pending == PENDING_INCREMENT;
    if (c->pending == PENDING_LOCK || c->pending == PENDING_UNLOCK)
        c->session = (struct ulid){0}; /* the lock state is unknown, so let the session expire */
    c->holds_lock = false;
    c->pending = PENDING_NONE;
}

kith_time race_act(struct race *r, uint32_t host, kith_time now_us)
{
    struct client *c = &r->clients[host];
    struct site *s = r->w->sites[host];
    struct rng *rng = r->w->rng;
    kith_time until;

    if (c->pending != PENDING_NONE && now_us >= c->sent_us + REQUEST_TIMEOUT)
        abandon_request(r, c);
    if (!is_participant(r, host) || (r->healed && c->succeeded && c->pending == PENDING_NONE))
        return KITH_NEVER;
    if (c->pending == PENDING_NONE && site_is_running(s) && !site_is_paused(s, &until)) {
        if (r->counters || r->healed || rng_below(rng, 2) == 0)
            increment_counter(r, host, now_us);
        else if (ulid_is_zero(&c->session))
            open_session(r, host, now_us);
        else if (c->holds_lock && rng_below(rng, 3) > 0)
            send_renewal(r, host, now_us);
        else
            toggle_lock(r, host, now_us);
    }
    return now_us + rng_between(rng, 20 * KITH_MS, 400 * KITH_MS);
}

/* ---- responses ---- */

static void check_increment(struct race *r, uint32_t host, kith_time now_us)
{
    struct client *c = &r->clients[host];

    r->counts.counted++;
    c->succeeded = c->succeeded || r->healed;
    if (c->value > r->highest)
        r->highest = c->value;
    if (c->value < VALUES_MAX && r->counted[c->value])
        check_violation(r->w->check, host, now_us,
                        "two clients were told that they counted to %llu",
                        (unsigned long long)c->value);
    if (c->value < VALUES_MAX)
        r->counted[c->value] = true;
}

static void check_lock_grant(struct race *r, uint32_t host, const struct keys_changed *response,
                             kith_time now_us)
{
    uint64_t lock_index = response->results_n ? response->results[0].locks : 0;

    r->counts.locked++;
    r->clients[host].holds_lock = true;
    if (lock_index == 0 || lock_index >= VALUES_MAX)
        check_violation(r->w->check, host, now_us, "a lock was given without a turn");
    else if (r->lock_holders[lock_index] && r->lock_holders[lock_index] != host + 1)
        check_violation(r->w->check, host, now_us,
                        "the lock was given twice in turn %llu: to the client of host %u, too",
                        (unsigned long long)lock_index, r->lock_holders[lock_index]);
    else
        r->lock_holders[lock_index] = host + 1;
}

static void handle_keys_changed(struct race *r, uint32_t host, const struct keys_changed *response,
                                kith_time now_us)
{
    struct client *c = &r->clients[host];

    r->counts.conflicts += !response->succeeded;
    if (c->pending == PENDING_INCREMENT)
        record_latency(r, now_us - c->sent_us);
    if (c->pending == PENDING_INCREMENT && response->succeeded)
        check_increment(r, host, now_us);
    if (c->pending == PENDING_LOCK && response->succeeded)
        check_lock_grant(r, host, response, now_us);
    if (c->pending == PENDING_UNLOCK)
        c->holds_lock = false;
    if (response->errors_n && response->errors[0].no_session)
        c->session = (struct ulid){0};
}

static void handle_failure(struct race *r, struct client *c, const struct failed *failed)
{
    if (failed->code == FAIL_CODE_UNCONFIRMED) {
        abandon_request(r, c);
        return;
    }
    r->counts.refused++;
    if (c->pending == PENDING_RENEW) {
        c->session = (struct ulid){0};
        c->holds_lock = false;
    }
}

void race_on_reply(struct race *r, uint32_t host, uint64_t route, struct bytes frame,
                   kith_time now_us)
{
    struct client *c = &r->clients[host];
    struct frame f;
    struct keys_changed changed;
    struct session_response session;
    struct failed failed;
    struct wire_error err;
    struct arena mem = {0};

    if ((route & (RACE_ROUTE - 1)) != c->seq || c->pending == PENDING_NONE)
        return; /* the request has timed out */
    if (frame_unpack(&f, frame, &r->w->cluster, &err) != 0)
        check_violation(r->w->check, host, now_us, "answers a client with garbage: %s", err.why);
    else if (f.envelope.kind == WIRE_KEYS_CHANGED &&
             keys_changed_decode(&changed, f.payload, &mem, &err) == 0)
        handle_keys_changed(r, host, &changed, now_us);
    else if (f.envelope.kind == WIRE_SESSION_RESPONSE &&
             session_response_decode(&session, f.payload, &mem, &err) == 0)
        c->session = session.id;
    else if (f.envelope.kind == WIRE_FAILED && failed_decode(&failed, f.payload, &mem, &err) == 0)
        handle_failure(r, c, &failed);
    c->pending = PENDING_NONE;
    arena_deinit(&mem);
}

/* ---- healing and final checks ---- */

void race_heal(struct race *r)
{
    r->healed = true;
}

bool race_has_recovered(const struct race *r, struct buf *why)
{
    for (uint32_t i = 0; i < r->w->sites_n; i++) {
        if (!is_participant(r, i) ||
            (r->clients[i].succeeded && r->clients[i].pending == PENDING_NONE))
            continue;
        buf_printf(why, "the client of host %u has not counted up since", i + 1);
        return false;
    }
    return true;
}

void race_check_final(struct race *r, uint32_t host, kith_time now_us)
{
    uint64_t index, value = read_key(r, host, &index);

    if (value < r->counts.counted || value > r->counts.counted + r->counts.unknown ||
        value < r->highest)
        check_violation(
            r->w->check, host, now_us,
            "the key is at %llu: %llu were told that they counted up, to %llu, and %llu "
            "were told nothing",
            (unsigned long long)value, (unsigned long long)r->counts.counted,
            (unsigned long long)r->highest, (unsigned long long)r->counts.unknown);
}
