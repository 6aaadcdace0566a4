#ifndef KITH_COMPOSE_MERGING_H
#define KITH_COMPOSE_MERGING_H
/*
 * Merging of canonical trees, by the page "Merge and override" of the Compose specification. It serves several -f,
 * `include` and `extends`. Maps are merged, lists are joined, and scalars and commands are replaced. !override replaces
 * any value. !reset stays in the tree as a mark, until tree_sweep() removes it.
 */
#include "formats/compose/document.h"
#include "formats/compose/key_table.h"

/* Merges the object `over` into the object `base`, which takes its nodes. */
void merging_object(struct compose_context *c, const struct compose_key *key, struct tree *base,
                    const struct tree *over);
/* Of the items of a list that mean the same resource (a port, a mount target, an equal string), the last one takes the
 * place of the first. */
void merging_make_unique(struct compose_context *c, const struct compose_key *key,
                         struct tree *list);

#endif
