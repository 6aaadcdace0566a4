#ifndef KITH_GOSSIP_CLONE_CHECK_H
#define KITH_GOSSIP_CLONE_CHECK_H
/*
 * Detects cloned data directories: two live peers with one node id.
 *
 * Each run of a daemon has a boot id, a ULID that it writes to its member row. If the previous boot id reappears with a
 * higher incarnation, both runs were alive at the same time, which no restart causes. The run with the later boot id is
 * treated as the clone, and its frames are refused. That choice depends on the two hosts' clocks, but every peer
 * reaches the same decision. A host with an outdated disk can wrongly find itself to be the clone, so it waits for
 * another member's refusal before it exits (self_member.c).
 */
#include "lib/base/ulid.h"

struct clone_check;

struct clone_check *clone_check_new(void);
void clone_check_free(struct clone_check *c);

/* Records a member row. `boot` identifies one run of the member's daemon. Returns true if the row reveals a new
 * clone. */
bool clone_check_on_row(struct clone_check *c, const struct ulid *id, uint64_t incarnation,
                        const struct ulid *boot);

/* Whether this boot of the node is a detected clone. */
bool clone_check_is_banned(const struct clone_check *c, const struct ulid *id,
                           const struct ulid *boot);

#endif
