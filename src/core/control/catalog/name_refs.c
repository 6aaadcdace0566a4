#include "core/control/catalog/name_refs.h"

#include "core/control/catalog/service_names.h"
#include "lib/base/mem.h"
#include "lib/graph/graph_query.h"

/* Adds a name unless it is a duplicate. Returns the new count. */
static uint16_t add_name_ref(struct name_ref *list, uint16_t count, struct service *s,
                             struct bytes name)
{
    for (uint32_t k = 0; k < count; k++) {
        if (bytes_equal(list[k].name, name))
            return count;
    }
    list[count] = (struct name_ref){.name = name, .service = s};
    return count + 1;
}

static_assert(SERVICE_SPEC_DEPENDS_ON_MAX_ITEMS <= UINT8_MAX, "migration_refs_n has one byte");

static struct name_ref *migration_refs_of(const struct service *s)
{
    return &s->name_refs[s->name_refs_n + s->affinity_refs_n];
}

void name_refs_build(struct service *s, const struct service_spec *spec)
{
    uint32_t needs_n = spec ? spec->needs_n : 0, rules_n = spec ? spec->affinity_n : 0;
    uint32_t depends_n = spec ? spec->depends_on_n : 0;

    mem_free(s->name_refs);
    s->name_refs = mem_alloc((1 + (size_t)needs_n + rules_n + depends_n) * sizeof(*s->name_refs));
    s->name_refs_n = add_name_ref(s->name_refs, 0, s, s->row.name);
    for (uint32_t k = 0; k < needs_n; k++)
        s->name_refs_n = add_name_ref(s->name_refs, s->name_refs_n, s, spec->needs[k]);
    for (uint32_t k = 0; k < rules_n; k++)
        s->affinity_refs_n = add_name_ref(&s->name_refs[s->name_refs_n], s->affinity_refs_n, s,
                                          spec->affinity[k].service);
    for (uint32_t k = 0; k < depends_n; k++) {
        if (spec->depends_on[k].condition == START_CONDITION_COMPLETED)
            s->migration_refs_n = (uint8_t)add_name_ref(migration_refs_of(s), s->migration_refs_n,
                                                        s, spec->depends_on[k].service);
    }
}

void name_refs_index(struct catalog *c, struct service *s)
{
    for (uint32_t k = 0; k < s->name_refs_n; k++)
        TREE_INSERT(name_ref_tree, &c->name_refs, &s->name_refs[k]);
    for (uint32_t k = 0; k < s->affinity_refs_n; k++)
        TREE_INSERT(name_ref_tree, &c->affinity_refs, &s->name_refs[s->name_refs_n + k]);
    for (uint32_t k = 0; k < s->migration_refs_n; k++)
        TREE_INSERT(name_ref_tree, &c->migration_refs, &migration_refs_of(s)[k]);
}

void name_refs_clear(struct catalog *c, struct service *s)
{
    for (uint32_t k = 0; k < s->name_refs_n; k++)
        TREE_REMOVE(name_ref_tree, &c->name_refs, &s->name_refs[k]);
    for (uint32_t k = 0; k < s->affinity_refs_n; k++)
        TREE_REMOVE(name_ref_tree, &c->affinity_refs, &s->name_refs[s->name_refs_n + k]);
    for (uint32_t k = 0; k < s->migration_refs_n; k++)
        TREE_REMOVE(name_ref_tree, &c->migration_refs, &migration_refs_of(s)[k]);
    s->name_refs_n = s->affinity_refs_n = s->migration_refs_n = 0;
}

/* A graph node stays while an edge leads to it, because a service's rows may arrive after its name, in any order. */
static void drop_node_if_unused(struct catalog *c, const struct ulid *id, struct arena *mem)
{
    const struct service *s = catalog_get(c, id);

    if ((!s || !s->has_row) && !graph_dependants(c->graph, id, mem).count)
        graph_remove_node(c->graph, id);
}

void name_refs_update_edges(struct catalog *c, const struct service *s)
{
    bool has_edges = s->has_row && service_has_spec(s) && !service_is_alias(c, s);
    struct ulid to[SERVICE_SPEC_NEEDS_MAX_ITEMS];
    struct arena mem = {0};
    struct row spec = {0};
    size_t count = 0;

    for (uint32_t k = 1; has_edges && k < s->name_refs_n; k++) { /* index 0 is its own name */
        if (service_names_find(&c->names, s->name_refs[k].name, &to[count]) &&
            !ulid_equal(&to[count], &s->id))
            count++;
    }
    if (count == 0 && !graph_has_node(c->graph, &s->id))
        return; /* most services have no edges, and need no node then */
    struct graph_ids before = graph_dependencies(c->graph, &s->id, &mem);

    if (has_edges)
        content_read(s->contents[1], &spec);
    (void)graph_set_edges(c->graph, &s->id, to, count,
                          (struct graph_rank){.major = spec.version.major,
                                              .minor = spec.version.minor,
                                              .id = s->row.spec});
    for (size_t k = 0; k < before.count; k++)
        drop_node_if_unused(c, &before.ids[k], &mem);
    drop_node_if_unused(c, &s->id, &mem);
    arena_deinit(&mem);
}

static const struct name_ref *find_first_ref(const struct name_ref_tree *tree, struct bytes name)
{
    struct service before_all = {0}; /* the zero id sorts first */
    struct name_ref first = {.name = name, .service = &before_all};
    const struct name_ref *m =
        TREE_FROM(name_ref_tree, (struct name_ref_tree *)(uintptr_t)tree, &first);

    return m && bytes_equal(m->name, name) ? m : NULL;
}

const struct name_ref *name_refs_first(const struct catalog *c, struct bytes name)
{
    return find_first_ref(&c->name_refs, name);
}

const struct name_ref *name_refs_first_affinity(const struct catalog *c, struct bytes name)
{
    return find_first_ref(&c->affinity_refs, name);
}

const struct name_ref *name_refs_first_any_affinity(const struct catalog *c)
{
    return TREE_FIRST(name_ref_tree, (struct name_ref_tree *)(uintptr_t)&c->affinity_refs);
}

const struct name_ref *name_refs_first_any_migration(const struct catalog *c)
{
    return TREE_FIRST(name_ref_tree, (struct name_ref_tree *)(uintptr_t)&c->migration_refs);
}

const struct name_ref *name_refs_next_any(const struct name_ref *m)
{
    return TREE_NEXT(name_ref_tree, NULL, (struct name_ref *)(uintptr_t)m);
}

const struct name_ref *name_refs_next(const struct name_ref *m)
{
    const struct name_ref *next = name_refs_next_any(m);

    return next && bytes_equal(next->name, m->name) ? next : NULL;
}

bool name_refs_has_dep_edges(const struct catalog *c, const struct service *s)
{
    const struct name_ref *m = name_refs_first(c, s->row.name);

    /* Another service may depend on a renamed service by a previous name. */
    if (s->name_refs_n > 1 || service_names_next(c, &s->id, &(struct bytes){0}))
        return true;
    return m && (m->service != s || name_refs_next(m));
}

bool name_refs_is_migration(const struct catalog *c, const struct service *s)
{
    return s && !s->is_job && find_first_ref(&c->migration_refs, s->row.name);
}
