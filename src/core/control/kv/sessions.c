#include "core/control/kv/sessions.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/keyfeed.h"
#include "core/control/kv/kv_forward.h"
#include "core/control/kv/orphan_sessions.h"
#include "core/control/kv/paxos/proposer_batch.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

void sessions_deinit(struct sessions *s)
{
    mem_free(s->timers);
    session_index_deinit(&s->index);
}

/* ---- lookup ---- */

static struct buf key_of(const struct ulid *node, const struct ulid *id)
{
    struct buf key = {0};

    instance_key_put(&key, node, id);
    return key;
}

/* A row written in this turn is not in the index yet. */
static const struct row *find_unindexed(struct turn *t, const struct ulid *id)
{
    struct row row = {0};

    while (state_walk(t->state, TABLE_ID_SESSION, &row)) {
        if (memcmp(row.key.data + sizeof(id->b), id->b, sizeof(id->b)) == 0)
            return state_get(t->state, TABLE_ID_SESSION, row.key);
    }
    return NULL;
}

const struct row *sessions_find(struct key_store *store, struct context *c, struct turn *t,
                                const struct ulid *id)
{
    struct session_group g = session_index_find(&store->sessions.index, id, &c->self);

    if (!g.winner)
        return find_unindexed(t, id);
    struct buf key = key_of(&g.winner->node, id);
    const struct row *row = state_get(t->state, TABLE_ID_SESSION, buf_bytes(&key));

    buf_deinit(&key);
    return row;
}

bool session_is_alive(const struct context *c, const struct ulid *node,
                      const struct session_row *row)
{
    return !row->ended && (row->survives_host || node_is_alive(&c->catalog, node) ||
                           node_is_restarting(&c->catalog, node));
}

bool sessions_read(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id, struct ulid *ret_node, struct session_row *ret,
                   struct arena *mem)
{
    const struct row *row = ulid_is_zero(id) ? NULL : sessions_find(store, c, t, id);
    struct wire_error err;

    if (!row || session_row_decode(ret, row->value, mem, &err) != 0)
        return false;
    memcpy(ret_node->b, row->key.data, sizeof(ret_node->b));
    return true;
}

bool sessions_read_live(struct key_store *store, struct context *c, struct turn *t,
                        const struct ulid *id, struct ulid *ret_node, struct session_row *ret)
{
    struct arena mem = {0};
    bool valid =
        sessions_read(store, c, t, id, ret_node, ret, &mem) && session_is_alive(c, ret_node, ret);

    ret->name = (struct bytes){0}; /* would dangle once mem is freed */
    arena_deinit(&mem);
    return valid;
}

/* ---- sessions that this host owns ---- */

static struct session_timer *find_timer(struct sessions *s, const struct ulid *id)
{
    for (uint32_t i = 0; i < s->timers_n; i++) {
        if (ulid_equal(&s->timers[i].id, id))
            return &s->timers[i];
    }
    return NULL;
}

static void restart_ttl(struct key_store *store, struct context *c, struct turn *t,
                        const struct ulid *id, uint32_t ttl_ms)
{
    struct sessions *s = &store->sessions;
    struct session_timer *timer = find_timer(s, id);

    if (!timer) {
        MEM_RESERVE_ONE(s->timers, s->timers_n, s->timers_cap);
        assert(s->timers_n < s->timers_cap);
        timer = &s->timers[s->timers_n++];
        timer->id = *id;
    }
    timer->at_us = ttl_ms ? t->now_us + ttl_ms * KITH_MS : KITH_NEVER;
    c->dirty = true;
}

static void cancel_ttl(struct sessions *s, const struct ulid *id)
{
    struct session_timer *timer = find_timer(s, id);

    if (timer)
        *timer = s->timers[--s->timers_n];
}

static bool is_own(const struct context *c, struct bytes key)
{
    return memcmp(key.data, c->self.b, sizeof(c->self.b)) == 0;
}

/* A session must not revive when the row that ended it is deleted before its other rows. That happens if the row's
 * host was forgotten, or did not know of them. So every host that sees this writes an ending row of its own. */
static void keep_ended(struct key_store *store, struct context *c, struct turn *t,
                       const struct session_entry *previous)
{
    struct arena mem = {0};
    struct session_row row;
    struct ulid node;

    if (session_index_find(&store->sessions.index, &previous->id, &c->self).winner &&
        sessions_read(store, c, t, &previous->id, &node, &row, &mem) && !row.ended &&
        row.takeovers <= previous->moves) {
        row.takeovers = row.takeovers < previous->moves ? previous->moves : row.takeovers + 1;
        row.ended = row.expired = true;
        (void)sessions_write(store, c, t, &previous->id, &row);
    }
    arena_deinit(&mem);
}

static void index_row(struct key_store *store, struct context *c, struct turn *t,
                      const struct row *row)
{
    struct ulid id;

    memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
    const struct session_entry *winner =
        session_index_find(&store->sessions.index, &id, &c->self).winner;
    struct session_entry previous = winner ? *winner : (struct session_entry){0};

    session_index_on_row(&store->sessions.index, row);
    if (previous.ended && !state_get(t->state, TABLE_ID_SESSION, row->key))
        keep_ended(store, c, t, &previous);
}

void sessions_on_row(struct key_store *store, struct context *c, struct turn *t,
                     const struct row *row)
{
    struct arena mem = {0};
    struct session_row value;
    struct wire_error err;
    struct ulid id;

    keyfeed_mark_changed(&store->keyfeed, TABLE_ID_SESSION, row->key);
    index_row(store, c, t, row);
    store->sessions.dirty = store->server.dirty = c->dirty = true;
    if (!is_own(c, row->key))
        return;
    memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
    if (row->flags & ROW_TOMBSTONE)
        cancel_ttl(&store->sessions, &id);
    else if (session_row_decode(&value, row->value, &mem, &err) == 0 && !value.ended &&
             !find_timer(&store->sessions, &id))
        restart_ttl(store, c, t, &id, value.ttl_ms);
    arena_deinit(&mem);
}

void sessions_start(struct key_store *store, struct context *c, struct turn *t)
{
    struct row row = {0};

    while (state_walk(t->state, TABLE_ID_SESSION, &row))
        sessions_on_row(store, c, t, &row);
}

int sessions_write(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id, const struct session_row *row)
{
    struct buf key = key_of(&c->self, id), value = {0};

    session_row_encode(&value, row);
    int r = state_put(t->state, TABLE_ID_SESSION, buf_bytes(&key), buf_bytes(&value),
                      /* major= */ 0, /* expires_ms= */ 0);

    if (r == 0 && row->ended)
        cancel_ttl(&store->sessions, id);
    else if (r == 0)
        restart_ttl(store, c, t, id, row->ttl_ms);
    buf_deinit(&key);
    buf_deinit(&value);
    return r;
}

void sessions_delete_row(struct key_store *store, struct context *c, struct turn *t,
                         const struct ulid *id)
{
    struct buf key = key_of(&c->self, id);

    if (state_delete(t->state, TABLE_ID_SESSION, buf_bytes(&key), /* major= */ 0) == 0) {
        cancel_ttl(&store->sessions, id);
        c->dirty = true;
    }
    buf_deinit(&key);
}

/* While another host has a row for the session, this host's row is marked as ended instead of being deleted. The
 * client may have renewed at that host, so after an expiry the voters must wait for those renewals (renewals.h). */
static void end_own_session(struct key_store *store, struct context *c, struct turn *t,
                            const struct ulid *id, bool expired)
{
    struct session_group g = session_index_find(&store->sessions.index, id, &c->self);
    struct buf key = key_of(&c->self, id);
    const struct row *own = state_get(t->state, TABLE_ID_SESSION, buf_bytes(&key));
    bool others = g.n > (g.own != NULL);
    struct arena mem = {0};
    struct session_row row;
    struct wire_error err;

    if (others && own && session_row_decode(&row, own->value, &mem, &err) == 0 &&
        row.takeovers >= g.winner->moves) {
        row.ended = true;
        row.expired = expired;
        (void)sessions_write(store, c, t, id, &row);
    } else {
        sessions_delete_row(store, c, t, id);
    }
    buf_deinit(&key);
    arena_deinit(&mem);
}

/* Ends this host's sessions that depend on its health. Other hosts already consider them ended, so they must not
 * revive. */
static void end_host_bound_sessions(struct key_store *store, struct context *c, struct turn *t)
{
    struct session_row value;

    for (uint32_t i = store->sessions.timers_n; i-- > 0;) {
        struct ulid id = store->sessions.timers[i].id;
        struct buf key = key_of(&c->self, &id);
        const struct row *row = state_get(t->state, TABLE_ID_SESSION, buf_bytes(&key));
        struct arena mem = {0};
        struct wire_error err;

        if (row && session_row_decode(&value, row->value, &mem, &err) == 0 && !value.survives_host)
            end_own_session(store, c, t, &id, /* expired= */ false);
        arena_deinit(&mem);
        buf_deinit(&key);
    }
}

static bool is_considered_dead(const struct context *c)
{
    const struct member *self = members_get(c->catalog.members, &c->self);

    return self && self->state == MEMBER_STATE_DEAD && !self->restarting;
}

kith_time sessions_reconcile(struct key_store *store, struct context *c, struct turn *t)
{
    struct sessions *s = &store->sessions;
    kith_time at_us = KITH_NEVER;

    if (s->timers_n && is_considered_dead(c))
        end_host_bound_sessions(store, c, t);
    for (uint32_t i = s->timers_n; i-- > 0;) {
        struct ulid id = s->timers[i].id;

        if (s->timers[i].at_us > t->now_us)
            at_us = kith_time_min(at_us, s->timers[i].at_us);
        else
            end_own_session(store, c, t, &id, /* expired= */ true);
    }
    return at_us;
}

/* ---- requests ---- */

void sessions_reply(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded, const struct ulid *id,
                    const struct session_row *row)
{
    /* `keys_seq` is the number of the keyfeed update that makes the change visible over HTTP. */
    struct session_response response = {.id = *id,
                                        .node = c->self,
                                        .session = *row,
                                        .keys_seq =
                                            forwarded ? 0 : keyfeed_reserve_sequence(store)};
    struct buf payload = {0}, out = {0};

    session_response_encode(&payload, &response);
    forwarded_encode(
        &out, &(struct forwarded){.kind = WIRE_SESSION_RESPONSE, .payload = buf_bytes(&payload)});
    turn_reply(t, in, forwarded ? WIRE_FORWARDED : WIRE_SESSION_RESPONSE,
               forwarded ? buf_bytes(&out) : buf_bytes(&payload), state_unstored_token(t->state));
    buf_deinit(&payload);
    buf_deinit(&out);
}

static const char *validate_open(const struct key_store *store, const struct context *c,
                                 const struct turn *t, const struct session_row *row)
{
    if (c->leaving || c->halting)
        return "this host is leaving the cluster: use another host";
    if (ulid_is_zero(&t->post->cluster))
        return "this host has not joined a cluster yet";
    if (row->ttl_ms && (row->ttl_ms < SESSION_TTL_MIN_MS || row->ttl_ms > SESSION_TTL_MAX_MS))
        return "a TTL is 1s to 24h";
    if (row->delay_ms > SESSION_DELAY_MAX_MS)
        return "a LockDelay is 60s at most";
    if (store->sessions.timers_n >= SESSIONS_MAX)
        return "this host has reached its limit of sessions";
    return NULL;
}

static void reply_opened(struct key_store *store, struct context *c, struct turn *t,
                         const struct incoming *in, const struct ulid *id,
                         const struct session_row *row)
{
    struct buf key = key_of(&c->self, id);

    session_index_on_row(&store->sessions.index,
                         state_get(t->state, TABLE_ID_SESSION, buf_bytes(&key)));
    renewals_mark_validated(store, c, id);
    sessions_reply(store, c, t, in, /* forwarded= */ false, id, row);
    buf_deinit(&key);
}

void sessions_open(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in)
{
    struct arena mem = {0};
    struct open_session request;
    struct wire_error err;

    if (open_session_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        arena_deinit(&mem);
        return;
    }
    const char *why = validate_open(store, c, t, &request.session);
    struct ulid id = turn_ulid(t);

    request.session.opened = hlc_from_wall(t->wall_us);
    request.session.takeovers = 0;
    request.session.previous_node = (struct ulid){0};
    request.session.ended = request.session.expired = false;
    if (why)
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s", why);
    else if (sessions_write(store, c, t, &id, &request.session) != 0)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        reply_opened(store, c, t, in, &id, &request.session);
    arena_deinit(&mem);
}

static void fail_request(struct turn *t, const struct incoming *in, bool forwarded,
                         enum fail_code code, const char *text)
{
    proposer_reply_error(t, in->route, in->envelope->correlation, forwarded, code, text);
}

/* Returns true with the session's row if this host is responsible for it. Otherwise forwards or refuses the request. */
static bool find_or_forward(struct key_store *store, struct context *c, struct turn *t,
                            const struct incoming *in, bool forwarded, const struct ulid *id,
                            struct session_row *ret, struct arena *mem)
{
    struct ulid node;

    if (!sessions_read(store, c, t, id, &node, ret, mem) || !session_is_alive(c, &node, ret)) {
        fail_request(t, in, forwarded, FAIL_CODE_NOT_FOUND,
                     "there is no such session: it has ended");
    } else if (ulid_equal(&node, &c->self)) {
        return true;
    } else if (!node_is_alive(&c->catalog, &node)) {
        return orphan_sessions_take_over(store, c, t, in, forwarded, id, ret);
    } else if (forwarded) {
        fail_request(t, in, forwarded, FAIL_CODE_NOT_READY,
                     "another host owns the session now: try again");
    } else {
        kv_forward_send(store, c, t, in, &node, (enum wire_kind)in->envelope->kind, in->payload);
    }
    return false;
}

void sessions_renew(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded)
{
    struct arena mem = {0};
    struct renew_session request;
    struct session_row row;
    struct wire_error err;

    if (renew_session_decode(&request, in->payload, &mem, &err)) {
        fail_request(t, in, forwarded, FAIL_CODE_BAD_REQUEST,
                     arena_printf(&mem, "%s: %s", err.field, err.why));
    } else if (!find_or_forward(store, c, t, in, forwarded, &request.id, &row, &mem)) {
        ; /* already forwarded or refused */
    } else if (kv_is_minority_side(c)) {
        fail_request(
            t, in, forwarded, FAIL_CODE_NO_MAJORITY,
            "this host is on the minority side of a partition: the other side may have ended the session");
    } else {
        restart_ttl(store, c, t, &request.id, row.ttl_ms);
        if (renewals_need_quorum(c))
            renewals_begin(store, c, t, in, forwarded, &request.id);
        else
            sessions_reply(store, c, t, in, forwarded, &request.id, &row);
    }
    arena_deinit(&mem);
}

void sessions_end(struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, bool forwarded)
{
    struct arena mem = {0};
    struct end_session request;
    struct session_row row;
    struct wire_error err;

    if (end_session_decode(&request, in->payload, &mem, &err)) {
        fail_request(t, in, forwarded, FAIL_CODE_BAD_REQUEST,
                     arena_printf(&mem, "%s: %s", err.field, err.why));
    } else if (find_or_forward(store, c, t, in, forwarded, &request.id, &row, &mem)) {
        end_own_session(store, c, t, &request.id, /* expired= */ false);
        sessions_reply(store, c, t, in, forwarded, &request.id, &row);
    }
    arena_deinit(&mem);
}
