#ifndef KITH_BACKUP_WAL_CHAIN_H
#define KITH_BACKUP_WAL_CHAIN_H
/*
 * Decides to which times a repository can restore a PostgreSQL, and from which snapshots. It reads only their labels:
 *
 *     pgdata:PATH   wal-time:MS   wal-catalog:N   wal-timeline:N   wal-anchor:LSN   wal-end:LSN   wal-digest:N
 *                       the fields of its wal_mark
 *     wal-since:MS      the `wal-time` of its parent
 *     wal-until:MS      its WAL has all commits from then to this time
 *
 * A snapshot has a parent if its WAL contains the last records of that backup, and continues them without a gap. So the
 * parent's files and the child's WAL give any time between the two, unless the restore of a snapshot has discarded
 * commits in between. Names of segments prove nothing, because they repeat with other contents after a restore or a
 * failover with loss.
 *
 * A tail is a snapshot with the host name `wal-SLOT` that has only WAL. It ends a history that a restore has abandoned,
 * and is never a parent. Older versions ignore it.
 */
#include "workload/storage/restic.h"

#define WAL_CHAIN_TAIL_PREFIX "wal-"

struct wal_link {
    const struct restic_snapshot *snapshot;
    struct wal_mark mark;
    struct restore_window period; /* zeros: it has never had a parent */
    bool is_tail;
    const struct wal_link *parent; /* NULL: none, or it has expired */
};

struct wal_chain {
    const struct wal_link *links; /* by time */
    size_t count;
};

/* Whether a path can be a mark's `pgdata`. It goes into a label, and into a pattern of restic. */
bool wal_chain_is_valid_path(struct bytes path);
/* Returns the labels, with commas. */
const char *wal_chain_format_labels(const struct wal_mark *mark, struct restore_window period,
                                    struct arena *mem);

/* Selects the snapshots of the slot that have valid labels. */
struct wal_chain wal_chain_read(const struct restic_snapshots *all, struct bytes slot,
                                struct arena *mem);
/* Returns the link of a snapshot, or NULL. `snapshot` may be NULL. */
const struct wal_link *wal_chain_find_link(const struct wal_chain *chain,
                                           const struct restic_snapshot *snapshot);
/* Returns the backup that the present data continue, or NULL: the one that the cluster knows them to continue, or else
 * `newest`. That one may be from a host that was cut off, and has restored other data. */
const struct wal_link *wal_chain_find_base(const struct wal_chain *chain,
                                           const struct wal_mark *known,
                                           const struct restic_snapshot *newest);
/* Returns the link whose WAL leads from its parent to this time, or NULL. Of several it takes the one that ends first,
 * whose history was the current one at that time. */
const struct wal_link *wal_chain_find_time(const struct wal_chain *chain, int64_t at_ms);
/* Returns the latest time that this backup is the parent for, or 0. */
int64_t wal_chain_find_reach(const struct wal_chain *chain, const struct wal_link *backup);
/* Sets the windows of *ret to the newest periods that wal_chain_find_time() covers. It leaves out the backups of other
 * major versions than that of `catalog`, which the service's image cannot replay, and those with other parts than the
 * last one. */
void wal_chain_list_windows(struct wal_status *ret, const struct wal_chain *chain, uint32_t catalog,
                            struct arena *mem);
/* Returns how many of the host's last snapshots must stay for a window from this time on. */
uint32_t wal_chain_count_needed(const struct restic_snapshots *all, const char *host,
                                int64_t from_ms);

#endif
