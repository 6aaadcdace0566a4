#include "core/gossip/common/transports.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

/* Failover state for a member that has several transports. The index of the transport in use is the field `path` of
 * struct member. */
struct path {
    struct ulid id;
    kith_time unanswered_since_us; /* 0 if no probe is outstanding */
    kith_time tried_us;    /* when the other transports were last probed in this outage, or 0 */
    kith_time failover_us; /* time of the last failover, or 0 */
    /* When to retry the preferred transports; KITH_NEVER if the best is in use. */
    kith_time failback_at_us;
    kith_time backoff_us;
    uint64_t nonces[TRANSPORTS_NONCES];
    uint32_t nonces_n; /* total sent */
    bool changed;
    TREE_ENTRY(path) by_id;
};

static int compare_id(const struct path *a, const struct path *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_DEFINE(path_tree, path, by_id, compare_id)

struct transports {
    struct members *members;
    struct path_tree paths;
    size_t changed_n;
};

struct transports *transports_new(struct members *members)
{
    struct transports *w = mem_alloc(sizeof(*w));
    w->members = members;
    return w;
}

static void remove_path(struct transports *w, struct path *b)
{
    w->changed_n -= b->changed;
    TREE_REMOVE(path_tree, &w->paths, b);
    mem_free(b);
}

void transports_free(struct transports *w)
{
    struct path *b, *next;
    TREE_FOREACH_SAFE(b, path_tree, &w->paths, next)
    remove_path(w, b);
    mem_free(w);
}

static struct path *find_path(struct transports *w, const struct ulid *id)
{
    struct path key = {.id = *id};
    return TREE_FIND(path_tree, &w->paths, &key);
}

static struct path *get_or_add_path(struct transports *w, const struct ulid *id)
{
    struct path *b = find_path(w, id);
    if (!b) {
        b = mem_alloc(sizeof(*b));
        *b = (struct path){
            .id = *id, .failback_at_us = KITH_NEVER, .backoff_us = TRANSPORTS_BACKOFF};
        TREE_INSERT(path_tree, &w->paths, b);
    }
    return b;
}

/* ---- probing ---- */

static void probe_transport(struct turn *t, struct path *b, const struct member *m,
                            uint32_t transport)
{
    struct probe p = {
        .nonce = rng_u64(t->rng),
        .about = m->id,
        .incarnation = m->incarnation,
        .sent_us = t->now_us,
    };
    b->nonces[b->nonces_n++ % TRANSPORTS_NONCES] = p.nonce;
    struct buf payload = {0};
    probe_encode(&payload, &p);
    post_send(t->post, t->out, member_uri_of_path(m, ADDR_ROLE_PROBE, transport), WIRE_PROBE,
              buf_bytes(&payload), /* correlation= */ 0);
    buf_deinit(&payload);
}

/* Probes the first `count` transports, except the current one. */
static void probe_alternatives(struct turn *t, struct path *b, const struct member *m,
                               uint32_t count)
{
    for (uint32_t transport = 0; transport < count; transport++) {
        if (transport != m->path)
            probe_transport(t, b, m, transport);
    }
}

void transports_on_probe_sent(struct transports *w, const struct turn *t, const struct ulid *id)
{
    const struct member *m = members_get(w->members, id);
    uint32_t count = m ? member_path_count(m) : 0;
    if (count < 2)
        return;
    if (m->state != MEMBER_STATE_ALIVE) { /* rotate the transport for the next attempt */
        members_use_path(w->members, id, (m->path + 1) % count);
        return;
    }
    struct path *b = get_or_add_path(w, id);
    if (b->unanswered_since_us == 0)
        b->unanswered_since_us = t->now_us;
    /* A dead member came back on a fallback transport. */
    if (m->path > 0 && b->failback_at_us == KITH_NEVER)
        b->failback_at_us = t->now_us + b->backoff_us;
}

void transports_link(struct transports *w, struct turn *t, const struct event_link *link)
{
    const struct member *m = link->up ? NULL : members_first(w->members);
    for (; m; m = members_next(w->members, m)) {
        uint32_t count = member_path_count(m);
        if (count < 2 || m->state != MEMBER_STATE_ALIVE ||
            (!bytes_equal(member_uri(m, ADDR_ROLE_PROBE), link->uri) &&
             !bytes_equal(member_uri(m, ADDR_ROLE_BULK), link->uri) &&
             !bytes_equal(member_uri(m, ADDR_ROLE_PUB), link->uri)))
            continue;
        struct path *b = get_or_add_path(w, &m->id);
        if (b->tried_us != 0)
            continue; /* already probing the other transports */
        b->tried_us = t->now_us;
        if (b->unanswered_since_us == 0)
            b->unanswered_since_us = t->now_us;
        probe_transport(t, b, m, m->path);
        probe_alternatives(t, b, m, count);
    }
}

/* ---- acks ---- */

static bool is_own_nonce(const struct path *b, uint64_t nonce)
{
    for (uint32_t i = 0; i < b->nonces_n && i < TRANSPORTS_NONCES; i++) {
        if (b->nonces[i] == nonce)
            return true;
    }
    return false;
}

static void switch_transport(struct transports *w, struct turn *t, struct path *b,
                             const struct member *m, uint32_t transport)
{
    if (transport > m->path) { /* failover: double or reset the backoff */
        bool flapping =
            b->failover_us != 0 && t->now_us - b->failover_us < TRANSPORTS_BACKOFF_RESET;
        b->backoff_us = flapping ? kith_time_min(2 * b->backoff_us, TRANSPORTS_BACKOFF_MAX)
                                 : TRANSPORTS_BACKOFF;
        b->failover_us = t->now_us;
    }
    b->failback_at_us = transport == 0 ? KITH_NEVER : t->now_us + b->backoff_us;
    effect_log(t->out, LOG_INFO_, BYTES_FMT " is now reached over " BYTES_FMT,
               BYTES_ARG(m->row->name),
               BYTES_ARG(member_uri_of_path(m, ADDR_ROLE_PROBE, transport)));
    members_use_path(w->members, &m->id, transport);
    w->changed_n += !b->changed;
    b->changed = true;
}

bool transports_on_ack(struct transports *w, struct turn *t, const struct incoming *in,
                       const struct probe_ack *ack)
{
    struct path *b = find_path(w, &in->who.id);
    const struct member *m = b ? members_get(w->members, &in->who.id) : NULL;
    uint32_t count = m ? member_path_count(m) : 0, transport = 0;
    while (transport < count &&
           !bytes_equal(member_uri_of_path(m, ADDR_ROLE_PROBE, transport), in->from))
        transport++;
    if (transport == count)
        return false;
    bool failed = b->tried_us != 0;
    if (transport > m->path && !failed)
        return is_own_nonce(b, ack->nonce); /* the current transport was only slow */
    if (transport != m->path)
        switch_transport(w, t, b, m, transport);
    b->unanswered_since_us = b->tried_us = 0;
    return is_own_nonce(b, ack->nonce);
}

bool transports_pop_changed(struct transports *w, struct ulid *ret)
{
    struct path *b;
    if (w->changed_n == 0)
        return false;
    TREE_FOREACH (b, path_tree, &w->paths) {
        if (!b->changed)
            continue;
        b->changed = false;
        w->changed_n--;
        *ret = b->id;
        return true;
    }
    return false;
}

/* ---- time ---- */

static kith_time probe_timeout(bool wan)
{
    return wan ? TRANSPORTS_TIMEOUT_WAN : TRANSPORTS_TIMEOUT_LAN;
}

static kith_time path_deadline(const struct path *b, bool wan)
{
    kith_time at_us = b->failback_at_us;
    if (b->unanswered_since_us != 0 && b->tried_us == 0)
        at_us = kith_time_min(at_us, b->unanswered_since_us + probe_timeout(wan));
    else if (b->unanswered_since_us != 0)
        at_us = kith_time_min(at_us, b->tried_us + KITH_SEC);
    return at_us;
}

static void on_path_deadline(struct transports *w, struct turn *t, struct path *b)
{
    const struct member *m = members_get(w->members, &b->id);
    uint32_t count = m ? member_path_count(m) : 0;
    if (count < 2 || m->state != MEMBER_STATE_ALIVE) {
        remove_path(w, b);
        return;
    }
    bool failback_due = b->failback_at_us <= t->now_us;
    if (failback_due)
        b->failback_at_us = t->now_us + b->backoff_us;
    if (failback_due && b->unanswered_since_us == 0) {
        probe_alternatives(t, b, m, m->path);
        return;
    }
    b->tried_us = t->now_us;
    probe_alternatives(t, b, m, count);
}

void transports_time(struct transports *w, struct turn *t, bool wan)
{
    struct path *b, *next;
    TREE_FOREACH_SAFE(b, path_tree, &w->paths, next)
    {
        if (path_deadline(b, wan) <= t->now_us)
            on_path_deadline(w, t, b);
    }
}

kith_time transports_deadline(const struct transports *w, bool wan)
{
    kith_time at_us = KITH_NEVER;
    struct path_tree tree = w->paths;
    struct path *b;
    TREE_FOREACH (b, path_tree, &tree)
        at_us = kith_time_min(at_us, path_deadline(b, wan));
    return at_us;
}
