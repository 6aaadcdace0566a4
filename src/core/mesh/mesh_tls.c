#include "core/mesh/mesh_tls.h"

#include "lib/base/mem.h"

static void remove_node(struct mesh_tls *t, struct mesh_node *n)
{
    TREE_REMOVE(mesh_nodes, &t->nodes, n);
    buf_deinit(&n->certificate);
    mem_free(n);
}

void mesh_tls_deinit(struct mesh_tls *t)
{
    struct mesh_node *n, *next;

    TREE_FOREACH_SAFE(n, mesh_nodes, &t->nodes, next)
    remove_node(t, n);
    buf_deinit(&t->bind);
    buf_deinit(&t->local_addr);
    mem_free(t->departed);
    keys_wipe(&t->authority, sizeof(t->authority));
}

struct mesh_node *mesh_tls_find_node(const struct mesh_tls *t, const struct ulid *id)
{
    struct mesh_node key = {.id = *id};

    return TREE_FIND(mesh_nodes, (struct mesh_nodes *)(uintptr_t)&t->nodes, &key);
}

/* Returns true if a known host has a new, valid key. A new host increments *ret_new instead. */
static bool update_node(struct mesh_tls *t, const struct mesh_peer *p, const struct ulid *cluster,
                        uint32_t *ret_new)
{
    struct mesh_node *n = mesh_tls_find_node(t, &p->node);

    if (n && keys_equal(&n->identity, &p->identity) && keys_equal(&n->key, &p->ca.key)) {
        n->seen = true;
        /* Needs a reload only if the host has servers: see mesh_apply_trust(). */
        n->inbound_closed = p->ca.outbound_only;
        return false;
    }
    if (!mesh_authority_check(&p->ca, &p->node, cluster, &p->identity))
        return false; /* an existing entry stays unseen, and is removed */
    bool known = n != NULL;

    if (n)
        remove_node(t, n);
    n = mem_alloc(sizeof(*n));
    *n = (struct mesh_node){.id = p->node,
                            .identity = p->identity,
                            .key = p->ca.key,
                            .seen = true,
                            .inbound_closed = p->ca.outbound_only};
    mesh_authority_write_cert(&n->certificate, &p->ca, &p->node);
    TREE_INSERT(mesh_nodes, &t->nodes, n);
    *ret_new += !known;
    return known;
}

static bool replace_text(struct buf *ret, struct bytes text)
{
    if (bytes_equal(buf_bytes(ret), text))
        return false;
    buf_reset(ret);
    buf_append(ret, text.data, text.len);
    return true;
}

bool mesh_tls_update(struct mesh_tls *t, const struct effect_mesh_trust *e)
{
    struct mesh_node *n, *next;
    bool changed = false, was_on = t->on;
    uint32_t added = 0;
    size_t bytes = 0;

    mesh_authority_init(&t->authority, &e->self, &e->secret);
    changed = replace_text(&t->bind, e->bind) || changed;
    changed = replace_text(&t->local_addr, e->local_addr) || changed;
    TREE_FOREACH (n, mesh_nodes, &t->nodes)
        n->seen = false;
    for (uint32_t i = 0; i < e->peers_n; i++)
        changed = update_node(t, &e->peers[i], &e->cluster, &added) || changed;
    TREE_FOREACH_SAFE(n, mesh_nodes, &t->nodes, next)
    {
        if (!n->seen) {
            remove_node(t, n);
            changed = true;
        }
    }
    TREE_FOREACH (n, mesh_nodes, &t->nodes)
        bytes += n->certificate.len;
    t->on = !TREE_EMPTY(&t->nodes); /* HAProxy rejects an empty CA file */
    t->cas_pending = t->cas_pending || added;
    if (t->cas_pending && bytes > MESH_TLS_COMMAND_MAX) {
        t->cas_pending = false;
        t->cas_need_reload = true;
    }
    return changed || t->on != was_on;
}
