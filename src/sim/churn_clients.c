#include "sim/churn_clients.h"

#include "core/wire/frame.h"
#include "lib/base/mem.h"
#include "sim/churn.h"
#include "sim/churn_check.h"

#include <string.h>

#define REQUEST_TIMEOUT (3 * KITH_SEC)
#define SESSION_TTL     (4 * KITH_SEC)
#define CLOCK_SKEW      (700 * KITH_MS) /* exceeds the skew between any two wall clocks */
#define PLAIN_KEYS      3u

static const char *const plain_keys[PLAIN_KEYS] = {"plain/0", "plain/1", "plain/2"};

enum request {
    REQUEST_NONE,
    REQUEST_COUNT,
    REQUEST_OPEN,
    REQUEST_LOCK,
    REQUEST_RENEW,
    REQUEST_UNLOCK,
    REQUEST_PLAIN
};

struct client {
    enum request request; /* in flight */
    uint64_t seq;
    kith_time sent_us;
    uint64_t value;   /* the counter value being written, or the number of the plain write */
    uint64_t highest; /* the highest acknowledged count when the request was sent */
    uint32_t key;     /* index of the plain write's key */

    struct ulid session; /* zero: none */
    bool watched; /* the session ends when its host fails, and has a LockDelay of SESSION_TTL */
    kith_time renewed_us; /* when the last successful open or renew request was sent */
    bool holds_lock;      /* it got the lock, and has not tried to release it */
    kith_time lost_us;    /* when another client got the lock; 0 if none did */

    /* Per key: the last plain write that its host acknowledged. */
    uint64_t acknowledged[PLAIN_KEYS];
    bool succeeded; /* has incremented the counter since healing */
};

struct churn_clients {
    struct site_world *w;
    struct client clients[CHURN_HOSTS_MAX];
    struct ulid id;
    uint64_t seq;
    uint64_t highest;  /* highest acknowledged count */
    uint64_t *counted; /* all acknowledged counts */
    size_t counted_n;
    uint64_t writes;                  /* number of the last plain write */
    uint64_t deleted[PLAIN_KEYS];     /* the last delete that was sent */
    kith_time written_us[PLAIN_KEYS]; /* when the last write or delete was sent */
    bool healed;
};

static void schedule_next_action(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct sim_item item = {.at_us =
                                now_us + rng_between(all->w->rng, 100 * KITH_MS, 1200 * KITH_MS),
                            .kind = SIM_CLIENT,
                            .host = host};

    sim_queue_add(all->w->queue, &item);
}

struct churn_clients *churn_clients_new(struct site_world *w, kith_time from_us)
{
    struct churn_clients *all = mem_alloc(sizeof(*all));

    all->w = w;
    rng_bytes(w->rng, all->id.b, sizeof(all->id.b));
    for (uint32_t i = 0; i < w->sites_n; i++)
        schedule_next_action(all, i, from_us);
    return all;
}

void churn_clients_free(struct churn_clients *all)
{
    mem_free(all->counted);
    mem_free(all);
}

/* ---- requests ---- */

void churn_clients_send(struct churn_clients *all, uint32_t host, enum wire_kind kind,
                        const void *request, kith_time now_us)
{
    struct envelope envelope = {.format = FRAME_FORMAT,
                                .cluster = all->w->cluster,
                                .sender = all->id,
                                .boot = all->id,
                                .proto_min = FRAME_PROTO_MIN,
                                .proto_max = FRAME_PROTO_MAX,
                                .lane = WIRE_LANE_CLIENT,
                                .kind = (uint16_t)kind,
                                .seq = ++all->seq};
    struct buf payload = {0}, frame = {0};

    if (!site_is_working(all->w->sites[host]))
        return;
    envelope.correlation = envelope.seq;
    wire_encode(&payload, frame_kind(kind)->type, request);
    frame_pack(&frame, &envelope, buf_bytes(&payload));
    site_deliver_request(all->w->sites[host], CHURN_ROUTE | envelope.seq, buf_bytes(&frame),
                         now_us);
    buf_deinit(&payload);
    buf_deinit(&frame);
}

static void expect_response(const struct churn_clients *all, struct client *c, enum request request,
                            kith_time now_us)
{
    c->request = request;
    c->seq = all->seq + 1;
    c->sent_us = now_us;
}

static void send_key_op(struct churn_clients *all, uint32_t host, enum request request,
                        const struct key_op *op, kith_time now_us)
{
    expect_response(all, &all->clients[host], request, now_us);
    churn_clients_send(all, host, WIRE_CHANGE_KEYS, &(struct change_keys){.ops = op, .ops_n = 1},
                       now_us);
}

/* Returns the number stored in the key's flags, or 0 if the host lacks the key. */
static uint64_t read_key(const struct churn_clients *all, uint32_t host, const char *key,
                         uint64_t *ret_index)
{
    struct key_row value;
    struct wire_error err;
    struct row row;

    *ret_index = 0;
    if (!state_get_into(peer_state(site_peer(all->w->sites[host])), TABLE_ID_KEY, bytes_str(key),
                        &row) ||
        key_row_decode(&value, row.value, /* mem= */ NULL, &err))
        return 0;
    *ret_index = row.version.minor;
    return value.flags;
}

static void increment_counter(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct key_op op = {.kind = KEY_OP_KIND_CAS, .key = bytes_str(CHURN_DECIDED_KEY)};
    struct client *c = &all->clients[host];

    op.flags = c->value = read_key(all, host, CHURN_DECIDED_KEY, &op.index) + 1;
    c->highest = all->highest;
    send_key_op(all, host, REQUEST_COUNT, &op, now_us);
}

static void write_plain(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];
    uint32_t key = (uint32_t)rng_below(all->w->rng, PLAIN_KEYS);
    bool deletes = rng_below(all->w->rng, 2) == 0;

    if (now_us < all->written_us[key] + CLOCK_SKEW)
        return;
    all->written_us[key] = now_us;
    c->key = key;
    c->value = ++all->writes;
    if (deletes)
        all->deleted[key] = c->value;
    send_key_op(all, host, REQUEST_PLAIN,
                &(struct key_op){.kind = deletes ? KEY_OP_KIND_DELETE : KEY_OP_KIND_SET,
                                 .key = bytes_str(plain_keys[key]),
                                 .flags = c->value},
                now_us);
}

static void open_session(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];
    struct open_session request = {.session.ttl_ms = SESSION_TTL / KITH_MS};

    c->watched = rng_below(all->w->rng, 3) == 0;
    request.session.survives_host = !c->watched;
    request.session.delay_ms = c->watched ? SESSION_TTL / KITH_MS : 0;
    expect_response(all, c, REQUEST_OPEN, now_us);
    churn_clients_send(all, host, WIRE_OPEN_SESSION, &request, now_us);
}

/* Usually renews at the client's own host, and sometimes at another. */
static void send_renewal(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];
    uint32_t target = (uint32_t)rng_below(all->w->rng, 4 * (uint64_t)all->w->sites_n);

    if (target >= all->w->sites_n || !site_is_working(all->w->sites[target]))
        target = host;
    expect_response(all, c, REQUEST_RENEW, now_us);
    churn_clients_send(all, target, WIRE_RENEW_SESSION, &(struct renew_session){.id = c->session},
                       now_us);
}

static void use_lock(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];
    struct key_op op = {.kind = c->holds_lock ? KEY_OP_KIND_UNLOCK : KEY_OP_KIND_LOCK,
                        .key = bytes_str("lock"),
                        .session = c->session};

    if (ulid_is_zero(&c->session)) {
        open_session(all, host, now_us);
    } else if (c->holds_lock ? rng_below(all->w->rng, 12) > 0
                             : now_us > c->renewed_us + SESSION_TTL / 2) {
        send_renewal(all, host, now_us);
    } else {
        c->holds_lock = false;
        send_key_op(all, host, op.kind == KEY_OP_KIND_LOCK ? REQUEST_LOCK : REQUEST_UNLOCK, &op,
                    now_us);
    }
}

/* Call after a timeout or an error. After a lock or unlock the state of the session is unknown, so it is left to
 * expire. */
static void abandon_request(struct client *c)
{
    if (c->request == REQUEST_LOCK || c->request == REQUEST_UNLOCK)
        c->session = (struct ulid){0};
    c->request = REQUEST_NONE;
}

void churn_clients_act(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];
    uint64_t choice = rng_below(all->w->rng, c->holds_lock ? 12 : 4);

    if (c->succeeded)
        return;
    schedule_next_action(all, host, now_us);
    if (now_us >= c->sent_us + REQUEST_TIMEOUT)
        abandon_request(c);
    if (c->request != REQUEST_NONE || !site_is_working(all->w->sites[host]))
        return;
    if (all->healed || choice == 0)
        increment_counter(all, host, now_us);
    else if (choice == 1)
        write_plain(all, host, now_us);
    else
        use_lock(all, host, now_us);
}

/* ---- responses ---- */

static void check_increment(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];
    bool repeated = c->value <= c->highest;

    for (size_t i = 0; i < all->counted_n; i++)
        repeated = repeated || all->counted[i] == c->value;
    if (repeated)
        check_violation(
            all->w->check, host, now_us,
            "an acknowledged write is undone: the count %llu is acknowledged after %llu",
            (unsigned long long)c->value, (unsigned long long)all->highest);
    all->counted = mem_grow(all->counted, all->counted_n + 1, sizeof(*all->counted));
    all->counted[all->counted_n++] = c->value;
    all->highest = c->value > all->highest ? c->value : all->highest;
    c->succeeded = all->healed;
}

static kith_time lock_valid_until(const struct client *c)
{
    /* clocks drift */
    return c->renewed_us + (c->watched ? SESSION_TTL - CLOCK_SKEW : SESSION_TTL - SESSION_TTL / 50);
}

/* The response may be late, so this client may already have lost the lock. */
static void check_lock_grant(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];

    for (uint32_t i = 0; i < all->w->sites_n && now_us < lock_valid_until(c); i++) {
        struct client *other = &all->clients[i];

        if (!other->holds_lock || other->lost_us)
            continue;
        other->lost_us = now_us;
        if (now_us < lock_valid_until(other))
            check_violation(
                all->w->check, host, now_us,
                "two holders: it gets the lock %lld ms after the client of host %u renewed it",
                (long long)((now_us - other->renewed_us) / KITH_MS), i + 1);
    }
    c->holds_lock = true;
    c->lost_us = 0;
}

static void check_renewal(struct churn_clients *all, uint32_t host, kith_time now_us)
{
    struct client *c = &all->clients[host];

    c->renewed_us = c->sent_us;
    if (c->holds_lock && c->lost_us && c->lost_us < lock_valid_until(c))
        check_violation(all->w->check, host, now_us,
                        "two holders: a renewal succeeds %lld ms after its lock passed on",
                        (long long)((now_us - c->lost_us) / KITH_MS));
}

static void handle_keys_changed(struct churn_clients *all, uint32_t host,
                                const struct keys_changed *response, kith_time now_us)
{
    struct client *c = &all->clients[host];

    if (response->succeeded && c->request == REQUEST_COUNT)
        check_increment(all, host, now_us);
    else if (response->succeeded && c->request == REQUEST_LOCK)
        check_lock_grant(all, host, now_us);
    else if (response->succeeded && c->request == REQUEST_PLAIN)
        c->acknowledged[c->key] = c->value;
    else if (response->errors_n && response->errors[0].no_session)
        c->session = (struct ulid){0};
}

static void handle_response(struct churn_clients *all, uint32_t host, const struct frame *f,
                            kith_time now_us)
{
    struct client *c = &all->clients[host];
    struct keys_changed changed;
    struct session_response session;
    struct failed failed;
    struct wire_error err;
    struct arena mem = {0};

    if (f->envelope.kind == WIRE_KEYS_CHANGED &&
        keys_changed_decode(&changed, f->payload, &mem, &err) == 0) {
        handle_keys_changed(all, host, &changed, now_us);
    } else if (f->envelope.kind == WIRE_SESSION_RESPONSE &&
               session_response_decode(&session, f->payload, &mem, &err) == 0) {
        c->session = session.id;
        check_renewal(all, host, now_us);
    } else {
        if (failed_decode(&failed, f->payload, &mem, &err) == 0 &&
            failed.code == FAIL_CODE_NOT_FOUND) {
            c->session = (struct ulid){0};
            c->holds_lock = false;
        }
        abandon_request(c);
    }
    c->request = REQUEST_NONE;
    arena_deinit(&mem);
}

void churn_clients_on_reply(struct churn_clients *all, uint64_t route, struct bytes frame,
                            kith_time now_us)
{
    struct wire_error err;
    struct frame f;

    for (uint32_t i = 0; i < all->w->sites_n; i++) {
        const struct client *c = &all->clients[i];

        if (c->request != REQUEST_NONE && c->seq == (route & (CHURN_ROUTE - 1)) &&
            frame_unpack(&f, frame, &all->w->cluster, &err) == 0)
            handle_response(all, i, &f, now_us);
    }
}

/* ---- plain writes ---- */

/* The host must show write `number` of the key, or a later one. */
static void check_visible_write(struct churn_clients *all, uint32_t host, uint32_t key,
                                uint64_t number, kith_time now_us)
{
    uint64_t index, visible = read_key(all, host, plain_keys[key], &index);

    if ((visible ? visible : all->deleted[key]) < number)
        check_violation(all->w->check, host, now_us,
                        "acknowledged write or delete %llu of %s is undone by the earlier %llu",
                        (unsigned long long)number, plain_keys[key], (unsigned long long)visible);
}

void churn_clients_on_step(struct churn_clients *all, uint32_t host, const struct effects *effects,
                           kith_time now_us)
{
    for (size_t i = 0; i < effects->count; i++) {
        for (uint32_t key = 0; effects->items[i].kind == EFFECT_STORE && key < PLAIN_KEYS; key++)
            check_visible_write(all, host, key, all->clients[host].acknowledged[key], now_us);
    }
}

void churn_clients_on_data_lost(struct churn_clients *all, uint32_t host)
{
    struct client *c = &all->clients[host];

    memset(c->acknowledged, 0, sizeof(c->acknowledged));
    if (c->request == REQUEST_PLAIN)
        c->request = REQUEST_NONE;
}

/* ---- healing and final checks ---- */

void churn_clients_heal(struct churn_clients *all)
{
    all->healed = true;
}

bool churn_clients_have_recovered(const struct churn_clients *all, struct buf *why)
{
    for (uint32_t i = 0; i < all->w->sites_n; i++) {
        if (!all->clients[i].succeeded) {
            buf_printf(why, "the client of host %u has not counted up since healing", i + 1);
            return false;
        }
    }
    return true;
}

void churn_clients_check_final(struct churn_clients *all, kith_time now_us)
{
    uint64_t index;

    for (uint32_t i = 0; i < all->w->sites_n; i++) {
        for (uint32_t key = 0; key < PLAIN_KEYS; key++)
            check_visible_write(all, 0, key, all->clients[i].acknowledged[key], now_us);
    }
    if (read_key(all, 0, CHURN_DECIDED_KEY, &index) < all->highest)
        check_violation(all->w->check, 0, now_us, "the acknowledged count %llu is lost",
                        (unsigned long long)all->highest);
}
