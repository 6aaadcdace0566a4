#include "profiler/flame.h"

#include <string.h>

/* Adds the weight to the callee of this name, which then moves up past all lighter ones. */
static struct flame *descend(struct flame *caller, struct bytes name, double weight,
                             struct arena *mem)
{
    struct flame **at = &caller->first;

    while (*at && !bytes_equal((*at)->name, name))
        at = &(*at)->next;
    struct flame *callee = *at ? *at : arena_alloc(mem, sizeof(*callee));

    *at = callee->next;
    callee->name = name;
    callee->weight += weight;
    for (at = &caller->first; *at && (*at)->weight >= callee->weight;)
        at = &(*at)->next;
    callee->next = *at;
    *at = callee;
    return callee;
}

const struct flame *flame_of(json_t *stacks, struct arena *mem)
{
    struct flame *root = arena_alloc(mem, sizeof(*root));
    const char *stack;
    json_t *weight;

    json_object_foreach(stacks, stack, weight)
    {
        struct flame *at = root;
        const char *rest = stack;

        root->weight += json_number_value(weight);
        for (unsigned depth = 0; *rest && depth < FLAME_DEPTH; depth++) {
            size_t len = strcspn(rest, ";");

            at = descend(at, bytes_of(rest, len), json_number_value(weight), mem);
            rest += len + (rest[len] == ';');
        }
    }
    return root;
}
