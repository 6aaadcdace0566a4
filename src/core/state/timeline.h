#ifndef KITH_STATE_TIMELINE_H
#define KITH_STATE_TIMELINE_H
/*
 * An index of a state's rows by time: when they expire, or when they were deleted. Rows without such a time cost
 * nothing here. The index borrows the contents without counting a reference. Internal to src/core/state.
 */
#include "core/state/table.h"
#include "lib/base/tree.h"

struct moment;
TREE_HEAD(moment_tree, moment);

struct timeline { /* valid and empty when zeroed */
    struct moment_tree moments;
    size_t count;
};

void timeline_deinit(struct timeline *tl);
/* Call these with the same time when a row enters and leaves the table. A time of 0 or less is ignored. */
void timeline_add(struct timeline *tl, int64_t at_ms, struct content *c);
void timeline_remove(struct timeline *tl, int64_t at_ms, const struct content *c);
/* Returns the earliest row if its time is at most `until_ms`, else NULL. */
struct content *timeline_first_due(const struct timeline *tl, int64_t until_ms);
int64_t timeline_next_ms(const struct timeline *tl); /* the earliest time; 0: none */
/* Returns the number of rows up to `until_ms` and the XOR of their hashes. */
struct digest_sum timeline_sum(const struct timeline *tl, int64_t until_ms);

#endif
