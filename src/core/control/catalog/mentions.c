#include "core/control/catalog/mentions.h"

#include "core/control/catalog/names.h"
#include "lib/base/mem.h"
#include "lib/graph/graph_query.h"

/* Adds a name unless it is a duplicate. Returns the new count. */
static uint16_t mention_add(struct mention *list, uint16_t count, struct service *s,
                            struct bytes name)
{
    for (uint32_t k = 0; k < count; k++) {
        if (bytes_equal(list[k].name, name))
            return count;
    }
    list[count] = (struct mention){.name = name, .service = s};
    return count + 1;
}

void mentions_build(struct service *s, const struct service_spec *spec)
{
    uint32_t needs_n = spec ? spec->needs_n : 0, rules_n = spec ? spec->affinity_n : 0;

    mem_free(s->mentions);
    s->mentions = mem_alloc((1 + (size_t)needs_n + rules_n) * sizeof(*s->mentions));
    s->mentions_n = mention_add(s->mentions, 0, s, s->row.name);
    for (uint32_t k = 0; k < needs_n; k++)
        s->mentions_n = mention_add(s->mentions, s->mentions_n, s, spec->needs[k]);
    for (uint32_t k = 0; k < rules_n; k++)
        s->rules_n =
            mention_add(&s->mentions[s->mentions_n], s->rules_n, s, spec->affinity[k].service);
}

void mentions_index(struct catalog *c, struct service *s)
{
    for (uint32_t k = 0; k < s->mentions_n; k++)
        TREE_INSERT(mention_tree, &c->mentions, &s->mentions[k]);
    for (uint32_t k = 0; k < s->rules_n; k++)
        TREE_INSERT(mention_tree, &c->rules, &s->mentions[s->mentions_n + k]);
}

void mentions_clear(struct catalog *c, struct service *s)
{
    for (uint32_t k = 0; k < s->mentions_n; k++)
        TREE_REMOVE(mention_tree, &c->mentions, &s->mentions[k]);
    for (uint32_t k = 0; k < s->rules_n; k++)
        TREE_REMOVE(mention_tree, &c->rules, &s->mentions[s->mentions_n + k]);
    s->mentions_n = s->rules_n = 0;
}

/* A graph node stays while an edge leads to it, because a service's rows may arrive after its name, in any order. */
static void drop_node_if_unused(struct catalog *c, const struct ulid *id, struct arena *mem)
{
    const struct service *s = catalog_get(c, id);

    if ((!s || !s->known) && !graph_dependants(c->graph, id, mem).count)
        graph_remove_node(c->graph, id);
}

void mentions_update_edges(struct catalog *c, const struct service *s)
{
    bool has_edges = s->known && service_has_spec(s) && !service_is_alias(c, s);
    struct ulid to[SERVICE_SPEC_NEEDS_MAX_ITEMS];
    struct arena mem = {0};
    struct row spec = {0};
    size_t count = 0;

    for (uint32_t k = 1; has_edges && k < s->mentions_n; k++) { /* index 0 is its own name */
        if (names_find(&c->names, s->mentions[k].name, &to[count]) &&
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

static const struct mention *find_first_mention(const struct mention_tree *tree, struct bytes name)
{
    struct service before_all = {0}; /* the zero id sorts first */
    struct mention first = {.name = name, .service = &before_all};
    const struct mention *m =
        TREE_FROM(mention_tree, (struct mention_tree *)(uintptr_t)tree, &first);

    return m && bytes_equal(m->name, name) ? m : NULL;
}

const struct mention *mentions_first(const struct catalog *c, struct bytes name)
{
    return find_first_mention(&c->mentions, name);
}

const struct mention *mentions_first_rule(const struct catalog *c, struct bytes name)
{
    return find_first_mention(&c->rules, name);
}

const struct mention *mentions_first_any_rule(const struct catalog *c)
{
    return TREE_FIRST(mention_tree, (struct mention_tree *)(uintptr_t)&c->rules);
}

const struct mention *mentions_next_any(const struct mention *m)
{
    return TREE_NEXT(mention_tree, NULL, (struct mention *)(uintptr_t)m);
}

const struct mention *mentions_next(const struct mention *m)
{
    const struct mention *next = mentions_next_any(m);

    return next && bytes_equal(next->name, m->name) ? next : NULL;
}

bool mentions_has_relations(const struct catalog *c, const struct service *s)
{
    const struct mention *m = mentions_first(c, s->row.name);

    /* Another service may depend on a renamed service by a previous name. */
    if (s->mentions_n > 1 || names_next_of_renamed(c, &s->id, &(struct bytes){0}))
        return true;
    return m && (m->service != s || mentions_next(m));
}
