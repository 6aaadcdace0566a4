#ifndef KITH_BASE_NAME_INDEX_H
#define KITH_BASE_NAME_INDEX_H
/* The names that a file or a request has used. Adding or finding one takes logarithmic time, whichever they are. */
#include "lib/base/arena.h"

struct name_index { /* a zeroed one is valid and empty */
    struct name_tree *tree;
};

/* Returns the value that the name has already. Otherwise it gives the name this value, which is not NULL, and returns
 * NULL. The name is borrowed. The index lives in `mem`. */
const void *name_index_add(struct name_index *index, struct bytes name, const void *value,
                           struct arena *mem);
/* NULL: the name is not there. */
const void *name_index_find(const struct name_index *index, struct bytes name);

#endif
