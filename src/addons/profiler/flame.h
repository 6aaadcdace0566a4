#ifndef KITH_PROFILER_FLAME_H
#define KITH_PROFILER_FLAME_H
/* Stacks as the tree that a flame graph draws: each frame with the weight of all stacks that go through it. */
#include "lib/base/arena.h"

#include <jansson.h>

#define FLAME_DEPTH 300u /* deeper frames are left out */

struct flame {
    struct bytes name; /* in the stacks' keys */
    double weight;
    struct flame *first, *next; /* those that it calls, the heaviest first */
};

/* The root, which has no name; in mem. */
const struct flame *flame_of(json_t *stacks, struct arena *mem);

#endif
