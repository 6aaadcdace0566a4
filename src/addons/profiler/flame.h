#ifndef KITH_PROFILER_FLAME_H
#define KITH_PROFILER_FLAME_H
/* Merges stacks into the call tree of a flame graph. A frame's weight is the sum over all stacks that pass through
 * it. */
#include "lib/base/arena.h"

#include <jansson.h>

#define FLAME_DEPTH 300u /* deeper frames are omitted */

struct flame {
    struct bytes name; /* borrowed from the keys of `stacks` */
    double weight;
    struct flame *first_callee, *next; /* sorted by descending weight */
};

/* Returns the unnamed root. The tree is allocated in `mem`. */
const struct flame *flame_build(json_t *stacks, struct arena *mem);

#endif
