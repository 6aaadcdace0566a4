#ifndef KITH_STATE_TIMELINE_H
#define KITH_STATE_TIMELINE_H
/*
 * An index of a state's rows by time: when they expire, or when they were deleted. Rows without such a time cost
 * nothing here. Internal to src/core/state.
 */
#include "core/state/table.h"
#include "lib/base/tree.h"

struct moment;
TREE_HEAD(moment_tree, moment);

struct timeline { /* a zeroed one is valid and empty */
    struct moment_tree moments;
    size_t count;
};

void timeline_deinit(struct timeline *l);
/* Called when a row enters the table, and with the same time when it leaves it. 0 or less: it has no such time, and is
 * passed over. */
void timeline_add(struct timeline *l, int64_t at_ms, struct content *c);
void timeline_remove(struct timeline *l, int64_t at_ms, const struct content *c);
/* The earliest, if that is not later than until_ms; NULL. */
struct content *timeline_due(const struct timeline *l, int64_t until_ms);
int64_t timeline_next_ms(const struct timeline *l); /* the earliest time; 0: none */
/* Those up to a time, by the digest tree's rule: the exclusive or of their hashes, and how many. */
struct digest_sum timeline_sum(const struct timeline *l, int64_t until_ms);

#endif
