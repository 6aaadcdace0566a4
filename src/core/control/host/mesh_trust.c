#include "core/control/host/mesh_trust.h"

#include "core/control/catalog/mesh_ca_rows.h"

#include <stdlib.h>
#include <string.h>

void mesh_trust_deinit(struct mesh_trust *m)
{
    keys_wipe(&m->identity, sizeof(m->identity));
    keys_wipe(&m->authority, sizeof(m->authority));
    arena_deinit(&m->mem);
}

void mesh_trust_start(struct mesh_trust *m, const struct event_start *start)
{
    m->has_keys = !start->insecure;
    m->identity.public_key = start->sign_public;
    memcpy(m->identity.secret, start->sign_secret, sizeof(m->identity.secret));
}

bool mesh_trust_on_row(struct mesh_trust *m, const struct row *row)
{
    if (row->table == TABLE_ID_MESH_CA || row->table == TABLE_ID_ADMISSION ||
        row->table == TABLE_ID_MEMBER || row->table == TABLE_ID_VERDICT)
        m->cas_changed = true;
    return m->cas_sent && row->table == TABLE_ID_MESH_CA;
}

/* ---- this host's CA ---- */

static void derive_own_ca(struct mesh_trust *m, const struct context *c, const struct turn *t)
{
    struct key32 seed;

    /* The secret key begins with its seed (keys.h). */
    memcpy(seed.b, m->identity.secret, sizeof(seed.b));
    mesh_authority_derive(&m->authority, &c->self, &seed);
    mesh_authority_make_row(&m->own_row, &m->authority, &t->post->cluster, &m->identity, &m->mem);
    keys_wipe(&seed, sizeof(seed));
    m->has_authority = true;
}

static void put_own_row(struct context *c, struct turn *t, const struct mesh_ca_row *row)
{
    struct buf value = {0};

    mesh_ca_row_encode(&value, row);
    (void)context_put(c, t, TABLE_ID_MESH_CA, ulid_bytes(&c->self), buf_bytes(&value),
                      /* major= */ 0);
    buf_deinit(&value);
}

static void publish_own_ca(struct mesh_trust *m, struct context *c, struct turn *t, bool shut)
{
    m->own_row.outbound_only = shut;
    m->own_row.stale_reload = c->mesh_stale_reload;
    put_own_row(c, t, &m->own_row);
}

/* Edits the stored row, which may be that of a daemon that crashed during a reload. */
static void publish_stale_reload(struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct mesh_ca_row row = mesh_ca_row_of(t->state, &c->self, &mem);

    if (row.signature.len && row.stale_reload != c->mesh_stale_reload) {
        row.stale_reload = c->mesh_stale_reload;
        put_own_row(c, t, &row);
    }
    arena_deinit(&mem);
}

/* ---- the CAs of other hosts ---- */

static bool is_member(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    return m && m->row && !m->forgotten && m->state != MEMBER_STATE_LEFT;
}

static int compare_peers(const void *a, const void *b)
{
    const struct mesh_peer *x = a, *y = b;
    int r = ulid_compare(&x->node, &y->node);

    return r ? r : key32_compare(&x->identity, &y->identity);
}

/* Returns the members with the keys that they were admitted with, sorted by node. */
static struct mesh_peer *list_admitted(const struct context *c, const struct turn *t,
                                       uint32_t *ret_n, struct arena *mem)
{
    struct row row = {0};
    uint32_t n = 0, capacity = 0;

    while (state_walk(t->state, TABLE_ID_ADMISSION, &row))
        capacity++;
    struct mesh_peer *all = arena_array(mem, capacity, sizeof(*all));

    for (row = (struct row){0}; state_walk(t->state, TABLE_ID_ADMISSION, &row);) {
        struct admission_row ad;
        struct wire_error err;

        if (admission_row_decode(&ad, row.value, mem, &err) == 0 &&
            ad.kind == PRINCIPAL_KIND_NODE && !ad.revoked && is_member(c, &ad.id))
            all[n++] = (struct mesh_peer){.node = ad.id, .identity = ad.key};
    }
    if (n > 1)
        qsort(all, n, sizeof(*all), compare_peers);
    *ret_n = n;
    return all;
}

/* If a node has two keys, the genuine one is unknown, so neither is trusted. */
static bool has_unique_key(const struct mesh_peer *all, uint32_t n, uint32_t k)
{
    return (k == 0 || !ulid_equal(&all[k - 1].node, &all[k].node)) &&
           (k + 1 == n || !ulid_equal(&all[k + 1].node, &all[k].node));
}

static void emit_trusted_cas(const struct mesh_trust *m, const struct context *c, struct turn *t,
                             bool is_new)
{
    struct effect effect = {.kind = EFFECT_MESH_TRUST};
    struct arena mem = {0};
    uint32_t n, kept = 0;
    struct mesh_peer *all = list_admitted(c, t, &n, &mem),
                     *peers = arena_array(&mem, n, sizeof(*peers));

    for (uint32_t k = 0; k < n; k++) {
        const struct row *row = state_get(t->state, TABLE_ID_MESH_CA, ulid_bytes(&all[k].node));
        struct wire_error err;

        if (!has_unique_key(all, n, k))
            continue;
        peers[kept] = all[k];
        if (ulid_equal(&all[k].node, &c->self))
            peers[kept++].ca = m->own_row;
        else if (row && mesh_ca_row_decode(&peers[kept].ca, row->value, &mem, &err) == 0)
            kept++;
    }
    effect.mesh_trust = (struct effect_mesh_trust){
        .cluster = t->post->cluster,
        .self = c->self,
        .secret = m->authority.seed,
        .bind = bytes_str(c->host.bind),
        .local_addr = hostaddr_local(&c->host),
        .peers = peers,
        .peers_n = kept,
        .start_delay_ms = is_new && kept > 1 ? MESH_TRUST_NOTICE_MS : 0,
    };
    effects_add(t->out, &effect);
    arena_deinit(&mem);
}

void mesh_trust_sync(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                     enum mesh_trust_status status)
{
    publish_stale_reload(c, t);
    if (!m->has_keys || !used || members_feature_level(c->catalog.members) < FEATURE_MESH) {
        m->cas_sent = false;
        return;
    }
    if (!m->has_authority)
        derive_own_ca(m, c, t);
    bool is_new = !state_get(t->state, TABLE_ID_MESH_CA, ulid_bytes(&c->self));

    if (status == MESH_TRUST_WORKS)
        publish_own_ca(m, c, t, /* shut= */ false);
    else if (status == MESH_TRUST_NO_INBOUND || is_new || m->failures >= MESH_TRUST_FAILURES_MAX)
        publish_own_ca(m, c, t, /* shut= */ true);
    if (m->cas_sent && !m->cas_changed)
        return;
    emit_trusted_cas(m, c, t, is_new && !m->cas_sent);
    m->cas_changed = false;
    m->cas_sent = true;
}

void mesh_trust_tick(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                     enum mesh_trust_status status)
{
    m->failures = used && status == MESH_TRUST_FAILS ? m->failures + 1 : 0;
    mesh_trust_sync(m, c, t, used, status);
}

bool mesh_trust_has_stale_reload(const struct context *c)
{
    const struct members *all = c->catalog.members;
    struct arena mem = {0};
    bool found = c->mesh_stale_reload;

    for (const struct member *m = members_first(all); m && !found; m = members_next(all, m))
        found = m->state == MEMBER_STATE_ALIVE &&
                mesh_ca_row_of(c->catalog.state, &m->id, &mem).stale_reload;
    arena_deinit(&mem);
    return found;
}
