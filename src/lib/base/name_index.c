#include "lib/base/name_index.h"

#include "lib/base/fnv.h"
#include "lib/base/tree.h"

struct name_node {
    /* Orders the tree, so that long names with a common prefix are rarely compared. */
    uint64_t hash;
    struct bytes name;
    const void *value;
    TREE_ENTRY(name_node) by_name;
};

static int compare_nodes(const struct name_node *a, const struct name_node *b)
{
    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    return bytes_compare(a->name, b->name);
}

TREE_DEFINE(name_tree, name_node, by_name, compare_nodes)

static struct name_node make_node(struct bytes name)
{
    return (struct name_node){.hash = fnv_add(FNV_INITIAL, name), .name = name};
}

const void *name_index_add(struct name_index *index, struct bytes name, const void *value,
                           struct arena *mem)
{
    struct name_node *node = arena_alloc(mem, sizeof(*node));

    if (!index->tree)
        index->tree = arena_alloc(mem, sizeof(*index->tree));
    *node = make_node(name);
    node->value = value;
    const struct name_node *existing = TREE_INSERT(name_tree, index->tree, node);

    return existing ? existing->value : NULL;
}

const void *name_index_find(const struct name_index *index, struct bytes name)
{
    struct name_node key = make_node(name);
    const struct name_node *node = index->tree ? TREE_FIND(name_tree, index->tree, &key) : NULL;

    return node ? node->value : NULL;
}
