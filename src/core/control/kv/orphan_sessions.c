#include "core/control/kv/orphan_sessions.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_forward.h"
#include "core/control/kv/paxos/proposer_batch.h"
#include "core/control/placement/scheduler.h"

#include <string.h>

static bool has_majority(const struct context *c)
{
    return quorum_has_majority(quorum_of(&c->catalog));
}

bool kv_is_minority_side(const struct context *c)
{
    struct quorum q = quorum_of(&c->catalog);

    return q.total - q.alive > q.total / 2;
}

static bool is_takeover_supported(const struct context *c)
{
    return members_feature_level(c->catalog.members) >= SESSIONS_TAKEOVER_LEVEL;
}

/* ---- client requests ---- */

static void fail_request(struct turn *t, const struct incoming *in, bool forwarded,
                         enum fail_code code, const char *text)
{
    proposer_reply_error(t, in->route, in->envelope->correlation, forwarded, code, text);
}

bool orphan_sessions_take_over(struct key_store *store, struct context *c, struct turn *t,
                               const struct incoming *in, bool forwarded, const struct ulid *id,
                               struct session_row *row)
{
    struct ulid coordinator;

    if (!is_takeover_supported(c)) {
        fail_request(
            t, in, forwarded, FAIL_CODE_NOT_READY,
            "the session's host is down, and a host with an earlier version could not take it over: try again when it is back");
    } else if (!has_majority(c)) {
        fail_request(
            t, in, forwarded, FAIL_CODE_NO_MAJORITY,
            "the session's host is down, and too few hosts are left to decide about it: try again");
    } else if (!coordinator_find(&c->catalog, id, &coordinator) ||
               ulid_equal(&coordinator, &c->self)) {
        row->takeovers++;
        if (ulid_is_zero(&row->previous_node) && renewals_need_quorum(c))
            memcpy(row->previous_node.b, sessions_find(store, c, t, id)->key.data,
                   sizeof(row->previous_node.b));
        if (sessions_write(store, c, t, id, row) == 0)
            return true;
        fail_request(t, in, forwarded, FAIL_CODE_NOT_READY,
                     "this host cannot store the change now: try again");
    } else if (forwarded) {
        fail_request(t, in, forwarded, FAIL_CODE_NOT_READY,
                     "membership is changing, and another host coordinates this now: try again");
    } else {
        kv_forward_send(store, c, t, in, &coordinator, (enum wire_kind)in->envelope->kind,
                        in->payload);
    }
    return false;
}

/* ---- expiry ---- */

/* When this host must end the session, or KITH_NEVER. */
static kith_time expiry_time(const struct context *c, const struct turn *t,
                             const struct session_entry *p)
{
    if (p->ended || node_is_alive(&c->catalog, &p->node) ||
        !coordinator_is_self(&c->catalog, &p->id))
        return KITH_NEVER;
    if (!p->unwatched && !node_is_restarting(&c->catalog, &p->node))
        return t->now_us;
    if (!p->ttl_ms)
        return KITH_NEVER;
    return kith_time_min(p->end_us, t->now_us + p->ttl_ms * KITH_MS);
}

/* Whether this host's row can be deleted: another host's row wins, or the session has ended and has no other row. */
static bool is_own_row_obsolete(const struct session_group *g, kith_time now_us)
{
    /* The voters' confirmations of a recent renewal are attached to the row (renewals.h). It is removed when its TTL
     * expires. */
    if (!g->own->ended && g->winner->expired && g->own->confirmed_us &&
        now_us < g->own->confirmed_us + g->own->ttl_ms * KITH_MS)
        return false;
    /* The voters need the replaced row until they have confirmed the takeover. */
    if (!g->winner->ended && !ulid_is_zero(&g->winner->taken_from))
        return false;
    return g->own != g->winner || (g->own->ended && g->n == 1);
}

static void scan_sessions(struct key_store *store, struct context *c, struct turn *t)
{
    bool may_expire = is_takeover_supported(c) && has_majority(c);
    struct session_entry *p = TREE_FIRST(session_entries, &store->sessions.index);

    while (p) {
        struct session_group g = session_index_group(p, &c->self);

        for (; p != g.next; p = TREE_NEXT(session_entries, /* tree= */ NULL, p))
            p->end_us = may_expire && p == g.winner ? expiry_time(c, t, p) : KITH_NEVER;
        if (!g.own)
            continue;
        if (g.own == g.winner && session_takeover_is_void(&g))
            g.own->end_us = t->now_us;
        else if (is_own_row_obsolete(&g, t->now_us))
            sessions_delete_row(store, c, t, &g.own->id);
    }
}

static void end_orphan(struct key_store *store, struct context *c, struct turn *t,
                       const struct ulid *id)
{
    struct arena mem = {0};
    struct session_row row;
    struct ulid node;

    if (sessions_read(store, c, t, id, &node, &row, &mem)) {
        row.takeovers++;
        row.expired = session_is_alive(c, &node, &row);
        row.ended = true;
        (void)sessions_write(store, c, t, id, &row);
    }
    arena_deinit(&mem);
}

kith_time orphan_sessions_reconcile(struct key_store *store, struct context *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;
    struct session_entry *p;

    if (store->sessions.dirty) {
        store->sessions.dirty = false;
        scan_sessions(store, c, t);
    } else if (t->now_us < store->sessions.orphan_deadline_us) {
        return store->sessions.orphan_deadline_us;
    }
    TREE_FOREACH (p, session_entries, &store->sessions.index) {
        if (p->end_us <= t->now_us) {
            p->end_us = KITH_NEVER;
            end_orphan(store, c, t, &p->id);
        }
        at_us = kith_time_min(at_us, p->end_us);
    }
    store->sessions.orphan_deadline_us = at_us;
    return at_us;
}
