/* TOML: either an error, or a tree within the limits whose tables have each key once. */
#include "formats/compose/toml.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_node(const struct tree *node, uint32_t depth)
{
    const struct tree *item;

    assert(depth <= COMPOSE_MAX_DEPTH && node->at.at.line > 0);
    TREE_EACH (item, node) {
        assert(node->kind == TREE_LIST || tree_get(node, item->key) == item);
        check_node(item, depth + 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena mem = {0};
    struct compose_context c = {.mem = &mem};
    struct compose_source source = {"traefik.toml", bytes_of(data, size)};
    const struct tree *root = toml_parse(&c, &source);

    assert(root || c.errors_n);
    if (root)
        check_node(root, 0);
    compose_context_deinit(&c);
    arena_deinit(&mem);
    return 0;
}
