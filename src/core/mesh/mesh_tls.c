#include "core/mesh/mesh_tls.h"

#include "lib/base/mem.h"

static void drop(struct mesh_tls *t, struct mesh_node *n)
{
    TREE_REMOVE(mesh_nodes, &t->nodes, n);
    buf_deinit(&n->certificate);
    mem_free(n);
}

void mesh_tls_deinit(struct mesh_tls *t)
{
    struct mesh_node *n, *next;

    TREE_FOREACH_SAFE(n, mesh_nodes, &t->nodes, next)
    drop(t, n);
    buf_deinit(&t->bind);
    buf_deinit(&t->here);
    mem_free(t->departed);
    keys_wipe(&t->authority, sizeof(t->authority));
}

struct mesh_node *mesh_tls_node(const struct mesh_tls *t, const struct ulid *id)
{
    struct mesh_node key = {.id = *id};

    return TREE_FIND(mesh_nodes, (struct mesh_nodes *)(uintptr_t)&t->nodes, &key);
}

/* Returns true if a known host has a new, valid key. A new host increments *ret_new instead. */
static bool take(struct mesh_tls *t, const struct mesh_peer *p, const struct ulid *cluster,
                 uint32_t *ret_new)
{
    struct mesh_node *n = mesh_tls_node(t, &p->node);

    if (n && keys_equal(&n->identity, &p->identity) && keys_equal(&n->key, &p->authority.key)) {
        n->seen = true;
        /* Needs a reload only if the host has servers: see mesh_apply_trust(). */
        n->shut = p->authority.shut;
        return false;
    }
    if (!mesh_authority_check(&p->authority, &p->node, cluster, &p->identity))
        return false; /* an existing entry stays unseen, and is removed */
    bool known = n != NULL;

    if (n)
        drop(t, n);
    n = mem_alloc(sizeof(*n));
    *n = (struct mesh_node){.id = p->node,
                            .identity = p->identity,
                            .key = p->authority.key,
                            .seen = true,
                            .shut = p->authority.shut};
    mesh_authority_certificate(&n->certificate, &p->authority, &p->node);
    TREE_INSERT(mesh_nodes, &t->nodes, n);
    *ret_new += !known;
    return known;
}

static bool keep(struct buf *ret, struct bytes text)
{
    if (bytes_equal(buf_bytes(ret), text))
        return false;
    buf_reset(ret);
    buf_append(ret, text.data, text.len);
    return true;
}

bool mesh_tls_take(struct mesh_tls *t, const struct effect_mesh_trust *e)
{
    struct mesh_node *n, *next;
    bool news = false, was_on = t->on;
    uint32_t came = 0;
    size_t bytes = 0;

    mesh_authority_open(&t->authority, &e->self, &e->secret);
    news = keep(&t->bind, e->bind) || news;
    news = keep(&t->here, e->here) || news;
    TREE_FOREACH (n, mesh_nodes, &t->nodes)
        n->seen = false;
    for (uint32_t i = 0; i < e->peers_n; i++)
        news = take(t, &e->peers[i], &e->cluster, &came) || news;
    TREE_FOREACH_SAFE(n, mesh_nodes, &t->nodes, next)
    {
        if (!n->seen) {
            drop(t, n);
            news = true;
        }
    }
    TREE_FOREACH (n, mesh_nodes, &t->nodes)
        bytes += n->certificate.len;
    t->on = !TREE_EMPTY(&t->nodes); /* HAProxy rejects an empty CA file */
    t->more = t->more || came;
    if (t->more && bytes > MESH_TLS_TOLD_BYTES) {
        t->more = false;
        t->behind = true;
    }
    return news || t->on != was_on;
}
