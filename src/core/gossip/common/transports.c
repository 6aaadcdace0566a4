#include "core/gossip/common/transports.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

/* Failover state for a member that has several transports. The index of the transport in use is the field `path` of
 * struct member. */
struct path {
    struct ulid id;
    kith_time unanswered_since_us; /* 0 if no probe is outstanding */
    /* when the other transports were last probed in this outage, or 0 */
    kith_time others_probed_us;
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
    struct transports *tr = mem_alloc(sizeof(*tr));
    tr->members = members;
    return tr;
}

static void remove_path(struct transports *tr, struct path *path)
{
    tr->changed_n -= path->changed;
    TREE_REMOVE(path_tree, &tr->paths, path);
    mem_free(path);
}

void transports_free(struct transports *tr)
{
    struct path *path, *next;
    TREE_FOREACH_SAFE(path, path_tree, &tr->paths, next)
    remove_path(tr, path);
    mem_free(tr);
}

static struct path *find_path(struct transports *tr, const struct ulid *id)
{
    struct path key = {.id = *id};
    return TREE_FIND(path_tree, &tr->paths, &key);
}

static struct path *get_or_add_path(struct transports *tr, const struct ulid *id)
{
    struct path *path = find_path(tr, id);
    if (!path) {
        path = mem_alloc(sizeof(*path));
        *path = (struct path){
            .id = *id, .failback_at_us = KITH_NEVER, .backoff_us = TRANSPORTS_BACKOFF};
        TREE_INSERT(path_tree, &tr->paths, path);
    }
    return path;
}

/* ---- probing ---- */

static void probe_transport(struct turn *t, struct path *path, const struct member *m,
                            uint32_t transport)
{
    struct probe p = {
        .nonce = rng_u64(t->rng),
        .target = m->id,
        .incarnation = m->incarnation,
        .sent_us = t->now_us,
    };
    path->nonces[path->nonces_n++ % TRANSPORTS_NONCES] = p.nonce;
    struct buf payload = {0};
    probe_encode(&payload, &p);
    post_send(t->post, t->out, member_uri_of_path(m, ADDR_ROLE_PROBE, transport), WIRE_PROBE,
              buf_bytes(&payload), /* correlation= */ 0);
    buf_deinit(&payload);
}

/* Probes the first `count` transports, except the current one. */
static void probe_alternatives(struct turn *t, struct path *path, const struct member *m,
                               uint32_t count)
{
    for (uint32_t transport = 0; transport < count; transport++) {
        if (transport != m->path)
            probe_transport(t, path, m, transport);
    }
}

void transports_on_probe_sent(struct transports *tr, const struct turn *t, const struct ulid *id)
{
    const struct member *m = members_get(tr->members, id);
    uint32_t count = m ? member_path_count(m) : 0;
    if (count < 2)
        return;
    if (m->state != MEMBER_STATE_ALIVE) { /* rotate the transport for the next attempt */
        members_use_path(tr->members, id, (m->path + 1) % count);
        return;
    }
    struct path *path = get_or_add_path(tr, id);
    if (path->unanswered_since_us == 0)
        path->unanswered_since_us = t->now_us;
    /* A dead member came back on a fallback transport. */
    if (m->path > 0 && path->failback_at_us == KITH_NEVER)
        path->failback_at_us = t->now_us + path->backoff_us;
}

void transports_on_link(struct transports *tr, struct turn *t, const struct event_link *link)
{
    const struct member *m = link->up ? NULL : members_first(tr->members);
    for (; m; m = members_next(tr->members, m)) {
        uint32_t count = member_path_count(m);
        if (count < 2 || m->state != MEMBER_STATE_ALIVE ||
            (!bytes_equal(member_uri(m, ADDR_ROLE_PROBE), link->uri) &&
             !bytes_equal(member_uri(m, ADDR_ROLE_BULK), link->uri) &&
             !bytes_equal(member_uri(m, ADDR_ROLE_PUB), link->uri)))
            continue;
        struct path *path = get_or_add_path(tr, &m->id);
        if (path->others_probed_us != 0)
            continue; /* already probing the other transports */
        path->others_probed_us = t->now_us;
        if (path->unanswered_since_us == 0)
            path->unanswered_since_us = t->now_us;
        probe_transport(t, path, m, m->path);
        probe_alternatives(t, path, m, count);
    }
}

/* ---- acks ---- */

static bool is_own_nonce(const struct path *path, uint64_t nonce)
{
    for (uint32_t i = 0; i < path->nonces_n && i < TRANSPORTS_NONCES; i++) {
        if (path->nonces[i] == nonce)
            return true;
    }
    return false;
}

static void switch_transport(struct transports *tr, struct turn *t, struct path *path,
                             const struct member *m, uint32_t transport)
{
    if (transport > m->path) { /* failover: double or reset the backoff */
        bool flapping =
            path->failover_us != 0 && t->now_us - path->failover_us < TRANSPORTS_BACKOFF_RESET;
        path->backoff_us = flapping ? kith_time_min(2 * path->backoff_us, TRANSPORTS_BACKOFF_MAX)
                                    : TRANSPORTS_BACKOFF;
        path->failover_us = t->now_us;
    }
    path->failback_at_us = transport == 0 ? KITH_NEVER : t->now_us + path->backoff_us;
    effect_log(t->out, LOG_INFO_, BYTES_FMT " is now reached over " BYTES_FMT,
               BYTES_ARG(m->row->name),
               BYTES_ARG(member_uri_of_path(m, ADDR_ROLE_PROBE, transport)));
    members_use_path(tr->members, &m->id, transport);
    tr->changed_n += !path->changed;
    path->changed = true;
}

bool transports_on_ack(struct transports *tr, struct turn *t, const struct incoming *in,
                       const struct probe_ack *ack)
{
    struct path *path = find_path(tr, &in->who.id);
    const struct member *m = path ? members_get(tr->members, &in->who.id) : NULL;
    uint32_t count = m ? member_path_count(m) : 0, transport = 0;
    while (transport < count &&
           !bytes_equal(member_uri_of_path(m, ADDR_ROLE_PROBE, transport), in->from))
        transport++;
    if (transport == count)
        return false;
    bool current_failed = path->others_probed_us != 0;
    if (transport > m->path && !current_failed)
        return is_own_nonce(path, ack->nonce); /* the current transport was only slow */
    if (transport != m->path)
        switch_transport(tr, t, path, m, transport);
    path->unanswered_since_us = path->others_probed_us = 0;
    return is_own_nonce(path, ack->nonce);
}

bool transports_pop_changed(struct transports *tr, struct ulid *ret)
{
    struct path *path;
    if (tr->changed_n == 0)
        return false;
    TREE_FOREACH (path, path_tree, &tr->paths) {
        if (!path->changed)
            continue;
        path->changed = false;
        tr->changed_n--;
        *ret = path->id;
        return true;
    }
    return false;
}

/* ---- time ---- */

static kith_time probe_timeout(bool wan)
{
    return wan ? TRANSPORTS_TIMEOUT_WAN : TRANSPORTS_TIMEOUT_LAN;
}

static kith_time path_deadline(const struct path *path, bool wan)
{
    kith_time at_us = path->failback_at_us;
    if (path->unanswered_since_us != 0 && path->others_probed_us == 0)
        at_us = kith_time_min(at_us, path->unanswered_since_us + probe_timeout(wan));
    else if (path->unanswered_since_us != 0)
        at_us = kith_time_min(at_us, path->others_probed_us + KITH_SEC);
    return at_us;
}

static void on_path_deadline(struct transports *tr, struct turn *t, struct path *path)
{
    const struct member *m = members_get(tr->members, &path->id);
    uint32_t count = m ? member_path_count(m) : 0;
    if (count < 2 || m->state != MEMBER_STATE_ALIVE) {
        remove_path(tr, path);
        return;
    }
    bool failback_due = path->failback_at_us <= t->now_us;
    if (failback_due)
        path->failback_at_us = t->now_us + path->backoff_us;
    if (failback_due && path->unanswered_since_us == 0) {
        probe_alternatives(t, path, m, m->path);
        return;
    }
    path->others_probed_us = t->now_us;
    probe_alternatives(t, path, m, count);
}

void transports_on_time(struct transports *tr, struct turn *t, bool wan)
{
    struct path *path, *next;
    TREE_FOREACH_SAFE(path, path_tree, &tr->paths, next)
    {
        if (path_deadline(path, wan) <= t->now_us)
            on_path_deadline(tr, t, path);
    }
}

kith_time transports_deadline(const struct transports *tr, bool wan)
{
    kith_time at_us = KITH_NEVER;
    struct path_tree tree = tr->paths;
    struct path *path;
    TREE_FOREACH (path, path_tree, &tree)
        at_us = kith_time_min(at_us, path_deadline(path, wan));
    return at_us;
}
