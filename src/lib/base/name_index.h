#ifndef KITH_BASE_NAME_INDEX_H
#define KITH_BASE_NAME_INDEX_H
/* A map from names to values, for finding duplicates and references in a file or request. Insertion and lookup take
 * O(log n), even for adversarial names. */
#include "lib/base/arena.h"

struct name_index { /* valid and empty when zeroed */
    struct name_tree *tree;
};

/* If the name exists, returns its value. Otherwise adds it with `value`, which must not be NULL, and returns NULL.
 * The name is borrowed. The index is allocated in `mem`. */
const void *name_index_add(struct name_index *index, struct bytes name, const void *value,
                           struct arena *mem);
/* Returns NULL if the name is absent. */
const void *name_index_find(const struct name_index *index, struct bytes name);

#endif
