#ifndef KITH_CONTROL_VOTERS_RESET_H
#define KITH_CONTROL_VOTERS_RESET_H
/*
 * `kith cluster voters reset`, the recovery from a lost quorum: this host and the others that it sees alive become the
 * voter set. It is the only change of the set that no majority decides (voter_reconfig.h). It works from any state,
 * also when no voter is left and on a new cluster's first host while it waits for its seeds. It is refused while a
 * majority is alive.
 */
#include "core/state/turn.h"

/* Added to the set's version, so that it wins over every set that the missing voters decide in the meantime. */
#define VOTERS_RESET_VERSION_STEP (UINT64_C(1) << 24)

struct context;

/* Message reset_voters. */
void voters_reset_receive(struct context *c, struct turn *t, const struct incoming *in);

#endif
