#ifndef KITH_COMPOSE_MERGING_H
#define KITH_COMPOSE_MERGING_H
/*
 * Merges canonical trees, following the page "Merge and override" of the Compose specification. Used for multiple -f
 * options, `include` and `extends`. Maps are merged, lists are concatenated, and scalars and commands are replaced.
 * !override replaces any value. !reset stays in the tree as a marker, until tree_remove_resets() removes it.
 */
#include "formats/compose/document.h"
#include "formats/compose/key_table.h"

/* Merges the object `over` into the object `base`. The nodes of `over` are reused, not copied. */
void merging_merge_object(struct compose_context *c, const struct compose_key *key,
                          struct tree *base, const struct tree *over);
/* Deduplicates a list. If items refer to the same resource (a port, a mount target, an equal string), the last one
 * is kept, at the position of the first. */
void merging_make_unique(struct compose_context *c, const struct compose_key *key,
                         struct tree *list);

#endif
