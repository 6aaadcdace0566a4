#include "core/control/kv/orphans.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/kv/forwarding.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/paxos/proposer_decide.h"
#include "core/control/placement/place.h"

#include <string.h>

static bool has_majority(const struct context *c)
{
    return quorum_lives(quorum_of(&c->catalog));
}

bool orphans_others_may_decide(const struct context *c)
{
    struct quorum q = quorum_of(&c->catalog);

    return q.known - q.alive > q.known / 2;
}

static bool all_know_of_it(const struct context *c)
{
    return members_feature(c->catalog.members) >= SESSIONS_MOVE_FROM;
}

/* ---- client requests ---- */

static void refuse(struct turn *t, const struct incoming *in, bool forwarded, enum fail_code code,
                   const char *text)
{
    proposer_fail_one(t, in->route, in->envelope->correlation, forwarded, code, text);
}

bool orphans_take(struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, bool forwarded, const struct ulid *id,
                  struct session_row *row)
{
    struct ulid who;

    if (!all_know_of_it(c)) {
        refuse(
            t, in, forwarded, FAIL_CODE_NOT_READY,
            "the session's host is down, and a host with an earlier version could not take it over: try again when it is back");
    } else if (!has_majority(c)) {
        refuse(
            t, in, forwarded, FAIL_CODE_NO_MAJORITY,
            "the session's host is down, and too few hosts are left to decide about it: try again");
    } else if (!place_coordinator(&c->catalog, id, &who) || ulid_equal(&who, &c->self)) {
        row->moves++;
        if (ulid_is_zero(&row->taken_from) && renewals_are_confirmed(c))
            memcpy(row->taken_from.b, sessions_find(store, c, t, id)->key.data,
                   sizeof(row->taken_from.b));
        if (sessions_write(store, c, t, id, row) == 0)
            return true;
        refuse(t, in, forwarded, FAIL_CODE_NOT_READY,
               "this host cannot store the change now: try again");
    } else if (forwarded) {
        refuse(t, in, forwarded, FAIL_CODE_NOT_READY,
               "membership is changing, and another host coordinates this now: try again");
    } else {
        forwarding_send(store, c, t, in, &who, (enum wire_kind)in->envelope->kind, in->payload);
    }
    return false;
}

/* ---- expiry ---- */

/* When this host must end the session, or KITH_NEVER. */
static kith_time end_of(const struct context *c, const struct turn *t,
                        const struct session_place *p)
{
    if (p->ended || node_lives(&c->catalog, &p->node) || !place_coordinates(&c->catalog, &p->id))
        return KITH_NEVER;
    if (!p->unwatched && !node_restarts(&c->catalog, &p->node))
        return t->now_us;
    if (!p->ttl_ms)
        return KITH_NEVER;
    return kith_time_min(p->end_us, t->now_us + p->ttl_ms * KITH_MS);
}

/* Whether this host's row can be deleted: another host's row wins, or the session has ended and has no other row. */
static bool is_done(const struct session_group *g, kith_time now_us)
{
    /* The voters' confirmations of a recent renewal are attached to the row (renewals.h). It is removed when its TTL
     * expires. */
    if (!g->own->ended && g->counts->expired && g->own->confirmed_us &&
        now_us < g->own->confirmed_us + g->own->ttl_ms * KITH_MS)
        return false;
    /* The voters need the replaced row until they have confirmed the takeover. */
    if (!g->counts->ended && !ulid_is_zero(&g->counts->taken_from))
        return false;
    return g->own != g->counts || (g->own->ended && g->n == 1);
}

static void look(struct key_store *store, struct context *c, struct turn *t)
{
    bool decides = all_know_of_it(c) && has_majority(c);
    struct session_place *p = TREE_FIRST(session_places, &store->sessions.places);

    while (p) {
        struct session_group g = session_places_group(p, &c->self);

        for (; p != g.next; p = TREE_NEXT(session_places, /* tree= */ NULL, p))
            p->end_us = decides && p == g.counts ? end_of(c, t, p) : KITH_NEVER;
        if (!g.own)
            continue;
        if (g.own == g.counts && session_takeover_is_void(&g))
            g.own->end_us = t->now_us;
        else if (is_done(&g, t->now_us))
            sessions_drop(store, c, t, &g.own->id);
    }
}

static void end(struct key_store *store, struct context *c, struct turn *t, const struct ulid *id)
{
    struct arena mem = {0};
    struct session_row row;
    struct ulid node;

    if (sessions_read(store, c, t, id, &node, &row, &mem)) {
        row.moves++;
        row.expired = session_lives(c, &node, &row);
        row.ended = true;
        (void)sessions_write(store, c, t, id, &row);
    }
    arena_deinit(&mem);
}

kith_time orphans_settle(struct key_store *store, struct context *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;
    struct session_place *p;

    if (store->sessions.look) {
        store->sessions.look = false;
        look(store, c, t);
    } else if (t->now_us < store->sessions.orphans_us) {
        return store->sessions.orphans_us;
    }
    TREE_FOREACH (p, session_places, &store->sessions.places) {
        if (p->end_us <= t->now_us) {
            p->end_us = KITH_NEVER;
            end(store, c, t, &p->id);
        }
        at_us = kith_time_min(at_us, p->end_us);
    }
    store->sessions.orphans_us = at_us;
    return at_us;
}
