#include "addons/profiler/flame.h"

#include "lib/base/tree.h"

#include <stdlib.h>
#include <string.h>

/* A frame while the tree is built. */
struct frame {
    struct flame flame;
    struct flame *caller;
    size_t caller_id, id;
    size_t updated; /* tie-breaker: the frame that reached its weight first sorts first */
    TREE_ENTRY(frame) by_name;
};

static int compare_names(const struct frame *a, const struct frame *b)
{
    if (a->caller_id != b->caller_id)
        return a->caller_id < b->caller_id ? -1 : 1;
    return bytes_compare(a->flame.name, b->flame.name);
}

TREE_DEFINE(frame_tree, frame, by_name, compare_names)

struct frames {
    struct frame_tree tree;
    size_t count, updates;
    struct arena *mem;
};

/* Adds the weight to the named callee, creating it if needed, and returns the callee. */
static struct frame *add_callee(struct frames *all, struct frame *caller, struct bytes name,
                                double weight)
{
    struct frame key = {.flame.name = name, .caller = &caller->flame, .caller_id = caller->id};
    struct frame *callee = TREE_FIND(frame_tree, &all->tree, &key);

    if (!callee) {
        callee = arena_alloc(all->mem, sizeof(*callee));
        *callee = key;
        callee->id = ++all->count;
        TREE_INSERT(frame_tree, &all->tree, callee);
    }
    callee->flame.weight += weight;
    callee->updated = ++all->updates;
    return callee;
}

static int compare_weights(const void *a, const void *b)
{
    const struct frame *x = *(struct frame *const *)a, *y = *(struct frame *const *)b;

    if (x->flame.weight < y->flame.weight || x->flame.weight > y->flame.weight)
        return x->flame.weight < y->flame.weight ? -1 : 1;
    return (x->updated < y->updated) - (x->updated > y->updated);
}

static void link_callees(struct frames *all)
{
    struct frame **sorted = arena_array(all->mem, all->count + 1, sizeof(struct frame *)), *frame;
    size_t n = 0;

    TREE_FOREACH (frame, frame_tree, &all->tree)
        sorted[n++] = frame;
    qsort(sorted, n, sizeof(struct frame *), compare_weights);
    for (size_t i = 0; i < n; i++) {
        sorted[i]->flame.next = sorted[i]->caller->first_callee;
        sorted[i]->caller->first_callee = &sorted[i]->flame;
    }
}

const struct flame *flame_build(json_t *stacks, struct arena *mem)
{
    struct frame *root = arena_alloc(mem, sizeof(*root));
    struct frames all = {.mem = mem};
    const char *stack;
    json_t *weight;

    json_object_foreach(stacks, stack, weight)
    {
        struct frame *at = root;
        const char *rest = stack;

        root->flame.weight += json_number_value(weight);
        for (unsigned depth = 0; *rest && depth < FLAME_DEPTH; depth++) {
            size_t len = strcspn(rest, ";");

            at = add_callee(&all, at, bytes_of(rest, len), json_number_value(weight));
            rest += len + (rest[len] == ';');
        }
    }
    link_callees(&all);
    return &root->flame;
}
