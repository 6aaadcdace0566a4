#ifndef KITH_STATE_RESTORE_H
#define KITH_STATE_RESTORE_H
/*
 * Restores a backup (`kithd --restore FILE`) without reviving deleted rows. A backup has rows that were deleted after
 * it was made, and a cluster that kept running may have collected their tombstones. So the result depends on which
 * other hosts exist:
 *
 * - Other hosts are alive, and their rows have arrived here (a comparison has finished, and nothing new arrived for
 *   RESTORE_QUIET). Their state is authoritative. For a row that they hold, the backup's version wins if it is newer,
 *   as in any merge, and reaches them with the next comparison. A row for which they hold nothing, not even a
 *   tombstone, is not restored: a deleted row whose tombstone is gone cannot be distinguished from a lost row.
 * - No other host is alive for RESTORE_ALONE, or the cluster is as new as this host: the live hosts hold no service and
 *   no command of the last thirty days, and have never collected a tombstone. The backup is then the registry, and is
 *   merged into the local state.
 *
 * In both cases, what hosts report about themselves is never restored: members, instances, registrations, interests,
 * coordinates and confirmations. Live hosts report it again, and a backup is no evidence that an instance still runs.
 * Placements are restored, and are decided again if their hosts are absent.
 *
 * A backup is restored only once. Its digest is kept in a local row, so that a --restore that remains on the command
 * line does not revive rows that are deleted later.
 */
#include "core/state/members.h"
#include "core/state/turn.h"

#define RESTORE_QUIET (3 * KITH_SEC)
#define RESTORE_ALONE (10 * KITH_SEC)

struct restore;

struct restore *restore_new(const struct members *members);
void restore_free(struct restore *r);

/* restore_start() copies the backup's records. Its argument `last_digest` is the stored value of this local row, or
 * empty. */
#define RESTORE_LOCAL "node/restored"
void restore_start(struct restore *r, struct turn *t, const struct event_start *start,
                   struct bytes last_digest);
/* `compared`: an anti-entropy comparison with another peer has finished since startup. */
void restore_on_timer(struct restore *r, struct turn *t, bool compared);
kith_time restore_deadline(const struct restore *r); /* KITH_NEVER: there is nothing to restore */

/*
 * A restored cluster keeps its id, but the original may still run, as in a rehearsal. So it owns backup repositories
 * under an id of its own, whose timestamp is zero. restore_put_owner() makes that id from a new ULID, and returns the
 * result of state_put(). restore_get_owner() returns `cluster` if the state was never restored.
 */
int restore_put_owner(struct state *state, const struct ulid *unique);
struct ulid restore_get_owner(const struct state *state, const struct ulid *cluster);
/* When the state was last restored, or 0. */
int64_t restore_get_time_ms(const struct state *state);

#endif
